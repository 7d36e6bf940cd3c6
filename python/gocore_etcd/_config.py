"""The TLS settings of a client."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, TypeAlias

if not TYPE_CHECKING:
    from ._internal.frozen import dataclass, field
else:
    from dataclasses import dataclass, field

Pem: TypeAlias = bytes | str | os.PathLike[str]
"""A PEM document as bytes or str, or the path of a file that contains it. The file is read for each new connection."""


@dataclass(frozen=True, kw_only=True, slots=True)
class TlsConfig:
    """The TLS settings of a client.

    ``ca``: the certificates of the authorities to trust. By default these are the system's, or those that the
    environment variables ``SSL_CERT_FILE`` and ``SSL_CERT_DIR`` name. ``cert`` and ``key``: the client certificate,
    followed by its intermediate certificates, and its private key. ``server_name``: the name that the server's
    certificate must be valid for; by default the host of the endpoint. The PEM data is never printed.

    The server's certificate is always verified. Files are read again for each new connection, so a renewed certificate
    needs no restart. See "TLS" in ``docs/connecting.md``.
    """

    # A PEM document may contain the private key, so ``repr`` shows none.
    ca: Pem | None = field(default=None, repr=False)
    cert: Pem | None = field(default=None, repr=False)
    key: Pem | None = field(default=None, repr=False)
    server_name: str | None = None
