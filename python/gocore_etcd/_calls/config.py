"""The base class of configuration managers."""

from __future__ import annotations

import copy
import os
from collections.abc import Callable, Generator
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Generic, TypeAlias, TypeVar

from gocore_etcd import _lifetime, _native
from gocore_etcd._bytes import text
from gocore_etcd._call import Call, nothing, same
from gocore_etcd._calls.config_source import SourceBase
from gocore_etcd._errors import ConflictError, EtcdError
from gocore_etcd._events import Events
from gocore_etcd._handlers import Subscription, decision, is_async
from gocore_etcd._native import Document
from gocore_etcd._plain import public
from gocore_etcd._settings import Form, has_values, reason
from gocore_etcd._threads import RLock
from gocore_etcd._time import DEFAULT_LIMIT, Remaining, request_limit
from gocore_etcd._variants import Variant, variants

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gocore_etcd._handlers import Runner
    from gocore_etcd._plain import Settings
    from gocore_etcd._time import Timeout

T = TypeVar("T", bound="Settings")
R = TypeVar("R")

Steps: TypeAlias = Generator[Call[Any], Any, R]
"""The steps of a method, for both ways of waiting. It yields calls and receives their results."""

UNLIMITED: Final = Remaining(DEFAULT_LIMIT)

_OP: Final = "config.manager"

_WATCHED_ALL_THE_SAME: Final = (
    "the settings are watched and will apply when they can be read; to wait for that, call start_watch again"
)


@dataclass(slots=True)
class InForce(Generic[T]):
    """Accepted settings and their document."""

    document: Document
    settings: T


@dataclass(frozen=True, slots=True)
class _Setup:
    """The arguments of a manager in the form that the native module expects."""

    name: str
    path: str
    defaults: Document
    source: _native.ConfigSource | None
    overlays: list[_native.ConfigSource]
    overrides: Document
    environment: bool
    environment_prefix: str | None
    is_typed: bool
    strict: bool
    start_with_last_accepted: bool
    saved_defaults: Document | None
    """None if the defaults are not saved."""
    variants: list[Variant]


def changed(old: object, new: object) -> bool:
    """Return whether two settings, or two parts of them, would be stored differently.

    >>> changed({"hosts": ["a"]}, {"hosts": ["b"]})
    True
    """
    return Document({"": old}) != Document({"": new})


class ManagerBase(Generic[T]):
    """What blocking and asyncio managers share."""

    def __init__(
        self,
        name: str,
        defaults: T,
        *,
        path: str | os.PathLike[str] | None = None,
        source: SourceBase | None = None,
        overlays: Iterable[SourceBase] = (),
        overrides: Settings | Document | None = None,
        environment: bool = False,
        environment_prefix: str | None = None,
        save_defaults: bool = True,
        strict: bool = False,
        start_with_last_accepted: bool = False,
        validate: Callable[[T], object] | None = None,
    ) -> None:
        if validate is not None and (not callable(validate) or is_async(validate)):
            raise TypeError("validate must be a plain function")
        if isinstance(overlays, SourceBase):
            raise TypeError("overlays must be a list of sources")
        # Keep the sources, because they keep their clients alive.
        self._sources = [source, *overlays]
        self._name = text(_OP, "name", name)
        self._validate = validate
        self._form, self._defaults = Form(_OP, defaults), defaults
        setup = _Setup(
            name=name,
            path=os.fspath(path or ""),
            defaults=self._form.defaults,
            source=None if source is None else _native_of("source", source),
            overlays=[_native_of("overlays", overlay) for overlay in self._sources[1:]],
            overrides=overrides if isinstance(overrides, Document) else Document(overrides),
            environment=environment,
            environment_prefix=environment_prefix and text(_OP, "environment_prefix", environment_prefix),
            is_typed=self._form.is_typed,
            strict=strict,
            start_with_last_accepted=start_with_last_accepted,
            saved_defaults=Document(public(defaults)) if save_defaults else None,
            variants=variants(defaults),
        )
        in_force = InForce(self._form.defaults, self._form.settings(self._form.defaults))
        _lifetime.start_threads(_OP)
        self._native = _native.ConfigManager(setup, in_force)
        # An RLock, because a signal handler may interrupt the thread that holds it and call this manager.
        self._lock = RLock()
        self._watching: Subscription | None = None

    def get(self) -> T:
        """Return the settings in force: the last accepted ones, or the defaults. Never waits.

        All callers get the same object. To write other settings, change a copy (``dataclasses.replace``,
        ``copy.deepcopy``).

        A forked child sees the parent's last settings. To follow the sources there, create a new manager.
        """
        return self._in_force().settings

    @property
    def last_error(self) -> EtcdError | None:
        """Why the settings in force may not be the newest, or None.

        Newer ones were refused, a source cannot be read, or a watched source has had no connection for some seconds.
        """
        error: EtcdError | None = self._native.last_error()
        return error

    def age(self) -> float | None:
        """Return for how many seconds there may have been newer settings than those in force.

        It is 0 while all sources are watched and can be read, and None before the base was read.
        """
        age: float | None = self._native.age()
        return age

    def on_change(self, handler: Callable[[T, T], object]) -> Subscription:
        """Call ``handler(old, new)`` whenever other settings come into force, no matter who has read or written them.

        The blocking API calls it on a daemon thread, asyncio in the running loop, where it may be ``async def``. The
        calls come one at a time and in order. If a handler raises, the error is logged and other handlers are still
        called. A slow handler gets several changes as one.
        """
        return self._subscribe("config.on_change", _native.config_changes, handler, _settings)

    def on_error(self, handler: Callable[[EtcdError], object]) -> Subscription:
        """Call ``handler(error)`` for each problem that occurs while the sources are watched.

        A problem is a source that cannot be read, or settings that were refused. The settings in force stay. The
        handler is called like those of :meth:`on_change`, but not for errors that :meth:`read` and :meth:`write` raise.
        """
        return self._subscribe("config.on_error", _native.config_problems, handler, _exception)

    def stop_watch(self) -> None:
        """Stop the watch of :meth:`start_watch`. Never waits: a change that is being read may still come into force."""
        self._watch(None)

    def reset(self) -> None:
        """Return to the defaults, stop watching and remove the handlers. Does not change what is stored."""
        self.stop_watch()
        self._native.reset()
        self._form.like = self._defaults
        self._restore()

    def __repr__(self) -> str:
        kind = type(self)
        return f"<{kind.__module__}.{kind.__name__} {self._name!r}>"

    def _runner(self) -> Runner:
        """Give what runs its handlers."""
        raise NotImplementedError

    def _follow(self, candidate: _native.ConfigCandidate) -> object:
        """Accept or refuse a candidate that the watch has found."""
        raise NotImplementedError

    def _reading(self, timeout: Timeout) -> Steps[T]:
        yield from self._read(Remaining(request_limit("config.read", timeout)))
        return self.get()

    def _read(self, left: Remaining, *, watches: bool = False, waits: bool = False) -> Steps[None]:
        op, native = "config.read", self._native
        candidate = yield Call(op, lambda: _native.config_read(native, left(), watches, waits), same)
        yield from self._deciding(candidate, left)

    def _writing(self, settings: T, timeout: Timeout) -> Steps[None]:
        yield from self._storing(settings, Remaining(request_limit("config.write", timeout)), self._native.given())

    def _updating(self, change: Callable[[T], T | None], timeout: Timeout) -> Steps[T]:
        if not callable(change) or is_async(change):
            raise TypeError("change must be a plain function")
        left = Remaining(request_limit("config.update", timeout))
        while True:
            yield from self._read(left)
            given = self._native.given()
            settings = copy.deepcopy(given.value.settings)
            changed = change(settings)
            with suppress(ConflictError):
                yield from self._storing(settings if changed is None else changed, left, given, is_strict=True)
                return self.get()
            # Somebody else has succeeded meanwhile, so this is not repeated without end.

    def _storing(
        self,
        settings: T,
        left: Remaining,
        given: _native.ConfigGiven,
        *,
        is_strict: bool = False,
    ) -> Steps[None]:
        op, native = "config.write", self._native
        self._form.check("settings", settings)
        written = Document(settings)
        # `settings` may be the object in force, changed in place. Restore that, in case the new settings are refused.
        self._restore()
        candidate = yield Call(op, lambda: _native.config_write(native, left(), written, given, is_strict), same)
        # If another layer overrides a written value, the settings to be stored differ from those to be in force: check
        # both.
        yield from self._deciding(candidate, left, None if written == candidate.document else written, settings)
        self._form.like = settings

    def _starting(self, timeout: Timeout) -> Steps[None]:
        problem = None
        try:
            left = Remaining(request_limit("config.read", timeout))
            yield from self._read(left, watches=True, waits=timeout is None)
        except EtcdError as error:
            if not error.retryable:
                raise
            problem = error
            if "start_watch" not in str(error):
                # The time limit of this call has passed, and not that of a request.
                error.args = (f"{error}: {_WATCHED_ALL_THE_SAME}",)
        native = self._native
        candidates = Events(self, "config.watch", lambda: _native.config_follow(native), same)
        watching = Subscription(candidates, self._follow, self._runner())
        self._watch(watching)
        watching.begin()
        if problem is not None:
            try:
                raise problem
            finally:
                # Its traceback refers to this frame, see `_call.result`.
                del problem

    def _watch(self, watching: Subscription | None) -> None:
        """Replace the current watch, if there is one."""
        with self._lock:
            before, self._watching = self._watching, watching
        if before is not None:
            before.cancel()

    def _deciding(
        self,
        candidate: _native.ConfigCandidate,
        left: Remaining = UNLIMITED,
        written: Document | None = None,
        like: T | None = None,
    ) -> Steps[None]:
        """Put the candidate in force, or refuse it and raise the reason."""
        try:
            if written is not None:
                self._judge(written, like)
            judged = self._judge(candidate.document, like)
        except Exception as error:  # noqa: BLE001 - the program's type or validator may raise anything
            why, cause = reason(error), None if has_values(error) else error
        else:
            document = judged.document
            yield Call(
                "config.write",
                lambda: _native.config_accept(candidate, left(), document, judged),
                nothing,
            )
            return
        # Outside the `except` block. Otherwise the new exception would refer to the first one, whose text may contain
        # values.
        refusal = candidate.refuse(why)
        try:
            if not isinstance(refusal, _native.ConfigCandidate):
                raise refusal from cause
            yield from self._deciding(refusal, left)
        finally:
            # Their tracebacks refer to this frame, see `_call.result`.
            del cause, refusal

    def _judge(self, document: Document, like: T | None) -> InForce[T]:
        settings = self._form.settings(document, like)
        if self._validate is not None and decision(self._validate(settings)) is False:
            raise ValueError("the validator gave no reason")
        return InForce(Document(settings), settings)

    def _in_force(self) -> InForce[T]:
        in_force: InForce[T] = self._native.get()
        return in_force

    def _restore(self) -> None:
        """Undo changes that the program has made to the settings object in force."""
        in_force = self._in_force()
        in_force.settings = self._form.settings(in_force.document, in_force.settings)

    def _subscribe(
        self,
        op: str,
        start: Callable[[_native.ConfigManager], _native.EventStream],
        handler: Callable[..., object],
        read: Callable[[Any], tuple[Any, ...]],
    ) -> Subscription:
        native, runner = self._native, self._runner()
        runner.check(handler)
        # Without a reference to the manager: the handlers do not keep it alive, and end with it.
        events = Events(None, op, lambda: start(native), read)
        return Subscription(events, lambda arguments: handler(*arguments), runner).begin()


def _native_of(argument: str, source: object) -> _native.ConfigSource:
    if not isinstance(source, SourceBase):
        found = type(source).__name__
        raise TypeError(f"{argument}: {found} is no source: say client.config_source(...), or FileSource(...)")
    return source._native  # noqa: SLF001


def _settings(change: tuple[InForce[T], InForce[T]]) -> tuple[T, T]:
    old, new = change
    return old.settings, new.settings


def _exception(problem: tuple[_native.Failure]) -> tuple[BaseException]:
    return (problem[0].exception(),)
