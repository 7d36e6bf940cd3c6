"""What test_hosts.py runs inside each host: the calls and handlers that need the library's threads.

Each worker notes the steps that it has passed below ``/steps/{pid}/``. It leaves the cleanup to the end of its process.
"""

import asyncio
import multiprocessing
import os
import sys
from concurrent.futures import ThreadPoolExecutor

from gocore_etcd import Client, DeadlineExceededError, Descriptor, config

ENDPOINT = "127.0.0.1:2379"
TTL = 600
"""Nothing expires during a test."""

kept = []


def use_in_master():
    config.Manager("master", {"limit": 1}, save_defaults=False).read()
    with Client(ENDPOINT) as client:
        client.kv.put("/master", "")


def start_worker():
    client, worker = Client(ENDPOINT), str(os.getpid())

    def passed(step):
        client.kv.put(f"/steps/{worker}/{step}", "")

    try:
        client.lock("taken", ttl=TTL, timeout=0.3)
    except DeadlineExceededError:
        passed("timeout")
    lost = client.lock(f"lost/{worker}", ttl=TTL)
    lost.on_lost(lambda: passed("lost"))
    settings = config.Manager("shop", {"limit": 1}, source=client.config_source("shop"), save_defaults=False)
    settings.on_change(lambda _, new: passed(f"limit={new['limit']}"))
    settings.start_watch()
    kept.extend([client, lost, settings, client.lock(f"kept/{worker}", ttl=TTL)])
    kept.append(client.register(Descriptor("shop", worker, "127.0.0.1:1"), ttl=TTL, check=lambda: True))
    return client


def wsgi(environ, start_response):
    start_response("200 OK", [])
    return []


async def asgi(scope, receive, send):
    assert scope["type"] == "lifespan"
    await receive()
    client = await asyncio.to_thread(start_worker)
    await send({"type": "lifespan.startup.complete"})
    await receive()
    await asyncio.to_thread(client.close)  # uvicorn ends its workers by a signal
    await send({"type": "lifespan.shutdown.complete"})


def child(stop):
    pool = ThreadPoolExecutor()
    kept.append(pool)
    pool.submit(start_worker).result()
    stop.wait()


def run_children(method):
    context = multiprocessing.get_context(method)
    stop = context.Event()
    children = [context.Process(target=child, args=[stop]) for _ in range(2)]
    for process in children:
        process.start()
    sys.stdin.read()
    stop.set()
    for process in children:
        process.join()
        assert process.exitcode == 0
