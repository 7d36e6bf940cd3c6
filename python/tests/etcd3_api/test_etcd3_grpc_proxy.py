"""Watches through etcd's gRPC proxy, for a user who may read only one key."""

import base64
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from gocore_etcd import Client, CompactedError, etcd3
from gocore_etcd.testing import Etcd
from gocore_etcd.testing._member import find_etcd
from support.helpers import enable_auth, post, reserved_port


@pytest.fixture
def proxy(tmp_path: Path) -> Iterator[str]:
    with Etcd() as etcd, reserved_port() as port:
        enable_auth(etcd.endpoint, "app", "secret", "/other/")
        token = post(etcd.endpoint, "/v3/auth/authenticate", name="root", password="secret")["token"]
        permission = {"permType": "READWRITE", "key": base64.b64encode(b"/flag").decode()}
        post(etcd.endpoint, "/v3/auth/role/grant", token, name="few", perm=permission)
        address = f"127.0.0.1:{port.getsockname()[1]}"
        flags = [f"--endpoints={etcd.endpoint}", f"--listen-addr={address}", f"--advertise-client-url={address}"]
        with subprocess.Popen([find_etcd(), "grpc-proxy", "start", *flags], cwd=tmp_path) as process:
            yield address
            process.kill()


@pytest.mark.parametrize("start_revision", [None, 1])
def test_etcd3_warns_where_a_lossless_watch_ends(
    proxy: str, start_revision: int | None, until: Callable[..., object], caplog: pytest.LogCaptureFixture
) -> None:
    with (
        Client(proxy, username="app", password="secret", dial_timeout=60) as client,
        etcd3.client(*proxy.split(":"), user="app", password="secret", timeout=60) as old,
    ):
        events, _ = old.watch("/flag", start_revision=start_revision)
        old.put("/flag", "on")
        assert next(events).value == b"on"
        until(lambda: caplog.text.count("proxy may skip changes") == 1)
        with pytest.raises(CompactedError):
            list(client.kv.watch("/flag", lossless=True))
