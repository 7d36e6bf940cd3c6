"""Follows docs/getting-started.md: its program prints what the page shows."""

import signal
import subprocess
import sys

from gocore_etcd import Client
from support.helpers import doc_code_block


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
