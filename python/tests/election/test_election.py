"""Elections: leaders and those who observe them. What leaderships share with locks is in test_lock_like.py."""

import queue

import pytest

from gocore_etcd import ClosedError, DeadlineExceededError, InvalidArgumentError, Leader, MalformedError
from support.async_adapter import each_api

TTL = 10
IDENTITY = "🚀 лидер \"quoted\" 'name' \\ {braces}\r\n\t\x01\x7f\u2028\ufeff\u200b"


@each_api
def test_a_campaign_wins_the_leadership_until_it_is_resigned(client, other_client, election_queue):
    leadership = client.campaign("jobs/a", IDENTITY, ttl=TTL)
    assert leadership.is_leader()
    assert (leadership.key, leadership.identity) == (client.key("elections", "jobs/a"), IDENTITY)
    # Identity, fencing token, and the revision at which the identity was written.
    leader = Leader(IDENTITY, leadership.token, leadership.token)
    assert other_client.leader("jobs/a") == client.leader("jobs/a") == leadership.leader() == leader
    assert repr(leadership) == f"<gocore_etcd.Leadership '{leadership.key}' token={leadership.token} leads>"
    leadership.proclaim("another")
    assert leadership.identity == client.leader("jobs/a").identity == "another"
    for _ in range(2):
        leadership.resign()
        assert not leadership.is_leader()
    assert "not leading" in repr(leadership)
    assert election_queue("jobs/a") == []
    assert client.leader("jobs/a") is None


@each_api
def test_invalid_arguments_are_refused_by_name(client, election_queue):
    calls = (client.campaign, client.candidacy, lambda **kwargs: client.run_as_leader(**kwargs)(lambda _: None)())
    wrong = [("key", ""), ("key", "a\0b"), ("key", "\ud800"), ("ttl", -1), ("ttl", float("nan"))]
    wrong += [("identity", each) for each in ("", "\n\t\u2003", "a\0b", "\udfff", "x" * (2**20 + 1))]
    with client.campaign("other", "me", ttl=TTL) as leadership:
        for name, value in wrong:
            single_argument_calls = {"key": [client.leader, client.observe], "identity": [leadership.proclaim]}
            for call in single_argument_calls.get(name, []):
                with pytest.raises(InvalidArgumentError, match=f"{name}: "):
                    call(value)
            for call in calls:
                with pytest.raises(InvalidArgumentError, match=f"{name}: "):
                    call(**{"key": "k", "identity": "me", "ttl": TTL, name: value})
        assert leadership.identity == "me"
    with pytest.raises(TypeError, match="identity must be str"):
        client.campaign("k", b"me")
    assert election_queue("k") == []


@each_api
def test_observers_get_each_leader_and_proclamation_and_none_while_nobody_leads(client, other_client):
    received = queue.SimpleQueue()
    with client.observe("k") as leaders, client.observe("k", received.put):

        def next_leader():
            leader = leaders.next(timeout=60)
            assert received.get(timeout=60) == leader
            return leader

        assert next_leader() is None, "nobody was ever a candidate"
        for identity in ("a", "b"):
            with other_client.campaign("k", identity, ttl=TTL) as leadership:
                assert next_leader() == Leader(identity, leadership.token, leadership.token)
                leadership.proclaim(identity + "2")
                seen = next_leader()
                assert (seen.identity, seen.token) == (identity + "2", leadership.token), "the token is unchanged"
                assert seen.revision > leadership.token
            assert next_leader() is None, "it has resigned"
        with pytest.raises(DeadlineExceededError, match=r"election\.observe"):
            leaders.next(timeout=0)
    assert list(leaders) == [], "the iteration ends after closing"


@each_api
def test_an_observation_of_a_leadership_outlives_the_leadership(client, other_client):
    leadership = client.campaign("k", "a", ttl=TTL)
    with leadership.observe() as leaders:
        assert next(leaders).identity == "a"
        leadership.resign()
        assert leaders.next(timeout=60) is None
        with other_client.campaign("k", "b", ttl=TTL):
            assert leaders.next(timeout=60).identity == leadership.leader().identity == "b"


@each_api
def test_an_unreadable_leader_is_reported_and_the_observation_continues(api, endpoint, prefix, other_client, caplog):
    foreign = other_client.key("elections", "k", "foreign")
    received = queue.SimpleQueue()
    with api.Client(endpoint, prefix=prefix) as client:
        leaders, _ = client.observe("k"), client.observe("k", received.put)
        assert leaders.next(timeout=60) is received.get(timeout=60) is None
        other_client.kv.put(foreign, b"\xff\xfe")
        with pytest.raises(MalformedError, match=r"token.*foreign"):
            leaders.next(timeout=60)
        with pytest.raises(MalformedError, match="foreign"):
            client.leader("k")
        other_client.kv.put(foreign, b"readable")
        assert leaders.next(timeout=60) == received.get(timeout=60) == client.leader("k")
        messages = [
            each.message for each in caplog.records if each.message.startswith("the source reported an error: ")
        ]
        assert len(messages) == 1, "for an observer with a handler, the error is logged once"
        assert "foreign" in messages[0]
        other_client.kv.put(foreign, b"\xff")
        with pytest.raises(MalformedError):
            leaders.next(timeout=60)
    for _ in range(2):
        with pytest.raises(ClosedError):
            next(leaders)


def test_an_observation_knows_whether_it_is_current(client, until):
    leaders, received = client.observe("k"), queue.SimpleQueue()
    observer = client.observe("k", received.put)
    assert next(leaders) is received.get(timeout=60) is None
    until(lambda: leaders.is_current() and observer.is_current())
    observer.cancel()
    leaders.close()
    assert not observer.is_current()
    assert not leaders.is_current()
