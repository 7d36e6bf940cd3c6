"""The ``__init__.py`` of the wheel ``etcd3``: provides ``gocore_etcd.etcd3`` and its modules under that name."""

import sys

import gocore_etcd.etcd3

# The same module objects, so that both names have the same classes, and a mock under one name applies to both.
sys.modules.update(
    {
        name.removeprefix("gocore_etcd."): module
        for name, module in sys.modules.copy().items()
        if f"{name}.".startswith(f"{gocore_etcd.etcd3.__name__}.")
    }
)
