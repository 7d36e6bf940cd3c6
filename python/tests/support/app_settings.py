"""The settings of an application, for the tests of the configuration manager."""

import dataclasses
import enum
import queue

from gocore_etcd import FileSource


class Level(enum.Enum):
    DEBUG = "debug"
    INFO = "info"


@dataclasses.dataclass
class Server:
    port: int = 8080
    hosts: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Settings:
    server: Server = dataclasses.field(default_factory=Server)
    level: Level = Level.DEBUG
    max_size: int | None = None
    ratio: float = 1.0


class ConfigDir:
    """A directory with the file of a configuration."""

    def __init__(self, directory):
        self.path = directory
        self.file = directory / "app.yaml"

    def optional_file(self):
        return FileSource(self.path, "app", optional=True)

    def write(self, text):
        # Replace the file atomically, as editors do.
        new = self.path / "new"
        new.write_text(text)
        new.replace(self.file)


def reject_port_zero(settings):
    if settings.server.port == 0:
        raise ValueError("server.port: must not be 0")


def record_calls(subscribe):
    """Subscribe, and return a function that waits for the arguments of the handler's next call."""
    received = queue.SimpleQueue()
    subscribe(lambda *event: received.put(event))
    return lambda: received.get(timeout=60)
