"""One side of a comparison of src/sizes.rs, which describes the arguments and the protocol."""

from __future__ import annotations

import dataclasses
import itertools
import sys
import threading
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pydantic
import yaml
from protocol import commands, print_durations

from gocore_etcd import Client, FileSource, config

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

    def __init__(self, client: Client, folder: Path, size: int) -> None:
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

    def read_model(self) -> Call:
        """Read the file into a model."""
        return config.Manager(self._name, SettingsModel, path=self._folder).read

    def set_model(self) -> Call:
        """Change one value of the file."""
        manager = config.Manager(self._name, SettingsModel, path=self._folder)
        manager.read()
        return lambda: manager.set("port", next(self._ports))

    def hit(self) -> Call:
        """Look up a value that exists."""
        document = FileSource(self._folder, self._name).load()
        return lambda: document.get("tenants.tenant7.port")

    def miss(self) -> Call:
        """Look up a value that does not exist."""
        document = FileSource(self._folder, self._name).load()
        return lambda: document.get("tenants.nobody.port")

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

    def _view(self) -> ServiceView:
        view = self._client.service_view(self._name)
        view.wait_synced(self._size)
        return view

    def _reload(self, defaults: Any) -> Call:
        """Change one value in etcd, and wait until a watching manager has the new settings."""
        source = self._client.config_source(self._name)
        source.save(FileSource(self._folder, self._name).load())
        manager = config.Manager(self._name, defaults, source=source)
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


def time_per_call(call: Call, milliseconds: int) -> int:
    """Return the processor time of one call in nanoseconds. Reads the clock rarely, because that takes time too."""
    start, until = time.process_time_ns(), time.perf_counter_ns() + milliseconds * 1_000_000
    calls = 0
    while time.perf_counter_ns() < until or not calls:
        batch = calls // 4 + 1
        for _ in range(batch):
            call()
        calls += batch
    return (time.process_time_ns() - start) // calls


def main() -> None:
    """Run the commands."""
    endpoint, folder, operation, size = sys.argv[1:]
    with Client([endpoint]) as client:
        print_durations([])
        for what, number in commands():
            if what == "prepare":
                call = getattr(Operations(client, Path(folder), int(size)), operation)()
                call()
                print_durations([])
            else:
                print_durations([time_per_call(call, number)])


main()
