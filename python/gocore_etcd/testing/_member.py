"""One member of an etcd for tests."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import _supervisor as supervisor

if TYPE_CHECKING:
    from collections.abc import Mapping

START_TIMEOUT = 60.0
"""How long etcd may take to start on a busy machine, in seconds."""
REQUEST_TIMEOUT = 10.0
ETCD_NOT_FOUND_MESSAGE = (
    "there is no etcd on the PATH: install one, from https://github.com/etcd-io/etcd/releases or with "
    "`apt-get install etcd-server`, or set $ETCD_BIN to the path of one"
)


class RequestFailedError(RuntimeError):
    """Etcd has refused a request, or has not answered it."""


def find_etcd() -> str:
    """Return the path of the etcd to run."""
    given = os.environ.get("ETCD_BIN")
    found = shutil.which(given or "etcd")
    if found is None:
        raise RuntimeError(f"$ETCD_BIN: {given} is not an executable" if given else ETCD_NOT_FOUND_MESSAGE)
    return str(Path(found).absolute())


class Port:
    """A free port of the loopback interface."""

    def __init__(self) -> None:
        self._socket = socket.socket()
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._socket.bind(("127.0.0.1", 0))
        self.address = "{}:{}".format(*self._socket.getsockname())
        # On Linux, etcd can listen on the port while this socket is bound to it, and no other program gets the port.
        if sys.platform != "linux":
            self.close()

    def close(self) -> None:
        """Release the port."""
        self._socket.close()


class Member:
    """One member of an :class:`Etcd`. It can be stopped and frozen without the others."""

    def __init__(self, name: str) -> None:
        self.name = name
        self._client_port, self._peer_port = Port(), Port()
        self._directory = Path(tempfile.mkdtemp(prefix="gocore-etcd-test-"))
        self._command: list[str] = []
        self._process: subprocess.Popen[bytes] | None = None
        self._is_frozen = False

    @property
    def endpoint(self) -> str:
        """The address for clients, ``host:port``."""
        return self._client_port.address

    @property
    def peer(self) -> str:
        """The name and address for the other members, as ``--initial-cluster`` has them."""
        return f"{self.name}=http://{self._peer_port.address}"

    def configure(self, etcd: str, flags: Mapping[str, str]) -> None:
        """Set the program and the flags that all members share."""
        client, peer = f"http://{self.endpoint}", f"http://{self._peer_port.address}"
        member_flags = {
            "name": self.name,
            "data-dir": str(self._directory / "data"),
            "listen-client-urls": client,
            "advertise-client-urls": client,
            "listen-peer-urls": peer,
            "initial-advertise-peer-urls": peer,
            "log-level": "error",
        }
        self._command = [etcd, *(f"--{name}={value}" for name, value in {**member_flags, **flags}.items())]

    def is_running(self) -> bool:
        """Return whether it runs and is not frozen."""
        return self._process is not None and self._process.poll() is None and not self._is_frozen

    def launch(self) -> bool:
        """Start it if it is stopped, and resume it if it is frozen. Return False if it was running already."""
        if self.is_running():
            return False
        self.resume()
        if self.is_running():
            return True
        self.stop()
        # etcd also reads its settings from ETCD_* variables.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("ETCD_")}
        # The data need not survive a power failure. Versions that do not know this setting ignore the variable.
        environment["ETCD_UNSAFE_NO_FSYNC"] = "true"
        program = [sys.executable, "-I", "-S", supervisor.__file__, str(os.getpid()), str(self._directory)]
        with self._log.open("wb") as log:
            self._process = subprocess.Popen(  # noqa: S603
                program + self._command,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                bufsize=0,
                env=environment,
                start_new_session=True,  # Ctrl-C stops the tests, whose teardown still needs etcd
            )
        return True

    def wait_healthy(self) -> None:
        """Wait until it answers and the cluster has a leader."""
        end = time.monotonic() + START_TIMEOUT
        while True:
            with contextlib.suppress(RequestFailedError):
                self.request("GET", "/health")
                return
            if not self.is_running():
                raise RuntimeError(f"etcd has exited: {self._error_output()}")
            if time.monotonic() > end:
                raise RuntimeError(f"etcd does not answer within {START_TIMEOUT:.0f} s: {self._error_output()}")
            time.sleep(0.01)

    def freeze(self) -> None:
        """Stop its process as SIGSTOP does. Its connections stay open, and nothing answers."""
        if self.is_running():
            self._send_command(supervisor.FREEZE)
            self._is_frozen = bool(self._process and self._process.stdout and self._process.stdout.readline())

    def resume(self) -> None:
        """Resume it after :meth:`freeze`."""
        if self._is_frozen:
            self._is_frozen = False
            self._send_command(supervisor.RESUME)

    def stop(self) -> None:
        """Kill it. Its data stays."""
        if self._process is None:
            return
        self._send_command(supervisor.KILL)
        self._process.communicate()
        self._process, self._is_frozen = None, False

    def wipe(self) -> None:
        """Kill it, and remove its data."""
        self.stop()
        shutil.rmtree(self._directory / "data", ignore_errors=True)

    def close(self) -> None:
        """Stop it permanently."""
        self.stop()
        shutil.rmtree(self._directory, ignore_errors=True)
        self._client_port.close()
        self._peer_port.close()

    def request(self, method: str, path: str, body: Mapping[str, object] | None = None) -> Any:
        """Send a request to etcd's HTTP gateway, and return the answer."""
        connection = http.client.HTTPConnection(self.endpoint, timeout=REQUEST_TIMEOUT)
        with contextlib.closing(connection):
            try:
                connection.request(method, path, None if body is None else json.dumps(body))
                response = connection.getresponse()
                answer = json.loads(response.read())
            except (OSError, http.client.HTTPException, ValueError) as error:
                raise RequestFailedError(f"etcd at {self.endpoint} does not answer: {error!r}") from error
        if response.status != http.HTTPStatus.OK:
            raise RequestFailedError(f"etcd has refused {path}: {answer.get('message', answer)}")
        return answer

    def _send_command(self, command: bytes) -> None:
        if self._process and self._process.stdin:
            with contextlib.suppress(BrokenPipeError):  # it has already exited
                self._process.stdin.write(command)

    @property
    def _log(self) -> Path:
        return self._directory / "log"

    def _error_output(self) -> str:
        lines = self._log.read_text(errors="replace").strip().splitlines()
        try:
            record = json.loads(lines[-1])
            return f"{record['msg']}: {record['error']}"
        except (ValueError, LookupError, TypeError):  # not a record of the log: a message about flags, or a panic
            return "\n".join([line for line in lines if line[0:1] != "{"][:5]) or "it has written no message"

    def __repr__(self) -> str:
        state = "runs" if self.is_running() else "is frozen" if self._is_frozen else "is stopped"
        return f"<etcd {self.name} at {self.endpoint} {state}>"
