"""Programs in which gevent or eventlet has replaced threads with greenlets."""

import pytest

PATCHES = {
    "gevent": "from gevent import monkey, spawn; monkey.patch_all(); join = lambda thread: thread.join()",
    "eventlet": "import eventlet; eventlet.monkey_patch(); spawn = eventlet.spawn; join = lambda thread: thread.wait()",
}
IMPORT = "import gocore_etcd; from gocore_etcd import Client"

SCENARIO = """
import threading, time
client = Client(ENDPOINT, prefix=PREFIX)
assert client.kv.put("/greenlet", "a") > 0 and client.kv.get("/greenlet").value == b"a"

# A waiting greenlet yields to the others. Otherwise the holder of the lock could never release it.
lock = client.lock("k", ttl=30)
order = []
def wait():
    with client.lock("k", ttl=30):
        order.append("second")
waiting = spawn(wait)
time.sleep(0.2)
order.append("first")
lock.unlock()
join(waiting)
assert order == ["first", "second"], order

with client.lock("k", ttl=30):
    try:
        client.lock("k", ttl=30, timeout=0.3)
    except gocore_etcd.DeadlineExceededError:
        print("limit")

# Handlers run, and may call.
received = []
lost = client.lock("lost", ttl=30)
lost.on_lost(lambda: received.append(client.kv.get("/greenlet").value))
client.kv.delete(gocore_etcd.Range.prefix(lost.key + "/"))
assert lost.wait_lost(timeout=60)
while not received:
    time.sleep(0.01)
assert received == [b"a"]

watch = client.kv.watch("/greenlet")
next(watch)
writer = spawn(lambda: (time.sleep(0.2), client.kv.put("/greenlet", "b")))
while not isinstance(next(watch), gocore_etcd.Changes):
    pass
join(writer)

# The end of the program releases this.
from gocore_etcd._internal.client import lifetime
lifetime.EXIT_TIMEOUT = 30
kept = client.lock("kept", ttl=60)
print("done")
"""


@pytest.mark.parametrize(("package", "first"), [("gevent", "the patch"), ("eventlet", "the package")])
def test_a_call_of_a_greenlet_lets_the_others_run(script, other_client, require_package, package, first):
    require_package(package)
    imports = [PATCHES[package], IMPORT] if first == "the patch" else [IMPORT, PATCHES[package]]
    code, out, err = script.run("\n".join([*imports, SCENARIO]), "-W", "ignore", within=120)
    assert (code, out.split()) == (0, ["limit", "done"]), err
    assert "Traceback" not in err
    lock = other_client.try_lock("kept")
    assert lock is not None, "it was free when the program had ended"
    lock.unlock()
