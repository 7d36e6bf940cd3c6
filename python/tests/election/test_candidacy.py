"""Candidacies: campaigning in the background."""

import queue

import pytest

from gocore_etcd import (
    Client,
    ClosedError,
    DeadlineExceededError,
    Leading,
    Lost,
    Resigned,
    Waiting,
)
from support.async_adapter import each_api
from support.helpers import enable_auth

TTL = 10


def _until_leading(candidacy):
    while not isinstance(state := candidacy.next(timeout=60), Leading):
        pass
    return state


@each_api
def test_a_candidacy_reports_its_queue_position_then_leads_and_resigns(client, other_client, election_queue, until):
    leader = other_client.campaign("k", "leader", ttl=TTL)
    predecessor = other_client.candidacy("k", "before", ttl=TTL)
    until(lambda: len(election_queue("k")) == 2)
    candidacy = client.candidacy("k", "me", ttl=TTL)
    assert candidacy.key == client.key("elections", "k")
    # A late reader may only see the state after it has entered the queue.
    state = candidacy.next(timeout=60)
    assert state in (Waiting(None), Waiting(2))
    if state == Waiting(None):
        assert candidacy.next(timeout=60) == Waiting(2)
    assert candidacy.state == Waiting(2)
    assert not candidacy.is_leader()
    assert candidacy.leadership is None
    with pytest.raises(DeadlineExceededError):
        candidacy.next(timeout=0)
    predecessor.resign()
    assert candidacy.next(timeout=60) == Waiting(1)
    leader.resign()
    state = candidacy.next(timeout=60)
    leadership = candidacy.leadership
    assert state == candidacy.state == Leading(leadership.token)
    assert leadership.token > leader.token
    assert candidacy.is_leader()
    assert leadership.is_leader()
    assert leadership.put(client.key("x"), b"mine") > 0
    assert other_client.leader("k").identity == "me"
    candidacy.resign()
    candidacy.resign()
    assert candidacy.state == Resigned()
    assert not candidacy.is_leader()
    assert not leadership.is_leader()
    assert candidacy.leadership is None
    assert election_queue("k") == []
    assert list(candidacy) == [Resigned()]
    assert list(candidacy) == [], "nothing comes after"
    with pytest.raises(ClosedError):
        candidacy.next()


@each_api
def test_a_candidacy_that_lost_the_leadership_campaigns_again(client, delete_owner_key):
    received, states = queue.SimpleQueue(), []

    def until_reported(state):
        while not states or states[-1] != state:
            states.append(received.get(timeout=60))

    with client.candidacy("k", "me", ttl=TTL, handler=received.put) as candidacy:
        first = _until_leading(candidacy)
        # A slow consumer may miss earlier states.
        until_reported(first)
        leadership = candidacy.leadership
        lost = queue.SimpleQueue()
        leadership.on_lost(lambda: lost.put(leadership.token))
        delete_owner_key(leadership)
        assert lost.get(timeout=60) == first.token
        second = _until_leading(candidacy)
        assert second.token > first.token
        assert candidacy.leadership.token == second.token
        assert not leadership.is_leader()
        until_reported(second)
    until_reported(Resigned())
    between = states[states.index(first) : states.index(second)]
    assert between[1] == Lost(), "Lost is always reported between two Leading states"
    assert states[-2] == second


@each_api
@pytest.mark.parametrize("with_handler", [False, True])
def test_a_candidacy_without_references_goes_on(client, other_client, election_queue, until, with_handler):
    handler = (lambda _: None) if with_handler else None
    with other_client.campaign("k", "leader", ttl=TTL):
        client.candidacy("k", "me", ttl=TTL, handler=handler)
        until(lambda: len(election_queue("k")) == 2)
    until(lambda: other_client.leader("k").identity == "me")
    client.close()
    assert other_client.leader("k") is None


def test_a_refused_candidacy_warns_once_with_and_without_a_handler(etcd, caplog, until):
    def warnings_about(name):
        return [message for message in caplog.messages if name in message and "permission denied" in message]

    enable_auth(etcd.endpoint, "app", "secret", "/go-core/.gocore/")
    with Client(etcd.endpoint, username="app", password="secret") as client:
        states = queue.SimpleQueue()
        with client.candidacy("polled", "me"), client.candidacy("handled", "me", handler=states.put):
            until(lambda: warnings_about("polled") and warnings_about("handled"))
        while not isinstance(states.get(timeout=60), Resigned):
            pass
    assert [len(warnings_about(name)) for name in ("polled", "handled")] == [1, 1]
