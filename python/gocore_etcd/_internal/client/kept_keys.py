"""The registrations and published keys that a client keeps in etcd although the program has no reference to them."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gocore_etcd._native import Publication, Registration


class KeptKeys:
    """Keeps each until it is released, or has lost its key and the client has a newer one for that key.

    Threads and signal handlers share it without a lock, so each change is one operation on a dict. Dicts serve as sets:
    adding to one needs no function call, and Python may run a signal handler after any call.
    """

    def __init__(self) -> None:
        self.all: dict[Publication | Registration, None] = {}
        self.newest: dict[str | bytes, Publication | Registration] = {}
        self._replaced: dict[Publication | Registration, None] = {}

    def mark_replaced(self, key: str | bytes) -> None:
        """Note that the key gets a newer owner, and forget the replaced ones that have lost their keys by now."""
        if (earlier := self.newest.get(key)) is not None:
            self._replaced[earlier] = None
        for native in self._replaced.copy():
            if native.state == "conflict":
                self.drop(native)

    def drop(self, native: Publication | Registration) -> None:
        """Forget one."""
        self.all.pop(native, None)
        self._replaced.pop(native, None)
        if self.newest.get(native.key) is native:
            self.newest.pop(native.key, None)
