"""Feature flags that are kept up to date by a watch.

``python watch.py [ENDPOINT]...`` (default: 127.0.0.1:2379). Then put and delete keys below ``/go-core/flags/``, stop
etcd, start it again, compact it. The program exits when the flag ``end`` is put.
"""

import sys

from gocore_etcd import Change, Changes, Client, Connected, Delete, Put, Snapshot


def main() -> None:
    """Keep a copy of the flags, and print their changes."""
    with Client(sys.argv[1:] or ["127.0.0.1:2379"]) as client:
        end_key = client.key("flags", "end").encode()
        flags: dict[bytes, bytes] = {}
        with client.kv.watch(client.below("flags")) as watch:
            for update in watch:
                match update:
                    case Snapshot(kvs=kvs):
                        # All flags. This comes first, and again if changes were missed. It replaces the old content.
                        flags = {kv.key: kv.value for kv in kvs}
                        print(f"flags: {len(flags)}", flush=True)
                    case Changes(changes=changes):
                        for change in changes:
                            apply(flags, change)
                    case Connected(connected):
                        print("up to date" if connected else "etcd is unavailable: changes will come later", flush=True)
                if end_key in flags:
                    break


def apply(flags: dict[bytes, bytes], change: Change) -> None:
    """Apply a change to the copy of the flags."""
    match change:
        case Put(kv):
            print(f"{kv.key.decode()} = {kv.value.decode()}", flush=True)
            flags[kv.key] = kv.value
        case Delete(key):
            print(f"{key.decode()} is gone", flush=True)
            flags.pop(key, None)


if __name__ == "__main__":
    main()
