"""A child of multiprocessing ends, and releases its locks after its threads and executors have finished."""

import subprocess
import sys
import textwrap

import pytest

PROGRAM = """
import contextlib, multiprocessing, signal, sys, time
from concurrent.futures import ThreadPoolExecutor
from gocore_etcd import Client, config
from gocore_etcd._internal.client import lifetime

lifetime.EXIT_TIMEOUT = 30
config.Manager("shop", {{"limit": 1}}, save_defaults=False).read()

def write():
    lock.put(client.key("late"), "")

def later(work):
    # An executor refuses work once the target has returned and the process waits for its threads.
    with contextlib.suppress(RuntimeError):
        while True:
            pool.submit(int)
            time.sleep(0.01)
    work()

def child(endpoint, prefix):
    global client, lock, pool
    signal.alarm(50)
    client = Client(endpoint, prefix=prefix)
    lock = client.lock("kept", ttl=300)
    {work}

if __name__ == "__main__":
    process = multiprocessing.get_context({method!r}).Process(target=child, args=sys.argv[1:])
    process.start()
    process.join()
    sys.exit(process.exitcode)
"""

WORK = {
    "an idle executor": "pool = ThreadPoolExecutor(); pool.submit(write).result()",
    "a busy executor": "pool = ThreadPoolExecutor(); pool.submit(later, write)",
}


@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
@pytest.mark.parametrize("work", WORK)
def test_a_child_with_an_open_executor_ends_and_releases_its_lock(client, endpoint, tmp_path, method, work):
    (tmp_path / "program.py").write_text(PROGRAM.format(method=method, work=WORK[work]))
    subprocess.run([sys.executable, "program.py", endpoint, client.prefix], cwd=tmp_path, check=True)
    assert client.kv.get(client.key("late")) is not None
    assert client.contenders("kept") == []


AROUND_THE_TARGET = """
import importlib, multiprocessing, signal, sys, threading, time
from concurrent.futures import ThreadPoolExecutor
from gocore_etcd import Client, config
from gocore_etcd._internal.client import lifetime

lifetime.EXIT_TIMEOUT = 30

def read_settings():
    config.Manager("shop", {{"limit": 1}}, save_defaults=False).read()

def run_child(target, method="fork", package="multiprocessing"):
    process = importlib.import_module(package).get_context(method).Process(target=with_alarm, args=[target])
    process.start()
    process.join()
    sys.exit(process.exitcode)

def with_alarm(target):
    signal.alarm(50)
    target()

{code}

if __name__ == "__main__":
    run_child(target, {method!r}, {package!r})
"""


@pytest.fixture
def run_target(endpoint, prefix, tmp_path):
    """Run a program whose child calls the function ``target`` of the code, and check that it ends by itself."""

    def run_target(code, method="fork", package="multiprocessing"):
        program = AROUND_THE_TARGET.format(code=textwrap.dedent(code), method=method, package=package)
        (tmp_path / "program.py").write_text(program)
        subprocess.run([sys.executable, "program.py", endpoint, prefix], cwd=tmp_path, check=True)

    return run_target


def test_a_child_ends_although_a_thread_starts_an_executor_as_the_target_returns(run_target):
    run_target(
        """
        def target():
            read_settings()
            start, has_started = threading.Thread.start, threading.Event()

            def start_slowly(thread):
                threading.Thread.start, thread.daemon = start, False
                start(thread)
                has_started.set()
                time.sleep(0.5)  # the finalizers begin before the executor has listed its thread

            global pool
            pool = ThreadPoolExecutor()
            submitter = threading.Thread(target=pool.submit, args=[int], daemon=True)
            threading.Thread.start = start_slowly
            start(submitter)
            has_started.wait()
        """
    )


@pytest.mark.parametrize("package", ["multiprocessing", "billiard"])
def test_a_child_with_a_repeating_timer_ends(run_target, require_package, package):
    require_package(package)
    run_target(
        """
        def tick():
            if threading.main_thread().is_alive():
                threading.Timer(0.1, tick).start()

        def target():
            read_settings()
            tick()
        """,
        package=package,
    )


def test_a_child_of_the_fork_server_ends_although_a_thread_waits_for_its_main_thread(run_target):
    run_target(
        """
        read_settings()

        def target():
            threading.Thread(target=threading.main_thread().join).start()
        """,
        "forkserver",
    )


CONNECTS_LATE = """
def connect():
    global client, lock
    time.sleep(0.5)  # the target has returned, and the finalizers have run
    client = Client(sys.argv[1], prefix=sys.argv[2])
    lock = client.lock("kept", ttl=300)
    threading.Timer(0.2, lock.put, [client.key("late"), ""]).start()

def in_thread():
    threading.Thread(target=connect).start()

def in_executor():
    ThreadPoolExecutor().submit(connect)
"""


@pytest.mark.parametrize(
    ("method", "code"),
    [
        ("fork", "target = in_thread"),
        ("fork", "target = in_executor"),
        ("forkserver", "target = in_thread"),
        ("spawn", "target = in_thread"),
        # The grandchild inherits a finalizer, so it has two threads that wait for all others.
        ("forkserver", "read_settings()\ndef target(): run_child(in_thread)"),
    ],
    ids=["fork", "executor", "forkserver", "spawn", "child of a fork server's child"],
)
def test_a_thread_that_connects_after_the_target_has_returned_releases_its_lock(client, run_target, method, code):
    run_target(CONNECTS_LATE + code, method)
    assert client.kv.get(client.key("late")) is not None
    assert client.contenders("kept") == []


def test_the_threads_of_both_kinds_of_executor_are_recognized(script):
    # They are found in private tables of the standard library, which a new Python may change.
    code, out, err = script.run(
        """
        import multiprocessing
        from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
        from gocore_etcd._internal.process import children

        with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as processes, ThreadPoolExecutor(1) as threads:
            processes.submit(int).result()
            threads.submit(int).result()
            print([children._belongs_to_executor(thread) for thread in children._other_non_daemon_threads()])
        """
    )
    assert (code, out) == (0, "[True, True]\n"), err
