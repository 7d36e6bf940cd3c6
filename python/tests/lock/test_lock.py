"""Locks. What they share with leaderships is in test_lock_like.py."""

import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from gocore_etcd import DeadlineExceededError, InvalidArgumentError, LostError, WrongContextError
from support.async_adapter import each_api


@each_api
def test_a_lock_has_one_owner_until_it_is_unlocked(client, other_client):
    lock = client.lock("jobs/a", ttl=10)
    assert lock.is_held()
    assert lock.key == client.key("locks", "jobs/a")
    assert other_client.try_lock("jobs/a") is client.try_lock("jobs/a") is None
    for _ in range(2):
        lock.unlock()
        assert not lock.is_held()
    with client.try_lock("jobs/a") as second:
        assert second.token > lock.token
        (contender,) = client.kv.list(client.below("locks", "jobs/a")).kvs
        assert client.leases.time_to_live(contender.lease).granted_ttl == 30


@each_api
def test_invalid_arguments_are_refused_by_name(client):
    for key, ttl in [("", 10), (" ", 10), ("a\0b", 10), ("k", -1), ("k", float("nan"))]:
        for acquire in (client.lock, client.try_lock):
            with pytest.raises(InvalidArgumentError, match="ttl" if key == "k" else "key"):
                acquire(key, ttl=ttl)
    for limit, error in [(0, InvalidArgumentError), (-1, InvalidArgumentError), (2.0, TypeError), (True, TypeError)]:
        for acquire in (client.lock, client.try_lock):
            with pytest.raises(error, match="limit"):
                acquire("k", limit=limit)


@each_api
def test_semaphore_holders_and_readers_share_a_lock_and_are_listed(client, other_client):
    with (
        client.lock("k", limit=2) as first,
        other_client.try_lock("k", limit=2),
        client.lock("k", shared=True, timeout=0),
    ):
        assert other_client.try_lock("k", limit=2) is other_client.try_lock("k") is None
        listed = other_client.contenders("k")
        assert [(each.kind, each.holds, each.limit) for each in listed] == [("lock", True, n) for n in (2, 2, None)]
        assert (listed[0].token, listed[0].pid, listed[0].shared) == (first.token, os.getpid(), True)
    with client.lock("k", limit=1), pytest.raises(DeadlineExceededError):
        other_client.lock("k", shared=True, timeout=0.1)


@each_api
def test_a_second_block_of_one_lock_object_is_refused_and_leaves_the_lock_to_the_first(client, other_client):
    with client.lock("k") as lock:
        with ThreadPoolExecutor() as pool:
            assert isinstance(pool.submit(lock.__enter__).exception(), WrongContextError)
        with pytest.raises(WrongContextError, match=r"with client\.lock\(name\):") as refusal, lock:
            pytest.fail("a second block has begun")
        assert refusal.value.key == lock.key
        assert other_client.try_lock("k") is None
    with pytest.raises(LostError), lock:
        pytest.fail("a block has begun after the release")


def test_the_work_of_a_leader_may_have_one_block_of_its_leadership(client):
    @client.run_as_leader("leader", "me")
    def lead(leadership):
        with leadership:
            return leadership.is_leader()

    assert lead()
