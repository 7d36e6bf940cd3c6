"""Fixtures. Every test uses a real etcd: the fixture ``etcd`` of the package's own plugin."""

import asyncio
import gc
import itertools
import logging
import os
import signal
import subprocess
import sys
import time
import uuid
import weakref
from functools import partial

import pytest

import gocore_etcd
from gocore_etcd import aio
from gocore_etcd._internal.handlers.handlers import THREAD_RUNNER, Subscription
from support.app_settings import ConfigDir, Settings
from support.async_adapter import LoopThread
from support.helpers import Proxy, Script
from support.loggers import create_library_loggers
from support.skips import pytest_make_collect_report, pytest_runtest_makereport  # noqa: F401 - hooks of pytest

# A shell that runs pytest in the background makes it and its child processes ignore SIGINT. Then the tests of Ctrl-C
# would wait forever.
signal.signal(signal.SIGINT, signal.default_int_handler)

create_library_loggers()

# Whether there is a warning about an old etcd depends on the machine.
VERSION_LOGGER = "gocore_etcd.transport.upkeep.server_version"
logging.getLogger(VERSION_LOGGER).setLevel(logging.ERROR)

# These need servers that `cargo xtask test --all --test python hosts` installs.
collect_ignore = ["hosts"]

WAIT_TIMEOUT = 60.0
"""How long something immediate may take while the machine is busy with other tests, in seconds."""


@pytest.fixture(autouse=True)
def subscriptions_end_with_their_test():
    """Cancel the subscriptions of the blocking API that a test leaves, so that none takes a thread in a later test.

    That of a custom source, for example, would run once more whenever the garbage collector deletes its manager.
    """
    made, init = [], Subscription.__init__

    def init_and_record(subscription, *args, **options):
        init(subscription, *args, **options)
        if subscription._handler_runner is THREAD_RUNNER:
            made.append(weakref.ref(subscription))

    Subscription.__init__ = init_and_record
    yield
    Subscription.__init__ = init
    for reference in made:
        if (subscription := reference()) is not None:
            subscription.cancel()


@pytest.fixture
def endpoint(etcd):
    """The ``host:port`` of an etcd."""
    return etcd.endpoint


@pytest.fixture
def programs_without_version_warning(tmp_path_factory, monkeypatch):
    """Keep the warning about an old etcd out of the output of the Python programs that the test starts."""
    folder = tmp_path_factory.mktemp("site")
    (folder / "sitecustomize.py").write_text(f"import logging; logging.getLogger({VERSION_LOGGER!r}).setLevel('ERROR')")
    monkeypatch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)


@pytest.fixture
def needs_combined_gets(other_client):
    """Skip the test if etcd can panic at combined gets, so that the library sends none."""
    if other_client.cluster.status()[0].version in {f"3.5.{patch}" for patch in range(7)}:
        pytest.skip("needs etcd 3.5.7 for combined gets")


@pytest.fixture
def require_package():
    """Skip the test if this Python has no such package, for example because it was built for another version."""

    def require_package(package):
        # Imported in another process, because warnings are errors here.
        found = subprocess.run([sys.executable, "-W", "ignore", "-c", f"import {package}"], capture_output=True)
        if found.returncode:
            pytest.skip(f"there is no {package} for this Python")

    return require_package


@pytest.fixture
def prefix():
    """A prefix that no other test uses."""
    return f"/test/{uuid.uuid4().hex}"


@pytest.fixture
def api(request):
    """The module with the classes to test: the blocking API, or ``aio`` if the test's parameter says so."""
    if getattr(request, "param", "blocking") == "blocking":
        yield gocore_etcd
    else:
        with LoopThread() as loop_thread:
            yield loop_thread.blocking(aio)


@pytest.fixture
def client(api, endpoint, prefix):
    with api.Client(endpoint, prefix=prefix) as client:
        yield client


@pytest.fixture
def other_client(endpoint, prefix):
    """A second client with the same prefix, like one on another machine."""
    with gocore_etcd.Client(endpoint, prefix=prefix) as other_client:
        yield other_client


@pytest.fixture
def run_with_aio_client(endpoint, prefix):
    """Run a test's coroutine in a new event loop, with a new client."""

    def run_with_aio_client(scenario, *args):
        async def with_client():
            async with aio.Client(endpoint, prefix=prefix) as client:
                return await asyncio.wait_for(scenario(client, *args), 300)

        return asyncio.run(with_client())

    return run_with_aio_client


@pytest.fixture
def until():
    return _until


def _until(condition, what="it", within=WAIT_TIMEOUT):
    """Wait until the condition is true, and return its value."""
    end = time.monotonic() + within
    for attempt in itertools.count():
        value = condition()
        if value:
            return value
        assert time.monotonic() < end, f"{what} did not happen within {within} s"
        time.sleep(min(0.001 * 2 ** min(attempt, 10), 0.05))
    raise AssertionError


@pytest.fixture
def without_collector():
    """Turn the garbage collector off. It runs the finalizers of earlier tests, where an interrupt would be lost."""
    gc.disable()
    yield
    gc.enable()


@pytest.fixture
def call_with_interrupt(without_collector):
    return _call_with_interrupt


def _call_with_interrupt(call, step, is_traced):
    """Make a call, and return (result, interrupt).

    KeyboardInterrupt is raised before bytecode number ``step``, counting only code objects that ``is_traced`` accepts.
    """
    steps = itertools.count()

    def trace(frame, event, _):
        if not is_traced(frame.f_code):
            return None
        frame.f_trace_opcodes = True
        if event == "opcode" and next(steps) == step:
            raise KeyboardInterrupt
        return trace

    before = sys.gettrace()
    # Python 3.12 traces bytecodes only if a frame had this set before tracing started.
    sys._getframe().f_trace_opcodes = True
    sys.settrace(trace)
    try:
        return call(), None
    except KeyboardInterrupt as interrupt:
        return None, interrupt
    finally:
        sys.settrace(before)


@pytest.fixture
def lock_queue(client):
    """Return the keys in the queue of a lock."""
    return partial(_queue, client, "locks")


@pytest.fixture
def election_queue(client):
    """Return the keys in the queue of an election."""
    return partial(_queue, client, "elections")


def _queue(client, kind, key):
    return [kv.key for kv in client.kv.list(client.below(kind, key)).kvs]


@pytest.fixture
def delete_owner_key(client):
    """Delete the key of a lock or leadership, as an operator could. The owner must notice that."""

    def delete_owner_key(held):
        (owner,) = client.kv.list(gocore_etcd.Range.prefix(held.key + "/", order="create_revision", limit=1)).kvs
        assert owner.create_revision == held.token
        client.kv.delete(owner.key)

    return delete_owner_key


@pytest.fixture
def proxied(api, endpoint, prefix):
    """A client and the proxy through which it reaches etcd."""
    proxy = Proxy(endpoint)
    with api.Client(proxy.endpoint, prefix=prefix) as client:
        yield client, proxy
        proxy.resume()


@pytest.fixture
def script(endpoint, prefix):
    """Runs Python source code in a child process, where ``ENDPOINT`` and ``PREFIX`` are defined."""
    return Script(endpoint, prefix)


@pytest.fixture
def watched_range(client):
    return gocore_etcd.Range.prefix(client.key("w") + "/")


@pytest.fixture(params=["etcd", "file"])
def source(api, request, tmp_path):
    """An empty configuration source of each kind."""
    if request.param == "file":
        return api.FileSource(tmp_path, "billing")
    return request.getfixturevalue("client").config_source("billing")


@pytest.fixture
def config_dir(tmp_path):
    return ConfigDir(tmp_path)


@pytest.fixture
def make_manager(api, config_dir):
    """Create configuration managers, and reset them at the end. Their file is optional unless it exists."""
    made = []

    def make_manager(defaults=None, **options):
        if "source" in options or "path" in options:
            base = {}
        elif config_dir.file.exists() or options.get("save_defaults"):
            base = {"path": config_dir.path}
        else:
            base = {"source": api.FileSource(config_dir.path, "app", optional=True)}
        made.append(api.config.Manager("app", defaults or Settings(), **(base | options)))
        return made[-1]

    yield make_manager
    for each in made:
        each.reset()
