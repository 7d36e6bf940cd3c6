"""``_`` and ``-`` do not matter in the names that a program declares. The other keys of a dict are data."""

from dataclasses import dataclass, field
from typing import Any

import pytest

from gocore_etcd import MalformedError, NotFoundError, config

pytest.importorskip("pydantic")
import pydantic


@dataclass
class Host:
    tls_1_3: int = 0
    spare_hosts: "list[Host]" = field(default_factory=list)


@dataclass
class Balancer:
    weights: dict[str, int] = field(default_factory=dict)
    hosts: dict[str, Host] = field(default_factory=dict)
    main_host: Host | None = None


class Model(pydantic.BaseModel):
    weights: dict[str, Any] | None = None
    hosts: dict[str, Host] = {}
    main_host: Host | None = None


@pytest.mark.parametrize("defaults", [Balancer, Model, {"weights": {}}])
@pytest.mark.parametrize(("one", "other"), [("ip-10-0-1-12", "ip-10-0-11-2"), ("node-1", "node1")])
def test_set_unset_and_overlays_keep_similar_keys_apart(client, defaults, one, other):
    base, overlay = client.config_source("base"), client.config_source("overlay")
    base.save({"weights": {one: 1}})
    manager = config.Manager("app", defaults, source=base, overlays=[overlay])
    with pytest.raises(NotFoundError):
        manager.unset(f"weights.{other}")
    manager.set(f"weights.{other}", 2)
    assert base.load()["weights"] == {one: 1, other: 2}
    manager.unset(f"weights.{other}")
    overlay.save({"weights": {other: 3}})
    read = manager.read()
    assert (read["weights"] if isinstance(read, dict) else read.weights) == {one: 1, other: 3}


@pytest.mark.parametrize("cls", [Balancer, Model])
@pytest.mark.parametrize("value", [1, 2])
def test_an_update_adds_a_section_beside_one_with_a_similar_key(source, cls, value):
    source.save({"hosts": {"ip-1-12": {"tls_1_3": 1}}})
    manager = config.Manager("app", cls, source=source)
    manager.update(lambda settings: settings.hosts.update({"ip-11-2": Host(value)}))
    assert manager.read().hosts == {"ip-1-12": Host(1), "ip-11-2": Host(value)}


@pytest.mark.parametrize("cls", [Balancer, Model])
def test_fields_that_the_defaults_lack_match_in_any_spelling(source, cls):
    host = {"tls_1_3": 1, "spare_hosts": [{"tls_1_3": 1}]}
    source.save({"hosts": {"a": host, "b.org": host}, "main_host": host})
    overrides = {"hosts": {"a": {"tls13": 2}, "b.org": {"TLS-13": 2}}, "mainhost": {"tls13": 2}}
    manager = config.Manager("app", cls, source=source, overrides=overrides)
    for section in ("hosts.a", "hosts.b.org", "main-host"):
        read = manager.set(f"{section}.sparehosts[0].tls13", 3)
    assert [*read.hosts.values(), read.main_host] == [Host(2, [Host(3)])] * 3


def test_a_key_in_the_default_of_a_dict_field_is_data(source):
    source.save({"weights": {"us-east1": 2}})
    manager = config.Manager("app", Balancer(weights={"us-east-1": 1}), source=source)
    assert manager.read().weights == {"us-east-1": 1, "us-east1": 2}
    assert manager.set("weights.us_east_1", 3).weights == {"us-east-1": 1, "us-east1": 2, "us_east_1": 3}


def test_a_longer_name_in_etcd_does_not_replace_an_entry_of_the_default(client):
    source = client.config_source("app")
    source.save({"weights": {"example": {"com": 9}}})
    with pytest.raises(MalformedError, match=r'weights\."example\.com"'):
        config.Manager("app", Balancer(weights={"example": 5}), source=source).read()


def test_a_name_with_a_dot_is_not_moved_into_an_entry_of_any_type(source):
    source.save({"weights": {"django.request": {"level": 2}}})
    read = config.Manager("app", Model(weights={"django": {"level": 1}}), source=source).read()
    assert read.weights == {"django": {"level": 1}, "django.request": {"level": 2}}


@pytest.mark.parametrize("cls", [Balancer, Model])
def test_a_key_with_dots_sets_a_field_of_an_optional_section(source, cls):
    source.save({"main_host.tls_1_3": 1})
    assert config.Manager("app", cls, source=source).read().main_host == Host(1)


def test_two_fields_with_similar_names_stay_two_sections(client):
    @dataclass
    class Hosts:
        time_out: Host | None = None
        timeout: Host | None = None

    source = client.config_source("app")
    source.save({"time_out": {"tls_1_3": 1}, "timeout": {"spare_hosts": [{}]}})
    assert config.Manager("app", Hosts, source=source).read() == Hosts(Host(1), Host(0, [Host()]))


@pytest.mark.parametrize("kind", [dict[str, dict], dict[str, dict[str, Any]], dict[str, dict[str, int]]])
def test_a_map_of_maps_gets_a_shorter_name_beside_a_longer_one(source, kind):
    loggers = pydantic.create_model("Loggers", loggers=(kind, {"sql.engine": {"level": 1}}))
    source.save({"loggers": {"sql": {"level": 2}}})
    assert config.Manager("app", loggers, source=source).read().loggers == {
        "sql": {"level": 2},
        "sql.engine": {"level": 1},
    }
