"""The first program of docs/elections.md outlasts an outage that begins at its first write."""

from pathlib import Path

import pytest

from gocore_etcd import Client, Leadership
from gocore_etcd.testing import Etcd

PAGE = Path(__file__).parents[3] / "docs" / "elections.md"


@pytest.mark.parametrize(("begin", "end"), [(Etcd.stop, Etcd.start), (Etcd.freeze, Etcd.resume)])
def test_it_writes_its_report_after_an_outage(monkeypatch, begin, end):
    def put_in_an_outage(leadership, *arguments):
        monkeypatch.undo()
        begin(etcd)
        try:
            leadership.put(*arguments, timeout=1)
        finally:
            end(etcd)
        pytest.fail("etcd is unavailable")

    program = PAGE.read_text(encoding="utf-8").split("```python\n")[1].split("```")[0]
    monkeypatch.setattr(Leadership, "put", put_in_an_outage)
    with Etcd() as etcd:
        exec(program.replace("127.0.0.1:2379", etcd.endpoint), {})  # noqa: S102
        with Client(etcd.endpoint) as client:
            assert [kv.value for kv in client.kv.list(client.below("reports")).kvs] == [b"done"] * 3
