"""A report that only the leader writes, and an observer that shows who leads.

``python election.py [ENDPOINT]...`` (default: 127.0.0.1:2379). Run it in two terminals: the second waits until the
first is done. Kill the first with SIGKILL, and the second leads once the TTL has passed. Both show who leads.
"""

import os
import sys

from gocore_etcd import AGAIN, Again, Client, Leader, Leadership


def main() -> None:
    """Observe the election, and write the report as leader."""
    with Client(sys.argv[1:] or ["127.0.0.1:2379"]) as client:

        @client.run_as_leader("reporter", f"process {os.getpid()}", ttl=10)
        def write(leadership: Leadership) -> int | Again:
            """Work for a second, but stop if the leadership is lost, because the next leader may start at any moment.

            etcd refuses the write if another client leads by the time it arrives. Then the work starts again.
            """
            print_line(f"leading with fencing token {leadership.token}")
            if leadership.wait_lost(timeout=1):
                return AGAIN
            return leadership.put(client.key("reports", "last"), b"all is well")

        with client.observe("reporter", show):
            revision = write()
        print_line(f"the report was written at revision {revision}")
        print_line("resigned")


def show(leader: Leader | None) -> None:
    """Print who leads. Called on a thread of the library."""
    print_line(f"{leader.identity} leads with token {leader.token}" if leader else "nobody leads")


def print_line(line: str) -> None:
    """Print a line with a single write, because another thread may print at the same time."""
    print(f"{line}\n", end="", flush=True)


if __name__ == "__main__":
    main()
