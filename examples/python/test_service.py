"""Tests service.py with a private etcd: ``pytest test_service.py``. It needs pytest and httpx.

The fixtures ``etcd`` and ``aio_etcd_client`` come with gocore_etcd. See docs/testing.md.
"""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import httpx
import pytest
from service import app, lifespan

from gocore_etcd import aio
from gocore_etcd.testing import Etcd

pytestmark = pytest.mark.anyio  # anyio comes with FastAPI, and runs the async tests


@pytest.fixture
def anyio_backend() -> str:
    """Run the tests with asyncio only."""
    return "asyncio"


@pytest.fixture
async def http(etcd: Etcd, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> AsyncIterator[httpx.AsyncClient]:
    """Run the service, and return a client for its pages."""
    monkeypatch.setenv("ETCDCTL_ENDPOINTS", etcd.endpoint)
    monkeypatch.setenv("ADDRESS", "127.0.0.1:8000")
    monkeypatch.chdir(tmp_path)  # for the cache
    async with lifespan(app), httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://test") as http:
        yield http


async def test_a_setting_applies_and_outlasts_etcd(
    http: httpx.AsyncClient, etcd: Etcd, aio_etcd_client: aio.Client
) -> None:
    """A change in etcd reaches the pages without a restart."""
    changed = asyncio.Event()
    app.state.settings.on_change(lambda _old, _new: changed.set())
    await aio_etcd_client.config_source("billing").save({"currency": "USD"})
    await asyncio.wait_for(changed.wait(), timeout=60)
    await asyncio.to_thread(etcd.stop)
    assert (await http.get("/price?amount=5")).json() == "5 USD"


@pytest.mark.usefixtures("http")
async def test_the_work_starts_again_after_a_lost_leadership(etcd: Etcd, aio_etcd_client: aio.Client) -> None:
    """The service campaigns again by itself."""
    key = aio_etcd_client.key("invoices", "sent-by")
    await aio_etcd_client.kv.wait_for(key, timeout=60)
    await aio_etcd_client.kv.delete(key)
    await asyncio.to_thread(etcd.expire, aio_etcd_client.key("elections", "invoices"))
    await aio_etcd_client.kv.wait_for(key, timeout=60)
