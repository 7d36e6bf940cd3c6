"""A view answers only after it has read etcd."""

import asyncio
import time

import pytest

from gocore_etcd import Client, Descriptor, PermissionDeniedError, UnavailableError, aio
from support.helpers import Proxy, enable_auth

KEY_GETTERS = [len, lambda view: view.get("/k"), lambda view: "/k" in view, lambda view: view.list()]


def test_the_getters_wait_for_the_first_read(other_client, endpoint, prefix):
    key, instance = other_client.key("k"), Descriptor("cart", "1", "cart.test:80")
    other_client.kv.put(key, "v")
    other_client.register(instance)
    with Client(Proxy(endpoint, delay=0.01).endpoint, prefix=prefix) as client:
        assert key in client.kv.view(key)
        assert len(client.kv.view(key)) == client.kv.view(key).list().count == 1
        assert client.service_view("cart").instances() == [instance]
        assert client.service_view("cart").pick() == instance
        with client.service_view("cart").call() as called:
            assert called == instance


def test_in_an_outage_they_fail_and_only_the_first_one_waits(endpoint):
    proxy = Proxy(endpoint)
    with Client(proxy.endpoint, request_timeout=1) as client:
        proxy.pause()
        keys, service, began = client.kv.view("/k"), client.service_view("cart"), time.monotonic()
        for getter in KEY_GETTERS * 100:
            with pytest.raises(UnavailableError, match="has not loaded yet"):
                getter(keys)
        with pytest.raises(UnavailableError, match="has not loaded yet"):
            service.instances()
        assert service.pick() is None
        assert time.monotonic() - began < 60
        proxy.resume()
        keys.wait_synced(timeout=60)
        assert len(keys) == 0


def test_in_an_event_loop_they_fail_at_once_and_name_wait_synced(endpoint):
    async def main():
        async with aio.Client(proxy.endpoint, request_timeout=600) as client:
            proxy.pause()
            keys, service = client.kv.view("/k"), client.service_view("cart")
            for getter in [*KEY_GETTERS, lambda _: service.instances()]:
                with pytest.raises(UnavailableError, match="call wait_synced"):
                    getter(keys)
            assert service.pick() is None
            proxy.resume()
            # Any other thread may wait.
            assert await asyncio.to_thread(len, keys) == 0

    proxy = Proxy(endpoint)
    asyncio.run(main())


def test_the_views_of_a_lazy_client_are_empty(endpoint):
    proxy = Proxy(endpoint)
    proxy.pause()
    with Client(proxy.endpoint, lazy=True, request_timeout=600) as client:
        assert (len(client.kv.view("/k")), client.service_view("cart").instances()) == (0, [])
        proxy.resume()


def test_the_denied_view_of_a_lazy_client_does_not_say_that_a_key_is_absent(etcd):
    enable_auth(etcd.endpoint, "few", "secret", "/mine/")
    with Client(etcd.endpoint, username="few", password="secret", lazy=True) as client:
        view = client.kv.view("/k")
        for call in [lambda view: view.wait_synced(timeout=60), *KEY_GETTERS]:
            with pytest.raises(PermissionDeniedError):
                call(view)
