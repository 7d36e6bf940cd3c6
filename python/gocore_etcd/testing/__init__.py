"""A private etcd for tests. With pytest, use the fixtures, such as ``etcd``. See docs/testing.md."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any, Self, TypeAlias

from ._lock_owner import lease_of_owner, to_base64
from ._member import START_TIMEOUT, Member, RequestFailedError, find_etcd

if TYPE_CHECKING:
    from types import TracebackType

    from gocore_etcd import KeyValue, Leadership, Lease, Lock, Publication, Registration, Run, aio

    _Blocking: TypeAlias = Lease | Lock | Leadership | Run | Registration | Publication
    _Asyncio: TypeAlias = aio.Lease | aio.Lock | aio.Leadership | aio.Run | aio.Registration | aio.Publication
    _Leased: TypeAlias = _Blocking | _Asyncio | KeyValue

__all__ = ["Etcd"]

ALL_KEYS = {"key": "AA==", "range_end": "AA=="}
_ELECTION_ERRORS = ("leader changed", "no leader", "not leader", "request timed out")


class Etcd:
    """An etcd of one or several members, on free ports of the loopback interface.

    >>> with Etcd() as etcd, Client(etcd.endpoint) as client:
    ...     lock = client.lock("jobs/cleanup")
    ...     etcd.expire(lock)
    ...     lock.wait_lost()
    True

    It runs ``$ETCD_BIN``, or the ``etcd`` on the PATH, until the end of the ``with`` block, or of this process, even if
    that is killed. Methods that take members apply to all of them, unless you name some by their endpoints.

    Raises:
        RuntimeError: there is no etcd, or it does not start. The message says why. All methods raise it if etcd does
            not answer them.

    """

    def __init__(self, members: int = 1) -> None:
        if members < 1:
            raise ValueError("members must be 1 or more")
        program = find_etcd()
        self._members = {member.endpoint: member for member in (Member(f"etcd-{n + 1}") for n in range(members))}
        flags = {"initial-cluster": ",".join(member.peer for member in self._members.values())}
        if members == 1:  # A single member elects itself sooner, and leases may be shorter.
            flags |= {"heartbeat-interval": "50", "election-timeout": "500"}
        for member in self._members.values():
            member.configure(program, flags)
        try:
            self.start()
        except BaseException:
            self.close()
            raise

    @property
    def endpoints(self) -> list[str]:
        """The addresses of the members, each as ``host:port``."""
        return list(self._members)

    @property
    def endpoint(self) -> str:
        """The same as one string, with commas, for :class:`Client` and ``ETCDCTL_ENDPOINTS``."""
        return ",".join(self._members)

    def leader(self) -> str:
        """Return the endpoint of the member that leads the cluster. Wait for an election if necessary."""
        end = time.monotonic() + START_TIMEOUT
        while time.monotonic() < end:
            for member in self._running():
                status = member.request("POST", "/v3/maintenance/status", {})
                if status.get("leader") == status["header"]["member_id"]:
                    return member.endpoint
            time.sleep(0.05)
        raise RuntimeError(f"no member of {self.endpoint} leads")

    def freeze(self, *members: str) -> None:
        """Stop the processes as a debugger does: connections stay open, and nothing is answered."""
        for member in self._select_members(members):
            member.freeze()

    def resume(self, *members: str) -> None:
        """Resume them after :meth:`freeze`."""
        for member in self._select_members(members):
            member.resume()

    def stop(self, *members: str) -> None:
        """Kill the processes. The data stay."""
        for member in self._select_members(members):
            member.stop()

    def start(self, *members: str) -> None:
        """Start what was stopped, and resume what was frozen. Wait until it answers, if a majority of members runs."""
        has_started = [member.launch() for member in self._select_members(members)]
        running = self._running()
        if any(has_started) and 2 * len(running) > len(self._members):
            for member in running:
                member.wait_healthy()

    def restart(self, *members: str) -> None:
        """Kill them and start them again."""
        self.stop(*members)
        self.start(*members)

    def compact(self, revision: int | None = None) -> None:
        """Remove the history before this revision, or the whole history. Do nothing if it was removed already."""
        if revision is None:
            revision = int(self._request("/v3/kv/range", **ALL_KEYS, limit="1")["header"]["revision"])
        try:
            self._request("/v3/kv/compaction", revision=str(revision), physical=True)
        except RequestFailedError as error:
            if "has been compacted" not in str(error):
                raise

    def expire(self, lease: _Leased | str | bytes | int) -> None:
        """End a lease now, as if it had not been renewed in time. This deletes its keys.

        Args:
            lease: a lease or its id; something that has a lease, such as a lock; or a key. For what another program
                holds, give the key, for example ``client.key("locks", "jobs/cleanup")``.

        The locks of a client that have the same TTL share a lease, and so do its leaderships. An instance of a service
        is registered again at once, with a new lease. A plain ``client.lease`` notices its end at its next renewal.

        Raises:
            LookupError: there is no such lease or key in etcd (any more).

        """
        number = lease if isinstance(lease, int) else self._lease_of(lease)
        try:
            self._request("/v3/lease/revoke", ID=str(number))
        except RequestFailedError as error:
            if "lease not found" in str(error):
                raise LookupError(f"there is no lease {number} in etcd") from None
            raise

    def _lease_of(self, holder: Any) -> int:
        for name in ("lease", "lease_id", "id"):  # of a key that was read, a registration, and a lease
            if isinstance(number := getattr(holder, name, None), int):
                return number
        token = getattr(holder, "token", None)  # the fencing token of a lock or a leadership
        key = holder if token is None else holder.key
        if not isinstance(key, str | bytes):
            raise TypeError(f"lease must be a lease, something that has one, or a key, not {type(holder).__name__}")
        key = key.encode() if isinstance(key, str) else key
        for found in self._request("/v3/kv/range", key=to_base64(key)).get("kvs", []):
            if "lease" in found:
                return int(found["lease"])
        number = lease_of_owner(self._request, key, token)
        if number is None:
            raise LookupError(f"{key.decode(errors='replace')} has no lease in etcd")
        return number

    def reset(self) -> None:
        """Start what does not run, and delete all keys. If etcd refuses that, start a new etcd."""
        self.start()
        try:
            self._request("/v3/kv/deleterange", **ALL_KEYS)
        except RequestFailedError:  # for example because a test has enabled authentication
            for member in self._members.values():
                member.wipe()
            self.start()

    def close(self) -> None:
        """Stop it, and remove its data."""
        for member in self._members.values():
            member.close()

    def _select_members(self, endpoints: tuple[str, ...]) -> list[Member]:
        if unknown := set(endpoints) - set(self._members):
            raise ValueError(f"no member has the endpoint {', '.join(unknown)}")
        return [self._members[endpoint] for endpoint in endpoints or self._members]

    def _running(self) -> list[Member]:
        return [member for member in self._members.values() if member.is_running()]

    def _request(self, path: str, **body: object) -> Any:
        running = self._running()
        if not running:
            raise RuntimeError("etcd does not run: start() starts it and ends a freeze")
        if len(self._members) == 1 or 2 * len(running) <= len(self._members):
            return running[0].request("POST", path, body)
        end = time.monotonic() + START_TIMEOUT
        while True:
            try:
                # A follower would forward the request to a leader that was just stopped.
                return self._members[self.leader()].request("POST", path, body)
            except RequestFailedError as error:
                if time.monotonic() > end or not any(message in str(error) for message in _ELECTION_ERRORS):
                    raise

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()
