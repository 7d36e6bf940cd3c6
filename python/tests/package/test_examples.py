"""Runs the programs in examples/python without changes. Those for gRPC have their own tests."""

import queue
import signal
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from support.helpers import watcher_count, without_version_warning

EXAMPLES = Path(__file__).parents[3] / "examples" / "python"


class Example:
    """The running process of an example."""

    def __init__(self, name, endpoint, folder):
        # It fails if Python warns of anything, for example of an unclosed client.
        command = [sys.executable, "-X", "dev", "-W", "error", EXAMPLES / f"{name}.py", endpoint]
        pipe = subprocess.PIPE
        self.process = subprocess.Popen(command, cwd=folder, stdout=pipe, stderr=pipe, text=True)
        self._lines = queue.Queue()
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self):
        for line in self.process.stdout:
            self._lines.put(line.rstrip("\n").split(" with ")[0])
        self._lines.put(None)

    def next_line(self):
        """Return the next line, without the text after " with ", or None at the end."""
        return self._lines.get(timeout=60)

    def remaining_lines(self):
        """Wait until it exits with code 0, and return the other lines."""
        lines = list(iter(self.next_line, None))
        stderr = without_version_warning(self.process.stderr.read()).splitlines()
        assert self.process.wait(60) == 0, stderr
        # In development mode, asyncio reports every step of more than 100 ms. That only depends on the machine. The log
        # also reports the invalid configuration that the test writes.
        expected_prefixes = ("Executing <", "gocore_etcd: the active configuration stays ")
        assert [line for line in stderr if not line.startswith(expected_prefixes)] == []
        return lines

    def terminate(self):
        self.process.send_signal(signal.SIGTERM)

    def close(self):
        self.process.kill()
        self._reader.join()
        self.process.communicate()


@pytest.fixture
def start(endpoint, tmp_path, until):
    """Start an example. The tests count its watches, so those of the previous one must have ended."""
    until(lambda: watcher_count(endpoint) == 0)
    started = []

    def start(name):
        started.append(Example(name, endpoint, tmp_path))
        return started[-1]

    yield start
    for example in started:
        example.close()


def sync_and_async(name):
    return pytest.mark.parametrize("name", [name, f"{name}_async"])


@sync_and_async("lock")
def test_lock(start, name):
    output = start(name).remaining_lines()
    assert output[:2] == ["waiting for the lock", "holding /go-core/locks/jobs/report"]
    assert output[2].startswith("the report was written at revision ")
    assert output[3:] == ["unlocked"]


@sync_and_async("job")
def test_job(start, name):
    assert start(name).remaining_lines() == ["exporting as one of 1", "finished"]


@sync_and_async("election")
def test_election(start, name):
    # Leader and observer are connected only by etcd. The leader resigns after a second, which may be too short for the
    # observer on a busy machine.
    for _ in range(5):
        output = start(name).remaining_lines()
        if any(line.endswith(" leads") for line in output):
            break
    else:
        pytest.fail(f"the observer sees nobody: {output}")
    leader_lines = [line for line in output if not line.startswith("process ") and line != "nobody leads"]
    assert (leader_lines[0], leader_lines[2:]) == ("leading", ["resigned"])
    assert leader_lines[1].startswith("the report was written at revision ")


@sync_and_async("watch")
def test_watch(start, name, endpoint, etcd_client, until):
    kv = etcd_client.kv
    kv.put("/go-core/flags/old", "on")
    example = start(name)
    until(lambda: watcher_count(endpoint))
    kv.put("/go-core/flags/new", "on")
    kv.delete("/go-core/flags/old")
    kv.put("/go-core/flags/end", "")
    output = example.remaining_lines()
    changes = ["/go-core/flags/new = on", "/go-core/flags/old is gone", "/go-core/flags/end = "]
    assert [line for line in output if "/flags/" in line] == changes
    assert "flags: 1" in output


@pytest.mark.parametrize(("name", "instance"), [("discovery", "registry"), ("discovery_async", "registry_async")])
def test_discovery_follows_an_instance_until_it_has_gone(start, name, instance, endpoint, until):
    finder, serving = start(name), start(instance)
    # Three watches: the instance's on its own key, and the finder's for its service view and for its events.
    until(lambda: watcher_count(endpoint) == 3)
    serving.terminate()
    output = serving.remaining_lines()
    assert (output[0], output[-1]) == ("registered as /go-core/services/billing/billing-1", "deregistered")
    assert finder.remaining_lines() == [
        "waiting for an instance",
        "a request would go to 10.0.0.5:8080",
        "Added billing-1 at 10.0.0.5:8080",
        "Removed billing-1 at 10.0.0.5:8080",
    ]


@sync_and_async("config")
def test_a_configuration_follows_its_file_and_etcd(start, name, etcd_client, tmp_path):
    def put(key, value):
        etcd_client.kv.put(f"/go-core/config/billing/{key}", value)

    def settings(host, port, end="False"):
        return f"Settings(host='{host}', port={port}, end={end})"

    example, file = start(name), tmp_path / "billing.yaml"
    assert example.next_line() == "started"
    assert not file.exists()
    put("port", "8081")
    assert example.next_line() == f"{settings('localhost', 8080)} is now {settings('localhost', 8081)}"
    file.write_text("host: here\nport: 80\n")
    assert example.next_line() == f"{settings('localhost', 8081)} is now {settings('here', 8081)}"
    put("port", "0")
    refused = example.next_line()
    assert refused.startswith("nothing changes: ")
    assert "port: must not be 0" in refused
    put("port", "8082")
    assert example.next_line() == f"{settings('here', 8081)} is now {settings('here', 8082)}"
    put("end", "true")
    assert example.next_line() == f"{settings('here', 8082)} is now {settings('here', 8082, 'True')}"
    assert example.remaining_lines() == []
