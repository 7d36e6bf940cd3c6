"""``set`` of a changed copy, which has the values of other layers and lacks the fields of other programs."""

from dataclasses import dataclass, field, replace
from typing import Annotated

import pytest

from gocore_etcd import FileSource, InvalidArgumentError
from support.async_adapter import each_api

pydantic = pytest.importorskip("pydantic")


@dataclass
class Database:
    host: str = "localhost"
    password: str = ""


@dataclass
class Shop:
    db: Database = field(default_factory=Database)
    standby: Database | None = None
    replicas: list[Database] = field(default_factory=list)
    tenants: dict[str, Database] = field(default_factory=dict)


@pytest.fixture
def base(config_dir):
    return FileSource(config_dir.path, "app", optional=True)


@pytest.fixture
def options(base, monkeypatch):
    monkeypatch.setenv("APP_DB_PASSWORD", "hush")
    return {"source": base, "environment": True}


@each_api
@pytest.mark.parametrize("others", [{}, {"password": "stored"}, {"pool": 5, "tls.key": "a", "tls.cert": "b"}])
def test_only_the_changed_field_of_a_copy_is_stored(make_manager, base, options, others):
    base.save({"db": {"host": "a", **others}})
    settings = make_manager(Shop, **options)
    assert settings.set("db", replace(settings.read().db, host="b")).db == Database("b", "hush")
    assert base.load().nested() == {"db": {"host": "b", **others}}


def test_keys_with_dots_stay_too(make_manager, config_dir, options):
    config_dir.file.write_text("db:\n  host: a\ndb.password: stored\ndb.pool: 5\n")
    settings = make_manager(Shop, **options)
    settings.set("db", replace(settings.read().db, host="b"))
    assert config_dir.file.read_text() == "db:\n  host: b\ndb.password: stored\ndb.pool: 5\n"


def test_a_secret_is_stored_if_it_is_new_or_set_by_its_own_path(make_manager, base, options):
    settings = make_manager(Shop, **options)
    with pytest.raises(InvalidArgumentError, match="its own path") as refused:
        settings.set("standby", settings.read().db)
    assert "hush" not in str(refused.value)
    settings.set("db", Database("b", "new"))
    settings.set("standby.password", "hush")
    assert base.load().nested() == {"db": {"host": "b", "password": "new"}, "standby": {"password": "hush"}}


def test_a_copy_from_before_a_rotation_stores_no_secret(make_manager, base, tmp_path):
    overlay = FileSource(tmp_path, "secrets")
    overlay.save({"db": {"password": "old"}})
    settings = make_manager(Shop, source=base, overlays=[overlay])
    copy = settings.read().db
    overlay.save({"db": {"password": "new"}})
    settings.read()
    assert settings.set("db", replace(copy, host="b")).db == Database("b", "new")
    assert base.load().nested() == {"db": {"host": "b"}}


def test_the_validator_does_not_see_the_stored_secret_that_stays_hidden(make_manager, base, options):
    base.save({"db": {"password": "todo"}})
    settings = make_manager(Shop, validate=lambda shop: "todo" not in shop.db.password, **options)
    assert settings.set("db", replace(settings.read().db, host="b")).db == Database("b", "hush")


def test_items_and_entries_keep_their_unknown_fields(make_manager, base):
    replicas = [{"host": "a", "zone": 1}, {"Host": "b", "zone": 2}]
    base.save({"replicas": replicas, "tenants": {"north": {"zone": 3}, "south": {"zone": 4}}})
    settings = make_manager(Shop, source=base)
    shop = settings.read()
    settings.set("replicas", [Database("new"), *reversed(shop.replicas)])
    settings.set("replicas.1", Database("b"))
    settings.set("tenants", {"north": Database("n")})
    stored = base.load().nested()
    assert [item.get("zone") for item in stored["replicas"]] == [None, 2, 1]
    assert stored["tenants"] == {"north": {"host": "n", "password": "", "zone": 3}}


@pytest.mark.parametrize("stored", [{"host": "a", "key": "of a"}, {"key": "of localhost"}])
@pytest.mark.parametrize(("path", "value"), [("replicas", [Database("b")]), ("replicas[0]", Database("b"))])
def test_another_item_in_the_same_place_gets_no_fields_of_the_former(make_manager, base, stored, path, value):
    base.save({"replicas": [stored]})
    settings = make_manager(Shop, source=base)
    settings.read()
    settings.set(path, value)
    assert base.load().nested() == {"replicas": [{"host": "b", "password": ""}]}


@pytest.mark.parametrize(
    ("stored", "upper", "expected"),
    [
        ({}, {"db": {"dsn": "hush", "on": True, "pool": 5, "hosts": ["a"]}}, {}),
        ({"db": {"dsn": "own", "pool": 2}}, {"db": {"dsn": "hush", "pool": 5}}, {"db": {"dsn": "own", "pool": 2}}),
        # An empty map would switch an optional section on.
        ({"db": {"a": 1}}, {"db": {"tls": {"key": "hush"}, "proxy": {}}}, {"db": {"a": 1}}),
        ({"db": {"tls": None}}, {"db": {"tls": {"key": "hush"}}}, {"db": {"tls": None}}),
    ],
)
def test_a_section_stores_no_value_of_a_higher_layer(make_manager, base, stored, upper, expected):
    base.save({"port": 1, **stored})
    settings = make_manager({"port": 0}, source=base, overrides=upper)
    settings.set("db", settings.read()["db"])
    assert base.load().nested() == {"port": 1, **expected}


def test_a_literal_counts_as_the_string_of_a_variable(make_manager, base, monkeypatch):
    monkeypatch.setenv("APP_DB_POOL", "5")
    settings = make_manager({"db": {"pool": None, "host": ""}}, source=base, environment=True)
    settings.read()
    settings.set("db", {"pool": 5, "host": "b"})
    assert base.load().nested() == {"db": {"host": "b"}}


def test_a_value_that_was_tried_in_an_overlay_is_stored_once_it_is_gone_from_there(make_manager, base, tmp_path):
    overlay = FileSource(tmp_path, "canary")
    overlay.save({"db": {"host": "tried"}})
    settings = make_manager(Shop, source=base, overlays=[overlay])
    tried = settings.read().db
    for now, expected in ({"db": {"host": "next"}}, {}), ({}, {"host": "tried"}):
        overlay.save(now)
        settings.read()
        settings.set("db", tried)
        assert base.load().nested() == {"db": {"password": "", **expected}}


def test_a_string_that_a_higher_layer_has_in_another_section_is_stored(make_manager, base):
    settings = make_manager(Shop, source=base, overrides={"db": {"host": "eu-1"}})
    settings.set("standby", settings.read().db)
    assert base.load().nested() == {"standby": {"host": "eu-1", "password": ""}}


def test_a_url_that_starts_with_a_secret_one_is_refused_under_any_name(make_manager, base):
    urls = {f"t{n}": f"amqp://u:{'x' * n}hush@mq" for n in range(5)}
    settings = make_manager({"port": 0}, source=base, overrides={"urls": urls})
    settings.read()
    with pytest.raises(InvalidArgumentError, match="a secret"):
        settings.set("queue", {"address": urls["t3"] + "/orders"})
    settings.set("queue", {"address": urls["t3"][:-1]})


@dataclass
class Backend:
    host: str = ""
    weight: float = 1.0


@dataclass
class Pool:
    size: int = 1
    backends: list[Backend] = field(default_factory=list)


@dataclass
class Balancer:
    pool: Pool = field(default_factory=Pool)


def test_a_list_of_a_higher_layer_is_left_out_unless_it_is_changed(make_manager, base):
    stored = [{"host": "a", "weight": 2, "zone": 1}]
    base.save({"pool": {"backends": stored}})
    settings = make_manager(Balancer, source=base, overrides={"pool": {"backends": [{"host": "a", "weight": 3}]}})
    pool = settings.read().pool
    settings.set("pool", replace(pool, size=2))
    for path, changed in [
        ("pool", replace(pool, backends=[*pool.backends, Backend("b")])),
        ("pool.backends.0", replace(pool.backends[0], host="b")),
    ]:
        with pytest.raises(InvalidArgumentError, match=r'the list "pool\.backends" has values from'):
            settings.set(path, changed)
    assert base.load().nested() == {"pool": {"size": 2, "backends": stored}}


def test_an_item_without_a_name_keeps_its_unknown_fields_only_while_it_is_unchanged(make_manager, base):
    base.save({"pool": {"backends": [{"host": "a", "zone": 1}, {"host": "b", "weight": 2, "zone": 2}]}})
    settings = make_manager(Balancer, source=base)
    a, b = settings.read().pool.backends
    for changed in [replace(a, weight=5), b], [a, replace(b, weight=5)]:
        with pytest.raises(InvalidArgumentError, match="which item is which"):
            settings.set("pool.backends", changed)
    settings.set("pool.backends", [Backend("c"), b, a])
    assert [item.get("zone") for item in base.load().nested()["pool"]["backends"]] == [None, 2, 1]


class Queue(pydantic.BaseModel):
    host: str = "localhost"
    password: pydantic.SecretStr = pydantic.SecretStr("guest")


def test_a_secret_default_is_stored_unless_the_class_has_read_it_from_the_environment(make_manager, base, monkeypatch):
    class Queues(pytest.importorskip("pydantic_settings").BaseSettings, env_nested_delimiter="__"):
        jobs: Queue = Queue()
        events: Queue = Queue()

    monkeypatch.setenv("EVENTS__PASSWORD", "hush")
    settings = make_manager(Queues, source=base)
    settings.set("events", settings.read().events.model_copy(update={"host": "e"}))
    settings.set("jobs", {"host": "j", "password": "guest"})
    assert base.load().nested() == {"jobs": {"host": "j", "password": "guest"}, "events": {"host": "e"}}


def test_a_dict_that_leaves_out_a_field_replaces_the_section(make_manager, base):
    base.save({"db": {"hots": "a"}})
    settings = make_manager(Shop, source=base)
    settings.read()
    settings.set("db", {"host": "b"})
    assert base.load().nested() == {"db": {"host": "b"}}


class Server(pydantic.BaseModel):
    host: str = "localhost"


class Closed(Server, extra="forbid"):
    pass


def with_former_name(data):
    return {"host": data["server"]} if isinstance(data, dict) and "server" in data else data


class Renamed(Server):
    former_name = pydantic.model_validator(mode="before")(with_former_name)


class Remote(Closed):
    port: int


class Servers(pydantic.BaseModel):
    closed: Closed = Closed()
    renamed: Renamed = Renamed()
    annotated: Annotated[Server, pydantic.BeforeValidator(with_former_name)] = Server()
    either: Remote | Server = Server()


def test_a_field_that_the_model_refuses_or_that_a_validator_may_read_is_replaced(make_manager, base):
    former = {"renamed": {"server": "a"}, "annotated": {"server": "a"}, "either": {"unknown": 1}}
    base.save(former)
    settings = make_manager(Servers, source=base)
    settings.read()
    base.save({"closed": {"unknown": 1}, **former})
    wanted = {name: {"host": "b"} for name in Servers.model_fields} | {"either": {"host": "b", "port": 1}}
    for name, section in wanted.items():
        settings.set(name, section)
    assert base.load().nested() == wanted


@pytest.mark.parametrize("by_name", [False, True])
@pytest.mark.parametrize("mode", ["python", "json"])
def test_a_dump_without_aliases_stores_no_value_of_a_higher_layer(make_manager, base, monkeypatch, by_name, mode):
    class Vault(pydantic.BaseModel):
        model_config = pydantic.ConfigDict(populate_by_name=by_name)
        stripe: str = pydantic.Field("", alias="stripeKey")

    class Db(pydantic.BaseModel):
        model_config = Vault.model_config
        dsn: str = pydantic.Field("", alias="url")
        region: str = pydantic.Field("", alias="zone")
        vault: Vault = pydantic.Field(Vault(), alias="keys")
        pool: int = 1

    class Settings(pydantic.BaseModel):
        db: Db = Db()

    monkeypatch.setenv("APP_DB_URL", "hush")
    monkeypatch.setenv("APP_DB_KEYS_STRIPE_KEY", "hush too")
    base.save({"db": {"pool": 2, "zone": "a"}})
    settings = make_manager(Settings, source=base, environment=True)
    before = settings.read().db
    assert (before.dsn, before.vault.stripe) == ("hush", "hush too")
    after = settings.set("db", {**before.model_dump(mode=mode), "pool": 8}).db
    assert after == before.model_copy(update={"pool": 8})
    assert base.load().nested() == {"db": {"pool": 8, "zone": "a"}}


@pytest.mark.parametrize("kind", [pydantic.SecretStr, pydantic.AnyUrl, list[pydantic.SecretStr]])
def test_a_dump_without_aliases_stores_no_object_of_a_higher_layer(make_manager, base, monkeypatch, kind):
    class Db(pydantic.BaseModel):
        dsn: kind | None = pydantic.Field(None, alias="url")
        pool: int = 1

    class Settings(pydantic.BaseModel):
        db: Db = Db()

    monkeypatch.setenv("APP_DB_URL", "https://hush.test/a" if isinstance(kind, type) else '["hush"]')
    base.save({"db": {"pool": 2}})
    settings = make_manager(Settings, source=base, environment=True)
    settings.set("db", {**settings.read().db.model_dump(), "pool": 8})
    assert base.load().nested() == {"db": {"pool": 8}}


class Login(pydantic.BaseModel):
    host: str = "localhost"
    password: pydantic.SecretStr = pydantic.Field(pydantic.SecretStr(""), alias="pass")


class Logins(pydantic.BaseModel):
    db: Login = Login()
    standby: Login | None = None
    replicas: list[Login] = pydantic.Field([])
    keys: pydantic.RootModel[dict[str, pydantic.SecretBytes]] | None = None
    rule: str = ""


@pytest.mark.parametrize(
    ("write", "path"),
    [
        (lambda manager, dump: manager.set("db", {**dump["db"], "host": "b"}), "db.password"),
        (lambda manager, dump: manager.set("db.pass", dump["db"]["pass"]), "db.password"),
        (lambda manager, dump: manager.set("standby", dump["db"]), "standby.password"),
        (lambda manager, dump: manager.set("replicas", [{}, *dump["replicas"]]), "replicas.1.password"),
        (lambda manager, dump: manager.set("replicas[0]", dump["replicas"][0]), "replicas.0.password"),
        (lambda manager, dump: manager.set("keys", dump["keys"]), "keys.root.a"),
        (lambda manager, dump: manager.update(lambda _: Logins.model_validate(dump)), "db.password"),
    ],
)
@pytest.mark.parametrize("overrides", [{}, {"db": {"pass": "of this host"}}])
def test_the_mask_of_a_dump_replaces_no_secret(make_manager, base, write, path, overrides):
    stored = {"db": {"pass": "hush"}, "replicas": [{"pass": "hush too"}], "keys": {"a": "key"}}
    base.save(stored)
    manager = make_manager(Logins, source=base, overrides=overrides)
    with pytest.raises(InvalidArgumentError, match=f"the secret {path} would become the mask"):
        write(manager, manager.read().model_dump(mode="json", by_alias=True))
    assert base.load().nested() == stored


def test_asterisks_are_stored_if_they_replace_no_secret(make_manager, base):
    mask = str(pydantic.SecretStr("hush"))
    base.save({"replicas": [{"host": "a"}, {"pass": mask}]})
    manager = make_manager(Logins, source=base)
    manager.read()
    manager.set("rule", mask)
    manager.update(lambda logins: logins.model_copy(update={"replicas": logins.replicas[1:]}))
    assert base.load().nested() == {"replicas": [{"pass": mask}], "rule": mask}
