"""``update`` of a dict removes a stored value without a default only if the program asks for it."""

import pytest

from gocore_etcd import FileSource, InvalidArgumentError, config

DEFAULTS = {"pool": 2, "db": {"port": 1}, "flags": {}, "users": [{"name": ""}]}


def only_names(settings):
    return {**settings, "users": [{"name": user["name"]} for user in settings["users"]]}


@pytest.mark.parametrize(
    ("defaults", "stored", "change"),
    [
        (DEFAULTS, {"theirs": 4}, lambda old: {key: old[key] for key in DEFAULTS} | {"pool": 4}),
        (DEFAULTS, {"theirs": 4}, lambda old: {key: value for key, value in old.items() if key != "theirs"}),
        (DEFAULTS, {"theirs": 4}, lambda _: DEFAULTS),
        (DEFAULTS, {"db": {"theirs": 4}}, lambda old: {**old, "db": {"port": 2}}),
        (DEFAULTS, {"db": {"theirs": 4}}, lambda old: old.update(db={"port": 2})),
        (DEFAULTS, {"mine": 1, "db": {"theirs": 4}}, lambda old: old.pop("mine") and {**old, "db": {"port": 2}}),
        (DEFAULTS, {"users": [{"name": "ann", "theirs": 4}]}, only_names),
        ({}, {"users": [{"name": "ann", "theirs": 4}]}, only_names),
        (DEFAULTS, {"users": [{"name": "ann", "theirs": 4}]}, lambda old: old["users"].__setitem__(0, {"name": "ann"})),
        ({}, {"users": [{"age": 1, "theirs": 4}]}, lambda old: old["users"].__setitem__(0, {"age": 2})),
        ({}, {"theirs": 4, "pool": 1}, lambda old: {"pool": old["pool"] + 1}),
    ],
)
def test_a_new_dict_that_lacks_such_a_value_is_refused(tmp_path, defaults, stored, change):
    base = FileSource(tmp_path, "shop")
    base.save(stored)
    with pytest.raises(InvalidArgumentError, match=r"another program.*`del`"):
        config.Manager("shop", defaults, source=base).update(change)
    assert base.load().nested() == stored


def test_del_and_pop_on_the_argument_remove_it_at_any_depth(tmp_path):
    def change(settings):
        del settings["db"]["zone"], settings["users"][0]["admin"], settings["users"][1]
        settings["post"] = settings.pop("mail")
        return {**settings, "flags": {name: on for name, on in settings["flags"].items() if on}}

    base, users = FileSource(tmp_path, "shop"), [{"name": "ann", "admin": True}, {"name": "bob", "team": "a"}]
    base.save({"mail": {"a": 1}, "db": {"port": 2, "zone": 1}, "flags": {"a": True, "b": False}, "users": users})
    config.Manager("shop", DEFAULTS, source=base).update(change)
    expected = {"post": {"a": 1}, "db": {"port": 2}, "flags": {"a": True}, "users": [{"name": "ann"}]}
    assert base.load().nested() == expected


@pytest.mark.parametrize("defaults", [DEFAULTS, {}])
def test_an_item_that_is_taken_out_of_the_argument_is_not_mistaken_for_a_new_one(tmp_path, defaults):
    def change(settings):
        settings["users"].pop(0)
        settings["users"].append({"name": "cy"})

    base = FileSource(tmp_path, "shop")
    base.save({"users": [{"name": "ann", "admin": True}, {"name": "bob", "team": "a"}]})
    config.Manager("shop", defaults, source=base).update(change)
    assert base.load().nested() == {"users": [{"name": "bob", "team": "a"}, {"name": "cy"}]}
