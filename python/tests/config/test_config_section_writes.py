"""``update`` inside a section whose default has arguments, and which no source mentions."""

from dataclasses import dataclass, field
from typing import Literal

import pytest

from gocore_etcd import FileSource

pydantic = pytest.importorskip("pydantic")


@dataclass
class Database:
    host: str = "localhost"
    readonly: bool = False


@dataclass
class Shop:
    replica: Database = field(default_factory=lambda: Database(host="replica", readonly=True))


def test_a_value_that_only_the_class_of_its_section_has_as_default_is_stored(make_manager, config_dir):
    updated = make_manager(Shop, save_defaults=False).update(lambda it: setattr(it.replica, "readonly", False))
    assert updated == make_manager(Shop).read() == Shop(Database("replica", readonly=False))
    assert FileSource(config_dir.path, "app").load().nested() == {"replica": {"readonly": False}}


class Local(pydantic.BaseModel):
    kind: Literal["local"] = "local"
    address: str = ""
    token: str = ""


class Remote(pydantic.BaseModel):
    kind: Literal["remote"] = "remote"
    host: str = "store"
    address: str = pydantic.Field(default_factory=lambda data: f"{data['host']}:9000")
    token: str = pydantic.Field(default_factory=lambda: "from the environment")


class Archive(pydantic.BaseModel):
    store: Local | Remote = pydantic.Field(Local(address="data", token="test"), discriminator="kind")


def test_another_class_of_a_union_is_stored_without_what_it_derives(make_manager, config_dir):
    wanted = Archive(store=Remote(host="eu"))
    assert make_manager(Archive, save_defaults=False).update(lambda _: wanted) == wanted
    assert FileSource(config_dir.path, "app").load().nested() == {"store": {"kind": "remote", "host": "eu"}}
