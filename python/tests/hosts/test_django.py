"""Runs the Django recipe of docs/reference/recipes.md in a new project, under three servers."""

import os
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.helpers import doc_code_blocks
from support.hosts import GRACEFUL_UWSGI, host_fixture  # noqa: F401 - a fixture


@pytest.fixture(autouse=True)
def project(host):
    host.run_python("-m", "django", "startproject", "shop", ".")
    with (host.folder / "shop/settings.py").open("a") as settings:
        settings.write("INSTALLED_APPS = ['shop']\nMIDDLEWARE = []\n")
    for block in doc_code_blocks("reference/recipes.md", "Django"):
        host.write(block.partition("\n")[0].removeprefix("# "), block)


# The number of workers, and how to start the server.
SERVERS = {
    "runserver": (1, lambda host: host.start_python("manage.py", "runserver", f"127.0.0.1:{host.port}")),
    "uwsgi": (
        2,
        lambda host: host.start_uwsgi("--module=shop.wsgi", "--lazy-apps", "--enable-threads", GRACEFUL_UWSGI),
    ),
    "uvicorn": (2, lambda host: host.start_uvicorn("shop.asgi:application")),
}
READY_MESSAGES = {"runserver": "Watching for file changes", "uwsgi": ") ready in ", "uvicorn": "startup complete"}


@pytest.mark.parametrize("server", SERVERS)
def test_each_worker_registers_and_follows_the_settings(host, etcd_client, until, server):
    workers, start = SERVERS[server]
    start(host)
    until(lambda: host.get("/") == "Welcome", "the start")
    until(lambda: len(etcd_client.discover("shop")) == workers, "the registrations")
    etcd_client.config_source("shop").save({"banner": "Sale"})
    until(lambda: {host.get("/") for _ in range(20)} == {"Sale"}, "the change")
    if server == "runserver":
        # The reloader would kill the process that serves.
        os.kill(int(etcd_client.discover("shop")[0].id.rpartition("-")[2]), signal.SIGTERM)
        host.process.wait(60)
    host.stop()
    assert etcd_client.discover("shop") == []
    assert "Traceback" not in host.output()


@pytest.mark.parametrize("server", SERVERS)
def test_it_starts_serves_and_stops_without_etcd(host, etcd, until, server):
    etcd.stop()
    workers, start = SERVERS[server]
    start(host)
    until(lambda: host.output().count(READY_MESSAGES[server]) == workers, "the start of each worker")
    until(lambda: host.get("/") == "Welcome", "the start")
    host.stop()
    assert "Traceback" not in host.output()


SLOW_VIEW = """
from django.http import HttpResponse
from django.urls import path
from shop.etcd import client

def slow(request):
    with client.lock("slow"):
        return HttpResponse("done")

urlpatterns = [path("", slow)]
"""


def test_a_busy_worker_of_uwsgi_finishes_its_request_and_cleans_up(host, etcd_client, until):
    host.write("shop/urls.py", SLOW_VIEW)
    workers, start = SERVERS["uwsgi"]
    start(host)
    until(lambda: host.output().count(READY_MESSAGES["uwsgi"]) == len(etcd_client.discover("shop")) == workers)
    with ThreadPoolExecutor() as pool, etcd_client.lock("slow"):
        response = pool.submit(host.get, "/")
        until(lambda: len(etcd_client.contenders("slow")) == 2, "the request")
        host.process.terminate()
        until(lambda: len(etcd_client.discover("shop")) == 1, "the end of the idle worker")
    host.process.wait(60)
    assert (response.result(), etcd_client.discover("shop")) == ("done", [])


def test_the_management_command_runs_only_with_the_lock(host, etcd_client):
    with etcd_client.lock("invoices"):
        assert host.run_python("manage.py", "send_invoices") == "another host is sending the invoices\n"
    assert host.run_python("manage.py", "send_invoices") == "sending the invoices\n"
    assert etcd_client.contenders("invoices") == []
