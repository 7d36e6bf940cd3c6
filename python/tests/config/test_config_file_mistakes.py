"""A slip in a settings file is named in the log before the call that reads it returns."""

import fcntl
import logging
import os
import time
from dataclasses import dataclass, field

import pytest
from pydantic import BaseModel

from gocore_etcd import DeadlineExceededError, FileSource, InvalidArgumentError, MalformedError, config
from gocore_etcd._internal.process import log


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


def test_a_repeated_key_is_refused(tmp_path):
    (tmp_path / "shop.yaml").write_text("a: 1\nb: 1\na: 2\n")
    with pytest.raises(MalformedError, match="line 3"):
        FileSource(tmp_path, "shop").load()


@each_kind
def test_a_slipped_name_is_named(tmp_path, warnings_of, defaults):
    read = config.Manager("shop", defaults, path=tmp_path).read
    for text, expected in [
        ("db:\nhost: a\n", 'line 2: "host" is no known setting, but "db.host" is'),
        ("db:\n  host: a\n  max_conns: 8\n", 'line 3: "db.max_conns" is no known setting, but "max_conns" is'),
    ]:
        [warning] = warnings_of(text, read)
        assert warning.startswith(expected)
    assert warnings_of("limits: {a-b: 1, a_b: 2, max_conns: 3}\nmailer: {host: a}\n", read) == []


@each_kind
def test_a_set_of_an_entry_that_is_not_read_is_refused(tmp_path, defaults):
    file, text = tmp_path / "shop.yaml", "db:\n  host: a\nDB:\n  port: 6000\n"
    file.write_text(text)
    with pytest.raises(InvalidArgumentError, match='"DB" in line 3'):
        config.Manager("shop", defaults, path=tmp_path).set("db.port", 7000)
    assert file.read_text() == text


@each_kind
def test_a_value_in_etcd_that_is_not_read_whole_stops_only_a_program_that_has_it(client, defaults, until):
    def put(path, text):
        client.kv.put(client.key("config", "shop", path), text)

    put("mailer.filter", "!debug")
    manager = config.Manager("shop", defaults, source=client.config_source("shop"))
    manager.read()
    put("db.host", "!Tq7mz")
    with pytest.raises(MalformedError, match=r"shop/db\.host: line 1"):
        manager.read()
    with pytest.raises(InvalidArgumentError, match=r"shop/db\.host: line 1"):
        manager.set("max_conns", 2)
    manager.set("db.host", "!Tq7mz")
    manager.start_watch()
    put("limits", "{a: 1, a: 2}")
    until(lambda: manager.last_error)
    put("limits", "{a: 2}")
    until(lambda: manager.last_error is None)
    manager.stop_watch()


def test_a_set_of_an_inherited_value_names_the_anchor(tmp_path):
    file, text = tmp_path / "shop.yaml", "# Shared.\ncommon: &common\n  pool: 5\nshop:\n  <<: *common  # in step\n"
    file.write_text(text)
    with pytest.raises(InvalidArgumentError, match="anchor in line 2"):
        config.Manager("shop", {}, path=tmp_path).set("common.pool", 3)
    assert file.read_text() == text


COMMON = "common: &common\n  pool: 5\n  port: 1\n"


@pytest.mark.parametrize(
    ("before", "path", "after"),
    [
        ("shop: *common  # in step\nz: 1\n", "shop.pool", "shop:  # in step\n  <<: *common\n  pool: 9\nz: 1\n"),
        ("shop: *common", "shop.new", "shop:\n  <<: *common\n  new: 9"),
        ("shop:  # below\n    *common\n", "shop.pool", "shop:  # below\n    <<: *common\n    pool: 9\n"),
        ("all: {shop: *common}\n", "all.shop.pool", "all: {shop: {<<: *common, pool: 9}}\n"),
        ("all:\n- *common\n", "all.0.pool", "all:\n- {<<: *common, pool: 9}\n"),
    ],
)
def test_after_a_set_below_an_alias_the_other_values_are_still_inherited(tmp_path, before, path, after):
    file = tmp_path / "shop.yaml"
    file.write_text(COMMON + before)
    config.Manager("shop", {}, path=tmp_path).set(path, 9)
    assert file.read_text() == COMMON + after


def test_a_value_below_an_alias_is_only_removed_with_that_of_the_anchor(tmp_path):
    file, text = tmp_path / "shop.yaml", COMMON + "shop: *common\n"
    file.write_text(text)
    manager = config.Manager("shop", {}, path=tmp_path)
    for path in "shop.pool", "common.pool":
        with pytest.raises(InvalidArgumentError, match="anchor in line 1"):
            manager.unset(path)
    with pytest.raises(InvalidArgumentError, match="anchor in line 1"):
        manager.set("common.pool", 9)
    assert file.read_text() == text

    def remove_both(settings):
        del settings["common"]["pool"], settings["shop"]["pool"]

    manager.update(remove_both)
    assert file.read_text() == text.replace("  pool: 5\n", "")
    assert manager.set("shop", {"host": "a"})["shop"] == {"host": "a"}


def test_a_save_fails_at_its_timeout_while_the_directory_is_locked(tmp_path):
    (tmp_path / "shop.yaml").write_text("port: 1\n")
    directory = os.open(tmp_path, os.O_RDONLY)
    try:
        fcntl.flock(directory, fcntl.LOCK_EX)
        with pytest.raises(DeadlineExceededError):
            FileSource(tmp_path, "shop").save({"port": 2}, timeout=1)
    finally:
        os.close(directory)
    assert (tmp_path / "shop.yaml").read_text() == "port: 1\n"


def test_an_integer_beyond_64_bits_is_never_rounded(tmp_path):
    (tmp_path / "shop.yaml").write_text("max_conns: 25000000000000000000001\n")
    assert config.Manager("shop", {}, path=tmp_path).read() == {"max_conns": "25000000000000000000001"}
    with pytest.raises(MalformedError, match=r"max_conns: .*integers have 64 bits"):
        config.Manager("shop", Shop, path=tmp_path).read()


def test_a_slow_log_delays_only_one_call(monkeypatch):
    waits = []
    monkeypatch.setattr(log, "WARNING_TIMEOUT", 0.01)
    reader = log.Reader.__new__(log.Reader)
    reader._log = type("StuckLog", (), {"warning_count": lambda _: waits.append(None) or 1})()
    for _ in range(3):
        reader.wait_for_warnings()
    assert len(waits) == 1
