"""What locks and leaderships have in common."""

import queue
import threading
import time

import pytest

from gocore_etcd import DeadlineExceededError, InvalidArgumentError, LossReason, LostError, NotFoundError, Op, Range

KINDS = {
    "lock": (lambda client, **options: client.lock("k", **options), 30),
    "leadership": (lambda client, **options: client.campaign("k", "me", **options), 15),
}
"""How to acquire each, and its default TTL."""


each_api_and_kind = pytest.mark.parametrize(
    ("api", "kind"), [("blocking", "lock"), ("asyncio", "leadership")], indirect=True
)
"""Run a test for each API and for each kind. The code of an API is the same for both kinds."""


@pytest.fixture
def kind(request):
    return request.param


@pytest.fixture
def acquire(kind):
    return KINDS[kind][0]


def release(held):
    (held.unlock if hasattr(held, "unlock") else held.resign)()


def contenders(client, held):
    return client.kv.list(Range.prefix(held.key + "/", order="create_revision")).kvs


@each_api_and_kind
def test_etcd_grants_the_default_ttl(client, kind, acquire):
    for options in ({}, {"timeout": 0}):
        with acquire(client, **options) as held:
            (contender,) = contenders(client, held)
            assert client.leases.time_to_live(contender.lease).granted_ttl == KINDS[kind][1]


@each_api_and_kind
def test_a_wait_that_times_out_leaves_the_queue(client, other_client, acquire, until):
    with acquire(other_client) as held:
        for timeout in (0.3, 0):
            started = time.monotonic()
            with pytest.raises(DeadlineExceededError, match=r"(lock\.acquire|election\.campaign).*key=(\S*/)?k\b"):
                acquire(client, timeout=timeout)
            assert time.monotonic() - started >= timeout
        until(lambda: len(contenders(other_client, held)) == 1)
        assert not held.wait_lost(timeout=0)


@each_api_and_kind
def test_with_raises_after_a_loss_with_the_exception_of_the_body_as_context(client, acquire, delete_owner_key):
    with pytest.raises(LostError, match=r"(lock\.unlock|election\.resign).*key=") as caught, acquire(client) as held:
        delete_owner_key(held)
        assert held.wait_lost(timeout=60)
        raise ZeroDivisionError
    assert isinstance(caught.value.__context__, ZeroDivisionError)
    for _ in range(2):
        with pytest.raises(LostError):
            release(held)
    with pytest.raises(LostError, match=held.key), held:
        pytest.fail("the body runs although it is lost")


@each_api_and_kind
def test_it_is_released_after_an_exception_of_the_body(client, other_client, acquire):
    with pytest.raises(ZeroDivisionError), acquire(client):
        raise ZeroDivisionError
    release(acquire(other_client, timeout=60))


@each_api_and_kind
def test_wait_lost_returns_whether_it_has_ended(client, acquire):
    held = acquire(client)
    assert not held.wait_lost(timeout=0)
    assert not held.wait_lost(timeout=0.05)
    releasing = threading.Timer(0.1, release, [held])
    releasing.start()
    assert held.wait_lost(timeout=60)
    releasing.join()
    assert held.wait_lost(timeout=0)
    release(held)
    assert held.loss_reason is None


@each_api_and_kind
def test_a_handler_is_called_for_a_loss_and_not_for_a_release(api, client, endpoint, acquire, delete_owner_key):
    received, unwanted = queue.SimpleQueue(), []
    released = acquire(client)
    released.on_lost(lambda: unwanted.append("released"))
    release(released)
    with api.Client(endpoint) as closed:
        held = acquire(closed)
        held.on_lost(lambda: unwanted.append("closed"))
    assert held.loss_reason is LossReason.CLOSED
    held = acquire(client, timeout=60)
    assert held.loss_reason is None
    held.on_lost(lambda: received.put(held.loss_reason))
    held.on_lost(lambda: unwanted.append("cancelled")).cancel()
    delete_owner_key(held)
    assert received.get(timeout=60) is LossReason.DELETED
    held.on_lost(lambda: received.put("late"))
    assert received.get(timeout=60) == "late"
    assert unwanted == []


@each_api_and_kind
def test_guarded_writes_succeed_only_while_it_is_held(client, acquire, delete_owner_key):
    key, held = client.key("x"), acquire(client)
    lease = contenders(client, held)[0].lease
    assert held.put(key, b"1", lease=lease) > held.token
    assert client.kv.get(key).lease == lease != 0
    with pytest.raises(NotFoundError, match=r"(lock|election)\.put"):
        held.put(key, b"2", lease=12345)
    with pytest.raises(InvalidArgumentError, match=r"lease: "):
        held.put(key, b"2", lease=-1)
    for guard in (held, held.guard()):
        assert client.kv.txn(then=[Op.put(key, b"3")], guard=guard).succeeded
    delete_owner_key(held)
    # etcd decides this, whatever the client already knows.
    for guard in (held, held.guard()):
        with pytest.raises(LostError, match=key):
            client.kv.txn(then=[Op.put(key, b"4")], guard=guard)
    assert not client.kv.txn(then=[Op.put(key, b"4")], otherwise=[Op.get(key)], guard=held).succeeded
    assert held.wait_lost(timeout=60)
    with pytest.raises(LostError, match=r"(lock|election)\.put"):
        held.put(key, b"4")
    assert client.kv.get(key).value == b"3"


def test_a_lock_expires_without_etcd_and_a_write_may_have_been_applied(proxied):
    client, proxy = proxied
    held = client.lock("k", ttl=4)
    proxy.pause()
    # A guarded write ends when the lock is lost, and does not claim that nothing was written.
    with pytest.raises(LostError) as refused:
        held.put("/guarded", "v", timeout=60)
    assert refused.value.maybe_applied
    assert held.loss_reason is LossReason.EXPIRED


@each_api_and_kind
def test_a_handler_is_called_for_a_loss_that_the_release_finds(client, acquire):
    held, lost = acquire(client), threading.Event()
    held.on_lost(lost.set)
    client.kv.delete(Range.prefix(held.key + "/"))
    with pytest.raises(LostError):
        release(held)
    assert lost.wait(60)
