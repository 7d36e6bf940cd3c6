"""Importing the package is fast: what takes long is imported when it is first used."""

import subprocess
import sys

import pytest

import gocore_etcd


def run_python(code):
    run = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    assert run.returncode == 0, run.stderr
    return run.stdout.split()


def test_the_import_loads_only_the_native_module():
    before = "import sys, __future__, atexit, logging, typing; known = set(sys.modules)"
    loaded = run_python(f"{before}; import gocore_etcd; print(*set(sys.modules) - known)")
    assert sorted(loaded) == ["gocore_etcd", "gocore_etcd._native"]


def test_the_public_names_load_neither_asyncio_nor_the_manager_of_settings():
    loaded = run_python("import sys; from gocore_etcd import *; print(*sys.modules)")
    assert {"asyncio", "gocore_etcd.aio", "gocore_etcd.config"}.isdisjoint(loaded)


def test_a_client_needs_no_slow_module():
    # In Python 3.14, logging imports some of them.
    before = "import logging, sys; known = set(sys.modules)"
    program = before + "; from gocore_etcd import {}; print(*set(sys.modules) - known)"
    assert {"dataclasses", "decimal", "inspect", "pathlib", "random"}.isdisjoint(run_python(program.format("*")))
    assert "asyncio" not in run_python(program.format("etcd3"))


def test_the_manager_of_a_file_loads_no_client(tmp_path):
    (tmp_path / "shop.yaml").write_text("port: 2")
    read = f"config.Manager('shop', {{'port': 1}}, path={str(tmp_path)!r}).read()"
    loaded = run_python(f"import sys; from gocore_etcd import config; {read}; print(*sys.modules)")
    assert {"gocore_etcd.client", "gocore_etcd.lock"}.isdisjoint(loaded)


def test_asyncio_imports_the_manager_of_settings_at_its_first_use():
    run_python("""
import sys
from gocore_etcd import aio
assert "gocore_etcd.aio.config" not in sys.modules and "config" in dir(aio) and not hasattr(aio, "Clent")
aio.config.Manager
""")


def test_a_fork_completes_the_import_that_a_thread_may_have_begun(script):
    code, out, err = script.run("""
import os
from gocore_etcd import Client
with Client(ENDPOINT, prefix=PREFIX):
    if os.fork() == 0:
        print("gocore_etcd._internal.config.convert.serialize" in sys.modules, flush=True)
        os._exit(0)
    os.wait()
""")
    assert (code, out) == (0, "True\n"), err


def test_an_async_handler_is_recognized_without_inspect():
    run_python("""
import functools, logging, sys
sys.modules.pop("inspect", None)
from gocore_etcd._internal.handlers.handlers import is_async
class Handler:
    async def __call__(self): ...
assert all(map(is_async, [Handler(), Handler().__call__, functools.partial(Handler().__call__)]))
assert not any(map(is_async, [print, Handler, lambda: None])) and "inspect" not in sys.modules
""")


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
