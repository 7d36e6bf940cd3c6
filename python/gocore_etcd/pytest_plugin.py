"""Fixtures for pytest, which loads this module when the package is installed. Nothing starts until a test uses one."""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from collections.abc import Coroutine, Iterator

    from . import aio
    from .client import Client
    from .testing import Etcd


_servers: list[Etcd] = []


def _serve(members: int) -> Iterator[Etcd]:
    from .testing import Etcd  # noqa: PLC0415 - many programs have this plugin and do not use it

    try:
        etcd = Etcd(members)
    except RuntimeError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with etcd:
        _servers.append(etcd)
        yield etcd
        _servers.remove(etcd)


def _reset(etcd: Etcd) -> Etcd:
    etcd.start()
    _deregister_leftovers(etcd)
    etcd.reset()
    return etcd


def _deregister_leftovers(etcd: Etcd) -> None:
    """End the registrations that earlier tests have left in this etcd. They would restore their deleted keys.

    The traceback of a failed test keeps its clients alive. They stay open, because later tests may share them.
    """
    from ._errors import EtcdError  # noqa: PLC0415
    from ._internal.client import lifetime  # noqa: PLC0415
    from ._internal.waiting.call import Call, run_sync, unchanged_result  # noqa: PLC0415
    from ._time import USE_DEFAULT_TIMEOUT  # noqa: PLC0415

    ports = [endpoint[endpoint.rindex(":") :] for endpoint in etcd.endpoints]
    clients: list[Any] = lifetime.open_clients()
    for client in clients:
        if any(port in endpoint for port in ports for endpoint in client._settings.endpoints):  # noqa: SLF001
            kept = client._kept_keys  # noqa: SLF001
            for native in reversed(kept.all.copy()):
                kept.drop(native)
                release = partial(native.release, USE_DEFAULT_TIMEOUT)
                with suppress(EtcdError):
                    run_sync(Call("registration.deregister", release, unchanged_result, cancellable=False))


@pytest.fixture(scope="session")
def _session_scoped_etcd() -> Iterator[Etcd]:
    yield from _serve(1)


@pytest.fixture(scope="session")
def _session_scoped_etcd_cluster() -> Iterator[Etcd]:
    yield from _serve(3)


@pytest.fixture
def etcd(_session_scoped_etcd: Etcd) -> Etcd:
    """Return a private etcd without keys, with ``endpoint``, ``freeze()``, ``restart()``, ``expire(lock)`` and more.

    All tests of a process use the same server. Before each test, its keys are deleted, and the instances that earlier
    tests have registered are deregistered.
    """
    return _reset(_session_scoped_etcd)


@pytest.fixture
def etcd_cluster(_session_scoped_etcd_cluster: Etcd) -> Etcd:
    """Return a private etcd of three members. ``etcd_cluster.stop(etcd_cluster.leader())`` stops only one of them."""
    return _reset(_session_scoped_etcd_cluster)


@pytest.fixture
def etcd_client(etcd: Etcd) -> Iterator[Client]:
    """Return a client of the fixture ``etcd``, with the default prefix."""
    from .client import Client  # noqa: PLC0415

    with Client(etcd.endpoint) as client:
        yield client


@pytest.fixture
def aio_etcd_client(etcd: Etcd) -> Iterator[aio.Client]:
    """Return a connected asyncio client of the fixture ``etcd``, with the default prefix.

    It belongs to no event loop, so the test may run with pytest-asyncio, with anyio's plugin, or in ``asyncio.run``.
    """
    from .aio import Client  # noqa: PLC0415

    client = Client(etcd.endpoint)
    _run_in_own_loop(client.__aenter__())
    yield client
    _run_in_own_loop(client.__aexit__(None, None, None))


def _run_in_own_loop(coroutine: Coroutine[Any, Any, object]) -> None:
    """Run it on another thread, because the event loop of this one belongs to the plugin that runs the tests."""
    import asyncio  # noqa: PLC0415
    from concurrent.futures import ThreadPoolExecutor  # noqa: PLC0415

    with ThreadPoolExecutor() as pool:
        pool.submit(asyncio.run, coroutine).result()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown() -> None:
    """Start again what the test has stopped or frozen. Otherwise, closing its clients would take seconds."""
    for etcd in _servers:
        with suppress(RuntimeError):  # The next test that needs it reports this.
            etcd.start()
