"""Time the reading and the changing of a settings file, beside tomllib, json and tomlkit.

Any Python with this package and tomlkit can run it: ``python files.py [SECONDS]``, with the time for each row.
"""

from __future__ import annotations

import itertools
import json
import statistics
import sys
import tempfile
import tomllib
from pathlib import Path
from typing import TYPE_CHECKING, Any

import tomlkit
from protocol import time_per_call

from gocore_etcd import FileSource, config

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    Call = Callable[[], object]

SIZES = (20, 1_000, 10_000)
ROUNDS = 5
MAX_RATIO = 0.5
"""The target for ours ÷ the other side, for TOML."""


def settings(size: int) -> dict[str, Any]:
    """Return a section of four values for each tenant."""
    tenant = {"port": 1, "tls": True}
    return {"tenants": {f"tenant{n}": {"host": f"h{n}.test", "max_conns": n, **tenant} for n in range(size // 4)}}


def read(file: Path) -> Call:
    """Read the file into a dict. The source is new each time, because one does not parse an unchanged file again."""
    return lambda: FileSource(file).load().nested()


def set_value(file: Path) -> Call:
    """Change one value. That includes validating the result and replacing the file atomically."""
    manager = config.Manager("bench", {}, path=file)
    manager.read()
    ports = itertools.count(2)
    return lambda: manager.set("tenants.tenant1.port", next(ports))


def set_by_hand(file: Path, parse: Callable[[str], Any], dump: Callable[[Any], str]) -> Call:
    """Change the same value with another package, and overwrite the file."""
    ports = itertools.count(2)

    def change() -> None:
        document = parse(file.read_text())
        document["tenants"]["tenant1"]["port"] = next(ports)
        file.write_text(dump(document))

    return change


def comparisons(folder: Path, size: int) -> Iterator[tuple[str, Call, str, Call]]:
    """Yield the name of each row, our call, and the name and the call of the other side."""
    files = [folder / name for name in ("ours.toml", "other.toml", "ours.json", "other.json")]
    for file in files:
        file.unlink(missing_ok=True)
        FileSource(file).save(settings(size))
    our_toml, other_toml, our_json, other_json = files
    yield "read TOML", read(our_toml), "tomllib", lambda: tomllib.loads(other_toml.read_text())
    yield "set in TOML", set_value(our_toml), "tomlkit", set_by_hand(other_toml, tomlkit.parse, tomlkit.dumps)
    yield "read JSON", read(our_json), "json", lambda: json.loads(other_json.read_text())
    by_hand = set_by_hand(other_json, json.loads, lambda document: json.dumps(document, indent=2))
    yield "set in JSON", set_value(our_json), "json", by_hand


def main() -> None:
    """Print the median processor time of each side, which are measured in turns."""
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 2
    turn_ms = int(seconds * 1000 / ROUNDS / 2)
    print("| operation | values | ours, ms | other | ms | ratio | target |\n|---|--:|--:|---|--:|--:|---|")
    with tempfile.TemporaryDirectory() as folder:
        for size in SIZES:
            for name, our_call, other_name, other_call in comparisons(Path(folder), size):
                rounds = [[time_per_call(call, turn_ms) for call in (our_call, other_call)] for _ in range(ROUNDS)]
                ours, other = (statistics.median(times) / 1e6 for times in zip(*rounds, strict=True))
                verdict = "met" if ours / other <= MAX_RATIO else "missed"
                target = f"{MAX_RATIO}, {verdict}" if "TOML" in name else ""
                print(
                    f"| {name} | {size:,} | {ours:.3f} | {other_name} | {other:.3f} | {ours / other:.2f} | {target} |"
                )


main()
