"""config.py for asyncio: ``python config_async.py [ENDPOINT]...``."""

import asyncio
import sys
from dataclasses import dataclass

from gocore_etcd import EtcdError
from gocore_etcd.aio import Client, config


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


async def main() -> None:
    """Follow the settings until ``end`` is true."""
    is_over = asyncio.Event()

    def on_change(old: Settings, new: Settings) -> None:
        print(f"{old} is now {new}", flush=True)
        if new.end:
            is_over.set()

    def on_error(problem: EtcdError) -> None:
        print(f"nothing changes: {problem}", flush=True)

    async with Client(sys.argv[1:] or ["127.0.0.1:2379"], lazy=True) as client:
        overlay = client.config_source("billing", optional=True)  # the program also starts without it
        # With report, `gocore-etcd config status billing` shows whether this program has applied a change.
        settings = config.Manager("billing", Settings(), overlays=[overlay], report=True)
        settings.on_change(on_change)
        settings.on_error(on_error)
        await settings.start_watch()
        print(f"started with {settings.get()}", flush=True)
        await is_over.wait()
        settings.stop_watch()


if __name__ == "__main__":
    asyncio.run(main())
