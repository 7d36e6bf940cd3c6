"""Two versions of a service with pydantic; see cli/tests/command_line/config/renaming.rs."""

import json
import sys
from datetime import timedelta

from pydantic import BaseModel

from gocore_etcd import Client, config


class Old(BaseModel):
    timeout_ms: int = 0

    @property
    def timeout(self):
        return timedelta(milliseconds=self.timeout_ms)


class New(BaseModel):
    timeout: timedelta = timedelta()


endpoint, prefix, version = sys.argv[1:]
with Client(endpoint, prefix=prefix) as client:
    source = client.config_source("billing")
    settings = config.Manager("billing", Old if version == "old" else New, source=source, report=True)
    settings.start_watch()
    for _ in sys.stdin:
        print(json.dumps({"event": "timeout", "seconds": settings.get().timeout.seconds}), flush=True)
