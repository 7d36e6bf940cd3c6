"""The result of an asyncio method that can be awaited, made into a task, or used with ``async with``."""

from __future__ import annotations

import warnings
from collections.abc import Coroutine
from typing import TYPE_CHECKING, Any, Protocol, TypeVar

if TYPE_CHECKING:
    from collections.abc import Generator
    from types import TracebackType


class _AsyncContextManager(Protocol):
    """An asynchronous context manager."""

    async def __aenter__(self) -> Any: ...

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None, /
    ) -> None: ...


T = TypeVar("T", bound=_AsyncContextManager)


class Pending(Coroutine[Any, Any, T]):
    """A call that starts when it is awaited, as a task too, or entered with ``async with``. It can start only once."""

    __slots__ = ("_call_name", "_coroutine", "_held", "_started")

    def __init__(self, call_name: str, coroutine: Coroutine[Any, Any, T]) -> None:
        self._call_name = call_name
        self._coroutine = coroutine
        self._started = False
        self._held: T | None = None

    def __await__(self) -> Generator[Any, None, T]:
        return self._start_once().__await__()

    def send(self, value: Any, /) -> Any:
        """Start or continue the call, as a task does."""
        self._started = True
        return self._coroutine.send(value)

    def throw(self, *error: Any) -> Any:
        """Raise an exception in the call, as a cancelled task does."""
        self._started = True
        return self._coroutine.throw(*error)

    def close(self) -> None:
        """Close the coroutine, as a task group does when it accepts no more tasks."""
        self._started = True
        self._coroutine.close()

    async def __aenter__(self) -> T:
        context_manager = await self._start_once()
        await context_manager.__aenter__()
        self._held = context_manager
        return context_manager

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        context_manager, self._held = self._held, None
        if context_manager is not None:
            await context_manager.__aexit__(kind, error, trace)

    if not TYPE_CHECKING:  # a type checker would accept every attribute, and not report a missing `await`

        def __getattr__(self, name: str) -> Any:
            if name.startswith("cr_") or name in {"__name__", "__qualname__"}:
                # asyncio, debuggers and other libraries read these attributes to describe a task.
                return getattr(self._coroutine, name)
            if name.startswith("__"):
                raise AttributeError(name)
            raise AttributeError(f"{self._call_name} has no {name!r} yet: await it, or enter it with `async with`")

    def __del__(self) -> None:
        if not self._started:
            self._coroutine.close()
            warnings.warn(f"{self._call_name} was never awaited or entered", RuntimeWarning, source=self, stacklevel=2)

    def _start_once(self) -> Coroutine[Any, Any, T]:
        if self._started:
            raise RuntimeError(f"{self._call_name} was awaited or entered already")
        self._started = True
        return self._coroutine
