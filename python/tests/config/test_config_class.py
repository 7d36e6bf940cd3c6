"""A program gets what its own class makes of the values that are set. Values with "hush" stand for secrets."""

import argparse
import dataclasses
import os
import secrets
from dataclasses import dataclass, field, replace
from datetime import date
from pathlib import Path
from typing import Annotated, Literal
from zoneinfo import ZoneInfo

import pytest

from gocore_etcd import FileSource, InvalidArgumentError, MalformedError, WrongContextError

pytest.importorskip("pydantic")
import pydantic
from pydantic_settings import BaseSettings


@pytest.fixture
def stored(config_dir):
    return lambda: FileSource(config_dir.path, "app").load().flat()


@dataclass
class Database:
    host: str = "localhost"
    port: int = 5432
    url: str | None = None

    def __post_init__(self):
        self.url = self.url or f"postgres://{self.host}:{self.port}"


@dataclass
class Shop:
    main: Database = field(default_factory=lambda: Database(host="main"))
    shards: dict[str, Database] = field(default_factory=lambda: {"a": Database(host="a")})
    spares: list[Database] = field(default_factory=lambda: [Database()])


@pytest.mark.parametrize("declared", [Shop, Shop()])
def test_a_default_section_keeps_its_arguments_and_derives_the_rest(make_manager, monkeypatch, stored, declared):
    assert make_manager(declared, save_defaults=True).read() == Shop()
    assert stored() == {"main.host": "main", "main.port": 5432, "shards.a.host": "a", "shards.a.port": 5432}
    monkeypatch.setenv("APP_MAIN_PORT", "1")
    monkeypatch.setenv("APP_SHARDS_A_PORT", "2")
    assert make_manager(declared, environment=True).read() == Shop(Database("main", 1), {"a": Database("a", 2)})


@pytest.mark.parametrize("url", [None, "given", "postgres://localhost:5432"])
def test_an_instance_keeps_its_arguments_and_derives_the_rest(make_manager, config_dir, url):
    config_dir.write("port: 1")
    assert make_manager(Database("db", url=url)).read() == Database("db", 1, url)


@pytest.mark.parametrize("save_defaults", [False, True])
@pytest.mark.parametrize("overrides", [None, {"shards.a.port": 1}])
def test_a_write_stores_a_derived_field_only_if_it_has_another_value(make_manager, stored, save_defaults, overrides):
    settings = make_manager(Shop, save_defaults=save_defaults, overrides=overrides)
    settings.update(lambda shop: replace(shop, main=Database("new"), shards=shop.shards | {"b": Database("b")}))
    assert not [path for path in stored() if "url" in path or "spares" in path]
    assert settings.update(lambda shop: setattr(shop.main, "port", 2)).main == Database("new", 2)
    settings.update(lambda shop: setattr(shop.main, "url", "given"))
    assert stored()["main.url"] == "given"
    assert settings.update(lambda shop: replace(shop, main=Database("last"))).main == Database("last")


def test_a_derived_value_that_an_earlier_version_has_saved_is_logged_once(make_manager, config_dir, caplog):
    saved = "host: localhost\nport: 5432\nurl: postgres://localhost:5432\n"
    config_dir.write(saved)
    make_manager(Database).read()
    assert not caplog.records
    settings = make_manager(Database, overrides={"host": "db"})
    assert settings.read().url == settings.read().url == "postgres://localhost:5432"
    assert caplog.text.count("url: the stored value was derived from the defaults") == 1
    assert config_dir.file.read_text() == saved


def test_a_saved_derived_value_is_logged_if_a_variable_of_the_class_sets_its_source(
    make_manager, config_dir, caplog, monkeypatch
):
    class Model(BaseSettings, env_prefix="MODEL_"):
        host: str = "localhost"
        url: str = pydantic.Field(default_factory=lambda data: f"//{data['host']}")

    config_dir.write("{host: localhost, url: //localhost}")
    monkeypatch.setenv("MODEL_HOST", "db")
    assert make_manager(Model, class_environment=True).read() == Model(url="//localhost")
    assert "url: the stored value was derived from the defaults" in caplog.text


def test_only_constants_are_saved(make_manager, stored):
    class Model(pydantic.BaseModel):
        checked: int = 1
        hosts: list[str] = pydantic.Field(default_factory=lambda: ["a"])
        max_tokens: int = 5
        changed: str = "a"
        refused: int = pydantic.Field(0, gt=0)
        unset: str = pydantic.Field(None)
        home: str = pydantic.Field(default_factory=lambda: os.environ.get("APP_HOME", "/"))
        day: date = pydantic.Field(default_factory=date.today)
        secret_key: str = secrets.token_urlsafe()
        dsn: str = "postgres://me:hush@db"
        code: pydantic.SecretStr = "hush"

        @pydantic.field_validator("checked", "changed")
        @classmethod
        def upper(cls, value):
            return value.upper() if isinstance(value, str) else value

    assert make_manager(Model, save_defaults=True).read().changed == "a"
    assert stored() == {"checked": 1, "hosts": ["a"], "max_tokens": 5, "unset": None}
    assert make_manager(Model).read().unset is None


@dataclass
class Session:
    key: str = field(default_factory=secrets.token_hex)


@dataclass
class RandomSettings:
    node: str = field(default_factory=secrets.token_hex)
    session: Session = field(default_factory=Session)
    port: int = 80


@dataclass(kw_only=True)
class RequiredRandomSettings(RandomSettings):
    name: str


@dataclass
class RandomInPostInit(RandomSettings):
    node: str = ""

    def __post_init__(self):
        self.node = self.node or secrets.token_hex()


@pytest.mark.parametrize(
    "declared", [RandomSettings, RandomSettings(), RequiredRandomSettings, RandomInPostInit, RandomInPostInit()]
)
def test_a_random_default_stays_for_a_manager_and_is_not_saved(make_manager, stored, declared):
    settings = make_manager(declared, overrides={"name": "a"})
    first = settings.read()
    assert settings.update(lambda newest: replace(newest, port=81)) == replace(first, port=81) == settings.read()
    assert stored() == {"port": 81}


def test_a_class_that_refuses_its_defaults_has_required_fields(make_manager, config_dir):
    @dataclass
    class Checked:
        name: str = ""

        def __post_init__(self):
            if not self.name:
                raise ValueError("name: must be set")

    settings = make_manager(Checked, save_defaults=False)
    with pytest.raises(WrongContextError):
        settings.get()
    with pytest.raises(MalformedError, match="must be set"):
        settings.read()
    config_dir.write("name: a")
    assert settings.read() == Checked("a")


def test_a_factory_may_fail_if_a_source_sets_its_field(make_manager, config_dir):
    declared = dataclasses.make_dataclass(
        "Home", [("home", str, field(default_factory=lambda: os.environ["APP_NONE"]))]
    )
    config_dir.write("home: /srv")
    assert make_manager(declared).read().home == "/srv"


def test_a_validator_converts_a_value_once(make_manager, config_dir):
    class Model(pydantic.BaseModel):
        millis: Annotated[int, pydantic.AfterValidator(lambda seconds: seconds * 1000)] = 5
        port: int = 80

    assert make_manager(Model).read().millis == make_manager(Model).read().millis == 5
    config_dir.write("millis: 2")
    assert make_manager(Model).update(lambda newest: setattr(newest, "port", 81)).millis == 2000


def test_an_excluded_field_that_the_class_derives_follows_its_source(make_manager):
    class Model(pydantic.BaseModel):
        host: str = "a"
        url: str = pydantic.Field(default_factory=lambda data: f"//{data['host']}", exclude=True)

    settings = make_manager(Model)
    assert settings.update(lambda newest: setattr(newest, "host", "b")).url == "//b"
    assert make_manager(Model()).read().url == "//b"


def test_what_pydantic_reads_and_writes_is_stored(make_manager, stored):
    class Model(pydantic.BaseModel, strict=True):
        zones: dict[int, list[ZoneInfo]] = {}
        path: Path = Path("/srv")
        pair: tuple[int, int] = (1, 2)

    wanted = Model(zones={1: [ZoneInfo("Europe/Berlin")]}, path=Path("/etc"))
    make_manager(Model).update(lambda _: wanted)
    assert stored()["zones.1"] == ["Europe/Berlin"]
    assert make_manager(Model).read() == wanted


class Disk(pydantic.BaseModel):
    kind: Literal["disk"] = "disk"
    size: int = 1


class Bucket(pydantic.BaseModel):
    kind: Literal["bucket"] = "bucket"
    name: str


def test_variables_reach_the_class_as_strings_and_choose_variants(make_manager, monkeypatch):
    class Model(pydantic.BaseModel):
        store: Disk | Bucket = pydantic.Field(Disk(), discriminator="kind")
        seconds: Annotated[int, pydantic.BeforeValidator(lambda text: text.removesuffix("s"))] = 1
        positive: Annotated[int, pydantic.BeforeValidator(abs)] = 1
        numbers: pydantic.Json[list[int]] = "[]"
        count: int | Literal["auto"] = 1
        origins: list[str] | str = []
        gzip: Literal[True, False] = False

    variables = {"STORE_KIND": "bucket", "STORE_NAME": "b", "SECONDS": "5s", "POSITIVE": "-2", "NUMBERS": "[1]"}
    for name, value in (variables | {"ORIGINS": "[a, b]", "GZIP": "true"}).items():
        monkeypatch.setenv(f"APP_{name}", value)
    settings = make_manager(Model, environment=True)
    assert settings.read() == Model(
        store=Bucket(name="b"), seconds="5s", positive=2, numbers="[1]", origins=["a", "b"], gzip=True
    )
    monkeypatch.setenv("APP_COUNT", "yes")
    with pytest.raises(InvalidArgumentError, match="APP_COUNT"):
        settings.read()


@pytest.mark.parametrize(("text", "value"), [("2", 2), ("2.5", 2.5), ("auto", "auto")])
def test_a_variable_is_a_string_in_a_union_only_if_nothing_else_fits(make_manager, monkeypatch, text, value):
    monkeypatch.setenv("APP_SIZE", text)
    declared = dataclasses.make_dataclass("Sized", [("size", str | float | int, 1)])
    assert repr(make_manager(declared, environment=True).read().size) == repr(value)


def test_a_boolean_without_a_default_takes_only_a_boolean_as_its_value(make_manager):
    settings = make_manager(dataclasses.make_dataclass("Flags", [("debug", bool), ("tls", bool | None, None)]))
    parser = argparse.ArgumentParser()
    parser.add_argument("files", nargs="*")
    settings.add_arguments(parser)
    assert parser.parse_args(["--tls", "false", "--debug", "input"]).files == ["input"]
    assert dataclasses.astuple(settings.read()) == (True, False)


class Replica(pydantic.BaseModel):
    host: str = "localhost"
    port: int = 1


class Cache(BaseSettings, env_prefix="CACHE_"):
    size: int = 1


class Service(BaseSettings, env_prefix="SERVICE_", env_nested_delimiter="__"):
    url: str = pydantic.Field("", validation_alias="DATABASE_URL")
    millis: Annotated[int, pydantic.AfterValidator(lambda seconds: seconds * 1000)] = 1
    port: int = 80
    replica: Replica = Replica()
    cache: Cache = pydantic.Field(default_factory=Cache)


@pytest.fixture
def variables(monkeypatch):
    values = {"DATABASE_URL": "hush", "SERVICE_MILLIS": "2", "SERVICE_REPLICA__HOST": "hush", "CACHE_SIZE": "3"}
    for name, value in values.items():
        monkeypatch.setenv(name, value)


STORED = "{url: stored, millis: 2, replica: {host: stored, port: 7}, cache: {size: 7}}"


@pytest.mark.usefixtures("variables")
@pytest.mark.parametrize("class_environment", [False, True])
@pytest.mark.parametrize("is_instance", [False, True])
def test_the_variables_of_a_class_apply_and_are_not_saved(make_manager, stored, class_environment, is_instance):
    defaults = Service() if is_instance else Service
    assert make_manager(defaults, class_environment=class_environment, save_defaults=True).read() == Service()
    assert stored() == {"port": 80}


@pytest.mark.usefixtures("variables")
@pytest.mark.parametrize("name", ["url", "database-url"])
def test_each_stored_value_that_hides_a_variable_of_the_class_is_logged_once(make_manager, config_dir, caplog, name):
    config_dir.write(STORED.replace("url", name))
    settings = make_manager(Service, overrides={"cache.size": 8})
    assert settings.read().url == settings.read().url == "stored"
    hidden = [each.getMessage().partition(":")[0] for each in caplog.records if "hides" in each.getMessage()]
    assert hidden == ["replica.host", "url"]


@pytest.mark.usefixtures("variables")
def test_the_variables_of_a_class_can_be_the_environment_layer(make_manager, config_dir, caplog, monkeypatch, stored):
    config_dir.write(STORED)
    settings = make_manager(Service, class_environment=True)
    assert settings.read() == Service(replica={"port": 7})
    settings.update(lambda newest: setattr(newest.replica, "port", 8))
    assert "hush" not in repr(stored())
    assert "hides" not in caplog.text
    monkeypatch.delenv("DATABASE_URL")
    assert settings.read().url == "stored"
    monkeypatch.setenv("SERVICE_MILLIS", "hush")
    with pytest.raises(InvalidArgumentError, match="environment variable for millis"):
        settings.read()
    with pytest.raises(InvalidArgumentError, match="class_environment"):
        make_manager(Replica, class_environment=True)


def test_a_stored_value_that_a_variable_replaces_under_another_alias_hides_nothing(
    make_manager, config_dir, caplog, monkeypatch
):
    class Model(BaseSettings, populate_by_name=True):
        size: int = pydantic.Field(1, alias="MODEL_SIZE")

    config_dir.write("size: 2")
    monkeypatch.setenv("MODEL_SIZE", "3")
    assert make_manager(Model, class_environment=True).read().size == 3
    assert "hides" not in caplog.text


@pytest.mark.parametrize("save_defaults", [False, True])
def test_the_first_write_stores_nothing_that_the_class_has_put_in_place_of_a_constant(
    make_manager, monkeypatch, stored, save_defaults
):
    @dataclass
    class Settings:
        password: str = ""
        url: str | None = None
        port: int = 1

        def __post_init__(self):
            if self.password and not self.url:
                self.url = f"postgres://shop:{self.password}@db"

    monkeypatch.setenv("APP_PASSWORD", "hush")
    settings = make_manager(Settings, environment=True, save_defaults=save_defaults)
    assert settings.update(lambda newest: replace(newest, port=2)) == Settings("hush", port=2)
    assert stored() == ({"password": "", "url": None, "port": 2} if save_defaults else {"port": 2})


def test_set_takes_the_values_of_a_model(make_manager, stored):
    class Model(pydantic.BaseModel):
        token: pydantic.SecretStr | None = None
        links: list[pydantic.HttpUrl] = []
        names: dict[int, str] = {}

    wanted = Model(token="hush", links=["http://a/"], names={1: "a"})
    settings = make_manager(Model, save_defaults=False)
    for name, value in wanted:
        settings.set(name, value)
    assert settings.get() == wanted
    assert stored() == {"token": "hush", "links": ["http://a/"], "names.1": "a"}
    with pytest.raises(TypeError, match="token: a configuration cannot hold object"):
        settings.set("token", object())


@pytest.mark.parametrize("class_environment", [False, True])
def test_the_error_for_a_required_field_names_the_variable_of_the_class(make_manager, monkeypatch, class_environment):
    class Inner(BaseSettings, env_prefix="inner_", case_sensitive=True):
        size: int

    class Model(BaseSettings, env_prefix="shop_"):
        token: str
        url: str = pydantic.Field(alias="DATABASE_URL")
        inner: Inner

    settings = make_manager(Model, class_environment=class_environment)
    with pytest.raises(MalformedError, match=r"variable SHOP_TOKEN.*variable DATABASE_URL.*variable inner_size"):
        settings.read()
    for name in ["SHOP_TOKEN", "DATABASE_URL", "inner_size"]:
        monkeypatch.setenv(name, "1")
    assert make_manager(Model, class_environment=class_environment).read().inner.size == 1
