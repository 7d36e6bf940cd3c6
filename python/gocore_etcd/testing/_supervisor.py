"""Runs one etcd, and kills it when the test process has exited, even if that was killed.

This is a program of its own. Linux could kill etcd together with the tests (PR_SET_PDEATHSIG), but it does so as soon
as the thread that started etcd exits. Other systems cannot.

Arguments: the pid of the tests' process, a directory to remove after that process, and the command. Each byte on
standard input is FREEZE, RESUME or KILL. An empty line on standard output says that etcd is frozen (SIGSTOP).
"""

import ctypes
import os
import select
import shutil
import signal
import sys

FREEZE, RESUME, KILL = b"f", b"r", b"k"
PR_SET_PDEATHSIG = 1


def _start(command: list[str]) -> int:
    etcd = os.fork()
    if etcd:
        return etcd
    if sys.platform == "linux":  # so that etcd exits even if this program is killed
        ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    try:
        os.execv(command[0], command)  # noqa: S606 - no shell is wanted
    except OSError as error:
        print(f"{command[0]}: {error.strerror}", file=sys.stderr, flush=True)  # noqa: T201
        os._exit(127)


def _has_ended(etcd: int) -> bool:
    pid, status = os.waitpid(etcd, os.WNOHANG | os.WUNTRACED)
    if pid and os.WIFSTOPPED(status):
        print(flush=True)  # noqa: T201
        return False
    return pid != 0


def main() -> None:
    """Run etcd until it exits, or until the test process stops it or exits."""
    tests_pid, directory, *command = sys.argv[1:]
    wakeup_reader, wakeup_writer = os.pipe()
    os.set_blocking(wakeup_writer, False)
    signal.set_wakeup_fd(wakeup_writer)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    etcd = _start(command)
    while not _has_ended(etcd):
        ready, _, _ = select.select([0, wakeup_reader], [], [], 1)
        if wakeup_reader in ready:
            os.read(wakeup_reader, 1)
        control_byte = os.read(0, 1) if 0 in ready else None
        if control_byte == FREEZE:
            os.kill(etcd, signal.SIGSTOP)
        elif control_byte == RESUME:
            os.kill(etcd, signal.SIGCONT)
        # A child of the tests' process may have inherited the pipe. Then it stays open after the end of that process.
        elif control_byte is not None or os.getppid() != int(tests_pid):
            os.kill(etcd, signal.SIGKILL)
            os.waitpid(etcd, 0)
            if control_byte != KILL:
                shutil.rmtree(directory, ignore_errors=True)
            return


if __name__ == "__main__":
    main()
