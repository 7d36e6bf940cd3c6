"""The work of a manager grows with the size of its settings, and no faster. These tests count calls, not time."""

import collections
import dataclasses
import ipaddress
import itertools
import json
import ssl
import subprocess
import sys
import uuid
from typing import Annotated, Any, Literal

import pytest

from gocore_etcd import MalformedError, config

pydantic = pytest.importorskip("pydantic", exc_type=ImportError)
pydantic_settings = pytest.importorskip("pydantic_settings", exc_type=ImportError)


def calls_of(function):
    """Return how often this thread calls each function, by name, while it runs ``function``."""
    calls, before = collections.Counter(), sys.getprofile()

    def count(frame, event, native):
        if event in {"call", "c_call"}:
            calls[frame.f_code.co_name if event == "call" else native.__name__] += 1

    sys.setprofile(count)
    try:
        function()
    finally:
        sys.setprofile(before)
    return calls


@pytest.fixture
def manager_of(config_dir):
    def manager_of(defaults, stored=None, **options):
        (config_dir.path / "app.yaml").write_text(json.dumps(stored or {}))
        return config.Manager("app", defaults, path=config_dir.path, **options)

    return manager_of


def model(fields, **options):
    return pydantic.create_model("Settings", **fields, **options)


def base_settings(fields):
    return model(fields, __base__=pydantic_settings.BaseSettings)


def dataclass(fields):
    return dataclasses.make_dataclass("Settings", [(name, *field) for name, field in fields.items()])


def numbered(count, value):
    return {f"limit_{index}": value for index in range(count)}


@dataclasses.dataclass
class WithObject:
    host: str = ""
    context: ssl.SSLContext | None = None


class WithToken(pydantic.BaseModel):
    host: str = ""
    port: int = 0
    token: str = pydantic.Field("", exclude=True)


class WithAliases(pydantic.BaseModel):
    host: str = pydantic.Field("", validation_alias=pydantic.AliasChoices("host", "server"))


def with_port(make, **fields):
    return make({"port": (int, 1), **fields})


def sections_with_an_object(count):
    cls = with_port(dataclass, tenants=(dict[str, WithObject] | None, None))
    return cls, {"tenants": numbered(count, {"host": "a"})}


def many_objects(count):
    return with_port(dataclass, **numbered(count, (ssl.SSLContext | None, None))), {}


def items_with_an_excluded_field(count):
    items = [WithToken(host=f"h{index}", token="t") for index in range(count)]
    return with_port(model, items=(list[WithToken], []))(items=items), {}


def items_that_differ_by_a_number(count):
    items = [WithToken(port=index, token="t") for index in range(count)]
    return with_port(model, items=(list[WithToken], []))(items=items), {}


def sections_with_two_aliases(count):
    cls = with_port(model, tenants=(dict[str, WithAliases], {}))
    return cls, {"tenants": numbered(count, {"host": "a", "server": "b"})}


def many_aliases(count):
    fields = {name: (int, pydantic.Field(0, alias=f"max_{name}")) for name in numbered(count, 0)}
    return with_port(model, **fields), numbered(count, 7)


def half_of_the_fields_stored(count):
    return with_port(model, **numbered(count, (int, 0))), numbered(count // 2, 7)


def given_to_a_model(count):
    return with_port(model, **numbered(count, (int, 0)))(**numbered(count, 7)), {}


def given_to_a_dataclass(count):
    return with_port(dataclass, **numbered(count, (int, 0)))(**numbered(count, 7)), {}


def given_to_many_sections(count):
    classes = {name: model({"size": (int, 0)}) for name in numbered(count, 0)}
    cls = with_port(model, **{name: (each, each()) for name, each in classes.items()})
    return cls(**{name: each(size=7) for name, each in classes.items()}), {}


@pytest.mark.parametrize(
    "case",
    [
        sections_with_an_object,
        many_objects,
        items_with_an_excluded_field,
        items_that_differ_by_a_number,
        sections_with_two_aliases,
        many_aliases,
        half_of_the_fields_stored,
        given_to_a_model,
        given_to_a_dataclass,
        given_to_many_sections,
    ],
)
def test_four_times_the_values_take_four_times_the_calls_and_no_more_conversions(manager_of, case):
    def calls(count):
        defaults, stored = case(count)

        def use():
            manager = manager_of(defaults, stored)
            manager.read()
            manager.set("port", 2)
            assert manager.update(lambda settings: setattr(settings, "port", 3)).port == 3

        return calls_of(use)

    calls(2)  # for what is imported at the first use
    small, large = calls(60), calls(240)
    assert large.total() < 4.2 * small.total()
    assert large["_raw"] == small["_raw"]
    assert large["_accept_or_refuse"] == small["_accept_or_refuse"]
    # The first manager of a class converts each default by itself.
    assert large["document_of"] == small["document_of"] or case is given_to_many_sections
    assert large["nested"] - large["plain"] == small["nested"] - small["plain"] or case is given_to_many_sections


@pytest.mark.parametrize("make", [model, dataclass, base_settings])
def test_an_update_of_many_fields_builds_the_class_as_often_as_one_of_few(manager_of, make):
    def builds(count):
        manager = manager_of(make(numbered(count, (int, 0))))
        calls = calls_of(lambda: manager.update(lambda settings: vars(settings).update(numbered(count, 7))))
        assert vars(manager.read()) == numbered(count, 7)
        return calls["_read_settings"]

    assert builds(40) == builds(4) > 0


@pytest.mark.parametrize("make", [model, dataclass])
def test_a_second_read_inspects_no_types(manager_of, make):
    tenant = make({"host": (str | None, None), "ports": (list[int] | None, None)})
    cls = make({"tenants": (dict[str, tenant] | None, None)})
    manager = manager_of(cls, {"tenants": numbered(50, {"host": "a", "ports": [1, 2]})})
    manager.read()
    calls = calls_of(manager.read)
    assert (calls["get_origin"], calls["get_args"], calls["_read_settings"]) == (0, 0, 1)


def test_the_manager_of_a_file_imports_no_slow_module_that_it_does_not_need(config_dir):
    program = f"""
import dataclasses, logging, sys
known = set(sys.modules)
from gocore_etcd import config
config.Manager("app", dataclasses.make_dataclass("Settings", [("port", int, 1)]), path={str(config_dir.path)!r}).read()
print(*set(sys.modules) - known)
"""
    config_dir.write("port: 2")
    imported = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout
    assert {"json", "pathlib"}.isdisjoint(imported.split())


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        (pydantic.SecretStr, "hush"),
        (pydantic.SecretStr | None, "hush"),
        (uuid.UUID, str(uuid.UUID(int=1))),
        (ipaddress.IPv4Address, "10.0.0.1"),
        (pydantic.AmqpDsn, "amqp://broker.test/shop"),
    ],
)
def test_a_read_writes_a_model_once_also_if_it_has_a_secret_or_an_address(manager_of, kind, text):
    manager = manager_of(model({"value": (kind, ...)}), {"value": text})
    assert calls_of(manager.read)["model_dump"] == 1


def test_a_secret_that_its_serializer_refuses_is_left_to_the_class(manager_of, config_dir):
    class Settings(pydantic.BaseModel):
        port: int = 1
        token: pydantic.SecretStr = pydantic.SecretStr("hush")

        @pydantic.field_serializer("token")
        def refuse(self, _):
            raise ValueError

    with pytest.raises(MalformedError, match="token: a configuration cannot hold SecretStr"):
        manager_of(Settings, {"token": "other"}).read()


@pytest.mark.parametrize("make", [model, dataclass])
def test_a_new_manager_writes_no_section_that_its_class_has_made(manager_of, make):
    def conversions(count):
        field = pydantic.Field if make is model else dataclasses.field
        sections = {name: make({"size": (int, 0)}) for name in numbered(count, 0)}
        cls = make({name: (each, field(default_factory=each)) for name, each in sections.items()})
        return calls_of(lambda: manager_of(cls))["nested"]

    assert conversions(8) == conversions(2)


def test_a_default_that_differs_each_time_stays_although_its_class_does_not_compare_it(manager_of):
    numbers = itertools.count()

    @dataclasses.dataclass
    class Node:
        number: int = dataclasses.field(default=0, compare=False)

    manager = manager_of(dataclass({"node": (Node, dataclasses.field(default_factory=lambda: Node(next(numbers))))}))
    assert manager.read().node.number == manager.read().node.number


@pytest.mark.parametrize(("variable", "warnings"), [("7", 0), ("8", 100)])
def test_a_read_builds_the_class_once_more_for_all_variables_that_are_stored_too(
    manager_of, monkeypatch, caplog, variable, warnings
):
    for name in numbered(100, 0):
        monkeypatch.setenv(name.upper(), variable)
    manager = manager_of(base_settings(numbered(100, (int, 1))), numbered(100, 7))
    assert calls_of(manager.read)["_read_settings"] == 2
    assert caplog.text.count("hides the one from the environment") == warnings


def test_only_the_stored_value_that_differs_from_its_variable_is_logged(manager_of, monkeypatch, caplog):
    class Settings(pydantic_settings.BaseSettings, env_prefix="OWN_"):
        debug: bool = False
        level: str = "info"
        ratio: float = 0.5

        def model_post_init(self, _):
            self.level = "debug" if self.debug else self.level

    for name, value in {"OWN_DEBUG": "true", "OWN_LEVEL": "error", "OWN_RATIO": "0.10"}.items():
        monkeypatch.setenv(name, value)
    manager_of(Settings, {"debug": False, "level": "error", "ratio": 0.1}).read()
    assert [message.split(":")[0] for message in caplog.messages if "hides the one" in message] == ["debug"]


@dataclasses.dataclass
class Chain:
    kind: Literal["link"] = "link"
    port: int = 0
    next: "Chain | None" = None


def test_an_error_deep_in_optional_sections_is_found_once(manager_of):
    stored = {"port": "none"}
    for _ in range(12):
        stored = {"next": stored}
    manager = manager_of(Chain, stored)

    def read():
        with pytest.raises(MalformedError, match=r"(next\.){12}port: expected int"):
            manager.read()

    assert calls_of(read)["config_convert_scalar"] < 20


def url_of(port, url):
    return url or f"http://db:{port}"


@dataclasses.dataclass
class ByPostInit:
    port: int = 80
    url: str = ""

    def __post_init__(self):
        self.url = url_of(self.port, self.url)


@dataclasses.dataclass
class ByInit:
    port: int = 80
    url: str = ""

    def __init__(self, port=80, url=""):
        self.port, self.url = port, url_of(port, url)


class Url:
    def __get__(self, instance, _):
        return "" if instance is None else url_of(instance.port, instance._url)

    def __set__(self, instance, value):
        instance._url = value


@dataclasses.dataclass
class ByDescriptor:
    port: int = 80
    url: str = Url()


class Server(pydantic.BaseModel):
    port: int = 80
    url: str = ""


def with_url(server):
    server.url = url_of(server.port, server.url)
    return server


class ByModelValidator(Server):
    _fill = pydantic.model_validator(mode="after")(with_url)


class ByModelPostInit(Server):
    def model_post_init(self, _):
        with_url(self)


class ByInfo(Server, validate_default=True):
    url: Annotated[str, pydantic.AfterValidator(lambda url, info: url_of(info.data["port"], url))] = ""


class ByFactory(Server):
    url: str = pydantic.Field(default_factory=lambda values: url_of(values["port"], ""))


@pytest.mark.parametrize(
    ("cls", "annotation"),
    [
        *(
            (cls, cls)
            for cls in (ByPostInit, ByInit, ByDescriptor, ByModelValidator, ByModelPostInit, ByInfo, ByFactory)
        ),
        (Server, Annotated[Server, pydantic.AfterValidator(with_url)] | None),
    ],
)
def test_a_field_that_any_kind_of_code_derives_is_not_tried_with_the_others(manager_of, cls, annotation: Any):
    make = dataclass if dataclasses.is_dataclass(cls) else model
    defaults = make({"server": (annotation, None)})(server=cls(port=81))
    assert defaults.server.url == "http://db:81"
    assert manager_of(defaults, {"server": {"port": 82}}).read().server.url == "http://db:82"
