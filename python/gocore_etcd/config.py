"""A program's configuration as a type of its own, loaded from a YAML file, from etcd, or from both (blocking).

settings = config.Manager("billing", Settings(), path="/etc/billing", overlays=[client.config_source("billing")])
settings.on_change(lambda old, new: print("the port is now", new.port))
settings.start_watch()
settings.get().port
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, TypeVar

from ._errors import EtcdError
from ._internal.config.custom_source import CustomSource
from ._internal.config.manager import ManagerBase, changed
from ._internal.shared.call import run_sync
from ._internal.shared.handlers import THREAD_RUNNER
from ._time import DEFAULT, Timeout

if TYPE_CHECKING:
    from collections.abc import Callable

    from ._internal.config.calls import CallGenerator
    from ._internal.config.serialize import Settings
    from ._internal.shared.handlers import HandlerRunner
    from ._native import ConfigCandidate

__all__ = ["CustomSource", "Manager", "changed"]

T = TypeVar("T", bound="Settings")
R = TypeVar("R")


class Manager(ManagerBase[T]):
    """A program's settings, loaded, stored and watched. Any thread may use it.

    >>> from dataclasses import dataclass
    >>> from pathlib import Path
    >>> from tempfile import TemporaryDirectory
    >>> @dataclass
    ... class Settings:
    ...     host: str = "localhost"
    ...     port: int = 8080
    >>> with TemporaryDirectory() as directory:
    ...     settings = Manager("billing", Settings(), path=directory, overrides={"port": 9090})
    ...     settings.read()
    ...     settings.write(Settings(host="10.0.0.5"))
    ...     print(Path(directory, "billing.yaml").read_text(), end="")
    Settings(host='localhost', port=9090)
    host: 10.0.0.5
    port: 8080

    Each field has its value from the first of these that contains one: overrides, flags (:meth:`add_arguments`),
    environment variables, overlays (the last one first), the base (the source that the manager writes to), the
    defaults. Names match regardless of case, ``_`` and ``-``. Settings that cannot be read, or that are refused, never
    replace the active ones.

    Creating a manager reads and sends nothing.

    Args:
        name: the name of the configuration and of its file. Environment variables start with it.
        defaults: a dataclass, a pydantic model or a dict. The settings have the same type. If nothing is stored yet,
            the defaults are saved, unless ``save_defaults`` is False. It may also be the class itself; then its fields
            without a default are required.
        path: the directory of the file ``{name}.yaml``, which is the base. By default the current directory.
        source: stores the base in this source instead of the file, for example ``client.config_source("billing")``
            or a :class:`CustomSource` of your own.
        overlays: sources that are merged on top of the base, the last one on top of all others. They are never written.
        overrides: values that take precedence over all others, such as command-line options. They are never written.
            A warning names those for which there is no field.
        environment: whether environment variables are used, for example ``BILLING_SERVER_PORT`` for the field
            ``server.port`` of ``billing``. They can set only fields that the defaults contain, and required ones. An
            empty variable counts as unset.
            Lists and dicts are written in YAML: ``[a, b]``.
        environment_prefix: uses environment variables whose names start with this string instead of the name. Choose
            one if Kubernetes has a service with the name of the configuration, for which it sets variables such as
            ``BILLING_PORT``.
        save_defaults: whether the defaults are saved if nothing is stored yet. Secrets in them, such as pydantic's
            ``SecretStr``, are never saved then, nor are values that pydantic-settings was given or has read from the
            environment, ``.env`` or ``secrets_dir``. Whether this is True or False, writes refuse a list that has such
            items.
        strict: whether a dict of defaults counts as a type. Then a value of another kind than its default, such as
            ``port: 80a``, is refused instead of logged, and :meth:`write` and :meth:`update` keep stored values that
            the defaults have no field for.
        start_with_last_accepted: whether the program starts with the settings that it has accepted last, if the first
            read refuses those in etcd. That needs a client with a ``cache_dir``. A warning, :attr:`last_error` and
            :meth:`age` say that they are old.
        validate: called with new settings. It refuses them by raising an exception, whose message is the reason. It
            must return quickly.

    Raises:
        InvalidArgumentError: the name is not a valid file name, or the defaults or overrides cannot be stored.
        TypeError: a configuration cannot hold the type of a field.

    """

    def read(self, *, timeout: Timeout = DEFAULT) -> T:
        """Read the settings from all sources, activate them, and return them.

        If an overlay cannot be reached, its last known values are used, or none, and :attr:`last_error` reports the
        error, unless a watch will report its changes.

        Args:
            timeout: how long the call may take in total, in seconds; by default only the timeouts of the sources'
                requests apply.

        Raises:
            MalformedError: a source cannot be read (the error names the position), or the settings were refused. The
                active ones stay.
            InvalidArgumentError: the value of an environment variable does not fit its field.
            UnavailableError: the base is in etcd, which is unavailable.

        """
        return _run(self._read_calls(timeout))

    def write(self, settings: T, *, timeout: Timeout = DEFAULT) -> None:
        """Store settings in the base, and activate them.

        Only the values that differ from the active settings are stored, in the newest document of the base. So what
        other clients have changed since stays. If this manager has read nothing yet, all values are stored.

        Values from overrides, environment variables and overlays still take precedence. Stored values without a field
        are kept.

        Args:
            settings: the complete settings, for example a changed copy of the result of :meth:`get`.
            timeout: how long the call may take in total, in seconds; by default only the timeouts of the sources'
                requests apply.

        Raises:
            ConflictError: another client has changed the same value since it was read, or the settings have a value
                that an overlay no longer sets (only the first such write fails). Nothing has changed; see
                :meth:`update`.
            InvalidArgumentError: the settings were refused, or a dict omits an entry that has a default, which would
                apply again. Also if they would store a secret or a list from outside the base, or lose parts of a
                stored list that the program has not read. Nothing has changed.
            ReadOnlyError: and other errors of the base. The active settings stay, and ``maybe_applied`` says whether
                the new ones may be stored.

        """
        _run(self._write_calls(settings, timeout))

    def update(self, change: Callable[[T], T | None], *, timeout: Timeout = DEFAULT) -> T:
        """Change the newest settings, and return the resulting active settings.

        >>> from tempfile import TemporaryDirectory
        >>> with TemporaryDirectory() as directory:
        ...     settings = Manager("billing", {"port": 8080, "hosts": []}, path=directory, strict=True)
        ...     settings.update(lambda newest: newest["hosts"].append("db1"))
        {'hosts': ['db1'], 'port': 8080}

        This reads the settings, calls ``change`` with a copy of them, and writes the result. If another client has
        changed one of the same values meanwhile, it starts again.

        Args:
            change: a plain function that returns the new settings, or changes its argument and returns None. It may be
                called several times.
            timeout: how long the call may take in total, in seconds; by default only the timeouts of the sources'
                requests apply.

        Raises:
            EtcdError: those of :meth:`read` and :meth:`write`, except ConflictError.

        """
        return _run(self._update_calls(change, timeout))

    def start_watch(self, *, timeout: Timeout = DEFAULT) -> None:
        """Read the settings as :meth:`read`, and then watch all sources until :meth:`stop_watch`.

        No change between the two is missed. When the base is deleted, its last values stay active. When an overlay is
        deleted, its values no longer apply. A second call starts the watch again.

        Args:
            timeout: how long the call may take in total, in seconds; by default only the timeouts of the sources'
                requests apply. With None, it waits until the base can be read.

        Raises:
            UnsupportedError: no source can be watched.
            UnavailableError: the base is in etcd, which is unavailable. The settings are still watched, and the
                stored ones become active as soon as etcd is back. To wait for that, call this again.

        """
        _run(self._start_watch_calls(timeout))

    def _handler_runner(self) -> HandlerRunner:
        return THREAD_RUNNER

    def _on_watch_candidate(self, candidate: ConfigCandidate) -> None:
        # The handlers of `on_error` receive the reason why settings were refused.
        with suppress(EtcdError):
            _run(self._accept_or_refuse(candidate))


def _run(calls: CallGenerator[R]) -> R:
    try:
        call = next(calls)
        while True:
            problem = None
            try:
                answer = run_sync(call)
            except EtcdError as error:
                problem = error
            try:
                # The generator decides whether it continues after an error.
                call = calls.send(answer) if problem is None else calls.throw(problem)
            finally:
                # Its traceback refers to this frame, see `call.convert_answer`.
                del problem
    except StopIteration as end:
        result: R = end.value
        return result
