"""Writes and nulls that would otherwise do something else than the program means."""

import threading
from contextlib import suppress

import pytest

from gocore_etcd import DeadlineExceededError, FileSource, InvalidArgumentError, ReadOnlyError, config
from support.app_settings import Settings


def test_null_for_a_default_of_true_is_stored_and_read(make_manager, source):
    defaults = {"color": True}
    source.save({})
    assert make_manager(defaults, source=source).set("color", None) == {"color": None}
    assert make_manager(defaults, source=source).read() == {"color": None}


def test_false_in_quotes_is_false_in_an_item_of_a_list(make_manager):
    settings = make_manager({"users": [{"name": "ann", "admin": True, "pin": 1}]})
    settings.set("users.0.pin", "0123")
    assert settings.set("users.0.admin", "false") == {"users": [{"name": "ann", "admin": False, "pin": "0123"}]}


def test_true_in_quotes_stays_a_string_in_an_item_of_a_list(make_manager, config_dir):
    config_dir.write("rules: [{equals: 'true'}]")
    assert make_manager({"rules": [{"equals": True}]}).read() == {"rules": [{"equals": "true"}]}


@pytest.mark.parametrize("others", [{"mailer": {"password": "p"}}, {"legacy": 1, "older": 2}])
def test_an_update_of_only_its_own_keys_keeps_those_of_other_programs(make_manager, config_dir, others):
    file = FileSource(config_dir.path, "app")
    file.save(others)
    settings = make_manager({"port": 80})
    with pytest.raises(InvalidArgumentError, match=next(iter(others))):
        settings.update(lambda newest: {"port": newest["port"] + 1})
    assert file.load().nested() == others

    def delete_others(newest):
        for key in others:
            del newest[key]
        return {"port": 81}

    settings.update(delete_others)
    assert file.load().nested() == {"port": 81}


def test_a_document_that_just_fits_into_a_request_can_still_be_changed(make_manager, client):
    source = client.config_source("app")
    source.save({"text": "x" * 1_560_000, "port": 1})
    assert make_manager({"port": 0}, source=source).set("port", 10)["port"] == 10


def test_a_write_beside_an_overlay_in_etcd_needs_a_named_file(client, config_dir, monkeypatch):
    monkeypatch.chdir(config_dir.path)
    overlays = [client.config_source("app")]
    unnamed = config.Manager("app", {"port": 1}, overlays=overlays)
    for write in [lambda: unnamed.set("port", 2), lambda: unnamed.update(lambda it: it.update(port=2))]:
        with pytest.raises(ReadOnlyError, match=r"`source`.*`path`"):
            write()
    assert not config_dir.file.exists()
    for port, options in enumerate([{"save_defaults": True}, {"path": "."}]):
        config.Manager("app", {"port": 1}, overlays=overlays, **options).set("port", port)
        assert unnamed.read() == {"port": port}


def test_an_unnamed_file_is_written_also_if_it_has_no_field_of_the_type(config_dir, monkeypatch):
    monkeypatch.chdir(config_dir.path)
    config_dir.write("version: 1\n")
    assert config.Manager("app", Settings).set("ratio", 2).ratio == 2
    assert FileSource(config_dir.path, "app").load().nested() == {"version": 1, "ratio": 2}


def test_a_set_with_a_short_timeout_does_not_spend_it_behind_a_slow_update(make_manager):
    began, may_end = threading.Event(), threading.Event()

    def slow(newest):
        began.set()
        may_end.wait(60)
        newest["a"] = 2

    settings = make_manager({"a": 1, "b": 1})
    outcomes = []
    # Waiting for the whole turn fails each try.
    for _ in range(5):
        began.clear()
        may_end.clear()
        (update := threading.Thread(target=settings.update, args=[slow])).start()
        began.wait(60)
        with suppress(DeadlineExceededError):
            outcomes.append(settings.set("b", 2, timeout=0.3))
        may_end.set()
        update.join()
        if outcomes:
            break
    assert settings.read() == {"a": 2, "b": 2}
