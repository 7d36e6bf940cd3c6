"""The blocking API of an asyncio client, for the jobs that it runs in threads."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .client import Client

if TYPE_CHECKING:
    from ._internal.client.base import ClientBase


class BlockingView(Client):
    """Has the attributes of another client, so the two share the connection, what they hold, and their end."""

    __slots__ = ("_viewed",)

    def __init__(self, viewed: ClientBase) -> None:
        self.__dict__ = viewed.__dict__
        self._viewed = viewed

    def __repr__(self) -> str:
        return f"<blocking view of {self._viewed!r}>"

    def __del__(self) -> None:
        """Do nothing: the other client closes itself when it is deleted."""

    def _mark_closed(self, _answer: None = None) -> None:
        self._viewed._mark_closed()  # noqa: SLF001
