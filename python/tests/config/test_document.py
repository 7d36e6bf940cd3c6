"""Configuration documents: what they can contain, and what they are made of."""

import copy
import dataclasses
import enum
import math
import pathlib
import pickle
import types

import pytest

from gocore_etcd import Document, InvalidArgumentError, NotFoundError

VALUES = {
    "none": None,
    "yes": True,
    "zero": 0,
    "whole": 1.0,
    "least": -(2**63),
    "most": 2**64 - 1,
    "infinite": -math.inf,
    "text": "on\n",
    "number_like": "0x10",
    "empty": {},
    "list": [1, 1.0, True, "1", None, [], {"key": math.inf}],
    "server": {"host": "10.0.0.5", "port": 8080},
}
"""Values that a careless conversion to text and back would change."""


class Level(enum.Enum):
    DEBUG = "debug"


@dataclasses.dataclass
class Server:
    port: int = 8080
    root: pathlib.Path = pathlib.Path("/srv")


@dataclasses.dataclass
class Settings:
    level: Level = Level.DEBUG
    servers: list[Server] = dataclasses.field(default_factory=lambda: [Server(), Server(9090)])
    cached: int = dataclasses.field(default=0, init=False)


SETTINGS = {"level": "debug", "servers": [{"port": 8080, "root": "/srv"}, {"port": 9090, "root": "/srv"}]}


def _with_types(value):
    """Return the value with the types of everything in it, in a form that can be compared (NaN equals itself)."""
    match value:
        case dict():
            return {key: _with_types(each) for key, each in value.items()}
        case list():
            return [_with_types(each) for each in value]
    return type(value), repr(value)


def test_values_are_loaded_with_the_types_they_were_saved_with(source):
    wanted = VALUES | {"nan": math.nan}
    source.save(wanted)
    assert _with_types(source.load().nested()) == _with_types(wanted)


def test_a_document_is_read_by_case_insensitive_dotted_paths():
    document = Document({"Server": {"Port": 8080, "hosts": ["a"]}, "empty": {}})
    assert document["server.port"] == document["SERVER.Port"] == document.get("server.port") == 8080
    assert document["server"] == {"Port": 8080, "hosts": ["a"]}
    assert document.flat() == {"server.port": 8080, "server.hosts": ["a"], "empty": {}}
    assert document.nested() == {"Server": {"Port": 8080, "hosts": ["a"]}, "empty": {}}
    assert "server.port" in document
    assert "server.name" not in document
    assert document.get("server.name") is None
    assert document.get("server.name", "none") == "none"
    with pytest.raises(KeyError, match=r"server\.name"):
        document["server.name"]


def test_a_document_can_be_copied_compared_and_pickled():
    nested = {"a": {"b": [1]}}
    document = Document(nested, revision=7)
    nested["a"]["b"].append(2)
    document.nested()["a"]["b"].append(3)
    assert document["a.b"] == [1]
    for duplicate in (copy.copy(document), copy.deepcopy(document), pickle.loads(pickle.dumps(document))):
        assert duplicate == document
        assert duplicate.revision == 7
    assert document != Document({"a": {"b": [1]}})
    assert document != {"a": {"b": [1]}}
    assert repr(document) == "<Document revision=7 values=1>"


@pytest.mark.parametrize("settings", [Settings(), SETTINGS, types.MappingProxyType(SETTINGS), Document(SETTINGS)])
def test_settings_of_every_kind_are_saved_as_plain_values(source, settings):
    source.save(settings)
    assert source.load().nested() == SETTINGS


def test_a_pydantic_model_is_saved_in_a_form_that_it_can_read(client):
    pydantic = pytest.importorskip("pydantic")

    class Inner(pydantic.BaseModel):
        password: pydantic.SecretStr = pydantic.SecretStr("hush")
        roots: frozenset[pathlib.Path] = frozenset([pathlib.Path("/b"), pathlib.Path("/a")])

    class Model(pydantic.BaseModel):
        max_size: int = pydantic.Field(2**63, alias="maxSize")
        ratio: float = math.inf
        inner: Inner = Inner()

        @pydantic.computed_field
        @property
        def twice(self) -> int:
            return 2 * self.max_size

    source = client.config_source("billing")
    source.save(Model())
    wanted = {"maxSize": 2**63, "ratio": math.inf, "inner": {"password": "hush", "roots": ["/a", "/b"]}}
    assert source.load().nested() == wanted
    assert Model.model_validate(Document(Model()).nested()) == Model()


@pytest.mark.parametrize(
    ("value", "path"),
    [
        ({"server": {"port": 2**64}}, r"server\.port: .*64 bits"),
        ({"server": [{"port": -(2**63) - 1}]}, r"server\[0\]\.port: .*64 bits"),
        ({"name": "\ud800"}, "name: is not UTF-8"),
    ],
)
def test_a_value_that_cannot_be_stored_is_refused_with_its_path(source, value, path):
    with pytest.raises(InvalidArgumentError, match=path):
        source.save(value)
    with pytest.raises(NotFoundError):
        source.load()


def test_empty_or_colliding_keys_are_refused_before_anything_is_written(client):
    source = client.config_source("billing")
    for value in ({"a": 1, "A": 2}, {"": 1}, {"a": {"": 1}}, {"a.b": 1, "a": {"b": 2}}):
        with pytest.raises(InvalidArgumentError, match=r"config\.save: invalid argument: document: "):
            source.save(value)
    with pytest.raises(NotFoundError):
        source.load()


def test_an_object_that_is_not_a_plain_value_is_a_type_error_with_its_path():
    for value, path in (({"a": {"b": b"x"}}, r"a\.b.*bytes"), ({"a": [object()]}, r"a\[0\].*object")):
        with pytest.raises(TypeError, match=path):
            Document(value)
    for value in (1, "a: 1", [1], Settings):
        with pytest.raises(TypeError):
            Document(value)
    with pytest.raises(TypeError, match=r"a key of a must be str, not int"):
        Document({"a": {1: 2}})


def test_a_value_that_contains_itself_is_refused():
    cyclic = []
    cyclic.append(cyclic)
    with pytest.raises(InvalidArgumentError, match=r": list: is nested too deeply"):
        Document({"list": cyclic})
