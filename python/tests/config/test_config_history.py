"""The history of a configuration: versions are recorded, read, rolled back to and forgotten."""

from datetime import UTC, datetime, timedelta

import pytest

from gocore_etcd import ConflictError, FileSource, InvalidArgumentError, NotFoundError, UnsupportedError
from support.async_adapter import each_api


@each_api
def test_a_wrong_save_is_undone_and_a_manager_follows(api, client, until):
    source = client.config_source("app", history=True, history_max_versions=4)
    first = source.save({"port": 80}, message="first")
    client.kv.put(client.key("config", "app", "zip"), "01234")
    source.save({"port": 0})
    versions = source.history()
    # `by_others`: written by a program that records no history, like the plain put above.
    assert [(each.version, each.message, each.by_others) for each in versions] == [
        (1, "first", False),
        (2, "", True),
        (3, "", False),
    ]
    assert versions[0].revision == first
    assert abs(datetime.now(UTC) - versions[0].time) < timedelta(hours=1)
    assert source.load_version(1).nested() == {"port": 80}
    manager = api.config.Manager("app", {"port": 1, "zip": ""}, source=source)
    manager.start_watch()
    with pytest.raises(ConflictError):
        source.rollback(1, if_revision=first)
    with pytest.raises(NotFoundError, match="no version 9"):
        source.rollback(9)
    source.rollback(message="undone")
    with pytest.raises(ConflictError, match="version 4 is itself a rollback"):
        source.rollback()
    until(lambda: manager.get() == {"port": 80, "zip": "01234"})
    manager.set("port", 81)
    manager.stop_watch()
    assert [each.action for each in source.history()][1:] == ["save", "rollback to version 2", "set port"]
    source.forget_history()
    assert source.history() == []
    with pytest.raises(InvalidArgumentError, match="to_revision"):
        source.rollback(1, to_revision=first)
    source.rollback(to_revision=first)
    assert source.load().nested() == {"port": 80}


def test_a_password_leaves_the_history_only_if_it_is_changed_before_the_history_is_forgotten(client):
    source = client.config_source("app", history=True)

    def passwords():
        return {each.version: source.load_version(each.version)["password"] for each in source.history()}

    client.config_source("app").save({"password": "old"})  # without a history
    source.save({"password": "new"})
    assert passwords() == {1: "old", 2: "new"}

    source.forget_history()
    source.save({"password": "newer"})
    assert passwords() == {1: "new", 2: "newer"}, "the password that was stored is recorded again"

    source.forget_history()
    source.save({"password": "newer", "port": 80})
    assert passwords() == {1: "newer", 2: "newer"}


def test_arguments_that_would_have_no_effect_are_refused(client, tmp_path):
    with pytest.raises(InvalidArgumentError, match="message"):
        client.config_source("app").save({}, message="lost")
    with pytest.raises(UnsupportedError):
        FileSource(tmp_path).save({}, message="lost")
    for options in [{"history_max_bytes": 1}, {"history": True, "history_max_versions": 1}]:
        with pytest.raises(InvalidArgumentError):
            client.config_source("app", **options)
    for version in [0, -1, 2**64]:
        with pytest.raises(InvalidArgumentError, match="version"):
            client.config_source("app").rollback(version)
