"""The library's log records arrive in Python's logging."""

import logging
import re
import types

import pytest

from gocore_etcd import Client
from gocore_etcd._internal.process import log
from support.helpers import Proxy, enable_auth


def test_connecting_is_logged_under_the_name_of_the_module(endpoint, prefix, caplog, until):
    caplog.set_level(logging.DEBUG, "gocore_etcd")
    with Client(endpoint, prefix=prefix):
        record = until(
            lambda: next((record for record in caplog.records if prefix in record.getMessage()), None), "a log record"
        )
    assert record.name.startswith("gocore_etcd.transport")
    assert record.levelno == logging.INFO
    assert record.getMessage().startswith("connected")


def test_a_secret_is_never_logged(etcd, prefix, caplog, until):
    enable_auth(etcd.endpoint, "alice", "hush-hush", prefix)
    proxy = Proxy(etcd.endpoint)
    caplog.set_level(logging.DEBUG)
    with Client(proxy.endpoint, prefix=prefix, username="alice", password="hush-hush") as client:
        client.kv.put(client.key("k"), b"v")
        until(lambda: "connected" in caplog.text)
    # Search for tokens in etcd's format, wherever they appear in its answers.
    tokens = re.findall(rb"[A-Za-z]{16}\.[0-9]+", proxy.answers)
    assert tokens, "etcd gave the client a token"
    for secret in ("hush", *(token.decode() for token in tokens)):
        assert secret not in caplog.text


def test_a_forked_child_logs_too(script):
    code, out, err = script.run(
        """
        import logging, os, time
        logging.basicConfig(stream=sys.stdout, level=logging.INFO, format="%(process)d %(name)s %(message)s")
        from gocore_etcd import Client
        Client(ENDPOINT, prefix=PREFIX).close()
        pid = os.fork()
        if pid == 0:
            Client(ENDPOINT, prefix=PREFIX).close()
            sys.exit(0)
        assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 0
        """,
    )
    assert code == 0, err
    assert len({line.split()[0] for line in out.splitlines() if "connected" in line}) == 2, out


def test_without_a_logging_configuration_messages_name_the_package(script, etcd):
    # `block_exit.TIMEOUT` limits how long leaving a `with` block waits for etcd.
    with script.start(
        f"""
        import gocore_etcd, threading
        from gocore_etcd._internal.client import block_exit
        block_exit.TIMEOUT = 0.5
        received = threading.Event()
        def handler(leader):
            received.set()
            raise ZeroDivisionError
        with gocore_etcd.Client({etcd.endpoint!r}, prefix=PREFIX) as client, client.lock("k", ttl=10):
            client.observe("k", handler)
            received.wait()
            print("held", flush=True)
            sys.stdin.readline()
            sys.exit(3)
        """
    ) as process:
        assert process.stdout.readline() == "held\n"
        etcd.stop()
        _, err = process.communicate("\n", timeout=60)
    assert process.returncode == 3
    logged = [line for line in err.splitlines() if line.startswith("gocore_etcd: ")]
    assert "gocore_etcd: a handler raised" in logged
    assert any("not everything could be released after SystemExit: lock.unlock: " in line for line in logged), err
    endpoint = re.escape(f"http://{etcd.endpoint}")
    endpoint_down = rf"gocore_etcd: an endpoint is not used until it works again \(endpoint={endpoint} why=.+\)"
    assert any(re.fullmatch(endpoint_down, line) for line in logged), err
    traced = err[err.index("Traceback") : err.rindex("ZeroDivisionError")]
    others = [line for line in err.splitlines() if line not in logged and line not in traced]
    assert set(others) <= {"ZeroDivisionError"}


def test_a_handler_of_logging_that_raises_loses_only_that_record(monkeypatch):
    # Each batch is (records, number of dropped records).
    batches, received = [([(20, "gocore_etcd_core::session", str(number))], number) for number in range(3)], []

    def record_and_raise(record):
        received.append((record.name, record.getMessage()))
        raise ZeroDivisionError

    for name in ("gocore_etcd", "gocore_etcd.session"):
        monkeypatch.setattr(logging.getLogger(name), "filters", [record_and_raise])
        monkeypatch.setattr(logging.getLogger(name), "isEnabledFor", lambda _: True)
    reader = log.Reader.__new__(log.Reader)
    reader._log = types.SimpleNamespace(take=lambda: batches.pop(0) if batches else None)
    reader._run()
    assert [text for name, text in received if name == "gocore_etcd.session"] == ["0", "1", "2"]
    dropped = [text for name, text in received if name == "gocore_etcd"]
    assert dropped == [f"{number} records of the log were dropped: its handlers are too slow" for number in (1, 2)]


# A wait for a warning that cannot be passed on lasts until the test's timeout.
READ_WITH_WARNING = """
import logging, pathlib
from gocore_etcd import FileSource, config
from gocore_etcd._internal.process import log
log.WARNING_TIMEOUT = 1000
def read_with_warning(folder, emit):
    handler = logging.Handler()
    handler.emit = emit
    logging.getLogger().addHandler(handler)
    pathlib.Path(folder, "shop.yaml").write_text("hosts: [a // b]\\n")
    config.Manager("shop", {"hosts": []}, path=folder).read()
"""


@pytest.mark.parametrize("source", ["FileSource", "Subclass"])
def test_a_handler_that_reads_settings_does_not_wait_for_itself(script, tmp_path, source):
    (tmp_path / "alerts.yaml").write_text("to: ops\n")
    code = f"""
class Subclass(FileSource):
    def load(self):
        return super().load()
alerts = config.Manager("alerts", {{"to": ""}}, source={source}({str(tmp_path)!r}, "alerts"))
read_with_warning({str(tmp_path)!r}, lambda _: print(alerts.read()))
"""
    assert script.run(READ_WITH_WARNING + code, within=60) == (0, "{'to': 'ops'}\n", "")


def test_other_greenlets_run_while_a_read_waits_for_its_warning(script, tmp_path, require_package):
    require_package("gevent")
    code = f"""
ticks = []
def tick():
    while True:
        ticks.append(is_waiting)
        gevent.sleep(0.001)
def wait_for_tick(_):
    while True not in ticks:
        gevent.sleep(0.001)
def wait_for_warnings(reader, wait=log.Reader.wait_for_warnings):
    global is_waiting
    is_waiting = True
    wait(reader)
is_waiting, log.Reader.wait_for_warnings = False, wait_for_warnings
gevent.spawn(tick)
read_with_warning({str(tmp_path)!r}, wait_for_tick)
print(True in ticks)
"""
    patch = "import gevent.monkey; gevent.monkey.patch_all()"
    assert script.run(patch + READ_WITH_WARNING + code, within=60) == (0, "True\n", "")
