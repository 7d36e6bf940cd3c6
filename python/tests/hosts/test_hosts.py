"""One scenario inside real hosts. Where a host forks a Python master, that has used the library before."""

import json
from itertools import takewhile
from pathlib import Path

import pytest

from gocore_etcd import Client, Put, Range
from support.helpers import post
from support.hosts import GRACEFUL_UWSGI, Host, host_fixture  # noqa: F401 - a fixture

WORKERS = 2

UWSGI_APP = """
import uwsgi
from scenario import start_worker, use_in_master, wsgi as application
use_in_master()
uwsgi.post_fork_hook = start_worker  # what `@postfork` does
"""

MOD_WSGI_APP = """
from scenario import start_worker, wsgi as application
start_worker()
"""

MULTIPROCESSING_APP = """
import sys
from scenario import run_children, use_in_master
use_in_master()
if __name__ == "__main__":
    run_children(sys.argv[1])
"""


@pytest.fixture
def check_scenario(host, etcd, etcd_client, until):
    """Return a function that plays the operator's part in the started host, and then stops that."""

    def keys(prefix):
        return {kv.key.decode().removeprefix(prefix) for kv in etcd_client.kv.list(Range.prefix(prefix)).kvs}

    def leases():
        return {lease["ID"] for lease in post(etcd.endpoint, "/v3/lease/leases").get("leases", [])}

    def check_scenario(stop=host.stop):
        until(lambda: len(operator.discover("shop")) == WORKERS, "the registrations")
        workers = [instance.id for instance in operator.discover("shop")]
        assert operator.kv.delete(operator.below("locks", "lost")) == WORKERS
        operator.config_source("shop").save({"limit": 2})
        steps = {f"{worker}/{step}" for worker in workers for step in ["timeout", "lost", "limit=2"]}
        until(lambda: keys("/steps/") == steps, "the handlers' calls")
        operator.close()
        stop()
        assert {key for key in keys("/go-core/") if not key.startswith("config/")} == set()
        assert leases() <= leases_of_earlier_tests
        assert "Traceback" not in host.output()

    leases_of_earlier_tests = leases()
    host.write("scenario.py", Path(__file__).with_name("scenario.py").read_text())
    with Client(etcd.endpoint) as operator:
        _taken = operator.lock("taken")
        yield check_scenario


@pytest.mark.parametrize("start", [Host.start_uwsgi, Host.start_debian_uwsgi])
@pytest.mark.parametrize("threads", ["--enable-threads", "--threads=4"])
def test_uwsgi(host, check_scenario, start, threads):
    host.write("app.py", UWSGI_APP)
    start(host, "--module=app", "--die-on-term", threads)
    check_scenario()
    assert "set `enable-threads`" not in host.output()


def test_uvicorn_with_workers(host, check_scenario):
    host.start_uvicorn("scenario:asgi")
    check_scenario()


def test_mod_wsgi(host, check_scenario):
    host.write("app.py", MOD_WSGI_APP)
    host.start_apache()
    check_scenario()


@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
def test_multiprocessing(host, check_scenario, method):
    host.write("app.py", MULTIPROCESSING_APP)
    host.start_python("app.py", method)
    check_scenario(stop=lambda: host.process.communicate(timeout=60))
    assert host.process.returncode == 0


WITHOUT_THREADS_APP = """
import os, uwsgi
from gocore_etcd import Client, Descriptor, config
def application(environ, start_response): ...
def start_worker():
    with Client("127.0.0.1:2379") as client:
        for _ in range(2):
            {call}
    os.write(1, b"the worker has started")
uwsgi.post_fork_hook = start_worker
"""


@pytest.mark.parametrize(
    ("call", "warnings"),
    [
        ("config.Manager('shop', {}, save_defaults=False).start_watch()", 1),
        ("client.register(Descriptor('shop', str(os.getpid()), 'here'), check=lambda: True).deregister()", 1),
        ("client.lock('k').unlock()", 0),
    ],
)
def test_a_worker_of_uwsgi_without_threads_warns_once_of_work_between_requests(host, until, call, warnings):
    host.write("app.py", WITHOUT_THREADS_APP.format(call=call))
    host.start_debian_uwsgi("--module=app")
    until(lambda: host.output().count("the worker has started") == WORKERS)
    if "threads support is disabled" not in host.output():
        pytest.skip("needs a uWSGI before 2.0.27")
    assert host.output().count("set `enable-threads`") == warnings * WORKERS


REPORTING_APP = """
from gocore_etcd import Client, config
client = Client("127.0.0.1:2379")
settings = config.Manager("shop", {}, source=client.config_source("shop"), report=True)
settings.start_watch()
def application(environ, start_response):
    raise ValueError("one request fails")
"""


@pytest.mark.parametrize("loading", ["--module=app", "--wsgi-file=app.py"])
@pytest.mark.parametrize("fails_at", ["import", "request"])
def test_a_worker_of_uwsgi_has_crashed_only_if_its_start_has_failed(host, etcd_client, until, loading, fails_at):
    host.write("app.py", REPORTING_APP + ("1 / 0" if fails_at == "import" else ""))
    with etcd_client.kv.watch(etcd_client.below(".gocore-status"), snapshot=False, lossless=True) as watch:
        host.start_uwsgi(loading, "--processes=1", "--lazy-apps", GRACEFUL_UWSGI)
        if fails_at == "request":
            until(lambda: host.get("/") or "one request fails" in host.output())
            host.stop()
        changes = (change for update in watch for change in getattr(update, "changes", []))
        reports = [json.loads(put.kv.value) for put in takewhile(lambda change: isinstance(change, Put), changes)]
    assert reports[-1]["ended"] is (fails_at == "request")
