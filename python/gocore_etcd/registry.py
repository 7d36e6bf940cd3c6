"""Blocking service registration: an instance stays in etcd as long as its process lives."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from ._internal.client.base import ClientBase
from ._internal.handlers.handlers import THREAD_RUNNER, is_async
from ._internal.held.releasable_sync import Releasable
from ._internal.kv.publication import retain_in_client
from ._internal.registry import calls
from ._internal.registry.health_check import HealthCheck
from ._internal.waiting.call import run_sync
from ._time import DEFAULT, Seconds, Timeout

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ._registry import Descriptor


class Registration(calls.RegistrationBase, Releasable):
    """A registered instance, until it is deregistered or its client is closed. Any thread may use it.

    If it disappears from etcd, it is written again with the newest descriptor as soon as etcd answers. See
    "Registering" in ``docs/services.md``.

    As a context manager it deregisters at the end. Entering a registration that was deregistered, or whose id another
    process has, raises ClosedError or ConflictError without running the body. It is deregistered then too.
    """

    def update(
        self, *, address: str | None = None, metadata: Mapping[str, str] | None = None, timeout: Timeout = DEFAULT
    ) -> None:
        """Change the address or metadata of the instance. The lease stays the same, and watchers see a modification.

        >>> with client.register(Descriptor("billing", "billing-1", "10.0.0.5:8080", {"zone": "a"})) as registration:
        ...     registration.update(address="10.0.0.5:9090")
        ...     registration.info
        Descriptor(name='billing', id='billing-1', address='10.0.0.5:9090', metadata={'zone': 'a'})

        Args:
            address: the new address; None keeps the old one.
            metadata: the new metadata, which replace all old ones; None keeps those.
            timeout: seconds, retries included; at most the client's ``request_timeout``, which is the default.

        Raises:
            DeadlineExceededError: etcd is unavailable. The change is kept, and written as soon as etcd answers.
            ConflictError: another process has the id. The change applies once the id is free.
            ClosedError: the instance was deregistered.

        """
        run_sync(self._update(address, metadata, timeout))

    def pause(self, *, timeout: Timeout = DEFAULT) -> None:
        """Remove the instance from discovery, and keep the registration. :meth:`resume` puts it back.

        For draining before a shutdown, or while the program cannot serve. An :meth:`update` meanwhile is kept for
        later. Deregistering and closing work as always. The errors are those of :meth:`update`.

        Args:
            timeout: seconds, retries included; at most the client's ``request_timeout``, which is the default.

        """
        run_sync(self._set_paused(timeout, is_paused=True))

    def resume(self, *, timeout: Timeout = DEFAULT) -> None:
        """End the effect of :meth:`pause`. While the health check fails, the instance stays undiscoverable.

        The errors are those of :meth:`update`. If another process has registered the id meanwhile, it keeps it.

        Args:
            timeout: seconds, retries included; at most the client's ``request_timeout``, which is the default.

        """
        run_sync(self._set_paused(timeout, is_paused=False))

    def deregister(self, *, timeout: Timeout = DEFAULT) -> None:
        """Remove the instance from etcd. A second call returns the result of the first.

        Args:
            timeout: seconds, retries included; at most the client's ``request_timeout``, which is the default.

        Raises:
            DeadlineExceededError: etcd is unavailable, or denies it. The removal continues in the background, and the
                lease ends with its TTL.

        """
        run_sync(self._release(timeout))


class WithRegistry(ClientBase):
    """The method of a client that registers instances of services."""

    def register(
        self,
        descriptor: Descriptor,
        ttl: Seconds = 15,
        *,
        exclusive: bool = False,
        background: bool = False,
        check: Callable[[], object] | None = None,
        check_interval: Seconds = 5,
        check_timeout: Seconds | None = None,
        check_failures: int = 1,
        timeout: Timeout = DEFAULT,
    ) -> Registration:
        """Register an instance of a service, and keep it registered.

        >>> with client.register(Descriptor("billing", "billing-1", "10.0.0.5:8080"), ttl=10) as registration:
        ...     registration.state
        <RegistrationState.REGISTERED: 'registered'>

        Args:
            descriptor: the instance. Its name, id and address must not be blank, and its id must not contain ``/``.
            ttl: how long after this process dies or loses its network other clients still see the instance, in seconds.
                0 is the default of 15 s; anything else is rounded up to whole seconds, and the TTL that the server
                grants counts.
            exclusive: refuse an id that is already registered, instead of taking it over. With ``background``, the call
                succeeds, and the state becomes CONFLICT.
            background: return at once, without waiting for etcd. The instance is registered as soon as etcd answers.
                Its state is RECOVERING until then, and ``timeout`` is ignored.
            check: a health check, called on a daemon thread. It fails if it returns a false value, raises, or does not
                return in time. It also fails if it returns an exception, a failed process or an HTTP error response.
                The instance is listed only while it passes, and the reason of a failure is logged. This call waits for
                the first check, for at most half of ``timeout``. If no check has passed by then, the state is PAUSED.
            check_interval: how many seconds pass between two calls of ``check``.
            check_timeout: how many seconds a call of ``check`` may take; by default ``check_interval``.
            check_failures: how many checks in a row must fail before a listed instance is paused.
            timeout: seconds, retries included; by default the client's ``request_timeout``.

        Raises:
            AlreadyExistsError: the id is already registered, and ``exclusive`` is set.

        The client keeps the registration alive, even if you do not keep the result. If the call fails, or Ctrl-C
        interrupts it, whatever was written is removed from etcd.

        If the id is in use, this registration takes it over, and the other one waits in the state CONFLICT until the
        id is free again. See "Two processes with one id" in ``docs/services.md``.

        A registration replaces only the process that had the id when it first reached etcd. If a newer process has come
        before its check passes, it waits for that one. One that its own client has replaced stays in CONFLICT.

        A check has also failed if it returns ``(False, …)``, a result whose ``returncode`` is a number other than 0, as
        that of ``subprocess.run``, or a response whose ``status_code`` or ``status`` is 400 or higher. Other results
        count as true or false values, also those of ``subprocess.call`` and ``getstatusoutput``, so compare an exit
        code yourself. asyncio cancels a check at its timeout, and one that blocks its event loop for longer has failed
        too. A blocking function must return before the next check can start.

        Keep secrets out of what a check raises or returns. The log omits the command in an exception of ``subprocess``,
        but hides only some other secrets. See "Health checks" in ``docs/services.md``.

        """
        health = HealthCheck(check, check_interval, check_timeout, check_failures)
        if check is not None and is_async(check):
            raise TypeError("check must be a plain function: an async one needs gocore_etcd.aio")
        start_check = partial(health.start, self, THREAD_RUNNER)
        return retain_in_client(
            run_sync(calls.register(self, Registration, descriptor, ttl, exclusive, background, start_check, timeout))
        )
