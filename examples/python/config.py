"""A program's configuration: a YAML file, with values from etcd on top.

``python config.py [ENDPOINT]...`` (default: 127.0.0.1:2379). It reads ``billing.yaml`` in the current directory, and
also starts while etcd is unavailable. Write that file, or put a value into etcd, where it applies to all machines:
``etcdctl put /go-core/config/billing/port 8081``. The program exits when the value ``end`` is true.
"""

import sys
from dataclasses import dataclass
from threading import Event

from gocore_etcd import Client, EtcdError, config


@dataclass(frozen=True)
class Settings:
    """The settings and their defaults."""

    host: str = "localhost"
    port: int = 8080
    end: bool = False

    def __post_init__(self) -> None:
        """Refuse invalid settings. The active settings then stay."""
        if self.port == 0:
            raise ValueError("port: must not be 0")


def main() -> None:
    """Follow the settings until ``end`` is true."""
    is_over = Event()

    def on_change(old: Settings, new: Settings) -> None:
        print(f"{old} is now {new}", flush=True)
        if new.end:
            is_over.set()

    def on_error(problem: EtcdError) -> None:
        print(f"nothing changes: {problem}", flush=True)

    # lazy: do not wait for etcd at the start. overlays: read-only sources whose values win over the file's.
    with Client(sys.argv[1:] or ["127.0.0.1:2379"], lazy=True) as client:
        overlay = client.config_source("billing", optional=True)  # the program also starts without it
        # With report, `gocore-etcd config status billing` shows whether this program has applied a change.
        settings = config.Manager("billing", Settings(), overlays=[overlay], report=True)
        settings.on_change(on_change)
        settings.on_error(on_error)
        settings.start_watch()
        print(f"started with {settings.get()}", flush=True)
        is_over.wait()
        settings.stop_watch()


if __name__ == "__main__":
    main()
