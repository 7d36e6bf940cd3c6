"""A lock, leadership, candidacy or run stays held when the program drops it. A lease expires."""

import asyncio
import gc
import re
import time
import weakref
from functools import partial

import pytest

from gocore_etcd import Client, WrongContextError, aio
from support.async_adapter import each_api

LONG_TTL = 600
SHORT_TTL = 3
TAKE = {
    "lock": lambda client, name, ttl: client.lock(name, ttl),
    "try_lock": lambda client, name, ttl: client.try_lock(name, ttl),
    "permit": lambda client, name, ttl: client.lock(name, ttl, limit=2),
    "once": lambda client, name, ttl: client.once(name, due=1e9, ttl=ttl),
    "campaign": lambda client, name, ttl: client.campaign(name, "me", ttl),
    "try_campaign": lambda client, name, ttl: client.campaign(name, "me", ttl, timeout=0),
    "candidacy": lambda client, name, ttl: client.candidacy(name, "me", ttl),
}
WARNING = "stays held until its client closes"


def held(client):
    """Return the names of all that is held."""
    keys = [
        kv.key.decode() for kind in ("locks", "elections", "leases") for kv in client.kv.list(client.below(kind)).kvs
    ]
    return {key.split("/")[-2] for key in keys}


def drop_a_lease(client, ttl):
    client.kv.put(client.key("leases", "lease", "k"), "", lease=client.lease(ttl))


def line_of(function, offset=0):
    return f"{__file__}:{function.__code__.co_firstlineno + offset}"


@each_api
def test_what_is_dropped_outlasts_a_dropped_lease_and_ends_at_close(client, other_client, until):
    for name, take in TAKE.items():
        assert take(client, name, LONG_TTL)
    began = time.monotonic()
    drop_a_lease(client, SHORT_TTL)
    until(lambda: "lease" not in held(other_client))
    assert time.monotonic() - began >= SHORT_TTL
    assert held(other_client) == set(TAKE)
    client.close()
    assert not held(other_client)


def test_a_dropped_lock_is_renewed(client, other_client, until):
    client.lock("k", SHORT_TTL)
    drop_a_lease(client, 2 * SHORT_TTL)
    until(lambda: "lease" not in held(other_client))
    assert held(other_client) == {"k"}


def test_close_revokes_a_dropped_lease(client, other_client):
    drop_a_lease(client, LONG_TTL)
    # A release in the background would be done by the end of these requests.
    client.lease(LONG_TTL).release()
    assert held(other_client) == {"lease"}
    client.close()
    assert not held(other_client)


def test_the_result_of_a_task_or_thread_stays_held(run_with_aio_client, client, other_client, until, caplog):
    async def scenario(own):
        await asyncio.wait_for(own.lock("wait_for"), 60)
        await asyncio.create_task(own.try_lock("task"))
        await asyncio.gather(own.campaign("gather", "me"))
        await asyncio.to_thread(client.lock, "thread")
        await asyncio.to_thread(until, lambda: "/gather stays" in caplog.text and "/wait_for stays" in caplog.text)
        assert await asyncio.to_thread(held, other_client) == {"wait_for", "task", "gather", "thread"}

    run_with_aio_client(scenario)
    assert f"{line_of(scenario, 1)}," in caplog.text
    assert f"{line_of(scenario, 3)}," in caplog.text


@pytest.mark.parametrize("kind", TAKE)
def test_the_warning_and_the_next_call_name_the_line(client, other_client, until, caplog, kind):
    take = partial(TAKE[kind], name="/a/b/", ttl=LONG_TTL)
    assert take(client)
    line = line_of(TAKE[kind])
    with pytest.raises(WrongContextError, match=re.escape(f"was taken at {line} ")) as caught:
        take(client)
    assert caught.value.key.endswith("/a/b")
    until(lambda: f"{caught.value.key} {WARNING}: it was taken at {line}," in caplog.text)
    if kind == "try_lock":
        assert take(other_client) is None, "as another host"


def test_run_as_leader_does_not_wait_for_a_dropped_leadership(client):
    client.campaign("k", "me")
    with pytest.raises(WrongContextError):
        client.run_as_leader("k", "me")(lambda _: pytest.fail("it leads twice"))()


def test_the_warning_is_repeated_ever_more_rarely(client, until, caplog):
    for order in range(12):
        assert client.try_lock(f"order-{order}")
    client.lock("last")
    until(lambda: f"last {WARNING}" in caplog.text and "(10 so far" in caplog.text)
    assert sorted(re.findall(r"order-\d+ .*\((\d+) so far", caplog.text)) == ["1", "10"]


def test_what_is_released_or_still_referenced_causes_no_error_and_no_warning(client, until, caplog):
    for _ in range(2):
        with client.lock("block"):
            assert client.try_lock("block") is None
        client.lock("call").unlock()
        client.campaign("leader", "me").resign()
        client.candidacy("candidate", "me").resign()
        if run := client.once("job", due=1e9):
            run.finish()
    client.lock("last")
    until(lambda: f"last {WARNING}" in caplog.text)
    assert caplog.text.count(WARNING) == 1


def test_a_dropped_lock_that_is_lost_is_forgotten(client, other_client, until):
    client.lock("k", LONG_TTL)
    assert len(client.status()["locks"]) == 1
    other_client.kv.delete(client.below("locks"))
    until(lambda: not client.status()["locks"])
    assert not client._kept_owners.dropped
    client.lock("k").unlock()


def test_a_dropped_run_that_is_told_to_stop_keeps_its_key_until_close(client, other_client, until):
    run = client.once("before", due=1e9)
    assert client.once("after", due=1e9)
    assert not client.stop_jobs(0)
    assert run.loss_reason == "stopped"
    del run
    until(lambda: not client._kept_owners.dropped)
    client.lock("other").unlock()  # a release in the background would be done by now
    assert held(other_client) == {"before", "after"}
    client.close()
    assert not held(other_client)


@pytest.mark.parametrize("is_in_cycle", [False, True])
def test_a_dropped_client_stays_open_until_its_last_lock_is_lost(endpoint, prefix, other_client, until, is_in_cycle):
    def connect_and_lock():
        client = Client(endpoint, prefix=prefix)
        client.kv.publish(client.key("leases", "published", "k"), "", ttl=LONG_TTL)
        held = [client.lock("k", LONG_TTL)]
        if is_in_cycle:
            held.append(held)

    connect_and_lock()
    gc.collect()
    with Client(endpoint, prefix=prefix) as new, pytest.raises(WrongContextError, match=line_of(connect_and_lock, 3)):
        new.lock("k", timeout=20)
    with Client(endpoint, prefix=prefix + "-other") as unrelated:
        unrelated.lock("k").unlock()
    assert held(other_client) == {"k", "published"}
    other_client.kv.delete(other_client.below("locks"))
    until(lambda: not held(other_client))


@pytest.mark.filterwarnings("ignore::ResourceWarning")
@pytest.mark.parametrize("drops_client", [False, True])
def test_an_abandoned_block_releases_its_lock(endpoint, prefix, other_client, until, drops_client):
    def rows(client, _cycle):
        with client.lock("k", LONG_TTL):
            yield

    client, cycle = Client(endpoint, prefix=prefix), []
    client.kv.publish(client.key("leases", "published", "k"), "", ttl=LONG_TTL)
    cycle.append(rows(client, cycle))
    next(cycle[0])
    del cycle
    if drops_client:
        del client
    gc.collect()
    until(lambda: held(other_client) == (set() if drops_client else {"published"}))
    if not drops_client:
        client.close()


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_an_abandoned_task_releases_its_lock_without_its_loop(endpoint, prefix, other_client, until):
    async def work(client, began):
        async with client.lock("k", LONG_TTL):
            began.set()
            await asyncio.sleep(LONG_TTL)

    async def abandon():
        client, began = await aio.Client(endpoint, prefix=prefix), asyncio.Event()
        task = asyncio.create_task(work(client, began))
        await began.wait()
        return client, weakref.ref(task)

    loop = asyncio.new_event_loop()
    client, task = loop.run_until_complete(abandon())
    loop.close()
    del loop
    gc.collect()
    assert task() is None
    until(lambda: not held(other_client))
    asyncio.run(client.close())


def test_the_exit_releases_what_is_dropped_and_a_forked_child_leaves_it_alone(script, other_client):
    code, out, err = script.run(
        """
        import gc, os
        from gocore_etcd import Client
        Client(ENDPOINT, prefix=PREFIX).lock("orphan", 600)
        client = Client(ENDPOINT, prefix=PREFIX)
        kept = client.lock("kept", 600)
        client.lock("dropped", 600)
        if os.fork() == 0:
            del kept, client
            gc.collect()
            with Client(ENDPOINT, prefix=PREFIX) as own:
                sys.exit(any(own.try_lock(name) for name in ("orphan", "kept", "dropped")))
        print(os.wait()[1], client.kv.list(client.below("locks")).count)
        """,
        "-Wignore::DeprecationWarning",
    )
    assert (code, out) == (0, "0 3\n"), err
    assert "Exception" not in err
    assert not held(other_client)


def test_under_gevent_a_lock_outlasts_its_greenlet_and_is_warned_of(script, require_package):
    require_package("gevent")
    code, out, err = script.run(
        """
        from gevent import monkey; monkey.patch_all()
        import gevent, logging, time
        from gocore_etcd import Client
        records = []
        logging.getLogger("gocore_etcd").addFilter(records.append)
        with Client(ENDPOINT, prefix=PREFIX) as client:
            gevent.spawn(lambda: bool(client.lock("k"))).get()
            while not records:
                time.sleep(0.01)
            print(len(client.contenders("k")), "stays held" in records[0].getMessage())
        """
    )
    assert (code, out) == (0, "1 True\n"), err
