"""A child of multiprocessing ends, and releases its locks after its threads and executors have finished."""

import subprocess
import sys

import pytest

PROGRAM = """
import contextlib, multiprocessing, signal, sys, time
from concurrent.futures import ThreadPoolExecutor
from gocore_etcd import Client, config
from gocore_etcd._internal.shared import lifetime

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


def test_the_threads_of_both_kinds_of_executor_are_recognized(script):
    # They are found in private tables of the standard library, which a new Python may change.
    code, out, err = script.run(
        """
        import multiprocessing
        from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
        from gocore_etcd._internal.shared import children

        with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as processes, ThreadPoolExecutor(1) as threads:
            processes.submit(int).result()
            threads.submit(int).result()
            assert children._executor_threads() == children._other_non_daemon_threads()
            print(len(children._executor_threads()))
        """
    )
    assert (code, out) == (0, "2\n"), err
