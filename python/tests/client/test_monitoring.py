"""Metrics with constant labels, their collector, and the settings of a client that name files."""

import pytest
from prometheus_client import CollectorRegistry, generate_latest

from gocore_etcd import Client, InvalidArgumentError, UnauthenticatedError, aio
from gocore_etcd.prometheus import Collector


def test_a_collector_has_each_metric_once_with_the_series_of_all_clients(endpoint: str, prefix: str) -> None:
    with (
        Client(endpoint, prefix=prefix, metric_labels={"cluster": 'a"\n'}) as one,
        Client(endpoint, prefix=prefix, metric_labels={"cluster": "b"}) as other,
        other.lock("jobs"),
    ):
        registry = CollectorRegistry(auto_describe=True)
        registry.register(Collector(one, other, aio.Client(endpoint)))
        value = registry.get_sample_value
        assert [value("gocore_etcd_held", {"cluster": each, "kind": "lock"}) for each in ('a"\n', "b")] == [0, 1]
        assert value("gocore_etcd_losses_total", {"cluster": "b", "kind": "lock", "reason": "expired"}) == 0
        acquired = {"cluster": "b", "operation": "lock.acquire", "result": "ok"}
        assert value("gocore_etcd_request_duration_seconds_count", acquired) == 1
        assert generate_latest(registry).count(b"# TYPE gocore_etcd_losses_total counter\n") == 1
        with pytest.raises(InvalidArgumentError, match="different metric_labels"):
            Collector(one, one)


def test_invalid_labels_and_passwords_are_refused_by_name(endpoint: str, client: Client) -> None:
    with pytest.raises(InvalidArgumentError, match='metric_labels: "kind" is a label'):
        Client(endpoint, metric_labels={"kind": "a"})
    with pytest.raises(InvalidArgumentError, match="password_file: cannot be read") as caught:
        Client(endpoint, username="app", password_file="hush")
    assert "hush" not in str(caught.value)
    with pytest.raises(InvalidArgumentError, match="password_file: given without a username"):
        Client(endpoint, password_file="hush")
    with pytest.raises(InvalidArgumentError, match="password_file: given together with a password"):
        Client(endpoint, username="app", password="hush", password_file="hush")
    with pytest.raises(UnauthenticatedError, match="without a username"):
        client.set_password("hush")


def test_a_tilde_is_the_home_directory(endpoint: str, prefix: str, tmp_path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    with Client(endpoint, prefix=prefix, cache_dir="~/cache") as client:
        client.config_source("app").save({"port": 80})
    assert len(list((tmp_path / "cache").iterdir())) == 1
