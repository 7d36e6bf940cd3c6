"""Picking instances of a service, and calls that avoid those that have failed."""

import asyncio
import errno
import http.client
import socket
import ssl
from collections import Counter

import httpx
import httpx2
import pytest

from gocore_etcd import ClosedError, Descriptor, UnavailableError
from gocore_etcd._internal.discovery import service_call


def instance(number, address="h:1", **metadata):
    return Descriptor("shop", str(number), address, metadata)


@pytest.fixture
def view(client):
    with client.service_view("shop") as view:
        yield view


@pytest.fixture
def three_instances(client, view):
    """Three instances, of which the first two are in zone a."""
    for each in (instance(1, zone="a"), instance(2, zone="a", weight="3"), instance(3, zone="b", weight="heavy")):
        client.register(each)
    view.wait_synced(3, timeout=60)
    return view.instances()


def count_picks(times, pick):
    return Counter(pick().id for _ in range(times))


def test_picking_by_metadata_a_function_a_key_or_weight(view, three_instances):
    assert count_picks(6, view.pick) == {"1": 2, "2": 2, "3": 2}
    assert count_picks(6, lambda: view.pick(where={"zone": "a"})) == {"1": 3, "2": 3}
    assert count_picks(6, lambda: view.pick(where=lambda each: each.id != "2")) == {"1": 3, "3": 3}
    assert view.pick(where={"zone": "a", "weight": "7"}) is None
    weighted = count_picks(100, lambda: view.pick(weighted=True))
    assert all(abs(weighted[id_] - share) <= 3 for id_, share in {"1": 20, "2": 60, "3": 20}.items())
    id_by_key = {key: view.pick(key=key).id for key in map(str, range(30))}
    assert set(id_by_key.values()) == {"1", "2", "3"}
    view.report_failure(three_instances[0])
    for key, earlier_id in id_by_key.items():
        assert view.pick(key=key).id == earlier_id or earlier_id == "1"


def test_what_cannot_be_an_option_is_refused(view, three_instances):
    with pytest.raises(ZeroDivisionError):
        view.pick(where=lambda _: 1 / 0)
    with pytest.raises(TypeError, match="coroutine"):
        view.pick(where=asyncio.sleep)
    for options, named in [({"where": "a"}, "where"), ({"where": {"zone": 1}}, "where"), ({"key": 17}, "key")]:
        with pytest.raises(TypeError, match=named):
            view.pick(**options)
    with pytest.raises(TypeError, match="instance must be a Descriptor"):
        view.report_failure(three_instances[0].address)


def test_a_call_reports_whether_the_instance_could_be_reached(view, three_instances):
    with view.call(where={"zone": "b"}) as picked:
        assert picked == three_instances[2]
    with pytest.raises(ConnectionRefusedError), view.call(where={"zone": "b"}):
        raise ConnectionRefusedError
    assert count_picks(6, view.pick) == {"1": 3, "2": 3}
    with pytest.raises(ValueError, match="another"), view.call(where={"zone": "b"}):
        raise ValueError("another exception tells nothing")
    assert count_picks(6, view.pick) == {"1": 3, "2": 3}
    with view.call(where={"zone": "b"}):
        pass
    assert count_picks(6, view.pick) == {"1": 2, "2": 2, "3": 2}


def test_a_success_erases_no_failure_that_was_reported_after_the_call_began(view, three_instances):
    with view.call(where={"zone": "b"}), pytest.raises(ConnectionResetError), view.call(where={"zone": "b"}):
        raise ConnectionResetError
    with view.call(where={"weight": "3"}) as picked:
        view.report_failure(picked)
    assert count_picks(6, view.pick) == {"1": 6}


def test_preferred_instances_are_picked_until_they_are_avoided(view, three_instances):
    assert count_picks(6, lambda: view.pick(prefer={"zone": "b"})) == {"3": 6}
    with pytest.raises(TimeoutError), view.call(prefer={"zone": "b"}):
        raise TimeoutError
    assert count_picks(6, lambda: view.pick(prefer={"zone": "b"})) == {"1": 3, "2": 3}
    with pytest.raises(TypeError, match="prefer"):
        view.pick(prefer="b")


def test_a_pick_leaves_the_trial_of_an_avoided_instance_to_the_calls(view, three_instances, until):
    preferred = three_instances[2]
    view.report_failure(preferred)
    until(lambda: view.pick(prefer={"zone": "b"}) == preferred, "the trial of the picks", within=60)
    with view.call(prefer={"zone": "b"}) as picked:
        assert picked == preferred


def test_the_error_of_a_call_escapes_the_name_of_the_service(client):
    with client.service_view("a\nb") as view, pytest.raises(UnavailableError, match=r"/a\\nb "), view.call():
        pytest.fail("there is nothing to call")


def with_cause(error, cause):
    error.__cause__ = cause
    return error


@pytest.mark.parametrize(
    ("rule", "error", "is_avoided"),
    [
        (lambda error: error.args == (503,), ValueError(503), True),
        (lambda error: error.args == (503,), ValueError(404), False),
        (lambda error: error.args == (503,), ConnectionResetError(), True),
        (lambda error: error.status == 503, ValueError(503), False),
        (LookupError, KeyError(), True),
        (LookupError, ExceptionGroup("tasks", [KeyError()]), True),
        (LookupError, with_cause(RuntimeError(), KeyError()), True),
        (LookupError | OSError, with_cause(RuntimeError(), KeyError()), True),
        ((LookupError, OSError), ValueError(), False),
    ],
)
def test_the_caller_adds_a_rule_for_failures(view, three_instances, rule, error, is_avoided):
    with pytest.raises(type(error)), view.call(where={"zone": "b"}, failure_if=rule):
        raise error
    assert (three_instances[2].id not in count_picks(6, view.pick)) == is_avoided
    for wrong in (503, asyncio.sleep):
        with pytest.raises(TypeError, match="failure_if"):
            view.call(failure_if=wrong)


def test_blocks_that_share_one_call_each_report_their_own_instance(view, three_instances):
    call = view.call()

    def block():
        with call as instance:
            yield instance

    first, second = block(), block()
    failed, healthy = next(first), next(second)
    with pytest.raises(ConnectionResetError):
        first.throw(ConnectionResetError())
    assert next(second, None) is None
    picked = count_picks(6, view.pick)
    assert (failed.id in picked, healthy.id in picked) == (False, True)
    assert len(picked) == len(three_instances) - 1


@pytest.mark.parametrize(
    ("error", "is_failure"),
    [
        (TimeoutError(), True),
        (EOFError(), True),
        (asyncio.IncompleteReadError(b"", 1), True),
        (OSError(errno.EHOSTUNREACH, "no route"), True),
        (OSError("Multiple exceptions: [Errno 111] Connect call failed, [Errno 111] Connect call failed"), True),
        (socket.gaierror(-2, "unknown name"), True),
        (ssl.SSLEOFError(), True),
        (with_cause(RuntimeError("a library's own"), ConnectionResetError()), True),
        (ExceptionGroup("tasks", [KeyError(), ExceptionGroup("inner", [ConnectionRefusedError()])]), True),
        (ExceptionGroup("tasks", [KeyError()]), False),
        (http.client.BadStatusLine(""), True),
        (httpx.ReadTimeout("no response"), True),
        (with_cause(httpx.PoolTimeout("all connections are in use"), TimeoutError()), False),
        (httpx2.ConnectError("refused"), True),
        (httpx2.RemoteProtocolError("disconnected"), True),
        (httpx2.LocalProtocolError("illegal header"), False),
        (with_cause(httpx2.PoolTimeout("all connections are in use"), TimeoutError()), False),
        (type("NetworkError", (Exception,), {})(), False),
        (FileNotFoundError(), False),
        (asyncio.CancelledError(), False),
        (UnavailableError("etcd is unavailable"), False),
        (with_cause(RuntimeError("so this fails"), UnavailableError("etcd is unavailable")), False),
    ],
)
def test_connection_errors_and_timeouts_are_failures(error, is_failure):
    assert any(map(service_call.is_failure, service_call.causes(error, None))) == is_failure


def test_a_second_try_is_not_blamed_for_the_failure_of_the_first(view, three_instances):
    try:
        with view.call(where={"zone": "b"}):
            raise ConnectionResetError
    except ConnectionResetError:
        with pytest.raises(KeyError), view.call(where={"zone": "a", "weight": "3"}):
            raise KeyError from None
        with pytest.raises(KeyError), view.call(where={"zone": "a", "weight": "3"}):
            raise KeyError  # noqa: B904
    assert count_picks(6, view.pick) == {"1": 3, "2": 3}


def test_without_an_instance_or_an_open_view_a_call_does_not_run(client, view):
    view.wait_synced(timeout=60)
    with pytest.raises(UnavailableError, match=r"discovery\.call: .* key=.*/services/shop") as caught, view.call():
        pytest.fail("there is nothing to call")
    assert caught.value.retryable
    client.register(instance(1))
    view.wait_synced(1, timeout=60)
    with view.call():
        view.close()
    with pytest.raises(ClosedError), view.call():
        pytest.fail("it is closed")


def test_calls_in_asyncio(run_with_aio_client):
    async def scenario(client):
        await client.register(instance(1))
        await client.register(instance(2))
        async with client.service_view("shop") as view:
            await view.wait_synced(2)
            with pytest.raises(TimeoutError):
                async with view.call(where=lambda each: each.id == "1"), asyncio.timeout(0):
                    await asyncio.sleep(60)
            with view.call() as picked:
                assert picked.id == view.pick().id == "2"

    run_with_aio_client(scenario)
