"""Where the sources of a class of pydantic-settings stand among the layers of a manager."""

import itertools
from pathlib import Path

import pytest

from gocore_etcd import FileSource, InvalidArgumentError, MalformedError, config

pytest.importorskip("pydantic_settings")
import pydantic
import pydantic_settings
from pydantic_settings import BaseSettings

ORDERS = [" ".join(order) for order in itertools.permutations(["init", "env", "toml"])] + ["env toml", "toml env"]


@pytest.fixture(autouse=True)
def _directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("secrets").mkdir()


def manager_of(cls, stored="{}", *, class_environment=True):
    Path("shop.yaml").write_text(stored)
    overlays = [FileSource.secrets("secrets")]
    return config.Manager("shop", cls, path="shop.yaml", overlays=overlays, class_environment=class_environment)


def class_with(order, **options):
    Path("own.toml").write_text('pool = 5\npassword = "CHANGE_ME"\nregion = "eu"\nlimits = {a = 1}\n')

    class Settings(BaseSettings, toml_file="own.toml", env_prefix="OWN_", extra="ignore", **options):
        pool: int = 1
        password: str = ""
        region: str = ""
        host: str = ""
        limits: dict[str, int] = {}
        folder: Path = Path()

        @classmethod
        def settings_customise_sources(cls, settings_cls, init_settings, env_settings, **_):
            toml = pydantic_settings.TomlConfigSettingsSource(settings_cls)
            return tuple({"init": init_settings, "env": env_settings, "toml": toml}[name] for name in order.split())

    return Settings


@pytest.mark.parametrize("class_environment", [False, True])
@pytest.mark.parametrize("order", ORDERS)
def test_the_file_of_a_class_is_below_stored_values_and_secrets(monkeypatch, caplog, order, class_environment):
    monkeypatch.setenv("OWN_HOST", "variable")
    monkeypatch.setenv("OWN_REGION", "variable")
    cls = class_with(order)
    alone, with_argument = cls(), cls(pool=2)
    assert manager_of(cls, class_environment=class_environment).read() == alone
    Path("secrets/own_password").write_text("real")
    manager = manager_of(cls, "{pool: 9, limits: {b: 2}}", class_environment=class_environment)
    assert manager.read() == alone.model_copy(update={"pool": 9, "password": "real", "limits": {"a": 1, "b": 2}})
    assert manager.update(lambda now: now.model_copy(update={"pool": 8})).pool == 8
    assert manager.unset("pool").pool == 5
    assert FileSource("shop.yaml").load().nested() == {"limits": {"b": 2}}
    assert caplog.messages == []
    assert cls(pool=2) == with_argument


@pytest.mark.parametrize("order", ORDERS)
def test_a_variable_is_above_stored_values_in_any_order(monkeypatch, order):
    monkeypatch.setenv("OWN_HOST", "variable")
    assert manager_of(class_with(order), "host: stored").read().host == "variable"


@pytest.mark.parametrize("order", ["env init toml", "env toml init", "toml env init"])
def test_a_variable_that_the_class_prefers_to_its_arguments_needs_no_option(monkeypatch, order):
    monkeypatch.setenv("OWN_HOST", "variable")
    assert manager_of(class_with(order), "host: stored", class_environment=False).read().host == "variable"


def test_only_read_and_writes_read_the_file_of_a_class_again(client, until):
    source = client.config_source("shop")
    manager = config.Manager("shop", class_with("init env toml"), source=source, class_environment=True)
    manager.start_watch()
    Path("own.toml").write_text("POOL = 6")
    source.save({"host": "stored"})
    until(lambda: manager.get().host == "stored")
    assert (manager.get().pool, manager.get().region) == (5, "eu")
    manager.stop_watch()
    assert manager.read().pool == 6


@pytest.mark.parametrize("class_environment", [False, True])
def test_set_of_a_section_stores_the_values_of_the_file_of_a_class_but_not_its_secrets(class_environment):
    class Database(pydantic.BaseModel):
        hosts: list[str] = []
        pool: int = 0
        password: str = ""

    class Settings(class_with("init env toml")):
        db: Database = Database()

    Path("own.toml").write_text('db = {hosts = ["a"], pool = 5, password = "hush"}')
    manager = manager_of(Settings, class_environment=class_environment)
    manager.set("db", manager.read().db.model_copy(update={"hosts": ["a", "b"]}))
    assert FileSource("shop.yaml").load().nested() == {"db": {"hosts": ["a", "b"], "pool": 5}}


@pytest.mark.parametrize("order", ["toml init", "env toml"])
def test_a_class_inside_another_prefers_stored_values_to_its_file(order):
    section = class_with(order)

    class Outer(pydantic.BaseModel):
        db: section = pydantic.Field(default_factory=section)
        spares: list[section] = []

    read = manager_of(Outer, "{db: {pool: 9}, spares: [{pool: 8}]}").read()
    assert (read.db.pool, read.db.region, read.spares[0].pool) == (9, "eu", 8)


@pytest.mark.parametrize("strict", [False, True])
def test_a_wrong_stored_value_is_refused_although_the_class_lists_its_file_first(strict):
    cls = class_with("toml init", strict=strict)
    with pytest.raises(MalformedError, match="pool"):
        manager_of(cls, "pool: many").read()
    with pytest.raises(InvalidArgumentError, match="pool"):
        manager_of(cls, "pool: 9").set("pool", "few")


def test_a_vault_and_secrets_dir_are_above_stored_values():
    class Vault(pydantic_settings.PydanticBaseSettingsSource):
        def get_field_value(self, field, field_name):
            return None, field_name, False

        def __call__(self):
            return {"password": "vault"}

    class Settings(BaseSettings, secrets_dir="own", env_file=".env"):
        password: str = ""
        token: str = ""
        salt: str = ""

        @classmethod
        def settings_customise_sources(cls, settings_cls, init_settings, dotenv_settings, file_secret_settings, **_):
            return init_settings, dotenv_settings, file_secret_settings, Vault(settings_cls)

    Path("own").mkdir()
    Path("own/token").write_text("file")
    Path(".env").write_text("SALT=dotenv")
    read = manager_of(Settings, "{password: a, token: a, salt: a}").read()
    assert read.model_dump() == {"password": "vault", "token": "file", "salt": "dotenv"}


@pytest.mark.parametrize("secrets_dir", ["secrets", ["own", "secrets"]])
def test_a_secrets_dir_that_is_an_overlay_is_left_to_that(secrets_dir):
    class Database(BaseSettings, secrets_dir="secrets", env_prefix="PG_"):
        password: str = ""

    class Settings(BaseSettings, secrets_dir=secrets_dir, env_prefix="SHOP_", extra="ignore"):
        token: str = ""
        db: Database = pydantic.Field(default_factory=Database)

    Path("own").mkdir()
    Path("secrets/shop_token").write_text("first")
    Path("secrets/pg_password").write_text("real")
    manager = manager_of(Settings, "{token: a, db: {password: a}}")
    assert manager.read().model_dump() == {"token": "first", "db": {"password": "real"}}
    assert manager.origins()["token"].endswith("secrets")


def test_a_variable_of_one_word_in_a_section_stays_a_default(monkeypatch, caplog):
    for name in ["USER", "API_KEY", "PGPASSWORD"]:
        monkeypatch.setenv(name, "variable")

    class Database(BaseSettings, populate_by_name=True):
        user: str = ""
        api_key: str = ""
        password: str = pydantic.Field("", validation_alias="PGPASSWORD")

    class Settings(BaseSettings, env_prefix="SHOP_"):
        db: Database = Database()

    assert manager_of(Settings).read() == Settings()
    read = manager_of(Settings, "db: {user: a, api_key: a, password: a}").read()
    assert read.db.model_dump() == {"user": "a", "api_key": "variable", "password": "variable"}
    [warning] = caplog.messages
    assert warning.startswith("db.user: the stored value hides a variable of one word")


def test_an_alias_of_one_word_in_a_section_with_a_prefix_is_above_stored_values(monkeypatch):
    monkeypatch.setenv("PORT", "8080")

    class Server(BaseSettings, env_prefix="SERVER_"):
        port: int = pydantic.Field(8000, validation_alias="PORT")

    class Settings(BaseSettings, env_prefix="SHOP_"):
        server: Server = pydantic.Field(default_factory=Server)

    assert manager_of(Settings, "server: {port: 8000}").read().server.port == 8080
