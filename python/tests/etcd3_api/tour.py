"""A program for python-etcd3 that prints what its calls return or raise. It runs with the original and with ours.

Its argument is the port of an etcd that nothing has used yet, so the revisions are the same in both runs.
"""

import queue
import sys
import threading

import etcd3
import grpc

etcd = etcd3.client("127.0.0.1", int(sys.argv[1]), timeout=60)
t = etcd.transactions
KV = "key value create_revision mod_revision version lease"
FIELDS = {
    "KeyValue": KV,
    "KVMetadata": "key create_revision mod_revision version lease_id response_header",
    "ResponseHeader": "revision",
    "RangeResponse": "header kvs more count",
    "PutResponse": "header prev_kv",
    "DeleteRangeResponse": "header deleted prev_kvs",
    "TxnResponse": "succeeded responses",
    "LeaseKeepAliveResponse": "ID TTL",
    "LeaseTimeToLiveResponse": "ID grantedTTL keys",
    "Lease": "id ttl granted_ttl keys",
    "WatchResponse": "events",
    "PutEvent": f"{KV} prev_key prev_value prev_mod_revision",
    "DeleteEvent": f"{KV} prev_key prev_value prev_mod_revision",
    "Alarm": "alarm_type member_id",
    "Member": "name",
    "Status": "version leader raft_term",
}


def plain(value):
    kind = type(value).__name__
    if kind == "ResponseOp":
        which = value.WhichOneof("response")
        return which, plain(getattr(value, which))
    if kind in FIELDS:
        return kind, {name: plain(getattr(value, name)) for name in FIELDS[kind].split()}
    if isinstance(value, grpc.RpcError):
        return "RpcError", value.code()
    if isinstance(value, Exception):
        return kind, getattr(value, "compacted_revision", None)
    return value if isinstance(value, str | bytes | int | None) else [plain(each) for each in value]


def show(call, *args, **options):
    try:
        result = plain(call(*args, **options))
    except Exception as error:
        result = plain(error)
    print(call.__name__, result)


def keys():
    for key, value in [("/b", "1"), ("/a", b"3"), ("/c", "ü"), ("/b", "2"), (b"/\xff", ""), ("0", "outside")]:
        show(etcd.put, key, value, prev_kv=True)
    print([etcd.put(key, "2", prev_kv=True).HasField("prev_kv") for key in ("/b", "/d")])
    for key in ("/a", "/missing", ""):
        show(etcd.get, key)
        show(etcd.get_response, key, serializable=True)
    for target in ("key", "version", "create", "mod", "value", "colour"):
        for order in (None, "ascend", "descend", "random"):
            show(etcd.get_range, "/a", "/d", sort_order=order, sort_target=target)
    for first, end in [("/b", "\0"), ("/b", "/b"), ("/c", "/a")]:
        show(etcd.get_range_response, first, end)
    show(etcd.get_prefix, "/", keys_only=True)
    show(etcd.get_prefix, "/", range_end="x")
    show(etcd.get_prefix, "/", colour="red")
    show(etcd.get_all, sort_order="descend")
    show(etcd.put, "/n", 1)
    show(etcd.put, "/n", "v", lease=404)
    for _ in range(2):
        show(etcd.put_if_not_exists, "/new", "1")
        show(etcd.replace, "/new", "1", "2")
    for _ in range(2):
        show(etcd.delete, "/d")
        show(etcd.delete, "/new", prev_kv=True, return_response=True)
    show(etcd.delete_prefix, "/c")


def transactions():
    for compare in (t.value("/a"), t.version("/a"), t.create("/a"), t.mod("/a"), t.version("/a", "/c")):
        for operator in ("__eq__", "__ne__", "__lt__", "__gt__"):
            for operand in ("1", "3", "4"):
                show(etcd.transaction, [getattr(compare, operator)(operand)], [], [t.get("/a")])
    puts = [t.put("/t/1", "1"), t.put("/a", "4", prev_kv=True), t.put("/t/2", "2", prev_kv=True)]
    show(etcd.transaction, [], [*puts, t.get("/t/", "/t0"), t.get("/missing")], [])
    nested = t.txn([t.version("/a") == 0], [], [t.delete("/b"), t.get("/a")])
    show(etcd.transaction, [], [t.delete("/t/", "/t0", prev_kv=True), nested], [])
    show(etcd.transaction, [t.value("/a")], [], [])
    show(etcd.transaction, [], [t.put("/a", "1"), t.put("/a", "2")], [])


def leases():
    show(etcd.lease, 600, lease_id=7)
    show(etcd.lease, 600, lease_id=7)
    lease = etcd3.Lease(7, 600, etcd)
    show(etcd.put, "/leased", "v", lease)
    show(etcd.get, "/leased")
    for _ in range(2):
        show(lease.refresh)
        show(etcd.get_lease_info, 7)
        if lease.remaining_ttl != -1:
            show(lease.revoke)
    print(etcd.lease(0).ttl)


def watches():
    events, cancel = etcd.watch_prefix("/", start_revision=1, prev_kv=True)
    for event in events:
        print(plain(event), event._event.type)
        if event.key == b"/leased" and isinstance(event, etcd3.events.DeleteEvent):
            cancel()
    show(etcd.watch_once, "/b", start_revision=1)
    show(etcd.watch_prefix_once, "/quiet", 0.1)
    responses = queue.Queue()
    watch_id = etcd.add_watch_callback("/w", responses.put)
    revision = etcd.put("/w", "1").header.revision
    show(responses.get)
    show(etcd.cancel_watch, watch_id)
    for _ in range(2):
        show(etcd.compact, revision, physical=True)
    show(next, etcd.watch("/w", start_revision=1)[0])
    etcd.add_watch_callback("/w", responses.put, start_revision=1)
    show(responses.get)


def callbacks():
    """Changes that arrive during a callback keep their grouping and their order, also across watches."""
    seen, written = queue.Queue(), threading.Event()

    def callback(response):
        written.wait()
        seen.put((threading.get_ident(), response.header.revision, [event.key for event in response.events]))

    ids = [etcd.add_watch_prefix_callback(prefix, callback) for prefix in ("/x", "/y", "/z")]
    keys = [f"/{name}" for name in "xxyxzzyxyzzx"]
    for key in keys:
        etcd.put(key, "v")
    etcd.transaction([], [t.put("/y1", "v"), t.put("/y2", "v")], [])
    written.set()
    calls = [seen.get() for _ in range(len(keys) + 1)]
    print(len({thread for thread, *_ in calls}), [rest for _, *rest in calls])
    for watch_id in ids:
        etcd.cancel_watch(watch_id)
    responses, cancel = etcd.watch_response("/x")
    for value in "123":
        etcd.put("/x", value)
    for _ in range(3):
        show(next, responses)
    cancel()
    show(etcd.watch_once_response, "/x", start_revision=calls[0][1])


def hosts():
    port = int(sys.argv[1])
    for host in ("dns:///127.0.0.1", "dns:127.0.0.1", "ipv4:127.0.0.1", f"ipv4:127.0.0.1:{port},127.0.0.1"):
        show(etcd3.client(host, port, timeout=60).get, "/x")


def locks():
    lock, other = etcd.lock("k"), etcd.lock("k")
    print(lock.key, lock.name, lock.ttl, lock.lease, len(lock.uuid))
    for call in (lock.refresh, lock.release, lock.acquire, lock.is_acquired, other.is_acquired, other.release):
        show(call)
    show(other.acquire, timeout=0)
    print(etcd.get(lock.key)[0] == lock.uuid, lock.lease.keys, lock.refresh()[0].TTL, lock.release())


def maintenance():
    for call in (etcd.status, etcd.defragment, etcd.create_alarm, etcd.list_alarms):
        show(call)
    show(etcd.put, "/full", "v")
    show(etcd.list_alarms, alarm_type="fire")
    show(etcd.disarm_alarm)
    show(etcd.list_alarms)
    show(etcd.remove_member, 404)
    print(plain(etcd.members), type(etcd.hash()), etcd.status().db_size > 0, etcd.status().raft_index > 20)


for part in (keys, transactions, leases, watches, callbacks, hosts, locks, maintenance):
    part()
