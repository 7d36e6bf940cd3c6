"""Sorted and filtered ranges, previous values in transactions, the revision of a delete, and chosen ids of leases."""

import pytest

from gocore_etcd import AlreadyExistsError, InvalidArgumentError, Listing, Op, Range
from support.async_adapter import each_api


def put_three_keys(client):
    """Write three keys that each field sorts in another order, and return the revisions of the six writes."""
    writes = [("b", ""), ("a", ""), ("c", "2"), ("b", ""), ("b", "1"), ("a", "3")]
    return [client.kv.put(client.key(name), value) for name, value in writes]


def letters(client, **options):
    return "".join(chr(kv.key[-1]) for kv in client.kv.list(Range.prefix(client.key("a")[:-1], **options)).kvs)


@each_api
def test_a_range_is_sorted_by_each_field_in_both_directions(client):
    put_three_keys(client)
    orders = {"key": "abc", "create_revision": "bac", "mod_revision": "cba", "version": "cab", "value": "bca"}
    for order, expected in orders.items():
        assert letters(client, order=order) == expected
        assert letters(client, order=order, descending=True) == expected[::-1]


@each_api
def test_a_range_is_limited_by_revisions(client):
    at = put_three_keys(client)
    assert letters(client, created_since=at[1]) == "ac"
    assert letters(client, modified_since=at[4]) == "ab"
    assert letters(client, modified_until=at[4]) == "bc"
    for name in ("created_since", "modified_since", "modified_until"):
        with pytest.raises(InvalidArgumentError, match=name):
            client.kv.delete(Range.key(client.key("a"), **{name: 1}))
        with pytest.raises(InvalidArgumentError, match="count_only"):
            letters(client, count_only=True, **{name: 1})
        with pytest.raises(TypeError, match=name):
            letters(client, **{name: "1"})


@each_api
def test_a_transaction_returns_previous_values_and_a_delete_its_revision(client):
    put_three_keys(client)
    a, b, new = client.key("a"), client.key("b"), client.key("new")
    before = [client.kv.get(a), None, [client.kv.get(b)]]
    done = client.kv.txn(then=[Op.put_with_prev(a, "v"), Op.put_with_prev(new, "v"), Op.delete_with_prev(b)])
    assert done.results == before
    assert client.kv.delete_with_revision(new) == Listing([], 1, more=False, revision=done.revision + 1)


@each_api
def test_a_lease_gets_the_chosen_id_unless_that_is_taken(client):
    assert client.leases.grant(60, id=4711) == 4711
    with pytest.raises(AlreadyExistsError):
        client.leases.grant(90, id=4711)
    assert client.leases.time_to_live(4711).granted_ttl == 60
    client.leases.revoke(4711)
    for wrong in (-1, 2**63):
        with pytest.raises(InvalidArgumentError, match="id: "):
            client.leases.grant(60, id=wrong)
    with pytest.raises(TypeError, match="id must be int"):
        client.leases.grant(60, id="7")
