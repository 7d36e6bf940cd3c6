"""The library really produces each message that docs/troubleshooting.md and docs/reference/rare-problems.md quote.

Each entry of these pages has one test, which is named after its heading.
"""

import asyncio
import re
import shutil
import subprocess
from contextlib import closing, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import pytest

from gocore_etcd import Client, Descriptor, EtcdError, FileSource, TlsConfig, config
from gocore_etcd.testing import Etcd
from gocore_etcd.testing._member import Member, find_etcd
from support.helpers import enable_auth, post, reserved_port

PAGES = [Path(__file__).parents[3] / "docs" / page for page in ("troubleshooting.md", "reference/rare-problems.md")]
SHORT_TIMEOUT = 0.2
"""The timeout of a call that can never succeed, in seconds."""

needs_openssl = pytest.mark.skipif(not shutil.which("openssl"), reason="needs openssl")


@dataclass
class Billing:
    port: int = 8080


def quotes_by_test():
    """Return the lines of the pages' code blocks, by the name of the test that must produce them."""
    quotes, name, is_in_block = {}, None, False
    for line in "".join(page.read_text(encoding="utf-8") for page in PAGES).splitlines():
        if line.lstrip().startswith("```"):
            is_in_block = not is_in_block
        elif is_in_block and line:
            quotes.setdefault(name, []).append(line)
        elif line.startswith("#"):
            name = "_".join(["test", *re.findall(r"\w+", line.lower())])
    return quotes


def matches(quote, message):
    """Return whether the quote is the whole message. An ellipsis stands for any text."""
    return re.fullmatch(".*".join(map(re.escape, quote.split("…"))), message) is not None


@pytest.fixture
def expect_quotes(request, caplog, until):
    """Wait until each quote of the test's entry was logged, was raised by ``call``, or is among ``printed``.

    The call is repeated, because on a busy machine it can time out before it has met the quoted failure.
    """
    missing = quotes_by_test()[request.node.name]

    def expect_quotes(call=lambda: None, printed=()):
        seen = set(printed)

        def has_seen_all():
            try:
                call()
            except EtcdError as error:
                seen.add(str(error))
            seen.update(caplog.messages)
            missing[:] = [quote for quote in missing if not any(matches(quote, message) for message in seen)]
            return not missing

        try:
            until(has_seen_all, "each quoted message")
        except AssertionError as error:
            error.add_note(f"the page quotes {missing}, but the library said {sorted(seen)}")
            raise

    yield expect_quotes
    assert not missing, "the test has not produced these quotes"


@pytest.fixture(scope="module")
def endpoint_with_auth():
    with Etcd() as etcd:
        enable_auth(etcd.endpoint, "app", "secret", "/go-core/locks/")
        yield etcd.endpoint


@pytest.fixture
def billing_manager(client):
    return partial(config.Manager, "billing", Billing(), source=client.config_source("billing"))


def self_signed_certificate(folder, name):
    """Return the files of a new certificate and of its key."""
    cert, key, settings = (folder / f"{name}.{ending}" for ending in ("pem", "key", "cnf"))
    settings.write_text("[req]\ndistinguished_name=dn\nx509_extensions=v3\n[dn]\n[v3]\nsubjectAltName=IP:127.0.0.1\n")
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}"]
    subprocess.run([*command, "-config", settings, "-out", cert, "-keyout", key], check=True, capture_output=True)
    return cert, key


def test_each_quote_has_a_producer(request):
    producers = {name for name in globals() if name.startswith("test_")} - {request.node.name}
    assert set(quotes_by_test()) == producers


def test_the_client_cannot_connect(expect_quotes):
    with reserved_port() as port:
        expect_quotes(lambda: Client(f"127.0.0.1:{port.getsockname()[1]}", dial_timeout=SHORT_TIMEOUT))


@contextmanager
def tls_endpoint(cert, key, more_flags):
    """Run an etcd with this certificate, and yield its URL."""
    with closing(Member("tls")) as member:
        url = f"https://{member.endpoint}"
        flags = {"listen-client-urls": url, "advertise-client-urls": url, "cert-file": cert, "key-file": key}
        member.configure(find_etcd(), flags | more_flags | {"initial-cluster": member.peer})
        member.launch()
        yield url


@needs_openssl
def test_the_tls_handshake_fails(tmp_path, expect_quotes):
    other_ca, _ = self_signed_certificate(tmp_path, "other")
    with tls_endpoint(*self_signed_certificate(tmp_path, "etcd"), {}) as url:
        expect_quotes(lambda: Client(url, tls=TlsConfig(ca=other_ca)))


@needs_openssl
def test_the_client_certificate_is_refused(tmp_path, expect_quotes):
    cert, key = self_signed_certificate(tmp_path, "etcd")
    with tls_endpoint(cert, key, {"client-cert-auth": "true", "trusted-ca-file": cert}) as url:
        expect_quotes(lambda: Client(url, tls=TlsConfig(ca=cert)))


def test_authentication_fails(endpoint_with_auth, expect_quotes):
    expect_quotes(lambda: Client(endpoint_with_auth, username="app", password="wrong"))


def test_permission_is_denied(endpoint_with_auth, expect_quotes):
    with Client(endpoint_with_auth, username="app", password="secret", lazy=True) as client:
        expect_quotes(lambda: client.lock("cleanup"))


def test_a_request_times_out(etcd, client, expect_quotes):
    def put_while_frozen():
        client.kv.put("/a", "1")
        etcd.freeze()
        try:
            client.kv.put("/a", "2", timeout=SHORT_TIMEOUT)
        finally:
            etcd.resume()

    expect_quotes(put_while_frozen)


def test_the_database_is_full(endpoint, client, expect_quotes):
    member = post(endpoint, "/v3/maintenance/status")["header"]["member_id"]
    alarm = partial(post, endpoint, "/v3/maintenance/alarm", memberID=member, alarm="NOSPACE")
    alarm(action="ACTIVATE")
    try:
        expect_quotes(lambda: client.kv.put("/a", "1"))
    finally:
        alarm(action="DEACTIVATE")


def test_my_lock_is_not_released(client, other_client, expect_quotes):
    with other_client.lock("cleanup", ttl=300):
        expect_quotes(lambda: client.lock("cleanup", timeout=SHORT_TIMEOUT))


def test_my_python_program_has_dropped_a_lock(client, expect_quotes):
    assert client.try_lock("cleanup")
    expect_quotes(lambda: client.try_lock("cleanup"))


def test_my_lock_is_lost(etcd, client, expect_quotes):
    def put_after_an_outage():
        with client.lock("cleanup", ttl=2) as lock:
            etcd.freeze()
            lock.wait_lost()
            etcd.resume()
            lock.put("/a", "1")

    expect_quotes(put_after_an_outage)


def test_my_instance_is_missing(client, expect_quotes):
    def call():
        with view.call():
            pass

    client.register(Descriptor("api", "api-1", "10.0.0.5:80"), check=lambda: None, check_interval=300)
    with client.service_view("api") as view:
        view.wait_synced()
        expect_quotes(call)


def test_only_one_replica_is_listed(client, other_client, expect_quotes):
    client.register(Descriptor("api", "api-1", "10.0.0.5:80"), ttl=300)
    other_client.register(Descriptor("api", "api-1", "10.0.0.6:80"), ttl=300)
    expect_quotes()


def test_my_setting_is_not_applied(billing_manager, expect_quotes):
    manager = billing_manager(overrides={"port": 1})
    manager.read()
    manager.set("port", 9090)
    manager.set("prot", 9090)
    expect_quotes()


def test_my_change_is_refused(client, billing_manager, expect_quotes):
    def validate(settings):
        if settings.port == 0:
            raise ValueError("port: must not be 0")

    manager = billing_manager(validate=validate)
    manager.start_watch()
    client.config_source("billing").save({"port": 0})
    expect_quotes()
    manager.stop_watch()


def test_my_environment_variable_is_ignored(billing_manager, monkeypatch, expect_quotes):
    monkeypatch.setenv("BILLING_PROT", "9090")
    billing_manager(environment=True).read()
    expect_quotes()


def test_my_secret_is_not_read(tmp_path, expect_quotes):
    (tmp_path / "db_pasword").write_text("hush")
    config.Manager("billing", {"db": {"password": ""}}, overlays=[FileSource.secrets(tmp_path)]).read()
    expect_quotes()


def test_my_callback_is_not_called(client, expect_quotes):
    subscription = client.kv.watch("/a", lambda _: 1 / 0)
    expect_quotes()
    subscription.cancel_wait()


def test_a_call_fails_in_asyncio_or_a_notebook(client, expect_quotes):
    async def get():
        client.kv.get("/a")

    expect_quotes(lambda: asyncio.run(get()))


def test_a_call_fails_after_a_fork(script, expect_quotes):
    code, out, err = script.run("""
        import os
        from gocore_etcd import Client, WrongContextError

        with Client(ENDPOINT) as client:
            if os.fork() == 0:
                try:
                    client.kv.get("/a")
                except WrongContextError as error:
                    print(error, flush=True)
                os._exit(0)
            os.wait()
    """)
    assert code == 0, err
    expect_quotes(printed=out.splitlines())
