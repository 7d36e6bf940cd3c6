"""``set`` of a changed copy, which has the secrets of other layers and lacks the fields of other programs."""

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


def test_the_host_of_an_overlay_is_not_stored_with_the_password_of_the_base(make_manager, base, tmp_path):
    old, new = {"host": "old", "password": "hush1"}, {"host": "new", "password": "hush2"}
    base.save({"db": old})
    overlay = FileSource(tmp_path, "canary")
    overlay.save({"db": new})
    settings = make_manager(Shop, source=base, overlays=[overlay])
    settings.read()
    with pytest.raises(InvalidArgumentError, match=r"db\.host.*db\.password.*its own path") as refused:
        settings.set("db", new)
    assert "hush" not in str(refused.value)
    assert base.load().nested() == {"db": old}
    settings.set("db.password", "hush2")
    settings.set("db", new)
    assert base.load().nested() == {"db": new}


@pytest.mark.parametrize(("own", "upper"), [("", {"host": "new"}), ("hush1", {"pool": 9})])
def test_a_section_is_stored_unless_it_pairs_a_name_with_another_password(make_manager, base, tmp_path, own, upper):
    base.save({"db": {"host": "old", "password": own}})
    overlay = FileSource(tmp_path, "canary")
    overlay.save({"db": {**upper, "password": "hush2"}})
    settings = make_manager({"db": {"host": "", "password": "", "pool": 1}}, source=base, overlays=[overlay])
    settings.set("db", settings.read()["db"])
    assert base.load().nested() == {"db": {"host": "old", "password": own, "pool": 1, **upper}}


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
