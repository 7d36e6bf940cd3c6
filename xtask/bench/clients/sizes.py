"""One side of a comparison of src/sizes.rs, which describes the arguments and the protocol."""

from __future__ import annotations

import dataclasses
import itertools
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pydantic
import yaml
from protocol import SelfTimed, serve

from gocore_etcd import Client, FileSource, Op, config

if TYPE_CHECKING:
    from collections.abc import Callable

    from gocore_etcd import Descriptor, ServiceView

    Call = Callable[[], object]


class TenantModel(pydantic.BaseModel):
    """A section of the settings."""

    host: str = ""
    port: int = 0
    max_conns: int = 0
    tls: bool = False


class SettingsModel(pydantic.BaseModel):
    """The settings as a model."""

    tenants: dict[str, TenantModel] = {}
    port: int = 1


@dataclasses.dataclass
class Tenant:
    """A section of the settings."""

    host: str = ""
    port: int = 0
    max_conns: int = 0
    tls: bool = False


@dataclasses.dataclass
class Settings:
    """The settings as a dataclass."""

    tenants: dict[str, Tenant] = dataclasses.field(default_factory=dict)
    port: int = 1


def is_in_zone(instance: Descriptor) -> bool:
    """Accept every instance of the benchmark."""
    return instance.metadata["zone"] == "a"


class Operations:
    """Each public method prepares an operation, and returns the call that is measured."""

    def __init__(self, endpoint: str, client: Client, folder: Path, size: int) -> None:
        self._endpoint = endpoint
        self._client = client
        self._folder = folder
        self._size = size
        self._name = f"size-{size}"
        self._ports = itertools.count(2)

    def pyyaml(self) -> Call:
        """Load the settings without this library."""
        text = (self._folder / f"{self._name}.yaml").read_text()
        return lambda: SettingsModel.model_validate(yaml.load(text, yaml.CSafeLoader))

    def reload_model(self) -> Call:
        """Reload into a pydantic model."""
        return self._reload(SettingsModel)

    def reload_dataclass(self) -> Call:
        """Reload into a dataclass."""
        return self._reload(Settings)

    def reload_dict(self) -> Call:
        """Reload into a dict."""
        return self._reload({"port": 1})

    def reload_reported(self) -> Call:
        """Reload into a dict that has a default for each value, and report the result."""
        return self._reload(FileSource(self._folder, self._name).load().nested() | {"port": 1}, report=True)

    def read_model(self) -> Call:
        """Read the file into a model."""
        return config.Manager(self._name, SettingsModel, path=self._folder).read

    def set_model(self) -> Call:
        """Change one value of the file."""
        manager = config.Manager(self._name, SettingsModel, path=self._folder)
        manager.read()
        return lambda: manager.set("port", next(self._ports))

    def update_model(self) -> Call:
        """Change one value in a copy of the file."""
        manager = config.Manager(self._copy_file("update").stem, SettingsModel, path=self._folder)
        return lambda: manager.update(lambda settings: setattr(settings, "port", next(self._ports)))

    def update_by_hand(self) -> Call:
        """Do the same without this library, which loses the comments of the file."""
        file = self._copy_file("by-hand")

        def update() -> None:
            settings = SettingsModel.model_validate(yaml.load(file.read_text(), yaml.CSafeLoader))
            settings.port = next(self._ports)
            file.write_text(yaml.dump(settings.model_dump(), Dumper=yaml.CSafeDumper))

        return update

    def set_among_foreign_keys(self) -> Call:
        """Change one value in etcd, among keys with capitals."""
        return self._set_among("Flags")

    def set_among_own_keys(self) -> Call:
        """Do the same among keys in lower case."""
        return self._set_among("flags")

    def set_section(self) -> Call:
        """Store a changed copy of one section in the file."""
        manager = config.Manager(self._copy_file("section").stem, SettingsModel, path=self._folder)
        manager.read()
        return lambda: manager.set("tenants.tenant1", TenantModel(port=next(self._ports)))

    def read_secrets(self) -> Call:
        """Read a directory of secrets into the fields of a manager."""
        folder, defaults = self._secrets()
        return config.Manager("secrets", defaults, overlays=[FileSource.secrets(folder)]).read

    def read_secrets_by_hand(self) -> Call:
        """Read the same files without this library."""
        folder, _ = self._secrets()
        return lambda: {file.name: file.read_text().rstrip("\n") for file in folder.iterdir()}

    def read_list(self) -> Call:
        """Read a file with a list of small maps."""
        return self._manager_of_list().read

    def update_list(self) -> Call:
        """Change one item of that list."""
        manager = self._manager_of_list()
        return lambda: manager.update(lambda settings: settings["items"][3].update(a=-next(self._ports)))

    def variables(self) -> Call:
        """Read settings that all come from environment variables."""
        os.environ.update({f"VARIABLES_VALUE_{number}": "1" for number in range(self._size)})
        defaults = {f"value_{number}": 0 for number in range(self._size)}
        return config.Manager("variables", defaults, environment=True).read

    def list_view(self) -> Call:
        """List the keys of a view."""
        view = self._client.kv.view(self._client.below("services", self._name))
        view.wait_synced(self._size)
        return view.list

    def list_dict(self) -> Call:
        """List the same keys in a dict."""
        keys = {kv.key: kv for kv in self._client.kv.list(self._client.below("services", self._name)).kvs}
        return lambda: list(keys.values())

    def start_without_values(self) -> SelfTimed:
        """Start a manager whose configuration was never stored."""
        return self._start("never-stored")

    def start_with_values(self) -> SelfTimed:
        """Start a manager with a stored value."""
        self._client.config_source("stored").save({"port": 2})
        return self._start("stored")

    def close_published(self) -> SelfTimed:
        """Close a client that has published keys."""

        def measure() -> int:
            client = Client([self._endpoint])
            with ThreadPoolExecutor(32) as threads:
                kept = list(
                    threads.map(lambda n: client.kv.publish(f"/bench/published/{n}", "", 15), range(self._size))
                )
            start = time.perf_counter_ns()
            client.close()
            del kept
            return time.perf_counter_ns() - start

        return SelfTimed(measure)

    def delete_keys(self) -> SelfTimed:
        """Delete as many keys."""
        batches = [[f"/bench/plain/{n}" for n in range(first, first + 100)] for first in range(0, self._size, 100)]

        def measure() -> int:
            for batch in batches:
                self._client.kv.txn(then=[Op.put(key, "") for key in batch])
            start = time.perf_counter_ns()
            for batch in batches:
                self._client.kv.txn(then=[Op.delete(key) for key in batch])
            return time.perf_counter_ns() - start

        return SelfTimed(measure)

    def hit(self) -> Call:
        """Look up a value that exists."""
        document = FileSource(self._folder, self._name).load()
        return lambda: document.get("tenants.tenant7.port")

    def miss(self) -> Call:
        """Look up a value that does not exist."""
        document = FileSource(self._folder, self._name).load()
        return lambda: document.get("tenants.nobody.port")

    def pick(self) -> Call:
        """Pick without options."""
        view = self._view()
        return lambda: view.pick()  # noqa: PLW0108 - the other side pays for a lambda too

    def pick_metadata(self) -> Call:
        """Pick by metadata."""
        view = self._view()
        return lambda: view.pick(where={"zone": "a"})

    def pick_where(self) -> Call:
        """Pick with a function."""
        view = self._view()
        return lambda: view.pick(where=is_in_zone)

    def filter_list(self) -> Call:
        """Apply the same function to a list."""
        instances = self._view().instances()
        return lambda: [instance for instance in instances if is_in_zone(instance)]

    def pick_key(self) -> Call:
        """Pick by consistent hashing."""
        view = self._view()
        return lambda: view.pick(key="customer-17")

    def instances(self) -> Call:
        """List the instances."""
        return self._view().instances

    def view(self) -> Call:
        """Keep a view."""
        view = self._view()
        return lambda: view

    def on_change(self) -> Call:
        """Keep a view with a handler."""
        view = self._view()
        subscription = view.on_change(lambda _instances: None)
        return lambda: (view, subscription)

    def _copy_file(self, name: str) -> Path:
        copy = self._folder / f"{name}.yaml"
        copy.write_text((self._folder / f"{self._name}.yaml").read_text())
        return copy

    def _manager_of_list(self) -> config.Manager[dict[str, Any]]:
        items = "".join(f"  - {{a: {number}, b: x}}\n" for number in range(self._size))
        (self._folder / "list.yaml").write_text(f"items:\n{items}")
        return config.Manager("list", {"items": []}, path=self._folder)

    def _secrets(self) -> tuple[Path, dict[str, str]]:
        folder = self._folder / f"secrets-{self._size}"
        folder.mkdir(exist_ok=True)
        defaults = {f"password_{number}": "" for number in range(self._size)}
        for name in defaults:
            (folder / name).write_text("secret\n")
        return folder, defaults

    def _set_among(self, section: str) -> Call:
        name = f"among-{section}"
        keys = [self._client.key("config", name, f"{section}.customer{number}") for number in range(self._size)]
        for first in range(0, self._size, 100):
            self._client.kv.txn(then=[Op.put(key, "true") for key in keys[first : first + 100]])
        manager = config.Manager(name, {"port": 1}, source=self._client.config_source(name))
        return lambda: manager.set("port", next(self._ports))

    def _start(self, name: str) -> SelfTimed:
        def measure() -> int:
            manager = config.Manager(name, {"port": 1}, source=self._client.config_source(name))
            start = time.perf_counter_ns()
            manager.read()
            manager.start_watch()
            took = time.perf_counter_ns() - start
            manager.stop_watch()
            return took

        return SelfTimed(measure)

    def _view(self) -> ServiceView:
        view = self._client.service_view(self._name)
        view.wait_synced(self._size)
        return view

    def _reload(self, defaults: Any, *, report: bool = False) -> Call:
        """Change one value in etcd, and wait until a watching manager has the new settings."""
        source = self._client.config_source(self._name)
        source.save(FileSource(self._folder, self._name).load())
        manager = config.Manager(self._name, defaults, source=source, report=report)
        manager.start_watch()
        changed = threading.Event()
        manager.on_change(lambda _old, _new: changed.set())
        key = self._client.key("config", self._name, "port")

        def reload() -> object:
            changed.clear()
            self._client.kv.put(key, str(next(self._ports)))
            changed.wait()
            return manager

        return reload


def main() -> None:
    """Run the commands."""
    endpoint, folder, operation, size = sys.argv[1:]
    with Client([endpoint]) as client:
        serve(getattr(Operations(endpoint, client, Path(folder), int(size)), operation))


main()
