"""Keys and values."""

import dataclasses
import sys
from datetime import timedelta
from itertools import chain

import pytest

from gocore_etcd import (
    CompactedError,
    Compare,
    DeadlineExceededError,
    Descriptor,
    InvalidArgumentError,
    KeyValue,
    Listing,
    LostError,
    NotFoundError,
    Op,
    PutResult,
    Range,
)
from support.async_adapter import each_api


@each_api
def test_a_value_of_any_bytes_is_read_as_it_was_written(client):
    key = client.key("k").encode() + bytes(range(256))
    value = bytes(range(256)) * 100
    revision = client.kv.put(key, bytearray(value))
    assert client.kv.get(key) == KeyValue(key, value, revision, revision, 1, 0)
    assert client.kv.get(client.key("none")) is None
    client.kv.put(client.key("empty"), b"")
    assert client.kv.get(client.key("empty")).value == b""


def test_a_value_that_was_read_has_no_other_references(client):
    key = client.key("k")
    client.kv.put(key, b"v" * 100)
    got, made = client.kv.get(key), KeyValue(key.encode(), b"w" * 100 + key.encode(), 1, 1, 1, 0)
    assert sys.getrefcount(got) == sys.getrefcount(made)
    assert sys.getrefcount(got.key) == sys.getrefcount(made.key)
    assert sys.getrefcount(got.value) == sys.getrefcount(made.value)


@each_api
def test_keys_and_values_are_str_or_bytes(client):
    client.kv.put("/k", "text \u00fc")
    assert client.kv.get("/k").value == "text \u00fc".encode()
    with pytest.raises(TypeError, match="value must be str or bytes, not int"):
        client.kv.put("/k", 7)
    with pytest.raises(TypeError, match="key must be str or bytes, not int"):
        client.kv.get(7)
    with pytest.raises(InvalidArgumentError, match=r"kv\.get: invalid argument: key"):
        client.kv.get("")
    with pytest.raises(InvalidArgumentError, match="is not UTF-8"):
        client.kv.get("\ud800")


@each_api
def test_a_range_is_read_with_a_limit_an_order_and_a_revision(client):
    kv = client.kv
    for number in (2, 0, 1):
        revision = kv.put(client.key("r", str(number)), b"%d" % number)
    everything = Range.prefix(client.key("r") + "/")
    assert [each.value for each in kv.list(everything).kvs] == [b"0", b"1", b"2"]
    part = kv.list(Range.prefix(client.key("r") + "/", limit=2, order="create_revision", keys_only=True))
    assert [each.key[-1:] for each in part.kvs] == [b"2", b"0"]
    assert (part.count, part.more, part.kvs[0].value) == (3, True, b"")
    assert kv.list(Range.prefix(client.key("r"), count_only=True)).count == 3
    assert kv.delete(Range.between(client.key("r", "0"), client.key("r", "2"))) == 2
    assert kv.list(Range.prefix(client.key("r") + "/", revision=revision)).count == 3
    assert kv.list(everything).count == 1
    assert kv.list(Range.key(client.key("r", "2"))).kvs[0].value == b"2"


@each_api
def test_a_key_is_read_as_it_was_at_a_revision_and_from_any_member(client, etcd):
    key = client.key("k")
    first, second = client.kv.put(key, "first"), client.kv.put(key, "second")
    assert client.kv.get(key, revision=first, serializable=True).value == b"first"
    assert client.kv.get(key, revision=second).value == client.kv.get(key, serializable=True).value == b"second"
    assert client.kv.get(key, revision=first - 1) is None
    with pytest.raises(InvalidArgumentError, match=r"kv\.get: invalid argument: revision: must not be negative"):
        client.kv.get(key, revision=-1)
    with pytest.raises(TypeError, match="revision must be int, not str"):
        client.kv.get(key, revision="1")
    with pytest.raises(TypeError, match="serializable must be bool"):
        client.kv.get(key, serializable=1)
    etcd.compact(second)
    with pytest.raises(CompactedError, match=r"^kv\.get: "):
        client.kv.get(key, revision=first)


def test_a_prefix_ends_before_the_next_one():
    assert Range.prefix(b"a\xff\xff").end == b"b"
    assert Range.prefix(b"\xff").end == b"\0"
    assert (Range.prefix("").first, Range.prefix("").end) == (b"\0", b"\0")


def nested_txn(depth):
    op = Op.get("/k")
    for _ in range(depth):
        op = Op.txn(then=[op])
    return op


@pytest.mark.parametrize(
    ("error", "message", "call"),
    [
        (InvalidArgumentError, "end", lambda kv: kv.list(Range.between("b", "a"))),
        (InvalidArgumentError, "limit", lambda _: Range.prefix("a", limit=-1)),
        (InvalidArgumentError, "order", lambda kv: kv.list(Range.prefix("a", order="random"))),
        (TypeError, r"Range\.prefix", lambda kv: kv.list("/a")),
        (TypeError, "limit must be int, not str", lambda _: Range.prefix("/a", limit="5")),
        (TypeError, "revision must be int, not str", lambda _: Range.prefix("/a", revision="5")),
        (TypeError, "keys_only must be bool, not int", lambda _: Range.prefix("/a", keys_only=1)),
        (TypeError, "serializable must be bool", lambda _: Range.prefix("/", serializable=1)),
        (InvalidArgumentError, "cmp", lambda kv: kv.txn([Compare.version("/k", "=", 1)])),
        (InvalidArgumentError, "operand", lambda kv: kv.txn([Compare("version", b"/k", "==", b"1")])),
        (TypeError, "version must be int, not str", lambda _: Compare.version("/a", "==", "5")),
        (TypeError, r"when\[0\] must be Compare, not Op", lambda kv: kv.txn([Op.get("/a")])),
        (TypeError, r"then\[1\] must be Op, not int", lambda kv: kv.txn(then=[Op.get("/a"), 1])),
        (TypeError, "otherwise must be a sequence of Op, not int", lambda kv: kv.txn(otherwise=5)),
        (TypeError, "guard must be a Lock, a Leadership or a Guard, not int", lambda kv: kv.txn(guard=5)),
        (InvalidArgumentError, "deep", lambda kv: kv.txn(then=[nested_txn(5_000)])),
        (InvalidArgumentError, "lease: does not fit into 64 bits", lambda kv: kv.put("/a", "b", lease=2**70)),
    ],
)
def test_a_bad_argument_is_refused_by_name(client, error, message, call):
    with pytest.raises(error, match=message):
        call(client.kv)


@pytest.mark.parametrize("option", [{"limit": 1}, {"revision": 1}, {"created_until": 1}, {"count_only": True}])
def test_a_delete_that_would_delete_more_than_was_asked_for_is_refused(client, option):
    client.kv.put("/gone/a", "1")
    selected, (name,) = Range.prefix("/gone/", **option), option
    for delete in (
        client.kv.delete,
        client.kv.delete_with_prev,
        lambda range_: client.kv.txn(then=[Op.delete(range_)]),
    ):
        with pytest.raises(InvalidArgumentError, match=name):
            delete(selected)
    assert client.kv.get("/gone/a") is not None


@each_api
def test_a_transaction_runs_one_branch_and_returns_a_result_for_each_operation(client):
    key = client.key("t")
    create = {"when": [Compare.absent(key)], "then": [Op.put(key, b"1")], "otherwise": [Op.get(key)]}
    first = client.kv.txn(**create)
    assert (first.succeeded, first.results) == (True, [None])
    second = client.kv.txn(**create)
    assert not second.succeeded
    assert second.results[0][0].value == b"1"
    nested = client.kv.txn(
        [Compare.version(key, ">", 0), Compare.mod_revision(key, "==", first.revision)],
        [Op.txn([Compare.value(key, "!=", b"1")], [Op.delete(key)], [Op.get(key)]), Op.delete(Range.key(key))],
    )
    inner, deleted = nested.results
    assert (inner.succeeded, inner.results[0][0].key, deleted) == (False, key.encode(), 1)


@each_api
def test_a_former_owner_cannot_write_through_the_else_branch(client):
    key = client.key("report")

    def store(text):
        return client.kv.txn([Compare.absent(key)], [Op.put(key, text)], [Op.put(key, text)], guard=lock)

    with client.lock("report") as lock:
        assert [(each.succeeded, each.results) for each in map(store, "ab")] == [(True, [None]), (False, [None])]
    with pytest.raises(LostError):
        store("late")
    assert client.kv.get(key).value == b"b"


@each_api
def test_a_lost_guard_is_not_reported_as_a_failed_condition(client):
    def book(payment):
        return client.kv.txn([Compare.absent(client.key(payment))], [Op.put(client.key(payment), "")], guard=lock)

    with client.lock("payments") as lock:
        assert [(each.succeeded, each.results) for each in map(book, "aa")] == [(True, [None]), (False, [])]
    with pytest.raises(LostError):
        book("b")
    assert client.kv.get(client.key("b")) is None


def test_a_transaction_evaluates_every_comparison(client):
    key = client.key("c")
    client.kv.put(key, b"v")
    for compare, holds in [
        (Compare.lease(key, "==", 0), True),
        (Compare.value(key, "<", b"w"), True),
        (Compare.create_revision(key, ">", 0).until(key + "~"), True),
        (Compare.version(key, "!=", 1), False),
    ]:
        assert client.kv.txn([compare]).succeeded is holds


@pytest.mark.parametrize("cmp", ["==", "!=", "<", ">"])
def test_a_comparison_of_the_value_of_a_missing_key_is_false(client, cmp):
    for value in (b"", b"v"):
        assert not client.kv.txn([Compare.value(client.key("missing"), cmp, value)]).succeeded


@each_api
def test_a_timeout_reports_whether_a_write_may_have_been_applied(proxied):
    client, proxy = proxied
    lock, leadership = client.lock("k", ttl=60), client.campaign("k", "me", ttl=60)
    instance, source = client.register(Descriptor("shop", "1", "h:1"), ttl=60), client.config_source("app")
    source.save({"a": 1})
    for request, writes in (
        (lambda: client.kv.put("/k", b"", timeout=0.4), True),
        (lambda: lock.put("/k", b"", timeout=0.4), True),
        (lambda: leadership.proclaim("other", timeout=0.4), True),
        (lambda: instance.update(address="h:2", timeout=0.4), True),
        (lambda: source.save({"a": 2}, timeout=0.4), True),
        (lambda: client.kv.get("/k", timeout=0.4), False),
        (lambda: leadership.leader(timeout=0.4), False),
        (lambda: client.try_lock("other", timeout=0.4), False),
        (lambda: source.load(timeout=0.4), False),
    ):
        proxy.pause()
        with pytest.raises(DeadlineExceededError) as caught:
            request()
        assert isinstance(caught.value, TimeoutError)
        assert caught.value.maybe_applied is writes, caught.value
        assert caught.value.key
        # After a longer silence, the client would no longer send a write on this connection.
        proxy.resume()
        client.kv.get("/k")


def test_a_timeout_is_seconds_a_timedelta_none_or_nothing(client):
    for timeout in (None, 0, 5, 2.5, timedelta(seconds=5)):
        assert client.kv.get("/none", timeout=timeout) is None
    for timeout in (-1, float("nan"), float("inf"), timedelta(seconds=-1)):
        with pytest.raises(InvalidArgumentError, match=r"kv\.get: invalid argument: timeout"):
            client.kv.get("/k", timeout=timeout)
    with pytest.raises(TypeError, match="timeout must be seconds"):
        client.kv.get("/k", timeout="5")


KEYS = [b"/a", b"/a\0", b"/b", b"/c", b"/d"]


@pytest.fixture
def jobs(client):
    """The range of some keys."""
    for key in KEYS:
        client.kv.put(client.key("jobs").encode() + key, b"v")
    return client.below("jobs")


def test_pages_have_every_key_once_in_both_orders(client, jobs):
    def pages(selected):
        found, start = [], len(client.key("jobs"))
        while selected:
            page = client.kv.list(selected)
            found.append([kv.key[start:] for kv in page.kvs])
            client.kv.put(client.key("jobs", "b1"), "written after the first page")
            selected = selected.next_page(page)
        client.kv.delete(client.key("jobs", "b1"))
        return found

    for limit in (0, 2, 5):
        ascending = pages(dataclasses.replace(jobs, limit=limit))
        assert list(chain(*ascending)) == KEYS
        assert len(ascending) == (-(-len(KEYS) // limit) if limit else 1)
        options = {"limit": limit, "descending": True, "serializable": True}
        assert list(chain(*pages(dataclasses.replace(jobs, **options)))) == KEYS[::-1]


def test_the_count_of_a_later_page_counts_from_that_page_on(client, jobs):
    for descending in (False, True):
        selected = dataclasses.replace(jobs, limit=2, descending=descending)
        first = client.kv.list(selected)
        second = client.kv.list(selected.next_page(first))
        assert (first.count, second.count) == (len(KEYS), len(KEYS) - 2)


def test_next_page_refuses_an_unsupported_order_or_a_page_of_another_range(client, jobs):
    first = client.kv.list(dataclasses.replace(jobs, limit=1))
    for selected, argument in [
        (dataclasses.replace(jobs, order="create_revision"), "order"),
        (Range.prefix("/other"), "page"),
        (Range.key("/other"), "page"),
    ]:
        with pytest.raises(InvalidArgumentError, match=f"{argument}: "):
            selected.next_page(first)
    with pytest.raises(TypeError, match="page must be a Listing"):
        jobs.next_page(first.kvs)


@each_api
def test_writes_return_what_was_there_before(client):
    key = client.key("k")
    created = client.kv.put_with_prev(key, "one")
    assert isinstance(created, PutResult)
    assert created.prev_kv is None
    before = client.kv.get(key)
    changed = client.kv.put_with_prev(key, "two")
    assert changed.revision > created.revision == before.mod_revision
    assert changed.prev_kv == before
    with pytest.raises(NotFoundError):
        client.kv.put_with_prev(key, "three", lease=12345)
    last = client.kv.get(key)
    deleted = client.kv.delete_with_prev(key)
    assert deleted == Listing([last], 1, False, deleted.revision)
    assert deleted.revision > changed.revision


@each_api
def test_a_transaction_is_true_only_if_its_conditions_held(client):
    key = client.key("owner")
    won, lost = (client.kv.txn([Compare.absent(key)], [Op.put(key, "me")]) for _ in range(2))
    assert won
    assert not lost
    outer = client.kv.txn([], [Op.txn([Compare.absent(key)], [Op.put(key, "you")]), Op.txn([], [Op.get(key)])])
    assert [bool(each) for each in (outer, *outer.results)] == [True, False, True]
