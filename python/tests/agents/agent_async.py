"""The asyncio Python agent (a program that tests control through stdin): ``agent.py``, with its calls awaited.

``agent_async.py PREFIX ENDPOINT...``
"""

import asyncio
import contextlib
import sys

from agent import Agent, cache_options
from gocore_etcd import ClosedError, EtcdError, Leading
from gocore_etcd.aio import Client, config
from output import emit, emit_failure


async def run_awaiting(steps):
    """Run the steps of a command: await each yielded call, and send back its result."""
    with contextlib.suppress(StopIteration):
        call = next(steps)
        while True:
            try:
                result = await call
            except EtcdError as error:
                call = steps.throw(error)
            else:
                call = steps.send(result)


def run_candidacy(candidacy, while_leading):
    """Run ``while_leading`` whenever the candidacy leads, in a task."""

    async def run_candidate():
        while True:
            try:
                state = await candidacy.next()
            except ClosedError:
                return
            except EtcdError as error:
                emit_failure("candidacy", error)
                continue
            leadership = candidacy.leadership
            if isinstance(state, Leading) and leadership is not None:
                for _ in while_leading(leadership):
                    await asyncio.sleep(0.001)

    return asyncio.create_task(run_candidate())


def start_call(call):
    """Run a call in the background. Its failure is ignored, because etcd may refuse it."""

    async def run_ignoring_failure():
        with contextlib.suppress(EtcdError):
            await call()

    return asyncio.create_task(run_ignoring_failure())


async def main():
    prefix, *endpoints = sys.argv[1:]
    try:
        client = await Client(endpoints, prefix=prefix, dial_timeout=15, **cache_options())
        agent = Agent(client, run_candidacy, start_call)
    except EtcdError as error:
        emit_failure("connect", error)
        return
    agent.config_module = config  # the module whose ``Manager`` the commands use
    emit("connected")
    while not agent.closed and (line := await asyncio.to_thread(sys.stdin.readline)):
        await run_awaiting(agent.execute(line))


if __name__ == "__main__":
    asyncio.run(main())
