"""What the timeouts of calls do while etcd is unavailable, and what their errors say."""

import os
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from gocore_etcd import Client, DeadlineExceededError, LostError
from support.async_adapter import each_api
from support.helpers import Proxy

REQUEST_TIMEOUT = 2


def knows_of_the_outage(client):
    return all(each["failure"] for each in client.status()["endpoints"])


@pytest.fixture
def impatient(api, etcd, prefix):
    """A client with a short request timeout. etcd runs again when it closes."""
    with api.Client(etcd.endpoint, prefix=prefix, request_timeout=REQUEST_TIMEOUT) as client:
        yield client
        etcd.start()


def test_a_manager_names_the_failure_of_each_of_its_clients(client, etcd, make_manager, until):
    not_listening = socket.socket()
    not_listening.bind(("127.0.0.1", 0))
    address = f"127.0.0.1:{not_listening.getsockname()[1]}"
    with not_listening, Client(address, lazy=True) as unreachable:
        until(lambda: knows_of_the_outage(unreachable))
        manager = make_manager(path=None, source=client.config_source("a"), overlays=[unreachable.config_source("b")])
        with pytest.raises(DeadlineExceededError, match=f"{address}: .*refused") as raised:
            manager.read(timeout=0.3)
        assert f"{etcd.endpoint}: " not in str(raised.value)


def test_a_read_without_a_quorum_says_so(etcd_cluster, until):
    with Client(etcd_cluster.endpoint) as client:
        etcd_cluster.stop(*etcd_cluster.endpoints[:2])

        def error_of_get():
            with pytest.raises((TimeoutError, ConnectionError)) as raised:
                client.kv.get("k", timeout=2.5)
            return str(raised.value)

        until(lambda: error_of_get() and knows_of_the_outage(client))
        message = error_of_get()
        assert "quorum" in message or "no leader" in message
        assert "could be reached" not in message
        assert [message.count(f"{each}: ") for each in etcd_cluster.endpoints] == [1, 1, 1], message


@each_api
def test_the_result_of_a_job_and_a_guarded_put_wait_for_as_long_as_the_caller_says(impatient, etcd, until):
    finished, failed = (impatient.once(name, due=1e9, ttl=600) for name in ["a", "b"])
    lock, leadership = impatient.lock("lock", ttl=600), impatient.campaign("leader", "me", ttl=600)
    etcd.stop()
    # A write on the old connection would fail at once, as one that may have been applied.
    until(lambda: knows_of_the_outage(impatient))
    with pytest.raises(DeadlineExceededError):
        lock.put("short", "v", timeout=0.5)
    with lock, leadership, ThreadPoolExecutor() as pool:
        calls = [
            pool.submit(finished.finish, timeout=None),
            pool.submit(failed.fail, "no disk", timeout=300),
            pool.submit(lock.put, "k", "v", timeout=None),
            pool.submit(leadership.put, "k", "v", timeout=300),
        ]
        time.sleep(2 * REQUEST_TIMEOUT)
        etcd.start()
        assert [call.exception() for call in calls] == [None] * 4
    assert [job.state for job in impatient.jobs()] == ["succeeded", "failed"]


def test_finishing_without_a_timeout_ends_with_the_lock(impatient, etcd):
    run = impatient.once("a", due=1e9, ttl=4 * REQUEST_TIMEOUT)
    etcd.stop()
    with pytest.raises(LostError):
        run.finish(timeout=None)


def test_the_end_of_a_block_keeps_the_request_timeout(impatient, etcd, caplog):
    with impatient.once("a", due=1e9, ttl=600):
        etcd.stop()
    assert "job.finish: unavailable" in caplog.text


def test_a_view_has_an_age_after_its_process_was_suspended(script, endpoint):
    proxy = Proxy(endpoint)
    source = f"""
        from gocore_etcd import Client, Descriptor

        with Client({proxy.endpoint!r}, prefix=PREFIX) as client, Client(ENDPOINT, prefix=PREFIX) as other:
            view = client.service_view("shop")
            view.wait_synced(0)
            # The age is zero before etcd has confirmed the watch. A change shows that the confirmation was read.
            # It comes from another client, because a registration has a watch too.
            instance = other.register(Descriptor("shop", "1", "h:1"), ttl=600)
            view.wait_synced(1)
            print(view.age(), flush=True)
            input()
            print(view.age(), flush=True)
            while view.age():
                pass
        """
    with script.start(source, process_group=0) as process:
        assert float(process.stdout.readline()) == 0
        proxy.pause()  # any message of the watch would end the age before it is read
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)
        time.sleep(7)
        print(file=process.stdin, flush=True)
        process.send_signal(signal.SIGCONT)
        age = float(process.stdout.readline())
        proxy.resume()
        assert (process.wait(), age >= 7) == (0, True), age
