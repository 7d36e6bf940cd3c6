"""Configuration sources that the program implements, and change handlers that raise."""

import asyncio
import gc
import queue
import sys
import threading
import weakref

import pytest

from gocore_etcd import DeadlineExceededError, FileSource, MalformedError, ReadOnlyError, UnavailableError, aio, config
from gocore_etcd.aio import config as aio_config


class Store(config.CustomSource):
    def __init__(self, content):
        self.content = content

    def load(self):
        if isinstance(self.content, Exception):
            raise self.content
        return self.content


class WritableStore(Store):
    def save(self, document):
        self.content = document.nested()


def test_a_source_with_only_load_is_a_read_only_base_or_an_overlay(config_dir):
    assert config.Manager(
        "app", {"a": 0, "b": 0}, source=config_dir.optional_file(), overlays=[Store({"a": 1})]
    ).read() == {
        "a": 1,
        "b": 0,
    }
    settings = config.Manager("app", {"a": 0}, source=Store({"a": 2}))
    assert settings.read() == {"a": 2}
    with pytest.raises(ReadOnlyError, match="Store"):
        settings.set("a", 3)


def test_a_source_with_save_gets_the_defaults_and_the_changes():
    store = WritableStore(None)
    settings = config.Manager("app", {"a": 0, "b": 0}, source=store, save_defaults=True)
    settings.update(lambda current: current.update(b=1))
    assert store.content == {"a": 0, "b": 1}


@pytest.mark.parametrize(
    ("content", "error"),
    [(OSError("sealed"), UnavailableError), (KeyError("sealed"), MalformedError), (["sealed"], MalformedError)],
)
def test_what_goes_wrong_in_a_source_is_an_error_with_its_name(content, error):
    with pytest.raises(error, match="key=Store"):
        config.Manager("app", {"a": 0}, source=Store(content)).read()


def test_an_optional_overlay_that_hangs_is_left_out_after_its_timeout(config_dir):
    released = threading.Event()

    class Hanging(config.CustomSource):
        optional = True
        request_timeout = 0.1

        def load(self):
            released.wait(60)

    settings = config.Manager("app", {"a": 0}, source=config_dir.optional_file(), overlays=[Hanging()])
    assert settings.read() == {"a": 0}
    assert "Hanging" in str(settings.last_error)
    released.set()


@pytest.mark.parametrize("interval", [0.01, 3600, None])
def test_a_watch_follows_a_source_through_an_outage(interval, until):
    store, events = Store({"a": 1}), queue.SimpleQueue()
    store.poll_interval = interval
    settings = config.Manager("app", {"a": 1}, source=store)
    settings.on_change(lambda _, new: events.put(new))
    settings.on_error(events.put)
    settings.start_watch()
    for content in [OSError("sealed"), {"a": 2}]:
        store.content = content
        if interval != 0.01:
            store.notify()
        event = events.get(timeout=30)
        assert event == content or "sealed" in str(event)
    assert settings.last_error is None
    settings.reset()
    alive = weakref.ref(store)
    del settings, store
    until(lambda: gc.collect() is not None and alive() is None)


def test_an_overridden_load_of_a_file_source_is_used_also_by_the_watch(config_dir):
    class Decrypted(FileSource):
        def load(self, **options):
            return {"word": super().load(**options)["word"][::-1]}

    config_dir.write("word: cba")
    settings, changes = (
        config.Manager("app", {"word": "abc"}, source=Decrypted(config_dir.path, "app")),
        queue.SimpleQueue(),
    )
    settings.on_change(lambda _, new: changes.put(new))
    settings.start_watch()
    config_dir.write("word: fed")
    assert changes.get(timeout=30) == {"word": "def"}
    settings.stop_watch()


def test_an_async_load_runs_in_the_loop_of_the_manager(config_dir):
    class InLoop(aio.FileSource):
        async def load(self, **options):
            return {"loop": id(asyncio.get_running_loop()), **(await super().load(**options)).nested()}

    async def scenario():
        settings = aio_config.Manager("app", {}, source=InLoop(config_dir.path, "app"))
        assert await settings.read() == {"loop": id(asyncio.get_running_loop()), "a": 1}

    config_dir.write("a: 1")
    asyncio.run(scenario())


def test_an_exception_in_a_change_handler_is_an_error_until_the_next_change(config_dir):
    def handler(_, new):
        if new["a"] == 1:
            raise RuntimeError("cannot bind")

    settings, errors = config.Manager("app", {"a": 0}, source=config_dir.optional_file()), queue.SimpleQueue()
    settings.on_change(handler)
    settings.on_error(errors.put)
    settings.set("a", 1)
    assert "RuntimeError: cannot bind" in str(errors.get(timeout=30))
    assert settings.read() == {"a": 1}
    assert "cannot bind" in str(settings.last_error)
    settings.set("a", 2)
    assert settings.last_error is None


def test_an_exception_in_an_async_change_handler_reaches_on_error(config_dir):
    async def handler(_old, _new):
        await asyncio.sleep(0)
        raise RuntimeError("cannot bind")

    async def scenario():
        settings, errors = aio_config.Manager("app", {"a": 0}, source=config_dir.optional_file()), asyncio.Queue()
        settings.on_change(handler)
        settings.on_error(errors.put_nowait)
        await settings.set("a", 1)
        assert "cannot bind" in str(await asyncio.wait_for(errors.get(), 30))

    asyncio.run(scenario())


def test_system_exit_in_a_change_handler_is_reported(config_dir):
    settings, errors = config.Manager("app", {"a": 0}, source=config_dir.optional_file()), queue.SimpleQueue()
    settings.on_change(lambda *_: sys.exit("cannot bind"))
    settings.on_error(errors.put)
    settings.set("a", 1)
    assert "SystemExit: cannot bind" in str(errors.get(timeout=30))
    assert "SystemExit" in str(settings.last_error)


def test_a_file_source_that_decrypts_is_written_only_by_its_own_save(config_dir):
    class Decrypted(FileSource):
        def load(self, **options):
            stored = super().load(**options).nested()
            return stored | {"word": stored["word"][::-1]}

    class Encrypted(Decrypted):
        def save(self, document):
            super().save(document.nested() | {"word": document["word"][::-1]})

    def update(source):
        config.Manager("app", {"word": "", "a": 0}, source=source).update(lambda current: current.update(a=1))

    config_dir.write("word: terces")
    with pytest.raises(ReadOnlyError, match="Decrypted overrides load but not save"):
        update(Decrypted(config_dir.path, "app"))
    assert FileSource(config_dir.path, "app").load().flat() == {"word": "terces"}
    update(Encrypted(config_dir.path, "app"))
    assert FileSource(config_dir.path, "app").load().flat() == {"word": "terces", "a": 1}


def test_values_that_a_subclass_of_a_file_source_passes_on_stay_as_they_were_written(config_dir):
    class Decrypted(FileSource):
        def load(self, **options):
            return super().load(**options).nested() | {"word": "plain"}

    config_dir.write("{word: x, zip: 01234, version: 1.10}")
    settings = config.Manager("app", {"word": "", "zip": "", "version": ""}, source=Decrypted(config_dir.path, "app"))
    assert settings.read() == {"word": "plain", "zip": "01234", "version": "1.10"}


def test_an_overlay_whose_first_load_hangs_shows_in_the_age(config_dir, until):
    released = threading.Event()

    class Hanging(config.CustomSource):
        def load(self):
            released.wait(60)

    config_dir.write("a: 1")
    settings = config.Manager("app", {"a": 0}, path=config_dir.path, overlays=[Hanging()])
    with pytest.raises(DeadlineExceededError):
        settings.start_watch(timeout=1)
    until(settings.age)  # the seconds for which the configuration may have been out of date
    released.set()
    settings.stop_watch()


def test_a_failed_lookup_in_load_does_not_mean_that_nothing_is_stored(client):
    class WithoutLease:
        def load(self):
            client.kv.put(client.key("a"), "b", lease=12345)

    with pytest.raises(UnavailableError, match="lease"):
        config.Manager("app", {"port": 1}, source=WithoutLease()).read()
