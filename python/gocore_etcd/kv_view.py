"""Blocking views of keys: a local copy of a range that is kept up to date."""

from __future__ import annotations

from typing import TYPE_CHECKING, Self

from ._internal.kv.view import KvViewBase
from ._internal.waiting.call import run_sync
from ._time import DEFAULT, Timeout
from .watch import subscribe

if TYPE_CHECKING:
    from collections.abc import Callable

    from ._internal.handlers.handlers import Subscription


class KvView(KvViewBase):
    """A local copy of a range of keys that is kept up to date in the background. Any thread may use it.

    ``len(view)`` and ``key in view`` work. While etcd is unavailable, it keeps its last content. It has the
    guarantee of :meth:`Kv.watch`, with its exception for a restore.

    The methods that return its content wait for the first read: until etcd has answered or all endpoints have failed,
    and at most until one request timeout after the view's creation. On the thread of an event loop they never wait.
    Until that read has succeeded, they raise etcd's denial of access, ClosedError, or else UnavailableError. The view
    of a lazy client is empty instead.

    As a context manager it is closed at the end. It also ends when it is no longer referenced.
    """

    def wait_synced(self, min_keys: int = 0, *, timeout: Timeout = DEFAULT) -> None:
        """Wait until the range was read and has at least ``min_keys`` keys. By default there is no ``timeout``.

        Raises:
            DeadlineExceededError: the condition was not met within the timeout.
            PermissionDeniedError: and similar errors, while etcd denies access to the range. The view keeps trying.
            ClosedError: the view or its client was closed.

        """
        run_sync(self._wait_synced(min_keys, timeout))

    def on_change(self, handler: Callable[[int], object]) -> Subscription:
        """Call ``handler(revision)`` once the range was read, and then whenever the view has changed.

        The calls come one at a time on a daemon thread. A slow handler is called once for several changes. Exceptions
        are logged. The calls end with the subscription's ``cancel()``, or when the view is closed.
        """
        return subscribe(self._changes(), handler)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
