"""The commands for service registration and discovery of the Python agents (test programs, see ``agent.py``)."""

from gocore_etcd import Descriptor
from output import boottime_ns, emit


def format_metadata(info):
    return "".join(f"?{key}={value}" for key, value in sorted(info.metadata.items()))


def emit_service_event(event):
    info = event.info
    shown = {"id": info.id, "address": info.address, "metadata": format_metadata(info)}
    emit("service", type=event.type, **shown, revision=event.revision, at_ns=boottime_ns())


class Services:
    """The commands. Each yields what a client call returns, and receives the result; the asyncio agent awaits it."""

    registration = None
    watching = None

    def do_register(self, name="", id="", address="", ttl_ms=0, metadata=()):  # noqa: A002
        instance = Descriptor(name=name, id=id, address=address, metadata=dict(metadata))
        registration = yield self.client.register(instance, ttl=ttl_ms / 1000)
        emit("registered", key=registration.key, lease=registration.lease_id, at_ns=boottime_ns())
        registration.on_state(lambda state: emit("registration", state=state.name.lower(), at_ns=boottime_ns()))
        self.registration = registration

    def do_update(self, address=""):
        yield self.registration.update(address=address)
        emit("updated", at_ns=boottime_ns())

    def do_deregister(self):
        yield self.registration.deregister()
        emit("deregistered", at_ns=boottime_ns())

    def do_discover(self, name=""):
        found = yield self.client.discover(name)
        instances = " ".join(f"{it.id}={it.address}{format_metadata(it)}" for it in found)
        emit("instances", instances=instances, revision=found.revision)

    def do_pick(self, name=""):
        view = self.client.service_view(name)
        yield view.wait_synced(min_instances=1, timeout=None)
        instance = view.pick()
        emit("picked", id=instance.id, address=instance.address, at_ns=boottime_ns())

    def do_watch_service(self, name=""):
        self.watching = self.client.watch_service(name, emit_service_event)
