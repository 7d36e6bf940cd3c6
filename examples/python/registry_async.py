"""registry.py for asyncio: ``python registry_async.py [ENDPOINT]...``."""

import asyncio
import signal
import sys

from gocore_etcd import DeadlineExceededError, Descriptor, RegistrationState
from gocore_etcd.aio import Client


async def main() -> None:
    """Register, serve until a signal arrives, and close the client, which also deregisters."""
    states: asyncio.Queue[RegistrationState | None] = asyncio.Queue()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, states.put_nowait, None)

    instance = Descriptor("billing", "billing-1", "10.0.0.5:8080", {"version": "1.4.2"})
    async with Client(sys.argv[1:] or ["127.0.0.1:2379"]) as client:
        registration = await client.register(instance, ttl=15)
        print(f"registered as {registration.key}", flush=True)
        registration.on_state(states.put_nowait)
        while (state := await states.get()) is not None:
            match state:
                case RegistrationState.REGISTERED:
                    print("others can find it", flush=True)
                case RegistrationState.CONFLICT:
                    print("another process has registered the same id", flush=True)
                    break
                case _:
                    print(f"not for now: {state}", flush=True)
        try:
            await client.close(timeout=4)
            print("deregistered")
        except DeadlineExceededError as error:
            print(error, file=sys.stderr)  # other programs see the instance until its TTL expires


if __name__ == "__main__":
    asyncio.run(main())
