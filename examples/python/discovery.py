"""A client that finds the instances of a service.

``python discovery.py [ENDPOINT]...`` (default: 127.0.0.1:2379). Start and stop instances with ``registry.py``. The
program exits when the last instance is gone, or at SIGTERM.
A real program goes on: the list can be briefly empty after an outage.
"""

import signal
import sys

from gocore_etcd import Client, ServiceEventType


def main() -> None:
    """Find an instance, then follow all changes."""
    # Raising SystemExit ends any wait and leaves every block properly.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with Client(sys.argv[1:] or ["127.0.0.1:2379"]) as client, client.service_view("billing") as view:
        # A local list that is kept up to date. Reading it sends no request.
        print("waiting for an instance", flush=True)
        view.wait_synced(min_instances=1)
        if instance := view.pick():
            print(f"a request would go to {instance.address}", flush=True)

        # The changes, one by one. The current instances come first.
        instances = 0
        with client.watch_service("billing") as events:
            for event in events:
                print(f"{event.type.capitalize()} {event.info.id} at {event.info.address}", flush=True)
                match event.type:
                    case ServiceEventType.ADDED:
                        instances += 1
                    case ServiceEventType.REMOVED:
                        instances -= 1
                if instances == 0:
                    break


if __name__ == "__main__":
    main()
