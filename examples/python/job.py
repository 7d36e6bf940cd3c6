"""An hourly job for a program that runs on many hosts. At most three jobs of any kind export at the same time.

``python job.py [ENDPOINT]...`` (default: 127.0.0.1:2379). Run it again: within the same hour, it does nothing.
"""

import sys

from gocore_etcd import Client


def main() -> None:
    """Export, unless another host has started this hour's export."""
    with Client(sys.argv[1:] or ["127.0.0.1:2379"]) as client:
        run = client.once("export-python", every=3600)
        if run is None:
            print("this hour's export was started before")
            return
        # The end of the block records whether the run has succeeded.
        with run, client.lock("exports", ttl=10, limit=3):
            # The contenders are the holders and the waiters of the lock.
            print(f"exporting as one of {sum(each.holds for each in client.contenders('exports'))}")
            run.put(client.key("exports", "last"), b"done")  # refused by etcd if the run has lost its lock
        print("finished")


if __name__ == "__main__":
    main()
