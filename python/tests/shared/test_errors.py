"""The error classes: one per kind, the same kinds as in the core, and complete after pickling."""

import copy
import pickle

import pytest

import gocore_etcd
from gocore_etcd import ErrorKind, EtcdError, _native
from gocore_etcd._errors import BY_KIND, from_native

BUILTIN_BASES = {
    "InvalidArgument": ValueError,
    "NotFound": LookupError,
    "DeadlineExceeded": TimeoutError,
    "Unavailable": ConnectionError,
    "PermissionDenied": PermissionError,
    "Unsupported": NotImplementedError,
    "WrongContext": RuntimeError,
    "Malformed": ValueError,
}


def test_error_kinds_are_those_of_the_core():
    ours = {kind.value: kind.name.replace("_", "").lower() for kind in ErrorKind}
    assert ours == {number: name.lower() for number, name in _native.error_kinds()}
    for number, name in _native.error_kinds():
        expected = "OperationCancelledError" if name == "Cancelled" else f"{name}Error"
        assert BY_KIND[number].__name__ == expected
        assert getattr(gocore_etcd, expected) is BY_KIND[number]
        assert expected in gocore_etcd.__all__


@pytest.mark.parametrize(("number", "name"), _native.error_kinds())
def test_errors_keep_their_attributes_when_copied_and_pickled(number, name):
    error = from_native(number, "kv.get: it failed key=/k", "kv.get", "/k", True, True)
    error.add_note("a note")
    assert isinstance(error, (EtcdError, BUILTIN_BASES.get(name, EtcdError)))
    assert issubclass(type(error), BUILTIN_BASES.get(name, EtcdError))
    for each in (error, pickle.loads(pickle.dumps(error)), copy.copy(error)):
        assert str(each) == "kv.get: it failed key=/k"
        assert each.args == ("kv.get: it failed key=/k",)
        assert (each.kind, each.op, each.key, each.retryable, each.maybe_applied) == (
            number,
            "kv.get",
            "/k",
            True,
            True,
        )
        assert each.__notes__ == ["a note"]


def test_applications_can_create_errors_for_their_tests():
    error = gocore_etcd.LostError("gone", key="/k")
    assert (str(error), error.op, error.key, error.retryable) == ("gone", "", "/k", False)
    assert str(EtcdError()) == ""


@pytest.mark.parametrize("place", ["entry", "work"])
def test_a_panic_in_the_library_is_an_internal_error_and_the_process_continues(script, monkeypatch, place):
    # "entry" panics in the function that Python calls, "work" in the future that it starts.
    monkeypatch.setenv("GOCORE_ETCD_TEST_PANIC", f"kv.get@{place}")
    code, out, err = script.run(
        """
        import gocore_etcd
        with gocore_etcd.Client(ENDPOINT, prefix=PREFIX) as client:
            try:
                client.kv.get("/none")
            except gocore_etcd.InternalError as error:
                print(error, error.kind.name, error.op)
            print(client.kv.get("/none"))
        """
    )
    assert code == 0, err
    assert "asked for by a test" in err, "the message of the panic"
    message = "kv.get: internal error: caught a panic, please report it: asked for by a test"
    key = " key=/none" if place == "work" else ""
    assert out.splitlines() == [f"{message}{key} INTERNAL kv.get", "None"]
