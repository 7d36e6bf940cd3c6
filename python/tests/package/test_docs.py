"""Every example in the docstrings runs."""

import asyncio
import doctest
import importlib
import pkgutil

import gocore_etcd
from gocore_etcd import aio

MODULES = [
    name for _, name, _ in pkgutil.walk_packages(gocore_etcd.__path__, "gocore_etcd.") if not name.endswith("_native")
]


def test_examples_run(endpoint, prefix):
    ran = 0
    with gocore_etcd.Client(endpoint, prefix=prefix) as client:
        globs = {each: getattr(gocore_etcd, each) for each in dir(gocore_etcd)} | {
            "aio": aio,
            "asyncio": asyncio,
            "client": client,
            "endpoint": endpoint,
        }
        for module in map(importlib.import_module, MODULES):
            for key in ("/greeting", "/owner", "/flags/dark"):
                client.kv.delete(key)
            for example in doctest.DocTestFinder(exclude_empty=True).find(module, extraglobs=globs | vars(module)):
                runner = doctest.DocTestRunner()
                runner.run(example)
                assert runner.failures == 0, example.name
                ran += runner.tries
    assert ran > 50
