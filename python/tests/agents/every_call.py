"""Makes each call that is named on the command line, during a fault.

``every_call.py list`` prints the public methods that have a timeout. Otherwise the arguments are ``blocking`` or
``asyncio``, the calls with commas between them, and those that tests/tests/c_abi/every_call.rs describes.
"""

import inspect
import logging
import os
import sys
import threading
import time
from functools import partial
from pathlib import Path

import gocore_etcd
from gocore_etcd import Descriptor, EtcdError, Leading, Op, Range, aio, config

sys.path.append(str(Path(__file__).parent.parent))
from support.async_adapter import LoopThread

TTL = 600
INSTANCE = Descriptor("a", "1", "a:1")
RAW_METHOD = "/etcdserverpb.Maintenance/Alarm"

METHODS = {
    f"{class_name}.{name}": method
    for module in (gocore_etcd, config)
    for class_name in module.__all__
    if inspect.isclass(each := getattr(module, class_name))
    for name, method in inspect.getmembers(each, inspect.isfunction)
    if not name.startswith("_") and "timeout" in inspect.signature(method).parameters
}


def source_with_two_versions(client):
    source = client.config_source("a", history=True)
    for value in 1, 2:
        source.save({"a": value, "b": 1})
    return source


def manager(api, client):
    manager = api.config.Manager("a", {"a": 0}, source=source_with_two_versions(client))
    manager.read()
    return manager


def elected(client):
    candidacy = client.candidacy("a", "me", TTL)
    while not isinstance(candidacy.next(), Leading):
        pass
    return candidacy


def schedule_job(client):
    """Make the client a host of the job "a", which is never due during a test."""
    threading.Thread(target=client.run_on_schedule("a", every=1_500_000_000)(lambda _: None), daemon=True).start()
    while not any(job.schedule and job.hosts for job in client.job_status()):
        time.sleep(0.05)


def prepare(api, client, call, timeout):
    """Create what a call needs while etcd is healthy. Return the function that makes it."""
    class_name, name = call.split(".")
    key = client.key("key")
    client.kv.put(key, "old")
    # A view that had loaded before the fault would not ask etcd.
    if views := {"KvView": partial(client.kv.view, key), "ServiceView": partial(client.service_view, "a")}.get(
        class_name
    ):
        return lambda: views().wait_synced(timeout=timeout)
    target = {
        "Client": lambda: client,
        "Cluster": lambda: client.cluster,
        "Kv": lambda: client.kv,
        "Leases": lambda: client.leases,
        "Lease": lambda: client.lease(TTL),
        "Publication": lambda: client.kv.publish(key, "", ttl=TTL),
        "Lock": lambda: client.lock("a", TTL),
        "Run": lambda: client.once("a", due=1, ttl=TTL),
        "Leadership": lambda: client.campaign("a", "me", TTL),
        "Candidacy": lambda: elected(client),
        "Registration": lambda: client.register(INSTANCE, TTL),
        "ConfigSource": lambda: source_with_two_versions(client),
        "Manager": lambda: manager(api, client),
    }[class_name]()
    if name == "resume":
        target.pause()
    if name in {"request_run", "run_job", "pause_job", "resume_job", "reset_job"}:
        schedule_job(client)
    if name == "resume_job":
        client.pause_job("a")
    held = client.lease(TTL) if name == "close" else None
    values = {
        **dict.fromkeys(["name", "identity", "path", "key"], "a"),
        "document": {"a": 5},
        "settings": {"a": 5},
        "value": 5 if class_name == "Manager" else "a",
        "ttl": TTL,
        "range": Range.prefix(key),
        "revision": 1,
        "method": RAW_METHOD,
        "descriptor": INSTANCE,
        "change": partial(dict, a=5),
    }
    if class_name == "Kv" or name == "put":
        values["key"] = key
    if class_name == "Leases":
        values["lease"] = client.leases.grant(TTL)
    if name == "load_version":
        values["version"] = target.history()[0].version
    parameters = list(inspect.signature(METHODS[call]).parameters.values())[1:]
    arguments = [values[each.name] for each in parameters if each.default is each.empty]
    options = {
        "Kv.txn": {"then": [Op.put(key, "")]},
        "Client.once": {"due": 1},
        "Registration.update": {"address": "a:2"},
    }.get(call, {})
    return lambda: (held, getattr(target, name)(*arguments, **options, timeout=timeout))


def run(api, call, barrier, arguments):
    timeout, request_timeout, known_cause, user, password, *endpoints = arguments
    login = {"username": user, "password": password} if user else {}
    prefix, limit = f"/go-core/{call}", int(request_timeout) / 1000
    client = api.Client(endpoints, prefix=prefix, request_timeout=limit, dial_timeout=60, **login)
    make_call = prepare(api, client, call, int(timeout) / 1000)
    barrier.wait()  # all are prepared
    barrier.wait()  # the fault has begun
    while known_cause and known_cause not in outcome(partial(client.kv.get, prefix, timeout=0.5)):
        pass
    barrier.wait()  # all know the cause
    os.write(1, f"{call}\t{outcome(make_call)}\n".encode())
    # Its client stays open, because closing would change what the other calls find.
    threading.Event().wait()


def outcome(call):
    try:
        call()
    except EtcdError as error:
        return f"{error.kind:d}\t{error.maybe_applied:d}\t{error}"
    return "0\t0\t"


def exit_at_once(failure):
    threading.__excepthook__(failure)
    os._exit(1)


def main(api_name, calls, *arguments):
    logging.disable()
    threading.excepthook = exit_at_once
    api = gocore_etcd if api_name == "blocking" else LoopThread().__enter__().blocking(aio)
    barrier = threading.Barrier(calls.count(",") + 2)
    for call in calls.split(","):
        threading.Thread(target=run, args=[api, call, barrier, arguments]).start()
    barrier.wait()
    print('{"event": "prepared"}', flush=True)
    sys.stdin.readline()
    barrier.wait()
    barrier.wait()
    os.write(1, b'{"event": "started"}\n')
    sys.stdin.read()
    os._exit(0)


if sys.argv[1] == "list":
    print("\n".join(METHODS))
else:
    main(*sys.argv[1:])
