"""A map with numbers as its keys replaces a list. That causes a warning unless the field takes such a map."""

import pytest

PROGRAM = """
import contextlib, dataclasses, typing
from gocore_etcd import EtcdError, config

@dataclasses.dataclass
class Settings:
    ports: {annotation} = dataclasses.field(default_factory=lambda: [80])

with contextlib.suppress(EtcdError):
    print(config.Manager("app", {defaults}, path={path!r}).read())
"""


@pytest.mark.parametrize(
    ("annotation", "defaults", "expected"),
    [
        ("list[int] | dict[str, int]", "Settings()", {"accepted"}),
        ("typing.Any", "Settings()", {"accepted"}),
        ("list[int]", "Settings()", {"warned"}),
        ("None", "dict(ports=[80])", {"warned"}),
    ],
)
def test_only_a_field_that_takes_the_map_gets_it_without_a_warning(script, tmp_path, annotation, defaults, expected):
    (tmp_path / "app.yaml").write_text("ports: {80: 8080}")
    code, out, err = script.run(PROGRAM.format(annotation=annotation, defaults=defaults, path=str(tmp_path)))
    assert code == 0, err
    assert ("{'80': 8080}" in out) == ("accepted" in expected)
    assert ("replaces the whole list" in err) == ("warned" in expected)
