"""A program with every capability goes through a shortage of threads and one of file descriptors."""

import pytest

PROGRAM = """
    import contextlib, ctypes, os, resource, threading, time
    from functools import partial
    from gocore_etcd import Client, Descriptor, config

    def until(condition):
        end = time.monotonic() + 60
        while not condition():
            assert time.monotonic() < end, (settings.get(), settings.last_error, client.status())
            time.sleep(0.01)

    @contextlib.contextmanager
    def shortage(kind):
        before = resource.getrlimit(kind)
        resource.setrlimit(kind, (0, before[1]))
        try:
            if kind == resource.RLIMIT_NPROC:
                with contextlib.suppress(RuntimeError):
                    threading.Thread().start()
                    print("no shortage")
                    sys.exit()
            yield
        finally:
            resource.setrlimit(kind, before)

    # The limit of processes does not bind root, so root becomes another user for everything but files. No thread may
    # exist yet: glibc can deadlock if the user changes while a thread fails to start.
    if os.getuid() == 0:
        with contextlib.suppress(OSError):
            os.setresuid(65534, 65534, 0)
        ctypes.CDLL(None).setfsuid(0)

    folder, by_name = input(), ENDPOINT.replace("127.0.0.1", "localhost")
    connect = partial(Client, by_name, prefix=PREFIX, lazy=True, request_timeout=60, cache_dir=folder + "/cache")
    with connect() as client:
        lock, leadership, lease = client.lock("k", ttl=300), client.campaign("k", "me", ttl=300), client.lease(300)
        instance = client.register(Descriptor(name="shop", id="1", address="shop:80"), ttl=300)
        events, changes, overlay = [], [], client.config_source("app")
        view, watch = client.service_view("shop"), client.watch_service("shop", events.append)
        settings = config.Manager("app", {"file": 0, "etcd": 0}, path=folder, overlays=[overlay])
        handler = settings.on_change(lambda old, new: changes.append(new))
        settings.start_watch()
        until(lambda: events)

        for round, kind in enumerate([resource.RLIMIT_NPROC, resource.RLIMIT_NOFILE], 1):
            with shortage(kind):
                late = connect()
                input("shortage\\n")
                until(lambda: "app.yaml" in str(settings.last_error))
            with late:
                assert late.leader("k").token == client.leader("k").token == leadership.token
                overlay.save({"etcd": round})
                until(lambda: {"file": round, "etcd": round} in changes and settings.last_error is None)
                late.kv.delete(late.below("services"))
                until(lambda: len(events) == 1 + 2 * round and view.instances())
            lock.put(client.key("guarded"), "")
            assert leadership.is_leader() and lease.is_alive()
"""


def update_config_map(folder, version):
    """Replace the file as Kubernetes does."""
    (folder / f"..{version}").mkdir()
    (folder / f"..{version}/app.yaml").write_text(f"file: {version}")
    (folder / "..next").symlink_to(f"..{version}")
    (folder / "..next").rename(folder / "..data")


def test_everything_works_again_after_each_shortage_with_a_restart_and_a_changed_file(etcd, script, tmp_path):
    update_config_map(tmp_path, 0)
    (tmp_path / "app.yaml").symlink_to("..data/app.yaml")
    with script.start(PROGRAM) as program:
        print(tmp_path, file=program.stdin, flush=True)
        for version in (1, 2):
            line = program.stdout.readline()
            if line == "no shortage\n":
                pytest.skip("the limit of processes does not keep this user from starting threads")
            assert line == "shortage\n", program.communicate(timeout=60)
            etcd.restart()
            update_config_map(tmp_path, version)
            print(file=program.stdin, flush=True)
        _, errors = program.communicate(timeout=300)
    assert program.returncode == 0, errors
    assert "panic" not in errors
