"""Keys in a layout of the user's own: publishing, viewing, creating and awaiting them."""

import queue
from concurrent.futures import ThreadPoolExecutor

import pytest

from gocore_etcd import (
    AlreadyExistsError,
    ClosedError,
    ConflictError,
    DeadlineExceededError,
    InvalidArgumentError,
    Op,
    Range,
    RegistrationState,
)
from support.async_adapter import each_api
from support.helpers import watcher_count


@each_api
def test_a_published_key_comes_back_until_it_is_unpublished(client, other_client, until):
    key, states = client.key("workers").encode() + b"/\xff\0", queue.Queue()
    with client.kv.publish(key, "idle", ttl=60) as worker:
        worker.on_state(lambda state: states.put(state))  # noqa: PLW0108
        assert states.get(timeout=60) is RegistrationState.REGISTERED
        assert (worker.key, other_client.kv.get(key).lease) == (key, worker.lease_id)
        with pytest.raises(AlreadyExistsError):
            other_client.kv.publish(key, "other", exclusive=True)
        worker.update("busy")
        other_client.kv.delete(key)
        assert other_client.kv.wait_for(key, 60).value == b"busy"
        worker.pause()
        assert (worker.state, other_client.kv.get(key)) == (RegistrationState.PAUSED, None)
        worker.resume()
    assert (worker.state, other_client.kv.get(key)) == (RegistrationState.DEREGISTERED, None)
    with pytest.raises(ClosedError, match=r"publication\.update"):
        worker.update("late")

    older = client.kv.publish(key, "older")
    other_client.kv.publish(key, "newer")
    until(lambda: older.state is RegistrationState.CONFLICT)
    with pytest.raises(ConflictError), older:
        pytest.fail("the other client has taken over the key")
    assert other_client.kv.get(key).value == b"newer", "the client keeps a publication alive"


def test_an_exclusive_publication_in_the_background_ends_in_conflict(client, other_client, until):
    key = client.key("status")
    other_client.kv.publish(key, "first", ttl=60)
    second = client.kv.publish(key, "second", exclusive=True, background=True)
    until(lambda: second.state is not RegistrationState.RECOVERING)
    assert (second.state, client.kv.get(key).value) == (RegistrationState.CONFLICT, b"first")


def test_an_older_publication_in_the_background_takes_the_key_once_it_reaches_etcd(proxied, other_client, until):
    client, proxy = proxied
    key = client.key("status")
    proxy.pause()
    older = client.kv.publish(key, "older", ttl=60, background=True)
    newer = other_client.kv.publish(key, "newer", ttl=60)
    proxy.resume()
    until(lambda: (older.state, newer.state) == (RegistrationState.REGISTERED, RegistrationState.CONFLICT))
    assert other_client.kv.get(key).value == b"older"


@pytest.mark.parametrize("resumes", [False, True])
@pytest.mark.parametrize("write", ["put", "publish"])
def test_a_paused_publication_leaves_the_key_to_another_process_that_has_written_it(
    client, other_client, until, write, resumes
):
    key = client.key("status")
    paused = client.kv.publish(key, "ours", ttl=60)
    paused.pause()
    getattr(other_client.kv, write)(key, "theirs")
    theirs = other_client.kv.get(key)
    if resumes:
        with pytest.raises(ConflictError, match=r"publication\.resume"):
            paused.resume()
        until(lambda: paused.state is RegistrationState.CONFLICT)
    paused.unpublish()
    assert (theirs.value, other_client.kv.get(key)) == (b"theirs", theirs)


def test_after_a_conflict_a_published_key_comes_back_when_the_other_has_left(client, other_client, until):
    key = client.key("status")
    older = client.kv.publish(key, "older", ttl=60)
    with other_client.kv.publish(key, "newer", ttl=60):
        until(lambda: older.state is RegistrationState.CONFLICT)
        with pytest.raises(ConflictError):
            older.update("again")
    until(lambda: older.state is RegistrationState.REGISTERED)
    assert client.kv.get(key).value == b"again"


@each_api
def test_the_client_keeps_and_lists_only_the_newest_publication_of_a_key(client, other_client, until):
    key = client.key("status")

    def states():
        return [instance["state"] for instance in client.status()["instances"]]

    first = client.kv.publish(key, "a")
    client.kv.publish(key, "b")
    until(lambda: first.state is RegistrationState.CONFLICT)
    assert states() == ["registered"]
    other_client.kv.publish(key, "of another program")
    until(lambda: states() == ["conflict"])
    client.kv.publish(key, "c")
    assert (states(), len(client._kept_keys.all)) == (["registered"], 1)


@each_api
def test_a_view_follows_its_range(client, other_client):
    one, two, revisions = client.key("workers", "1"), client.key("workers", "2"), queue.Queue()
    first = other_client.kv.put(one, "idle")
    with client.kv.view(client.below("workers")) as view:
        view.wait_synced(1, timeout=60)  # until it has at least one key
        assert (view.get(one).value, view.get(two)) == (b"idle", None)
        view.on_change(lambda revision: revisions.put(revision))  # noqa: PLW0108
        assert revisions.get(timeout=60) >= first
        second = other_client.kv.put(two, "busy")
        assert revisions.get(timeout=60) == second == view.revision == view.list().revision
        # An age of 0 means that the view is current.
        assert ([kv.value for kv in view.list().kvs], view.age()) == ([b"idle", b"busy"], 0)
        with pytest.raises(DeadlineExceededError):
            view.wait_synced(3, timeout=0.01)
    with pytest.raises(ClosedError):
        view.get(one)


def test_a_view_shows_one_revision_while_transactions_change_several_keys(client, other_client):
    puts = [Op.put(client.key("flags", str(number)), "") for number in range(50)]

    def write(times):
        return [other_client.kv.txn(then=puts).revision for _ in range(times)]

    written, seen = write(1), set()
    with client.kv.view(client.below("flags")) as view, ThreadPoolExecutor() as thread:
        view.wait_synced(timeout=60)
        writing, revision = thread.submit(write, 100), 0
        while not writing.done() or revision < writing.result()[-1]:
            listing = view.list()
            revision = listing.revision
            seen.add((revision, tuple(kv.mod_revision for kv in listing.kvs)))
    written += writing.result()
    for revision, shown in seen:
        assert shown == (max(each for each in written if each <= revision),) * len(puts)


def test_a_view_converts_only_what_has_changed_and_each_caller_gets_a_list_of_its_own(client, until):
    client.kv.txn(then=[Op.put(client.key("w", name), "old") for name in "bcdef"])
    with client.kv.view(client.below("w")) as view:
        view.wait_synced(5, timeout=60)
        before = view.list().kvs
        view.list().kvs.clear()
        assert [id(kv) for kv in view.list().kvs] == [id(kv) for kv in before]
        changes = [Op.put(client.key("w", name), "new") for name in "adg"]
        revision = client.kv.txn(then=[*changes, Op.delete(client.key("w", "b"))]).revision
        until(lambda: view.revision == revision)
        after = view.list()
    assert (after.kvs, after.count, after.revision) == (client.kv.list(client.below("w")).kvs, 6, revision)
    assert [any(kv is old for old in before) for kv in after.kvs] == [kv.value == b"old" for kv in after.kvs]


def test_a_view_has_a_length_and_members(client):
    key = client.key("one")
    client.kv.put(key, "")
    with client.kv.view(key) as view:
        view.wait_synced(timeout=60)
        assert (len(view), key in view, "/other" in view) == (1, True, False)


@each_api
def test_a_key_is_created_once_and_can_be_awaited(client, other_client, endpoint, until):
    key = client.key("ready")
    until(lambda: watcher_count(endpoint) == 0, "the end of the watches of earlier tests")
    with ThreadPoolExecutor() as thread:
        waiting = thread.submit(client.kv.wait_for, key, 60)
        until(lambda: watcher_count(endpoint) == 1, "the watch for the missing key")
        for timeout in (0, 0.01):
            with pytest.raises(DeadlineExceededError, match=r"kv\.wait_for.*ready"):
                client.kv.wait_for(key, timeout)
        assert not waiting.done()
        revision = other_client.kv.put_if_absent(key, "first")
        assert waiting.result().mod_revision == revision
    assert client.kv.put_if_absent(key, "second") is None
    assert client.kv.wait_for(key, 0).value == b"first"


@each_api
def test_a_lock_and_a_leadership_report_how_long_they_remain(client):
    for held in (client.lock("a", ttl=60), client.campaign("a", "me", ttl=60)):
        with held:
            assert 0 < held.remaining() < 60
        assert held.remaining() == 0


def test_bad_arguments_are_refused_by_name(client):
    for argument, call in [
        ("key", lambda: client.kv.publish("", "")),
        ("value", lambda: client.kv.publish("/a", bytes(2**20 + 1))),
        ("ttl", lambda: client.kv.publish("/a", "", -1)),
        ("range", lambda: client.kv.view(Range.prefix("/a", limit=1))),
        ("min_keys", lambda: client.kv.view("/a").wait_synced(-1)),
        ("key", lambda: client.kv.put_if_absent("", "")),
        ("key", lambda: client.kv.wait_for("")),
        ("timeout", lambda: client.kv.wait_for("/a", -1)),
    ]:
        with pytest.raises(InvalidArgumentError, match=f"{argument}: "):
            call()
