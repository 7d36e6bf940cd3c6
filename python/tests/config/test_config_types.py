"""The types of settings: dataclasses, their annotations, and pydantic models."""

import dataclasses
import math
import pathlib
import traceback
import typing

import pytest

from gocore_etcd import FileSource, InvalidArgumentError, MalformedError
from support.app_settings import Level, Server


def test_a_pydantic_model_validates_and_errors_contain_no_values(make_manager, config_dir):
    pydantic = pytest.importorskip("pydantic")

    class Database(pydantic.BaseModel):
        password: pydantic.SecretStr = pydantic.SecretStr("")
        port: int = pydantic.Field(5432, gt=0, alias="dbPort")

    class Model(pydantic.BaseModel):
        database: Database = Database()
        name: str = pydantic.Field("a", validation_alias="NAME")

    config_dir.write("database: {password: hush, dbport: '1'}\nname: b\n")
    settings = make_manager(Model())
    read = settings.read()
    assert (read.database.password.get_secret_value(), read.database.port, read.name) == ("hush", 1, "b")
    settings.update(lambda newest: newest.model_copy(update={"name": "c"}))
    assert FileSource(config_dir.path, "app").load()["database.password"] == "hush"
    config_dir.write("database: {password: [hush], dbPort: -1}")
    with pytest.raises(MalformedError, match=r"database\.dbPort: .*greater than 0") as caught:
        settings.read()
    assert "database.password" in str(caught.value)
    assert "hush" not in "".join(traceback.format_exception(caught.value))

    class Asymmetric(pydantic.BaseModel):
        port: int = pydantic.Field(1, serialization_alias="written")

    with pytest.raises(InvalidArgumentError, match="defaults: written"):
        make_manager(Asymmetric())


@dataclasses.dataclass
class Node:
    name: str
    nodes: list["Node"] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class AllFieldTypes:
    node: Node = dataclasses.field(default_factory=lambda: Node("root"))
    either: int | str = 1
    both: tuple[int, str] = (1, "a")
    many: tuple[int, ...] = ()
    some: frozenset[str] = frozenset()
    by_name: dict[str, Server] = dataclasses.field(default_factory=dict)
    mode: typing.Literal["fast", "safe"] = "fast"
    level: Level = Level.DEBUG
    path: pathlib.Path = pathlib.Path("/srv")
    anything: typing.Any = None
    mistyped: str = None
    flag: bool = False
    limit: float = math.inf
    computed: list = dataclasses.field(default_factory=list, init=False)


@pytest.mark.parametrize(
    ("text", "field", "value"),
    [
        ("node: {Name: a, nodes: [{name: b}]}", "node", Node("a", [Node("b")])),
        ("either: '1'", "either", "1"),
        ("either: 2", "either", 2),
        ("both: [2, b]", "both", (2, "b")),
        ("many: [1, 2, '3']", "many", (1, 2, 3)),
        ("some: [b, a, a]", "some", {"a", "b"}),
        ("by_name: {a_b: {Port: 1}}", "by_name", {"a_b": Server(1)}),
        ("mode: SAFE", "mode", "safe"),
        ("path: /etc", "path", pathlib.Path("/etc")),
        ("anything: {a: [1, {}]}", "anything", {"a": [1, {}]}),
        ("mistyped: 1", "mistyped", "1"),
        ("mistyped: no", "mistyped", "no"),
        ("some: [1.10, 08, 0x1F, ~x]", "some", {"1.10", "08", "0x1F", "~x"}),
        ("path: 2024.10", "path", pathlib.Path("2024.10")),
        ("flag: 'yes'", "flag", True),
        ("limit: .inf", "limit", math.inf),
        ("many:", "many", ()),
        ("node: {name: a, nodes: }", "node", Node("a")),
    ],
)
def test_values_are_converted_to_the_annotated_type(make_manager, config_dir, text, field, value):
    config_dir.write(text)
    settings = make_manager(AllFieldTypes())
    assert getattr(settings.read(), field) == value
    settings.update(lambda newest: newest)
    assert getattr(make_manager(AllFieldTypes()).read(), field) == value


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("node: {nodes: [{}]}", r"node\.nodes\[0\]\.name: is missing"),
        ("node: [1]", "node: expected dict, found list"),
        ("both: [1]", "both: expected list of 2, found list"),
        ("many: [a]", r"many\[0\]: expected int, found str"),
        ("many: 1", "many: expected list, found int"),
        ("by_name: {a: {port: {}}}", r"by_name\.a\.port: expected int, found dict"),
        ("mode: hush", "mode: expected fast or safe, found str"),
        ("level: hush", "level: expected debug or info, found str"),
        ("flag: 2", "flag: expected bool, found int"),
        ("flag:", "flag: expected bool, found null"),
        ("either: []", "either: expected int, found list"),
        ("mistyped: {name: hush}", "mistyped: expected str, found dict"),
        ("some: [{a: hush}]", r"some\[0\]: expected str, found dict"),
        ("by_name: {a: {port: {of: 1}}}", r"by_name\.a\.port: expected int, found dict"),
        ("mode: {a: fast}", "mode: expected fast or safe, found dict"),
    ],
)
def test_a_value_of_a_wrong_type_is_refused_with_its_path_and_type(make_manager, config_dir, text, why):
    config_dir.write(text)
    with pytest.raises(MalformedError, match=why) as caught:
        make_manager(AllFieldTypes()).read()
    assert "hush" not in "".join(traceback.format_exception(caught.value))
