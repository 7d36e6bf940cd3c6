"""Runs the programs of docs/recipes.md as they are there, apart from addresses."""

import contextlib
import http.client
import os
import signal
import socket
import subprocess
import sys
import threading

import pytest

import gocore_etcd
from support.helpers import doc_code_block, reserved_port

pytestmark = pytest.mark.usefixtures("programs_without_version_warning")


@pytest.fixture
def start(tmp_path, etcd):
    """Start Python with these arguments, in a folder with the file ``name``, which contains ``source``."""
    started = []

    def start(name, source, *arguments, **environment):
        (tmp_path / name).write_text(source.replace("127.0.0.1:2379", etcd.endpoint))
        command = [sys.executable, "-W", "ignore", *arguments]
        variables = os.environ | environment
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        started.append(
            subprocess.Popen(command, cwd=tmp_path, env=variables, text=True, start_new_session=True, **pipes)
        )
        return started[-1]

    yield start
    for process in started:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.communicate()


@pytest.fixture
def port():
    """The number of a free port of the loopback interface."""
    with reserved_port() as port:
        yield port.getsockname()[1]


def get(port, path, host="127.0.0.1"):
    """Return the status of a page, or None if the connection fails."""
    with contextlib.closing(http.client.HTTPConnection(host, port, timeout=60)) as connection:
        try:
            connection.request("GET", path)
            return connection.getresponse().status
        except ConnectionError:
            return None


def terminate(process):
    process.send_signal(signal.SIGTERM)
    return process.communicate(timeout=60)[0]


@pytest.fixture
def start_slow_request(port, etcd_client, until):
    """Send a request that ends when the key /finish exists. Return a function that ends it and returns its status."""

    def start_slow_request():
        answers = []
        request = threading.Thread(target=lambda: answers.append(get(port, "/slow")))
        request.start()
        until(lambda: etcd_client.kv.get("/begun"))

        def finish():
            etcd_client.kv.put("/finish", "")
            request.join()
            return answers[0]

        return finish

    return start_slow_request


SLOW_FASTAPI = """
import asyncio
from main import app

@app.get("/slow")
async def slow():
    kv = app.state.etcd.kv
    await kv.put("/begun", "")
    while await kv.get("/finish") is None:
        await asyncio.sleep(0.01)
"""


def test_fastapi_deregisters_before_the_last_request_ends(  # noqa: PLR0917
    start, etcd_client, require_package, port, tmp_path, until, start_slow_request
):
    require_package("fastapi, uvicorn")
    (tmp_path / "slow.py").write_text(SLOW_FASTAPI)
    command = ["-m", "uvicorn", "--log-level", "error", "--port", str(port), "slow:app"]
    server = start("main.py", doc_code_block("recipes.md", "FastAPI"), *command)
    until(lambda: server.poll() is not None or get(port, "/docs") == 200, "the start")
    until(lambda: etcd_client.discover("billing"))
    finish_request = start_slow_request()
    server.send_signal(signal.SIGTERM)
    until(lambda: not etcd_client.discover("billing"))
    assert get(port, "/docs") == 200, "it still answers callers with the old list"
    until(lambda: get(port, "/docs") is None)
    assert finish_request() == 200
    assert server.communicate(timeout=60)[0] == ""


def test_fastapi_runs_in_a_test_client(start, require_package):
    require_package("fastapi, httpx")
    test = """
from fastapi.testclient import TestClient
from main import app
with TestClient(app) as client:
    print(client.get("/docs").status_code)
"""
    assert start("main.py", doc_code_block("recipes.md", "FastAPI"), "-c", test).communicate(timeout=60)[0] == "200\n"


SLOW_WSGI = """
import time

def app(environ, start_response):
    kv = app.etcd.kv
    if environ["PATH_INFO"] == "/hold":
        app.lock = app.etcd.lock("held", ttl=300)
    if environ["PATH_INFO"] == "/slow":
        kv.put("/begun", "")
        while kv.get("/finish") is None:
            time.sleep(0.01)
    start_response("200 OK", [])
    return []
"""


def test_gunicorn_deregisters_before_the_last_request_ends(  # noqa: PLR0917
    start, etcd_client, require_package, port, tmp_path, until, start_slow_request
):
    require_package("gunicorn, gevent")
    (tmp_path / "shop.py").write_text(SLOW_WSGI)
    # gunicorn waits 30 s for a worker that gets SIGTERM while it starts. The only one has started when it answers.
    command = ["-m", "gunicorn", "--workers", "1", "--bind", f"127.0.0.1:{port}", "--reuse-port", "shop:app"]
    command += ["--worker-class", "gevent", "--log-level", "error"]
    server = start("gunicorn.conf.py", doc_code_block("recipes.md", "gunicorn"), *command)
    until(lambda: server.poll() is not None or get(port, "/hold") == 200, "the start")
    assert [instance.id for instance in until(lambda: etcd_client.discover("web"))] == [f"web-1-{server.pid}"]
    finish_request = start_slow_request()
    server.send_signal(signal.SIGTERM)
    until(lambda: not etcd_client.discover("web"))
    assert finish_request() == 200
    assert server.communicate(timeout=60)[0] == ""
    assert server.returncode == 0
    assert etcd_client.try_lock("held") is not None, "it was free when the worker had ended"


# Without a handler, Python prints the library's records without their level.
LOG_LEVELS = "import logging; logging.basicConfig()\n"


@pytest.mark.parametrize("server", ["uvicorn", "gunicorn"])
def test_a_web_server_starts_serves_and_stops_without_etcd(  # noqa: PLR0917
    start, etcd, etcd_client, require_package, port, tmp_path, until, server
):
    require_package(f"fastapi, {server}")
    etcd.stop()
    if server == "uvicorn":
        service, command = "billing", ["--port", str(port), "main:app"]
        process = start("main.py", LOG_LEVELS + doc_code_block("recipes.md", "FastAPI"), "-m", server, *command)
    else:
        (tmp_path / "shop.py").write_text(SLOW_WSGI)
        # The worker is replaced after every third request.
        service, command = "web", ["--bind", f"127.0.0.1:{port}", "--max-requests", "3", "shop:app"]
        settings = LOG_LEVELS + doc_code_block("recipes.md", "gunicorn")
        process = start("gunicorn.conf.py", settings, "-m", server, *command)
    until(lambda: process.poll() is not None or get(port, "/docs") == 200, "the start")
    etcd.start()
    until(lambda: etcd_client.discover(service, timeout=60))
    etcd.stop()
    assert [get(port, "/docs") for _ in range(4)] == [200] * 4
    output = terminate(process)
    assert "Traceback" not in output
    # The library warns of the outage, with its cause as `error=`. How often depends on how long etcd takes to start.
    other_lines = [line for line in output.splitlines() if not line.startswith("WARNING:gocore_etcd")]
    assert "error" not in "\n".join(other_lines).lower().replace("(os error", ""), output
    # uvicorn raises the signal again after its shutdown.
    assert process.returncode in {0, -signal.SIGTERM}


@pytest.mark.parametrize("pool", ["prefork", "threads"])
def test_celery_does_a_task_later_while_another_worker_does_it(  # noqa: PLR0917
    start, etcd, etcd_client, require_package, tmp_path, until, pool
):
    require_package("celery")
    (tmp_path / "data_in").mkdir()
    (tmp_path / "data_out").mkdir()

    def deliver():
        # Messages are files. A worker fails if it finds one that is still empty.
        for message in (tmp_path / "data_out").iterdir():
            if message.stat().st_size:
                message.rename(tmp_path / "data_in" / message.name)

    broker = {"CELERY_BROKER_URL": "filesystem://"}
    options = [
        f"--pool={pool}",
        "--concurrency",
        "1",
        "--without-gossip",
        "--without-mingle",
        "--without-heartbeat",
        "--loglevel",
        "info",
    ]
    etcd.stop()
    worker = start(
        "shop.py", doc_code_block("recipes.md", "Celery"), "-m", "celery", "-A", "shop", "worker", *options, **broker
    )
    assert any(" ready." in line for line in worker.stdout)
    etcd.start()

    with etcd_client.lock("invoices/ann"):
        send = "import shop; shop.send_invoice.delay('ann'); shop.send_invoice.delay('bob')"
        subprocess.run([sys.executable, "-W", "ignore", "-c", send], cwd=tmp_path, env=os.environ | broker, check=True)
        deliver()
        output = []
        while "Retry in 10s" not in "".join(output):
            output.append(worker.stdout.readline())
            assert output[-1], "".join(output)
        until(lambda: deliver() or etcd_client.kv.get(etcd_client.key("invoices", "bob")))
    assert etcd_client.kv.get(etcd_client.key("invoices", "ann")) is None
    etcd.stop()
    assert "Traceback" not in terminate(worker)
    assert worker.returncode == 0


def test_a_new_leader_of_the_scheduler_does_not_repeat_the_period(start, etcd_client, until):
    # A period that does not end during the test.
    source = doc_code_block("recipes.md", "A scheduler that runs on the leader alone").replace(
        "every=60", "every=1.5e9"
    )
    source = source.replace(
        "            leadership.wait", "            print('asked', flush=True)\n            leadership.wait"
    )
    first = start("scheduler.py", source, "scheduler.py")
    assert [first.stdout.readline(), first.stdout.readline()] == ["the jobs of this minute\n", "asked\n"]
    second = start("scheduler.py", source, "scheduler.py")
    until(lambda: len(etcd_client.contenders("scheduler")) == 2)
    terminate(first)
    assert second.stdout.readline() == "asked\n"
    etcd_client.kv.delete(etcd_client.key(".gocore", "jobs", "each-minute"))
    assert any(line.startswith("the jobs of this minute") for line in second.stdout)
    assert "Traceback" not in terminate(second)


def test_a_scheduler_starts_and_stops_without_etcd(start, etcd):
    source = doc_code_block("recipes.md", "A scheduler that runs on the leader alone")
    source = source.replace("    schedule()", "    print('started', flush=True)\n    schedule()")
    etcd.stop()
    scheduler = start("scheduler.py", source, "scheduler.py")
    # Unbuffered, `print` writes the end of the line separately, and a log message may come in between.
    assert any(line.startswith("started") for line in scheduler.stdout)
    etcd.start()
    assert any(line.startswith("the jobs of this minute") for line in scheduler.stdout)
    etcd.stop()
    assert "Traceback" not in terminate(scheduler)
    assert scheduler.returncode == 0


def test_the_deployment_for_kubernetes_fits_the_health_endpoint(start, etcd, etcd_client, port, tmp_path, until):  # noqa: PLR0917
    (tmp_path / "billing.yaml").write_text(doc_code_block("recipes.md", "Kubernetes"))
    deployment = gocore_etcd.FileSource(tmp_path, "billing").load().nested()
    template = deployment["spec"]["template"]
    assert template["metadata"]["labels"] == deployment["spec"]["selector"]["matchLabels"]
    (container,) = template["spec"]["containers"]
    probe = container["startupProbe"]["httpGet"]
    pod_fields = {"metadata.name": "billing-7d9f", "status.podIP": "10.1.2.3"}
    variables = {
        each["name"]: pod_fields[each["valueFrom"]["fieldRef"]["fieldPath"]] if "valueFrom" in each else etcd.endpoint
        for each in container["env"]
    }
    source = doc_code_block("recipes.md", "A health endpoint")
    assert f'("", {probe["port"]})' in source
    source = source.replace(f'("", {probe["port"]})', f'("127.0.0.1", {port})')
    etcd.stop()
    program = start("billing.py", source, "billing.py", **variables)
    until(lambda: program.poll() is not None or get(port, probe["path"]) == 200)
    assert get(port, "/health") == 503
    etcd.start()
    until(lambda: get(port, "/health") == 200)
    assert get(port, probe["path"]) == 200
    assert [(each.id, each.address) for each in etcd_client.discover("billing")] == [("billing-7d9f", "10.1.2.3:8080")]
    assert get(port, "/metrics") == 200
    etcd.stop()
    until(lambda: get(port, "/health") == 503)
    etcd.start()
    until(lambda: get(port, "/health") == 200)
    terminate(program)
    assert program.returncode == 0
    assert etcd_client.discover("billing", timeout=60) == []


def test_the_health_endpoint_works_in_a_pod_with_ipv6(start, etcd, etcd_client, port, until):
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("the loopback interface has no IPv6")
    source = doc_code_block("recipes.md", "A health endpoint").replace('("", 8081)', f'("::1", {port})')
    program = start("billing.py", source, "billing.py", ETCDCTL_ENDPOINTS=etcd.endpoint, POD_NAME="a", POD_IP="fd00::5")
    until(lambda: program.poll() is not None or get(port, "/health", host="::1") == 200)
    assert [each.address for each in etcd_client.discover("billing")] == ["[fd00::5]:8080"]
    assert get(port, "/started", host="::1") == 200
