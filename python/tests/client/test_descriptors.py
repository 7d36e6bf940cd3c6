"""A closed client owns no file descriptor, so a daemon may close them all."""

import pytest

PROGRAM = """
import asyncio, gc, os, socket
from gocore_etcd import Client, ClosedError, Descriptor, Range, aio, config
def descriptors():
    return {number for number in range(3, 256) if os.path.exists(f"/dev/fd/{number}")}
before = descriptors()
# The quick build shares the command line's tokio, which keeps one pair of sockets for signals. xtask/tests/features.rs
# checks that a wheel for users is built without that.
Client(ENDPOINT).close()
kept = descriptors() - before
assert len(kept) in {0, 2}, kept
for number in kept:
    with socket.socket(fileno=os.dup(number)) as copy:
        assert copy.family == socket.AF_UNIX, copy
before |= kept
"""

USES = {
    "get": """
with Client(ENDPOINT, prefix=PREFIX) as client:
    client.kv.get("/key")
""",
    "everything": """
with Client(ENDPOINT, prefix=PREFIX) as client:
    key, manager = client.key("k"), config.Manager("app", {"port": 1}, source=client.config_source("app"))
    manager.read()
    lock, lease, leadership = client.lock("k"), client.lease(60), client.campaign("k", "me")
    kept = [client.register(Descriptor("web", "1", "a:1")), client.kv.publish(key, ""), client.candidacy("c", "me")]
    kept += [client.kv.view(Range.key(key)), client.observe("k"), client.kv.watch(key), lock.on_lost(lambda: None)]
    next(kept[-2])
    kept.append(kept[0].on_state(lambda _: None))
""",
    "asyncio": """
async def main():
    async with aio.Client(ENDPOINT, prefix=PREFIX) as client:
        watch = client.kv.watch(client.key("k"))
        await anext(watch)
        return client, watch, await client.lock("k")
kept = asyncio.run(main())
""",
    "a handler that still runs in a stopped loop": """
async def main():
    client, called = await aio.Client(ENDPOINT, prefix=PREFIX), asyncio.Event()
    subscription = client.kv.watch(client.key("k"), lambda _: called.set() or asyncio.Future())
    await called.wait()
    await client.close()
    return subscription
async def close_unused():
    await (await aio.Client(ENDPOINT)).close()
loop = asyncio.new_event_loop()
loop.run_until_complete(close_unused())
before |= descriptors()  # those of the loop
kept = loop.run_until_complete(main())
""",
    "file": """
manager = config.Manager("app", {"port": 1}, path=FOLDER, save_defaults=True)
manager.read()
""",
    "file beside a client": """
with Client(ENDPOINT, prefix=PREFIX) as client:
    manager = config.Manager("app", {"port": 1}, path=FOLDER, save_defaults=True)
    manager.read()
manager.set("port", 2)
""",
}


@pytest.mark.parametrize("use", USES.values(), ids=USES)
def test_no_descriptor_is_left_whatever_the_program_still_refers_to(script, tmp_path, use):
    check = "print(sorted(descriptors() - before))"
    code, out, err = script.run(f"FOLDER = {str(tmp_path)!r}{PROGRAM}{use}{check}")
    assert (code, out) == (0, "[]\n"), err


def test_after_a_daemon_has_closed_all_descriptors_old_objects_are_harmless_and_a_new_client_works(script, tmp_path):
    daemon = """
for number in descriptors() - before:
    os.close(number)
files = [open(f"{FOLDER}/data{number}", "wb", buffering=0) for number in range(8)]
try:
    client.kv.get(key)
except ClosedError:
    del client, manager, lock, lease, leadership, kept
    gc.collect()
with Client(ENDPOINT, prefix=PREFIX) as client, client.lock("k"):
    print([os.fstat(file.fileno()).st_size for file in files])
"""
    code, out, err = script.run(f"FOLDER = {str(tmp_path)!r}{PROGRAM}{USES['everything']}{daemon}")
    assert (code, out) == (0, f"{[0] * 8}\n"), err
