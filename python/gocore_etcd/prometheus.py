"""The metrics of clients for the package ``prometheus_client``, which must be installed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from prometheus_client import registry
from prometheus_client.parser import text_string_to_metric_families

from gocore_etcd._errors import WrongContextError, invalid
from gocore_etcd._internal.client.base import ClientBase

if TYPE_CHECKING:
    from collections.abc import Iterable

    from prometheus_client import Metric

__all__ = ["Collector"]


class Collector(registry.Collector):
    """Collects the metrics of blocking and asyncio clients, and keeps these clients alive. Sends no request.

    Register one collector for all clients of a program: ``REGISTRY.register(Collector(client))``. A client that has not
    been awaited yet, or that belongs to the parent of a forked process, has no metrics.

    Raises:
        InvalidArgumentError: two clients have the same ``metric_labels``, so their series would be the same.

    """

    def __init__(self, *clients: ClientBase) -> None:
        for client in clients:
            if not isinstance(client, ClientBase):
                raise TypeError(f"clients must be of the type Client, not {type(client).__name__}")
        # To Prometheus, a label with an empty value does not exist.
        labels = [client._settings.metric_labels.items() for client in clients]  # noqa: SLF001
        if len({frozenset(label for label in each if label[1]) for each in labels}) < len(clients):
            raise invalid("client.metrics", "clients", "must have different metric_labels")
        self._clients = clients

    def collect(self) -> Iterable[Metric]:
        """Return each metric once, with the series of all clients."""
        metrics: dict[str, Metric] = {}
        for client in self._clients:
            try:
                text = client.metrics()
            except WrongContextError:
                continue
            for metric in text_string_to_metric_families(text):
                if (known := metrics.setdefault(metric.name, metric)) is not metric:
                    known.samples.extend(metric.samples)
        return metrics.values()
