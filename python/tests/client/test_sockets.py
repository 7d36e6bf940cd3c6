"""A client's connections end with its ``close``, so that a later fork cannot keep them open."""


def test_no_socket_is_open_when_close_has_returned(script):
    code, out, err = script.run(
        """
        import asyncio, socket
        from gocore_etcd import Client, aio

        def is_tcp(descriptor):
            try:
                borrowed = socket.socket(fileno=descriptor)
            except OSError:
                return False
            borrowed.detach()
            return borrowed.family == socket.AF_INET

        def tcp_sockets():
            return sum(map(is_tcp, range(3, 100)))

        async def with_asyncio():
            async with aio.Client(ENDPOINT, prefix=PREFIX) as client, client.lock("k"):
                assert tcp_sockets() > 0
            return tcp_sockets()

        left = 0
        for _ in range(10):
            with Client(ENDPOINT, prefix=PREFIX) as client, client.lock("k"):
                assert tcp_sockets() > 0
            left += tcp_sockets() + asyncio.run(with_asyncio())
        print(left)
        """
    )
    assert (code, out) == (0, "0\n"), err
