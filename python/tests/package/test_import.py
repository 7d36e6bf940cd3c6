"""Importing the package is fast: what takes long is imported when it is first used."""

import subprocess
import sys

import pytest

import gocore_etcd

ALLOWED_IMPORTS = {
    "import gocore_etcd": "__future__, atexit, logging, typing",
    "from gocore_etcd import Client, Lock": (
        "__future__, _queue, contextvars, datetime, importlib, logging, math, threading, typing"
    ),
}
"""What each statement may import from the standard library. Other modules, such as ``dataclasses``, take longer."""

LAZY_MODULES = {
    f"gocore_etcd.{name}" for name in ("_config", "_discovery", "_election", "_registry", "_txn", "config", "kv")
}
"""The modules with dataclasses, each of which takes a millisecond."""


def run_python(code):
    run = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    assert run.returncode == 0, run.stderr
    return run.stdout.split()


@pytest.mark.parametrize("statement", ALLOWED_IMPORTS)
def test_the_import_loads_only_what_is_fast(statement):
    # Types are quoted so that their modules need not be imported. In Python 3.15, `typing` imports more for the first.
    before = f"import sys, {ALLOWED_IMPORTS[statement]}; typing.ForwardRef('Leader'); known = set(sys.modules)"
    loaded = run_python(f"{before}; {statement}; print(*set(sys.modules) - known)")
    assert [name for name in loaded if not name.startswith("gocore_etcd")] == []
    assert LAZY_MODULES.isdisjoint(loaded)


def test_nothing_is_imported_after_the_first_client_was_created(script):
    # A child that was forked during an import could never import that module.
    code, out, err = script.run("""
from gocore_etcd import Client, Descriptor
client = Client(ENDPOINT, prefix=PREFIX)
known = set(sys.modules)
with client.lock("k") as lock, client.campaign("k", "me"), client.register(Descriptor("k", "1", "here:1")):
    client.kv.put("/k", b"")
    client.config_source("k").save({"a": 1})
    client.leases.grant(10)
    client.kv.list(client.below())
    lock.on_lost(print)
    client.run_as_leader("other", "me")(lambda leadership: None)()
    client.discover("k")
    client.leader("k")
    next(client.observe("k"))
    client.candidacy("k", "other").state
client.close()
print(set(sys.modules) - known)
""")
    assert (code, out) == (0, "set()\n"), err


def test_dir_lists_every_public_name_before_its_first_use():
    names = [*gocore_etcd.__all__, "config"]
    assert set(names) <= set(dir(gocore_etcd))
    begin = "import gocore_etcd, sys; listed = dir(gocore_etcd); assert set(gocore_etcd.__all__) <= set(listed)"
    assert run_python(f"{begin}; print(*(name for name in listed if not hasattr(gocore_etcd, name)))") == []
    run_python("from gocore_etcd import *; Range, Kv, AGAIN, LostError")


def test_each_name_can_be_the_first_that_is_used():
    # Each name is the first one used in a forked child of its own.
    run_python("""
import os, gocore_etcd
for name in ["Range", "Descriptor", "TlsConfig", "Leading", "Instances", "ConfigChange", "config"]:
    if os.fork() == 0:
        exec(f"from gocore_etcd import {name}; assert gocore_etcd.{name} is {name}")
        os._exit(0)
    assert os.wait()[1] == 0, name
""")


def test_a_name_that_does_not_exist_is_an_attribute_error():
    with pytest.raises(AttributeError, match="Clent"):
        _ = gocore_etcd.Clent
