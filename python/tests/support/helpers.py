"""What the tests share: requests to etcd as an operator, a proxy, programs."""

import base64
import contextlib
import http.client
import itertools
import json
import os
import re
import socket
import subprocess
import sys
import textwrap
import threading
import time
from functools import partial
from pathlib import Path

import gocore_etcd

RUN_SLOW_TESTS = "GOCORE_ETCD_ALL" in os.environ
"""Whether to run the slow tests and cases that are left out by default."""


def without_version_warning(stderr):
    """Remove the warning about an old etcd. Whether it appears depends on the machine."""
    return re.sub(r"(?m)^.*this etcd .*; please update it.*\n", "", stderr)


def interrupt_points():
    """Return after how many bytecode instructions a test interrupts a call: by default 0, 3, 6 and so on."""
    return itertools.count(step=1 if RUN_SLOW_TESTS else 3)


def enable_auth(endpoint, user, password, prefix):
    """Enable authentication, with a user who may only read and write below the prefix."""
    auth = partial(post, endpoint)
    auth("/v3/auth/user/add", name="root", password=password)
    auth("/v3/auth/user/grant", user="root", role="root")
    auth("/v3/auth/user/add", name=user, password=password)
    auth("/v3/auth/role/add", name="few")
    keys = gocore_etcd.Range.prefix(prefix)
    first, end = (base64.b64encode(key).decode() for key in (keys.first, keys.end))
    auth("/v3/auth/role/grant", name="few", perm={"permType": "READWRITE", "key": first, "range_end": end})
    auth("/v3/auth/user/grant", user=user, role="few")
    auth("/v3/auth/enable")


def request_count(endpoint, method):
    """Return the number of requests of this method so far."""
    return _metric(endpoint, rf'grpc_server_started_total{{grpc_method="{method}",.*}}')


def watcher_count(endpoint):
    """Return the current number of watches."""
    return _metric(endpoint, "etcd_debugging_mvcc_watcher_total")


def _metric(endpoint, pattern):
    with contextlib.closing(http.client.HTTPConnection(endpoint)) as connection:
        connection.request("GET", "/metrics")
        metrics = connection.getresponse().read().decode()
    return int(re.search(rf"^{pattern} (\d+)", metrics, re.MULTILINE)[1])


def post(endpoint, path, token=None, **body):
    """Send a request to etcd's HTTP gateway, and return the answer."""
    with contextlib.closing(http.client.HTTPConnection(endpoint)) as connection:
        headers = {"Authorization": token} if token else {}
        connection.request("POST", path, json.dumps(body), headers)
        response = connection.getresponse()
        answer = response.read()
        assert response.status == 200, (path, answer)
        return json.loads(answer)


def reserved_port():
    """Bind a socket that never listens. A server can listen on its port, but no other program gets it by chance."""
    port = socket.socket()
    port.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    port.bind(("127.0.0.1", 0))
    return port


def doc_code_block(page, title):
    """Return the first code block of a section of a page below docs/."""
    return doc_code_blocks(page, title)[0]


def doc_code_blocks(page, title):
    """Return the code blocks of a section of a page below docs/."""
    pages = Path(__file__).parents[3] / "docs"
    section = re.split(r"^## ", (pages / page).read_text(), flags=re.MULTILINE)
    (found,) = (text for text in section if text.startswith(f"{title}\n"))
    return [block.split("\n", 1)[1] + "\n" for block in found.split("\n```")[1::2]]


class Proxy:
    """A proxy to etcd that can pause all traffic, and delays it by ``delay`` seconds."""

    def __init__(self, endpoint, delay=0):
        self._delay = delay
        self.answers = bytearray()
        """Everything that etcd has sent."""
        host, port = endpoint.removeprefix("http://").rsplit(":", 1)
        self._etcd_address = host, int(port)
        self._unpaused = threading.Event()
        self._unpaused.set()
        self._pause_at = None
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.endpoint = f"127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def pause(self):
        """Pause all traffic."""
        self._unpaused.clear()

    def pause_at(self, text):
        """Pause all traffic when these bytes arrive, before they are passed on."""
        self._pause_at = text

    def is_paused(self):
        return not self._unpaused.is_set()

    def resume(self):
        """Resume the traffic."""
        self._unpaused.set()

    def _accept(self):
        while True:
            client, _ = self._listener.accept()
            try:
                upstream = socket.create_connection(self._etcd_address)
            except OSError:  # etcd has ended while a client is still closing in the background
                client.close()
                continue
            for ends in ((client, upstream, bytearray()), (upstream, client, self.answers)):
                threading.Thread(target=self._pump, args=ends, daemon=True).start()

    def _pump(self, source, sink, recorded):
        with contextlib.suppress(OSError), source, sink:
            while data := source.recv(65536):
                if self._pause_at and self._pause_at in data:
                    self.pause()
                self._unpaused.wait()
                if self._delay:
                    time.sleep(self._delay)
                recorded += data
                sink.sendall(data)


class LocalCopy:
    """An application's copy of the watched keys, with the revision of the last change of each."""

    def __init__(self):
        self.keys = {}
        self.revision = 0
        self.snapshots = 0
        self.coalesced = False

    def update(self, update):
        match update:
            case gocore_etcd.Snapshot(revision, kvs):
                self.keys = {kv.key: kv.mod_revision for kv in kvs}
                self.revision = revision
                self.snapshots += 1
            case gocore_etcd.Changes(revision, changes, coalesced):
                assert revision > self.revision, "in order, and none twice"
                self.revision = revision
                self.coalesced |= coalesced
                for change in changes:
                    if isinstance(change, gocore_etcd.Put):
                        self.keys[change.key] = change.revision
                    else:
                        del self.keys[change.key]

    def assert_matches_etcd(self, client, prefix):
        listing = client.kv.list(gocore_etcd.Range.prefix(prefix))
        assert self.keys == {kv.key: kv.mod_revision for kv in listing.kvs}


class Script:
    """Runs separate programs that use the package."""

    def __init__(self, endpoint, prefix):
        self._args = [endpoint, prefix]

    def start(self, source, *python_flags, process_group=None):
        """Start a program. One that the test stops needs ``process_group=0``.

        In the group of the tests, it could get SIGHUP and SIGCONT when a command that ``gocore-etcd`` supervises exits.
        """
        head = "import sys\nENDPOINT, PREFIX = sys.argv[1:3]\n"
        command = [sys.executable, *python_flags, "-c", head + textwrap.dedent(source), *self._args]
        pipe = subprocess.PIPE
        return subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, process_group=process_group)

    def run(self, source, *python_flags, within=300):
        """Run a program until it ends. Return (exit code, stdout, stderr)."""
        with self.start(source, *python_flags) as process:
            try:
                out, err = process.communicate(timeout=within)
            except subprocess.TimeoutExpired:
                process.kill()
                raise
        return process.returncode, out, without_version_warning(err)
