"""When a lazy client answers from its cache, and what a save may replace afterwards."""

from pathlib import Path

import pytest

from gocore_etcd import Client, ConflictError, config
from support.helpers import Proxy


def test_the_cache_answers_before_a_short_timeout_and_its_document_replaces_no_newer_one(
    endpoint: str, prefix: str, client: Client, tmp_path: Path
) -> None:
    proxy = Proxy(endpoint)
    with Client(proxy.endpoint, prefix=prefix, cache_dir=tmp_path) as earlier:
        earlier.config_source("app").save({"port": 80})
    client.config_source("app").save({"port": 81})

    proxy.pause()
    with Client(proxy.endpoint, prefix=prefix, cache_dir=tmp_path, lazy=True, request_timeout=600) as program:
        source = program.config_source("app")
        assert config.Manager("app", {"port": 1}, source=source).read(timeout=2) == {"port": 80}
        assert source.load(timeout=0.2)["port"] == 80
        proxy.resume()
        with pytest.raises(ConflictError, match="came from the cache"):
            source.save({"port": 82})
        assert source.load()["port"] == 81
        source.save({"port": 82})
