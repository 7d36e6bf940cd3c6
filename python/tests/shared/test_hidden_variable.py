"""A lock, leadership or run that never gets a variable lasts as long as the calling function."""

import asyncio
import sys
import time
import weakref
from concurrent.futures import ThreadPoolExecutor

import pytest

from gocore_etcd._internal.process.threads import IS_FREE_THREADED

TTL = 2


def held(client):
    """Return the names of the locks and elections that have an owner."""
    listings = [client.kv.list(client.below(folder)) for folder in ("locks", "elections")]
    return {kv.key.decode().split("/")[-2] for listing in listings for kv in listing.kvs}


def held_after_a_ttl(client):
    time.sleep(TTL + 0.5)
    return held(client)


def test_a_function_keeps_what_its_statements_drop_until_it_returns(client, other_client, until, caplog):
    def serve():
        client.lock("statement", TTL)
        client.campaign("leadership", "me", TTL).on_lost(print)
        both = all([client.try_lock("first", TTL), client.try_lock("second", TTL)])
        while not client.try_lock("while", TTL):
            pass
        if (
            both  # on several lines
            and client.try_lock("if", TTL)
            and client.once("job", due=1e9, retry=True)
        ):
            return held_after_a_ttl(other_client)
        return None

    assert serve() == {"statement", "leadership", "first", "second", "while", "if", "job"}
    until(lambda: not held(other_client))
    until(lambda: "a lock ends after its TTL, but not before the function" in caplog.text)
    assert other_client.jobs()[0].state == "interrupted"


def test_a_coroutine_keeps_them_too(run_with_aio_client, other_client, until):
    async def serve(client):
        await client.campaign("leadership", "me", TTL)
        if await client.try_lock("lock", TTL) and await client.once("job", due=1e9, retry=True):
            return await asyncio.to_thread(held_after_a_ttl, other_client)
        return None

    async def scenario(client):
        assert await serve(client) == {"leadership", "lock", "job"}
        await asyncio.to_thread(until, lambda: not held(other_client))

    run_with_aio_client(scenario)


def test_the_main_script_keeps_its_lock_and_its_client(script):
    code, stdout, stderr = script.run(f"""
import time
from gocore_etcd import Client
Client(ENDPOINT, prefix=PREFIX).lock("k", {TTL})
time.sleep({TTL} + 0.5)
with Client(ENDPOINT, prefix=PREFIX) as other:
    print(other.try_lock("k"))
""")
    assert (code, stdout) == (0, "None\n"), stderr
    assert "Exception ignored" not in stderr


def test_what_was_in_a_variable_or_is_replaced_ends_after_its_ttl(client, other_client, until):
    deleted = client.lock("deleted", TTL); del deleted  # noqa: E702  # fmt: skip
    for name in "overwritten", None:
        _lock = name and client.lock(name, TTL)
    for order in range(3):
        client.lock(f"order-{order}", TTL)
    client.once("job without retry", due=1e9)
    exec("client.lock('module', TTL)", module := {"client": client, "TTL": TTL})  # noqa: S102
    assert set(module) == {"client", "TTL", "__builtins__"}
    until(lambda: held(other_client) == {"order-2"})


def test_a_function_that_uses_locals_gets_no_hidden_variable(client):
    def render(client):
        client.lock("k")
        return set(locals())

    assert render(client) == {"client"}


def test_a_function_that_uses_vars_gets_no_hidden_variable(client):
    def render(client):
        client.lock("k")
        return set(vars())

    assert render(client) == {"client"}


def test_asking_again_ends_it_but_not_before_its_ttl(client):
    began = time.monotonic()
    client.lock("/k/", TTL)
    assert client.try_lock("k") is None
    client.lock("k", TTL, timeout=60)
    assert time.monotonic() - began >= TTL
    time.sleep(TTL + 0.5)
    with client.lock("k", timeout=0):
        pass


def test_a_loop_retries_its_own_run_and_another_thread_does_not(client):
    attempts = 0
    with ThreadPoolExecutor() as pool:
        for _ in range(3):
            if client.once("k", due=1e9, retry=True):
                attempts += 1
                assert pool.submit(client.once, "k", due=1e9, retry=True).result() is None
    assert attempts == 3


@pytest.mark.skipif(IS_FREE_THREADED, reason="without the GIL, the frames of other threads cannot be read")
def test_the_stored_exception_of_a_function_does_not_keep_it(client, other_client, until):
    def fail():
        if client.try_lock("lock", TTL) and client.once("job", due=1e9, ttl=TTL, retry=True):
            raise ValueError

    with ThreadPoolExecutor() as pool:
        outcome = pool.submit(fail)
        assert isinstance(outcome.exception(), ValueError)
        until(lambda: not held(other_client))


def test_the_stored_exception_of_a_task_does_not_keep_it(run_with_aio_client, other_client, until):
    async def fail(client):
        if await client.try_lock("k", TTL):
            raise ValueError

    async def scenario(client):
        task = asyncio.create_task(fail(client))
        await asyncio.wait([task])
        assert isinstance(task.exception(), ValueError)
        await asyncio.to_thread(until, lambda: not held(other_client))

    run_with_aio_client(scenario)


def test_a_value_that_the_function_replaces_is_deleted_at_once(client):
    class Large: ...

    large = Large()
    reference = weakref.ref(large)
    client.lock("k")
    large = None
    assert reference() is None


def test_the_function_keeps_its_other_variables_under_a_debugger(client):
    def work():
        number = 1
        client.lock("k")
        return number

    def trace(*_):
        return trace

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        assert work() == 1
    finally:
        sys.settrace(before)
