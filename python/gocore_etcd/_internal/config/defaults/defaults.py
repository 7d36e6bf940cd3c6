"""What is known about the defaults. It never changes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from gocore_etcd._internal.config.convert.declared import has_fields
from gocore_etcd._internal.config.convert.raw_value import KeyPath, unwrap_deep
from gocore_etcd._internal.config.convert.serialize import without_secrets_and_env
from gocore_etcd._internal.config.convert.typed import reader_of
from gocore_etcd._internal.config.defaults.lowest_layer_builder import build_lowest_layer
from gocore_etcd._native import Document

if TYPE_CHECKING:
    from collections.abc import Callable

    from gocore_etcd._internal.config.convert.serialize import Settings
    from gocore_etcd._internal.config.defaults.lowest_layer import LowestLayer

T = TypeVar("T", bound="Settings")


class Defaults(Generic[T]):
    """The defaults of a manager: a dict, a dataclass or a pydantic model, or the class of one."""

    cls: Any
    """The type that all settings must have. For a dict, it is ``Mapping``."""
    is_typed: bool
    """Whether the defaults are a dataclass or a pydantic model, not a dict."""
    read: Callable[[Any], Any]
    """Makes settings of raw values."""
    layer: LowestLayer | None
    """None for a dict."""
    settings: T
    """The defaults as settings. Unless ``is_complete``, their required values are missing or None."""
    document: Document
    public: Document
    """``document`` without secrets and env values."""
    private: dict[str, Any]
    """The secrets and env values, by their dotted paths."""
    is_complete: bool
    """Whether the defaults are valid settings. They are not if required values are missing."""
    classes_with_sources: Mapping[KeyPath, type]
    """The classes of pydantic-settings, by the path of their section."""

    def __init__(self, declared: Any, *, class_environment: bool, save_defaults: bool) -> None:
        cls: Any = declared if isinstance(declared, type) else type(declared)
        if isinstance(declared, type) and not has_fields(declared):
            raise TypeError(f"defaults: the class {declared.__name__} is neither a dataclass nor a pydantic model")
        self.is_typed = has_fields(cls)
        if self.is_typed:
            self.cls = cls
            self.read = reader_of(cls)
            layer = build_lowest_layer(declared, class_environment=class_environment, save_defaults=save_defaults)
            self.layer = layer
            self.settings = layer.settings
            self.document = layer.whole
            self.public = layer.public
            self.is_complete = layer.is_complete
            self.classes_with_sources = layer.classes_with_sources
        else:
            self.cls = Mapping
            self.read = unwrap_deep
            self.layer = None
            self.settings = declared
            self.document = Document(declared)
            self.public = Document(without_secrets_and_env(declared))
            self.is_complete = True
            self.classes_with_sources = {}
        public_paths = self.public.flat()
        self.private = {path: value for path, value in self.document.flat().items() if path not in public_paths}
