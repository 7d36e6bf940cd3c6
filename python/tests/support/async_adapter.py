"""Use the asyncio API like the blocking one, so that one test can check both.

Each call runs in an event loop on another thread, while the thread of the test waits for its result. Functions that the
test passes, such as handlers, run on threads, so that they can make such calls too.
"""

import asyncio
import functools
import inspect
import threading

import pytest

from gocore_etcd import Subscription

each_api = pytest.mark.parametrize("api", ["blocking", "asyncio"], indirect=True)
"""Run a test with the blocking API, and again with the asyncio API. The test uses both in the same way."""

SYNC_CALLBACKS = {"change", "validate", "where"}
"""The keyword arguments whose functions even the asyncio API calls without awaiting the result."""


class LoopThread:
    """An event loop on a thread of its own. As a context manager it ends with the block."""

    def __enter__(self):
        started = threading.Event()
        self._thread = threading.Thread(target=asyncio.run, args=[self._run_until_exit(started)])
        self._thread.start()
        started.wait()
        return self

    def __exit__(self, *_):
        self._loop.call_soon_threadsafe(self._ended.set)
        self._thread.join()

    async def _run_until_exit(self, started):
        self._loop, self._ended = asyncio.get_running_loop(), asyncio.Event()
        started.set()
        await self._ended.wait()

    def call(self, function, *args, **kwargs):
        """Call a function of the asyncio API, and return its result, which is awaited if necessary."""
        args = [self._adapt_argument(each) for each in args]
        kwargs = {name: each if name in SYNC_CALLBACKS else self._adapt_argument(each) for name, each in kwargs.items()}

        async def run():
            result = function(*args, **kwargs)
            return await result if inspect.isawaitable(result) else result

        return self.blocking(asyncio.run_coroutine_threadsafe(run(), self._loop).result())

    def blocking(self, value):
        """Wrap a result of the asyncio API, so that it is usable without ``await``."""
        if inspect.isroutine(value) or inspect.isclass(value):
            return functools.update_wrapper(functools.partial(self.call, value), value)
        is_ours = type(value).__module__.startswith("gocore_etcd.aio") or isinstance(value, Subscription)
        return BlockingProxy(self, value) if is_ours or inspect.ismodule(value) else value

    def _adapt_argument(self, value):
        if isinstance(value, BlockingProxy):
            return value._target
        if isinstance(value, list):
            return [self._adapt_argument(each) for each in value]
        # Since Python 3.14, a partial counts as a routine.
        if not inspect.isroutine(value) or isinstance(value, functools.partial):
            return value

        @functools.wraps(value)
        async def run_in_thread(*args, **kwargs):
            return await asyncio.to_thread(value, *map(self.blocking, args), **kwargs)

        return run_in_thread


class BlockingProxy:
    """An object of the asyncio API with blocking methods, or a module with such objects."""

    def __init__(self, loop_thread, target):
        self._loop_thread = loop_thread
        self._target = target

    def __getattr__(self, name):
        return self._loop_thread.blocking(getattr(self._target, name))

    def __repr__(self):
        return repr(self._target).replace("gocore_etcd.aio.", "gocore_etcd.")

    def __iter__(self):
        return self

    def __next__(self):
        try:
            return self._loop_thread.call(self._target.__anext__)
        except StopAsyncIteration:
            raise StopIteration from None

    def __enter__(self):
        self._loop_thread.call(getattr(self._target, "__aenter__", None) or self._target.__enter__)
        return self

    def __exit__(self, *error):
        self._loop_thread.call(getattr(self._target, "__aexit__", None) or self._target.__exit__, *error)
