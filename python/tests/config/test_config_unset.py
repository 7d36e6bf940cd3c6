"""What ``unset`` removes beside its value: the maps that ``set`` has created, and other spellings."""

from dataclasses import dataclass, field

import pytest

from gocore_etcd import InvalidArgumentError


@dataclass
class Part:
    port: int = 443
    max_conns: int = 1


@dataclass
class Shop:
    tls: Part | None = None
    server: Part = field(default_factory=Part)
    data_source: Part = field(default_factory=Part)
    tenants: dict[str, Part] = field(default_factory=dict)
    workers: int = 1


@pytest.mark.parametrize("text", ["# tenants\ntenants:\n  main:\n    port: 1\n", "tls: null\n"])
def test_unset_undoes_a_set_and_warns_only_if_a_section_is_off_again(make_manager, config_dir, caplog, text):
    config_dir.write(text)
    settings = make_manager(Shop)
    before = settings.read()
    paths = ["tenants.trial.port", "server.port", "tls.port", "tls.max_conns"]
    for path in paths:
        settings.set(path, 5)
    for path in paths:
        settings.unset(path)
    assert (settings.get(), config_dir.file.read_text()) == (before, text)
    assert ['"tls" is off again' in message for message in caplog.messages] == [True]


def test_a_map_that_was_written_on_purpose_stays(make_manager, config_dir):
    settings = make_manager(Shop)
    for confirm in [
        lambda: settings.set("tls", {"port": 1}),
        lambda: config_dir.write("tls: {port: 8443}"),
        settings.reset,
    ]:
        settings.set("tls.port", 1)
        confirm()
        assert settings.unset("tls.port").tls == Part()
        settings.unset("tls")


@pytest.mark.parametrize("history", [False, True])
def test_a_manager_remembers_its_set_unless_the_history_shows_a_later_save(make_manager, client, history):
    settings = make_manager(Shop, source=client.config_source("app", history=history))
    recording = client.config_source("app", history=True)
    settings.set("tls.port", 1)
    make_manager(Shop, source=recording).set("workers", 2)
    assert settings.unset("tls.port").tls is None
    settings.set("tls.port", 1)
    recording.save({"tls": {"port": 1}, "workers": 3})
    assert settings.unset("tls.port").tls == Part()


@pytest.mark.parametrize(("history", "left"), [(True, None), (False, Part())])
def test_only_the_history_tells_of_the_set_of_another_manager(make_manager, client, history, left):
    make_manager(Shop, source=client.config_source("app", history=history)).set("tls.port", 1)
    assert make_manager(Shop, source=client.config_source("app")).unset("tls.port").tls == left


def test_the_maps_of_a_default_list_stay(make_manager, client):
    settings = make_manager({"servers": [{"tls": {"port": 1}}]}, source=client.config_source("app", history=True))
    settings.set("servers.0.tls.port", 2)
    assert settings.unset("servers.0.tls.port") == {"servers": [{"tls": {}}]}


def test_unset_of_a_spelling_that_is_not_read_removes_only_that(make_manager, client):
    source = client.config_source("app")
    source.save({"email": {"host": "in-use"}, "e_mail": {"host": "stale"}})
    settings = make_manager({"email": {"host": "localhost"}}, source=source)
    assert settings.unset("e_mail.host")["email"] == {"host": "in-use"}
    assert "e_mail.host" not in source.load().flat()


def test_unset_does_not_remove_a_similar_setting_of_another_program(make_manager, client):
    source = client.config_source("app")
    stored = {"web_hook": {"url": "mine"}, "webhook": {"url": "theirs", "secret": "s"}}
    source.save(stored)
    settings = make_manager({"web_hook": {"url": ""}}, source=source)
    with pytest.raises(InvalidArgumentError, match=r"webhook\.url would apply"):
        settings.unset("web_hook.url")
    assert source.load().nested() == stored
    settings.unset("webhook.url")
    assert settings.unset("web_hook.url")["web_hook"]["url"] == ""


@pytest.mark.parametrize(
    "stored",
    [
        {"data_source": {"maxconns": 5, "max_conns": 6}},
        {"data-source": {"max_conns": 5, "other": 1}, "data_source": {"max_conns": 6}},
        {"datasource": {"maxconns": 5}, "data_source": {"max_conns": 6}},
        {"datasource": {"maxconns": 5, "other": 1}},
    ],
)
def test_unset_removes_all_copies_of_its_own_value(make_manager, client, stored):
    client.config_source("app").save(stored)
    settings = make_manager(Shop, source=client.config_source("app"))
    settings.read()
    assert settings.unset("data_source.max_conns") == Shop()


def test_a_write_is_refused_if_it_would_change_a_spelling_that_is_not_read(make_manager, client):
    pydantic = pytest.importorskip("pydantic")
    replica = pydantic.create_model("Replica", pool_size=(int, 1))
    client.config_source("app").save({"replica": {"pool-size": 10, "poolsize": 20}})
    settings = make_manager(
        pydantic.create_model("Shop", replica=(replica | None, None)), source=client.config_source("app")
    )
    with pytest.raises(InvalidArgumentError, match=r"replica\.poolsize is read"):
        settings.update(lambda newest: setattr(newest.replica, "pool_size", 21))
    settings.unset("replica.poolsize")
    assert settings.set("replica.pool_size", 21).replica.pool_size == 21
