"""Warns of a uWSGI that stops Python's threads between requests, the default before its version 2.0.27."""

from __future__ import annotations

import sys
from typing import Final

from gocore_etcd._internal.process.log import SingleWarning

_WARNING: Final = SingleWarning()


def warn_if_disabled(what: str) -> None:
    """Warn once. ``what`` names work that must go on between requests; calls and handlers within a request do work."""
    # Not `uwsgi.opt`: many options enable threads, and so does the default of newer versions.
    uwsgi = sys.modules.get("uwsgi")
    if uwsgi is None or getattr(uwsgi, "has_threads", None) != 0:
        return
    # A loop such as gevent's, and a script (of a mule, or without a socket), wait in Python, which lets threads run.
    if getattr(uwsgi, "loop", None) is None and getattr(uwsgi, "sockets", None) and not uwsgi.mule_id():
        _WARNING.emit("uWSGI stops Python's threads between requests, and with them %s: set `enable-threads`", what)
