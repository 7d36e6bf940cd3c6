"""A failure is reported whatever its exception says, even if its text is not UTF-8 or cannot be had."""

import io
import logging
import os
from dataclasses import dataclass

import pydantic
import pytest

from gocore_etcd import Descriptor, EtcdError, UnavailableError, config
from gocore_etcd._internal.process import log
from support.async_adapter import each_api

LATIN_1 = "cannot open " + os.fsdecode(b"caf\xe9.log")


class BrokenStrError(Exception):
    def __str__(self):
        return self.forgotten


class BrokenAttributesError(Exception):
    def __getattr__(self, name):
        return {}[name]


class CountingError(Exception):
    error_count = 3


@dataclass(frozen=True)
class FrozenError(Exception):
    why: str


each_error = pytest.mark.parametrize(
    ("kind", "expected"),
    [
        (RuntimeError, "cannot open caf?.log"),
        (BrokenStrError, "BrokenStrError"),
        (BrokenAttributesError, "cannot open caf?.log"),
        (CountingError, "cannot open caf?.log"),
        (FrozenError, "cannot open caf?.log"),
    ],
)


@pytest.fixture
def log_file(monkeypatch):
    """Return what a handler has written that encodes strictly, as that of a file does."""
    stream = io.TextIOWrapper(io.BytesIO(), encoding="utf-8", write_through=True)
    monkeypatch.setattr(logging.getLogger(log.NAME), "handlers", [logging.StreamHandler(stream)])
    return lambda: stream.buffer.getvalue().decode()


def raising(kind):
    def fail(*_):
        raise kind(LATIN_1)

    return fail


@each_api
@each_error
def test_a_failed_change_handler_is_the_last_error_and_is_logged(make_manager, until, log_file, kind, expected):
    manager = make_manager({"pool": 1})
    manager.read()
    manager.on_change(raising(kind))
    manager.set("pool", 2)
    assert expected in str(until(lambda: manager.last_error))
    until(lambda: "a handler raised" in log_file())
    assert "in fail\n" in log_file().partition("a handler raised")[2]


@each_api
@each_error
def test_a_validator_refuses(make_manager, kind, expected):
    manager = make_manager({"pool": 1}, validate=lambda new: None if new["pool"] else raising(kind)())
    manager.read()
    with pytest.raises(EtcdError) as refusal:
        manager.set("pool", 0)
    assert expected in str(refusal.value)


def test_a_validator_of_pydantic_refuses(make_manager):
    class Model(pydantic.BaseModel):
        pool: int = 1

        @pydantic.field_validator("pool")
        @classmethod
        def check(cls, pool):
            return pool or raising(ValueError)()

    manager = make_manager(Model())
    manager.read()
    with pytest.raises(EtcdError):
        manager.set("pool", 0)
    assert manager.get().pool == 1


@each_api
@each_error
@pytest.mark.parametrize("is_async", [False, True])
def test_a_custom_source_fails_once_and_then_works(make_manager, kind, expected, is_async):
    steps = iter([raising(kind), lambda: {"pool": 2}])

    async def load_async():
        return next(steps)()

    class FailsOnce(config.CustomSource):
        def load(self):
            return load_async() if is_async else next(steps)()

    manager = make_manager({"pool": 1}, path=None, source=FailsOnce())
    with pytest.raises(UnavailableError) as failure:
        manager.read()
    assert expected in str(failure.value)
    assert manager.read() == {"pool": 2}


@each_api
@each_error
def test_a_failed_health_check_is_logged(client, until, log_file, kind, expected):
    with client.register(Descriptor("billing", "1", "10.0.0.5:80"), check=raising(kind), check_interval=30):
        until(lambda: f"it raised {kind.__name__}" in log_file())
    assert expected in log_file()


@each_api
def test_a_job_fails_with_any_reason(client):
    client.once("report", every=3600).fail(LATIN_1)
    assert [(job.state, job.reason) for job in client.jobs()] == [("failed", "cannot open caf?.log")]


def test_a_line_of_the_log_can_be_encoded(log_file):
    log.emit(logging.WARNING, "%s", LATIN_1)
    assert "cannot open caf\\udce9.log\n" in log_file()
