"""The members of a cluster, their status and alarms, and maintenance."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, NoReturn

from gocore_etcd import DEFAULT, Timeout

from . import etcdrpc
from ._connection import Connected, also_as_rpc_errors
from ._protobuf import Message, encode
from .exceptions import RpcError, UnsupportedError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_GET, _ACTIVATE, _DEACTIVATE = range(3)
_ALARM_TYPES = {"none": etcdrpc.NONE, "no space": etcdrpc.NOSPACE}


@dataclass(eq=False)
class Alarm:
    """An alarm of a member. Its type is ``etcdrpc.NOSPACE`` or ``etcdrpc.CORRUPT``."""

    alarm_type: int
    member_id: int


class Member:
    """A member of the cluster, with its ``id``, ``name``, ``peer_urls`` and ``client_urls``."""

    def __init__(
        self,
        id: int,  # noqa: A002
        name: str,
        peer_urls: list[str],
        client_urls: list[str],
        etcd_client: Maintenance | None = None,
    ) -> None:
        self.id, self.name, self.peer_urls, self.client_urls = id, name, peer_urls, client_urls
        if etcd_client is not None:
            self._etcd_client = etcd_client

    def __repr__(self) -> str:
        return f"Member {self.id}: peer urls: {self.peer_urls}, client urls: {self.client_urls}"

    def update(self, peer_urls: Iterable[str]) -> None:
        """Change the URLs at which the other members reach it."""
        self._etcd_client.update_member(self.id, peer_urls)

    def remove(self) -> None:
        """Remove it from the cluster."""
        self._etcd_client.remove_member(self.id)

    @property
    def active_alarms(self) -> Iterator[Alarm]:
        """The alarms that etcd reports when it is asked for those of this member."""
        return self._etcd_client.list_alarms(self.id)


@dataclass(eq=False)
class Status:
    """The status of one member. ``leader`` is None if it knows none."""

    version: str
    db_size: int
    leader: Member | None
    raft_index: int
    raft_term: int


class Maintenance(Connected):
    """The part of a client that administers the cluster."""

    timeout: float | None

    @property
    def members(self) -> Iterator[Member]:
        """The members of the cluster."""
        with also_as_rpc_errors(), self._connection.use() as client:
            members = client.cluster.members()
        for each in members:
            yield Member(each.id, each.name, each.peer_urls, each.client_urls, self)

    def add_member(self, urls: Iterable[str]) -> Member:
        """Add a member with these peer URLs."""
        added = self._call("Cluster/MemberAdd", *((1, url) for url in urls)).message(2)
        return Member(added.number(1), added.string(2), added.strings(3), added.strings(4), self)

    def update_member(self, member_id: int, peer_urls: Iterable[str]) -> None:
        """Change the peer URLs of a member."""
        self._call("Cluster/MemberUpdate", (1, member_id), *((2, url) for url in peer_urls))

    def remove_member(self, member_id: int) -> None:
        """Remove a member."""
        self._call("Cluster/MemberRemove", (1, member_id))

    def status(self) -> Status:
        """Return the status of the given host, or of one of several that works."""
        # `cluster.status()` would ask every member, and wait for those that cannot be reached from here.
        status = self._call("Maintenance/Status", only_given_hosts=True)
        leader_id = status.number(4)
        leader = next((each for each in self.members if each.id == leader_id), None) if leader_id else None
        return Status(status.string(2), status.number(3), leader, status.number(5), status.number(6))

    def compact(self, revision: int, physical: bool = False) -> None:
        """Remove the history before a revision. With ``physical``, wait until it is gone from the database."""
        self._long_call("KV/Compact", (1, revision), (2, bool(physical)))

    def defragment(self) -> None:
        """Free the unused space in the database of the member that :meth:`status` asks."""
        self._long_call("Maintenance/Defragment", only_given_hosts=True)

    def hash(self) -> int:
        """Return the hash of the database of the member that :meth:`status` asks."""
        return self._long_call("Maintenance/Hash", only_given_hosts=True).number(2)

    def snapshot(self, file_obj: object) -> NoReturn:  # noqa: ARG002
        """Raise UnsupportedError."""
        raise UnsupportedError("snapshot: use `etcdctl snapshot save`")

    def create_alarm(self, member_id: int = 0) -> list[Alarm]:
        """Raise the alarm NOSPACE, which makes the cluster refuse puts, and return it."""
        return self._alarms(_ACTIVATE, member_id, etcdrpc.NOSPACE)

    def disarm_alarm(self, member_id: int = 0) -> list[Alarm]:
        """End the alarm NOSPACE, and return it if it was active."""
        return self._alarms(_DEACTIVATE, member_id, etcdrpc.NOSPACE)

    def list_alarms(self, member_id: int = 0, alarm_type: str = "none") -> Iterator[Alarm]:
        """Return the active alarms: all with ``"none"``, or those of the type ``"no space"``."""
        if alarm_type not in _ALARM_TYPES:
            raise ValueError(f'alarm_type must be "none" or "no space", not {alarm_type!r}')
        yield from self._alarms(_GET, member_id, _ALARM_TYPES[alarm_type])

    def _alarms(self, action: int, member_id: int, alarm_type: int) -> list[Alarm]:
        response = self._call("Maintenance/Alarm", (1, action), (2, member_id), (3, alarm_type))
        return [Alarm(alarm.number(2), alarm.number(1)) for alarm in response.messages(2)]

    def _long_call(self, method: str, *fields: tuple[int, int | str], only_given_hosts: bool = False) -> Message:
        """Call a method that has no default timeout, because its time grows with the database."""
        if self.timeout is None:
            # Otherwise it would also wait forever for a connection. A refusal shows that there is one.
            with suppress(RpcError):
                self._call("Maintenance/Status", only_given_hosts=only_given_hosts)
        return self._call(method, *fields, timeout=self.timeout, only_given_hosts=only_given_hosts)

    def _call(
        self, method: str, *fields: tuple[int, int | str], timeout: Timeout = DEFAULT, only_given_hosts: bool = False
    ) -> Message:
        """Call a method with these fields, by their numbers in etcd's ``rpc.proto``."""
        with self._connection.use(only_given_hosts=only_given_hosts) as client:
            return Message(client.raw_call(f"/etcdserverpb.{method}", encode(*fields), timeout=timeout))
