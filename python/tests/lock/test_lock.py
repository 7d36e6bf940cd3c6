"""Locks. What they share with leaderships is in test_lock_like.py."""

import os

import pytest

from gocore_etcd import DeadlineExceededError, InvalidArgumentError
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


SHARED_LOCK_OBJECT = """
import asyncio, logging, sys
from gocore_etcd import Client, aio

logging.basicConfig(stream=sys.stdout)

async def enter_once():
    async with aio.Client(ENDPOINT, prefix=PREFIX) as client, client.lock("a"), await client.lock("b"):
        pass

def lead(leadership):
    with leadership:
        pass

asyncio.run(enter_once())
with Client(ENDPOINT, prefix=PREFIX) as client:
    client.run_as_leader("leader", "me")(lead)()
    for name in "first", "second":
        with client.lock(name) as lock, lock:
            pass
"""


def test_only_a_second_block_of_one_lock_object_is_logged_and_only_once(script):
    code, stdout, stderr = script.run(SHARED_LOCK_OBJECT)
    assert code == 0, stderr
    (warning,) = [line for line in stdout.splitlines() if "two `with` blocks" in line]
    assert "/locks/first" in warning
    assert "with client.lock(name):" in warning
