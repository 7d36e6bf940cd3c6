"""Fixtures for pytest, which loads this module when the package is installed. Nothing starts until a test uses one."""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator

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


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown() -> None:
    """Start again what the test has stopped or frozen. Otherwise, closing its clients would take seconds."""
    for etcd in _servers:
        with suppress(RuntimeError):  # The next test that needs it reports this.
            etcd.start()
