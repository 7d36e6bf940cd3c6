"""Checks the function of a scheduled job early, because nobody may be watching at its due time."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any, TypeVar

from gocore_etcd._internal.handlers.handlers import is_async, is_generator

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from inspect import Signature

T = TypeVar("T")


def check_work(work: Callable[..., object]) -> None:
    """Raise TypeError for a function that could not do the work."""
    if is_generator(work) or is_generator(type(work).__call__):
        raise TypeError("the work of a job must not yield")
    signature = _signature(work)
    try:
        signature.bind_partial(None)
    except TypeError:
        raise TypeError("the work of a job needs a parameter for its run") from None


def refuse_async(name: str, work: Callable[..., object]) -> None:
    """Raise TypeError for work that a blocking client cannot run."""
    if is_async(work):
        raise TypeError(f"the work of the job {name!r} is `async def`, which needs a client of gocore_etcd.aio")


def bind(work: Callable[..., T], args: Sequence[object], kwargs: Mapping[str, object]) -> Callable[[Any], T]:
    """Return the work with its arguments, as a function of the run. Raise TypeError if it cannot take them."""
    try:
        _signature(work).bind(None, *args, **kwargs)
    except TypeError as error:
        raise TypeError(f"the work of the job cannot take its run and these arguments: {error}") from None
    return lambda run: work(run, *args, **kwargs)


def is_or_wraps_async(work: Callable[..., object]) -> bool:
    """Whether it is ``async def``, possibly below decorators that are plain functions and return the coroutine."""
    wrapped = getattr(work, "__wrapped__", None)
    return is_async(work) or (wrapped is not None and is_or_wraps_async(wrapped))


def _signature(work: Callable[..., object]) -> Signature:
    """Return what ``work`` accepts. Of some built-in functions that is unknown, and they count as accepting all."""
    import inspect  # noqa: PLC0415 - it is slow to import

    try:
        if sys.version_info >= (3, 14):
            from annotationlib import Format  # noqa: PLC0415

            # An annotation may name what only a type checker imports.
            return inspect.signature(work, follow_wrapped=False, annotation_format=Format.FORWARDREF)
        return inspect.signature(work, follow_wrapped=False)
    except ValueError:
        return inspect.signature(lambda *_args, **_kwargs: None)
