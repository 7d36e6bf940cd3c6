"""The values of the package behave as the frozen dataclasses that type checkers take them for."""

import copy
import dataclasses
import inspect
import pickle
import typing

import pytest

import gocore_etcd
from gocore_etcd import Descriptor, Range, TlsConfig
from gocore_etcd._internal import frozen

SOURCE = """
@dataclass(frozen=True, slots=True, kw_only=KW_ONLY)
class Value:
    name: str
    secret: str = field(default="", repr=False)
    size: int = 1
    labels: dict = field(default_factory=dict, hash=False)
"""


def behaviour(module, kw_only):
    names = {"__name__": __name__, "dataclass": module.dataclass, "field": module.field, "KW_ONLY": kw_only}
    exec(SOURCE, names)  # noqa: S102
    cls = names["Value"]
    value = cls(name="a", secret="s")
    errors = []
    for mistake in (cls, lambda: setattr(value, "size", 2), lambda: delattr(value, "size")):
        with pytest.raises((TypeError, dataclasses.FrozenInstanceError)) as raised:
            mistake()
        errors.append(repr(raised.value))
    return [
        (repr(value), hash(value), errors, hasattr(value, "__dict__"), cls.__match_args__, value.__getstate__()),
        (value == cls(name="a", secret="s"), value == cls(name="a"), value == ("a", "s", 1, {})),
        (repr(module.replace(value, size=2)), repr(dataclasses.replace(value, size=2)), dataclasses.asdict(value)),
        (str(inspect.signature(cls)), repr(cls.__dataclass_params__), value.labels is cls(name="b").labels),
        [(each.name, each.type, each.default, each.repr, each.hash, each.kw_only) for each in dataclasses.fields(cls)],
    ]


@pytest.mark.parametrize("kw_only", [False, True])
def test_a_class_behaves_as_one_of_the_standard_library(kw_only):
    assert behaviour(frozen, kw_only) == behaviour(dataclasses, kw_only)


@dataclasses.dataclass(frozen=True)
class Weighted(Descriptor):
    weight: int = 1


@pytest.mark.parametrize(
    "value", [Range.prefix("a", limit=3), TlsConfig(ca=b"x"), Descriptor("a", "1", "h"), Weighted("a", "1", "h", {}, 5)]
)
def test_values_and_subclasses_can_be_pickled_and_copied(value):
    copies = [pickle.loads(pickle.dumps(value, protocol)) for protocol in range(pickle.HIGHEST_PROTOCOL + 1)]
    assert all(each == value for each in [*copies, copy.copy(value), copy.deepcopy(value), frozen.replace(value)])


def test_the_types_of_the_fields_can_be_resolved():
    assert typing.get_type_hints(Range)["order"] == typing.get_type_hints(Range.__init__)["order"] == gocore_etcd.Order
