"""A path may name a file in YAML, JSON or TOML, and a directory of secrets is an overlay."""

import asyncio
import json
import tomllib
import traceback
from dataclasses import dataclass, field, replace
from datetime import date

import pytest

from gocore_etcd import FileSource, InvalidArgumentError, MalformedError, ReadOnlyError, aio, config
from support.async_adapter import each_api


@dataclass
class Bank:
    url: str = ""
    seed: str = ""


@dataclass
class Shop:
    proxy: str | None = None
    timeout: int | None = 30
    since: date = date(2020, 1, 1)
    bank: Bank = field(default_factory=Bank)


@each_api
@pytest.mark.parametrize(("name", "parse"), [("app.json", json.loads), ("app.toml", tomllib.loads)])
def test_other_programs_read_what_a_manager_has_written(api, make_manager, tmp_path, name, parse):
    values = {"text": "a\x1b\"'\\\r\n\U0001f600", "rate": 1e21, "routes": [{"a b": {"c.d": []}}], "empty": {}}
    manager = make_manager({"port": 1}, path=tmp_path / name, save_defaults=True)
    manager.read()
    manager.set("more", values)
    assert parse((tmp_path / name).read_text()) == {"port": 1, "more": values}
    assert api.FileSource(tmp_path / name).load().nested() == {"port": 1, "more": values}


@each_api
def test_a_file_with_any_name_is_read_in_the_given_format(api, tmp_path):
    (tmp_path / "app.conf").write_text("port = 2\n")
    assert api.FileSource(tmp_path / "app.conf", format="toml").load().nested() == {"port": 2}
    for arguments in [{"format": "ini"}, {"name": "app", "format": "toml"}]:
        with pytest.raises(InvalidArgumentError, match="format"):
            api.FileSource(tmp_path, **arguments)


def test_with_a_name_the_path_is_a_directory(tmp_path):
    FileSource(tmp_path / "conf.json", "app").save({"port": 2})
    assert (tmp_path / "conf.json" / "app.yaml").read_text() == "port: 2\n"


def test_toml_keeps_a_date_and_stores_none_only_where_it_is_read_back(tmp_path):
    file = tmp_path / "app.toml"
    file.write_text("proxy = 'p'\nsince = 2024-05-01\n")
    manager = config.Manager("app", Shop, path=file)
    assert manager.read().since == date(2024, 5, 1)
    manager.update(lambda shop: replace(shop, proxy=None, since=date(2025, 1, 31)))
    with pytest.raises(InvalidArgumentError, match="timeout"):
        manager.set("timeout", None)
    assert file.read_text() == "since = 2025-01-31\n"


@each_api
def test_a_mounted_secret_applies_and_is_never_stored(make_manager, config_dir, tmp_path):
    mount = tmp_path / "secrets"
    mount.mkdir()
    (mount / "bank_seed").write_text("007\n")
    manager = make_manager(Shop(), overlays=[FileSource.secrets(mount)])
    manager.set("bank", replace(manager.read().bank, url="a"))
    updated = manager.update(change=lambda shop: replace(shop, bank=replace(shop.bank, url="b")))
    assert updated.bank == Bank("b", "007")
    assert "007" not in config_dir.file.read_text()
    assert make_manager(Shop(), overlays=[FileSource.secrets(mount / "none", optional=True)]).read().bank.seed == ""


def test_a_validator_that_quotes_a_mounted_secret_does_not_show_it(tmp_path, caplog):
    (tmp_path / "bank_seed").write_text("hush-hush\n")
    manager = config.Manager("app", Shop, source=FileSource.secrets(tmp_path), validate=lambda it: int(it.bank.seed))
    with pytest.raises(MalformedError, match=r"invalid literal .* '\*\*\*'") as raised:
        manager.read()
    assert "hush" not in "".join(traceback.format_exception(raised.value)) + caplog.text


@pytest.mark.parametrize("quote", [repr, json.dumps])
@pytest.mark.parametrize("secret", ["hush\\a", "hush'\"\t", "hush\\'", "hush\xe4\xa0\x07"])
def test_a_mounted_secret_is_masked_also_with_escapes(tmp_path, caplog, quote, secret):
    def validate(shop):
        raise ValueError(f"bad seed {quote(shop.bank.seed)}")

    (tmp_path / "bank_seed").write_bytes(secret.encode())
    with pytest.raises(MalformedError, match=r"bad seed .\*\*\*.") as raised:
        config.Manager("app", Shop, source=FileSource.secrets(tmp_path), validate=validate).read()
    assert "hush" not in str(raised.value) + caplog.text


def test_a_mounted_number_or_default_may_be_stored_at_another_path(make_manager, tmp_path):
    mount = tmp_path / "secrets"
    mount.mkdir()
    for name, text in {"db_port": "5432", "db_user": "app", "db_password": "hush"}.items():
        (mount / name).write_text(text)
    defaults = {"db": {"port": 1, "user": "app", "password": "", "pool": 1}, "replicas": {}}
    manager = make_manager(defaults, path=tmp_path / "a.toml", overlays=[FileSource.secrets(mount)], save_defaults=True)
    manager.set("db", {**manager.read()["db"], "pool": 9})
    replicas = {"eu": {"port": 5432, "user": "app"}}
    assert manager.update(lambda now: {**now, "replicas": replicas})["replicas"] == replicas
    assert tomllib.loads((tmp_path / "a.toml").read_text())["db"] == {**defaults["db"], "pool": 9}


def test_a_mounted_secret_may_be_named_by_an_alias_of_its_field(tmp_path):
    pydantic = pytest.importorskip("pydantic")

    class Account(pydantic.BaseModel):
        key: str = pydantic.Field("", validation_alias=pydantic.AliasChoices("id", "apiKey"))

    class Settings(pydantic.BaseModel):
        token: str = pydantic.Field("", validation_alias="GITHUB_TOKEN")
        bank: Account = Account()

    (tmp_path / "GITHUB_TOKEN").write_text("a")
    (tmp_path / "bank_api_key").write_text("b")
    settings = config.Manager("app", Settings, source=FileSource.secrets(tmp_path)).read()
    assert (settings.token, settings.bank.key) == ("a", "b")


def test_a_directory_of_secrets_is_only_read(tmp_path):
    (tmp_path / "bank_seed").write_text("007\n")
    assert asyncio.run(aio.FileSource.secrets(tmp_path).load()).nested() == {"bank_seed": "007"}
    with pytest.raises(ReadOnlyError):
        FileSource.secrets(tmp_path).save({})


@pytest.mark.parametrize(
    ("files", "warnings"),
    [({"web_port": "2"}, ["web_port"]), ({"web_port": "2", "port": "2"}, []), ({}, [])],
)
def test_files_without_a_field_get_one_warning_only_if_no_file_is_read(tmp_path, caplog, files, warnings):
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    manager = config.Manager("app", {"port": 1}, source=FileSource.secrets(tmp_path))
    manager.read()
    manager.read()
    assert len(caplog.messages) == len(warnings)
    assert all(name in caplog.text for name in warnings)


def test_a_tag_of_another_program_gets_a_warning(tmp_path, caplog):
    (tmp_path / "app.yml").write_text("port: 2\nrole: !Ref admin\n")
    assert config.Manager("app", {"port": 1}, path=tmp_path / "app.yml").read()["port"] == 2
    assert "line 2, column 7: the word with '!' is a tag" in caplog.text
