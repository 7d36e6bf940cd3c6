"""Mistakes that look right get one warning that says what to write instead. Their results do not change."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest

from gocore_etcd import UnavailableError, WrongContextError
from support.async_adapter import each_api
from support.helpers import reserved_port

PROGRAM = """
import asyncio, os
from gocore_etcd import Client, aio, config
client = Client(ENDPOINT, prefix=PREFIX)
"""


@pytest.fixture
def warnings_of(script):
    """Run a program, whose log is complete when it has ended."""

    def warnings_of(source):
        code, _, stderr = script.run(PROGRAM + source, "-Wignore::DeprecationWarning")
        assert code == 0, stderr
        return stderr.splitlines()

    return warnings_of


def test_a_lease_that_is_collected_while_alive_warns_once_for_each_client(warnings_of):
    lines = warnings_of("""
client.lease(10)
client.lease(10)
async def main():
    async with aio.Client(ENDPOINT, prefix=PREFIX) as client:
        await client.lease(10)
        await asyncio.sleep(0)
asyncio.run(main())
""")
    assert len(lines) == 2
    assert all("a lease ends after its TTL" in line and "`with`" in line for line in lines)


def test_handles_that_end_in_any_other_way_do_not_warn(warnings_of):
    assert not warnings_of("""
client.lock("released").unlock()
with client.lease(10), client.candidacy("k", "me") as candidacy:
    while not candidacy.leadership:
        candidacy.next()
del candidacy
with Client(ENDPOINT, prefix=PREFIX) as closed:
    lock = closed.lock("closed")
lock = client.lock("forked, and kept until the exit")
if os.fork() == 0:
    with Client(ENDPOINT):
        del lock
    sys.exit()
os.wait()
def main():
    local = client.lock("local")
    sys.exit()
main()
""")


def test_files_that_a_manager_does_not_read_are_named(warnings_of, tmp_path):
    (tmp_path / "app.json").write_text('{"port": 2}')
    first_start, second_start = warnings_of(f"""
import dataclasses, datetime
@dataclasses.dataclass
class Settings:
    port: int = 1
    pause: datetime.timedelta = datetime.timedelta(seconds=90)
for start in range(2):
    manager = config.Manager("app", Settings(), path={str(tmp_path)!r}, save_defaults=True)
    assert manager.read() == manager.read() == Settings()
""")
    assert "app.json is not read" in first_start
    assert "app.json is not read" in second_start


@each_api
def test_a_call_of_a_view_says_that_etcd_cannot_be_reached(api, until):
    def message():
        with pytest.raises(UnavailableError) as raised, view.call():
            pass
        assert "no instance" not in str(raised.value)
        return str(raised.value)

    with (
        reserved_port() as port,
        api.Client(f"127.0.0.1:{port.getsockname()[1]}", lazy=True) as client,
        client.service_view("billing") as view,
    ):
        until(lambda: "cannot reach etcd" in message())


def test_a_guard_among_the_conditions_names_its_argument(etcd_client):
    with etcd_client.lock("report") as lock, etcd_client.campaign("report", "me") as leadership:
        for guard in (lock.guard(), lock, leadership.guard(), leadership):
            with pytest.raises(TypeError, match=r"when\[0\] must be Compare.*guard="):
                etcd_client.kv.txn([guard])


def test_the_refusal_in_an_event_loop_names_a_way_that_needs_no_await(client):
    async def import_in_a_loop():
        with pytest.raises(WrongContextError, match=r"ThreadPoolExecutor\(\).submit\(function\).result\(\)"):
            client.services()
        with ThreadPoolExecutor() as pool:
            return pool.submit(client.services).result()

    assert asyncio.run(import_in_a_loop()) == []


def test_a_loss_handler_that_needs_arguments_is_one_warning_and_no_other_handler_is(script):
    code, _, err = script.run("""
        import functools
        from unittest import mock
        from gocore_etcd import Client

        class Work:
            def pause(self, reason=None, *others, now=True): ...
            def stop(self, reason, *, now): ...

        work = Work()
        supplied = functools.partial(work.stop, "lost", now=True)
        with Client(ENDPOINT, prefix=PREFIX) as client, client.lock("work") as lock:
            for handler in work.pause, supplied, functools.wraps(work.stop)(lambda: 0), mock.Mock(), print, Work:
                lock.on_lost(handler)
            lock.on_lost(work.stop)
            lock.on_lost(work.stop)
        """)
    warning = "the handler Work.stop will fail at a loss: it is called without arguments, but needs 'reason', 'now'"
    assert (code, err) == (0, f"gocore_etcd: lock.on_lost: {warning}\n")
