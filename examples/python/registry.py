"""A server that registers itself, so that clients can find it.

``python registry.py [ENDPOINT]...`` (default: 127.0.0.1:2379). It serves until SIGTERM, which is how containers are
stopped, or Ctrl-C. Delete its key or revoke its lease in the meantime, and it registers itself again.
"""

import signal
import sys
from queue import Empty, SimpleQueue

from gocore_etcd import Client, DeadlineExceededError, Descriptor, RegistrationState


def main() -> None:
    """Register, serve until a signal arrives, and close the client, which also deregisters."""
    # A signal handler may put into a SimpleQueue. Setting an Event there could deadlock.
    states: SimpleQueue[RegistrationState | None] = SimpleQueue()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: states.put(None))

    instance = Descriptor("billing", "billing-1", "10.0.0.5:8080", {"version": "1.4.2"})
    with Client(sys.argv[1:] or ["127.0.0.1:2379"]) as client:
        registration = client.register(instance, ttl=15)
        print(f"registered as {registration.key}", flush=True)
        registration.on_state(states.put)
        while (state := next_state(states)) is not None:
            match state:
                case RegistrationState.REGISTERED:
                    print("others can find it", flush=True)
                case RegistrationState.CONFLICT:
                    print("another process has registered the same id", flush=True)
                    break
                case _:
                    print(f"not for now: {state}", flush=True)
        # With the timeout, the program exits in time even if etcd is down: containers are killed 10 s after SIGTERM.
        try:
            client.close(timeout=4)
            print("deregistered")
        except DeadlineExceededError as error:
            print(error, file=sys.stderr)  # other clients see the instance until its TTL expires


def next_state(states: SimpleQueue[RegistrationState | None]) -> RegistrationState | None:
    """Wait for the next entry, a second at a time: Python may overlook a signal that arrives just before it waits."""
    while True:
        try:
            return states.get(timeout=1)
        except Empty:
            pass


if __name__ == "__main__":
    main()
