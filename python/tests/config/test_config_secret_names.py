"""Each secret and variable finds its setting, or is named in a warning. Values with "hush" stand for secrets."""

import json
import logging
import queue
from dataclasses import dataclass, field, make_dataclass, replace
from typing import Any

import pytest

from gocore_etcd import FileSource, MalformedError, config
from gocore_etcd._internal.process import log

DEFAULTS = {"api_key": "", "db": {"password": "dev"}}


@dataclass
class Database:
    host: str = "localhost"
    password: str = field(default="dev")


@dataclass
class Shop:
    port: int = 80
    debug: bool = False
    db: Database = field(default_factory=Database)
    cache: Database | None = None
    replicas: dict[str, Database] = field(default_factory=dict)
    limits: dict[str, int] = field(default_factory=dict)
    keys: dict[str, str] = field(default_factory=dict)
    certs: str = ""


@pytest.fixture(autouse=True)
def _wait_for_the_log(monkeypatch):
    monkeypatch.setattr(log, "WARNING_TIMEOUT", 60)


@pytest.fixture
def mount(tmp_path):
    """Return a function that makes a manager with these secrets and a file. A name that ends with / is a folder."""

    def mount(defaults, files, stored=None, **options):
        for name, text in files.items():
            (path := tmp_path / "secrets" / name).parent.mkdir(parents=True, exist_ok=True)
            path.mkdir() if name.endswith("/") else path.write_text(text)
        (tmp_path / "shop.json").write_text(stored if isinstance(stored, str) else json.dumps(stored or {}))
        overlays = [FileSource.secrets(tmp_path / "secrets", optional=True)]
        return config.Manager("shop", defaults, path=tmp_path / "shop.json", overlays=overlays, **options)

    return mount


@pytest.mark.parametrize(
    "name",
    ["SHOP_DB_PASSWORD", "shop_db__password", "dbPassword", "db_password.txt", "db/password", "shop/db-password"],
)
def test_the_spellings_of_a_secret(mount, caplog, name):
    assert mount(Shop, {name: "real\n"}).read().db == Database(password="real")
    assert mount(DEFAULTS, {}).read()["db"] == {"password": "real"}
    assert mount({"db_password": ""}, {}).read() == {"db_password": "real"}
    assert caplog.messages == []


def test_variables_reach_each_field_and_each_entry(mount, caplog, monkeypatch):
    variables = {"DB__HOST": "a", "_PORT": "1", "REPLICAS_EU_WEST_PASSWORD": "01234", "LIMITS__READ": "7"}
    for name, value in variables.items():
        monkeypatch.setenv(f"SHOP_{name}", value)
    read = mount(Shop, {}, {"replicas": {"eu-west": {"host": "r"}}}, environment=True).read()
    assert read == Shop(1, db=Database("a"), replicas={"eu-west": Database("r", "01234")}, limits={"read": 7})
    assert caplog.messages == []


def test_a_dict_gets_no_string_for_a_value_without_a_default(mount, caplog, monkeypatch):
    monkeypatch.setenv("SHOP_FEATURES_DARK", "false")
    stored = {"features": {"dark": False}}
    assert mount({"features": {}}, {}, stored, environment=True).read() == stored
    assert "SHOP_FEATURES_DARK" in caplog.text


@pytest.mark.parametrize("kind", [dict, dict[str, Any]])
def test_a_map_of_any_values_gets_no_string_for_an_entry_without_a_default(mount, caplog, monkeypatch, kind):
    monkeypatch.setenv("SHOP_FEATURES_DARK", "false")
    cls = make_dataclass("Untyped", [("features", kind, field(default_factory=dict))])
    assert mount(cls, {}, {"features": {"dark": False}}, environment=True).read().features == {"dark": False}
    assert "SHOP_FEATURES_DARK" in caplog.text


@pytest.mark.parametrize("name", ["db/password", "shop/db.password", "shop_db_password", "dbPassword.txt"])
def test_a_setting_keeps_the_path_of_a_file_whose_name_fits_it(mount, caplog, tmp_path, name):
    path = str(tmp_path / "secrets" / name)
    manager = mount(Shop, {name: "hush"}, {"db": {"password": path}})
    assert manager.read().db.password == path
    assert manager.set("db", replace(manager.get().db, host="a")).db == Database("a", path)
    assert mount({"db": {"password": path}}, {}).read() == {"db": {"password": path}}
    (tmp_path / "link").symlink_to("secrets")
    linked = str(tmp_path / "link" / name)
    assert mount(Shop, {}, {"db": {"password": linked}}).read().db.password == linked
    section = make_dataclass("Section", [("password", str, path)])
    cls = make_dataclass("WithDefault", [("db", section, field(default_factory=section))])
    assert mount(cls, {}).read().db.password == path
    assert mount(Shop, {}, {"db": {"password": f"/elsewhere/{name}"}}).read().db == Database(password="hush")
    assert caplog.messages == []


def test_a_file_with_exactly_the_name_of_a_setting_replaces_its_own_path(mount, tmp_path):
    stored = {"db": {"password": str(tmp_path / "secrets/db_password")}}
    assert mount(Shop, {"db_password": "hush"}, stored).read().db == Database(password="hush")


def test_the_extension_of_a_file_with_the_name_of_the_program_is_no_setting(mount, caplog):
    files = {"shop.env": "TOKEN=hush", "shop.db.password": "real"}
    read = mount({"env": "prod", **DEFAULTS}, files).read()
    assert (read["env"], read["db"]) == ("prod", {"password": "real"})
    assert caplog.messages == []


def test_a_name_without_the_prefix_adds_an_entry_only_if_it_marks_the_key(mount, caplog, monkeypatch):
    monkeypatch.setenv("KEYS_OF_OTHERS", "hush")
    monkeypatch.setenv("REPLICAS_OTHER_HOST", "hush")
    monkeypatch.setenv("REPLICAS_MAIN_HOST", "a")
    ignored = ["keys.json", "keys_db_password", "replicas_root_password"]
    files = dict.fromkeys(ignored, "hush") | {"replicas_main_password": "b", "keys/pay-pal": "c", "keys__ups": "d"}
    read = mount(Shop, files, {"replicas": {"main": {}}}, environment_prefix="").read()
    assert (read.replicas, read.keys) == ({"main": Database("a", "b")}, {"pay-pal": "c", "ups": "d"})
    for name in [*ignored, "KEYS_OF_OTHERS", "REPLICAS_OTHER_HOST"]:
        assert sum(name in message for message in caplog.messages) == 1, name
    assert "hush" not in caplog.text


def test_the_variables_of_kubernetes_set_no_port_and_add_no_entry(mount, caplog, monkeypatch):
    for service in ["SHOP", "SHOP_REPLICAS", "SHOP_CACHE"]:
        for name in ["SERVICE_HOST", "SERVICE_PORT", "PORT_80_TCP_ADDR"]:
            monkeypatch.setenv(f"{service}_{name}", "80")
        for name in ["PORT", "PORT_80_TCP"]:
            monkeypatch.setenv(f"{service}_{name}", "tcp://10.0.0.1:80")
    assert mount(Shop, {}, environment=True).read() == Shop()
    assert caplog.messages == []


@pytest.mark.parametrize(
    ("name", "defaults"),
    [
        ("db_password", {"api_key": ""}),
        ("db/password", {"api_key": ""}),
        *(
            (name, DEFAULTS)
            for name in ["db_password/", "db/", "db_pasword", "db_password.secret", "database_password"]
        ),
    ],
)
def test_a_secret_that_resembles_a_setting_gets_one_warning(mount, caplog, name, defaults):
    manager = mount(defaults, {"api_key": "a", name: "hush"}, {"db": {"password": "dev"}})
    assert manager.read() == manager.read()
    [warning] = caplog.messages
    assert warning.startswith(f'the secret "{name.partition("/")[0]}" is not read')


def test_a_secret_in_a_folder_that_is_not_entered_is_named(mount, caplog):
    manager = mount(
        DEFAULTS, {"postgres/password": "hush", "postgres/user": "hush", "kubernetes.io/a/password": "hush"}
    )
    assert manager.read() == DEFAULTS
    [warning] = caplog.messages
    assert warning.startswith('the secret "postgres/password" is not read; no secret sets "db.password"')


def test_a_broken_link_is_named_also_if_the_start_fails_without_it(mount, caplog, tmp_path, until):
    @dataclass
    class Required:
        token: str
        password: str

    manager = mount(Required, {"pasword": "hush"})
    (tmp_path / "secrets/token").symlink_to("nowhere")
    with pytest.raises(MalformedError):
        manager.read()
    # Only a call that succeeds waits for the log.
    until(lambda: '"token" is not read; it is a broken link' in caplog.text)
    assert '"pasword" is not read; no secret sets "password"' in caplog.text


def test_the_files_of_others_and_those_that_a_setting_points_to_get_no_warning(mount, caplog):
    others = ["db_password.bak", "db_root_password", "debug.crt", "kubernetes.io/serviceaccount/port"]
    files = dict.fromkeys([*others, "keys.pem", "certs/ca.pem", "db_password"], "real")
    stored = {"certs": "/run/secrets/certs/", "keys": {"own": "secrets/keys.pem"}}
    assert mount(Shop, files, stored).read() == Shop(db=Database(password="real"), **stored)
    assert caplog.messages == []


def test_a_slip_in_the_file_is_named_but_no_name_of_another_program(mount, caplog):
    defaults = {"workers": 1, "host": "", "worker1": 1, "timeout": 1, "db": {"user": "", "max_conns": 1}}
    stored = {"wokers": 9, "post": "/", "worker2": 2, "timeout": 7, "timeouts": 9, "db": {"users": [], "max_cons": 3}}
    manager = mount(defaults, {}, stored)
    assert manager.read() == manager.read()
    assert [message.split('"')[1:4:2] for message in caplog.messages] == [
        ["db.max_cons", "db.max_conns"],
        ["wokers", "workers"],
    ]


def test_writes_leave_comments_and_names_that_are_switched_off(mount, caplog, tmp_path):
    kept = ['  "//": "a",', '  "_port": 443,', '  "//": "b",', '  "_debug": true,', '  "_db": {"host": "a"},']
    manager = mount(Shop, {}, "\n".join(["{", *kept, '  "port": 2', "}"]))
    assert manager.read() == Shop(2)
    assert manager.unset("port") == Shop()
    assert manager.set("port", 1) == Shop(1)
    assert manager.update(lambda now: replace(now, debug=True)) == Shop(1, debug=True)
    assert manager.set("db.password", "b") == Shop(1, debug=True, db=Database(password="b"))
    assert all(line in (tmp_path / "shop.json").read_text() for line in kept)
    [warning] = caplog.messages
    assert warning.startswith('["_db", "_debug"] set nothing')


def test_set_of_a_changed_copy_leaves_names_that_are_switched_off(mount, tmp_path):
    def stored():
        return json.loads((tmp_path / "shop.json").read_text())

    before = {"db": {"_host": "old", "host": "a"}, "docs": [{"_id": 5, "id": 2}]}
    typed = mount(Shop, {}, before)
    typed.set("db", replace(typed.read().db, host="b"))
    assert stored()["db"] == {"_host": "old", "host": "b", "password": "dev"}
    plain = mount({"db": {"host": ""}, "docs": [{"id": 1}]}, {}, before)
    plain.set("db", plain.read()["db"] | {"host": "b"})
    plain.set("docs", [*plain.get()["docs"], {"id": 9}])
    assert stored() == {"db": {"_host": "old", "host": "b"}, "docs": [{"_id": 5, "id": 2}, {"id": 9}]}


def test_a_write_to_etcd_leaves_a_name_that_is_switched_off(client):
    source = client.config_source("shop")
    source.save({"_port": 443, "_db": {"host": "a"}})
    manager = config.Manager("shop", Shop, source=source)
    assert manager.set("port", 1) == Shop(1)
    assert manager.set("db.host", "b") == Shop(1, db=Database("b"))
    assert manager.unset("port") == Shop(db=Database("b"))
    assert source.load().nested() == {"_port": 443, "_db": {"host": "a"}, "db": {"host": "b"}}


@pytest.mark.parametrize("is_chained", [False, True])
def test_the_secrets_that_a_handler_quotes_are_masked_also_in_its_traceback(mount, caplog, tmp_path, is_chained):
    def reconnect(old, new):
        error = ConnectionError(f"from {old.db.password} to {new.db.password}")
        raise (RuntimeError("no pool") if is_chained else error) from (error if is_chained else None)

    records = queue.Queue()
    caplog.handler.addFilter(keep := lambda record: records.put(record) or True)
    manager = mount(Shop, {"db_password": "hush-1"})
    manager.read()
    manager.on_change(reconnect)
    (tmp_path / "secrets/db_password").write_text("hush-2")
    manager.read()
    record = records.get(timeout=60)
    caplog.handler.removeFilter(keep)
    text = logging.Formatter().format(record)
    assert "in reconnect" in text
    assert "from *** to ***" in text
    assert "hush" not in text + str(manager.last_error)
