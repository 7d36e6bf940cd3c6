"""Keeps a result that the program never puts into a variable, as in ``if client.try_lock(name):``, as if it had.

Python drops such an object before the work begins. So it becomes a hidden local variable of the calling function, one
for each place in it. A thread would be the wrong owner, because that of a pool never ends.

Reading frames is not enough for this. Nothing reports the end of a frame, a later call can get the same address, and a
reference to the frame would keep the function's other variables alive.
"""

from __future__ import annotations

import sys
import threading
import weakref
from functools import partial
from opcode import opname
from typing import TYPE_CHECKING, Final, NamedTuple, TypeVar

from gocore_etcd._internal.handlers.running_work import current_task
from gocore_etcd._internal.process.threads import IS_FREE_THREADED, disown, uses_greenlets
from gocore_etcd._internal.waiting import dispatch
from gocore_etcd._native import Run

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import CodeType, FrameType

    from gocore_etcd._internal.client.base import ClientBase
    from gocore_etcd._internal.held.lock_like import LockLikeBase
    from gocore_etcd._native import Leadership, Lock

W = TypeVar("W", bound="LockLikeBase")

# The flags of code objects. `inspect` has them too, but is slow to import.
_FUNCTION: Final = 0x1
_GENERATOR: Final = 0x20
_COROUTINE: Final = 0x80
_ASYNC_GENERATOR: Final = 0x200

_READS_VARIABLES: Final = frozenset({"locals", "vars"})
"""The built-in functions that would show a hidden variable to the program."""

_MIN_CHECK_INTERVAL: Final = 1.0
"""In seconds. See :class:`_EndCheck`."""


class _Place(NamedTuple):
    """Where the program has made a call."""

    frame_id: int
    code_id: int
    offset: int
    line: int


class _Variable:
    def __init__(self, client: ClientBase, native: Lock | Leadership | Run) -> None:
        self.client: ClientBase | None = client
        self.native: Lock | Leadership | Run | None = native

    def clear(self) -> None:
        self.native = None
        self.client = None


_variables: weakref.WeakValueDictionary[object, _Variable] = weakref.WeakValueDictionary()
"""The hidden variables, by :func:`_key`."""


def _key(client: ClientBase, folder: str, name: str) -> object:
    return id(client), threading.get_ident(), id(current_task()), folder, name.strip("/")


def clear_hidden_variable(client: ClientBase, folder: str, name: str) -> None:
    """Call this before a thread or task asks for a name in ``locks`` or ``elections``, or it could wait for itself."""
    if _variables and (variable := _variables.pop(_key(client, folder, name), None)) is not None:
        variable.clear()


def keep_if_dropped(held: W, folder: str, name: str) -> W:
    """Return the new result of a call. If the calling statement drops it, it gets a hidden variable."""
    frame = sys._getframe(1)  # noqa: SLF001
    while frame.f_back is not None and str(frame.f_globals.get("__name__")).startswith(("gocore_etcd.", "asyncio.")):
        frame = frame.f_back
    # A call that is a task of its own has no function: the frame is the one that runs the event loop.
    if frame.f_code.co_flags & (_COROUTINE | _ASYNC_GENERATOR) or current_task() is None:
        place = _Place(id(frame), id(frame.f_code), frame.f_lasti, frame.f_lineno)
        on_drop = partial(_on_drop, held._client, held._native, folder, name, place)  # noqa: SLF001
        # Ctrl-C would be lost in this callback, as in `__del__`. But a `with` block or a release can remove it.
        held._on_drop = reference = weakref.ref(held, on_drop)  # noqa: SLF001
        # Each of these keeps the lock, which another thread may drop.
        disown(reference, on_drop, on_drop.args)
    return held


def _on_drop(  # noqa: PLR0917
    client: ClientBase,
    native: Lock | Leadership | Run,
    folder: str,
    name: str,
    place: _Place,
    _: object,
    current_frame: Callable[[], FrameType] = sys._getframe,  # the globals may be gone at exit  # noqa: SLF001
) -> None:
    frame = current_frame().f_back
    if frame is None or not _drops_result(frame, place) or not native.is_held():
        return
    variable = _Variable(client, native)
    if _add_variable(frame, f"_gocore_etcd_{place.offset}", variable):
        _variables[_key(client, folder, name)] = variable
        if not isinstance(native, Run):
            native.begin_last_ttl()
        _EndCheck(variable, _end_test(frame)).start(native)


def _drops_result(frame: FrameType, place: _Place) -> bool:
    """Whether the frame is still in the statement of the call, and does not overwrite or delete a variable."""
    return (
        (id(frame), id(frame.f_code)) == (place.frame_id, place.code_id)
        and frame.f_lasti > place.offset
        and (frame.f_lineno or 0) <= place.line
        and not opname[frame.f_code.co_code[frame.f_lasti]].startswith(("STORE_", "DELETE_"))
    )


def _add_variable(frame: FrameType, name: str, value: object) -> bool:
    """Add a variable, unless the code could see it, or it would outlive the code, as in a module that is imported."""
    code = frame.f_code
    if _calls_locals(code):
        return False
    if not code.co_flags & _FUNCTION:
        if is_main := code.co_name == "<module>" and frame.f_globals.get("__name__") == "__main__":
            frame.f_globals[name] = value
        return is_main
    variables = frame.f_locals
    variables[name] = value
    if sys.version_info < (3, 13):
        # These are copies, which would keep the values alive after the function has replaced them.
        for copied in (*code.co_varnames, *code.co_cellvars, *code.co_freevars):
            variables.pop(copied, None)
    return True


def _calls_locals(code: CodeType) -> bool:
    if _READS_VARIABLES.isdisjoint(code.co_names):
        return False
    import dis  # noqa: PLC0415 - few programs need it

    # The name may also be that of an attribute, as in each `assert` under pytest.
    loads = (each for each in dis.get_instructions(code) if each.opname in {"LOAD_GLOBAL", "LOAD_NAME"})
    return any(each.argval in _READS_VARIABLES for each in loads)


def _end_test(frame: FrameType) -> Callable[[], bool]:
    """Return a function that tells another thread whether this frame is known to have ended."""
    flags = frame.f_code.co_flags
    if flags & _COROUTINE and (task := current_task()) is not None:
        reference = weakref.ref(task)
        return lambda: (task := reference()) is None or task.done()
    may_be_suspended = flags & (_GENERATOR | _COROUTINE | _ASYNC_GENERATOR) or uses_greenlets()
    # Without the GIL, it is not safe to read the frames of another thread.
    if may_be_suspended or IS_FREE_THREADED or not flags & _FUNCTION:
        return lambda: False
    return partial(_has_left_stack, threading.get_ident(), id(frame))


def _has_left_stack(thread_id: int, frame_id: int) -> bool:
    frame = sys._current_frames().get(thread_id)  # noqa: SLF001
    while frame is not None and id(frame) != frame_id:
        frame = frame.f_back
    return frame is None


class _EndCheck(dispatch.Waiter):
    """Clears a variable when it is lost, and checks about once in each TTL whether its function has ended.

    An exception keeps the variables of the functions that it has ended, and the program may store it, as a future does.
    """

    def __init__(self, variable: _Variable, has_ended: Callable[[], bool]) -> None:
        self._variable = weakref.ref(variable)
        self._has_ended = has_ended

    def start(self, native: Lock | Leadership | Run) -> None:
        nanos = int(max(native.remaining(), _MIN_CHECK_INTERVAL) * 1e9)
        dispatch.process_state().post(native.wait_lost(nanos), self)

    def complete(self, _: object, /) -> None:
        if (variable := self._variable()) is None or (native := variable.native) is None:
            return
        if not native.is_held() or self._has_ended():
            variable.clear()
        else:
            self.start(native)
