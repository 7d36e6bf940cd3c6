"""Leases that the application uses directly: renewed by the client, or by their id."""

import queue

import pytest

from gocore_etcd import Compare, Descriptor, InvalidArgumentError, LeaseInfo, LossReason, LostError, NotFoundError, Op
from support.async_adapter import each_api


@each_api
def test_keys_under_a_lease_live_until_it_is_released(client):
    with client.lease(7) as lease:
        assert lease.is_alive()
        assert f"{lease.id:x} alive" in repr(lease)
        assert client.leases.time_to_live(lease).granted_ttl == 7
        with client.lock("k") as lock, client.campaign("k", "me") as leadership:
            for number, put in enumerate([client.kv.put, lock.put, leadership.put]):
                put(client.key("under", str(number)), "itself", lease=lease)
                put(client.key("under", f"{number}/id"), "its id", lease=lease.id)
        assert [kv.lease for kv in client.kv.list(client.below("under")).kvs] == [lease.id] * 6
    assert client.kv.list(client.below("under")).kvs == []
    assert not lease.is_alive()
    lease.release()
    assert lease.loss_reason is None


def test_operations_and_comparisons_take_a_lease_object(client):
    key = client.key("k")
    with client.lease(60) as lease:
        client.kv.txn(then=[Op.put(key, "a", lease=lease)])
        assert client.kv.txn([Compare.lease(key, "==", lease)]).succeeded


@each_api
def test_a_handler_is_called_for_the_loss_of_a_lease_and_not_for_its_release(client, etcd):
    # A loss is noticed at the next renewal, after a third of the TTL.
    lease, other = client.lease(5), client.lease(60)
    received = queue.SimpleQueue()
    lease.on_lost(lambda: received.put("lost"))
    other.on_lost(lambda: received.put("released"))
    assert not lease.wait_lost(timeout=0.05)
    assert lease.loss_reason is None
    other.release()
    etcd.expire(lease.id)
    assert lease.wait_lost(timeout=60)
    assert received.get(timeout=60) == "lost"
    assert lease.loss_reason is LossReason.DELETED
    with pytest.raises(LostError), lease:
        pytest.fail("the body runs with a lease that has ended")
    lease.release()
    assert received.empty()


@each_api
def test_a_lease_is_known_by_its_id_until_it_is_revoked(api, endpoint, client):
    key = client.key("k")
    with api.Client(endpoint) as granting:
        lease = granting.leases.grant(59.5)
        granting.kv.put(key, "v", lease=lease)
    assert client.leases.renew(lease) == 60
    info = client.leases.time_to_live(lease, keys=True)
    assert isinstance(info, LeaseInfo)
    assert (info.granted_ttl, info.keys) == (60, [key.encode()])
    assert 0 < info.ttl <= 60
    assert client.leases.time_to_live(lease).keys == []
    for _ in range(2):
        client.leases.revoke(lease)
    assert client.kv.get(key) is client.leases.time_to_live(lease) is None
    with pytest.raises(NotFoundError, match=f"{lease:x}"):
        client.leases.renew(lease)


@each_api
def test_the_error_for_a_wrong_argument_names_it(client):
    leases = client.leases
    for ttl in (0, -1, float("nan")):
        for grant in (client.lease, leases.grant):
            with pytest.raises(InvalidArgumentError, match="ttl"):
                grant(ttl)
    for call in (leases.renew, leases.time_to_live, leases.revoke):
        for lease in (0, -1, 2**63):
            with pytest.raises(InvalidArgumentError, match="lease: "):
                call(lease)
    for wrong in ("7", 7.0, None, True, Descriptor("a", "b", "c")):
        for call in (leases.renew, lambda lease: client.kv.put("/k", "a", lease=lease)):
            with pytest.raises(TypeError, match="lease must be a Lease or the id of one"):
                call(wrong)
    with pytest.raises(TypeError, match="keys must be bool"):
        leases.time_to_live(7, keys=1)
