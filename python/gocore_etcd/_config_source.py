"""The changes and versions of a configuration, for the blocking API and asyncio."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING

from ._native import Document

if not TYPE_CHECKING:
    from ._internal.frozen import dataclass
else:
    from dataclasses import dataclass

if TYPE_CHECKING:
    from ._native import _VersionFields


@dataclass(frozen=True, slots=True)
class ConfigChange:
    """A configuration after a change, and what has changed."""

    document: Document | None
    """The whole document; None if nothing is stored."""
    revision: int
    """The revision of the store after the change; 0 for a file, which has no revisions."""
    changed: tuple[str, ...]
    """The lower-case dotted paths of all values that were added, changed or removed, sorted.

    For the first document, the paths of all its values. Empty if a document was saved again without a change.
    """


def convert_change(change: tuple[Document | None, int, list[str]]) -> ConfigChange:
    """Convert the native change."""
    document, revision, changed = change
    return ConfigChange(document, revision, tuple(changed))


@dataclass(frozen=True, slots=True)
class ConfigVersion:
    """One recorded version of a configuration."""

    version: int
    """Counts from 1."""
    revision: int
    """The revision of the save. If ``by_others`` is true, that of the newest value."""
    time: datetime
    """When it was recorded, in UTC, by the clock of the recording host."""
    user: str
    """The etcd user, or the login name if there was none. Empty if ``by_others`` is true."""
    host: str
    """The host name. Empty if ``by_others`` is true."""
    action: str
    """The operation, such as ``save`` or ``rollback to version 3``; ``damaged`` if the entry is unreadable."""
    message: str
    """The message of the save; may be empty."""
    by_others: bool
    """Whether programs that record no history wrote this state, with one or several changes."""
    size: int
    """The size of this version's stored content in bytes; 0 for a deletion."""


def convert_versions(versions: list[_VersionFields]) -> list[ConfigVersion]:
    """Convert the native versions."""
    return [
        ConfigVersion(version, revision, datetime.fromtimestamp(time, UTC), user, host, action, text, by_others, size)
        for version, revision, time, user, host, action, text, by_others, size in versions
    ]
