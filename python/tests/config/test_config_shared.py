"""Settings from a file with etcd on top: what an operator's change does, and what a refusal tells."""

import dataclasses
import json
import traceback
from collections.abc import Sequence
from typing import Annotated, Literal

import pytest

from gocore_etcd import InvalidArgumentError, MalformedError, config


@pytest.fixture
def pydantic():
    return pytest.importorskip("pydantic")


@pytest.fixture
def model(pydantic):
    return lambda **fields: pydantic.create_model("Model", **fields)


def dataclass(**fields):
    declared = [
        (name, kind, dataclasses.field(default_factory=lambda default=default: default))
        for name, (kind, default) in fields.items()
    ]
    return dataclasses.make_dataclass("Plain", declared)


@pytest.fixture(params=["models", "dataclasses", "a model in a dataclass"])
def shop(request, model):
    outer = model if request.param == "models" else dataclass
    limits = (dataclass if request.param == "dataclasses" else model)(port=(int, 1), host=(str, ""))
    return outer(port=(int, 1), db=(limits, limits()), token=(limits, limits()), api_tokens=(dict[str, limits], {}))


@pytest.fixture
def manager(client, tmp_path):
    def manager(kind, text="{}", keys=None, **options):
        (tmp_path / "shop.yaml").write_text(text)
        for key, value in (keys or {}).items():
            client.kv.put(client.key("config", "shop", key), value)
        return config.Manager("shop", kind, path=tmp_path, overlays=[client.config_source("shop")], **options)

    return manager


def refusal(call, *arguments, kind=MalformedError):
    with pytest.raises(kind) as caught:
        call(*arguments)
    assert "s3cret" not in "".join(traceback.format_exception(caught.value, limit=0))
    return str(caught.value)


@pytest.mark.parametrize(
    "kind", [lambda it: list[it], lambda it: tuple[it, ...], lambda it: Sequence[it], lambda it: list[it] | None]
)
def test_an_item_in_an_overlay_is_refused_and_does_not_activate_the_default_list(manager, model, kind):
    server = model(port=(int, 80))
    settings = model(servers=(kind(server), (server(),) if kind(int) == tuple[int, ...] else [server()]))
    assert "servers: " in refusal(manager(settings, "servers: [{port: 1}]", {"servers.0.port": "81"}).read)


@pytest.mark.parametrize("pool", ["eu", "eu.west"])
def test_an_item_of_a_list_in_a_dict_does_not_become_a_key(manager, model, pool):
    settings = model(pools=(dict[str, list[model(tags=(list[str], []))]], {}))
    assert "pools.eu" in refusal(manager(settings, f"pools: {{{pool}: [{{}}]}}", {f"pools.{pool}.0.tags": "[]"}).read)


def test_digits_after_a_field_that_is_no_list_can_be_an_extra(manager, model):
    settings = model(__config__={"extra": "allow"}, server=(str, "a"))
    assert manager(settings, keys={"server.1": "b"}).read().model_dump() == {"server": "a", "server.1": "b"}


def test_a_dict_gets_keys_with_several_dots(manager, model):
    settings = model(levels=(dict[str, str], {}), routes=(dict[str, list[model(port=(int, 1))]], {}), mode=(str, ""))
    read = manager(settings, keys={"levels.sqlalchemy.engine.base": "info", "routes.10.0.0.1": "[]"}).read()
    assert (read.levels, read.routes) == ({"sqlalchemy.engine.base": "info"}, {"10.0.0.1": []})
    assert "mode" in refusal(manager(settings, keys={"mode.b.c": "d"}).read)


def test_a_refusal_names_the_source_of_the_bad_value(manager, shop, client, tmp_path):
    in_file = manager(shop, "db: {port: s3cret}", {"port": "2", "db.host": "a"})
    assert f"; db.port is set in {tmp_path}/shop.yaml key=" in refusal(in_file.read)
    in_etcd = manager(shop, "db: {port: 1}", {"db.port": "s3cret"})
    assert f"; db.port is set in {client.key('config', 'shop')} key=" in refusal(in_etcd.read)
    overridden = manager(shop, overrides={"db.port": "s3cret"})
    assert "; db.port is set in the program's overrides key=" in refusal(overridden.read)


def test_no_source_is_blamed_for_a_written_value_or_a_variable(manager, shop, monkeypatch):
    written = refusal(manager(shop, "db: {port: 1}").set, "db.port", "s3cret", kind=InvalidArgumentError)
    monkeypatch.setenv("SHOP_DB_PORT", "s3cret")
    variable = refusal(manager(shop, "db: {port: 1}", environment=True).read, kind=InvalidArgumentError)
    assert "SHOP_DB_PORT" in variable
    assert "is set in" not in written + variable


def test_below_the_name_of_a_secret_a_path_shows_only_declared_fields(manager, shop):
    assert "; api_tokens is set in " in refusal(manager(shop, "api_tokens: {s3cret: {port: many}}").read)
    assert "token.port: " in refusal(manager(shop, "token: {port: many}").read)


def test_a_path_below_a_plain_field_of_a_model_shows_no_secret_key(manager, model):
    settings = model(api_tokens=(dict[str, model(port=(int, 1))], {}))
    assert "api_tokens: " in refusal(manager(settings, keys={"api_tokens.s3cret.port.deeper": "1"}).read)


def test_a_report_does_not_call_an_alias_unknown(manager, model, pydantic, client, until):
    field = pydantic.Field(5, validation_alias=pydantic.AliasChoices("connections", "pool"))
    settings = manager(model(connections=(int, field)), keys={"pool": "50", "pol": "1"}, report=True)
    settings.start_watch()
    reports = client.below(".gocore-status", "shop")
    unknown = until(
        lambda: [path for kv in client.kv.list(reports).kvs for path in json.loads(kv.value).get("unknown", [])]
    )
    assert (settings.get().connections, unknown) == (50, ["pol"])
    settings.stop_watch()


def test_the_warning_about_an_ignored_value_shows_no_secret_key(manager, shop, caplog):
    manager(shop, keys={"api_tokens.s3cret.prot": "1"}).read()
    assert "a value below api_tokens is ignored" in caplog.text
    assert "s3cret" not in caplog.text


@pytest.mark.parametrize("is_model", [True, False])
def test_a_refusal_in_a_union_names_the_source_of_the_value_and_not_of_the_tag(manager, model, pydantic, is_model):
    disk, s3 = model(kind=(Literal["disk"], "disk")), model(kind=(Literal["s3"], "s3"), port=(int, 1))
    store = Annotated[disk | s3, pydantic.Field(discriminator="kind")]
    settings = (model if is_model else dataclass)(store=(store, s3()))
    error = refusal(manager(settings, "store: {kind: s3}", {"store.port": "s3cret"}).read)
    assert "; store.port is set in /test/" in error
    assert "shop.yaml" not in error
