"""The blocking Python agent: a program that uses the package like an application, and reports what happens.

``agent.py PREFIX ENDPOINT...`` speaks the protocol of ``tests/src/bin/agent/main.rs``: commands on stdin, events on
stdout, one JSON object per line. ``agent_async.py`` is the same program for asyncio. Both share the commands in this
file, because the methods have the same names. A command yields its calls, and each program waits for them in its own
way.
"""

import contextlib
import json
import logging
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from config_commands import Configuration
from election_commands import Elections
from gocore_etcd import Client, ClosedError, EtcdError, Leading, LostError, Op
from output import boottime_ns, emit, emit_failure
from service_commands import Services

# The log lines appear between the events, as with the Rust agent. They are shown when a test fails.
logging.basicConfig(stream=sys.stdout)


class Agent(Elections, Services, Configuration):
    """The commands. Each yields the return value of a call, and receives the result once it was awaited."""

    def __init__(self, client, run_candidacy, start_call):
        super().__init__(client, run_candidacy, start_call)
        self.held_lock = None
        self.closed = False

    def execute(self, line):
        command = json.loads(line)
        what = command.pop("do", "")
        try:
            yield from getattr(self, f"do_{what}", self._unknown)(**command) or ()
        except EtcdError as error:
            emit_failure(what, error)
        self.closed = what == "close"

    def do_lock(self, key="", ttl_ms=0, shared=0):
        emit("waiting", key=key)
        self._on_acquired((yield self.client.lock(key, ttl_ms / 1000, shared=bool(shared))))

    def do_is_held(self):
        emit("held", held=self.held_lock is not None and self.held_lock.is_held(), at_ns=boottime_ns())

    def do_put(self, key="", value=""):
        # Not `lock.put`, which would notice the loss itself. Here etcd must decide.
        result = yield self.client.kv.txn(then=[Op.put(key, value.encode())], guard=self.held_lock)
        emit("written", revision=result.revision)

    def do_unlock(self):
        held, self.held_lock = self.held_lock, None
        if held is not None:
            yield held.unlock()
        emit("unlocked", at_ns=boottime_ns())

    def do_count(self, key="", ttl_ms=0, counter="", turns=0):
        # Reads, adds one and writes, all without a guard. So the sum is only right if the lock is exclusive.
        for _ in range(turns):
            lock = yield self.client.lock(key, ttl_ms / 1000)
            found = yield self.client.kv.get(counter)
            yield self.client.kv.put(counter, b"%d" % (int(found.value if found else 0) + 1))
            # The value was written. If the lock was lost, only the next turn can be wrong, which the sum would show.
            with contextlib.suppress(LostError):
                yield lock.unlock()
        emit("counted", turns=turns)

    def do_close(self):
        yield self.client.close()
        emit("closed")

    @staticmethod
    def _unknown(**command):
        emit("failed", do=str(command), kind="Unknown", message="no such command")

    def _on_acquired(self, lock):
        emit("acquired", key=lock.key, token=lock.token, at_ns=boottime_ns())
        lock.on_lost(lambda: emit("lost", at_ns=boottime_ns()))
        self.held_lock = lock


def run_blocking(steps):
    """Run the steps of a command. The yielded value already is the result, because the call has blocked."""
    result = None
    with contextlib.suppress(StopIteration):
        while True:
            result = steps.send(result)


def run_candidacy(candidacy, while_leading):
    """On a thread, run the generator ``while_leading`` whenever the candidacy (a place in an election) leads."""

    def run_candidate():
        while True:
            try:
                state = candidacy.next()
            except ClosedError:
                return
            except EtcdError as error:
                emit_failure("candidacy", error)
                continue
            leadership = candidacy.leadership
            if isinstance(state, Leading) and leadership is not None:
                for _ in while_leading(leadership):
                    time.sleep(0.001)

    thread = threading.Thread(target=run_candidate, daemon=True)
    thread.start()
    return thread


pool = ThreadPoolExecutor()


def cache_options():
    """Return the arguments of a client that may start without etcd, if GOCORE_ETCD_AGENT_CACHE is set."""
    cache = os.environ.get("GOCORE_ETCD_AGENT_CACHE")
    return {"lazy": True, "cache_dir": cache} if cache else {}


def main():
    prefix, *endpoints = sys.argv[1:]
    try:
        client = Client(endpoints, prefix=prefix, dial_timeout=15, **cache_options())
        agent = Agent(client, run_candidacy, pool.submit)
    except EtcdError as error:
        emit_failure("connect", error)
        return
    emit("connected")
    while not agent.closed and (line := sys.stdin.readline()):
        run_blocking(agent.execute(line))
    if agent.closed:
        # These threads still report events, and try writes that must fail.
        for thread in agent.candidate_runs:
            thread.join()


if __name__ == "__main__":
    main()
