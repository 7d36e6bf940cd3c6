"""A TaskGroup that fails. Before Python 3.13, that leaves ``Task.cancelling()`` too high."""

import asyncio


async def survive_failed_task_group():
    async def fail():
        raise ConnectionError

    try:
        async with asyncio.TaskGroup() as group:
            group.create_task(fail())
    except* ConnectionError:
        pass
