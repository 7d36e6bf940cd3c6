"""The API of python-etcd3, for programs that were written for it. It needs neither grpcio nor protobuf.

    from gocore_etcd import etcd3

    etcd = etcd3.client(host="127.0.0.1", port=2379)
    etcd.put("/greeting", "hello")
    value, metadata = etcd.get("/greeting")

The wheel ``etcd3`` of a release provides this package and its modules as ``etcd3``.

The page "Programs for python-etcd3" of the manual has the main differences from python-etcd3. These are the others:

- A client with ``timeout=0`` waits 8 s. In python-etcd3, its calls fail.
- A password is accepted while authentication is off. The code for a wrong password is ``UNAUTHENTICATED``, not
  ``INVALID_ARGUMENT``.
- If no endpoint is reachable for the login or for ``members``, the error is both a ``grpc.RpcError`` and one of
  ``etcd3.exceptions``.
- Revoking a lease that has ended has no effect. In python-etcd3, it is an error.
- A transaction or watch with a range that ends before it starts is an error. In python-etcd3, it finds no keys.
- When the client is closed, its watches end without an error.
- A watch that falls behind gets one revision in each response, except while it catches up from a ``start_revision``.
- Behind etcd's gRPC proxy, a watch of a single permitted key may skip changes as in python-etcd3, but warns of that.

A client of one host lists the members at its first watch, and fails over only to those that answer with the listed
ids. ``status``, ``hash`` and ``defragment`` stay with the given host. A client of several endpoints sends these calls
to one that works.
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
