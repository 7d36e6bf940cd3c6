"""A pydantic model reads stored values that it does not take as they are."""

from datetime import timedelta
from decimal import Decimal
from ipaddress import IPv4Address
from pathlib import Path
from typing import Literal

import pytest

from gocore_etcd import MalformedError, config
from support.app_settings import Level

pydantic = pytest.importorskip("pydantic")


class Retry(pydantic.BaseModel):
    pause: timedelta = timedelta(seconds=1)

    @pydantic.model_validator(mode="after")
    def is_short(self):
        if self.pause > timedelta(minutes=1):
            raise ValueError("too long")
        return self


def manager_of(client, **fields):
    return config.Manager("app", pydantic.create_model("Settings", **fields), source=client.config_source("app"))


def test_a_section_in_a_union_is_read_as_it_was_stored(client):
    settings, retry = manager_of(client, retry=(bool | Retry, False)), Retry(pause=timedelta(seconds=30))
    assert settings.set("retry", retry).retry == settings.read().retry == retry


@pytest.mark.parametrize(
    ("kind", "text", "value"),
    [(Literal["info"], "info", "info"), (Level, "info", Level("info")), (IPv4Address, "0.0.0.1", IPv4Address(1))],
)
def test_any_plain_value_may_have_a_name_with_dots(client, kind, text, value):
    settings, key = manager_of(client, names=(dict[str, kind], {})), client.key("config", "app", "names.db.engine")
    client.kv.put(key, text)
    assert settings.read().names == {"db.engine": value}
    client.kv.put(key, "wrong")
    with pytest.raises(MalformedError):
        settings.read()


def test_a_section_that_its_validator_refuses_is_not_accepted_in_pieces(client):
    client.kv.put(client.key("config", "app", "retry.pause"), "1h")
    with pytest.raises(MalformedError, match="too long"):
        manager_of(client, retry=(Retry, Retry())).read()


class Strict(pydantic.BaseModel, strict=True):
    spool: Path = Path("/srv/spool")
    timeout: timedelta = timedelta(seconds=30)
    fee: Decimal = Decimal(0)


def test_a_strict_model_reads_its_own_saved_defaults(make_manager):
    assert make_manager(Strict).read() == make_manager(Strict).read() == Strict()


def test_a_strict_model_with_a_path_gets_all_digits_of_a_decimal(make_manager, config_dir):
    config_dir.write("{spool: invoices, fee: 0.12345678901234567890123}")
    assert make_manager(Strict).read() == Strict(spool=Path("invoices"), fee=Decimal("0.12345678901234567890123"))
