"""The paths in the errors of settings. They start at the program's class, and show no key that may be a secret."""

from __future__ import annotations

import re
from typing import Any

from gocore_etcd._internal.config.convert.declared import reachable_fields
from gocore_etcd._internal.config.convert.raw_value import normalize_name
from gocore_etcd._native import config_is_secret


class PathError(ValueError):
    """The value at a path is refused."""

    def __init__(self, path: str, why: str) -> None:
        super().__init__(why)
        # Not among the arguments, which `repr` shows.
        self._path = path

    def __reduce__(self) -> tuple[Any, ...]:
        return ValueError, (str(self),)

    def __str__(self) -> str:
        return f"{shown_path(self, self._path)}: {self.args[0]}"


def set_model_path(error: ValueError, path: str) -> None:
    """Note where the model is that has raised an error. The locations in pydantic's errors cannot be changed."""
    vars(error)["model_path"] = path


def set_settings_class(error: ValueError, cls: Any) -> None:
    """Note the class whose fields may be named in the paths of an error."""
    vars(error)["field_names"] = {normalize_name(name) for field in reachable_fields(cls) for name in field.names}


def shown_path(error: BaseException, path: str) -> str:
    """Return a path of an error as it may be printed."""
    return without_secret_keys(join_path(getattr(error, "model_path", ""), path), getattr(error, "field_names", set()))


def without_secret_keys(path: str, field_names: set[str]) -> str:
    """End a path below the name of a secret, before the first name that is no field: the keys of a dict are data."""
    is_secret = False
    for step in re.finditer(r"(?:^|\.)([^.\[]*)", path):
        if is_secret and normalize_name(step[1]) not in field_names:
            return path[: step.start()]
        is_secret |= config_is_secret(step[1], "")
    return path


def join_path(path: str, name: str) -> str:
    return f"{path}.{name}" if path and name else path or name
