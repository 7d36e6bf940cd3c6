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
- ``members`` needs a quorum. In python-etcd3, it works without one.
- All fields of a response's header except ``revision`` are 0. For leases, ``revision`` is 0 too.
- A watch without permission ends with an error. In python-etcd3, it stays silent.
- ``progress_notify`` has no effect. In python-etcd3, it causes empty responses.
- When the client is closed, its watches end without an error.
- A watch that falls behind gets one revision in each response, except while it catches up from a ``start_revision``.
- Behind etcd's gRPC proxy, a watch of a single permitted key may skip changes as in python-etcd3, but warns of that.

A client with a single ``host`` can fail over once it has a watch. If the host fails, the watches continue at another
member, and other calls go there too until the host is back. A call still raises if it meets the failure before the
watches do. If no member can be reached for some seconds, the client logs a warning.

Such a client lists the members at its first watch, and fails over only to those that answer with the listed ids. So a
client of a single server or of a gRPC proxy stays with its host. ``status``, ``hash`` and ``defragment`` always go to
the given host. A client of several endpoints uses only those, and sends these three calls to one that works.

These features are missing, and using them raises an explanatory error:

- ``snapshot``. Use ``etcdctl snapshot save``.
- gRPC stubs, channels and request messages, and ``watcher``. Use :meth:`gocore_etcd.Client.raw_call`.
- ``endpoint_in_use``, and ``use``, ``fail``, ``is_failed`` and ``close`` of an ``Endpoint``. The client chooses and
  closes endpoints itself.
- A Unix socket as ``host``. Use an address with a port.
- Credentials of gRPC. Use ``get_secure_creds``.
- Most ``grpc_options``. ``Etcd3Client`` lists those that are accepted.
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
