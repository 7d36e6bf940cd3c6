"""Fields that no document can hold are left to their class. Aliases of types are their types."""

from __future__ import annotations

import dataclasses
import sys
import threading
from collections.abc import Iterable
from typing import TYPE_CHECKING, Annotated, Any, Final

import pytest

from gocore_etcd import MalformedError

if TYPE_CHECKING:
    from sqlite3 import Connection  # noqa: TC004

pydantic = pytest.importorskip("pydantic", exc_type=ImportError)
pydantic_settings = pytest.importorskip("pydantic_settings", exc_type=ImportError)


class Keyring:
    def __init__(self, file="ring.json"):
        self.file = file


@dataclasses.dataclass
class Database:
    size: int = 5
    connection: Connection | None = None


@dataclasses.dataclass
class Plain:
    port: Final[int] = 80
    hosts: Iterable[str] = ("a",)
    lock: Any = dataclasses.field(default_factory=threading.Lock)
    keyring: Keyring | None = None
    database: Database = dataclasses.field(default_factory=Database)

    def __post_init__(self):
        self.keyring = self.keyring or Keyring(f"{self.port}.json")


class Model(pydantic_settings.BaseSettings, env_prefix="OWN_"):
    port: int = 80
    hosts: Iterable[str] = ("a",)
    lock: Any = pydantic.Field(default_factory=threading.Lock)
    keyring: Annotated[Keyring, pydantic.PlainValidator(Keyring)] = "90.json"


@pytest.fixture
def file(config_dir):
    return config_dir.path / "app.yaml"


@pytest.mark.parametrize("defaults", [lambda: Plain, Plain, lambda: Model, Model])
def test_the_class_supplies_its_objects_at_each_read_and_write(make_manager, file, defaults):
    manager = make_manager(defaults(), save_defaults=True)
    manager.read()
    assert not any(name in file.read_text() for name in ("hosts", "lock", "keyring", "connection"))
    for settings in (manager.set("port", 90), manager.update(lambda _: None), manager.read()):
        assert (settings.port, settings.keyring.file, settings.lock.locked()) == (90, "90.json", False)
    assert list(manager.read().hosts) == ["a"]
    assert manager.update(lambda settings: setattr(settings, "port", 91)).port == 91
    assert "keyring" not in file.read_text()


@pytest.mark.parametrize(
    ("defaults", "text", "name"),
    [
        (Plain, "hosts: [b]", "hosts"),
        (Plain, "keyring: other", "keyring"),
        (Plain, "database: {connection: other}", "database.connection"),
        (Model, "hosts: [b]", "hosts"),
        (Model, "keyring: other", "keyring"),
    ],
)
def test_a_source_that_sets_such_a_field_is_refused_by_its_name(make_manager, file, defaults, text, name):
    file.write_text(text)
    with pytest.raises(MalformedError, match=f"{name}: a configuration cannot hold"):
        make_manager(defaults).read()


def test_the_variables_of_a_class_may_set_such_a_field(make_manager, monkeypatch):
    monkeypatch.setenv("OWN_KEYRING", "own.json")
    for class_environment in (False, True):
        assert make_manager(Model, class_environment=class_environment).read().keyring.file == "own.json"


def test_objects_that_were_given_to_the_defaults_stay(make_manager, file):
    connection, lock = object(), threading.Lock()
    file.write_text("port: 90\ndatabase: {size: 9}")
    settings = make_manager(Plain(hosts=["b"], lock=lock, database=Database(connection=connection))).read()
    assert (settings.hosts, settings.lock, settings.database) == (["b"], lock, Database(9, connection))
    assert make_manager(Model(lock=lock), path=file.parent / "other", save_defaults=True).read().lock is lock


def test_an_object_cannot_replace_a_stored_value(make_manager):
    @dataclasses.dataclass
    class Settings:
        anything: Any = "text"

    with pytest.raises(TypeError, match="anything: a configuration cannot hold object"):
        make_manager(Settings).update(lambda _: Settings(object()))


@pytest.mark.parametrize("defaults", [Plain, Model])
def test_a_write_of_a_value_that_would_not_be_stored_is_refused(make_manager, defaults):
    def change(settings):
        settings.hosts = ["b"]

    manager = make_manager(defaults)
    with pytest.raises(TypeError, match="hosts: would not be stored"):
        manager.update(change)
    assert list(manager.read().hosts) == ["a"]


def test_a_write_of_a_dict_whose_keys_would_not_be_stored_is_refused(make_manager):
    @dataclasses.dataclass
    class Settings:
        pages: dict[int, str] = dataclasses.field(default_factory=dict)

    with pytest.raises(TypeError, match="pages: would not be stored"):
        make_manager(Settings).update(lambda old: dataclasses.replace(old, pages={404: "gone"}))


def test_a_union_takes_the_members_that_a_configuration_can_hold(make_manager, file):
    @dataclasses.dataclass
    class Settings:
        verify: bool | Keyring = True
        ring: str | Keyring = dataclasses.field(default_factory=Keyring)
        rings: str | list[Keyring] = dataclasses.field(default_factory=list)

    manager = make_manager(Settings)
    assert (manager.read().ring.file, manager.get().rings) == ("ring.json", [])
    manager.update(lambda settings: setattr(settings, "verify", False))
    assert file.read_text() == "verify: false\n"
    assert manager.set("ring", "other").ring == "other"
    assert make_manager(Settings).read() == Settings(verify=False, ring="other")


@pytest.mark.skipif(sys.version_info < (3, 12), reason="the statement `type` is new in Python 3.12")
def test_an_alias_is_its_type(make_manager, file):
    names = {}
    exec("type Port = int\ntype Pair[T] = tuple[T, T]\ntype Tree = int | dict[str, Tree]", names)  # noqa: S102
    kinds = {"port": names["Port"], "pair": names["Pair"][float], "tree": names["Tree"]}
    file.write_text("port: '90'\npair: [1, '2']\ntree: {a: {b: '3'}}")
    settings = make_manager(dataclasses.make_dataclass("Settings", kinds.items())).read()
    assert dataclasses.astuple(settings) == (90, (1.0, 2.0), {"a": {"b": 3}})


def test_a_class_with_sources_saves_no_defaults_that_would_hide_a_later_variable(make_manager, monkeypatch):
    make_manager(Model).read()
    monkeypatch.setenv("OWN_PORT", "90")
    assert make_manager(Model).read().port == 90


def test_a_class_without_init_settings_gets_the_stored_values(make_manager, config_dir):
    class Settings(pydantic_settings.BaseSettings):
        required: int

        @classmethod
        def settings_customise_sources(cls, settings_cls, env_settings, **_):
            return (env_settings,)

    config_dir.write("required: 2")
    assert make_manager(Settings).read().required == 2


def test_a_warning_names_the_entry_that_a_default_map_keeps(make_manager, caplog):
    @dataclasses.dataclass
    class Settings:
        weights: dict[str, int] = dataclasses.field(default_factory=lambda: {"localhost": 1})

    def warns(call, *args):
        caplog.clear()
        call(*args)
        return "weights.localhost stays" in caplog.text

    manager = make_manager(Settings)
    assert warns(manager.set, "weights", {"db": 2})
    assert warns(manager.unset, "weights.localhost")
    assert not warns(manager.set, "weights", {"localhost": 2, "db": 3})
    assert not warns(manager.unset, "weights.db")
    assert not warns(manager.unset, "weights")


def test_a_default_address_with_a_password_is_not_saved(make_manager, file):
    @dataclasses.dataclass
    class Settings:
        address: str = "shop:hush@db.test:5432/shop"
        pool: int = 5

    make_manager(Settings, save_defaults=True).read()
    assert file.read_text() == "pool: 5\n"
