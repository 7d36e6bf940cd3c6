"""Health checks: functions of the application that pause and resume its registration."""

import asyncio
import itertools
import subprocess
import sys
import threading
import time
import types
from concurrent.futures import ThreadPoolExecutor

import pytest

from gocore_etcd import Descriptor, InvalidArgumentError, RegistrationState
from support.async_adapter import each_api
from support.task_groups import survive_failed_task_group


async def async_check():
    return True


INSTANCE = Descriptor("billing", "billing-1", "10.0.0.5:8080")


@each_api
def test_a_registration_is_paused_while_its_health_check_fails_or_does_not_return(client, other_client, until):
    may_return, calls = threading.Event(), itertools.count()
    current_check = [may_return.wait]

    def check():
        next(calls)
        return current_check[0]()

    registration = client.register(INSTANCE, check=check, check_interval=0.05, check_timeout=0.5)
    until(lambda: registration.state is RegistrationState.PAUSED)
    may_return.set()
    until(lambda: registration.state is RegistrationState.REGISTERED)
    truthy_failures = (ConnectionError, lambda: ConnectionError, lambda: (False, "down"))
    for fails in (lambda: None, lambda: 1 / 0, async_check, *truthy_failures):
        current_check[0] = fails
        until(lambda: registration.state is RegistrationState.PAUSED)
        registration.resume()
        assert other_client.discover("billing") == [], "the check fails"
        current_check[0] = lambda: "well"
        until(lambda: registration.state is RegistrationState.REGISTERED)
    registration.pause()
    before = next(calls)
    while next(calls) < before + 8:
        time.sleep(0.01)
    assert other_client.discover("billing") == [], "the owner has paused it"
    registration.deregister()
    assert registration.state is RegistrationState.DEREGISTERED


@pytest.mark.parametrize("exclusive", [False, True])
def test_an_older_instance_whose_check_passes_late_waits_for_a_newer_one(client, other_client, until, exclusive):
    healthy = threading.Event()
    check = {"check": healthy.is_set, "check_interval": 0.05, "check_timeout": 60}
    older = client.register(INSTANCE, ttl=60, exclusive=exclusive, **check)
    newer = other_client.register(INSTANCE, ttl=60)
    assert (older.state, newer.state) == (RegistrationState.PAUSED, RegistrationState.REGISTERED)
    healthy.set()
    until(lambda: older.state is not RegistrationState.PAUSED)
    assert (older.state, client.kv.get(newer.key).lease) == (RegistrationState.CONFLICT, newer.lease_id)
    newer.deregister()
    until(lambda: older.state is RegistrationState.REGISTERED)


def test_a_health_check_in_asyncio_may_be_a_plain_function(run_with_aio_client):
    async def scenario(client):
        states = asyncio.Queue()
        async with client.register(INSTANCE, check=lambda: False, check_interval=0.01) as registration:
            registration.on_state(states.put)
            while await states.get() is not RegistrationState.PAUSED:
                pass

    run_with_aio_client(scenario)


@each_api
def test_an_instance_is_listed_only_after_its_first_check_has_passed(client, other_client, caplog, until):
    seen = []

    def check():
        seen.append(other_thread.submit(other_client.discover, "billing").result())
        if len(seen) == 1:
            raise ConnectionError("no postgres://app:s3cret@db/billing")
        return True

    with ThreadPoolExecutor() as other_thread:
        with client.register(INSTANCE, check=check, check_interval=3600, timeout=60) as registration:
            assert (registration.state, other_client.discover("billing")) == (RegistrationState.PAUSED, [])
        until(lambda: "it raised ConnectionError: no postgres://***@db/billing" in caplog.text)
        assert "s3cret" not in caplog.text
        with client.register(INSTANCE, check=check, check_interval=3600, timeout=60) as registration:
            assert (registration.state, other_client.discover("billing")) == (RegistrationState.REGISTERED, [INSTANCE])
    assert seen == [[], []]


@each_api
def test_the_command_of_a_failed_subprocess_is_not_logged(client, caplog, until):
    def check():
        subprocess.run(["/bin/sh", "-c", "exit 3", "-ps3cret"], check=True)

    with client.register(INSTANCE, check=check, check_interval=3600, timeout=60):
        until(lambda: "Command '***' returned non-zero exit status 3" in caplog.text)
    assert "s3cret" not in caplog.text


@each_api
def test_a_check_that_exits_has_failed_at_once(client, caplog, until):
    with client.register(INSTANCE, check=lambda: sys.exit("down"), check_interval=3600, timeout=60):
        until(lambda: "it raised SystemExit: down" in caplog.text)


def test_a_check_that_awaits_a_cancelled_future_has_failed_at_once(run_with_aio_client, caplog, until):
    async def check():
        future = asyncio.get_running_loop().create_future()
        future.cancel()
        await future

    async def scenario(client):
        async with client.register(INSTANCE, check=check, check_interval=3600, timeout=60):
            pass

    run_with_aio_client(scenario)
    until(lambda: "it raised CancelledError" in caplog.text)


COMMAND_ERROR = subprocess.CalledProcessError(3, ["ping", "-a", "s3cret"])


@pytest.mark.parametrize(
    ("result", "reason"),
    [
        (RuntimeError(f"redis: {COMMAND_ERROR}"), "redis: Command '***' returned non-zero exit status 3"),
        # The wording of Python 3.15.
        (RuntimeError("Command ['ping', 's3cret'] returned non-zero exit status 3."), "Command '***' returned"),
        (RuntimeError("Command \"ping 's3cret'\" returned non-zero exit status 3."), "Command '***' returned"),
        (RuntimeError("Command ['ping', 's3cret'] died with <Signals.SIGKILL: 9>."), "Command '***' died with"),
        (RuntimeError("a Command [1] died with 9, Command ['s3cret'] died with 15"), "a Command '***' died with 15"),
        (subprocess.CalledProcessError(-9, ["ping", "s3cret"]), "Command '***' died with"),
        (subprocess.CalledProcessError(-999, ["ping", "s3cret"]), "Command '***' died with"),
        (subprocess.TimeoutExpired(["ping", "s3cret"], 1), "Command '***' timed out"),
        (RuntimeError(repr(COMMAND_ERROR)), "RuntimeError: CalledProcessError(***"),
        (FileNotFoundError(2, "No such file", "ping -a s3cret"), "No such file: 'ping ***'"),
        (ExceptionGroup("tasks", [ConnectionError("refused")]), "ConnectionError: refused"),
        (subprocess.CompletedProcess(["ping", "s3cret"], 3), "its command exited with 3"),
        (types.SimpleNamespace(status_code=503), "it got the HTTP status 503"),
        (types.SimpleNamespace(status=404), "it got the HTTP status 404"),
        ((healthy for healthy in [False]), "has returned a generator"),
    ],
)
def test_the_reason_names_the_error_and_no_command(client, caplog, until, result, reason):
    with client.register(INSTANCE, check=lambda: result, check_interval=3600, timeout=60):
        until(lambda: reason in caplog.text)
    assert "s3cret" not in caplog.text


def test_an_instance_is_paused_while_its_check_blocks_the_event_loop(run_with_aio_client, other_client):
    async def scenario(client):
        blocks, paused = threading.Event(), asyncio.Event()

        def check():
            while blocks.is_set() and thread.submit(other_client.discover, "billing").result():
                time.sleep(0.01)
            if blocks.is_set():
                paused.set()
            return True

        with ThreadPoolExecutor() as thread:
            async with client.register(INSTANCE, check=check, check_interval=0.01, check_timeout=0.5) as registration:
                while registration.state is not RegistrationState.REGISTERED:  # noqa: ASYNC110
                    await asyncio.sleep(0.01)
                blocks.set()
                await paused.wait()
                blocks.clear()

    run_with_aio_client(scenario)


def test_an_async_check_that_hangs_is_cancelled_so_that_the_next_one_can_pass(run_with_aio_client):
    async def scenario(client):
        calls, states = itertools.count(), asyncio.Queue()

        async def check():
            return next(calls) > 0 or await asyncio.Event().wait()

        async with client.register(INSTANCE, check=check, check_interval=0.1) as registration:
            registration.on_state(states.put)
            while await states.get() is not RegistrationState.REGISTERED:
                pass

    run_with_aio_client(scenario)


def test_an_async_check_runs_again_after_a_failed_task_group_and_a_timeout(run_with_aio_client):
    async def scenario(client):
        calls, runs_again = itertools.count(), asyncio.Event()

        async def check():
            if next(calls) == 0:
                await survive_failed_task_group()
                await asyncio.Event().wait()
            runs_again.set()
            return True

        async with client.register(INSTANCE, check=check, check_interval=0.1):
            await asyncio.wait_for(runs_again.wait(), 60)

    run_with_aio_client(scenario)


def test_what_cannot_be_a_health_check_is_refused(client):
    async def check():
        pass

    class Check:
        async def __call__(self):
            pass

    for arguments, message_part in [
        ({"check": 1}, "check"),
        ({"check": check}, "async"),
        ({"check": Check()}, "async"),
        ({"check_interval": "1"}, "interval"),
    ]:
        with pytest.raises(TypeError, match=message_part):
            client.register(INSTANCE, **arguments)
    for argument in ("check_interval", "check_timeout", "check_failures"):
        with pytest.raises(InvalidArgumentError, match=argument):
            client.register(INSTANCE, check=list, **{argument: 0})
    assert client.discover("billing") == []
