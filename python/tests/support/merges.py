"""Generated pairs of layers, and what a program gets from each.

``python -m support.merges`` writes the pairs to ``RECORDED`` with the results of the installed version. The committed
file has those of 0.9.0. They are not all what their writers would mean, but programs depend on them.
"""

import json
import logging
import random
import tempfile
from dataclasses import asdict, dataclass, field
from pathlib import Path

from gocore_etcd import Client, FileSource, MalformedError, config
from gocore_etcd.testing import Etcd

RECORDED = Path(__file__).parents[1] / "config" / "merges.jsonl"
PAIRS = 2000

NAMES = [
    ["shop", "blog", "my-db", "my_db", "Mail"],
    ["shop", "shop.eu", "shop.eu.old", "shop.us", "shop.retry", "shop.eu.retry", "blog", "blog.internal"],
    # With a field's name in their middle.
    ["shop", "shop.eu", "shop.auth.internal", "shop.retry.eu", "shop.eu.tls.old", "shop.port.eu", "shop.hosts.eu"],
]

# How the higher layer has the port of `shop.eu`. Only the last two can contain the empty map that `unset` leaves.
FORMS = [
    "file",  # a name with a dot, and a map below it
    "file of paths",  # one key for the whole path
    "etcd, saved",  # with the exact names, as after `import`
    "etcd, paths",  # without them, as after `set` without quotes, or from Go
    "file, nested",  # a map for each part of the name
]


@dataclass
class Auth:
    user: str | None = None


@dataclass
class Retry:
    count: int | None = None


@dataclass
class Site:
    port: int | None = None
    auth: Auth | None = None
    hosts: list[str] | None = None
    # These take two kinds.
    retry: int | Retry | None = None
    tls: bool | dict[str, int] | None = None
    ports: list[int] | dict[str, int] | None = None


@dataclass
class Settings:
    levels: dict[str, str] = field(default_factory=dict)
    limits: dict[str, dict[str, int]] = field(default_factory=dict)
    sites: dict[str, Site] = field(default_factory=dict)


def read(client, folder, pair):
    """Store both layers, and return the section that a program gets."""
    program, form, section, lower, upper = pair
    (folder / "lower.yaml").write_text(json.dumps({} if program == "defaults" else {section: lower}))
    if form.startswith("file"):
        overlay = FileSource(folder, "upper")
        (folder / "upper.yaml").write_text(json.dumps({section: upper}))
    else:
        overlay = client.config_source("upper")
        client.kv.delete(client.below("config"))
        if form == "etcd, saved":
            overlay.save({section: upper})
        else:
            for path, value in upper.items():
                client.kv.put(client.key("config", "upper", f"{section}.{path}".lower()), json.dumps(value))
    defaults = {"typed": Settings, "untyped": {}, "defaults": {section: lower}}[program]
    try:
        seen = config.Manager("lower", defaults, path=folder, overlays=[overlay], save_defaults=False).read()
    except MalformedError:
        return "refused"
    if program == "typed":
        seen = asdict(seen, dict_factory=lambda fields: {key: value for key, value in fields if value is not None})
    return seen[section]


def _entry(dice, section, number):
    if section == "levels":
        return f"level{number}"
    values = {"read": number, "write": number}
    if section == "sites":
        values = {
            "port": number,
            "auth": {"user": f"u{number}"},
            "hosts": [f"h{number}"],
            "retry": dice.choice([number, {"count": number}]),
            "tls": dice.choice([False, {"version": number}, {"port": number}]),
            "ports": dice.choice([[number], {"80": number}]),
            "unknown": number,
        }
    return dict(dice.sample(list(values.items()), dice.choice([0, 1, 1, 1, 2, 2])))


def _merged(lower, upper):
    if not isinstance(lower, dict) or not isinstance(upper, dict):
        return upper
    return lower | {key: _merged(lower.get(key), value) for key, value in upper.items()}


def _paths(document, depth=9):
    """Return the same values, with the keys of up to ``depth`` further levels joined by dots."""
    flat = []
    for key, value in document.items():
        below = _paths(value, depth - 1) if depth and isinstance(value, dict) else []
        flat += [(f"{key}.{rest}", leaf) for rest, leaf in below] or [(key, value)]
    return flat


def _nested(document):
    result = {}
    for path, leaf in _paths(document):
        value = leaf
        for key in reversed(path.split(".")):
            value = {key: value}
        result = _merged(result, value)
    return result


def _pair(dice):
    """Return a pair of layers, or None if its form cannot express it."""
    (names,), form = dice.choices(NAMES, weights=[1, 2, 2]), dice.choice(FORMS)
    program = dice.choice(["typed", "typed", "untyped", "defaults"])
    section = dice.choice(["levels", "limits", "sites", "sites", "sites"])

    def layer(first_number):
        chosen = dice.sample(names, dice.randint(1, 2))
        return {name: _entry(dice, section, number) for number, name in enumerate(chosen, first_number)}

    lower, upper = layer(10), layer(20)
    if form in FORMS[-2:] and dice.random() < 0.2 and (left := dice.choice(list(lower)).rpartition(".")[0]):
        upper = {left: {}} | upper
    if form != "file" and len(_paths(_nested(upper))) < len(_paths(upper)):
        return None
    spelled = {"file of paths": _paths(upper, 1), "etcd, paths": _paths(upper), "file, nested": _nested(upper)}
    return [program, form, section, lower, dict(spelled.get(form, upper))]


def _record():
    logging.disable(logging.WARNING)
    dice, pairs = random.Random(1), []  # noqa: S311
    while len(pairs) < PAIRS:
        if (pair := _pair(dice)) and pair not in pairs:
            pairs.append(pair)
    with Etcd() as etcd, Client(etcd.endpoint) as client, tempfile.TemporaryDirectory() as folder:
        rows = [[*pair, read(client, Path(folder), pair)] for pair in pairs]
    RECORDED.write_text("".join(json.dumps(row, separators=(",", ":")) + "\n" for row in rows))


if __name__ == "__main__":
    _record()
