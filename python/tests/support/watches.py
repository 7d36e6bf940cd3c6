"""What the tests of watches share."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

from gocore_etcd import Connected, Op

WAIT_TIMEOUT = 60


def data_updates(watch):
    """Skip the updates about the connection, because the library may mistake a pause for an outage."""
    return (update for update in watch if not isinstance(update, Connected))


def until_connected(watch, connected=True, on_other_update=lambda _: None):
    while (update := watch.next(timeout=WAIT_TIMEOUT)) != Connected(connected):
        on_other_update(update)


def updates_except_connected(handler_queue):
    """Yield what a handler has put into this queue, without the updates about the connection."""
    return data_updates(iter(lambda: handler_queue.get(timeout=WAIT_TIMEOUT), None))


def put_many(client, revisions, keys=100):
    """Change ``keys`` keys in each of ``revisions`` revisions."""
    names = [client.key("w", f"{number:04}") for number in range(keys)]
    for number in range(revisions):
        client.kv.txn(then=[Op.put(name, b"%d" % number) for name in names])


async def loop_until(condition):
    while not condition():  # noqa: ASYNC110 - the condition may depend on another thread
        await asyncio.sleep(0.01)


def write_while_the_loop_is_blocked(client, count):
    """Write all keys, in a revision each, while the event loop is blocked. So all changes are available at once."""
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda number: client.kv.put(client.key("w", str(number)), b""), range(count)))
