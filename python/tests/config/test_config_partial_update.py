"""Classes of pydantic-settings with ``nested_model_default_partial_update``."""

import pytest

from gocore_etcd import FileSource, InvalidArgumentError, config

pytest.importorskip("pydantic")
from pydantic import BaseModel, Field
from pydantic_settings import BaseSettings


class Database(BaseModel):
    host: str = "localhost"
    port: int = 5432
    user: str = "shop"


class Shop(BaseSettings, env_prefix="SHOP_", env_nested_delimiter="__", nested_model_default_partial_update=True):
    database: Database = Database(host="db.test")
    replica: Database = Database()


@pytest.mark.parametrize("class_environment", [False, True])
@pytest.mark.parametrize("user", ["shop", "other"])
def test_stored_values_and_variables_update_the_default_of_a_section(tmp_path, monkeypatch, class_environment, user):
    if user != "shop":
        monkeypatch.setenv("SHOP_DATABASE__USER", user)
    manager = config.Manager(
        "shop", Shop, source=FileSource(tmp_path, "shop", optional=True), class_environment=class_environment
    )
    assert manager.read().model_dump() == Shop().model_dump()
    manager.set("database.port", 6432)
    manager.update(lambda shop: setattr(shop.replica, "port", 7))
    assert manager.read().model_dump() == {
        "database": {"host": "db.test", "port": 6432, "user": user},
        "replica": {"host": "localhost", "port": 7, "user": "shop"},
    }


def test_such_a_class_can_be_a_section(tmp_path):
    class Outer(BaseModel):
        shop: Shop = Shop()

    assert (
        config.Manager("shop", Outer, source=FileSource(tmp_path, "shop", optional=True)).read().model_dump()
        == Outer().model_dump()
    )


def test_the_sections_of_a_section_are_updated_too(tmp_path, monkeypatch):
    class Storage(BaseModel):
        database: Database = Database(host="db.test")
        retries: int = 3

    class Deep(Shop):
        storage: Storage = Storage(database=Database(port=1))

    monkeypatch.setenv("SHOP_STORAGE__DATABASE__USER", "other")
    manager = config.Manager("shop", Deep, source=FileSource(tmp_path, "shop", optional=True))
    manager.set("storage.retries", 4)
    assert manager.read().storage.model_dump() == {
        "database": {"host": "localhost", "port": 1, "user": "other"},
        "retries": 4,
    }


def test_a_field_of_a_section_that_is_read_by_another_alias_is_still_refused(tmp_path):
    class Cache(BaseModel):
        size: int = Field(1, validation_alias="read_as", serialization_alias="written_as")

    class Aliased(Shop):
        cache: Cache = Cache()

    with pytest.raises(InvalidArgumentError, match=r"cache\.\w+: is written but not read"):
        config.Manager("shop", Aliased, source=FileSource(tmp_path, "shop", optional=True))
