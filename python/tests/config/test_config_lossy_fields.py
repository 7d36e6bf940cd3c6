"""Aliases, validators and serializers of pydantic lose no value without a warning or an error."""

from typing import Annotated, NamedTuple, NotRequired

import pytest
from typing_extensions import TypedDict

from gocore_etcd import EtcdError
from support.app_settings import record_calls

pytest.importorskip("pydantic")
import pydantic


class Database(pydantic.BaseModel):
    url: str = pydantic.Field("default", validation_alias=pydantic.AliasChoices("database_url", "db_url"))
    pool: int = 1


class Shop(pydantic.BaseModel):
    main: Database = Database()
    replicas: list[Database] = []


def test_a_write_that_an_alias_would_hide_is_refused(make_manager, config_dir, caplog):
    stored = "main: {DatabaseUrl: old}\nreplicas: [{db_url: old}]\n"
    config_dir.write(stored)
    settings = make_manager(Shop())
    for url in ("new", "default"):
        for part, why in (lambda it: it.main, "url: would have no effect"), (lambda it: it.replicas[0], "spelling"):
            with pytest.raises(EtcdError, match=why):
                settings.update(lambda shop, part=part, url=url: setattr(part(shop), "url", url))
    assert config_dir.file.read_text() == stored
    changed = settings.update(lambda shop: setattr(shop.main, "pool", 2))
    assert (changed.main.url, changed.main.pool) == ("old", 2)
    assert "ignored" not in caplog.text


def test_a_value_that_an_alias_in_the_same_layer_hides_is_logged_once(make_manager, config_dir, caplog):
    config_dir.write("{database_url: first, db_url: second}")
    settings = make_manager(Database())
    assert [settings.read().url, settings.read().url] == ["first", "first"]
    assert caplog.text.count("db_url is ignored, because the field is also set as 'database_url'") == 1


@pytest.mark.parametrize("lower", ["database_url", "db_url", "url"])
@pytest.mark.parametrize("higher", ["database_url", "db_url", "url"])
def test_the_higher_layer_wins_under_any_name_of_a_field(make_manager, config_dir, caplog, lower, higher):
    config_dir.write(f"main: {{{lower}: stored}}")
    settings = make_manager(Shop(), overrides={"main": {higher: "override"}})
    assert settings.read().main.url == "override"
    changed = settings.update(lambda shop: setattr(shop.main, "pool", 2))
    assert (changed.main.url, changed.main.pool) == ("override", 2)
    assert "override" not in config_dir.file.read_text()
    assert "ignored" not in caplog.text


def test_a_section_is_merged_from_layers_that_use_different_names(make_manager, config_dir):
    class Model(pydantic.BaseModel):
        main: Database = pydantic.Field(Database(), validation_alias=pydantic.AliasChoices("main", "primary"))

    config_dir.write("main: {db_url: stored, pool: 2}")
    main = make_manager(Model, overrides={"primary": {"pool": 3}}).read().main
    assert (main.url, main.pool) == ("stored", 3)


def test_a_field_with_an_alias_path_is_read(make_manager, config_dir):
    class Model(pydantic.BaseModel):
        host: str = pydantic.Field("default", validation_alias=pydantic.AliasPath("server", "host"))

    config_dir.write("server: {host: stored}")
    assert make_manager(Model()).read().host == "stored"


def test_a_string_field_that_converts_numbers_gets_what_was_written(make_manager, config_dir):
    class Model(pydantic.BaseModel, coerce_numbers_to_str=True):
        versions: list[str] = []
        zip: str | None = None
        country: Annotated[str, pydantic.BeforeValidator(str.upper)] = "de"
        pins: Annotated[list[str], pydantic.BeforeValidator(lambda v: v if v == [] else str(v).split(","))] = []

    config_dir.write("{versions: [1.10], zip: 01234, country: no, pins: 007}")
    expected = {"versions": ["1.10"], "zip": "01234", "country": "NO", "pins": ["007"]}
    assert make_manager(Model()).read().model_dump() == expected


class Address(TypedDict):
    zip: NotRequired[str]


class Release(NamedTuple):
    build: int
    version: str


def test_strings_in_typed_dicts_named_tuples_and_unions_get_what_was_written(make_manager, config_dir):
    class Model(pydantic.BaseModel, coerce_numbers_to_str=True):
        address: Address = {}
        release: Release = Release(0, "")
        flags: dict[str, str | bool | dict[str, str]] = {}

    config_dir.write("{address: {zip: 01234}, release: [010, 1.10], flags: {a: 1.10, b: yes}}")
    expected = {"address": {"zip": "01234"}, "release": (8, "1.10"), "flags": {"a": "1.10", "b": True}}
    assert make_manager(Model()).read().model_dump() == expected


def test_a_value_that_a_serializer_changes_is_logged(make_manager, caplog):
    class Model(pydantic.BaseModel):
        key: Annotated[str, pydantic.PlainSerializer(lambda _: "***")] = "real"
        name: Annotated[str, pydantic.PlainSerializer(lambda _: "***", when_used="json")] = "real"

    settings = make_manager(Model())
    settings.update(lambda model: model.model_copy(update={"key": "hush"}))
    assert caplog.text.count("key: the serializer of the field changes its value") == 2
    assert "name:" not in caplog.text
    assert "hush" not in caplog.text


def test_a_default_that_each_read_changes_again_is_logged(make_manager, caplog):
    class Model(pydantic.BaseModel):
        millis: Annotated[int, pydantic.AfterValidator(lambda seconds: seconds * 1000)] = 5
        name: Annotated[str, pydantic.AfterValidator(str.lower)] = "A"

    make_manager(Model())
    assert "millis: the type changes this value again" in caplog.text
    assert "name:" not in caplog.text


def test_a_required_field_with_a_serializer_is_read(make_manager, config_dir):
    class Model(pydantic.BaseModel):
        size: pydantic.ByteSize
        hosts: pydantic.RootModel[list[str]]
        url: pydantic.PostgresDsn
        _label: str

        def model_post_init(self, _):
            self._label = f"at {self.url}"

    config_dir.write("{size: 1KiB, hosts: [a], url: 'postgres://h/d'}")
    settings = make_manager(Model).read()
    assert (settings.size, settings.hosts.root, str(settings.url)) == (1024, ["a"], "postgres://h/d")


class Store(pydantic.BaseModel):
    name: str = ""
    token: str = pydantic.Field("", exclude=True)


class Bucket(Store):
    region: str = ""


class Storage(pydantic.BaseModel):
    store: Store = Store()


def test_the_fields_of_a_subclass_in_place_of_a_section_are_logged_as_lost(make_manager, caplog):
    make_manager(Storage(store=Bucket())).update(lambda _: Storage(store=Bucket(region="eu")))
    assert caplog.text.count("store.region: is lost, because its section is read as Store") == 2


def test_a_written_excluded_field_that_a_source_sets_is_logged(make_manager, config_dir, caplog):
    config_dir.write("store: {token: stored}")
    settings = make_manager(Storage())
    settings.update(lambda storage: Storage(store=storage.store.model_copy(update={"name": "a"})))
    assert "no effect" not in caplog.text
    settings.update(lambda _: Storage(store=Store(token=settings.get().store.name)))
    assert "store.token: the written value has no effect" in caplog.text


class Login(pydantic.BaseModel):
    token: str = pydantic.Field("", exclude=True, validation_alias=pydantic.AliasChoices("token", "key"))
    nonce: object = pydantic.Field(default_factory=object, exclude=True)


class Gateway(pydantic.BaseModel):
    port: int = 0
    login: Login = pydantic.Field(Login(), validation_alias=pydantic.AliasChoices("login", "auth"))
    peers: list[Login] = []


@pytest.mark.parametrize(
    "text", ["login: {token: %s}", "login: {KEY: %s}", "auth: {token: %s}", "peers: [{token: %s}]"]
)
def test_a_change_of_an_excluded_field_calls_the_handlers(make_manager, config_dir, text):
    config_dir.write(text % "first")
    settings = make_manager(Gateway)
    settings.read()
    next_change = record_calls(settings.on_change)
    for content in text % "first" + "\nforeign: 1", text % "second":
        config_dir.write(content)
        settings.read()
    settings.set("port", 1)
    tokens = [(each.peers or [each.login])[0].token for each in next_change()]
    assert tokens == ["first", "second"]


@pytest.mark.parametrize(("path", "text"), [(("auth", "token"), "auth: {token: %s}"), (("tokens", -1), "tokens: [%s]")])
def test_a_handler_gets_the_change_of_an_excluded_field_with_an_alias_path(make_manager, config_dir, path, text):
    class Shop(pydantic.BaseModel):
        token: str = pydantic.Field("", exclude=True, validation_alias=pydantic.AliasPath(*path))

    config_dir.write(text % "old")
    settings = make_manager(Shop)
    settings.read()
    next_call = record_calls(settings.on_change)
    config_dir.write(text % "new")
    settings.read()
    assert [each.token for each in next_call()] == ["old", "new"]
