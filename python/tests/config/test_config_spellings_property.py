"""However etcd spells the sections of a program, a read gives each stored value, and a write changes only its own."""

import copy
import os
import random
from dataclasses import dataclass, field
from functools import reduce

import pytest

from gocore_etcd import config

pydantic = pytest.importorskip("pydantic")

FIRST_SEED = int(os.environ.get("GOCORE_ETCD_SEED", "0"))
DOCUMENTS = 30
ROUNDS = 7 if os.environ.get("GOCORE_ETCD_ALL") else 1


@dataclass
class RetryPolicy:
    max_tries: int = 0
    pause: int = 0


@dataclass
class DataSource:
    port: int = 0
    pool_size: int = 0
    retry_policy: RetryPolicy = field(default_factory=RetryPolicy)


@dataclass
class Settings:
    max_size: int = 0
    data_source: DataSource = field(default_factory=DataSource)


@dataclass
class OptionalSection:
    max_size: int = 0
    data_source: DataSource | None = None


class Model(pydantic.BaseModel):
    max_size: int = 0
    data_source: DataSource = DataSource()


DEFAULTS = pydantic.TypeAdapter(Settings).dump_python(Settings())
PATHS = [
    ("max_size",),
    ("data_source", "port"),
    ("data_source", "pool_size"),
    ("data_source", "retry_policy", "max_tries"),
    ("data_source", "retry_policy", "pause"),
]


def any_keys(rng, path):
    """Return the keys under which a value is stored: in any spelling, and some of them joined by dots."""
    first, *rest = (name.replace("_", rng.choice(["_", "-", ""])) for name in path)
    return "".join([first, *(rng.choice([".", "/", "/"]) + name for name in rest)]).split("/")


def any_document(rng, is_optional):
    """Return a document, and for each path its stored values by their key in etcd."""
    document, stored, numbers = {}, {path: {} for path in PATHS}, iter(range(1, 100))
    for path in PATHS:
        # The port creates the optional section.
        for copies in range(rng.choice([path[-1] == "port", 1, 1, 2])):
            # No lower layer spells the names in an optional section, so only the program's spelling is sure to win.
            keys = path if copies and is_optional else any_keys(rng, path)
            if ".".join(keys) not in stored[path]:
                section = reduce(lambda at, key: at.setdefault(key, {}), keys[:-1], document)
                section[keys[-1]] = stored[path][".".join(keys)] = next(numbers)
    return document, stored


def values_of(settings):
    def below(section, name):
        return section[name] if isinstance(section, dict) else getattr(section, name)

    return {path: reduce(below, path, settings) for path in PATHS}


def changed(settings, path, value):
    settings = copy.deepcopy(settings)
    if isinstance(settings, dict):
        reduce(dict.get, path[:-1], settings)[path[-1]] = value
    else:
        setattr(reduce(getattr, path[:-1], settings), path[-1], value)
    return settings


def check_document(client, defaults, seed):
    rng, source = random.Random(seed), client.config_source(f"seed{seed}")  # noqa: S311
    document, stored = any_document(rng, is_optional=defaults is OptionalSection)
    source.save(document)
    manager = config.Manager("app", defaults, source=source)
    values = values_of(manager.read())
    for path, value in values.items():
        own = stored[path].get(".".join(path))
        assert value in ([own] if own else stored[path].values() or [0]), f"seed {seed}: {path} of {document}"
    for number in range(100, 103):
        path, method = rng.choice(PATHS), rng.choice(["set", "update", "unset"])
        # A dict gets a second spelling beside the first as a key of its own, and an optional section may disappear.
        if method == "unset" and defaults not in (Settings, Model):
            method = "set"
        if method == "unset":
            manager.unset(".".join(path))
        elif method == "set":
            manager.set(".".join(path), number)
        else:
            manager.update(lambda newest, path=path, number=number: changed(newest, path, number))
        values[path] = 0 if method == "unset" else number
        read = config.Manager("app", defaults, source=source).read()
        assert values_of(read) == values_of(manager.get()) == values, f"seed {seed}: {method} {path} in {document}"


@pytest.mark.parametrize("first_seed", range(FIRST_SEED, FIRST_SEED + ROUNDS * DOCUMENTS, DOCUMENTS))
@pytest.mark.parametrize(
    "defaults", [Settings, OptionalSection, Model, DEFAULTS], ids=["dataclass", "optional", "model", "dict"]
)
def test_no_value_is_lost_between_two_spellings(client, defaults, first_seed):
    for seed in range(first_seed, first_seed + DOCUMENTS):
        check_document(client, defaults, seed)
