"""What the defaults of a manager decide: the kinds of values, and which values are never stored.

Values that contain "hush" stand for secrets.
"""

import copy
import dataclasses
import pickle
from collections import deque
from functools import partial

import pytest

from gocore_etcd import FileSource, InvalidArgumentError, MalformedError, config
from support.app_settings import Settings

# The packages on the path may be another interpreter's. Then pydantic's native module cannot be imported.
pytest.importorskip("pydantic")
import pydantic
from pydantic_settings import BaseSettings


@pytest.fixture
def make_manager(make_manager):
    """Managers that save their defaults."""
    return partial(make_manager, save_defaults=True)


def test_a_loaded_document_is_saved_as_it_was_written_also_after_a_copy(client, config_dir):
    config_dir.write("{version: 1.10, zip: 01234, country: NO, key: [a // b]}")
    document = pickle.loads(pickle.dumps(copy.deepcopy(FileSource(config_dir.path, "app").load())))
    assert ["comment" in warning for warning in document.warnings] == [True]
    source = client.config_source("app")
    source.save(document)
    expected = {"version": "1.10", "zip": "01234", "country": "NO"}
    assert config.Manager("app", dict.fromkeys(expected, ""), source=source).read() == {**expected, "key": ["a // b"]}


def test_a_value_of_another_kind_than_its_default_is_converted_or_refused(make_manager, config_dir):
    config_dir.write("{port: '81', debug: 'false'}")
    assert make_manager({"port": 80, "debug": True}).read() == {"port": 81, "debug": False}
    config_dir.write("port: 80a")
    with pytest.raises(MalformedError, match="port: expected a number, found a string"):
        make_manager({"port": 80}).read()
    config_dir.write("port: {a: 1}")
    with pytest.raises(MalformedError, match="found a map"):
        make_manager({"port": 80}).read()


@pytest.mark.parametrize("defaults", [Settings(), {"server": {"port": 1}}])
def test_an_override_of_an_unknown_field_is_logged(make_manager, caplog, until, defaults):
    make_manager(defaults, overrides={"Server.Port": 2, "server_port": 3, "unset": None}).read()
    until(lambda: "server_port" in caplog.text)
    assert caplog.text.count("the override") == 1


class Database(pydantic.BaseModel):
    host: str = "localhost"
    password: str = ""


class Shop(BaseSettings, env_prefix="SHOP_", env_nested_delimiter="__"):
    port: int = 80
    node: str = ""
    token: str = ""
    key: str = ""
    database: Database = Database()
    url: str = ""

    @pydantic.field_validator("url")
    @classmethod
    def with_token(cls, url: str, info: pydantic.ValidationInfo) -> str:
        return url or f"https://{info.data['token']}@shop"


@dataclasses.dataclass
class OuterDataclass:
    shop: Shop


class OuterModel(pydantic.BaseModel):
    shop: Shop


@pytest.mark.parametrize("first", ["read", "update"])
@pytest.mark.parametrize("outer", [None, OuterModel, OuterDataclass, dict])
def test_what_pydantic_settings_has_read_is_not_saved(make_manager, config_dir, monkeypatch, first, outer):
    tmp_path = config_dir.path
    monkeypatch.setenv("SHOP_NODE", "hush-node")
    monkeypatch.setenv("SHOP_DATABASE__PASSWORD", "hush-password")
    (tmp_path / "env").write_text("SHOP_TOKEN=hush-token")
    (tmp_path / "shop_key").write_text("hush-key")
    shop = Shop(_env_file=tmp_path / "env", _secrets_dir=tmp_path)
    assert repr(shop).count("hush") == 5
    settings = make_manager(shop if outer is None else outer(shop=shop))
    settings.read() if first == "read" else settings.update(lambda newest: newest)
    assert FileSource(config_dir.path, "app").load().flat() == {"port" if outer is None else "shop.port": 80}
    assert repr(settings.read()).count("hush") == 5


@pytest.mark.parametrize("is_wrapped", [False, True])
def test_what_pydantic_settings_has_read_into_a_section_is_not_saved(make_manager, config_dir, monkeypatch, is_wrapped):
    monkeypatch.setenv("SHOP_DATABASE__PASSWORD", "hush")
    database = Shop().database
    assert "hush" in repr(make_manager({"db": database} if is_wrapped else database).read())
    assert FileSource(config_dir.path, "app").load().flat() == {"db.host" if is_wrapped else "host": "localhost"}


@pytest.mark.parametrize("kind", [pydantic.RootModel[dict[str, Shop]], pydantic.RootModel[list[Shop]], deque[Shop]])
@pytest.mark.parametrize("in_dict", [False, True])
def test_settings_in_a_root_model_or_a_deque_are_not_saved(make_manager, config_dir, monkeypatch, kind, in_dict):
    monkeypatch.setenv("SHOP_TOKEN", "hush")
    outer = pydantic.create_model("Shops", shops=(kind, ...), port=(int, 1))
    defaults = outer(shops={"a": Shop()} if "dict" in str(kind) else [Shop()])
    assert "hush" in repr(make_manager(dict(defaults) if in_dict else defaults).read())
    assert FileSource(config_dir.path, "app").load().flat() == {"port": 1}


class WithFieldSerializer(BaseSettings, env_prefix="APP_"):
    password: str = ""
    dsn: str = ""
    port: int = 1

    @pydantic.field_serializer("dsn")
    def with_password(self, dsn: str) -> str:
        return dsn or f"pg://user:{self.password}@db"


class WithModelSerializer(BaseSettings, env_prefix="APP_", extra="ignore"):
    password: str = ""

    @pydantic.model_serializer(mode="wrap")
    def with_dsn(self, serialize):
        return serialize(self) | {"dsn": f"pg://user:{self.password}@db"}


@pytest.mark.parametrize("kind", [WithFieldSerializer, WithModelSerializer])
def test_a_serializer_does_not_copy_the_environment_into_saved_defaults(make_manager, config_dir, monkeypatch, kind):
    monkeypatch.setenv("APP_PASSWORD", "hush")
    assert "hush" in repr(make_manager(kind()).read())
    assert all("hush" not in file.read_text() for file in config_dir.path.iterdir())


def test_a_saved_default_that_hides_the_environment_is_logged(make_manager, monkeypatch, caplog):
    make_manager(Shop()).read()
    monkeypatch.setenv("SHOP_NODE", "hush")
    assert make_manager(Shop()).read().node == ""
    assert caplog.text.count("hides the one from the environment") == 1
    assert "node: the stored value" in caplog.text


def test_an_update_of_a_misspelled_field_is_refused(make_manager):
    with pytest.raises(InvalidArgumentError, match="no field 'hots'"):
        make_manager(Database()).update(lambda database: database.model_copy(update={"hots": "db"}))


def test_a_section_with_the_default_of_its_settings_class_is_saved(make_manager, config_dir):
    class App(BaseSettings):
        database: Database = Database(host="db")

    make_manager(App()).read()
    assert FileSource(config_dir.path, "app").load().flat() == {"database.host": "db", "database.password": ""}


class Account(pydantic.BaseModel):
    name: str = "a"
    limit: int = 1
    token: str = pydantic.Field("", exclude=True)


class Accounts(pydantic.BaseModel):
    main: Account
    others: list[Account]
    port: int = 80


def test_an_excluded_field_keeps_its_value_and_is_not_stored(make_manager, config_dir):
    defaults = Accounts(main=Account(token="hush"), others=[Account(name="b", token="hush too")])
    settings = make_manager(defaults)
    assert settings.read() == defaults
    changed = defaults.model_copy(update={"port": 81, "main": Account(token="hush again")})
    assert settings.update(lambda _: changed) == changed
    assert settings.read() == changed
    assert "hush" not in repr(FileSource(config_dir.path, "app").load())
    config_dir.write("main: {Token: stored}")
    assert settings.read().main == Account(token="stored")
    config_dir.write("others: [{name: c}, {name: b, limit: 2}]")
    assert [account.token for account in settings.read().others] == ["", "hush too"]


@dataclasses.dataclass
class AccountHolder:
    main: Account


def test_an_excluded_field_of_a_model_in_a_dataclass_keeps_its_value(make_manager):
    assert make_manager(AccountHolder(Account(token="hush"))).read() == AccountHolder(Account(token="hush"))


class Inner(pydantic.BaseModel):
    size: int = pydantic.Field(1, validation_alias="SIZE_OF")


class AliasSettings(BaseSettings):
    queue: str = pydantic.Field("jobs", validation_alias="SHOP_QUEUE")
    region: str = pydantic.Field("eu", validation_alias=pydantic.AliasChoices("SHOP_REGION", "SHOP_ZONE"))
    inner: Inner = Inner(SIZE_OF=2)


def test_an_aliased_field_keeps_its_value(make_manager, config_dir, monkeypatch):
    monkeypatch.setenv("SHOP_ZONE", "us")
    settings = make_manager(AliasSettings())
    assert settings.read().model_dump() == {"queue": "jobs", "region": "us", "inner": {"size": 2}}
    config_dir.write("{queue: 1.10, region: asia, inner: {size: 3}}")
    assert settings.read().model_dump() == {"queue": "1.10", "region": "asia", "inner": {"size": 3}}


@dataclasses.dataclass
class Host:
    host: str


@dataclasses.dataclass
class Hosts:
    hosts: list[Host]


def test_items_of_a_changed_list_keep_their_unknown_fields(make_manager, config_dir):
    config_dir.write("hosts: [{host: a, ver: 1.10}, {host: b, ver: NO}]")
    settings = make_manager(Hosts([]))
    for names in ["ba", "nba"]:
        settings.update(lambda _, names=names: Hosts([Host(name) for name in names]))
    with pytest.raises(InvalidArgumentError, match="which item is which"):
        settings.update(lambda _: Hosts([Host(name) for name in "nbc"]))
    expected = [{"host": "n"}, {"host": "b", "ver": "NO"}, {"host": "a", "ver": "1.10"}]
    assert make_manager({"hosts": [{"ver": ""}]}).read() == {"hosts": expected}


class HostSettings(BaseSettings, env_prefix="APP_"):
    hosts: list[str] = pydantic.Field(default_factory=list)


@pytest.mark.parametrize("environment", [False, True])
def test_items_from_the_environment_are_not_stored_with_a_changed_list(make_manager, monkeypatch, environment):
    monkeypatch.setenv("APP_HOSTS", '["hush"]')
    settings = make_manager(HostSettings(), environment=environment)
    with pytest.raises(InvalidArgumentError, match='the list "hosts"'):
        settings.update(lambda newest: newest.hosts.append("x"))
    settings.update(lambda _: HostSettings(hosts=["x"]))


@dataclasses.dataclass
class Weight:
    host: str
    weight: int


@dataclasses.dataclass
class Weights:
    items: list[Weight]


@dataclasses.dataclass
class Player:
    name: str
    level: int


@dataclasses.dataclass
class Players:
    items: list[Player]


def test_unknown_fields_follow_the_names_of_their_items_when_all_items_change(make_manager, config_dir):
    config_dir.write("items: [{name: a, level: 1, pw: A}, {name: b, level: 1, pw: B}, {name: c, level: 1, pw: C}]")
    settings = make_manager(Players([]))
    # "z" may be a new item, or the item "a" with another name.
    for names, level in ("bcz", 2), ("zbc", 1):
        with pytest.raises(InvalidArgumentError, match="which item is which"):
            settings.update(lambda _, names=names, level=level: Players([Player(name, level) for name in names]))
    settings.update(lambda _: Players([Player(name, 2) for name in "bca"]))
    assert [item.get("pw") for item in make_manager({"items": []}).read()["items"]] == ["B", "C", "A"]


def test_a_changed_item_from_the_environment_is_not_stored(make_manager, monkeypatch):
    monkeypatch.setenv("APP_ITEMS", '[{"host": "hush", "weight": 1}]')
    settings = make_manager(Weights([]), environment=True)
    with pytest.raises(InvalidArgumentError, match='the list "items"'):
        settings.update(lambda _: Weights([Weight("hush", 2)]))


@pytest.mark.parametrize("origin", ["environment", ".env", "secrets_dir"])
def test_items_that_pydantic_settings_has_read_are_not_stored_without_save_defaults(
    make_manager, config_dir, monkeypatch, origin
):
    if origin == "environment":
        monkeypatch.setenv("APP_HOSTS", '["hush"]')
    elif origin == ".env":
        (config_dir.path / "env").write_text('APP_HOSTS=["hush"]')
    else:
        (config_dir.path / "app_hosts").write_text('["hush"]')
    settings = make_manager(
        HostSettings(_env_file=config_dir.path / "env", _secrets_dir=config_dir.path), save_defaults=False
    )
    with pytest.raises(InvalidArgumentError, match='the list "hosts"'):
        settings.update(lambda _: HostSettings(hosts=["hush", "x"]))
    with pytest.raises(InvalidArgumentError, match='the list "hosts"'):
        settings.update(lambda newest: newest.hosts.append("x"))
    assert not (config_dir.path / "app.yaml").exists()
    settings.update(lambda _: HostSettings(hosts=["x"]))
    assert FileSource(config_dir.path, "app").load().flat() == {"hosts": ["x"]}


class EnvironmentFirst(HostSettings):
    port: int = 80

    @classmethod
    def settings_customise_sources(cls, settings_cls, init_settings, env_settings, **_):
        return env_settings, init_settings


def test_aliased_and_nested_variables_win_if_the_class_prefers_them(make_manager, config_dir, monkeypatch):
    class App(EnvironmentFirst, env_nested_delimiter="__"):
        url: str = pydantic.Field("", validation_alias="DATABASE_URL")
        database: Database = Database()

    monkeypatch.setenv("DATABASE_URL", "variable")
    monkeypatch.setenv("APP_DATABASE__HOST", "variable")
    config_dir.write("{port: 81, url: stored, database: {host: stored}}")
    settings = make_manager(App()).read()
    assert (settings.port, settings.url, settings.database.host) == (81, "variable", "variable")


def test_items_from_the_environment_are_not_stored_if_the_class_prefers_them(make_manager, config_dir, monkeypatch):
    monkeypatch.setenv("APP_HOSTS", '["hush"]')
    config_dir.write("hosts: [stored]")
    settings = make_manager(EnvironmentFirst())
    with pytest.raises(InvalidArgumentError, match='the list "hosts"'):
        settings.update(lambda newest: newest.hosts.append("x"))
    settings.update(lambda newest: setattr(newest, "port", 81))
    assert FileSource(config_dir.path, "app").load().flat() == {"hosts": ["stored"], "port": 81}


class User(pydantic.BaseModel):
    name: str
    password: pydantic.SecretStr = pydantic.SecretStr("hush")


class Upstream(BaseSettings):
    name: str = ""
    upstream_token: str = ""


class Gateway(pydantic.BaseModel):
    port: int = 80
    users: list[User] = []
    upstreams: list[Upstream] = []
    spare: Upstream | None = None


def test_a_secret_in_an_item_is_saved_neither_with_the_defaults_nor_with_another_item(make_manager, config_dir):
    make_manager(Gateway(users=[User(name="a")])).read()
    assert "users" not in FileSource(config_dir.path, "app").load()
    config_dir.write("users: [{name: a}]")
    make_manager(Gateway).update(lambda newest: newest.users.append(User(name="b", password="given")))
    assert FileSource(config_dir.path, "app").load()["users"] == [{"name": "a"}, {"name": "b", "password": "given"}]


def test_what_a_nested_settings_class_takes_from_the_environment_is_not_stored(make_manager, config_dir, monkeypatch):
    monkeypatch.setenv("UPSTREAM_TOKEN", "hush")
    config_dir.write("upstreams: [{name: a}, {name: b}]")
    settings = make_manager(Gateway)
    settings.update(lambda newest: setattr(newest.upstreams[0], "name", "c"))
    for change in (lambda it: it.upstreams.append(Upstream(name="d")), lambda it: setattr(it, "spare", Upstream())):
        with pytest.raises(InvalidArgumentError, match=r"Upstream\.upstream_token has its value from the environment"):
            settings.update(change)
    assert FileSource(config_dir.path, "app").load().flat() == {"upstreams": [{"name": "c"}, {"name": "b"}]}


class Replica(pydantic.BaseModel):
    host: str = ""
    password: str = ""


class Service(BaseSettings):
    model_config = {"env_prefix": "APP_", "env_nested_delimiter": "__"}
    port: int = 80
    db: Replica = Replica()
    replicas: list[Replica] = []


def test_a_new_or_copied_settings_object_does_not_store_the_environment(make_manager, config_dir, tmp_path):
    file = tmp_path / "dotenv"
    file.write_text("APP_DB__PASSWORD=hush\nAPP_DB__HOST=here\nAPP_PORT=82\n")
    config_dir.write("port: 81\ndb: {host: there}")
    settings = make_manager(Service(_env_file=file))
    settings.read()
    with pytest.raises(InvalidArgumentError, match=r"Service\.db\.host has its value from the environment"):
        settings.update(lambda _: Service(_env_file=file, port=4))
    with pytest.raises(InvalidArgumentError, match=r"would store a secret \(key password"):
        settings.update(lambda newest: newest.replicas.append(newest.db.model_copy(update={"host": "b"})))
    settings.update(lambda newest: setattr(newest.db, "host", "here"))
    settings.update(lambda _: Service(_env_file=file))
    assert FileSource(config_dir.path, "app").load().flat() == {"port": 82, "db.host": "here"}


def test_a_new_settings_object_does_not_store_a_rotated_password(make_manager, config_dir, monkeypatch):
    class Login(BaseSettings, env_prefix="LOGIN_"):
        password: str = ""
        port: int = 1

    monkeypatch.setenv("LOGIN_PASSWORD", "first")
    settings = make_manager(Login)
    settings.read()
    monkeypatch.setenv("LOGIN_PASSWORD", "second")
    with pytest.raises(InvalidArgumentError, match="password has its value from the environment"):
        settings.update(lambda _: Login(port=2))
    assert "second" not in config_dir.file.read_text()


class Tenant(pydantic.BaseModel):
    sort_key: str = ""
    stripe: pydantic.SecretStr | None = None


class Tenants(pydantic.BaseModel):
    tenants: dict[str, Tenant] = {}


def test_a_copy_of_an_overridden_section_is_refused_only_for_its_secret(make_manager, config_dir):
    config_dir.write("tenants: {}")
    settings = make_manager(Tenants, overrides={"tenants": {"a": {"sort_key": "name", "stripe": "hush"}}})
    with pytest.raises(InvalidArgumentError, match=r"would store a secret \(key stripe"):
        settings.update(lambda newest: newest.tenants.update(b=newest.tenants["a"]))
    settings.update(lambda newest: newest.tenants.update(b=Tenant(sort_key="name")))
    assert FileSource(config_dir.path, "app").load()["tenants.b.sort_key"] == "name"


class Links(pydantic.BaseModel):
    links: dict[str, dict[str, pydantic.AnyUrl]] = {}


def test_a_rewritten_url_is_still_a_secret_and_emptying_an_overridden_map_is_logged(
    make_manager, config_dir, caplog, until
):
    config_dir.write("links: {}")
    settings = make_manager(Links, overrides={"links": {"a": {"url": "https://u:hush@HOST:443/"}}})
    with pytest.raises(InvalidArgumentError, match=r"would store a secret \(key url"):
        settings.update(lambda newest: newest.links.update(b=newest.links["a"]))
    settings.update(lambda newest: newest.links.clear())
    until(lambda: '"links.a" is stored, but is hidden' in caplog.text)


def test_a_url_with_a_password_is_a_secret_under_any_key(make_manager, config_dir):
    config_dir.write("links: {}")
    settings = make_manager(Links, overrides={"links": {"a": {"url": "https://u:hush@host/"}}})
    with pytest.raises(InvalidArgumentError, match=r"would store a secret \(key mirror"):
        settings.update(lambda newest: newest.links["a"].update(mirror=newest.links["a"]["url"]))


class OptionalLabels(pydantic.BaseModel):
    labels: dict[str, str] | None = None


def test_none_for_an_overridden_map_is_logged(make_manager, config_dir, caplog, until):
    config_dir.write("labels: {b: x}")
    settings = make_manager(OptionalLabels, overrides={"labels": {"a": "x"}})
    settings.read()
    settings.update(lambda _: OptionalLabels())
    until(lambda: '"labels" is stored, but is hidden' in caplog.text)


@pytest.mark.parametrize(
    "secret", ["host=db password = hush", "Name=a;AccountKey=hush", "pg://u:hush@db/x", "a:///?c=PWD%3Dhush"]
)
@pytest.mark.parametrize("as_key", [False, True])
def test_a_connection_string_is_neither_copied_nor_made_a_key(make_manager, config_dir, secret, as_key):
    config_dir.write("other: {}")
    settings = make_manager({"dsn": "", "other": {}}, overrides={"dsn": secret})
    with pytest.raises(InvalidArgumentError, match="would store a secret") as refused:
        settings.update(lambda newest: newest["other"].update({secret: 1} if as_key else {"copy": secret}))
    assert "hush" not in str(refused.value)


SERVERS = {"servers": [{"max_conns": 1, "version": "1"}]}


def test_names_in_list_items_match_in_any_spelling(make_manager, config_dir):
    config_dir.write("servers: [{max-conns: 5, Version: 1.10, other: x}]")
    assert make_manager(SERVERS).read() == {"servers": [{"max-conns": 5, "Version": "1.10", "other": "x"}]}
    settings = make_manager(SERVERS, strict=True)
    assert settings.read() == {"servers": [{"max_conns": 5, "version": "1.10", "other": "x"}]}
    settings.update(lambda newest: newest["servers"][0].update(max_conns=6))
    assert FileSource(config_dir.path, "app").load()["servers"] == [{"max-conns": 6, "Version": 1.1, "other": "x"}]
    assert settings.read() == {"servers": [{"max_conns": 6, "version": "1.10", "other": "x"}]}


@pytest.mark.parametrize("item", ["{max-conns: 80a}", "{Version: {a: 1}}"])
def test_strict_refuses_a_wrong_value_in_a_list_item_in_any_spelling(make_manager, config_dir, item):
    config_dir.write(f"servers: [{item}]")
    with pytest.raises(MalformedError, match=r"servers\[0\]"):
        make_manager(SERVERS, strict=True).read()
    make_manager(SERVERS).read()


@pytest.mark.parametrize("in_list", [False, True])
def test_the_stored_spelling_cannot_be_added_beside_the_one_that_was_read(make_manager, config_dir, in_list):
    def document(env):
        return {"job": [{"name": "a", "env": env}] if in_list else {"env": env}}

    config_dir.write(str(document({"HTTP_PROXY": "stored"})))
    settings = make_manager(document({"http_proxy": ""}), strict=True)
    assert settings.read() == document({"http_proxy": "stored"})
    with pytest.raises(InvalidArgumentError, match="spelling"):
        settings.update(lambda _: document({"HTTP_PROXY": "upper", "http_proxy": "stored"}))
    assert settings.read() == document({"http_proxy": "stored"})


def test_a_name_that_matches_two_defaults_is_not_converted(make_manager, config_dir):
    config_dir.write("users: [{UserId: 3}]")
    assert make_manager({"users": [{"user_id": "x"}, {"userId": 1}]}).read() == {"users": [{"UserId": 3}]}
