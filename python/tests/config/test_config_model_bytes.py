"""Bytes in a pydantic model are stored as the model reads them."""

from typing import Annotated

import pytest

from gocore_etcd import FileSource, MalformedError

pytest.importorskip("pydantic")
from pydantic import BaseModel, BeforeValidator, SecretBytes


@pytest.mark.parametrize(
    ("options", "value", "stored"),
    [
        ({}, b"YWJj", "YWJj"),
        ({"ser_json_bytes": "base64"}, b"YWJj", "YWJj"),
        ({"ser_json_bytes": "base64", "val_json_bytes": "base64"}, b"YWJj", "WVdKag=="),
        ({"ser_json_bytes": "base64", "val_json_bytes": "base64"}, b"\xff\xfe", "__4="),
        ({"val_json_bytes": "hex"}, b"\x01\x23", "0123"),
    ],
)
def test_bytes_come_back_as_they_were_written(make_manager, config_dir, options, value, stored):
    class Signer(BaseModel, **options):
        key: SecretBytes = SecretBytes(b"")
        salts: list[bytes] = []

    class Shop(BaseModel):
        signers: dict[str, Signer] = {}
        motto: bytes = b""

    wanted = Shop(signers={"main": Signer(key=value, salts=[value])}, motto=b"YWJj")
    assert make_manager(Shop).update(lambda _: wanted) == wanted == make_manager(Shop).read()
    assert FileSource(config_dir.path, "app").load()["signers.main.key"] == stored
    settings = make_manager(Shop)
    assert settings.set("signers.next.salts", [value]).signers["next"].salts == [value]
    assert settings.set("signers.next", {"key": value}).signers["next"].key.get_secret_value() == value


def test_bytes_that_the_model_cannot_read_from_a_string_are_named_by_their_path(make_manager, config_dir):
    class Shop(BaseModel):
        signing_key: Annotated[SecretBytes, BeforeValidator(bytes.fromhex)]

    class HexShop(Shop, val_json_bytes="hex"):
        pass

    config_dir.write("signing_key: ff00a1b2")
    with pytest.raises(MalformedError, match=r"signing_key: .*val_json_bytes") as caught:
        make_manager(Shop).read()
    assert "0xff" not in f"{caught.value} {caught.value.__cause__} {caught.value.__cause__.__context__}"
    assert make_manager(HexShop).read().signing_key.get_secret_value() == b"\xff\x00\xa1\xb2"
