"""Settings that the configuration manager refuses: the active ones stay."""

import asyncio
import logging
import traceback

import pytest

from gocore_etcd import FileSource, InvalidArgumentError, MalformedError, config
from gocore_etcd._internal.process import log
from support.app_settings import Server, Settings, record_calls, reject_port_zero
from support.async_adapter import each_api


@each_api
def test_refused_settings_change_nothing(make_manager, config_dir, until):
    settings = make_manager(validate=reject_port_zero)
    config_dir.write("ratio: 0.5")
    next_error = record_calls(settings.on_error)
    settings.start_watch()
    config_dir.write("server: {port: 0}\nratio: 0.6\n")
    (error,) = next_error()
    assert isinstance(error, MalformedError)
    assert "server.port: must not be 0" in str(error)
    assert str(settings.last_error) == str(error)
    assert settings.get() == Settings(ratio=0.5)
    with pytest.raises(MalformedError, match="must not be 0") as caught:
        settings.read()
    assert isinstance(caught.value.__cause__, ValueError)
    config_dir.write("ratio: 0.7")
    until(lambda: settings.get().ratio == 0.7)
    until(lambda: settings.last_error is None)


@each_api
def test_a_refused_write_restores_settings_that_were_changed_in_place(make_manager, config_dir):
    settings = make_manager(validate=reject_port_zero, save_defaults=True)
    settings.read()
    before = config_dir.file.read_text()
    changed = settings.get()
    changed.server.port = 0
    with pytest.raises(InvalidArgumentError, match=r"config\.write.*must not be 0"):
        settings.update(change=lambda _: changed)
    assert settings.get().server.port == 8080
    assert config_dir.file.read_text() == before
    next_change = record_calls(settings.on_change)
    changed.server.port = 1
    settings.update(change=lambda _: changed)
    old, new = next_change()
    assert (old.server.port, new.server.port) == (8080, 1)


def test_written_settings_are_validated_even_if_another_layer_overrides_them(make_manager, config_dir):
    settings = make_manager(overrides={"server": {"port": 1}}, validate=reject_port_zero, save_defaults=True)
    settings.read()
    before = config_dir.file.read_text()
    with pytest.raises(InvalidArgumentError, match="must not be 0"):
        settings.update(lambda _: Settings(Server(0)))
    with pytest.raises(InvalidArgumentError, match=r"server\.port: expected int, found str"):
        settings.update(lambda _: Settings(Server("many")))
    assert config_dir.file.read_text() == before


def test_a_refusal_blames_only_a_variable_whose_value_applies(make_manager, monkeypatch):
    monkeypatch.setenv("APP_SERVER_PORT", "81")
    with pytest.raises(MalformedError, match=r"server\.port is set in the program's overrides") as caught:
        make_manager(environment=True, overrides={"server": {"port": 0}}, validate=reject_port_zero).read()
    assert "APP_SERVER_PORT" not in str(caught.value)

    def refuse_the_section(_):
        raise ValueError("server: is wrong as a whole")

    with pytest.raises(InvalidArgumentError, match="APP_SERVER_PORT"):
        make_manager(environment=True, validate=refuse_the_section).read()


def test_a_validator_may_refuse_by_returning_false(make_manager):
    settings = make_manager(validate=lambda settings: settings.ratio > 0)
    settings.update(lambda _: Settings(ratio=0.5))
    with pytest.raises(InvalidArgumentError, match="refused"):
        settings.update(lambda _: Settings(ratio=0.0))
    with pytest.raises(InvalidArgumentError, match="coroutine"):
        make_manager(validate=lambda _: asyncio.sleep(0)).set("ratio", 0.5)


@pytest.mark.parametrize("verdict", [None, True])
def test_a_validator_accepts_with_none_or_true(make_manager, verdict):
    assert make_manager({"port": 1}, validate=lambda _: verdict).read() == {"port": 1}


@each_api
@pytest.mark.parametrize(
    "verdict",
    [0, 1, "", "hush", [], ["hush"], {}, {"port": "hush"}, (True, "hush"), (False, "hush"), ValueError("hush")],
    ids=repr,
)
def test_any_other_result_of_a_validator_refuses_and_only_its_type_is_named(make_manager, caplog, verdict):
    settings = make_manager({"port": 1}, validate=lambda _: verdict)
    for call, kind in (settings.read, MalformedError), (lambda: settings.set("port", 2), InvalidArgumentError):
        with pytest.raises(kind, match=f"the type {type(verdict).__name__}: return None or True") as caught:
            call()
        assert "hush" not in "".join(traceback.format_exception(caught.value)) + caplog.text


def test_invalid_arguments_are_refused_by_name(make_manager, client):
    for wrong, options, name in (
        (dict, {}, "defaults"),
        (3, {}, "document"),
        (Settings(), {"overlays": [client]}, "overlays"),
        (Settings(), {"overlays": FileSource()}, "overlays"),
        (Settings(), {"source": "app.yaml"}, "source"),
        (Settings(), {"validate": asyncio.sleep}, "validate"),
        (Settings(), {"overrides": ["a"]}, "document"),
    ):
        with pytest.raises(TypeError, match=name):
            make_manager(wrong, **options)
    with pytest.raises(InvalidArgumentError, match="name"):
        config.Manager("a/b", Settings())
    with pytest.raises(InvalidArgumentError, match=r"defaults: ratio: expected float, found null"):
        make_manager(Settings(ratio=None))
    with pytest.raises(TypeError, match="must be Settings, not dict"):
        make_manager().update(lambda _: {"ratio": 1.0})
    with pytest.raises(TypeError, match="callable"):
        make_manager().on_change(None)


def test_a_refusal_by_pydantic_names_the_first_errors_with_short_paths(tmp_path):
    pydantic = pytest.importorskip("pydantic")

    class Ports(pydantic.BaseModel):
        ports: dict[str, list[int]]

    FileSource(tmp_path, "app").save({"ports": {"p" * 5000: ["x"] * 50}})
    with pytest.raises(MalformedError) as caught:
        config.Manager("app", Ports, path=tmp_path).read()
    message = str(caught.value)
    assert message.count(f"ports.{'p' * 100}….") == 20
    assert message.endswith("; and 30 more")


def test_the_log_and_the_exception_escape_the_text_of_a_validator(tmp_path, caplog, until):
    def refuse(_):
        raise ValueError("fast\x1b[31m\nforged")

    with pytest.raises(MalformedError) as caught:
        config.Manager("app", {}, path=tmp_path, save_defaults=True, validate=refuse).read()
    assert str(caught.value).endswith(r"fast\u{1b}[31m\nforged")
    until(lambda: r"fast\u{1b}[31m\nforged" in caplog.text)


def test_a_warning_of_the_package_is_one_line_without_terminal_escapes(caplog):
    log.emit(logging.WARNING, "%s is ignored", "100%\x1b[31m\nforged")
    assert r"100%\x1b[31m\nforged is ignored" in caplog.messages
