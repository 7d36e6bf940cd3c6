"""The API of python-etcd3, for programs that were written for it. It needs neither grpcio nor protobuf.

    from gocore_etcd import etcd3

    etcd = etcd3.client(host="127.0.0.1", port=2379)
    etcd.put("/greeting", "hello")
    value, metadata = etcd.get("/greeting")

The wheel ``etcd3`` of a release provides this package and its modules as ``etcd3``.
"""

from . import etcdrpc, events, exceptions, leases, locks, members, transactions, utils, watch
from .client import Endpoint, Etcd3Client, MultiEndpointEtcd3Client, Transactions, client
from .exceptions import Etcd3Exception
from .leases import Lease
from .locks import Lock
from .members import Member

__version__ = "0.12.0"
"""The version of python-etcd3 whose API this is."""

__all__ = [
    "Endpoint",
    "Etcd3Client",
    "Etcd3Exception",
    "Lease",
    "Lock",
    "Member",
    "MultiEndpointEtcd3Client",
    "Transactions",
    "client",
    "etcdrpc",
    "events",
    "exceptions",
    "leases",
    "locks",
    "members",
    "transactions",
    "utils",
    "watch",
]
