"""A view converts an instance once for each change of it, and yet each caller gets objects of its own."""

import json
import queue
import sys
import threading

import pytest

from gocore_etcd import Descriptor, Op
from support.async_adapter import each_api

METADATA = {"version": "1.0", "zone": "eu-a"}
COUNT = 600
"""More than one chunk of the core's list."""


def instance(number, **metadata):
    return Descriptor("shop", f"{number:04}", "host:1", METADATA | metadata)


@pytest.fixture
def put(other_client):
    def put(*instances):
        for first in range(0, len(instances), 100):
            writes = []
            for each in instances[first : first + 100]:
                value = {"id": each.id, "name": each.name, "address": each.address, "metadata": each.metadata}
                writes.append(Op.put(other_client.key("services", each.name, each.id), json.dumps(value)))
            other_client.kv.txn(then=writes)

    return put


@pytest.fixture
def view(client, put):
    """A view of one instance."""
    put(instance(0))
    with client.service_view("shop") as view:
        view.wait_synced(1, timeout=60)
        yield view


def read_in_every_way(view, use):
    """Pass the only instance of a view to ``use``, as each call returns it."""
    use(view.instances()[0])
    use(view.pick())
    use(view.pick(key="k"))
    view.pick(where=use)
    with view.call() as called:
        use(called)


@each_api
def test_a_change_converts_only_the_changed_instance(client, put):
    put(*map(instance, range(COUNT)))
    lists = queue.SimpleQueue()
    # Only the subscription refers to the view.
    with client.service_view("shop").on_change(lists.put):
        before = lists.get(timeout=60)
        put(instance(300, version="2.0"))
        after = lists.get(timeout=60)
    assert [new for old, new in zip(before, after, strict=True) if new.id is not old.id] == [
        instance(300, version="2.0")
    ]
    assert all(new.metadata is not old.metadata for old, new in zip(before, after, strict=True))


def move_first_entry_to_the_end(each):
    each.metadata["version"] = each.metadata.pop("version")


@pytest.mark.parametrize(
    "change",
    [
        lambda each: each.metadata.update(zone="other"),
        lambda each: each.metadata.update(added="entry"),
        lambda each: each.metadata.update(zzz=each.metadata.pop("zone")),
        lambda each: each.metadata.clear(),
        move_first_entry_to_the_end,
        lambda each: object.__setattr__(each, "address", "other:1"),
        lambda each: object.__setattr__(each, "metadata", {}),
        lambda each: object.__delattr__(each, "id"),
    ],
)
def test_a_change_by_one_caller_reaches_no_other(view, change):
    def check_and_change(each):
        assert each == instance(0)
        assert json.dumps(each.metadata) == json.dumps(METADATA)
        change(each)

    read_in_every_way(view, check_and_change)
    assert view.pick(where={"zone": "eu-a"}) == instance(0)


@pytest.mark.parametrize("part", [lambda each: each, lambda each: each.metadata, lambda each: each.metadata.items()])
def test_what_a_caller_still_holds_is_not_given_to_another(view, part):
    held = []
    read_in_every_way(view, lambda each: held.append(part(each)))
    read_in_every_way(view, lambda each: each.metadata.clear())
    assert held == [part(instance(0))] * 5


def test_threads_get_objects_of_their_own(view):
    both_have_one = threading.Barrier(2, timeout=60)
    seen = queue.SimpleQueue()

    def mark(each):
        each.metadata[threading.current_thread().name] = "was here"
        both_have_one.wait()
        seen.put(len(each.metadata))

    threads = [threading.Thread(target=view.pick, kwargs={"where": mark}) for _ in range(2)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert [seen.get_nowait() for _ in threads] == [len(METADATA) + 1] * 2


def test_a_function_may_use_the_view(view):
    assert view.pick(where=lambda each: view.instances() == [each]) == instance(0)


def test_the_strings_of_old_instances_and_of_a_closed_view_are_freed(view, put, until):
    versions = []
    for version in (f"v{number}" for number in range(20)):
        put(instance(0, version=version))
        until(lambda version=version: view.pick().metadata["version"] == version)
        versions.append(view.instances()[0].metadata["version"])

    def still_shared():
        counts = list(map(sys.getrefcount, [*versions]))
        return sum(count > min(counts) for count in counts)

    assert 1 <= still_shared() <= 3
    view.close()
    assert still_shared() == 0


def test_the_result_of_a_function_is_checked_for_each_instance(view, put):
    put(instance(1), instance(2))
    view.wait_synced(3, timeout=60)
    assert view.pick(where=lambda each: {"0000": "", "0001": None, "0002": "yes"}[each.id]) == instance(2)
    with pytest.raises(TypeError, match="generator"):
        view.pick(where=lambda each: (key for key in each.metadata) if each.id == "0002" else "yes")
