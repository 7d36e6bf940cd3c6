"""The merge of layers is frozen: a change would give a running program other settings after an upgrade."""

import json

import pytest

from support import merges


@pytest.mark.parametrize("form", merges.FORMS)
def test_each_pair_of_layers_has_its_recorded_result(client, tmp_path, form):
    rows = [json.loads(line) for line in merges.RECORDED.read_text().splitlines()]
    assert len(rows) == merges.PAIRS
    results = [(pair, recorded, merges.read(client, tmp_path, pair)) for *pair, recorded in rows if pair[1] == form]
    assert results
    assert [f"{pair}: was {recorded}, is {now}" for pair, recorded, now in results if now != recorded] == []
