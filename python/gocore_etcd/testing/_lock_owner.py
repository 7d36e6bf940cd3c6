"""Finds the owner of a lock or election in etcd."""

from __future__ import annotations

import base64
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable


def to_base64(data: bytes) -> str:
    """Encode a key for etcd's JSON gateway."""
    return base64.b64encode(data).decode()


def lease_of_owner(request: Callable[..., Any], key: bytes, token: int | None) -> int | None:
    """Return the lease of the owner with this fencing token, or else of the first in the queue below ``key``.

    ``request(path, **fields)`` sends a request to etcd's JSON gateway.
    """
    queue = {"key": to_base64(key + b"/"), "range_end": to_base64(key + b"0")}
    queue |= {"sort_target": "CREATE", "sort_order": "ASCEND"}
    if token is not None:
        queue |= {"min_create_revision": str(token), "max_create_revision": str(token)}
    for found in request("/v3/kv/range", **queue).get("kvs", []):
        # Entries with a further slash belong to another lock, whose name begins with this one's.
        if "lease" in found and b"/" not in base64.b64decode(found["key"])[len(key) + 1 :]:
            return int(found["lease"])
    return None
