"""The programs whose exit test_exit.py checks."""

SCENARIO_PRELUDE = """
import gocore_etcd, logging, threading, time, os
# The core's log messages, for instance about a slow etcd, have nothing to do with the exit.
logging.getLogger("gocore_etcd").addHandler(logging.NullHandler())
from gocore_etcd import Client, Connected, Range
client = Client(ENDPOINT, prefix=PREFIX)
def done():  # the last thing an application does
    print("done", time.monotonic(), flush=True)
"""

SCENARIOS = {
    "daemon threads that have just begun to wait": """
        connected, key = threading.Semaphore(0), f"/watched/{os.getpid()}"

        def count_connected(update):
            if update == Connected(True):
                connected.release()

        def iterate():
            for update in client.kv.watch(key):
                count_connected(update)

        held = client.lock(f"held/{os.getpid()}", ttl=30)
        queue = Range.prefix(held.key + "/")
        for _ in range(4):
            threading.Thread(target=client.lock, args=[f"held/{os.getpid()}"], daemon=True).start()
        threading.Thread(target=iterate, daemon=True).start()
        client.kv.watch(key, count_connected)
        connected.acquire()
        connected.acquire()
        while len(client.kv.list(queue).kvs) < 5:
            pass
        done()
    """,
    "daemon threads whose waits end at any time": """
        import contextlib, random
        held = client.lock(f"held/{os.getpid()}", ttl=30)
        def wait():
            while True:
                with contextlib.suppress(gocore_etcd.DeadlineExceededError):
                    client.lock(f"held/{os.getpid()}", ttl=30, timeout=random.uniform(0.001, 0.06))
        for _ in range(8):
            threading.Thread(target=wait, daemon=True).start()
        time.sleep(random.uniform(0.01, 0.1))
        done()
    """,
    "Ctrl-C while the end waits for threads that call": """
        import atexit, contextlib, signal
        held = client.lock(f"held/{os.getpid()}", ttl=30)
        def call():
            while True:
                client.kv.get("/none")
        def wait():
            while True:
                with contextlib.suppress(gocore_etcd.DeadlineExceededError):
                    client.lock(f"held/{os.getpid()}", ttl=30, timeout=0.03)
        for work in (call, call, wait, wait):
            threading.Thread(target=work).start()
        ending = threading.Event()
        atexit.register(ending.set)
        def interrupt():
            while threading.main_thread().is_alive():
                time.sleep(0.001)
            done()
            os.kill(os.getpid(), signal.SIGINT)
            # Python may overlook a signal that arrives just before it waits.
            while not ending.wait(1):
                os.kill(os.getpid(), signal.SIGINT)
        threading.Thread(target=interrupt, daemon=True).start()
    """,
    "non-daemon threads that go on after main": """
        def work():
            time.sleep(0.1)
            with client.lock(f"late/{os.getpid()}", ttl=10) as lock:
                assert lock.put(client.key("late"), b"x") > 0
            assert Client(ENDPOINT).kv.get("/none") is None
            print("worked", flush=True)
            done()
        threading.Thread(target=work).start()
    """,
    "an unfinished event loop": """
        import asyncio
        from gocore_etcd import aio
        async def scenario():
            other = await aio.Client(ENDPOINT, prefix=PREFIX)
            held = await other.lock(f"loop/{os.getpid()}")
            received, working = asyncio.Event(), asyncio.Event()
            async def lock():
                await other.lock(f"loop/{os.getpid()}")
            async def iterate():
                return [update async for update in other.kv.watch("/watched")]
            async def handler(update):
                received.set()
                await asyncio.sleep(60)
            async def work(leadership):
                working.set()
                await asyncio.sleep(60)
            run = other.run_as_leader(f"loop/{os.getpid()}", "me", ttl=30)(work)
            tasks = [asyncio.ensure_future(each) for each in (lock(), iterate(), run())]
            subscriptions = [other.kv.watch("/watched", each) for each in (handler, lambda update: None)]
            await received.wait()
            await working.wait()
            return other, held, tasks, subscriptions
        loop = asyncio.new_event_loop()
        kept = loop.run_until_complete(scenario())
        client.kv.put("/watched", b"")
        done()
    """,
    "watches and handlers at work": """
        def write():
            while True:
                client.kv.put(f"/busy/{os.getpid()}", b"x")
        def iterate():
            for update in client.kv.watch(f"/busy/{os.getpid()}"):
                pass
        for work in (write, iterate, iterate):
            threading.Thread(target=work, daemon=True).start()
        kept = client.kv.watch(f"/busy/{os.getpid()}", lambda update: None)
        client.kv.watch(f"/busy/{os.getpid()}", lambda update: time.sleep(0.001))
        time.sleep(0.1)
        done()
    """,
    "watches in the loop of a daemon thread": """
        import asyncio
        from gocore_etcd import aio
        async def scenario():
            async with aio.Client(ENDPOINT, prefix=PREFIX) as other:
                key = f"/busy/{os.getpid()}"
                async def handler(update):
                    await other.kv.get("/none")
                other.kv.watch(key, handler)
                async for update in other.kv.watch(key):
                    await other.kv.put(key, b"x")
        threading.Thread(target=asyncio.run, args=[scenario()], daemon=True).start()
        time.sleep(0.1)
        done()
    """,
    "everything that a client can hold, changed all the time": """
        import tempfile
        from gocore_etcd import Descriptor, config

        key = f"exit/{os.getpid()}"
        leadership, registration = client.campaign(key, "me"), client.register(Descriptor(key, "1", "here"))
        kept = [client.candidacy(key, "next"), client.candidacy(key, "third", handler=print), client.observe(key)]
        for work in (lambda leadership: leadership.wait_lost(), lambda leadership: time.sleep(60)):
            threading.Thread(target=client.run_as_leader(f"{key}/{work}", "me")(work), daemon=True).start()
        directory = tempfile.TemporaryDirectory()
        overlays = [client.config_source("app")]
        settings = config.Manager("app", {"a": 0}, path=directory.name, save_defaults=True, overlays=overlays)
        settings.start_watch()
        view = client.service_view(key)

        def change():
            while True:
                registration.update(address=str(time.monotonic()))
                settings.set("a", time.monotonic())

        registration.on_state(lambda state: time.sleep(60))
        view.on_change(lambda instances: time.sleep(60))
        settings.on_change(lambda old, new: settings.set("a", time.monotonic()))
        client.watch_service(key, lambda event: client.discover(key))
        threading.Thread(target=view.wait_synced, args=[2], daemon=True).start()
        threading.Thread(target=change, daemon=True).start()
        time.sleep(0.1)
        done()
    """,
    "sys.exit in a handler, and while others call": """
        def call():
            while True:
                client.kv.get("/none")

        def handler(update):
            received.set()
            sys.exit(3)

        received = threading.Event()
        client.kv.watch("/watched", handler)
        threading.Thread(target=call, daemon=True).start()
        received.wait()
        done()
        sys.exit(0)
    """,
}

SCENARIOS_WITHOUT_STDERR = {"daemon threads that have just begun to wait", "non-daemon threads that go on after main"}
"""The scenarios that must print nothing to stderr, because the program has done nothing wrong."""

CLOSING_SCENARIOS = {
    "a client collected on return of main": """
        def main():
            client = Client(PROXY, prefix=PREFIX)
            lock = client.lock("k", ttl=60)
            hold()
            # Python 3.14 deletes the last variable first, and a lock that is collected before its client warns.
            del client, lock
        main()
    """,
    "a close that was interrupted, and its client collected": """
        import signal
        client = Client(PROXY, prefix=PREFIX)
        lock = client.lock("k", ttl=60)
        hold()
        timer = threading.Timer(0.1, os.kill, [os.getpid(), signal.SIGINT])
        try:
            timer.start()
            client.close()
        except KeyboardInterrupt:
            del client, lock
    """,
    "a close that was cancelled": """
        import asyncio
        from gocore_etcd import aio
        async def scenario():
            client = await aio.Client(PROXY, prefix=PREFIX)
            lock = await client.lock("k", ttl=60)
            hold()
            try:
                await asyncio.wait_for(client.close(), 0.1)
            except TimeoutError:
                return client
        kept = asyncio.run(scenario())
    """,
    "a close in a daemon thread": """
        client = Client(PROXY, prefix=PREFIX)
        lock = client.lock("k", ttl=60)
        hold()
        threading.Thread(target=client.close, daemon=True).start()
        time.sleep(0.1)
    """,
}
"""Programs that exit while a client is closing. ``hold()`` waits until the test has paused the proxy at ``PROXY``."""
