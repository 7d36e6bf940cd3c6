"""Calls that list the jobs of all hosts, and steer them."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeVar

from gocore_etcd import _native
from gocore_etcd._errors import invalid
from gocore_etcd._internal.arguments import check_str
from gocore_etcd._internal.waiting.call import Call, unchanged_result
from gocore_etcd._job import Job, JobStatus
from gocore_etcd._time import Timeout, from_unix_millis, request_timeout_ns, wait_timeout_ns

if TYPE_CHECKING:
    from collections.abc import Callable

    from gocore_etcd._internal.client.base import ClientBase
    from gocore_etcd._native import _JobFields, _JobStatusFields

T = TypeVar("T")


def jobs(client: ClientBase, timeout: Timeout) -> Call[list[Job]]:
    """List the last run of each job."""
    op = "job.list"
    native, nanos = client._native_client(op), request_timeout_ns(op, timeout)  # noqa: SLF001
    return Call(op, lambda: _native.job_list(native, nanos), lambda found: [_to_job(each) for each in found])


def job_status(client: ClientBase, timeout: Timeout) -> Call[list[JobStatus]]:
    """List each job that is scheduled or has run."""
    op = "job.list"
    native, nanos = client._native_client(op), request_timeout_ns(op, timeout)  # noqa: SLF001
    return Call(op, lambda: _native.job_status(native, nanos), lambda found: [_to_status(each) for each in found])


def request_run(client: ClientBase, name: str, timeout: Timeout) -> Call[None]:
    """Request a run."""
    return _steer(client, "job.request_run", _native.job_request_run, name, timeout)


def run_job(client: ClientBase, name: str, timeout: Timeout) -> Call[Job]:
    """Request a run, and wait for its end."""
    op = "job.run_job"
    native, job = client._native_client(op), check_str(op, "name", name)  # noqa: SLF001
    if (nanos := wait_timeout_ns(op, timeout)) == 0:
        raise invalid(op, "timeout", "0 leaves no time for the run; use request_run")
    return Call(op, lambda: _native.job_run(native, nanos, job), _to_job)


def pause(client: ClientBase, name: str, timeout: Timeout) -> Call[None]:
    """Pause a job."""
    return _steer(client, "job.pause", _native.job_pause, name, timeout)


def resume(client: ClientBase, name: str, timeout: Timeout) -> Call[None]:
    """End a pause."""
    return _steer(client, "job.resume", _native.job_resume, name, timeout)


def reset(client: ClientBase, name: str, timeout: Timeout) -> Call[bool]:
    """Forget a job."""
    return _steer(client, "job.reset", _native.job_reset, name, timeout)


def _steer(
    client: ClientBase,
    op: str,
    start: Callable[[_native.Client, int | None, str], _native.Operation[T]],
    name: str,
    timeout: Timeout,
) -> Call[T]:
    native, job = client._native_client(op), check_str(op, "name", name)  # noqa: SLF001
    nanos = request_timeout_ns(op, timeout)
    return Call(op, lambda: start(native, nanos, job), unchanged_result)


def _to_status(fields: _JobStatusFields) -> JobStatus:
    return JobStatus(
        name=fields["name"],
        schedule=fields["schedule"],
        next_due=None if fields["next_due"] is None else from_unix_millis(fields["next_due"]),
        is_paused=fields["is_paused"],
        is_requested=fields["is_requested"],
        hosts=tuple(fields["hosts"]),
        runs=tuple(_to_job(run) for run in fields["runs"]),
        problem=fields["problem"],
    )


def _to_job(fields: _JobFields) -> Job:
    return Job(
        name=fields["name"],
        due=from_unix_millis(fields["due"]),
        state=fields["state"],
        reason=fields["reason"],
        attempt=fields["attempt"],
        host=fields["host"],
        pid=fields["pid"],
        started=from_unix_millis(fields["started"]),
        duration=fields["duration"],
        token=fields["token"],
    )
