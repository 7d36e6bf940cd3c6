"""The blocking client. Each feature (locks, elections, ...) adds its methods through a mixin in its own file."""

from __future__ import annotations

from typing import TYPE_CHECKING, Self

from ._errors import DeadlineExceededError
from ._internal.shared import dispatch
from ._internal.shared.block_exit import BlockExit
from ._internal.shared.call import run_sync
from ._time import DEFAULT, Timeout
from .candidacy import WithCandidacies
from .cluster import WithCluster
from .config_source import WithConfigSources
from .discovery import WithDiscovery
from .election import WithElections
from .job import WithJobs
from .kv import Kv
from .lease import WithLeases
from .lock import WithLocks
from .registry import WithRegistry

if TYPE_CHECKING:
    from types import TracebackType


class Client(
    WithLeases,
    WithLocks,
    WithJobs,
    WithElections,
    WithCandidacies,
    WithRegistry,
    WithDiscovery,
    WithConfigSources,
    WithCluster,
):
    """A client of an etcd cluster, for blocking calls from any number of threads.

    It connects at once, and reads a key inside its own prefix to prove that the connection works.

    >>> with Client(endpoint) as client:
    ...     with client.lock("jobs/cleanup", ttl=10) as lock:
    ...         revision = lock.put(client.key("cleanup", "last-run"), b"now")
    ...     client.kv.get(client.key("cleanup", "last-run")).value
    b'now'

    Args:
        endpoints: one or more of ``host:port``, ``http://host:port``, ``https://host:port``. One string may name
            several, separated by commas or semicolons.
        prefix: the prefix of all keys of this client.
        username: the user to authenticate as. None means no authentication.
        password: the password of that user.
        dial_timeout: how long connecting may take in total, in seconds; 5 by default.
        request_timeout: how long a single request may take, retries included, if the call sets no timeout, in seconds;
            8 by default. etcd itself gives up after 7 s and then reports exactly what happened.
        tls: the settings for ``https``; by default the system's root certificates are trusted.
        auto_sync_interval: how often the client asks the cluster for its members, in seconds. None means never. An
            interval below 0.1 is refused.
        lazy: return at once and connect in the background, for as long as that takes. Calls wait for the connection
            within their timeouts. A wrong user name or password is reported by these calls.
        cache_dir: a directory in which the client keeps the last known instances of services and the last known
            configurations. If etcd does not answer a ``lazy`` client within half a second, service views, configuration
            sources and managers start with them. It is created with mode 0700; several programs may use it. A
            leading ``~/`` is the home directory.
        password_file: a file with the password, in place of ``password``. Line breaks at its end are ignored. It is
            read again whenever the client authenticates, so the password can change while the client runs. If the file
            can no longer be read, the last password stays in use and a warning is logged.
        metric_labels: constant labels of all metrics, which distinguish the clients of one program.

    Raises:
        InvalidArgumentError: arguments are invalid. The message lists every problem with the argument's name.
        UnauthenticatedError: the user name or password is wrong.
        UnavailableError: no endpoint could be reached.
        DeadlineExceededError: connected, but no answer within ``dial_timeout``.

    Close the client, or use it in a ``with`` block. That releases locks and leaderships, deregisters instances of
    services and revokes leases. Program exit does the same, within a second, and so does the exit of a
    process of :mod:`multiprocessing` or Celery. In a forked child, the parent's clients raise WrongContextError; create
    a new one.

    On Python 3.11 and 3.12, the library delays the end of a child of :mod:`multiprocessing` only for the threads that
    exist when its target returns. As without the library, a thread that starts later cannot use an executor, and in a
    process of Celery's billiard it is cut off. So join your threads in the target.

    If etcd is unavailable at the end of a ``with`` block, that raises no exception, and an exception from the block's
    body is passed on. Blocks that are exited directly after each other, of clients and of what they hold, together wait
    for etcd for at most 4 s. What is not released by then ends with its TTL, and a warning is logged. If a lock or
    leadership was lost, its block raises LostError, with the body's exception as its ``__context__``.
    KeyboardInterrupt, SystemExit and CancelledError always propagate.

    These rules hold for the files in ``cache_dir``:

    - Each file belongs to the endpoints, the user and the prefix of the client: with other endpoints, nothing is found.
    - There is one file for each configuration and each service, with etcd's last response. That may be an outdated one,
      "nothing is stored", or a lower revision after a restore. Views of keys have no file.
    - A manager has a second file, with the last configuration that it has accepted. Programs with the same directory
      and configuration overwrite this file for each other. So a program that starts with its last accepted settings
      needs a directory of its own.
    - A change is written within about a second, and when the client is closed. If the user loses the permission to read
      the keys, their files are deleted.
    - Once a client has read or saved a configuration, or read a service, its further sources, managers and views never
      start with an older one.
    - A source that has started from a file reads the document again in the background. Otherwise the files cost no
      requests.
    - Files may be deleted at any time: a running program writes them again within a few seconds.
    - A file that is damaged, or larger than 32 MiB, is ignored. If the disk is full, nothing is written. In both cases
      a warning is logged, and the program continues.

    """

    def _finish_init(self) -> None:
        self._set_native_client(run_sync(self._connect_call()))

    @property
    def kv(self) -> Kv:
        """Access to keys and values. Keys are absolute; :meth:`key` builds one below the prefix."""
        return Kv._of(self)  # noqa: SLF001

    def close(self, *, timeout: Timeout = DEFAULT) -> None:
        """Release locks and leaderships, deregister instances, and end all background tasks. Idempotent.

        Calls in flight in other threads, and later calls, raise ClosedError. If closing is interrupted, for instance by
        Ctrl-C, it continues in the background. Another call waits for it, and so does program exit.

        It waits for etcd only if the client has left something there. Even a released lock leaves its lease, for up to
        a TTL.

        The client's connections end too. One on which a TLS handshake or a request is under way ends after that, in
        the background.

        Work in other threads and tasks is told to stop: ``is_held()`` is False and ``wait_lost()`` returns, but
        ``on_lost`` handlers do not run. If the work is that of ``run_as_leader``, or the ``with`` block of a lock, a
        leadership or a run, its lock is kept until it has ended, and so are the other locks with that TTL. This wait
        takes at most half of the timeout, and ends before the lease can expire; a warning then names the lock.

        It does not wait for the following work, which can therefore overlap with that of the next owner:

        - work in the calling thread or task, also if a signal handler makes the call;
        - work in daemon threads, or in the thread of a cancelled ``asyncio.to_thread``;
        - work under a lock or leadership that is only kept in a variable;
        - work that still runs at program exit.

        Args:
            timeout: how long to wait for etcd, in seconds; 5 is the default and the maximum.

        Raises:
            DeadlineExceededError: etcd was unavailable until the timeout. What was not released ends with its TTL. The
                client is closed anyway.

        """
        self._close(timeout)

    def _close(self, timeout: Timeout) -> None:
        if self._closed or dispatch.is_exiting():
            return
        try:
            run_sync(self._close_call(timeout))
        except DeadlineExceededError:
            self._mark_closed()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if not self._is_from_parent_process():
            with BlockExit(self._time_waited_in_outage, error) as timeout:
                self._close(timeout)
