"""A program for python-etcd3 that prints what each call raises without etcd. It runs with the original and with ours.

Its argument is the port of an etcd. It prints an empty line when it is connected, and goes on after a line of input.
"""

import json
import sys
from concurrent.futures import ThreadPoolExecutor

import etcd3
import grpc

ADDRESS, TIMEOUT = ("127.0.0.1", int(sys.argv[1])), 2
etcd = etcd3.client(*ADDRESS, timeout=TIMEOUT)
patient = etcd3.client(*ADDRESS, timeout=60)
lease, lock = etcd3.Lease(patient.lease(600).id, 600, etcd), etcd.lock("k")
CALLS = {
    "login": lambda: etcd3.client(*ADDRESS, timeout=TIMEOUT, user="app", password="app"),
    "get": lambda: etcd.get("/k"),
    "get_prefix": lambda: list(etcd.get_prefix("/")),
    "get_all": lambda: list(etcd.get_all()),
    "put": lambda: etcd.put("/k", "v"),
    "replace": lambda: etcd.replace("/k", "v", "w"),
    "delete": lambda: etcd.delete("/k"),
    "lease": lambda: etcd.lease(600),
    "refresh": lease.refresh,
    "revoke": lease.revoke,
    "remaining_ttl": lambda: lease.remaining_ttl,
    "acquire": lock.acquire,
    "release": lock.release,
    "status": etcd.status,
    "members": lambda: list(etcd.members),
    "remove_member": lambda: etcd.remove_member(404),
    "list_alarms": lambda: list(etcd.list_alarms()),
    "compact": lambda: etcd.compact(1),
    "defragment": etcd.defragment,
    # The original creates the watches of a client one after another.
    "watch": lambda: etcd3.client(*ADDRESS, timeout=TIMEOUT).watch("/k"),
    "watch_from": lambda: etcd3.client(*ADDRESS, timeout=TIMEOUT).watch("/k", start_revision=1),
    "add_watch_callback": lambda: etcd.add_watch_callback("/k", print),
}


def classes_of(call):
    """Return what a program could catch."""
    try:
        call()
    except Exception as error:
        own = [name for name, kind in vars(etcd3.exceptions).items() if name[0] != "_" and kind in type(error).__mro__]
        return own + ([error.code().name] if isinstance(error, grpc.RpcError) else [])
    return ["nothing"]


print(flush=True)
input()
with ThreadPoolExecutor(len(CALLS)) as pool:
    print(json.dumps(dict(zip(CALLS, pool.map(classes_of, CALLS.values()), strict=True))), flush=True)
