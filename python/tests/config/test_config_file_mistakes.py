"""A slip in a settings file is named in the log before the call that reads it returns."""

import logging
import time
from dataclasses import dataclass, field

import pytest
from pydantic import BaseModel

from gocore_etcd import FileSource, MalformedError, config
from gocore_etcd._internal.shared import log


@dataclass
class Database:
    host: str = "localhost"
    port: int = 5432


@dataclass
class Shop:
    max_conns: int = 1
    db: Database = field(default_factory=Database)
    limits: dict[str, int] = field(default_factory=dict)


class ShopModel(BaseModel):
    max_conns: int = 1
    db: Database = Database()
    limits: dict[str, int] = {}


each_kind = pytest.mark.parametrize(
    "defaults",
    [Shop, ShopModel, {"max_conns": 1, "db": {"host": "localhost", "port": 5432}, "limits": {}}],
    ids=["dataclass", "pydantic", "dict"],
)


@pytest.fixture
def warnings_of(tmp_path, caplog, monkeypatch):
    """Return a function that writes a file, calls `read`, and returns the warnings about the file."""
    monkeypatch.setattr(log, "WARNING_TIMEOUT", 60)

    def slow_filter(_):
        # A call that does not wait for the log returns meanwhile.
        time.sleep(0.02)
        return True

    def warnings_of(text, read):
        (tmp_path / "shop.yaml").write_text(text)
        caplog.clear()
        read()
        warnings = [record.getMessage() for record in caplog.records if record.levelno >= logging.WARNING]
        return [warning for warning in warnings if str(tmp_path) in warning]

    monkeypatch.setattr(caplog.handler, "filters", [slow_filter])
    return warnings_of


def test_each_repeated_key_is_named(tmp_path, warnings_of):
    warnings = warnings_of("a: 1\nb: 1\na: 2\nb: 2\n", FileSource(tmp_path, "shop").load)
    assert [warning.partition(",")[0] for warning in warnings] == ["line 3", "line 4"]


@each_kind
def test_a_slipped_name_and_a_second_spelling_are_named(tmp_path, warnings_of, defaults):
    read = config.Manager("shop", defaults, path=tmp_path).read
    for text, expected in [
        ("db:\nhost: a\n", 'line 2: "host" is no known setting, but "db.host" is'),
        ("db:\n  host: a\n  max_conns: 8\n", 'line 3: "db.max_conns" is no known setting, but "max_conns" is'),
        ("max_conns: 5\nmax-conns: 6\n", '"max-conns" in line 2 and "max_conns" in line 1 are two spellings'),
    ]:
        [warning] = warnings_of(text, read)
        assert warning.startswith(expected)
    assert warnings_of("limits: {a-b: 1, a_b: 2, max_conns: 3}\nmailer: {host: a}\n", read) == []


@each_kind
def test_a_set_of_an_entry_that_is_not_read_is_refused(tmp_path, defaults):
    file, text = tmp_path / "shop.yaml", "db:\n  host: a\nDB:\n  port: 6000\n"
    file.write_text(text)
    with pytest.raises(MalformedError, match='"DB" in line 3'):
        config.Manager("shop", defaults, path=tmp_path).set("db.port", 7000)
    assert file.read_text() == text


def test_a_slow_log_delays_only_one_call(monkeypatch):
    waits = []
    monkeypatch.setattr(log, "WARNING_TIMEOUT", 0.01)
    reader = log.Reader.__new__(log.Reader)
    reader._log = type("StuckLog", (), {"warning_count": lambda _: waits.append(None) or 1})()
    for _ in range(3):
        reader.wait_for_warnings()
    assert len(waits) == 1
