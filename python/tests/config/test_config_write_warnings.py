"""A write warns exactly when a higher layer hides one of its changes, or ``set`` has left out a value."""

import pytest

HIDDEN, LEFT_OUT = 'the change of "db.pool" is stored, but is hidden', '`set` has left out "db.pool", which'


@pytest.mark.parametrize(
    "case",
    [
        ("db: {pool: 2}", lambda it: it.update(lambda new: new["db"].update(pool=6)), HIDDEN),
        ("db: {pool: 2}", lambda it: it.set("db.pool", 6), HIDDEN),
        ("db: {pool: 2}", lambda it: it.unset("db.pool"), HIDDEN),
        ("db: {pool: 2}", lambda it: it.set("db", {"host": "b", "pool": 6}), HIDDEN),
        ("db.pool: 2", lambda it: it.set("db", {"host": "b", "pool": 6}), HIDDEN),
        ("db: {pool: 2}", lambda it: it.set("db", {"host": "b", "pool": 5}), LEFT_OUT),
        ("{}", lambda it: it.set("db", {"pool": 5}), LEFT_OUT),
        ("db: {pool: 2}", lambda it: it.update(lambda new: new["db"].update(host="b")), None),
        ("db: {host: a}", lambda it: it.set("db", {"host": "b"}), None),
        ("db: {pool: 5}", lambda it: it.set("db", {"host": "b", "pool": 5}), None),
        ("{}", lambda it: it.set("db", {}), None),
    ],
)
def test_a_write_warns_once_or_not_at_all(make_manager, config_dir, caplog, until, case):
    stored, write, expected = case
    config_dir.write(stored)
    settings = make_manager({"db": {"host": "", "pool": 1}, "last": 1}, overrides={"db": {"pool": 5}, "last": 2})
    settings.read()
    write(settings)
    # The log keeps its order, so this warning comes last.
    settings.set("last", 3)
    until(lambda: '"last"' in caplog.text)
    assert [expected in message for message in caplog.messages[:-1]] == ([True] if expected else [])
