"""Many threads share the library's objects. With free-threaded Python, they really run at the same time."""

import os
import queue
import sys
import sysconfig
import threading

import pytest

PROGRAM = """
    import dataclasses, itertools, logging, threading
    import gocore_etcd
    from gocore_etcd import config, etcd3

    @dataclasses.dataclass(frozen=True)
    class Settings:
        left: int = 0
        right: int = 0

    logging.getLogger("gocore_etcd").addHandler(logging.NullHandler())
    client = gocore_etcd.Client(ENDPOINT, prefix=PREFIX, request_timeout=60)
    old = etcd3.client(*ENDPOINT.split(":"), timeout=60)
    manager = config.Manager("app", Settings(), source=client.config_source("app"))
    manager.start_watch()
    key, numbers = client.key("k"), itertools.count(1)
    watch = client.kv.watch(key, lossless=True, snapshot=False)
    owners, revisions, problems = [], [], []

    def lock():
        with client.lock("k", ttl=60) as held:
            owners.append(held)
            held.put(key, "v")
            assert owners.pop() is held and not owners

    def read_watch():
        client.kv.put(key, "v")
        while not isinstance(update := watch.next(), gocore_etcd.Changes):
            pass
        revisions.append(update.revision)

    def change_settings():
        with manager.on_change(lambda old, new: None):
            number = next(numbers)
            manager.update(lambda _: Settings(number, number))
            settings = manager.get()
        assert settings.left == settings.right

    def call_back():
        called = threading.Event()
        watch_id = old.add_watch_callback(key, lambda _: called.set())
        old.put(key, "v")
        called.wait()
        old.cancel_watch(watch_id)

    def repeat(step, done):
        try:
            for number in itertools.count(1):
                step()
                if number == ROUNDS:
                    done.set()
        except BaseException as error:
            # Only the program's exit may end a thread, and then nobody reads this.
            problems.append(error)
            done.set()

    events = [threading.Event() for _ in range(16)]
    for step, done in zip(itertools.cycle([lock, read_watch, change_settings, call_back]), events):
        threading.Thread(target=repeat, args=(step, done), daemon=True).start()
    for done in events:
        done.wait()
    seen = revisions[:]
    print(problems, len(seen) == len(set(seen)))
"""


@pytest.mark.parametrize("rounds", [1, 2, 3, 5, 20] if "GOCORE_ETCD_ALL" in os.environ else [2])
def test_16_threads_share_clients_locks_watches_and_managers_until_the_exit(script, rounds):
    code, out, err = script.run(PROGRAM.replace("ROUNDS", str(rounds)), "-X", "faulthandler")
    assert (code, out) == (0, "[] True\n"), err


def test_the_lease_of_a_blocked_thread_expires_when_another_drops_it(client, until):
    held, end = queue.Queue(), threading.Event()

    def acquire_and_block():
        held.put([client.lease(2)])
        end.wait()

    thread = threading.Thread(target=acquire_and_block)
    thread.start()
    try:
        leases = held.get(timeout=60)
        client.kv.put(client.key("k"), "also lets the thread reach its wait", lease=leases[0].id)
        leases.clear()
        until(lambda: client.kv.get(client.key("k")) is None)
    finally:
        end.set()
        thread.join()


@pytest.mark.skipif(not sysconfig.get_config_var("Py_GIL_DISABLED"), reason="this Python always has the GIL")
def test_the_package_does_not_turn_the_gil_on(script):
    assert script.run("import gocore_etcd._native; print(sys._is_gil_enabled())")[:2] == (0, "False\n")


@pytest.mark.skipif(sys.version_info < (3, 14), reason="threads cannot inherit a context before Python 3.14")
def test_the_threads_of_the_library_start_with_an_empty_context(script):
    code, out, err = script.run(
        """
        import contextvars, queue
        import gocore_etcd
        from gocore_etcd import etcd3
        request, seen = contextvars.ContextVar("request", default="none"), queue.Queue()
        request.set("first")
        with gocore_etcd.Client(ENDPOINT) as client, etcd3.client(*ENDPOINT.split(":")) as old:
            client.kv.watch(PREFIX, lambda _: seen.put(request.get()))
            print(seen.get())
            called = queue.Queue()
            old.add_watch_callback(PREFIX, lambda _: called.put(request.get()))
            old.put(PREFIX, "v")
            print(called.get())
        """,
        "-X",
        "thread_inherit_context=1",
    )
    assert (code, out) == (0, "none\nnone\n"), err
