"""Configuration documents, and the sources that store them."""

import os
import pathlib

import pytest

from gocore_etcd import (
    ConfigChange,
    ConflictError,
    Document,
    FileSource,
    InvalidArgumentError,
    MalformedError,
    NotFoundError,
    Range,
)
from support.async_adapter import each_api


@each_api
def test_loading_without_a_stored_document_is_a_not_found_error(source):
    with pytest.raises(NotFoundError, match=r"config\.load.*key=.*billing") as caught:
        source.load()
    assert isinstance(caught.value, LookupError)


@each_api
def test_a_conditional_save_fails_if_another_client_has_saved(client, other_client):
    ours, theirs = client.config_source("billing"), other_client.config_source("billing")
    first = ours.save({"owner": "us"}, if_revision=0)
    document = theirs.load()
    assert document.revision == first
    second = theirs.save({"owner": "them"}, if_revision=document.revision)
    for revision in (0, first):
        with pytest.raises(ConflictError, match=r"config\.save"):
            ours.save({"owner": "us"}, if_revision=revision)
    assert ours.load()["owner"] == "them"
    assert ours.save({"owner": "us"}, if_revision=second) > second


def test_a_file_supports_only_the_condition_that_it_does_not_exist(tmp_path):
    source = FileSource(tmp_path / "new", "billing")
    assert source.save({"a": 1}, if_revision=0) == 0
    with pytest.raises(ConflictError):
        source.save({"a": 2}, if_revision=0)
    assert str(tmp_path / "new/billing.yaml") in repr(source)


@pytest.mark.parametrize(
    ("argument", "call"),
    [
        ("name", lambda client: client.config_source("a/b")),
        ("name", lambda client: client.config_source("a\0")),
        ("name", lambda client: client.config_source("\ud800")),
        ("name", lambda _: FileSource("", "a/b")),
        ("if_revision", lambda client: client.config_source("a").save({}, if_revision=-1)),
        ("timeout", lambda client: client.config_source("a").load(timeout=-1)),
    ],
)
def test_invalid_arguments_are_refused_by_name(client, argument, call):
    with pytest.raises(InvalidArgumentError, match=rf": invalid argument: {argument}: "):
        call(client)
    client.config_source("a/b", allow_nested_name=True)


@each_api
def test_a_watch_yields_the_document_and_then_each_change(source, client):
    source.save({"server": {"port": 1}, "name": "a"})
    with source.watch() as changes:
        first = changes.next(timeout=60)
        assert first.document["server.port"] == 1
        assert first.changed == ("name", "server.port")
        revision = source.save({"server": {"port": 2}, "name": "a"})
        second = changes.next(timeout=60)
        assert second == ConfigChange(
            Document({"server": {"port": 2}, "name": "a"}, revision), revision, ("server.port",)
        )
        if revision:  # a source in etcd; a file has revision 0
            client.kv.delete(Range.prefix(client.key("config", "billing") + "/"))
        else:
            pathlib.Path(repr(source).split("'")[1]).unlink()
        gone = changes.next(timeout=60)
        assert gone.document is None
        assert gone.changed == ("name", "server.port")


def test_a_program_without_a_client_ends_while_it_watches_a_file(script, tmp_path):
    code, out, err = script.run(
        f"""
        import queue
        from gocore_etcd import FileSource
        received = queue.SimpleQueue()
        source = FileSource({os.fspath(tmp_path)!r})
        source.watch(received.put)
        iterated = source.watch()
        print(received.get(timeout=60).document, iterated.next(timeout=60).document)
        """,
        "-W",
        "error",
    )
    assert (code, out, err) == (0, "None None\n", "")


def test_a_save_does_not_replace_an_invalid_file(config_dir):
    text = "# The port of the shop\nport: [80\n"
    config_dir.write(text)
    with pytest.raises(MalformedError, match="correct or remove the file"):
        FileSource(config_dir.path, "app").save({"port": 81})
    assert config_dir.file.read_text() == text
