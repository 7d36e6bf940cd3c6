"""The commands for configurations of the Python agents (test programs, see ``agent.py``)."""

import os
import signal
from dataclasses import dataclass

from gocore_etcd import config
from output import boottime_ns, emit


@dataclass
class Settings:
    """The settings that the agents use."""

    greeting: str = "hello"
    port: int = 80

    def __str__(self):
        return f"greeting {self.greeting}, port {self.port}"


def validate(settings, refused_port):
    if not 0 < settings.port < 65536 or settings.port == refused_port:
        raise ValueError("port: must be from 1 to 65535")


def on_change(old, new, fatal_port=0, fatal_delay=0):
    if new.port == fatal_port:
        if not fatal_delay:
            os._exit(3)
        signal.alarm(fatal_delay)
    emit("changed", old=str(old), new=str(new), at_ns=boottime_ns())


class Configuration:
    """The commands. They yield their calls, as in ``agent.py``."""

    settings = None
    config_module = config  # The module with ``Manager``. ``agent_async.py`` sets its own.

    def do_configure(self, name="", path="", report=0, refused_port=0, **fatal):
        overlay = self.client.config_source(name)
        settings = self.config_module.Manager(
            name,
            defaults=Settings(),
            path=path,
            overlays=[overlay],
            validate=lambda settings: validate(settings, refused_port),
            report=bool(report),
        )
        settings.on_change(lambda old, new: on_change(old, new, **fatal))
        settings.on_error(lambda error: emit("refused", message=str(error), at_ns=boottime_ns()))
        yield settings.start_watch()
        emit("configured", settings=str(settings.get()), at_ns=boottime_ns())
        self.settings = settings

    def do_save_config(self, name="", **values):
        revision = yield self.client.config_source(name).save(values)
        emit("saved", revision=revision, at_ns=boottime_ns())
