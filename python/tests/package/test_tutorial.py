"""Runs the programs of docs/getting-started.md and docs/lifecycle.md that end only at a signal."""

import signal
import subprocess
import sys

import pytest

from gocore_etcd import Client
from support.helpers import doc_code_block, doc_code_blocks


def test_the_program_reloads_refuses_a_bad_value_and_recovers_from_an_outage(etcd):
    source = doc_code_block("getting-started.md", "Run a program").replace("127.0.0.1:2379", etcd.endpoint)
    command = [sys.executable, "-u", "-c", source]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as program:

        def wait_for(text):
            for count, line in enumerate(program.stdout):
                if text in line:
                    return
                assert count < 60, f"no {text!r} for two minutes: {line}"
            raise AssertionError(f"the program has ended before {text!r}")

        def store(workers):
            with Client(etcd.endpoint, prefix="/apps/billing") as client:
                client.config_source("api").save({"workers": workers})

        try:
            wait_for("4 workers, registered as leader")
            store(8)
            wait_for("changed to Settings(greeting='hello', workers=8)")
            store("many")
            wait_for("workers: expected int, found str")
            store(8)
            etcd.stop()
            wait_for("8 workers, recovering as standby")
            etcd.start()
            wait_for("8 workers, registered as leader")
            store(16)
            wait_for("16 workers, registered as leader")
            program.send_signal(signal.SIGTERM)
            assert program.wait(timeout=60) == 0
        finally:
            program.kill()

    with Client(etcd.endpoint, prefix="/apps/billing") as client:
        assert not client.discover("api")
        assert client.leader("reports") is None


@pytest.fixture
def start_ending_program(etcd, tmp_path):
    """Start the program of "Ending a program" that contains this text, with a period of a second."""
    started = []

    def start(text):
        (source,) = (block for block in doc_code_blocks("lifecycle.md", "Ending a program") if text in block)
        source = source.replace("60", "1").replace("127.0.0.1:2379", etcd.endpoint)
        started.append(subprocess.Popen([sys.executable, "-c", source], cwd=tmp_path, stderr=subprocess.PIPE))
        return started[-1]

    yield start
    for program in started:
        program.kill()
        program.communicate()


@pytest.mark.parametrize(("text", "key"), [("Scheduler", "report"), ("asyncio", "swept")])
def test_sigterm_ends_the_work_and_leaves_nothing(start_ending_program, etcd_client, text, key):
    program = start_ending_program(text)
    etcd_client.kv.wait_for(etcd_client.key(key), timeout=60)
    program.terminate()
    assert program.wait(timeout=60) == 0
    assert not etcd_client.discover("shop")
    assert etcd_client.leader("sweeper") is None


@pytest.mark.parametrize("has_started", [False, True])
def test_sigterm_ends_the_blocking_program_in_an_outage(start_ending_program, etcd, etcd_client, has_started):
    if not has_started:
        etcd.stop()
    program = start_ending_program("Scheduler")
    if has_started:
        etcd_client.kv.wait_for(etcd_client.key("report"), timeout=60)
        etcd.stop()
    warning = b"a job cannot start for now" if has_started else b"Connection refused"
    assert any(warning in line for line in program.stderr)
    program.terminate()
    assert program.wait(timeout=60) == 0
