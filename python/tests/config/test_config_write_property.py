"""After a random write, a new manager reads what the writer has, with the change. A refused write stores nothing.

The documented limits are excluded by `may_change_similar_names` and `any_change`.
"""

import copy
import dataclasses
import json
import os
import random
from concurrent.futures import ThreadPoolExecutor
from functools import reduce
from typing import Annotated, Any, Literal

import pytest

from gocore_etcd import InvalidArgumentError, Range, config

pydantic = pytest.importorskip("pydantic")

FIRST_SEED = int(os.environ.get("GOCORE_ETCD_SEED", "0"))
DOCUMENTS, WRITES = 15, 4
ROUNDS = 8 if os.environ.get("GOCORE_ETCD_ALL") else 1
PARTS = ["least", "most", "replica", "store", "levels", "sites"]
LEVELS = ["root", "Web", "db", "db.engine", "db.pool", "db.pool.impl", "org.app.web"]
SITES = ["shop", "Blog", "example", "example.com", "example.org", "example.com.au"]
PLAIN_KEYS = {"levels.db.engine": "L", "levels.org.app.web": "L", "sites.example.com.port": "1", "sites.shop.port": "1"}


def dataclass(name, **fields):
    def field(default):
        return dataclasses.field(**{"default_factory" if callable(default) else "default": default})

    return dataclasses.make_dataclass(name, [(key, kind, field(default)) for key, (kind, default) in fields.items()])


def model(name, **fields):
    declared = {key: (kind, default() if callable(default) else default) for key, (kind, default) in fields.items()}
    return pydantic.create_model(name, **declared)


def settings_class(declare):
    database = declare("Database", host=(str, "localhost"), readonly=(bool, False))
    file = declare("File", kind=(Literal["file"], "file"), size=(int, 1))
    cache = declare("Cache", kind=(Literal["cache"], "cache"), size=(int, 2))
    site = declare("Site", port=(int, 80), maxConns=(int, 1))
    return declare(
        "Settings",
        least=(int, 1),
        most=(int, 9),
        replica=(database, lambda: database(host="replica", readonly=True)),
        store=(Annotated[file | cache, pydantic.Field(discriminator="kind")], lambda: file(size=3)),
        levels=(dict[str, str], dict),
        sites=(dict[str, site], dict),
    )


@dataclasses.dataclass
class Change:
    """A new value at a path, or None to remove an entry, and the method that writes it."""

    method: str
    keys: list[str]
    value: Any

    def applied_to(self, values):
        values = copy.deepcopy(values)
        parent = reduce(lambda at, key: at.setdefault(key, {"port": 80, "maxConns": 1}), self.keys[:-1], values)
        parent[self.keys[-1]] = self.value
        if self.value is None:
            del parent[self.keys[-1]]
        return values

    def write(self, manager, adapter):
        """Return whether it was accepted."""

        def changed(settings):
            return adapter.validate_python(self.applied_to(adapter.dump_python(settings)))

        path = ".".join(json.dumps(key) if "." in key else key for key in self.keys)
        try:
            if self.method == "update":
                manager.update(changed)
            elif self.value is None:
                manager.unset(path)
            else:
                manager.set(path, self.value)
        except InvalidArgumentError:
            return False
        return True


def any_change(rng, part, values):
    method, old = rng.choice(["set", "update"]), values[part]

    def other(value, choices):
        return rng.choice([each for each in choices if each != value])

    if part in {"least", "most"}:
        return Change(method, [part], other(old, range(1, 10)))
    if part == "replica":
        key, choices = rng.choice([("host", ["localhost", "replica", "db"]), ("readonly", [True, False])])
        return Change(method, [part, key], other(old[key], choices))
    if part == "store":
        new = other(old, [{"kind": kind, "size": size} for kind in ("file", "cache") for size in range(1, 5)])
        # `Manager.update` says that another class of a union needs `set` in these two cases.
        keeps_value = new["size"] == old["size"]
        returns_with_class_default = (old["kind"], new) == ("cache", {"kind": "file", "size": 1})
        return Change("set" if keeps_value or returns_with_class_default else method, [part], new)
    if old and rng.random() < 0.3:
        return Change(method, [part, rng.choice(sorted(old))], None)
    number = rng.randrange(100, 10**9)
    if part == "levels":
        return Change(method, [part, rng.choice(LEVELS)], f"L{number}")
    return Change(method, [part, rng.choice(SITES), rng.choice(["port", "maxConns"])], number)


def may_change_similar_names(change, stored):
    """Whether it is beside a name whose end etcd does not know. See "Names with dots" in the Rust reference."""
    path = ".".join(change.keys)
    inexact = [key for key, text in stored.items() if b"." not in text.partition(b"#")[2]]
    renames_site = path.startswith("sites.example") and any(key.startswith("sites.example.com") for key in inexact)
    replaces_map = (change.method, path) == ("set", "levels.db") and "levels.db.engine" in inexact
    return renames_site or replaces_map


class Writers:
    """A manager, and a rival that can write while the first one validates."""

    def __init__(self, client, name, kind):
        self.client, self.name, self.kind = client, name, kind
        self.adapter, self.prefix = pydantic.TypeAdapter(kind), client.key("config", name) + "/"
        self.during_validations = []
        self.writer = self.manager(self.interrupt)

    def manager(self, on_validation=lambda: None):
        def validate(settings):
            on_validation()
            return settings.least <= settings.most

        source = self.client.config_source(self.name)
        return config.Manager(self.name, self.kind, source=source, validate=validate, save_defaults=False)

    def interrupt(self):
        if self.during_validations and (action := self.during_validations.pop(0)):
            with ThreadPoolExecutor() as thread:
                thread.submit(action).result()

    def stored(self):
        listing = self.client.kv.list(Range.prefix(self.prefix))
        return {kv.key.decode().removeprefix(self.prefix): kv.value for kv in listing.kvs}

    def check_any_write(self, rng):
        values, stored = self.adapter.dump_python(self.writer.read()), self.stored()
        parts = rng.sample(PARTS if rng.random() < 0.9 else ["least", "most"], 2)
        change, rival_change = (any_change(rng, part, values) for part in parts)
        as_written = change.applied_to(values)

        def overtake():
            nonlocal values, stored
            rival = self.manager()
            rival.read()
            rival_change.write(rival, self.adapter)
            values, stored = self.adapter.dump_python(rival.get()), self.stored()

        # An update first validates what it has read.
        self.during_validations = [None] * (change.method == "update") + [rng.choice([None, overtake])]
        is_accepted = change.write(self.writer, self.adapter)
        self.during_validations = []
        expected, case = change.applied_to(values), f"{self.name}: {change} in {stored}"
        if not is_accepted:
            assert self.stored() == stored, case
            has_plain_key = any(key.startswith(parts[0]) for key in PLAIN_KEYS.keys() & stored)
            is_invalid = any(each["least"] > each["most"] for each in (as_written, expected))
            assert has_plain_key or is_invalid, f"{case} was refused without a reason"
            return
        assert self.manager().read() == self.writer.get(), case
        active = self.adapter.dump_python(self.writer.get())
        if may_change_similar_names(change, stored):
            part, start = change.keys[0], change.keys[1].partition(".")[0]
            for each in active, expected:
                each[part] = {name: value for name, value in each[part].items() if not name.startswith(start)}
        assert active == expected, case


@pytest.mark.parametrize("first_seed", range(FIRST_SEED, FIRST_SEED + ROUNDS * DOCUMENTS, DOCUMENTS))
@pytest.mark.parametrize("declare", [dataclass, model])
def test_the_next_program_starts_with_what_a_write_was_asked_to_store(client, declare, first_seed):
    kind = settings_class(declare)
    for seed in range(first_seed, first_seed + DOCUMENTS):
        rng, writers = random.Random(f"{declare.__name__} {seed}"), Writers(client, f"seed{seed}", kind)  # noqa: S311
        for key, text in [("least", "1"), *rng.sample(list(PLAIN_KEYS.items()), rng.randrange(4))]:
            client.kv.put(writers.prefix + key, text)
        for _ in range(WRITES):
            writers.check_any_write(rng)
