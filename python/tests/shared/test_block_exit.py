"""Leaving ``with`` blocks: what they held is released, and without etcd they are left without a long delay."""

import pytest

from gocore_etcd import DeadlineExceededError, Descriptor, LostError
from gocore_etcd._internal.client import block_exit
from support.async_adapter import each_api


@pytest.fixture
def leave(monkeypatch):
    """Leave a block whose release fails, on a clock that advances only while it waits for an unavailable etcd."""
    now = 0.0

    def leave(wait_time, body_error=None, failure=DeadlineExceededError):
        nonlocal now
        with block_exit.BlockExit(wait_time, body_error) as timeout:
            now += timeout
            raise failure("the release failed")
        if body_error is not None:
            raise body_error
        return now

    monkeypatch.setattr(block_exit, "monotonic", lambda: now)
    return leave


def test_blocks_of_a_client_that_are_left_one_after_another_share_a_timeout(leave):
    wait_time = block_exit.OutageWaitTime()
    waited = [leave(wait_time) for _ in range(5)]
    assert waited == pytest.approx([block_exit.TIMEOUT] * 5, abs=0.1)


def with_cause(error, cause):
    error.__cause__ = cause
    return error


@pytest.mark.parametrize(
    "next_error",
    [
        lambda error: error,
        lambda error: with_cause(RuntimeError("the caller's own"), error),
        lambda error: ExceptionGroup("of tasks", [error]),
    ],
)
def test_an_exception_that_leaves_blocks_of_several_clients_has_one_timeout(leave, next_error):
    error = ValueError("the first")
    for _ in range(5):
        with pytest.raises(type(error)) as caught:
            leave(block_exit.OutageWaitTime(), error)
        assert caught.value is error
        error = next_error(error)
    assert leave(block_exit.OutageWaitTime(), None) - block_exit.TIMEOUT == pytest.approx(block_exit.TIMEOUT, abs=0.1)


def test_an_exception_that_is_raised_again_in_a_new_block_has_the_whole_timeout(leave):
    wait_time, error = block_exit.OutageWaitTime(), LookupError("sold out")
    with pytest.raises(LookupError):
        leave(wait_time, error)
    wait_time.reset()
    with block_exit.BlockExit(wait_time, error) as timeout:
        pass
    assert timeout == block_exit.TIMEOUT


def test_concurrent_releases_delay_their_common_exception_once(monkeypatch):
    wait_time, error, now = block_exit.OutageWaitTime(), LookupError("sold out"), 0.0
    monkeypatch.setattr(block_exit, "monotonic", lambda: now)
    with block_exit.BlockExit(wait_time, error), block_exit.BlockExit(wait_time, error):
        now += 1
    with block_exit.BlockExit(wait_time, error) as timeout:
        pass
    assert timeout == block_exit.TIMEOUT - 1


@pytest.mark.parametrize(("error_type", "is_kept"), [(ValueError, False), (LostError, True), (KeyboardInterrupt, True)])
def test_lost_error_replaces_the_bodys_exception_except_an_interrupt_or_lost_error(leave, error_type, is_kept):
    error = error_type("of the body")
    with pytest.raises(error_type if is_kept else LostError) as caught:
        leave(block_exit.OutageWaitTime(), error, LostError)
    assert (caught.value is error) == is_kept


@each_api
def test_blocks_end_without_etcd_and_pass_on_their_exception(proxied, caplog, monkeypatch):
    client, proxy = proxied
    monkeypatch.setattr(block_exit, "TIMEOUT", 0.5)
    with (
        client,
        client.lock("k", ttl=60),
        client.campaign("k", "me", ttl=60),
        client.register(Descriptor("k", "1", "here:1"), ttl=60),
        client.lease(60),
    ):
        with pytest.raises(ValueError, match="its own"), client.lock("raises", ttl=60):
            proxy.pause()
            raise ValueError("its own")
        assert "not everything could be released after ValueError" in caplog.text
    assert caplog.text.count("etcd was unavailable") >= 5


@each_api
def test_a_block_that_starts_after_an_outage_has_the_whole_timeout(client):
    client._time_waited_in_outage.add(block_exit.TIMEOUT)
    with client.lock("k"):
        assert client._time_waited_in_outage.waited() == 0


@each_api
def test_a_close_with_a_timeout_continues_in_the_background(proxied, other_client, until):
    client, proxy = proxied
    lock = client.lock("k", ttl=600)
    proxy.pause()
    with pytest.raises(DeadlineExceededError, match=r"client\.close"):
        client.close(timeout=0.05)
    proxy.resume()
    until(lambda: other_client.try_lock("k")).unlock()
    assert not lock.is_held()
