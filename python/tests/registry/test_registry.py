"""Registrations, and the descriptions of instances."""

import copy
import dataclasses
import gc
import pickle
import queue
import time

import pytest

from gocore_etcd import (
    AlreadyExistsError,
    ClosedError,
    ConflictError,
    Descriptor,
    InvalidArgumentError,
    RegistrationState,
)
from support.async_adapter import each_api

INSTANCE = Descriptor("billing", "billing-1", "10.0.0.5:8080", {"zone": "a", "version": "1.4"})


@pytest.fixture
def stored(other_client):
    """Return the stored key and value of a registration, or None."""
    return lambda registration: other_client.kv.get(registration.key)


@each_api
def test_an_instance_is_in_etcd_until_it_is_deregistered(client, stored):
    registration = client.register(INSTANCE, ttl=20.5)
    kv = stored(registration)
    assert kv.key.decode() == registration.key == client.key("services", "billing", "billing-1")
    assert kv.value == (
        b'{"id":"billing-1","name":"billing","address":"10.0.0.5:8080","metadata":{"version":"1.4","zone":"a"}}'
    )
    assert kv.lease == registration.lease_id != 0
    assert client.leases.time_to_live(kv.lease).granted_ttl == 21
    assert registration.info == INSTANCE
    assert registration.state is RegistrationState.REGISTERED
    assert repr(registration) == f"<gocore_etcd.Registration {registration.key!r} registered>"
    for _ in range(2):
        registration.deregister()
        assert stored(registration) is None
    assert registration.state is RegistrationState.DEREGISTERED
    assert registration.info == INSTANCE


@each_api
def test_a_with_block_deregisters_at_its_end(client, stored):
    with pytest.raises(ZeroDivisionError), client.register(INSTANCE) as registration:
        assert client.leases.time_to_live(stored(registration).lease).granted_ttl == 15
        raise ZeroDivisionError
    assert stored(registration) is None
    with pytest.raises(ClosedError, match=r"registration\.enter.*key="), registration:
        pytest.fail("the body ran without a registration")


@each_api
def test_a_registration_without_references_stays_until_the_client_is_closed(api, endpoint, prefix, other_client):
    with api.Client(endpoint, prefix=prefix) as client:
        client.register(INSTANCE)
        gc.collect()
        time.sleep(0.3)  # nothing happens
        assert other_client.discover("billing") == [INSTANCE]
    assert other_client.discover("billing") == []


@each_api
def test_an_update_changes_what_it_names_and_keeps_the_lease(client, stored):
    with client.register(INSTANCE) as registration:
        lease = registration.lease_id
        registration.update(address="10.0.0.5:9090")
        assert registration.info == dataclasses.replace(INSTANCE, address="10.0.0.5:9090")
        registration.update(metadata={"zone": "b"})
        assert registration.info == Descriptor("billing", "billing-1", "10.0.0.5:9090", {"zone": "b"})
        registration.update(metadata={})
        registration.update()
        assert registration.info.metadata == {}
        assert stored(registration).value == b'{"id":"billing-1","name":"billing","address":"10.0.0.5:9090"}'
        assert stored(registration).lease == registration.lease_id == lease


@each_api
def test_the_newer_registration_of_an_id_wins_unless_it_is_exclusive(client, other_client, stored):
    older = client.register(INSTANCE, exclusive=True)
    received, newest = queue.SimpleQueue(), dataclasses.replace(INSTANCE, address="newer")
    older.on_state(received.put)
    for each in (client, other_client):
        with pytest.raises(AlreadyExistsError, match=r"registry\.register.*key="):
            each.register(newest, exclusive=True)
    assert older.state is RegistrationState.REGISTERED
    with other_client.register(newest) as newer:
        # A slow handler may miss earlier states.
        while received.get(timeout=60) is not RegistrationState.CONFLICT:
            pass
        assert older.state is RegistrationState.CONFLICT
        with pytest.raises(ConflictError, match="key="):
            older.update(address="older")
        with pytest.raises(ConflictError, match=r"registration\.enter.*key="), older:
            pytest.fail("the body ran without a registration")
        older.deregister()
        assert received.get(timeout=60) is RegistrationState.DEREGISTERED
        assert b"newer" in stored(newer).value
        assert newer.state is RegistrationState.REGISTERED


@each_api
def test_a_paused_instance_is_gone_until_it_is_resumed(client, other_client, stored):
    registration = client.register(INSTANCE)
    lease = registration.lease_id
    registration.pause()
    assert stored(registration) is None
    assert registration.state is RegistrationState.PAUSED
    registration.update(address="10.0.0.5:9090")
    registration.resume(timeout=60)
    assert stored(registration).lease == lease
    assert client.discover("billing")[0].address == "10.0.0.5:9090"
    registration.pause()
    other_client.register(INSTANCE)
    with pytest.raises(ConflictError, match=r"registration\.resume"):
        registration.resume()


def test_a_paused_instance_resumes_if_the_process_that_took_its_id_has_left(client, other_client):
    registration = client.register(INSTANCE, ttl=60)
    registration.pause()
    other_client.register(dataclasses.replace(INSTANCE, address="other")).deregister()
    registration.resume()
    assert (registration.state, other_client.discover("billing")) == (RegistrationState.REGISTERED, [INSTANCE])


def test_an_exclusive_registration_in_the_background_ends_in_conflict(client, other_client, stored, until):
    first = other_client.register(INSTANCE, ttl=60)
    second = client.register(INSTANCE, exclusive=True, background=True)
    until(lambda: second.state is not RegistrationState.RECOVERING)
    assert (second.state, stored(first).lease) == (RegistrationState.CONFLICT, first.lease_id)


def test_an_older_registration_in_the_background_takes_the_id_once_it_reaches_etcd(
    proxied, other_client, stored, until
):
    client, proxy = proxied
    proxy.pause()
    older = client.register(INSTANCE, ttl=60, background=True)
    newer = other_client.register(INSTANCE, ttl=60)
    proxy.resume()
    until(lambda: (older.state, newer.state) == (RegistrationState.REGISTERED, RegistrationState.CONFLICT))
    assert stored(older).lease == older.lease_id


@each_api
def test_after_a_conflict_an_instance_is_listed_again_when_the_other_has_left(client, other_client, stored, until):
    older = client.register(INSTANCE, ttl=60)
    with other_client.register(INSTANCE, ttl=60):
        until(lambda: older.state is RegistrationState.CONFLICT)
        with pytest.raises(ConflictError):
            older.update(address="changed:1")
    until(lambda: older.state is RegistrationState.REGISTERED)
    assert b"changed:1" in stored(older).value


def test_a_registration_whose_block_is_refused_for_a_conflict_ends(client, other_client, until):
    older = client.register(INSTANCE, ttl=60)
    other_client.register(INSTANCE, ttl=60)
    until(lambda: older.state is RegistrationState.CONFLICT)
    with pytest.raises(ConflictError), older:
        pytest.fail("the body ran without a registration")
    until(lambda: older.state is RegistrationState.DEREGISTERED)


def test_wrong_arguments_are_refused_by_name_and_change_nothing(client):
    with client.register(INSTANCE) as registration:
        for error, argument, wrong in (
            (InvalidArgumentError, "name: ", {"name": " "}),
            (InvalidArgumentError, "id: ", {"id": "a/b"}),
            (InvalidArgumentError, "address: ", {"address": "\ud800"}),
            (InvalidArgumentError, r"metadata\['a'\]: ", {"metadata": {"a": "\ud800"}}),
            (TypeError, "id", {"id": b"1"}),
            (TypeError, "address", {"address": 1}),
            (TypeError, "metadata", {"metadata": {"weight": 3}}),
        ):
            with pytest.raises(error, match=argument):
                client.register(dataclasses.replace(INSTANCE, **wrong))
            if wrong.keys() <= {"address", "metadata"}:
                with pytest.raises(error, match=argument):
                    registration.update(**wrong)
        assert registration.info == INSTANCE
    with pytest.raises(TypeError, match="Descriptor"):
        client.register(dataclasses.asdict(INSTANCE))


@each_api
def test_a_registration_can_start_in_the_background(proxied, other_client, until):
    client, proxy = proxied
    proxy.pause()
    registration = client.register(INSTANCE, background=True)
    assert registration.state is RegistrationState.RECOVERING
    proxy.resume()
    until(lambda: other_client.discover("billing") == [INSTANCE])


def test_a_descriptor_can_be_compared_and_hashed():
    metadata = {"zone": "a"}
    one = Descriptor(name="a", id="1", address="here", metadata=metadata)
    metadata["zone"] = "b"
    assert one == Descriptor("a", "1", "here", {"zone": "a"})
    assert one != Descriptor("a", "1", "here")
    assert len({one, copy.deepcopy(one), pickle.loads(pickle.dumps(one))}) == 1
    assert dataclasses.asdict(one) == {"name": "a", "id": "1", "address": "here", "metadata": {"zone": "a"}}
    with pytest.raises(dataclasses.FrozenInstanceError):
        one.address = "there"
