"""What ``unset`` removes beside its value: other spellings, but no map."""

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
    data_source: Part = field(default_factory=Part)


def test_a_section_stays_on_without_its_last_value(make_manager, source):
    source.save({})
    settings = make_manager(Shop, source=source)
    settings.set("tls.port", 8443)
    assert settings.unset("tls.port").tls == Part()
    assert settings.unset("tls").tls is None


def test_a_required_map_stays_without_its_last_entry(make_manager, client):
    @dataclass
    class Guard:
        blocked: dict[str, bool]

    source = client.config_source("app", history=True)
    make_manager(Guard, source=source).set("blocked.eve", True)
    assert make_manager(Guard, source=source).unset("blocked.eve") == Guard({})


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
