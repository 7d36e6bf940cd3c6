"""Calls in the console of a debugger, while the program stands at a breakpoint."""

import itertools
import json
import socket
import sys

import pytest

from support.helpers import Proxy

PROGRAM = """
import {imports}
print(debugpy.listen(("127.0.0.1", 0))[1], flush=True)
debugpy.wait_for_client()
from gocore_etcd import Client
with Client({endpoint!r}, prefix={prefix!r}) as client, client.kv.publish("/colour", "green"):
    debugpy.breakpoint()
    print("done")
"""


class Editor:
    """Speaks the Debug Adapter Protocol."""

    def __init__(self, connection):
        self._connection, self._messages, self._numbers = connection, connection.makefile("rb"), itertools.count(1)

    def send(self, command, until=None, **arguments):
        """Send a request. Return the body of its response, or of the event ``until``."""
        text = json.dumps({"seq": next(self._numbers), "type": "request", "command": command, "arguments": arguments})
        self._connection.sendall(f"Content-Length: {len(text)}\r\n\r\n{text}".encode())
        while True:
            length = int(self._messages.readline().split()[1])
            message = json.loads(self._messages.read(len("\r\n") + length))
            if (until or command) in {message.get("event"), message.get("command")}:
                return message.get("body")


@pytest.mark.parametrize(
    "imports", ["debugpy", "debugpy, gevent.monkey"], ids=["plain", "gevent is imported, but not used"]
)
def test_a_slow_call_in_the_console_of_debugpy_returns(script, endpoint, prefix, tmp_path, *, imports, require_package):
    require_package(imports)
    program = tmp_path / "program.py"
    # Slower than the wait in native code, so the answer needs the dispatcher's thread.
    program.write_text(PROGRAM.format(imports=imports, endpoint=Proxy(endpoint, 0.05).endpoint, prefix=prefix))
    with script.start(f"import runpy; runpy.run_path({str(program)!r})", "-Xfrozen_modules=off") as debugged:
        try:
            with socket.create_connection(("127.0.0.1", int(debugged.stdout.readline())), timeout=60) as connection:
                editor = Editor(connection)
                editor.send("initialize", adapterID="python")
                # Before Python 3.12, other threads stop in a library only without justMyCode.
                editor.send("attach", until="initialized", justMyCode=sys.version_info >= (3, 12))
                thread = editor.send("configurationDone", until="stopped")["threadId"]
                frame = editor.send("stackTrace", threadId=thread)["stackFrames"][0]["id"]
                for _ in range(3):
                    call = "client.kv.get('/colour').value"
                    assert (
                        editor.send("evaluate", expression=call, frameId=frame, context="repl")["result"] == "b'green'"
                    )
                editor.send("disconnect")
            assert debugged.stdout.readline() == "done\n"
        finally:
            debugged.kill()
