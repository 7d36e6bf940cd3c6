"""A lock, leadership or lease that the program drops while it holds it lasts for one more TTL."""

import time

import pytest

from gocore_etcd import Client
from support.async_adapter import each_api

LONG_TTL = 600
SHORT_TTL = 3
DROP = {
    "lock": lambda client, name, ttl: bool(client.lock(name, ttl)),
    "try_lock": lambda client, name, ttl: bool(client.try_lock(name, ttl)),
    "campaign": lambda client, name, ttl: bool(client.campaign(name, "me", ttl)),
    "try_campaign": lambda client, name, ttl: bool(client.campaign(name, "me", ttl, timeout=0)),
    "lease": lambda client, name, ttl: client.kv.put(client.key("leases", name, "k"), "", lease=client.lease(ttl)),
}
"""Each acquires something under this name, and keeps no reference to it."""


def held(client):
    """Return the names of all that is held."""
    keys = [
        kv.key.decode() for kind in ("locks", "elections", "leases") for kv in client.kv.list(client.below(kind)).kvs
    ]
    return {key.split("/")[-2] for key in keys}


@each_api
def test_what_is_dropped_ends_after_its_ttl_and_leaves_other_locks_alone(client, other_client, until):
    with client.lock("kept", SHORT_TTL) as kept:
        began = time.monotonic()
        for name, drop in DROP.items():
            assert drop(client, name, SHORT_TTL)
        until(lambda: len(held(other_client)) <= len(DROP))
        assert time.monotonic() - began >= SHORT_TTL
        until(lambda: held(other_client) == {"kept"})
        assert kept.is_held()


@pytest.mark.parametrize("name", DROP)
def test_what_is_dropped_stays_until_the_client_is_closed(endpoint, prefix, other_client, name):
    with Client(endpoint, prefix=prefix) as client:
        assert DROP[name](client, name, LONG_TTL)
        # A release in the background would be done by the end of these requests.
        client.lock("other", LONG_TTL).unlock()
        client.lease(LONG_TTL).release()
        assert held(other_client) == {name}
    assert not held(other_client)


def test_a_dropped_lock_that_is_lost_leaves_the_status(client, other_client, until):
    client.lock("k", LONG_TTL)
    assert len(client.status()["locks"]) == 1
    other_client.kv.delete(client.below("locks"))
    until(lambda: not client.status()["locks"])
