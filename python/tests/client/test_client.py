"""Connecting, closing, and the end of a program."""

import dataclasses
import gc
import inspect
import json
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import certifi
import pytest

import gocore_etcd
from gocore_etcd import (
    Client,
    ClosedError,
    Descriptor,
    InvalidArgumentError,
    LossReason,
    RegistrationState,
    Resigned,
    TlsConfig,
    UnavailableError,
    aio,
)
from support.async_adapter import each_api
from support.helpers import reserved_port


def test_a_key_lies_below_the_prefix(client, prefix):
    assert client.prefix == prefix
    assert client.key("a/", "", "/b") == f"{prefix}/a/b"


def test_what_is_below_a_key_does_not_include_its_neighbours(client, run_with_aio_client, prefix):
    for name in ("user/1", "user/1/name", "user/1/a/b", "user/10", "user/10/name"):
        client.kv.put(f"{prefix}/{name}", "")
    below = client.below("user", "1")
    assert [kv.key.decode() for kv in client.kv.list(below).kvs] == [f"{prefix}/user/1/a/b", f"{prefix}/user/1/name"]
    assert client.below("user/1/") == below
    assert client.kv.list(client.below()).count == 5

    async def scenario(client):
        assert client.below("user", "1") == below

    run_with_aio_client(scenario)


def test_the_prefix_is_not_added_to_the_keys_of_kv(endpoint, client, prefix):
    with Client(endpoint, prefix=f"{prefix}/elsewhere") as elsewhere:
        elsewhere.kv.put(f"{prefix}/a", "v")
        assert elsewhere.kv.get(f"{prefix}/a").value == b"v"
    assert [kv.key.decode() for kv in client.kv.list(client.below()).kvs] == [f"{prefix}/a"]


def test_the_default_prefix_is_that_of_the_go_package(endpoint):
    with Client(endpoint) as client:
        assert client.prefix == "/go-core"


def test_all_invalid_settings_are_reported_at_once_by_name():
    with pytest.raises(InvalidArgumentError) as caught:
        Client([], prefix="\0", username="")
    assert all(name in str(caught.value) for name in ("endpoints:", "prefix:", "username:"))


WRONG_TYPES = {
    "endpoints": ([None, 5, b"127.0.0.1:1", {"127.0.0.1:1": 1}], "str or several of them"),
    "prefix": ([None, 5, b"/p"], "str"),
    "username": ([5, b"hush"], "str"),
    "password": ([5, b"hush", ["hush"]], "str"),
    "dial_timeout": (["5", True], "seconds or a timedelta"),
    "request_timeout": (["5", True], "seconds or a timedelta"),
    "auto_sync_interval": (["5", True], "seconds or a timedelta"),
    "lazy": ([None, "no", 1], "bool"),
    "cache_dir": ([5, b"/cache"], "str or os.PathLike[str]"),
    "password_file": ([5, b"hush"], "str or os.PathLike[str]"),
    "metric_labels": ([5, "a=b", [("a", "b")]], "a mapping of str to str"),
    "tls": ([True, "hush.pem", {"ca": "hush"}], "a TlsConfig"),
    "tls.ca": ([5, bytearray(b"hush")], "PEM as bytes or str, or the path of a file"),
    "tls.cert": ([5, bytearray(b"hush")], "PEM as bytes or str, or the path of a file"),
    "tls.key": ([5, bytearray(b"hush")], "PEM as bytes or str, or the path of a file"),
    "tls.server_name": ([5, b"hush"], "str"),
}


@pytest.mark.parametrize("name", WRONG_TYPES)
@pytest.mark.parametrize("client", [Client, aio.Client])
def test_a_setting_of_a_wrong_type_is_refused_with_its_name_and_the_right_type(client, name):
    values, expected_type = WRONG_TYPES[name]
    for value in values:
        setting, _, part = name.partition(".")
        arguments = {"endpoints": "127.0.0.1:1", setting: TlsConfig(**{part: value}) if part else value}
        with pytest.raises(TypeError) as caught:
            client(**arguments)
        assert str(caught.value) == f"{name} must be {expected_type}, not {type(value).__name__}"


def test_every_setting_is_tried_with_a_wrong_type():
    settings = set(inspect.signature(Client).parameters)
    parts = {f"tls.{field.name}" for field in dataclasses.fields(TlsConfig)}
    assert settings | parts == set(WRONG_TYPES)


def test_an_invalid_endpoint_or_string_is_named():
    with pytest.raises(TypeError, match=r"endpoints\[1\] must be str, not int"):
        Client(("127.0.0.1:1", 2))
    for name in ("prefix", "username", "password"):
        with pytest.raises(InvalidArgumentError, match=f"{name}: is not UTF-8") as caught:
            Client("127.0.0.1:1", **{name: "hush\ud800"})
        assert "hush" not in str(caught.value)
    with pytest.raises(InvalidArgumentError, match="user name and password are settings of their own") as caught:
        Client("http://me:hush@127.0.0.1:1")
    assert "hush" not in str(caught.value)


@pytest.mark.parametrize("name", ["dial_timeout", "request_timeout", "auto_sync_interval"])
@pytest.mark.parametrize("value", [0, -1, float("nan"), float("inf")])
def test_an_invalid_duration_is_refused(name, value):
    with pytest.raises(InvalidArgumentError, match=name):
        Client("127.0.0.1:1", **{name: value})


def test_connecting_to_a_closed_port_is_an_unavailable_error():
    with reserved_port() as port, pytest.raises(UnavailableError, match=r"client\.connect") as caught:
        Client(f"127.0.0.1:{port.getsockname()[1]}", dial_timeout=0.5)
    assert isinstance(caught.value, ConnectionError)
    assert caught.value.retryable
    assert not caught.value.maybe_applied


def test_a_certificate_is_read_before_anything_is_sent(tmp_path):
    for ca in (b"garbage", tmp_path / "missing.pem"):
        with pytest.raises(InvalidArgumentError, match="ca"):
            Client("https://127.0.0.1:1", tls=TlsConfig(ca=ca))


def test_secrets_are_not_shown():
    assert "hush" not in repr(TlsConfig(ca="hush", cert="hush", key=b"hush"))
    # An asyncio client does not connect before it is awaited.
    client = aio.Client("127.0.0.1:1", username="u", password="hush")
    assert "hush" not in repr(client) + repr(vars(client))
    client = aio.Client("http://me:hush@127.0.0.1:1")
    assert "hush" not in repr(client) + repr(vars(client))
    assert "127.0.0.1:1" in repr(client)


@each_api
def test_closing_a_client_ends_its_resources_and_every_later_call_fails(api, endpoint, prefix, other_client):
    instance = Descriptor("shop", "1", "h:1")
    with api.Client(endpoint, prefix=prefix) as client:
        kv, source = client.kv, client.config_source("app")
        owned = client.lock("k"), client.campaign("k", "me"), client.lease(60)
        registration, candidacy = client.register(instance), client.candidacy("other", "me")
        watches = kv.watch("/k"), client.observe("k"), client.watch_service("shop"), source.watch()
        view = client.service_view("shop")
        view.wait_synced(1, timeout=60)
    assert [each.loss_reason for each in owned] == [LossReason.CLOSED] * 3
    assert registration.state is RegistrationState.DEREGISTERED
    assert list(candidacy)[-1:] in ([Resigned()], [])
    assert view.instances() == [instance], "a program may still need them"
    other_client.lock("k", timeout=60).unlock()
    for key in ("k", "other"):
        other_client.campaign(key, "other", timeout=60).resign()
    assert other_client.discover("shop") == []
    for call in (
        lambda: kv.get("/k"),
        lambda: kv.watch("/k"),
        lambda: client.lock("k"),
        lambda: client.candidacy("k", "me"),
        lambda: registration.update(address="late"),
        lambda: view.wait_synced(1),
        source.load,
        # Twice, because each iteration must raise the error.
        *(partial(list, each) for each in watches * 2),
    ):
        with pytest.raises(ClosedError):
            call()
    client.close()
    assert "closed" in repr(client)


def test_closing_ends_the_calls_of_other_threads(endpoint, client, prefix, lock_queue, until):
    held = client.lock("busy", ttl=10)
    failures = []

    def wait(waiting):
        try:
            waiting.lock("busy", ttl=10)
        except ClosedError as error:
            failures.append(error)

    with Client(endpoint, prefix=prefix) as waiting:
        thread = threading.Thread(target=wait, args=[waiting])
        thread.start()
        until(lambda: len(lock_queue("busy")) == 2)
    thread.join(60)
    assert len(failures) == 1
    assert until(lambda: len(lock_queue("busy")) == 1)
    held.unlock()


def test_an_unclosed_client_causes_a_warning_and_is_closed(endpoint, prefix, other_client, until):
    client = Client(endpoint, prefix=prefix)
    client.register(gocore_etcd.Descriptor("unclosed", "1", "10.0.0.1:80"), ttl=600)
    with pytest.warns(ResourceWarning, match=r"^unclosed <gocore_etcd\.Client .* open>$"):
        del client
        gc.collect()
    until(lambda: not other_client.discover("unclosed"))


def test_an_operation_without_references_is_cancelled(client, other_client, lock_queue, until):
    # As if a signal had interrupted the caller before it could store the operation.
    with other_client.lock("k", ttl=30):
        ttl_ns, unused_waiter_id = 30 * 10**9, 10**9
        operation = gocore_etcd._native.lock_acquire(client._handle, None, "k", ttl_ns, shared=False, limit=None)
        gocore_etcd._internal.waiting.dispatch.process_state().queue.post(operation, unused_waiter_id)
        del operation
        until(lambda: len(lock_queue("k")) == 1)
        time.sleep(0.2)
        assert len(lock_queue("k")) == 1


def test_a_client_reports_its_status_and_its_metrics(endpoint, prefix):
    with gocore_etcd.Client(endpoint, prefix=prefix) as client, client.lock("jobs") as lock:
        status = client.status()
        assert status["connected"]
        assert [(held["key"], held["state"]) for held in status["locks"]] == [(lock.key, "held")]
        assert json.loads(json.dumps(status)) == status
        assert 'gocore_etcd_held{kind="lock"} 1\n' in client.metrics()


def test_reading_the_authorities_of_the_system_delays_no_other_client(client, tmp_path, monkeypatch):
    os.mkfifo(store := tmp_path / "authorities.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(store))
    monkeypatch.delenv("SSL_CERT_DIR", raising=False)
    with ThreadPoolExecutor(1) as pool:
        connecting = pool.submit(Client, "https://127.0.0.1:1", lazy=True)
        # This returns when the library has opened the file. It gets the certificates only once.
        with store.open("w") as file:
            assert client.kv.get(client.key("nothing"), timeout=60) is None
            file.write(Path(certifi.where()).read_text())
        connecting.result(timeout=60).close()
