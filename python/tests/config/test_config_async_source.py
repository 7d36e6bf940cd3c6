"""Sources with ``async def`` methods under a blocking manager: each keeps one event loop."""

import asyncio
import gc
import socket
import threading
from dataclasses import dataclass

import pytest

from gocore_etcd import DeadlineExceededError, UnavailableError, config


class InLoop(config.CustomSource):
    """Remembers the loops in which it has run."""

    def __init__(self):
        self.loops = []

    async def load(self):
        self.loops.append(asyncio.get_running_loop())
        return {"a": 1}

    async def save(self, _document):
        self.loops.append(asyncio.get_running_loop())


def manager_of(source):
    return config.Manager("app", {"a": 0}, source=source, save_defaults=False)


def test_a_source_keeps_its_connection_for_all_its_managers():
    ours, store = socket.socketpair()

    class Connected(config.CustomSource):
        streams = None

        async def load(self):
            self.streams = self.streams or await asyncio.open_connection(sock=ours)
            reader, writer = self.streams
            # The answer comes only once the load waits for it.
            asyncio.get_running_loop().call_soon(store.send, next(answers))
            line = await reader.readline()
            if line == b"3\n":
                writer.close()
                await writer.wait_closed()
            return {"a": int(line)}

    source, answers = Connected(), iter([b"1\n", b"2\n", b"3\n"])
    with store:
        first = manager_of(source)
        assert [first.read(), first.read()] == [{"a": 1}, {"a": 2}]
        del first
        gc.collect()
        assert manager_of(source).read() == {"a": 3}


def test_load_and_save_share_a_loop_that_is_closed_with_its_source(until):
    source, other = InLoop(), InLoop()
    manager_of(source).set("a", 2)
    manager_of(other).read()
    (loop,) = set(source.loops)
    assert len(source.loops) > 1
    assert loop not in other.loops
    del source
    until(lambda: gc.collect() is not None and loop.is_closed())


def test_a_task_of_a_source_runs_between_its_loads_and_ends_with_it(until):
    proceed, has_run, is_cancelled = asyncio.Event(), threading.Event(), threading.Event()

    async def keep_alive():
        await proceed.wait()
        has_run.set()
        try:
            await asyncio.Event().wait()
        finally:
            is_cancelled.set()

    tasks = []

    class WithTask(InLoop):
        async def load(self):
            tasks.append(asyncio.create_task(keep_alive()))
            return await super().load()

    source = WithTask()
    manager_of(source).read()
    source.loops[0].call_soon_threadsafe(proceed.set)
    assert has_run.wait(30)
    del source
    until(lambda: gc.collect() is not None and is_cancelled.is_set())


def test_a_source_without_weak_references_keeps_its_loop_too():
    @dataclass(frozen=True, slots=True)
    class Slotted:
        async def load(self):
            loops.add(asyncio.get_running_loop())
            return {"a": 1}

    loops, manager = set(), manager_of(Slotted())
    assert manager.read() == manager.read() == {"a": 1}
    assert len(loops) == 1


@pytest.mark.parametrize("error", [OSError, SystemExit, asyncio.CancelledError])
def test_the_loop_survives_what_a_load_raises(error):
    class FailsOnce(InLoop):
        async def load(self):
            document = await super().load()
            if len(self.loops) == 1:
                raise error
            return document

    source = FailsOnce()
    with pytest.raises(UnavailableError, match=error.__name__):
        manager_of(source).read()
    assert manager_of(source).read() == {"a": 1}
    assert len(set(source.loops)) == 1


def test_a_load_that_hangs_is_cancelled_after_its_timeout(until):
    is_cancelled = threading.Event()

    class Hanging(config.CustomSource):
        request_timeout = 0.1

        async def load(self):
            try:
                await asyncio.Event().wait()
            finally:
                is_cancelled.set()

    def read():
        with pytest.raises(DeadlineExceededError):
            manager_of(Hanging()).read()
        return is_cancelled.is_set()

    # On a busy machine, a request may time out before its load has begun.
    until(read)


COUNTING = """
import asyncio, gc, os
from gocore_etcd import config
class Counting(config.CustomSource):
    loops = set()
    async def load(self):
        self.loops.add(asyncio.get_running_loop())
        await asyncio.sleep(0.001)
        return {"loops": len(self.loops)}
def loops_of(source):
    return config.Manager("app", {"loops": 0}, source=source).read()["loops"]
source = Counting()
print(loops_of(source), loops_of(source), flush=True)
"""


def test_a_program_ends_without_a_warning_about_the_loop(script):
    code, out, err = script.run(COUNTING, "-X", "dev")
    # In development mode, asyncio reports every step of more than 100 ms. That only depends on the machine.
    warnings = [line for line in err.splitlines() if not line.startswith("Executing <")]
    assert (code, out, warnings) == (0, "1 1\n", [])


def test_a_forked_child_gets_its_own_loop_and_leaves_that_of_its_parent_alone(script):
    forking = """
if os.fork() == 0:
    print(loops_of(source), loops_of(source), flush=True)
    Counting.loops.clear()
    del source
    gc.collect()
    sys.exit()
print(os.wait()[1], loops_of(source))
"""
    flags = ["-W", "error::ResourceWarning", "-W", "ignore::DeprecationWarning"]
    assert script.run(COUNTING + forking, *flags) == (0, "1 1\n2 2\n0 1\n", "")


def test_a_forked_child_that_closes_an_inherited_connection_leaves_it_to_its_parent(script):
    code = """
import asyncio, os, socket
from gocore_etcd import config
ours, store = socket.socketpair()
class Connected(config.CustomSource):
    streams, request_timeout = None, 20
    async def load(self):
        self.streams = self.streams or await asyncio.open_connection(sock=ours)
        asyncio.get_running_loop().call_soon(store.send, b"1\\n")
        return {"a": int(await self.streams[0].readline())}
source = Connected()
manager = config.Manager("app", {"a": 0}, source=source)
manager.read()
if os.fork() == 0:
    source.streams[1].close()
    os._exit(0)
print(os.wait()[1], manager.read(), flush=True)
os._exit(0)
"""
    assert script.run(code, "-W", "ignore::DeprecationWarning") == (0, "0 {'a': 1}\n", "")


def test_the_loop_works_with_gevent(script, require_package):
    require_package("gevent")
    code, out, err = script.run("from gevent import monkey; monkey.patch_all()" + COUNTING, within=60)
    assert (code, out) == (0, "1 1\n"), err


def test_an_interpreter_other_than_the_main_one_can_end_with_a_loop(script):
    pytest.importorskip("_testcapi")
    code, out, err = script.run(f"import _testcapi\nprint(_testcapi.run_in_subinterp({COUNTING!r}))")
    assert (code, out) == (0, "1 1\n0\n"), err


def test_a_forked_child_sees_that_the_inherited_loop_is_closed(script):
    forking = """
(loop,) = Counting.loops
if os.fork() == 0:
    print(loop.is_closed(), flush=True)
    os._exit(0)
print(os.wait()[1], loop.is_closed())
"""
    assert script.run(COUNTING + forking, "-W", "ignore::DeprecationWarning") == (0, "1 1\nTrue\n0 False\n", "")


def test_a_program_with_gevent_exits_after_its_source_has_used_a_worker(script, require_package):
    require_package("gevent")
    code = """
from gevent import monkey; monkey.patch_all()
import asyncio, time
from gocore_etcd import config
class Resolving(config.CustomSource):
    async def load(self):
        await asyncio.get_running_loop().getaddrinfo("localhost", 1)
        return {"a": await asyncio.to_thread(int, "1")}
manager = config.Manager("app", {"a": 0}, source=Resolving())
print(manager.read())
time.sleep(0.2)  # A worker that stays is idle by now.
"""
    assert script.run(code, within=60) == (0, "{'a': 1}\n", "")


def test_with_gevent_a_job_in_a_worker_is_finished_after_its_source_was_dropped(script, require_package):
    require_package("gevent")
    code = """
from gevent import monkey; monkey.patch_all()
import asyncio, gc, time
from gocore_etcd import config
states = []
def job():
    while "cancelled" not in states:
        time.sleep(0.01)
    time.sleep(0.2)  # A loop that does not wait has ended by now.
    states.append("finished")
async def await_job():
    try:
        await asyncio.to_thread(job)
    finally:
        states.append("cancelled")
class Working(config.CustomSource):
    async def load(self):
        states.append(asyncio.create_task(await_job()))
        return {"a": 1}
config.Manager("app", {"a": 0}, source=Working()).read()
while "finished" not in states:
    gc.collect()
    time.sleep(0.01)
"""
    assert script.run(code, within=60) == (0, "", "")


@pytest.mark.parametrize("start", ["exec('echo', '1'", "shell('echo 1'"])
def test_a_source_starts_a_process_under_the_policy_of_uvloop(script, require_package, start):
    require_package("uvloop")
    code = f"""
import asyncio, uvloop
from gocore_etcd import config
asyncio.set_event_loop_policy(uvloop.EventLoopPolicy())
class Command(config.CustomSource):
    async def load(self):
        process = await asyncio.create_subprocess_{start}, stdout=asyncio.subprocess.PIPE)
        return {{"a": int((await process.communicate())[0])}}
print(config.Manager("app", {{"a": 0}}, source=Command()).read())
"""
    assert script.run(code, "-W", "ignore::DeprecationWarning") == (0, "{'a': 1}\n", "")
