"""A write that gives a section another class of a union stores the values that it was given."""

from dataclasses import dataclass, field
from typing import Literal

import pytest

from gocore_etcd import FileSource


@dataclass
class Retry:
    attempts: int = 1


@dataclass
class Disk:
    kind: Literal["disk"] = "disk"
    timeout: int = 5
    retry: Retry = field(default_factory=Retry)
    label: str = "disk"


@dataclass
class Bucket:
    kind: Literal["bucket"] = "bucket"
    timeout: int = 30
    retry: Retry = field(default_factory=lambda: Retry(3))
    label: str = ""

    def __post_init__(self):
        self.label = self.label or self.kind


@dataclass
class Settings:
    workers: int = 1
    store: Disk | Bucket = field(default_factory=Disk)


@pytest.mark.parametrize("stored", [None, "workers: 1\n"])
@pytest.mark.parametrize("defaults", [Settings, Settings(store=Disk(timeout=7))])
def test_another_variant_has_the_values_that_it_was_given(make_manager, config_dir, stored, defaults):
    if stored:
        config_dir.write(stored)
    settings = make_manager(defaults)
    timeout = settings.read().store.timeout
    for store in Bucket(timeout=timeout, retry=Retry()), Disk(timeout=timeout, label="bucket"):
        assert settings.update(lambda _, store=store: Settings(store=store)).store == store
        assert make_manager(defaults).read().store == store


def test_a_change_back_to_the_default_variant_does_not_get_the_values_of_the_defaults(make_manager, config_dir):
    config_dir.write("store: {kind: bucket}\n")
    settings = make_manager(Settings(store=Disk(timeout=7)))
    assert settings.update(lambda _: Settings(store=Disk())).store == Disk()


def test_values_that_the_new_variant_derives_or_has_from_a_higher_layer_are_not_stored(make_manager, config_dir):
    config_dir.write("workers: 1\n")
    settings = make_manager(Settings, overrides={"store": {"timeout": 9}})
    assert settings.update(lambda _: Settings(store=Bucket(timeout=9))).store == Bucket(timeout=9)
    stored = FileSource(config_dir.file.parent, config_dir.file.stem).load().nested()["store"]
    assert stored.keys().isdisjoint({"timeout", "label"})
