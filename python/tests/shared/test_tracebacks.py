"""An exception that was handled keeps nothing alive, such as a lock that a function in its traceback held.

A reference cycle between the exception and a frame would, until the garbage collector runs.
"""

import contextlib
import gc
import weakref
from dataclasses import dataclass

import pytest

from gocore_etcd import EtcdError, config


class Held:
    """Stands for a lock: it is released when it is no longer referenced."""


@dataclass
class Number:
    value: int = 0


@dataclass
class NumberOrNone:
    value: int | None = 0


@dataclass
class NumberOrText:
    value: int | str = 0


def exit_the_block_of_a_lost_lock(client, delete_owner_key):
    with client.lock("k", ttl=10) as lock:
        delete_owner_key(lock)
        lock.wait_lost()


def unlock_a_lost_lock(client, delete_owner_key):
    lock = client.lock("k", ttl=10)
    delete_owner_key(lock)
    lock.wait_lost()
    lock.unlock()


def read_an_unreadable_leader(client, _):
    client.kv.put(client.key("elections", "k", "foreign"), b"\xff")
    next(client.observe("k"))


def campaign_without_a_name(client, _):
    client.run_as_leader("", "me")(print)()


def write_refused_settings(_client, _):
    def refuse(settings):
        if settings["port"]:
            raise ValueError("refused")

    config.Manager("app", {"port": 0}, validate=refuse).update(lambda _: {"port": 1})


def give_defaults_of_a_wrong_type(_client, _):
    config.Manager("app", Number("a"))


def give_wrong_default_for_optional_field(_client, _):
    config.Manager("app", NumberOrNone("a"))


def give_wrong_default_for_union_field(_client, _):
    config.Manager("app", NumberOrText(1.5))


@pytest.mark.parametrize(
    "call",
    [
        exit_the_block_of_a_lost_lock,
        unlock_a_lost_lock,
        read_an_unreadable_leader,
        campaign_without_a_name,
        write_refused_settings,
        give_defaults_of_a_wrong_type,
        give_wrong_default_for_optional_field,
        give_wrong_default_for_union_field,
    ],
    ids=lambda call: call.__name__,
)
def test_an_exception_that_was_handled_keeps_nothing_alive(client, delete_owner_key, tmp_path, monkeypatch, call):
    monkeypatch.chdir(tmp_path)
    references = []

    def hold_and_call():
        held = Held()
        references.append(weakref.ref(held))
        call(client, delete_owner_key)

    gc.disable()
    try:
        # Not `pytest.raises`, which keeps a reference to the error.
        with contextlib.suppress(EtcdError):
            hold_and_call()
        assert references[0]() is None
    finally:
        gc.enable()
