"""What ``gocore_etcd.etcd3`` does beyond python-etcd3 0.12, or differently. ``tour.py`` has what is the same."""

import asyncio
import gc
import os
import pickle
import queue
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from gocore_etcd import Client, TlsConfig, etcd3
from gocore_etcd.etcd3 import _protobuf, _stream, etcdrpc, exceptions
from gocore_etcd.testing import Etcd
from support.helpers import Proxy, enable_auth, post, request_count, reserved_port, watcher_count


def connect(endpoint, **options):
    return etcd3.client(*endpoint.split(":"), **options)


@pytest.fixture
def etcd():
    """A new etcd for each test: the tests count its watches, leases and requests, or change its members and users."""
    with Etcd() as etcd:
        yield etcd


@pytest.fixture
def old(endpoint):
    with connect(endpoint, timeout=60) as old:
        yield old


def test_reads_take_limits_and_revisions(old):
    a, b, _, again = (old.put(key, key).header.revision for key in ("/a", "/b", "/c", "/a"))

    def keys(**options):
        return b"".join(value for value, _ in old.get_prefix("/", **options))

    assert keys(limit=2, sort_target="mod", sort_order="descend") == b"/a/c"
    assert (keys(revision=b), keys(limit=0, revision=None)) == (b"/a/b", b"/a/b/c")
    assert old.get_prefix_response("/", revision=b).header.revision == again, "a header has etcd's newest revision"
    assert (keys(min_mod_revision=again), keys(max_mod_revision=b)) == (b"/a", b"/b")
    assert (keys(min_create_revision=b), keys(max_create_revision=a)) == (b"/b/c", b"/a")
    counted, page = old.get_prefix_response("/", count_only=True), old.get_prefix_response("/", limit=1)
    assert (counted.count, counted.kvs, page.count, page.more) == (3, [], 3, True)
    assert old.get("/a", min_mod_revision=again + 1) == (None, None)


def test_an_empty_prefix_deletes_nothing(old):
    old.put("/k", "v")
    with pytest.raises(exceptions.RpcError, match="prefix must not be empty"):
        old.delete_prefix("")
    assert old.get("/k")[0] == b"v"


def test_a_watch_has_every_change_across_a_restart_and_for_a_slow_consumer(etcd, old):
    events, cancel = old.watch_prefix("/k/")
    for number in range(50):
        old.transaction([], [old.transactions.put(f"/k/{key}", str(number)) for key in range(100)])
    etcd.restart()
    old.get("/k/0")  # A write could still be sent on the dead connection.
    old.delete("/k/0")
    time.sleep(1)  # then a consumer counts as slow
    for number in range(5000):
        assert int(next(events).value) == number // 100
    assert isinstance(next(events), etcd3.events.DeleteEvent)
    cancel()
    assert list(events) == []


def test_a_filter_leaves_out_events(old):
    filters = etcdrpc.WatchCreateRequest
    puts, _ = old.watch("/k", filters=[filters.FilterType.Value("NODELETE")])
    deletes, _ = old.watch("/k", filters=[filters.NOPUT])
    old.put("/k", "1")
    old.delete("/k")
    revision = old.put("/k", "2").header.revision
    assert (next(puts).value, next(puts).value, next(deletes).mod_revision) == (b"1", b"2", revision - 1)


@pytest.mark.parametrize("end", ["cancel", "close"])
def test_another_thread_ends_the_wait_for_an_event(old, end):
    events, cancel = old.watch("/k")
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(list, events)
        old.get("/k")
        {"cancel": cancel, "close": old.close}[end]()
        assert waiting.result(60) == []


def test_a_callback_may_raise_call_the_client_and_cancel_its_watch(old, until, caplog):
    seen = queue.Queue()

    def callback(response):
        value, _ = old.get(response.events[0].key)
        if value == b"last":
            old.cancel_watch(watch_id)
        seen.put(value)
        raise KeyError(value)

    watch_id = old.add_watch_prefix_callback("/k", callback)
    for value in (b"first", b"last"):
        old.put("/k/1", value)
        assert seen.get(timeout=60) == value
    until(lambda: not any(thread.name.startswith("etcd3-watch") for thread in threading.enumerate()))
    assert caplog.text.count("the callback of a watch raised") == 2


def test_neither_a_request_nor_an_event_does_work_in_python_for_each_watch(old, monkeypatch):
    events, looks = queue.SimpleQueue(), []
    for number in range(50):
        old.add_watch_callback(f"/many/{number}", events.put)
    old.put("/many/7", "first")
    events.get(timeout=60)
    read_ahead = _stream.Stream.read_ahead
    monkeypatch.setattr(_stream.Stream, "read_ahead", lambda *given: looks.append(0) or read_ahead(*given))
    monkeypatch.setattr(Client, "status", None)
    for _ in range(20):
        old.put("/many/7", "again")
        events.get(timeout=60)
    assert len(looks) < 20 * 25


def test_a_new_callback_is_not_overtaken_if_writes_are_faster_than_its_watch(endpoint, old):
    # With a single host, watches would also use the member's own address.
    hosts = ",".join(Proxy(endpoint, delay=0.1).endpoint for _ in range(2))
    seen = queue.Queue()
    with etcd3.client(*f"ipv4:{hosts}".rsplit(":", 1), timeout=60) as distant:
        for key in ("/old", "/new"):
            distant.add_watch_callback(key, lambda response: seen.put(response.events[0].key))
            old.put(key, "v")
            old.put("/old", "v")
            assert [seen.get(timeout=60) for _ in range(2)] == [key.encode(), b"/old"]


def test_with_waits_for_the_lock_and_renews_it(endpoint, old, until):
    lock, holder = old.lock("k", ttl=3), old.lock(b"k", ttl=600)

    def hold():
        with lock:
            assert lock.is_acquired()
            longer = old.lease(4)
            until(lambda: longer.remaining_ttl == -1)
            return lock.is_acquired()

    assert holder.acquire()
    with ThreadPoolExecutor() as pool:
        holding = pool.submit(hold)
        until(lambda: watcher_count(endpoint) == 1)
        assert holder.release()
        assert holding.result(100)
    assert old.get("/locks/k") == (None, None)


def test_a_lock_from_acquire_ends_with_its_ttl_and_a_failed_attempt_leaves_no_lease(old, other_client):
    first, second = old.lock("k", ttl=3), old.lock("k", ttl=600)
    assert first.acquire()
    assert second.acquire(None)
    leases = set(other_client.leases.list())
    assert not first.acquire(0.05)
    assert set(other_client.leases.list()) <= leases
    assert (first.is_acquired(), first.release(), second.release()) == (False, False, True)


def test_a_lock_whose_response_is_lost_is_not_left_behind(old, monkeypatch):
    transaction = old.transaction

    def lose_response(*args):
        transaction(*args)
        raise exceptions.ConnectionTimeoutError

    monkeypatch.setattr(old, "transaction", lose_response)
    with pytest.raises(exceptions.ConnectionTimeoutError):
        old.lock("k").acquire()
    assert old.get("/locks/k") == (None, None)


def test_a_block_releases_the_lock_that_it_has_acquired_again(old):
    with old.lock("k") as lock:
        assert lock.release()
        assert lock.acquire(0)
    assert not lock.is_acquired()


def test_the_end_of_a_block_reports_the_new_owner_after_an_outage_and_leaves_its_key(endpoint, old):
    proxy, new_owner = Proxy(endpoint), old.lock("k", ttl=600)
    with connect(proxy.endpoint, timeout=60) as cut_off:
        lock = cut_off.lock("k", ttl=3).__enter__()
        proxy.pause()
        assert new_owner.acquire(60)
        proxy.resume()
        assert not lock.is_acquired()
        with pytest.raises(exceptions.Etcd3Exception, match="'k' was lost inside its block"):
            lock.__exit__(None, None, None)
    assert new_owner.is_acquired()


@pytest.mark.parametrize("case", ["no other owner", "released before", "the block has raised"])
def test_the_end_of_a_block_is_quiet_after_a_loss(old, until, case):
    lock = old.lock("k", ttl=3).__enter__()
    if case == "released before":
        assert lock.release()
    old.revoke_lease(lock.lease.id)
    until(lock.lease.was_lost)
    if case != "no other owner":
        assert old.lock("k").acquire()
    assert not lock.__exit__(KeyError if case == "the block has raised" else None, None, None)


def test_an_uncontended_block_costs_three_writes(endpoint, old):
    with old.lock("k"):
        pass
    assert [request_count(endpoint, method) for method in ("LeaseGrant", "Txn", "LeaseRevoke")] == [1, 1, 1]


def test_calls_work_inside_an_event_loop(endpoint):
    async def main():
        loop = asyncio.get_running_loop()
        with connect(endpoint) as old, old.lock("k"):
            events, _ = old.watch("/k")
            old.put("/k", "v")
            with pytest.raises(exceptions.RpcError):
                old.put("/k", "v", lease=404)
            assert asyncio.get_running_loop() is loop
            await asyncio.sleep(0)
            return next(events).value

    assert asyncio.run(main()) == b"v"


def test_a_forked_child_uses_the_client_and_leaves_the_lock_to_its_parent(script):
    code, out, err = script.run("""
import os
from gocore_etcd import etcd3
etcd = etcd3.client(*ENDPOINT.split(":"))
events, cancel = etcd.watch("/k")
with etcd.lock("k") as lock:
    if os.fork() == 0:
        own, _ = etcd.watch("/k")
        etcd.put("/k", "child")
        print(next(own).value, etcd.lock("k").acquire(0), flush=True)
        sys.exit()
    print(os.wait()[1], next(events).value, lock.is_acquired())
print([name for name in sys.modules if name.startswith(("grpc", "google"))])
""")
    assert (code, out) == (0, "b'child' False\n0 b'child' True\n[]\n"), err


def test_a_client_that_is_dropped_lives_as_long_as_its_watch_and_gives_no_warning(endpoint, old):
    events, _ = connect(endpoint).watch("/k")
    gc.collect()
    old.put("/k", "v")
    assert next(events).value == b"v"
    del events, _
    gc.collect()


def test_calls_watches_and_locks_survive_a_member(etcd_cluster):
    endpoints = [etcd3.Endpoint(*each.split(":"), secure=False) for each in etcd_cluster.endpoints]
    with etcd3.MultiEndpointEtcd3Client(endpoints, timeout=60) as old, old.lock("k") as lock:
        events, _ = old.watch("/k")
        for member in etcd_cluster.endpoints:
            etcd_cluster.stop(member)
            assert lock.is_acquired()
            with connect(etcd_cluster.leader(), timeout=60) as writer:
                writer.put("/k", member)
            assert next(events).value == member.encode()
            etcd_cluster.start(member)


def test_the_watches_of_one_host_continue_at_another_member_or_warn(etcd_cluster, until, caplog):
    given, *others = etcd_cluster.endpoints
    with connect(given, timeout=3) as old, connect(others[0], timeout=60) as writer:
        until(lambda: writer.get("/k"))
        (events, _), responses = old.watch("/k"), queue.Queue()
        old.add_watch_callback("/k", responses.put)
        etcd_cluster.stop(given)
        etcd_cluster.leader()
        writer.put("/k", "v")
        assert (events.next(60).value, responses.get(timeout=60).events[0].value) == (b"v", b"v")
        with ThreadPoolExecutor() as pool:
            for call in [pool.submit(each) for each in (old.status, old.hash, old.defragment)]:
                assert isinstance(call.exception(), exceptions.ConnectionFailedError)
        assert (old.get("/k")[0], "no member" in caplog.text) == (b"v", False)
        etcd_cluster.stop(*others)
        until(lambda: "no member of etcd can be reached" in caplog.text)
        etcd_cluster.start(*etcd_cluster.endpoints)


def test_the_first_call_of_a_callback_follows_its_watch_to_another_member(etcd_cluster, until):
    given, other, _ = etcd_cluster.endpoints
    values = queue.Queue()

    # A watch that starts late may choose another member. It would then not notice that the given one stops.
    def watch_at_the_given_member():
        until(lambda: watcher_count(given) == 0)
        old = connect(given, timeout=3)
        old.get("/k")
        old.add_watch_callback("/k", lambda _: values.put(old.get("/k")[0]))
        if watcher_count(given) == 1:
            return old
        old.close()
        return None

    with until(watch_at_the_given_member), connect(other, timeout=60) as writer:
        etcd_cluster.stop(given)
        try:
            etcd_cluster.leader()
            writer.put("/k", "v")
            assert values.get(timeout=20) == b"v"
        finally:
            etcd_cluster.start(given)


def test_a_call_follows_the_watches_to_members_that_have_no_leader_yet(etcd_cluster, until, caplog):
    given, other, _ = etcd_cluster.endpoints
    with connect(given, timeout=60) as old, ThreadPoolExecutor() as pool:
        old.put("/k", "v")
        old.add_watch_callback("/k", print)
        etcd_cluster.stop(given, other)
        try:
            until(lambda: "no member of etcd can be reached" in caplog.text)
            call = pool.submit(old.get, "/k")
            etcd_cluster.start(other)
            assert call.result()[0] == b"v"
        finally:
            etcd_cluster.start(given, other)


@pytest.mark.skipif("GOCORE_ETCD_ALL" not in os.environ, reason="takes long; `cargo xtask test --all` runs it")
def test_calls_without_a_timeout_fail_without_a_server():
    with reserved_port() as port, etcd3.client(*port.getsockname()) as old, ThreadPoolExecutor() as pool:
        for call in [pool.submit(each) for each in (old.defragment, old.hash, lambda: old.compact(1))]:
            assert isinstance(call.exception(60), exceptions.ConnectionFailedError)


def test_a_host_may_list_members_of_which_one_is_gone(endpoint):
    host, port = endpoint.split(":")
    with reserved_port() as dead, etcd3.client(f"ipv4:{host}:{dead.getsockname()[1]},{host}", port) as old:
        assert old.get("/k") == (None, None)


def test_a_failure_of_tls_is_explained(endpoint):
    with (
        etcd3.MultiEndpointEtcd3Client([etcd3.Endpoint(*endpoint.split(":"), creds=TlsConfig())], timeout=2) as old,
        pytest.raises(exceptions.ConnectionFailedError, match=r"etcd connection failed: .*TLS handshake failed"),
    ):
        old.get("/k")


def test_members_are_added_updated_and_removed(etcd, old):
    with reserved_port() as one, reserved_port() as two:
        first, second = ([f"http://127.0.0.1:{port.getsockname()[1]}"] for port in (one, two))
        # A learner, because a second voting member that never starts costs the quorum.
        post(etcd.endpoint, "/v3/cluster/member/add", peerURLs=first, isLearner=True)
        (learner,) = (member for member in old.members if member.peer_urls == first)
        learner.update(second)
        assert [member.peer_urls for member in old.members if member.id == learner.id] == [second]
        learner.remove()
        (leader,) = old.members
        assert (old.status().leader.id, list(leader.active_alarms)) == (leader.id, [])
        added = old.add_member(second)
        assert (added.id > 0, added.name, added.peer_urls, added.client_urls) == (True, "", second, [])


def test_a_user_logs_in_at_once_and_again_when_the_token_is_gone(etcd):
    enable_auth(etcd.endpoint, "app", "secret", "/app/")
    with pytest.raises(exceptions.RpcError) as wrong:
        connect(etcd.endpoint, user="app", password="wrong")
    assert wrong.value.code().name == "UNAUTHENTICATED"
    with connect(etcd.endpoint, user="app", password="secret", timeout=60) as old:
        events, _ = old.watch("/app/k")
        old.put("/app/k", "v")
        token = post(etcd.endpoint, "/v3/auth/authenticate", name="root", password="secret")["token"]
        post(etcd.endpoint, "/v3/auth/user/changepw", token, name="app", password="secret")  # ends its tokens
        assert (old.get("/app/k")[0], next(events).value) == (b"v", b"v")
        with pytest.raises(exceptions.RpcError) as denied:
            old.get("/other")
        error = pickle.loads(pickle.dumps(denied.value))
        assert (error.code().name, error.details()) == ("PERMISSION_DENIED", "etcdserver: permission denied")
        with pytest.raises(exceptions.RpcError, match="permission denied"):
            old.watch_once("/other")


def test_outages_and_a_closed_client_raise_the_exceptions_of_the_original(etcd):
    with connect(etcd.endpoint, timeout=2) as old:
        etcd.stop()
        with pytest.raises(exceptions.ConnectionFailedError) as failed:
            old.get("/k")
        assert etcd.endpoint in str(failed.value.__cause__)
        assert str(failed.value) == "etcd connection failed"
    with pytest.raises(ValueError, match="closed"):
        old.get("/k")


def test_what_has_no_counterpart_says_so(old):
    for call in (
        lambda: old.snapshot(None),
        lambda: etcdrpc.KVStub,
        lambda: etcd3.Endpoint("host", 1, secure=False, opts=[("grpc.http_proxy", "proxy")]),
        lambda: etcd3.Endpoint("host", 1, creds=object()),
    ):
        with pytest.raises(exceptions.UnsupportedError, match="not supported by gocore_etcd"):
            call()
    with pytest.raises(AttributeError, match="no gRPC channels or stubs"):
        _ = old.kvstub


def test_grpc_options_that_need_no_counterpart_are_accepted(endpoint):
    with connect(endpoint, grpc_options={"grpc.keepalive_time_ms": 1, "grpc.http2.true_binary": 1}.items()) as old:
        assert old.get("/k") == (None, None)


@pytest.mark.parametrize("encoded", [b"\x08", b"\x0a\x05abc", b"\x0d\0\0\0\0", b"\x08" + b"\xff" * 11])
def test_a_malformed_response_is_an_error(encoded):
    with pytest.raises(exceptions.InternalServerError, match="malformed"):
        _protobuf.Message(encoded)


@pytest.mark.parametrize(("file", "warnings"), [("client.pem", 1), ("", 0), (None, 0)])
def test_a_certificate_without_ca_cert_is_one_warning_in_a_process(script, file, warnings):
    program = f"""
        from gocore_etcd import etcd3
        for _ in range(2):
            with etcd3.client(*ENDPOINT.split(":"), cert_cert={file!r}, cert_key={file!r}) as client:
                client.put("/a", "1")
        """
    code, _, err = script.run(program, "-W", "error")
    assert (code, err.count("without ca_cert: the connection to etcd is not encrypted")) == (0, warnings)
