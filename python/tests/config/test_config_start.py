"""A read stores nothing, a program starts only with the sources that it names, and each value has an origin."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from gocore_etcd import (
    Client,
    ClosedError,
    EtcdError,
    FileSource,
    InvalidArgumentError,
    NotFoundError,
    UnavailableError,
    WrongContextError,
    config,
)
from support.async_adapter import each_api
from support.helpers import reserved_port


class Sealed(config.CustomSource):
    def load(self):
        raise ConnectionError


@each_api
def test_a_read_stores_no_default(make_manager, config_dir):
    assert make_manager({"password": "hush"}).read() == {"password": "hush"}
    assert not config_dir.file.exists()


@each_api
def test_a_custom_overlay_must_answer_unless_it_is_optional(make_manager):
    source = Sealed()
    with pytest.raises(UnavailableError, match=r"`optional`.*`cache_dir`"):
        make_manager({"port": 1}, overlays=[source]).read()
    source.optional = True
    assert make_manager({"port": 1}, overlays=[source]).read() == {"port": 1}


def test_an_overlay_in_etcd_must_answer_unless_it_is_optional(make_manager):
    with reserved_port() as port, Client(f"127.0.0.1:{port.getsockname()[1]}", lazy=True) as client:
        with pytest.raises(EtcdError, match="`optional`") as caught:
            make_manager({"port": 1}, overlays=[client.config_source("app", timeout=0.2)]).read()
        assert caught.value.retryable
        optional = client.config_source("app", optional=True, timeout=0.2)
        assert make_manager({"port": 1}, overlays=[optional]).read() == {"port": 1}


@pytest.mark.parametrize("call", ["read", "start_watch"])
def test_the_timeout_of_a_call_does_not_fail_a_start_without_an_optional_source(make_manager, call):
    with reserved_port() as port, Client(f"127.0.0.1:{port.getsockname()[1]}", lazy=True) as client:
        settings = make_manager({"port": 1}, overlays=[client.config_source("app", optional=True, timeout=60)])
        getattr(settings, call)(timeout=2)
        assert settings.get() == {"port": 1}
        assert settings.last_error.retryable
        settings.stop_watch()


@each_api
def test_the_timeout_of_a_read_leaves_an_overlay_its_last_known_values(make_manager):
    answers = threading.Semaphore(1)

    class Slow(config.CustomSource):
        def load(self):
            answers.acquire()
            return {"port": 2}

    settings = make_manager({"port": 1}, overlays=[Slow()])
    settings.read()
    try:
        assert settings.read(timeout=2) == {"port": 2}
        assert isinstance(settings.last_error, UnavailableError)
    finally:
        answers.release()


def test_reads_with_a_short_timeout_see_that_an_overlay_was_deleted(client, make_manager, until):
    overlay = client.config_source("app")
    overlay.save({"port": 2})
    settings = make_manager({"port": 1}, overlays=[overlay])
    assert settings.read() == {"port": 2}
    client.kv.delete(client.key("config", "app", "port"))
    until(lambda: settings.read(timeout=1) == {"port": 1}, "the default applies")


def test_a_directory_must_exist_unless_its_file_is_optional(tmp_path):
    missing = tmp_path / "ect"
    with pytest.raises(NotFoundError, match="no directory"):
        config.Manager("app", {"port": 1}, path=missing).read()
    assert config.Manager("app", {"port": 1}, source=FileSource(missing, "app", optional=True)).read() == {"port": 1}
    assert not missing.exists()


@each_api
def test_only_a_file_that_is_named_must_exist(api, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "app.yml").write_text("services: {}\n")
    assert api.config.Manager("app", {"port": 1}).read() == {"port": 1}
    for path in "", ".", tmp_path:
        with pytest.raises(NotFoundError, match=r"app\.yml is not read.*make its source `optional`"):
            api.config.Manager("app", {"port": 1}, path=path).read()


@each_api
@pytest.mark.parametrize("call", ["read", "start_watch"])
@pytest.mark.parametrize("timeout", [600, None])
def test_a_start_keeps_trying_for_as_long_as_its_timeout_says(make_manager, call, timeout):
    class Late(config.CustomSource):
        failures = 2

        def load(self):
            self.failures -= 1
            if self.failures >= 0:
                raise ConnectionError
            return {"port": 2}

    settings = make_manager({"port": 1}, overlays=[Late()])
    getattr(settings, call)(timeout=timeout)
    assert settings.get() == {"port": 2}


def test_the_error_at_the_timeout_of_a_start_is_that_of_the_source(make_manager):
    with pytest.raises(UnavailableError, match="ConnectionError"):
        make_manager({"port": 1}, overlays=[Sealed()]).read(timeout=2)


def test_closing_ends_a_start_that_keeps_trying(make_manager, until):
    with reserved_port() as port, ThreadPoolExecutor() as pool:
        with Client(f"127.0.0.1:{port.getsockname()[1]}", lazy=True, request_timeout=0.1) as client:
            settings = make_manager({"port": 1}, overlays=[client.config_source("app")])
            start = pool.submit(settings.read, timeout=None)
            until(lambda: settings.last_error)
        assert isinstance(start.exception(), ClosedError)


def test_an_event_loop_may_read_files_but_not_write_them_or_read_other_sources(client, config_dir):
    config_dir.write("port: 2\n")
    file = FileSource(config_dir.path, "app")

    async def import_module():
        assert file.load().nested() == {"port": 2}
        settings = config.Manager("app", {"port": 1}, path=config_dir.path, overlays=[file])
        assert settings.read() == {"port": 2}
        settings.start_watch()
        settings.stop_watch()
        others = [config.Manager("app", {}, overlays=[each]) for each in (Sealed(), client.config_source("app"))]
        for refused in lambda: settings.set("port", 3), lambda: file.save({}), others[0].read, others[1].start_watch:
            with pytest.raises(WrongContextError):
                refused()

    asyncio.run(import_module())


def test_a_path_beside_a_source_is_refused(tmp_path):
    with pytest.raises(InvalidArgumentError, match="path"):
        config.Manager("app", {}, path=tmp_path, source=FileSource(tmp_path, "app"))


@each_api
def test_origins_name_the_layer_of_each_field(make_manager, config_dir, monkeypatch):
    config_dir.write("ratio: 0.1\nmaxsize: 1\n")
    monkeypatch.setenv("APP_MAX_SIZE", "4")
    settings = make_manager(environment=True, overrides={"server.port": 5})
    settings.read()
    assert settings.origins() == {
        "level": "default",
        "max_size": "APP_MAX_SIZE",
        "ratio": str(config_dir.file),
        "server.hosts": "default",
        "server.port": "override",
    }
