"""Values survive a round trip through a configuration: names, strings, variants, and what other clients wrote."""

import dataclasses
import typing

import pytest

from gocore_etcd import InvalidArgumentError, MalformedError, Range, config

pydantic = pytest.importorskip("pydantic")

NAMES = {"HTTP_PROXY": "a", "k8s.io/app": "no", "org.app": "1.10", "org.app.db": "08"}


@dataclasses.dataclass
class Labels:
    labels: dict[str, str] = dataclasses.field(default_factory=dict)


class LabelsModel(pydantic.BaseModel):
    labels: dict[str, str] = pydantic.Field(default_factory=dict)


@pytest.mark.parametrize("kind", [Labels, LabelsModel, dict])
def test_names_come_back_from_etcd_also_those_that_older_library_versions_have_stored(client, kind):
    def manager():
        return config.Manager("app", kind(labels={}), source=client.config_source("app"))

    manager().update(lambda _: kind(labels=NAMES))
    assert manager().read() == kind(labels=NAMES)
    if kind is dict:
        return
    prefix = client.key("config", "app") + "/"
    client.kv.delete(Range.prefix(prefix))
    for path, value in {"k8s.io/app": "web", "k8s.io/tier": "7", "org.app": "INFO", "zone": "no"}.items():
        client.kv.put(f"{prefix}labels.{path}", value)
    expected = {"k8s.io/app": "web", "k8s.io/tier": "7", "org.app": "INFO", "zone": "no"}
    settings = manager()
    assert settings.read() == kind(labels=expected)
    settings.update(lambda _: kind(labels=expected | {"zone": "b"}))
    assert manager().read() == kind(labels=expected | {"zone": "b"})
    assert client.kv.get(f"{prefix}labels.k8s.io/tier").value == b"7"


@dataclasses.dataclass
class App:
    port: int = 1
    maxConns: int = 2  # noqa: N815 - as in a program that uses camel case
    env: dict[str, str] = dataclasses.field(default_factory=dict)


class AppModel(pydantic.BaseModel):
    port: int = 1
    max_conns: int = pydantic.Field(2, alias="maxConns")
    env: dict[str, str] = pydantic.Field(default_factory=dict)


@dataclasses.dataclass
class Apps:
    apps: dict[str, App] = dataclasses.field(default_factory=dict)
    optional: dict[str, App | None] = dataclasses.field(default_factory=dict)


class AppModels(pydantic.BaseModel):
    apps: dict[str, AppModel] = pydantic.Field(default_factory=dict)
    optional: dict[str, AppModel | None] = pydantic.Field(default_factory=dict)


@pytest.mark.parametrize(("kind", "app"), [(Apps, App), (AppModels, AppModel)])
def test_dotted_names_that_older_library_versions_have_stored_are_not_split_into_nested_fields(
    client, caplog, kind, app
):
    settings = config.Manager("app", kind(), source=client.config_source("app"), save_defaults=False)

    def read(**values):
        client.kv.delete(Range.prefix(client.key("config", "app") + "/"))
        for path, value in values.items():
            client.kv.put(client.key("config", "app", path), value)
        return settings.read()

    stored = {"org.app.port": "8080", "org.app.maxconns": "9", "org.app.env.a.b": "x", "web.port": "80"}
    expected = {"org.app": app(port=8080, maxConns=9, env={"a.b": "x"}), "web": app(port=80)}
    for field in ["apps", "optional"]:
        assert read(**{f"{field}.{path}": value for path, value in stored.items()}) == kind(**{field: expected})
    assert read(**{"apps.tcp.port.port": "7"}) == kind(apps={"tcp.port": app(port=7)})
    assert not caplog.records

    # These cannot be told apart from fields that a newer program has stored.
    assert read(**{"apps.org.port": "1", "apps.org.app.port": "2", "apps.old.size": "3"}).apps["org"] == app(port=1)
    ignored = {record.getMessage().partition(" is ignored")[0] for record in caplog.records}
    assert ignored == {"apps.org.app", "apps.old.size"}


def test_an_update_is_made_again_if_another_client_was_first(client):
    def manager():
        return config.Manager("app", {"count": 0, "name": "a"}, source=client.config_source("app"))

    ours, theirs = manager(), manager()
    ours.read()
    theirs.read()
    seen = []

    def add_one(settings):
        seen.append(settings["count"])
        if len(seen) == 1:
            theirs.update(lambda _: {"count": 5, "name": "b"})
        settings["count"] += 1

    assert ours.update(add_one) == {"count": 6, "name": "b"}
    assert seen == [0, 5]
    assert theirs.update(lambda settings: settings | {"name": "c"}) == {"count": 6, "name": "c"}
    with pytest.raises(TypeError, match="change must be a plain function"):
        ours.update(None)


class Database(pydantic.BaseModel):
    maxConns: int = 1  # noqa: N815 - as in a program that uses camel case
    password: pydantic.SecretStr = pydantic.SecretStr("hush")
    hosts: list[str] | None = None


class Service(pydantic.BaseModel):
    database: Database | None = Database()
    mode: typing.Literal["on", "off", "auto"] = "auto"
    names: list[str] = pydantic.Field(default_factory=list)


def test_environment_variables_match_camel_case_fields_and_are_named_in_errors(make_manager, monkeypatch):
    settings = make_manager(Service(), environment_prefix="SHOP")
    monkeypatch.setenv("SHOP_DATABASE_MAX_CONNS", "5")
    monkeypatch.setenv("SHOP_DATABASE_HOSTS", "[a, 08]")
    monkeypatch.setenv("SHOP_MODE", "off")
    assert settings.read().database == Database(maxConns=5, hosts=["a", "08"])
    assert settings.get().mode == "off"
    monkeypatch.setenv("SHOP_MODE", "hush")
    with pytest.raises(InvalidArgumentError, match="SHOP_MODE") as caught:
        settings.read()
    assert "hush" not in str(caught.value)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("mode: off\nnames: [1.10, 0x1F, yes, 'no']", Service(mode="off", names=["1.10", "0x1F", "yes", "no"])),
        ("database: null", Service(database=None)),
        ("database:\n  # all of it is commented out\n", Service()),
        ("database: {maxConns: 08}", Service(database=Database(maxConns=8))),
    ],
)
def test_a_pydantic_model_gets_strings_as_they_are_written_and_null_for_an_optional_submodel(
    make_manager, config_dir, text, expected
):
    config_dir.write(text)
    assert make_manager(Service()).read() == expected


def test_a_map_in_place_of_a_string_is_refused_by_a_model_too(make_manager, config_dir):
    config_dir.write("names: [{a: hush}]")
    with pytest.raises(MalformedError, match=r"names\.0: .*string") as caught:
        make_manager(Service()).read()
    assert "hush" not in str(caught.value)


@dataclasses.dataclass
class File:
    kind: typing.Literal["file"] = "file"
    size: int = 1


@dataclasses.dataclass
class Cache:
    kind: typing.Literal["cache"] = "cache"
    size: int = 100


@dataclasses.dataclass
class Stores:
    stores: dict[str, File | Cache] = dataclasses.field(default_factory=lambda: {"main": File(size=5)})


def test_another_variant_has_its_own_defaults(make_manager, config_dir):
    config_dir.write("stores: {main: {kind: cache}}")
    settings = make_manager(Stores())
    assert settings.read() == Stores({"main": Cache()})
    settings.update(lambda _: Stores({"main": File(size=7)}))
    assert make_manager(Stores()).read() == Stores({"main": File(size=7)})


def test_defaults_are_saved_without_secrets_or_not_at_all(client):
    def stored():
        return [kv.value for kv in client.kv.list(Range.prefix(client.key("config", "app"))).kvs]

    source = client.config_source("app")
    not_saving = config.Manager("app", Service(), source=source)
    not_saving.start_watch()
    not_saving.stop_watch()
    assert not stored()
    saving = config.Manager("app", Service(), source=source, save_defaults=True)
    assert saving.read() == Service()
    assert stored()
    assert b"hush" not in b"".join(stored())
    saving.update(lambda _: Service(database=Database(password="new")))
    assert source.load()["database.password"] == "new"
