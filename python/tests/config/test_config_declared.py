"""Settings as people declare them: classes with required fields, durations and times, and command-line flags."""

import argparse
import queue
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal

import pytest

from gocore_etcd import (
    Descriptor,
    FileSource,
    InvalidArgumentError,
    MalformedError,
    UnavailableError,
    WrongContextError,
    config,
)

# pydantic's native module may belong to another interpreter, whose packages are on the path.
pytest.importorskip("pydantic")
import pydantic


@dataclass
class Database:
    url: str
    pool: int = 5


@dataclass
class RequiredSettings:
    db: Database
    shard: int
    port: int = 80


class DatabaseModel(pydantic.BaseModel):
    url: str
    pool: int = 5


class RequiredModel(pydantic.BaseModel):
    db: DatabaseModel
    shard: int
    port: int = 80


@pytest.mark.parametrize("settings_class", [RequiredSettings, RequiredModel])
def test_a_missing_field_is_named_with_the_places_where_it_can_be_set(settings_class, config_dir, monkeypatch):
    settings = config.Manager("app", settings_class, path=config_dir.path, environment=True, save_defaults=True)
    changes = queue.SimpleQueue()
    settings.on_change(lambda old, new: changes.put((old.shard, new.shard)))
    parser = argparse.ArgumentParser()
    settings.add_arguments(parser)
    with pytest.raises(WrongContextError, match="read"):
        settings.get()
    with pytest.raises(MalformedError, match=r"db\.url is required.*app\.yaml.*APP_DB_URL.*--db\.url.*APP_SHARD"):
        settings.read()
    assert config_dir.file.read_text() == "db:\n  pool: 5\nport: 80\n"
    monkeypatch.setenv("APP_DB_URL", "db.test")
    parser.parse_args(["--shard", "3"])
    read = settings.read()
    assert (type(read), read.db.url, read.db.pool, read.shard) == (settings_class, "db.test", 5, 3)
    assert changes.get(timeout=30) == (3, 3)
    settings.update(lambda newest: setattr(newest, "port", 81))
    assert config_dir.file.read_text() == "db:\n  pool: 5\nport: 81\n"
    settings.reset()


@dataclass
class TimeSettings:
    timeout: timedelta = timedelta(seconds=5)
    begin: datetime = datetime(2030, 1, 1, tzinfo=UTC)
    day: date | None = None
    fee: Decimal = Decimal("0.10")


def test_a_class_without_required_fields_is_its_own_defaults(config_dir):
    assert config.Manager("app", TimeSettings, path=config_dir.path).get() == TimeSettings()


def test_durations_times_and_decimals_are_read_as_people_and_go_write_them(config_dir):
    config_dir.write("timeout: 1h30m\nbegin: 2031-02-03T04:05:06Z\nday: 2031-02-03\nfee: 1.10\n")
    settings = config.Manager("app", TimeSettings(), path=config_dir.path)
    read = settings.read()
    assert read == TimeSettings(
        timedelta(hours=1.5), datetime(2031, 2, 3, 4, 5, 6, tzinfo=UTC), date(2031, 2, 3), read.fee
    )
    assert str(read.fee) == "1.10"
    wanted = TimeSettings(timedelta(seconds=90.5), fee=Decimal("0.123456789012345678901"))
    settings.update(lambda _: wanted)
    assert "timeout: 1m30.5s\n" in config_dir.file.read_text()
    assert config.Manager("app", TimeSettings(), path=config_dir.path).read() == wanted


@pytest.mark.parametrize(
    "line", ["timeout: 31", "timeout: 31 days", "timeout: 3100000000000000h", "begin: 31", "fee: 31x", "fee: [31]"]
)
def test_an_unreadable_duration_time_or_decimal_is_named_without_its_value(config_dir, line):
    config_dir.write(line)
    with pytest.raises(MalformedError, match=line.partition(":")[0] + ": expected") as caught:
        config.Manager("app", TimeSettings(), path=config_dir.path).read()
    assert "31" not in str(caught.value).replace(str(config_dir.path), "")


def test_a_model_reads_durations_as_go_writes_them(config_dir):
    class Model(pydantic.BaseModel):
        timeout: timedelta = timedelta(seconds=5)

    config_dir.write("timeout: 1h30m")
    assert config.Manager("app", Model, path=config_dir.path).read().timeout == timedelta(hours=1.5)


@dataclass
class Server:
    max_conns: int = field(default=5, metadata={"help": "100% of the connections"})
    timeout: timedelta = timedelta(seconds=5)


@dataclass
class FlagSettings:
    server: Server = field(default_factory=Server)
    debug: bool = False
    host: str = "localhost"
    password: str = "hunter2"  # noqa: S105
    pin: str = field(default="hunter2", repr=False)


@pytest.fixture
def settings_and_parser(config_dir):
    settings, parser = (
        config.Manager("app", FlagSettings(), source=config_dir.optional_file(), environment=True),
        argparse.ArgumentParser(),
    )
    parser.add_argument("files", nargs="*")
    settings.add_arguments(parser)
    return settings, parser


def test_only_given_flags_override_and_they_are_never_stored(settings_and_parser, config_dir, monkeypatch):
    settings, parser = settings_and_parser
    config_dir.write("host: file\n")
    monkeypatch.setenv("APP_SERVER_MAX_CONNS", "7")
    assert vars(parser.parse_args(["--server.max-conns", "10", "--debug", "input"])) == {"files": ["input"]}
    assert settings.read() == FlagSettings(Server(10), debug=True, host="file")
    settings.update(lambda newest: setattr(newest, "host", "new"))
    assert config_dir.file.read_text() == "host: new\n"
    parser.parse_args(["--debug=false"])
    assert not settings.read().debug


def test_a_wrong_value_names_its_flag(settings_and_parser, capsys):
    settings, parser = settings_and_parser
    with pytest.raises(SystemExit):
        parser.parse_args(["--server.max-conns", "many"])
    assert "argument --server.max-conns: must be" in capsys.readouterr().err
    parser.parse_args(["--server.timeout", "long"])
    with pytest.raises(InvalidArgumentError, match=r"--server\.timeout"):
        settings.read()


@pytest.mark.parametrize("prefix", ["--server.t", "--de", "--ho"])
def test_an_abbreviated_flag_is_an_unknown_argument(settings_and_parser, capsys, prefix):
    _, parser = settings_and_parser
    with pytest.raises(SystemExit):
        parser.parse_args([prefix, "5"])
    assert f"unrecognized arguments: {prefix}" in capsys.readouterr().err


def test_a_required_field_is_unavailable_until_its_source_is_back(config_dir, until):
    class Vault(config.CustomSource):
        optional = True
        is_sealed = True

        def load(self):
            if self.is_sealed:
                raise OSError("sealed")
            return {"db": {"url": "db.test"}, "shard": 3}

    vault = Vault()
    settings = config.Manager("app", RequiredSettings, source=config_dir.optional_file(), overlays=[vault])
    with pytest.raises(UnavailableError, match=r"shard is required.*Vault.*sealed"):
        settings.start_watch()
    vault.is_sealed = False
    until(lambda: settings.last_error is None)
    assert settings.get().shard == 3
    settings.stop_watch()


def test_the_help_has_descriptions_and_defaults_but_no_secrets(settings_and_parser, config_dir):
    class Model(pydantic.BaseModel):
        rate: int = pydantic.Field(default=3, description="calls a second")
        code: pydantic.SecretStr = pydantic.SecretStr("hunter2")

    _, parser = settings_and_parser
    config.Manager("app", Model(), path=config_dir.path).add_arguments(parser)
    text = " ".join(parser.format_help().split())
    assert "--server.max-conns INT 100% of the connections (default: 5)" in text
    assert "--rate INT calls a second (default: 3)" in text
    assert "--server.timeout DURATION" in text
    assert "--code" in text
    assert "hunter2" not in text


def test_a_descriptor_is_validated_without_a_client():
    Descriptor("api", "1", "api.test:80").validate()
    with pytest.raises(InvalidArgumentError, match="id"):
        Descriptor("api", "a/b", "api.test:80").validate()


class Prices(pydantic.BaseModel):
    price: Decimal = Decimal(0)
    limit: Decimal | None = None
    by_name: dict[str, list[Decimal]] = {}
    pair: tuple[float, Decimal] = (0.0, Decimal(0))
    ratio: float = 0.0


def test_a_decimal_in_a_model_keeps_its_digits(make_manager, config_dir):
    long = "0.12345678901234567890123"
    config_dir.write(
        f"{{price: {long}, limit: 1.10, by_name: {{a: [{10**30 + 1}]}}, pair: [1.50, {long}], ratio: 1.10}}"
    )
    settings = make_manager(Prices)
    for read in settings.read(), settings.update(lambda newest: setattr(newest, "ratio", 2.0)), settings.read():
        found = read.price, read.limit, read.by_name["a"][0], *read.pair
        assert list(map(str, found)) == [long, "1.10", str(10**30 + 1), "1.5", long]


class Timeouts(pydantic.BaseModel):
    read: timedelta = timedelta(seconds=90)
    retries: list[timedelta] = [timedelta(0), timedelta(milliseconds=-5)]
    idle: timedelta | None = timedelta(days=2)


def test_durations_of_a_model_are_stored_as_go_writes_them(make_manager, config_dir):
    settings = make_manager(Timeouts, save_defaults=True)
    assert settings.read() == Timeouts()
    stored = FileSource(config_dir.path, "app").load().flat()
    assert stored == {"read": "1m30s", "retries": ["0s", "-5ms"], "idle": "48h0m0s"}
    # As version 0.2 has stored them.
    config_dir.write("read: PT45S")
    assert settings.read().read == timedelta(seconds=45)
    settings.update(lambda newest: setattr(newest, "read", timedelta(hours=1)))
    assert FileSource(config_dir.path, "app").load()["read"] == "1h0m0s"
