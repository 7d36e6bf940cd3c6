"""Jobs that start once in a period, which is given by its length (``every``) or its scheduled time (``due``).

``each_api`` runs a test with the blocking API and with the asyncio API.
"""

import os
from datetime import UTC, datetime, timedelta

import pytest

from gocore_etcd import InvalidArgumentError, LostError
from support.async_adapter import each_api

NOON = datetime(2024, 5, 1, 12, 0, 0, 123000, tzinfo=UTC)


@each_api
def test_a_period_starts_once_and_its_with_block_records_the_result(client, other_client):
    with client.once("report", due=NOON) as run:
        assert (run.due, run.attempt, run.is_held()) == (NOON, 1, True)
        run.put(client.key("report"), b"guarded")
        assert other_client.once("report", due=NOON + timedelta(hours=1)) is None
        assert [(job.state, job.duration) for job in other_client.jobs()] == [("running", None)]
    assert other_client.once("report", due=NOON.timestamp(), retry=True) is None
    (job,) = client.jobs()
    assert (job.name, job.due, job.state, job.pid, job.token) == ("report", NOON, "succeeded", os.getpid(), run.token)

    long_period = timedelta(days=20_000)
    with pytest.raises(KeyError), client.once("report", every=long_period) as run:
        raise KeyError("a secret")
    assert [(job.state, job.reason) for job in client.jobs()] == [("failed", "KeyError")]
    assert client.once("report", long_period) is None
    with client.once("report", long_period, retry=True) as again:
        assert (again.due, again.attempt) == (run.due, 2)
        again.fail("no disk")
    assert [job.reason for job in client.jobs()] == ["no disk"]


@each_api
def test_a_run_that_has_lost_its_lock_is_interrupted(client):
    run = client.once("report", every=3600)
    client.kv.delete(client.below("locks"))
    with pytest.raises(LostError):
        run.finish()
    assert [job.state for job in client.jobs()] == ["interrupted"]


@each_api
def test_invalid_arguments_are_refused_by_name(client):
    for arguments, name in [
        ({}, "every"),
        ({"every": 1, "due": NOON}, "every"),
        ({"every": 0}, "every"),
        ({"due": NOON.replace(tzinfo=None)}, "due"),
        ({"due": float("nan")}, "due"),
        ({"every": 1, "ttl": -1}, "ttl"),
    ]:
        with pytest.raises(InvalidArgumentError, match=f"{name}: "):
            client.once("report", **arguments)


def test_a_due_time_may_be_at_most_24_hours_ahead(client):
    limit = datetime.now(UTC) + timedelta(hours=24)
    with pytest.raises(InvalidArgumentError, match=r"due: .*24 hours"):
        client.once("report", due=limit + timedelta(minutes=10))
    assert client.jobs() == []
    client.once("report", due=limit - timedelta(minutes=10)).finish()


@each_api
def test_a_short_timeout_returns_nothing_if_the_lock_is_held(client, other_client):
    with other_client.lock("report"):
        assert client.once("report", every=3600, timeout=1) is None
    assert client.jobs() == []
