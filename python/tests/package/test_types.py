"""The annotations of the public dataclasses, for libraries that read them at run time."""

import dataclasses
import inspect
import pickle
import typing

import pytest

import gocore_etcd

DATACLASSES = [
    each
    for name in gocore_etcd.__all__
    if inspect.isclass(each := getattr(gocore_etcd, name)) and dataclasses.is_dataclass(each)
]


@pytest.mark.parametrize("cls", DATACLASSES, ids=lambda cls: cls.__name__)
def test_the_types_of_the_fields_can_be_read_at_run_time(cls):
    assert typing.get_type_hints(cls).keys() >= {field.name for field in dataclasses.fields(cls)}


PICKLED_CLASSES_BY_MODULE = {
    "_config": "TlsConfig",
    "_errors": "ErrorKind EtcdError LostError",
    "_leases": "LeaseInfo",
    "_status": "ClientStatus",
    "_time": "Default",
    "_config_source": "ConfigChange",
    "_discovery": "Instances Problem ServiceEvent ServiceEventType",
    "_election": "Again Leader Leading Lost Resigned Waiting",
    "_loss": "LossReason",
    "_registry": "Descriptor RegistrationState",
    "_txn": "Compare Listing Op Range TxnResult",
}
"""The private modules whose names are in the pickled values of 0.15.0."""


@pytest.mark.parametrize("module", PICKLED_CLASSES_BY_MODULE)
def test_values_that_earlier_versions_have_pickled_can_be_read(module):
    for name in PICKLED_CLASSES_BY_MODULE[module].split():
        assert pickle.loads(f"cgocore_etcd.{module}\n{name}\n.".encode()) is getattr(gocore_etcd, name)
