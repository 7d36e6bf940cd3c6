"""Work that only the leader does. How a loss cancels it in asyncio is in test_run_as_leader_aio.py."""

import base64
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

from gocore_etcd import AGAIN, ClosedError, DeadlineExceededError, LostError, PermissionDeniedError, UnavailableError
from gocore_etcd._internal.client import block_exit
from gocore_etcd._internal.election.run import Backoff
from support.async_adapter import each_api
from support.helpers import enable_auth, post

TTL = 10


@each_api
def test_work_gets_the_leadership_and_its_arguments_and_returns_its_result(client, other_client, election_queue):
    # Keeps the leadership alive. Otherwise dropping it would release it without resigning.
    kept = []

    @client.run_as_leader("k", "me", ttl=TTL)
    def work(leadership, first, *, second):
        """The docstring of the work."""
        kept.append(leadership)
        assert leadership.is_leader()
        assert other_client.leader("k").token == leadership.token
        return first + second

    assert work(1, second=2) == 3
    assert election_queue("k") == [], "it has resigned"
    assert work.__doc__ == "The docstring of the work."


@each_api
def test_work_that_returns_again_pauses_and_lets_others_lead(client, other_client, election_queue, until):
    # Work that returns AGAIN resigns, campaigns again, and runs again when it leads.
    turns, other_tokens = [], []

    def run_candidate():
        with other_client.campaign("k", "other", ttl=TTL) as leadership:
            other_tokens.append(leadership.token)

    @client.run_as_leader("k", "me", ttl=TTL)
    def work(leadership):
        turns.append((leadership.token, time.monotonic()))
        if len(turns) == 1:
            threading.Thread(target=run_candidate).start()
            until(lambda: len(election_queue("k")) == 2)
        return AGAIN if len(turns) < 4 else None

    assert work() is None
    (first, _), (second, started), _, (_, last) = turns
    assert first < other_tokens[0] < second
    assert last - started >= 0.9 * (0.05 + 0.1)


def test_there_is_no_pause_after_a_long_run():
    backoff = Backoff()
    pauses = [backoff.pause_after(seconds) for seconds in [0, 0, 1.9, 0, 0, 0, 0, 0, 2.0, 0]]
    wanted = [0.05, 0.1, 0.2, 0.4, 0.8, 1.6, 2, 2, 0, 0.05]
    assert pauses == [pytest.approx(pause, rel=0.1) for pause in wanted]


@each_api
def test_an_exception_of_the_work_is_raised_after_resigning(client, election_queue):
    @client.run_as_leader("k", "me", ttl=30)
    def work(_leadership, error):
        raise error

    for error in (ZeroDivisionError(), LostError("something else")):
        with pytest.raises(type(error)) as caught:
            work(error)
        assert caught.value is error
        assert election_queue("k") == []


@each_api
def test_work_may_resign_by_itself(client, election_queue):
    @client.run_as_leader("k", "me", ttl=TTL)
    def work(leadership):
        leadership.resign()
        assert election_queue("k") == []
        return "done"

    assert work() == "done"


def test_work_that_ends_because_of_a_loss_runs_again(client, delete_owner_key):
    tokens, running = [], []
    endings = [
        lambda _: None,
        lambda _: "of a loser",
        lambda leadership: leadership.put(client.key("x"), b""),
        lambda leadership: leadership.resign(),
    ]

    @client.run_as_leader("k", "me", ttl=TTL)
    def work(leadership):
        assert running == [], "the work runs twice at once"
        running.append(leadership)
        tokens.append(leadership.token)
        try:
            if not endings:
                return "done"
            delete_owner_key(leadership)
            assert leadership.wait_lost(timeout=60)
            assert client.leader("k") is None, "there is no new campaign until the work returns"
            return endings.pop()(leadership)
        finally:
            running.remove(leadership)

    assert work() == "done"
    assert tokens == sorted(set(tokens))
    assert len(tokens) == 5


def test_another_exception_after_a_loss_is_passed_on(client, delete_owner_key):
    @client.run_as_leader("k", "me", ttl=TTL)
    def work(leadership):
        delete_owner_key(leadership)
        assert leadership.wait_lost(timeout=60)
        raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        work()


@each_api
def test_while_etcd_is_down_a_result_is_returned_and_a_campaign_is_repeated(api, etcd, monkeypatch):
    monkeypatch.setattr(block_exit, "TIMEOUT", 0.5)
    with api.Client(etcd.endpoint, request_timeout=1) as client:

        @client.run_as_leader("k", "me", ttl=60)
        def work(leadership):
            if not leaderships:
                etcd.stop()
            leaderships.append(leadership)
            return leadership.is_leader()

        leaderships = []
        assert work()
        with pytest.raises((UnavailableError, TimeoutError)):
            client.campaign("k", "me", ttl=60)
        restarting = threading.Timer(0.5, etcd.start)
        restarting.start()
        assert work()
        restarting.join()


@pytest.fixture
def run_unable_to_resign(api, etcd, until, caplog):
    """Run work that stops etcd and returns AGAIN. Return the client, its leaderships, and how the run ends."""
    caplog.set_level("DEBUG", "gocore_etcd")
    # The work keeps its leaderships, and the session lives longer than the test. So only resigning can release the
    # first.
    client, turns, results = api.Client(etcd.endpoint, request_timeout=1), [], []

    @client.run_as_leader("k", "me", ttl=60)
    def work(leadership):
        turns.append(leadership)
        if len(turns) == 1:
            etcd.stop()
            return AGAIN
        return "done"

    def run():
        try:
            results.append(work())
        except ClosedError as error:
            results.append(error)

    thread = threading.Thread(target=run)
    thread.start()
    # Only the Python code's log records: those of the Rust core come from loggers with longer names.
    until(
        lambda: any(
            "election.resign: " in message for name, _, message in caplog.record_tuples if name == "gocore_etcd"
        )
    )

    def wait_for_result():
        thread.join(60)
        return results[0]

    return client, turns, wait_for_result


@each_api
def test_work_that_returned_again_while_etcd_was_down_runs_again_when_it_is_available(etcd, run_unable_to_resign):
    client, turns, wait_for_result = run_unable_to_resign
    etcd.start()
    assert wait_for_result() == "done", "the new campaign does not wait behind the key of the first leadership"
    assert turns[0].token < turns[1].token
    client.close()


@each_api
def test_closing_the_client_ends_a_run_that_cannot_resign(run_unable_to_resign):
    client, _, wait_for_result = run_unable_to_resign
    with pytest.raises(DeadlineExceededError, match=r"client\.close"):
        client.close(timeout=0.3)
    assert isinstance(wait_for_result(), ClosedError)


@each_api
def test_closing_the_client_ends_the_run(client, other_client, election_queue, until):
    failures = []

    def run(work):
        try:
            work()
        except ClosedError as error:
            failures.append(error)

    with other_client.campaign("k", "other", ttl=TTL):
        threads = [
            threading.Thread(target=run, args=[client.run_as_leader(key, "me", ttl=TTL)(work)])
            for key, work in {"k": lambda _: None, "w": lambda leading: leading.wait_lost() and AGAIN}.items()
        ]
        for thread in threads:
            thread.start()
        until(lambda: len(election_queue("k")) == 2 and len(election_queue("w")) == 1)
        client.close()
        for thread in threads:
            thread.join(60)
    assert len(failures) == 2


@each_api
@pytest.mark.parametrize("resigns", [False, True])
def test_a_result_after_close_counts_only_if_the_work_had_resigned(client, resigns):
    @client.run_as_leader("k", "me", ttl=TTL)
    def work(leadership):
        if resigns:
            leadership.resign()
        client.close()
        return "done"

    if resigns:
        assert work() == "done"
    else:
        with pytest.raises(ClosedError):
            work()


@each_api
@pytest.mark.parametrize("grouped", [False, True])
def test_work_that_fails_in_an_outage_is_logged_and_runs_again(api, proxied, prefix, caplog, grouped):
    (_, proxy), runs = proxied, []
    with api.Client(proxy.endpoint, prefix=prefix) as client:

        @client.run_as_leader("k", "me", ttl=600)
        def work(leadership):
            runs.append(leadership.token)
            if len(runs) == 1:
                proxy.pause()
                try:
                    client.kv.get("k", timeout=0.2)
                except DeadlineExceededError as error:
                    raise (ExceptionGroup("tasks", [error]) if grouped else error) from None
                finally:
                    proxy.resume()
            return len(runs)

        assert work() == 2
    assert ["kv.get" in message for message in caplog.messages if "failed in an outage" in message] == [True]


REQUESTS = {
    "leader": lambda client: client.leader("other", timeout=0.2),
    "discover": lambda client: client.discover("web", timeout=0.2),
    "lease": lambda client: client.lease(10, timeout=0.2),
    "try_lock": lambda client: client.try_lock("other", ttl=600, timeout=0.2),
    "lock with a new session": lambda client: client.lock("other", ttl=60, timeout=0.2),
    "publish": lambda client: client.kv.publish(client.key("other"), "", timeout=0.2),
    "once": lambda client: client.once("job", 3600, timeout=0.2),
    "put": lambda client: client.kv.put(client.key("other"), "", timeout=0.2),
}


@each_api
@pytest.mark.parametrize("call", REQUESTS.values(), ids=REQUESTS)
def test_a_timeout_that_ends_before_the_outage_is_known_does_not_end_the_call(api, proxied, prefix, call):
    (_, proxy), runs = proxied, []
    with api.Client(proxy.endpoint, prefix=prefix) as client:

        @client.run_as_leader("k", "me", ttl=600)
        def work(leadership):
            runs.append(leadership.token)
            if len(runs) == 1:
                proxy.pause()
                try:
                    call(client)
                finally:
                    proxy.resume()
            return len(runs)

        assert work() == 2


@each_api
def test_the_timeout_of_a_wait_for_another_program_ends_the_call(client, other_client):
    with other_client.lock("taken"):
        for wait in (lambda _: client.kv.wait_for("never", 0.3), lambda _: client.lock("taken", timeout=0.3)):
            with pytest.raises(DeadlineExceededError):
                client.run_as_leader("k", "me")(wait)()


@each_api
def test_a_generator_is_refused(client):
    class Export:
        def __call__(self, _leadership):
            yield

    class AsyncExport:
        async def __call__(self, _leadership):
            yield

    # The adapter for asyncio wraps functions, but not these.
    for work in (Export(), partial(Export().__call__), AsyncExport(), partial(AsyncExport().__call__)):
        with pytest.raises(TypeError, match="must not yield"):
            client.run_as_leader("k", "me")(work)


def test_async_work_is_refused_by_the_blocking_client(client):
    async def work(_leadership):
        pass

    with pytest.raises(TypeError, match=r"gocore_etcd\.aio"):
        client.run_as_leader("k", "me")(work)


@pytest.mark.parametrize(("is_lost", "others"), [(True, []), (True, [KeyError()]), (False, [])])
def test_a_group_of_nothing_but_lost_errors_counts_as_one(client, other_client, is_lost, others):
    group = ExceptionGroup("tasks", [LostError("a"), ExceptionGroup("inner", [LostError("b"), *others])])
    runs = []

    @client.run_as_leader("k", "me", ttl=TTL)
    def work(leadership):
        runs.append(leadership.token)
        if len(runs) > 1:
            return "done"
        if is_lost:
            other_client.kv.delete(other_client.below("elections", "k"))
        raise group

    if is_lost and not others:
        assert work() == "done"
    else:
        with pytest.raises(ExceptionGroup) as raised:
            work()
        assert raised.value is group


@each_api
def test_a_refusal_after_it_has_led_is_logged_and_tried_again(api, etcd, caplog, until):
    def grant(access):
        token = post(etcd.endpoint, "/v3/auth/authenticate", name="root", password="secret")["token"]
        first, end = (base64.b64encode(key).decode() for key in (b"/go-core/", b"/go-core0"))
        permission = {"permType": access, "key": first, "range_end": end}
        post(etcd.endpoint, "/v3/auth/role/grant", token, name="few", perm=permission)

    enable_auth(etcd.endpoint, "app", "secret", "/go-core/")
    runs = []
    with ThreadPoolExecutor() as pool, api.Client(etcd.endpoint, username="app", password="secret") as client:

        @client.run_as_leader("k", "me", ttl=TTL)
        def work(leadership):
            runs.append(leadership.token)
            if len(runs) > 1:
                return "done"
            leadership.resign()
            grant("READ")
            return AGAIN

        running = pool.submit(work)
        until(lambda: running.done() or "campaigning failed; trying again" in caplog.text)
        grant("READWRITE")
        assert running.result(60) == "done"


@each_api
def test_a_missing_permission_is_raised(api, etcd):
    enable_auth(etcd.endpoint, "app", "secret", "/other/")
    with api.Client(etcd.endpoint, username="app", password="secret") as client, pytest.raises(PermissionDeniedError):
        client.run_as_leader("k", "me", ttl=TTL)(lambda _: None)()
