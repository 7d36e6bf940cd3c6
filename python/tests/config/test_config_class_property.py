"""For generated classes and values, a manager returns what the class itself makes of the values that are set."""

import argparse
import copy
import dataclasses
import json
import os
import random
from pathlib import Path
from typing import Annotated, Any, Literal
from zoneinfo import ZoneInfo

import pytest

from gocore_etcd import FileSource, config
from support.app_settings import Level

pytest.importorskip("pydantic")
import pydantic
from pydantic_settings import BaseSettings

FIRST_SEED = int(os.environ.get("GOCORE_ETCD_SEED", "0"))
CLASSES = 40
# More classes are more tests, because each has the same time limit.
ROUNDS = 8 if os.environ.get("GOCORE_ETCD_ALL") else 1


@dataclasses.dataclass
class Kind:
    """A type, its defaults, and its values as a file has them. `convert` makes the argument of a dataclass."""

    annotation: Any
    defaults: list
    values: list
    convert: Any = lambda value: value


PLAIN_KINDS = [
    Kind(int, [1], [0, 7, -3]),
    Kind(float, [5, 0.5], [2.5, 3], float),
    Kind(bool, [True, False, None], [True, False]),
    Kind(str, ["a", "", None], ["b", "1.10", "no", "[x]"]),
    Kind(int | None, [None, 2], [4]),
    Kind(Literal[1, 2], [1], [2]),
    Kind(list[str], [[], ["a"]], [["b", "08"], []]),
    Kind(Level, [Level.DEBUG], ["info"], Level),
    Kind(Path, [Path("/srv"), "/srv"], ["/etc", "10"], Path),
]
MODEL_KINDS = [
    Kind(ZoneInfo, [ZoneInfo("UTC")], ["Europe/Berlin"]),
    Kind(pydantic.ByteSize, [pydantic.ByteSize(1024), "1KiB"], ["2MB", 5]),
    Kind(pydantic.StrictInt, [3], [4]),
    Kind(pydantic.SecretStr, [pydantic.SecretStr("hush")], ["007"]),
    Kind(Annotated[int, pydantic.Field(gt=0)], [0, 1], [9]),
    Kind(Annotated[str, pydantic.AfterValidator(str.upper)], ["low"], ["b"]),
    Kind(Annotated[list[str], pydantic.BeforeValidator(lambda v: v.split(",") if v == "a,b" else v)], [[]], ["a,b"]),
]


class Generated:
    """A class with random fields and sections. Each of its `url`s follows the `host` beside it."""

    def __init__(self, rng, base, depth=0):
        self.is_model = base is not None
        self.kinds, self.sections, self.required = {}, {}, set()
        self._keys, declared = {}, {}
        kinds = PLAIN_KINDS + MODEL_KINDS * self.is_model
        for name in ["host", "max_size", "mode", "tls"]:
            kind = Kind(str, ["localhost"], ["db.prod", "db.test"]) if name == "host" else rng.choice(kinds)
            key = name.title().replace("_", "") if self.is_model and name != "host" and rng.random() < 0.3 else name
            self.kinds[key], default = kind, rng.choice(kind.defaults)
            options = {"default_factory": _factory(default)} if isinstance(default, list) else {"default": default}
            if depth == 0 and rng.random() < 0.15:
                self.required.add(key)
                options = {}
            if base is BaseSettings:
                options["validate_default"] = False
            declared[name] = kind.annotation, options | ({"alias": key} if key != name else {})
        if depth < 2 and rng.random() < 0.6:
            section = self.sections["db"] = Generated(rng, (self.is_model and pydantic.BaseModel) or None, depth + 1)
            choices = [(section.cls, {"default_factory": section.cls}), (section.cls | None, {"default": None})]
            declared["db"] = rng.choice(choices)
        self.kinds["url"] = Kind(str, [], ["given"])
        declared["url"] = str | None, {"default": None}
        self.cls = _model(rng, base, declared) if self.is_model else _dataclass(declared)

    def leaves(self, path=()):
        yield from (((*path, key), kind, key in self.required) for key, kind in self.kinds.items())
        for key, section in self.sections.items():
            yield from section.leaves((*path, key))

    def make(self, values):
        """Call the class itself."""
        if self.is_model:
            return self.cls(**values)
        convert = {key: kind.convert for key, kind in self.kinds.items()}
        convert |= {key: section.make for key, section in self.sections.items()}
        return self.cls(**{key: convert[key](value) for key, value in values.items()})


def _factory(value):
    return (lambda: ["a"]) if value else list


def _derive(settings):
    settings.url = settings.url or f"postgres://{settings.host}/shop"
    return settings


def _dataclass(declared):
    fields = [(name, kind, dataclasses.field(**options)) for name, (kind, options) in declared.items()]
    return dataclasses.make_dataclass("Generated", fields, namespace={"__post_init__": _derive}, kw_only=True)


def _model(rng, base, declared):
    def from_host(url, info):
        return url or f"postgres://{info.data.get('host')}/shop"

    validators, way = {}, rng.randrange(3)
    if way == 0:
        validators["derive"] = pydantic.model_validator(mode="after")(_derive)
    elif way == 1:
        validators["derive"] = pydantic.field_validator("url")(from_host)
        declared["url"][1]["validate_default"] = True
    else:
        declared["url"] = str, {"default_factory": lambda data: f"postgres://{data.get('host')}/shop"}
    fields = {name: (kind, pydantic.Field(**options)) for name, (kind, options) in declared.items()}
    return pydantic.create_model("Generated", __base__=base, __validators__=validators, **fields)


def put(values, path, value):
    for key in path[:-1]:
        values = values.setdefault(key, {})
    values[path[-1]] = value


def start(rng, generated, declared, directory, stored, *, change=None):
    """Start a program with random variables and flags, check its settings, and let it store a change."""
    values, arguments = copy.deepcopy(stored), []
    with pytest.MonkeyPatch.context() as patch:
        for path, kind, is_required in generated.leaves():
            layers = [layer for layer in ("variable", "flag") if rng.random() < 0.15]
            for layer in layers or ["variable"] * is_required:
                value = rng.choice(kind.values)
                put(values, path, value)
                text = value if isinstance(value, str) else json.dumps(value)
                words = ["max_size" if key == "MaxSize" else key.lower() for key in path]
                if layer == "variable":
                    patch.setenv("APP_" + "_".join(words).upper(), text)
                else:
                    arguments.append("--" + ".".join(words).replace("_", "-") + ("" if value is True else f"={text}"))
        saves = int(directory.name) % 2 == 0
        file = FileSource(directory, "app", optional=True)
        manager = config.Manager("app", declared, source=file, environment=True, save_defaults=saves)
        parser = argparse.ArgumentParser()
        manager.add_arguments(parser)
        parser.parse_args(arguments)
        manager.read()
        assert manager.get() == generated.make(values), f"seed {directory.name}"
        if change:
            manager.update(lambda _: generated.make(values | change))


@pytest.mark.parametrize("first_seed", range(FIRST_SEED, FIRST_SEED + ROUNDS * CLASSES, CLASSES))
@pytest.mark.parametrize("base", [None, pydantic.BaseModel, BaseSettings])
def test_a_manager_agrees_with_the_class_at_each_start_and_after_a_write(base, first_seed, tmp_path, monkeypatch):
    for name in ["host", "max_size", "maxsize", "mode", "tls", "db", "url"]:
        monkeypatch.delenv(name.upper(), raising=False)
    for seed in range(first_seed, first_seed + CLASSES):
        rng, directory, stored = random.Random(seed), tmp_path / str(seed), {}  # noqa: S311
        directory.mkdir()
        generated = Generated(rng, base)
        declared = generated.cls if generated.required or rng.random() < 0.5 else generated.cls()
        if rng.random() < 0.5:
            for path, kind, _ in generated.leaves():
                if rng.random() < 0.3:
                    put(stored, path, rng.choice(kind.values))
            FileSource(directory, "app").save(stored)
        start(rng, generated, declared, directory, stored)
        # The program changes the host, and the class makes the rest.
        start(rng, generated, declared, directory, stored, change={"host": "written"})
        start(rng, generated, declared, directory, stored | {"host": "written"})
