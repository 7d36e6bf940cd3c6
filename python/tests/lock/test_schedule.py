"""``run_on_schedule`` in the blocking API, and the checks of its arguments in both."""

import functools
import logging
import queue
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import pytest

from gocore_etcd import Client, ClosedError, InvalidArgumentError, aio

WAIT_TIMEOUT = 60
LONG = 1_500_000_000
"""A period that does not end during a test. After a run for the due time 0, its first multiple is a missed one."""


@pytest.fixture
def start(client, other_client):
    """Call a decorated job with a missed due time in a thread, and return the future of that call."""
    other_client.once("report", due=0).finish()
    with ThreadPoolExecutor() as threads:
        yield threads.submit
        client.close()


@pytest.fixture
def until_state(other_client, until):
    def until_state(state):
        return until(
            lambda: next((job for job in other_client.jobs() if job.due.year > 1970 and job.state == state), None)
        )

    return until_state


def test_a_missed_due_time_runs_with_the_arguments_of_the_call_until_the_client_closes(client, start, until_state):
    @client.run_on_schedule("report", every=LONG)
    def report(run, key, *, value):
        run.put(key, value)

    call = start(report, client.key("done"), value=b"yes")
    assert until_state("succeeded").due == datetime.fromtimestamp(LONG, UTC)
    assert client.kv.get(client.key("done")).value == b"yes"
    client.close()
    assert call.result(WAIT_TIMEOUT) is None
    with pytest.raises(ClosedError):
        report("key", value=b"")


@pytest.mark.parametrize(("options", "attempts"), [({}, 1), ({"attempts": 2}, 2)])
def test_a_failure_is_logged_and_repeated_only_with_attempts(client, start, caplog, options, attempts):
    starts = queue.Queue()

    @client.run_on_schedule("report", every=0.5, **options)
    def report(run):
        starts.put((run.due, run.attempt))
        raise KeyError("a secret")

    start(report)
    seen = []
    while len({due for due, _ in seen}) < 3 or max(attempt for _, attempt in seen) < attempts:
        seen.append(starts.get(timeout=WAIT_TIMEOUT))
    assert seen == sorted(set(seen))
    assert max(attempt for _, attempt in seen) == attempts
    assert any(record.levelno == logging.ERROR and "a secret" in caplog.text for record in caplog.records)


def test_only_the_type_of_an_exception_is_stored(client, start, until_state):
    start(client.run_on_schedule("report", every=LONG)(lambda _: {}["a secret"]))
    assert until_state("failed").reason == "KeyError"


def test_a_coroutine_that_nobody_awaits_is_no_success(client, start, until_state):
    async def report(_):
        pass

    start(client.run_on_schedule("report", every=LONG)(lambda run: report(run)))  # noqa: PLW0108
    assert until_state("failed").reason == "TypeError"


@pytest.mark.parametrize("how", ["close", "loss"])
def test_work_that_is_told_to_stop_and_returns_is_interrupted(client, start, until_state, delete_owner_key, how):
    runs, told = queue.Queue(), threading.Event()

    @client.run_on_schedule("report", every=LONG)
    def report(run):
        run.on_lost(told.set)
        runs.put(run)
        assert told.wait(WAIT_TIMEOUT)

    call = start(report)
    run = runs.get(timeout=WAIT_TIMEOUT)
    if how == "loss":
        delete_owner_key(run)
        assert told.wait(WAIT_TIMEOUT)
    client.close()
    assert call.result(WAIT_TIMEOUT) is None
    assert until_state("interrupted").token == run.token


def test_close_tells_the_work_at_once(client, start, until_state):
    is_working, told = threading.Event(), threading.Event()

    @client.run_on_schedule("report", every=LONG)
    def report(run):
        run.on_lost(told.set)
        is_working.set()
        told.wait(1.5)  # a handler that waits 2 s for the work would never be called

    start(report)
    assert is_working.wait(WAIT_TIMEOUT)
    client.close()
    assert told.wait(WAIT_TIMEOUT)
    until_state("interrupted")


def test_work_can_finish_its_run_while_close_waits(client, start, until_state):
    is_working, closes, unrelated = threading.Event(), threading.Event(), client.lock("unrelated")

    @client.run_on_schedule("report", every=LONG)
    def report(run):
        is_working.set()
        closes.wait(WAIT_TIMEOUT)
        run.finish()

    start(report)
    assert is_working.wait(WAIT_TIMEOUT)
    start(client.close)
    unrelated.wait_lost()
    closes.set()
    until_state("succeeded")


def test_a_result_that_the_work_has_recorded_stays(client, start, until_state):
    leave = threading.Event()

    @client.run_on_schedule("report", every=LONG)
    def report(run):
        run.fail("no disk")
        leave.wait(WAIT_TIMEOUT)

    call = start(report)
    until_state("failed")
    leave.set()
    client.close()
    call.result(WAIT_TIMEOUT)
    assert until_state("failed").reason == "no disk"


def test_an_exit_in_the_work_ends_the_call_and_interrupts_the_run(client, start, until_state, caplog):
    @client.run_on_schedule("report", every=LONG)
    def report(_):
        raise SystemExit(0)

    assert isinstance(start(report).exception(WAIT_TIMEOUT), SystemExit)
    until_state("interrupted")
    assert "sys.exit has ended the schedule" in caplog.text


@pytest.fixture(params=[Client, aio.Client])
def either_client(request, endpoint):
    """A client of each API. The one for asyncio is never awaited."""
    client = request.param(endpoint, lazy=True)
    yield client
    if isinstance(client, Client):
        client.close()


@pytest.mark.parametrize(
    ("schedule", "message"),
    [
        ({}, "every: pass either"),
        ({"every": 1, "cron": "@daily"}, "every: pass either"),
        ({"every": 0}, "every: "),
        ({"every": 1, "time_zone": "Europe/Berlin"}, "time_zone: needs cron"),
        ({"every": 1, "attempts": 0}, "attempts: "),
        ({"every": 1, "ttl": -1}, "ttl: "),
        ({"every": 1, "time_limit": 0}, "time_limit: "),
        ({"cron": "0 24 * * *"}, "wrong hour"),
        ({"cron": "@daily", "time_zone": "Europe/Berlim"}, "Europe/Berlim"),
    ],
)
def test_a_wrong_schedule_is_refused_at_the_decorator(either_client, schedule, message):
    with pytest.raises(InvalidArgumentError, match=message):
        either_client.run_on_schedule("report", **schedule)


def test_work_of_the_wrong_kind_is_refused_at_the_decorator(either_client):
    def plain(_):
        pass

    def generator(_):
        yield

    async def coroutine(_):
        pass

    decorate = either_client.run_on_schedule("report", cron="@daily")
    refused = [(generator, "yield"), (functools.partial(plain, 1), "its run")]
    if isinstance(either_client, Client):
        refused.append((coroutine, "async def"))
    for work, message in refused:
        with pytest.raises(TypeError, match=message):
            decorate(work)
    assert callable(decorate(functools.wraps(plain)(lambda run: plain(run))))  # noqa: PLW0108


def test_an_annotation_may_name_what_only_a_type_checker_imports(either_client):
    names, annotation = {}, "Run" if sys.version_info >= (3, 14) else "'Run'"
    exec(f"def report(run: {annotation}): ...", names)  # noqa: S102
    assert callable(either_client.run_on_schedule("report", cron="@daily")(names["report"]))


def test_wrong_arguments_are_refused_before_the_first_due_time(client):
    report = client.run_on_schedule("report", cron="@yearly")(lambda run, *, day: None)
    for args, kwargs in [((), {}), ((1,), {"day": 1}), ((), {"day": 1, "week": 2})]:
        with pytest.raises(TypeError, match="these arguments"):
            report(*args, **kwargs)


def test_a_failure_that_the_work_records_itself_is_logged(client, start, until, caplog):
    start(client.run_on_schedule("report", every=LONG)(lambda run: run.fail("disk full")))
    until(lambda: "disk full" in caplog.text)
    assert [record.levelno for record in caplog.records if "disk full" in record.getMessage()] == [logging.ERROR]


def test_a_run_that_was_interrupted_before_the_start_gives_the_metric_0(client, endpoint, start, until):
    with Client(endpoint, prefix=client.prefix) as earlier:
        _run = earlier.once("import", every=LONG)
    start(client.run_on_schedule("import", every=LONG)(lambda _: None))
    until(lambda: '/jobs/import"} 0' in client.metrics())
