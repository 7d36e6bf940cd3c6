"""A job that must not run twice at the same time.

``python lock.py [ENDPOINT]...`` (default: 127.0.0.1:2379). Run it in two terminals: the second waits until the first is
done. Kill the first with SIGKILL, and the second continues once the TTL has passed.
"""

import sys

from gocore_etcd import Client, Lock


def main() -> None:
    """Acquire the lock, work, and release it."""
    with Client(sys.argv[1:] or ["127.0.0.1:2379"]) as client:
        print("waiting for the lock", flush=True)
        with client.lock("jobs/report", ttl=10) as lock:
            print(f"holding {lock.key} with fencing token {lock.token}", flush=True)
            revision = work(client, lock)
            print(f"the report was written at revision {revision}")
        # If the lock was lost, leaving the block has raised LostError.
        print("unlocked")


def work(client: Client, lock: Lock) -> int:
    """Work for a second, but stop if the lock is lost, because the next owner may start at any moment.

    etcd refuses the write if another client owns the lock by the time it arrives.
    """
    lock.wait_lost(timeout=1)
    return lock.put(client.key("reports", "last"), b"all is well")


if __name__ == "__main__":
    main()
