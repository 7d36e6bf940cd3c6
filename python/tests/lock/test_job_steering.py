"""Listing, requesting, pausing and stopping jobs, and their time limit. The tests request their runs."""

import queue
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from zoneinfo import ZoneInfo

import pytest

from gocore_etcd import DeadlineExceededError, InvalidArgumentError, LossReason, LostError, NotFoundError, Scheduler
from support.async_adapter import each_api

WAIT_TIMEOUT = 60
LONG = 1_500_000_000
"""A period that does not end during a test."""


@pytest.fixture
def schedule(until):
    """Let a client run the job "report" in a thread. Return the future of that call once the job is listed."""
    hosts = []

    def schedule(host, work, **options):
        hosts.append(host)
        call = threads.submit(host.run_on_schedule("report", **(options or {"every": LONG}))(work))
        until(lambda: any(job.hosts and job.schedule for job in host.job_status()))
        return call

    with ThreadPoolExecutor() as threads:
        yield schedule
        for host in hosts:
            host.close()


@each_api
def test_a_job_is_listed_before_its_first_run_until_it_is_reset(client, other_client, schedule, until):
    schedule(other_client, print, cron="0 0 1 1 *", time_zone=ZoneInfo("Asia/Tokyo"))
    (job,) = client.job_status()
    assert (job.name, job.schedule, job.hosts) == ("report", "0 0 1 1 * Asia/Tokyo", (socket.gethostname(),))
    assert (job.runs, job.problem, job.is_paused, job.is_requested) == ((), "", False, False)
    assert job.next_due == datetime(job.next_due.year, 12, 31, 15, tzinfo=UTC)
    assert client.jobs() == []
    other_client.close()
    assert "host" in until(lambda: client.job_status()[0].problem)
    assert (client.reset_job("report"), client.reset_job("report"), client.job_status()) == (True, False, [])


@each_api
def test_a_requested_run_is_another_attempt_of_the_latest_due_time(client, other_client, schedule):
    schedule(other_client, lambda run: 1 / (run.attempt - 1))
    failed, succeeded = client.run_job("report"), client.run_job("report", timeout=WAIT_TIMEOUT)
    assert (failed.state, failed.reason, failed.attempt) == ("failed", "ZeroDivisionError", 1)
    assert (succeeded.state, succeeded.attempt) == ("succeeded", 2)
    assert failed.due == succeeded.due == datetime.fromtimestamp(LONG, UTC)
    assert client.job_status()[0].runs == (succeeded, failed)


@each_api
def test_a_request_waits_for_the_lock_and_outlasts_its_timeout(client, other_client, schedule):
    has_run = threading.Event()
    schedule(other_client, lambda _: has_run.set())
    with client.lock("report"):
        assert client.request_run("report") is None
        with pytest.raises(DeadlineExceededError):
            client.run_job("report", timeout=0.2)
        assert client.job_status()[0].is_requested
    assert has_run.wait(WAIT_TIMEOUT)


@each_api
def test_a_paused_job_has_no_next_due_time(client, other_client, schedule):
    schedule(other_client, print)
    assert client.pause_job("report") is None
    assert [(job.is_paused, job.next_due) for job in client.job_status()] == [(True, None)]
    assert client.resume_job("report") is None
    next_due = datetime.fromtimestamp(2 * LONG, UTC)
    assert [(job.is_paused, job.next_due) for job in client.job_status()] == [(False, next_due)]


@each_api
def test_an_unknown_job_and_wrong_arguments_are_refused(client):
    for steer in client.request_run, client.run_job, client.pause_job, client.resume_job:
        with pytest.raises(NotFoundError):
            steer("report")
        with pytest.raises(TypeError, match="name"):
            steer(1)
    with pytest.raises(InvalidArgumentError, match="timeout: "):
        client.run_job("report", timeout=0)
    with pytest.raises(InvalidArgumentError, match="wait: "):
        client.stop_jobs(-1)
    client.once("report", due=0).finish()


@each_api
def test_a_stop_lets_the_run_finish_and_starts_no_other(client, schedule, until):
    began, may_end = threading.Event(), threading.Event()

    def work(run):
        began.set()
        may_end.wait(WAIT_TIMEOUT)
        run.client.kv.put(client.key("done"), "")

    def is_stopping():
        if run := client.once("other", every=0.001):
            run.finish()
        return run is None

    call = schedule(client, work)
    client.request_run("report")
    assert began.wait(WAIT_TIMEOUT)
    client.request_run("report")
    with ThreadPoolExecutor() as threads:
        stopped = threads.submit(client.stop_jobs, WAIT_TIMEOUT)
        until(is_stopping)
        assert not stopped.done()
        may_end.set()
    assert (stopped.result(), call.result(WAIT_TIMEOUT)) == (True, None)
    job = client.job_status()[-1]
    assert ([run.state for run in job.runs], job.is_requested) == (["succeeded"], True)


@each_api
def test_a_run_that_outlasts_the_stop_keeps_its_lock_and_gets_no_result(client, other_client):
    run = client.once("report", due=0)
    assert client.stop_jobs(0.01) is False
    assert run.loss_reason is LossReason.STOPPED
    assert other_client.try_lock("report") is None
    with pytest.raises(LostError):
        run.finish()
    with other_client.lock("report", timeout=WAIT_TIMEOUT):
        assert [job.state for job in client.jobs()] == ["interrupted"]


def test_a_signal_handler_in_the_work_can_stop_the_jobs(script, other_client):
    other_client.once("report", due=0).finish()
    code, out, err = script.run(f"""
        import signal
        from gocore_etcd import Client

        with Client(ENDPOINT, prefix=PREFIX) as client:
            signal.signal(signal.SIGTERM, lambda *_: print(client.stop_jobs(600)))
            client.run_on_schedule("report", every={LONG})(lambda _: signal.raise_signal(signal.SIGTERM))()
    """)
    assert (code, out) == (0, "False\n"), err
    assert [(job.due.timestamp(), job.state) for job in other_client.jobs()] == [(LONG, "succeeded")]


def test_a_run_fails_at_its_time_limit_and_keeps_its_lock_until_its_work_ends(client, other_client):
    jobs, reasons, may_end = Scheduler(), queue.Queue(), threading.Event()

    @jobs.job("report", every=LONG, time_limit=1)
    def report(run):
        run.on_lost(lambda: reasons.put(run.loss_reason))
        may_end.wait(WAIT_TIMEOUT)

    with jobs.running(client):
        run = client.run_job("report")
        assert (run.state, "time limit" in run.reason) == ("failed", True)
        assert reasons.get(timeout=WAIT_TIMEOUT) == "stopped"
        assert other_client.try_lock("report") is None
        may_end.set()
    with other_client.lock("report", timeout=WAIT_TIMEOUT):
        assert client.jobs() == [run]
