"""Modules that are imported on first use, because importing them is slow.

Most of them contain dataclasses: each one takes a millisecond, and importing ``dataclasses`` several.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

__all__ = [
    "cluster",
    "config",
    "config_source",
    "contender",
    "discovery",
    "election",
    "health_check",
    "job",
    "kv",
    "leases",
    "registry",
    "service_call",
    "txn",
]

if TYPE_CHECKING:
    from gocore_etcd import _cluster as cluster
    from gocore_etcd import _config as config
    from gocore_etcd import _config_source as config_source
    from gocore_etcd import _contender as contender
    from gocore_etcd import _discovery as discovery
    from gocore_etcd import _election as election
    from gocore_etcd import _job as job
    from gocore_etcd import _registry as registry
    from gocore_etcd import _txn as txn
    from gocore_etcd import kv, leases
    from gocore_etcd._internal.discovery import service_call
    from gocore_etcd._internal.registry import health_check
else:

    class _Module:
        """A proxy for a module of this package until one of its members is used."""

        def __init__(self, name: str) -> None:
            self._name = name

        def __getattr__(self, member: str) -> Any:
            found = getattr(import_module(f"gocore_etcd.{self._name}"), member)
            setattr(self, member, found)  # so that the next use is fast
            return found

    cluster = _Module("_cluster")
    config = _Module("_config")
    config_source = _Module("_config_source")
    contender = _Module("_contender")
    discovery = _Module("_discovery")
    election = _Module("_election")
    health_check = _Module("_internal.registry.health_check")
    job = _Module("_job")
    registry = _Module("_registry")
    service_call = _Module("_internal.discovery.service_call")
    txn = _Module("_txn")
    kv = _Module("kv")
    leases = _Module("leases")


def import_all() -> None:
    """Import everything that the package may need. Called before its first thread starts.

    If a process forks while one of its threads imports a module, the child can never import it: it waits forever.
    """
    for name in ("_config", "_config_source", "_discovery", "_election", "_registry", "_txn", "kv", "leases"):
        import_module(f"gocore_etcd.{name}")
    for name in ("config.serialize", "discovery.service_call", "registry.health_check"):
        import_module(f"gocore_etcd._internal.{name}")
    for name in ("copy", "inspect", "random"):
        import_module(name)
    # So that `vars(gocore_etcd)` is complete, too.
    package = import_module("gocore_etcd")
    for name in package.__all__:
        getattr(package, name)
