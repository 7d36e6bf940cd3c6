"""The members of the cluster, its revision, compaction, the list of leases, raw calls, and filters of a watch."""

import pytest

from gocore_etcd import Changes, Client, CompactedError, Delete, InvalidArgumentError, Put, Range
from support.async_adapter import each_api


@each_api
def test_the_members_and_their_status(client, endpoint):
    (member,), (status,) = client.cluster.members(), client.cluster.status()
    assert (member.name, member.client_urls, member.is_learner) == ("etcd-1", [f"http://{endpoint}"], False)
    assert (status.member, status.error, status.is_leader, status.leader) == (member, None, True, member.id)
    assert (status.version[:2], status.revision, status.alarms) == ("3.", client.cluster.revision(), [])
    assert status.raft_index > status.raft_term > 0
    assert status.db_size >= status.db_size_in_use > 0


def test_a_member_that_does_not_answer_has_an_error_at_the_timeout(etcd_cluster):
    with Client(etcd_cluster.endpoints[0]) as client:
        etcd_cluster.freeze(etcd_cluster.endpoints[2])
        errors = [status.error for status in client.cluster.status(timeout=3)]
    assert errors == [None, None, f"http://{etcd_cluster.endpoints[2]}: no answer"]


@each_api
def test_the_history_is_compacted(client):
    old, new = client.kv.put("/k", "old"), client.kv.put("/k", "new")
    assert client.cluster.revision() == new
    assert client.cluster.compact(new) is None
    with pytest.raises(CompactedError):
        client.kv.get("/k", revision=old)
    for wrong in (0, -1, new + 1):
        with pytest.raises(InvalidArgumentError, match="revision"):
            client.cluster.compact(wrong)


@each_api
def test_leases_are_listed(client):
    lease = client.leases.grant(60)
    assert lease in client.leases.list()
    client.leases.revoke(lease)
    assert lease not in client.leases.list()


@each_api
def test_a_raw_call_sends_and_returns_bytes(client):
    client.raw_call("/etcdserverpb.KV/Put", bytearray(b"\x0a\x02/r\x12\x03x\0y"))
    assert client.kv.get("/r").value == b"x\0y"
    assert b"x\0y" in client.raw_call("/etcdserverpb.KV/Range", b"\x0a\x02/r", timeout=None)
    with pytest.raises(InvalidArgumentError, match="method"):
        client.raw_call("Range")
    with pytest.raises(TypeError, match="request must be bytes, not str"):
        client.raw_call("/etcdserverpb.KV/Range", "/r")


@each_api
@pytest.mark.parametrize(("option", "start_offset", "kind"), [("no_put", 0, Delete), ("no_delete", 1, Put)])
def test_a_watch_leaves_out_puts_or_deletes(client, option, start_offset, kind):
    first = client.kv.put("/w/a", "")
    client.kv.delete("/w/a")
    client.kv.put("/w/a", "")
    with client.kv.watch(Range.prefix("/w/"), start_revision=first + start_offset, **{option: True}) as watch:
        while not isinstance(update := watch.next(timeout=60), Changes):
            pass
    assert (update.revision, [type(change) for change in update.changes]) == (first + start_offset + 1, [kind])
    with pytest.raises(TypeError, match=f"{option} must be bool"):
        client.kv.watch("/w/a", **{option: 1})
