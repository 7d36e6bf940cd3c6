"""Discovery: the current instances of a service, every change of them, and live views."""

import copy
import json
import pickle
import queue
import threading
import time

import pytest

from gocore_etcd import (
    ClosedError,
    DeadlineExceededError,
    Descriptor,
    InvalidArgumentError,
    MalformedError,
    Range,
    ServiceEvent,
    ServiceEventType,
)
from support.async_adapter import each_api

ADDED, MODIFIED, REMOVED = ServiceEventType


def instance(number, address="h:1", name="shop", **metadata):
    return Descriptor(name, str(number), address, metadata)


@pytest.fixture
def put(other_client):
    """Write an instance as any other program could. Return the revision."""

    def put(each):
        value = {"id": each.id, "name": each.name, "address": each.address, "metadata": each.metadata}
        return other_client.kv.put(other_client.key("services", each.name, each.id), json.dumps(value).encode())

    return put


@pytest.fixture
def remove(other_client):
    return lambda each: other_client.kv.delete(other_client.key("services", each.name, each.id))


@each_api
def test_an_instance_is_discovered_only_under_its_own_service(client, other_client):
    assert client.discover("shop") == []
    assert client.services() == []
    wanted = [instance(1, zone="a"), instance(2)]
    for each in (wanted[1], instance(3, name="shop/cart"), instance(4, name="shopping"), wanted[0]):
        other_client.register(each)
    found = client.discover("/shop/")
    assert found == wanted
    assert found.problems == []
    assert found.revision == client.kv.list(Range.prefix(client.prefix)).revision
    assert [each.id for each in client.discover("shop/cart")] == ["3"]
    assert client.services() == ["shop", "shop/cart", "shopping"]


@each_api
def test_an_unreadable_entry_is_listed_as_a_problem_and_hides_no_instance(client, put):
    put(instance(1))
    key = client.key("services", "shop", "2")
    client.kv.put(key, b"no instance")
    found = client.discover("shop")
    assert found == [instance(1)]
    (problem,) = found.problems
    assert problem.key == problem.error.key == key
    assert isinstance(problem.error, MalformedError)
    for copied in (copy.deepcopy(found), pickle.loads(pickle.dumps(found))):
        assert (copied, copied.revision) == (found, found.revision)
        assert copied.problems[0].key == key


@each_api
def test_a_watch_yields_the_instances_and_then_each_change(client, put, remove):
    first = put(instance(1))
    with client.watch_service("shop") as events:
        assert events.next(timeout=60) == ServiceEvent(ADDED, instance(1), None, first)
        put(instance(9, name="shop/cart"))
        changed = put(instance(1, "h:2", zone="b"))
        assert next(events) == ServiceEvent(MODIFIED, instance(1, "h:2", zone="b"), instance(1), changed)
        remove(instance(1))
        event = next(events)
        assert (event.type, event.info, event.previous) == (REMOVED, instance(1, "h:2", zone="b"), None)
        assert event.revision > changed
        assert event.type == "removed"
        with pytest.raises(DeadlineExceededError, match=r"discovery\.watch"):
            events.next(timeout=0)
    assert list(events) == [], "it was closed"


@each_api
def test_a_view_lists_and_picks_instances(client, put, remove):
    with client.service_view("shop") as view:
        view.wait_synced(timeout=60)
        assert view.instances() == []
        assert view.pick() is None
        with pytest.raises(DeadlineExceededError, match=r"discovery\.wait_synced"):
            view.wait_synced(1, timeout=0.05)
        putting = threading.Timer(0.1, lambda: [put(instance(number)) for number in range(3)])
        putting.start()
        view.wait_synced(min_instances=3)
        putting.join()
        assert view.instances() == [instance(number) for number in range(3)]
        picked = [view.pick().id for _ in range(6)]
        assert picked[:3] == picked[3:]
        assert sorted(picked[:3]) == ["0", "1", "2"]
        assert view.revision == client.discover("shop").revision
        assert 0 <= view.age() < 60  # How many seconds the list may be out of date.
        assert repr(view) == "<gocore_etcd.ServiceView 'shop'>"


@each_api
def test_a_handler_of_a_view_gets_each_new_list(client, put, remove):
    put(instance(1))
    lists = queue.SimpleQueue()
    with client.service_view("shop") as view:
        view.on_change(lists.put)
        cancelled = view.on_change(lambda _: pytest.fail("it was cancelled"))
        cancelled.cancel()
        assert lists.get(timeout=60) == [instance(1)]
        put(instance(2))
        assert lists.get(timeout=60) == [instance(1), instance(2)]
        remove(instance(1))
        assert lists.get(timeout=60) == [instance(2)]
    put(instance(3))
    with client.service_view("shop") as later:
        later.wait_synced(2, timeout=60)
    assert lists.empty(), "its view was closed"


@each_api
def test_closing_a_view_ends_the_calls_that_wait_for_it(client, until):
    view = client.service_view("shop")
    ended = queue.SimpleQueue()

    def wait():
        with pytest.raises(ClosedError, match=r"discovery\.") as caught:
            view.wait_synced(1)
        ended.put(caught.value)

    waiting = threading.Thread(target=wait)
    waiting.start()
    view.wait_synced(timeout=60)
    view.close()
    view.close()
    assert isinstance(ended.get(timeout=60), ClosedError)
    waiting.join()
    for call in (view.instances, view.pick, view.age, view.wait_synced, lambda: view.revision):
        with pytest.raises(ClosedError):
            call()


def test_invalid_arguments_are_refused_by_name(client):
    for name in ("", "/", " ", "a\0b", "\ud800"):
        for call in (client.discover, client.watch_service, client.service_view):
            with pytest.raises(InvalidArgumentError, match=r"discovery\.\w+: invalid argument: name: "):
                call(name)
    with pytest.raises(InvalidArgumentError, match="keep_last"):
        client.service_view("shop", keep_last=-1)
    with client.service_view("shop") as view:
        with pytest.raises(InvalidArgumentError, match="min_instances"):
            view.wait_synced(-1)
        with pytest.raises(TypeError, match="min_instances"):
            view.wait_synced("1")


@each_api
def test_a_view_may_keep_the_last_instances(client, put, remove):
    put(instance(1))
    # When no instance is left in etcd, the view shows the last ones for `keep_last` seconds.
    with client.service_view("shop", keep_last=60) as view:
        view.wait_synced(1, timeout=60)
        assert not view.keeps_last()
        remove(instance(1))
        while not view.keeps_last():
            time.sleep(0.001)
        assert view.instances() == [instance(1)]
