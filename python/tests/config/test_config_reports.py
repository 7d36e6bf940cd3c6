"""What a watching manager reports in etcd. The core's tests have the cases that do not depend on Python."""

import asyncio
import dataclasses
import json
import os
import queue
import subprocess
import sys
import threading

import pytest

from gocore_etcd import MalformedError, Range, aio
from support.app_settings import Settings
from support.async_adapter import each_api


def stored_reports(client):
    listing = client.kv.list(Range.prefix(f"{client.prefix}/.gocore-status/app/"))
    return [json.loads(entry.value) for entry in listing.kvs]


@pytest.fixture
def report_at(other_client, until):
    """Wait for the report of the manager that has seen a revision."""
    return lambda revision: until(lambda: [it for it in stored_reports(other_client) if it["revision"] >= revision])[0]


def refuse_port_0(settings):
    if settings.server.port == 0:
        raise ValueError("server.port: hunter2 is not allowed here")


def fail_for_port_13(_, new):
    if new.server.port == 13:
        raise OSError("hunter2 is in use")


@each_api
@pytest.mark.parametrize("option", ["report", "report_reasons"])
def test_each_state_is_reported_and_a_reason_only_on_request(make_manager, client, other_client, report_at, option):
    source = other_client.config_source("app")
    revision = source.save({"ratio": 2})
    options = {"validate": refuse_port_0, "overrides": {"ratio": 3}, option: True}
    settings = make_manager(source=client.config_source("app"), **options)
    settings.on_change(fail_for_port_13)
    settings.start_watch()
    report = report_at(revision)
    assert (report["state"], report["hidden"], report["pid"]) == ("applied", ["ratio"], os.getpid())
    for port, state, refused, has_reason in [
        (0, "refused", ["server.port"], True),
        (13, "failed", None, True),
        ("eighty", "refused", ["server.port"], False),
        (80, "applied", None, False),
    ]:
        report = report_at(source.save({"server": {"port": port}}))
        assert (report["state"], report.get("refused")) == (state, refused)
        assert ("hunter2" in json.dumps(report)) == (has_reason and option == "report_reasons")


@each_api
def test_a_change_is_reported_when_the_last_handler_has_returned(make_manager, client, other_client, report_at, until):
    source, started, proceed = other_client.config_source("app"), queue.Queue(), threading.Event()
    revision = source.save({"ratio": 2})
    settings = make_manager(source=client.config_source("app"), report=True)
    settings.start_watch()
    before = report_at(revision)
    settings.on_change(lambda *_: started.put("quick"))
    settings.on_change(lambda *_: (started.put("slow"), proceed.wait(20)))
    settings.on_change(print).cancel()
    revision = source.save({"ratio": 3})
    assert {started.get(timeout=20), started.get(timeout=20)} == {"quick", "slow"}
    client.kv.put(f"{client.prefix}/later", "than a report would be")
    assert stored_reports(other_client) == [before]
    proceed.set()
    assert report_at(revision)["state"] == "applied"
    settings.stop_watch()
    until(lambda: not stored_reports(other_client))


def test_a_coroutine_that_raises_after_an_await_has_failed(run_with_aio_client, other_client, report_at):
    async def handler(_old, _new):
        await asyncio.sleep(0.05)
        raise OSError

    async def main(client):
        settings = aio.config.Manager("app", Settings(), source=client.config_source("app"), report=True)
        await settings.start_watch()
        settings.on_change(handler)
        revision = await client.config_source("app").save({"ratio": 3})
        assert (await asyncio.to_thread(report_at, revision))["state"] == "failed"

    other_client.config_source("app").save({"ratio": 2})
    run_with_aio_client(main)
    assert stored_reports(other_client) == []


@each_api
def test_a_manager_whose_first_handler_still_runs_has_a_report(make_manager, client, other_client, report_at):
    revision, proceed = other_client.config_source("app").save({"ratio": 2}), threading.Event()
    settings = make_manager(source=client.config_source("app"), report=True)
    settings.on_change(lambda *_: proceed.wait(300))
    settings.start_watch()
    try:
        assert report_at(0)["state"] == "starting"
    finally:
        proceed.set()
    assert report_at(revision)["state"] == "applied"


def test_a_missing_value_is_named_at_the_start(make_manager, client, other_client, report_at):
    @dataclasses.dataclass
    class Required:
        url: str
        port: int = 80

    other_client.config_source("app").save({"port": 81})
    with pytest.raises(MalformedError):
        make_manager(Required, source=client.config_source("app"), report=True).start_watch()
    report = report_at(0)
    assert (report["state"], report["refused"], report["stopped"]) == ("refused", ["url"], True)


@pytest.mark.parametrize(("port", "code", "states"), [(80, 0, []), (0, 1, ["refused"])])
def test_a_program_that_exits_leaves_a_report_only_if_it_could_not_start(endpoint, other_client, port, code, states):
    other_client.config_source("app").save({"port": port})
    program = f"""
from gocore_etcd import Client, config
client = Client({endpoint!r}, prefix={other_client.prefix!r})
source, is_valid = client.config_source("app"), lambda settings: settings["port"] > 0
settings = config.Manager("app", {{"port": 1}}, source=source, validate=is_valid, report=True)
settings.start_watch()
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, timeout=60, check=False)
    assert (done.returncode, [each["state"] for each in stored_reports(other_client)]) == (code, states), done.stderr


REPORTING = """
import atexit, os, signal, sys
from gocore_etcd import Client, config
client = Client(sys.argv[1], prefix=sys.argv[2])
settings = config.Manager("app", {"port": 1}, source=client.config_source("app"), report=True)
settings.start_watch()
"""


@pytest.fixture
def run_reporting(endpoint, other_client, tmp_path):
    """Run a program that reports and then ends with the given code. Return its last report and its stderr."""

    def run(code, arguments=("billing.py",)):
        (tmp_path / "shop").mkdir()
        for name in ["billing.py", "shop/__main__.py"]:
            (tmp_path / name).write_text(REPORTING + code)
        command = [sys.executable, *arguments, endpoint, other_client.prefix]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=60, check=False)
        reports, revision = Range.prefix(f"{other_client.prefix}/.gocore-status/app/"), 0
        while not (listing := other_client.kv.list(dataclasses.replace(reports, revision=revision))).kvs:
            revision = (revision or listing.revision) - 1
            assert revision, "it has never reported"
        return json.loads(listing.kvs[0].value), done.stderr

    return run


@pytest.mark.parametrize(
    ("code", "ended"),
    [
        ("client.close()", True),
        ("signal.signal(signal.SIGTERM, lambda *_: sys.exit())\nwith client: signal.raise_signal(15)", True),
        ("1 / 0", False),
        ("with client: 1 / 0", False),
        ("try: 1 / 0\nfinally: settings.stop_watch()", False),
        ("atexit.register(client.close)", True),
        ("atexit.register(client.close)\n1 / 0", False),
        ("atexit.register(settings.stop_watch)\n1 / 0", False),
        # Like pytest and uWSGI, this records an exception as the last one, and goes on.
        ("atexit.register(client.close)\nimport code\ncode.InteractiveInterpreter().runsource('1 / 0')", True),
        ("import code\ncode.InteractiveInterpreter().runsource('1 / 0')", True),
    ],
)
def test_a_report_is_marked_as_ended_unless_an_exception_ends_the_program(run_reporting, code, ended):
    assert run_reporting(code)[0]["ended"] is ended


def test_the_crash_of_a_module_is_no_orderly_end_if_atexit_closes_the_client(run_reporting):
    assert run_reporting("atexit.register(client.close)\n1 / 0", ["-m", "shop"])[0]["ended"] is False


def test_a_crash_is_no_orderly_end_if_a_launcher_runs_the_main_module(run_reporting, tmp_path):
    # As in an executable of cx_Freeze, the outermost frame belongs to another module.
    launcher = "__name__ = '__startup__'\nexec(open('billing.py').read(), {'__name__': '__main__'})"
    (tmp_path / "launcher.py").write_text(launcher)
    assert run_reporting("1 / 0", ["launcher.py"])[0]["ended"] is False


def test_the_crash_of_a_package_that_python_m_imports_is_no_orderly_end(run_reporting, tmp_path):
    (tmp_path / "package").mkdir()
    (tmp_path / "package" / "__init__.py").write_text("import billing")
    assert run_reporting("1 / 0", ["-m", "package.server"])[0]["ended"] is False


UNTIL_THE_REPORT_IS_GONE = """
import sys
from gocore_etcd import Client, Range
with Client(sys.argv[1]) as client:
    while client.kv.list(Range.prefix(sys.argv[2] + "/.gocore-status/")).kvs:
        pass
"""

# A handler's thread ends its watch when it finds that the program is exiting. This does so at the earliest moment.
WATCH_ENDS_FIRST = f"""
import subprocess
from gocore_etcd._internal.waiting import dispatch
def set_and_end_watch(state, name, value):
    object.__setattr__(state, name, value)
    if name == "is_exiting":
        settings.stop_watch()
        subprocess.run([sys.executable, "-c", {UNTIL_THE_REPORT_IS_GONE!r}, *sys.argv[1:]], check=True, timeout=50)
        print("the watch has ended", file=sys.stderr)
dispatch.ProcessState.__setattr__ = set_and_end_watch
"""


@pytest.mark.parametrize(("code", "ended"), [("1 / 0", False), ("sys.exit()", True)])
def test_a_crash_is_told_from_an_exit_if_the_watch_ends_before_its_client(run_reporting, code, ended):
    report, stderr = run_reporting(WATCH_ENDS_FIRST + code)
    assert "the watch has ended" in stderr
    assert report["ended"] is ended


@pytest.mark.parametrize(("arguments", "name"), [(["./billing.py"], "billing.py"), (["-m", "shop"], "shop")])
def test_a_program_is_listed_by_its_script_or_module(run_reporting, arguments, name):
    report, stderr = run_reporting("with client.lock('a'): print(client.contenders('a'), file=sys.stderr)", arguments)
    assert report["program"] == name
    assert f"program={name!r}" in stderr


def test_a_manager_warns_once_in_a_forked_child(run_reporting):
    _, stderr = run_reporting(
        "if os.fork() == 0:\n  settings.get(), settings.get(), os._exit(0)\nos.wait(), settings.get()"
    )
    assert stderr.count("made before a fork, so its settings no longer change") == 1


def test_a_program_that_dies_right_after_its_start_has_left_its_report(run_reporting):
    report, _ = run_reporting("os._exit(1)")
    # The first report says "starting" if the start has taken more than 250 ms.
    assert (report["state"], report["ended"]) in {("applied", False), ("starting", False)}


def test_an_entry_in_another_spelling_than_that_of_a_lower_layer_is_reported_as_unknown(
    make_manager, client, report_at
):
    @dataclasses.dataclass
    class Flags:
        features: dict[str, bool] = dataclasses.field(default_factory=lambda: {"dark_mode": True})

    source = client.config_source("app")
    revision = source.save({"features": {"dark-mode": False, "new": True}})
    make_manager(Flags, overlays=[source], report=True).start_watch()
    assert report_at(revision)["unknown"] == ["features.dark-mode"]


def test_a_value_that_is_read_in_another_spelling_is_reported_as_hidden(make_manager, client, report_at):
    source = client.config_source("app")
    revision = source.save({"max_size": 1, "maxsize": 2})
    make_manager(source=source, report=True).start_watch()
    assert (report_at(revision)["hidden"], report_at(revision)["hidden_by"]) == (["maxsize"], ["max_size"])


def test_a_report_always_says_which_kind_a_value_must_have(make_manager, client, report_at):
    source = client.config_source("app")
    make_manager({"timeout": 5}, overlays=[source], report=True).start_watch()
    report = report_at(source.save({"timeout": "hunter2"}))
    assert report["reason"].startswith("timeout: expected a number, found a string")
    assert "hunter2" not in json.dumps(report)


@each_api
def test_a_handler_that_has_failed_gets_each_change_once(make_manager, client, other_client, report_at):
    calls = []

    def reconnect(old, new):
        calls.append((old["db"], new["db"]))
        if old["db"] != new["db"]:
            raise ConnectionError(new["db"])

    def state_after(**values):
        return report_at(other_client.config_source("app").save(values))["state"]

    settings = make_manager({"db": "db1", "banner": ""}, source=client.config_source("app"), report=True)
    settings.start_watch()
    settings.on_change(reconnect)
    assert state_after(db="db2") == "failed"
    assert state_after(db="db2", banner="sale") == "applied"
    assert calls == [("db1", "db2"), ("db2", "db2")]


@each_api
def test_the_paths_of_a_failed_change_are_named_until_each_changes_again(make_manager, client, other_client, report_at):
    def reconnect(old, new):
        if old["db"]["host"] != new["db"]["host"] == "bad":
            raise ConnectionError

    def report_after(host, port, banner):
        values = {"db": {"host": host, "port": port}, "banner": banner, "foreign": host}
        report = report_at(other_client.config_source("app").save(values))
        return report["state"], report.get("failed")

    defaults = {"db": {"host": "good", "port": 1}, "banner": ""}
    settings = make_manager(defaults, source=client.config_source("app"), report=True)
    settings.start_watch()
    settings.on_change(reconnect)
    state, paths = report_after("bad", 2, "")
    assert (state, paths[:2]) == ("failed", ["db.host", "db.port"])
    assert report_after("bad", 2, "sale") == ("applied", paths)
    assert settings.last_error is None
    assert report_after("bad", 3, "sale") == ("applied", [path for path in paths if path != "db.port"])
    assert report_after("good", 3, "sale") == ("applied", None)


def test_a_slow_handler_that_fails_names_no_path_that_has_changed_since(make_manager, client, report_at, until):
    source, started, proceed = client.config_source("app"), threading.Event(), threading.Event()

    def fail_once(_old, _new):
        if not started.is_set():
            started.set()
            proceed.wait(60)
            raise ConnectionError

    settings = make_manager({"a": 0, "b": 0}, source=source, report=True)
    settings.start_watch()
    settings.on_change(fail_once)
    source.save({"a": 1, "b": 1})
    assert started.wait(60)
    revision = source.save({"a": 2, "b": 1})
    until(lambda: settings.get()["a"] == 2)
    proceed.set()
    assert report_at(revision)["failed"] == ["b"]
