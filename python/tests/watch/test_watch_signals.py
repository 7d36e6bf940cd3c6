"""Signals that interrupt a blocking watch: no update is lost."""

import itertools
import random
import signal
import threading

import pytest

from gocore_etcd import Candidacy, Changes, Snapshot
from support.helpers import RUN_SLOW_TESTS

INTERRUPTIONS = 300 if RUN_SLOW_TESTS else 50


class Interrupted(BaseException):
    """Raised by the signal handler. Like KeyboardInterrupt, but pytest does not react to it."""


class Alarm:
    """Interrupts this thread once each time it is set."""

    def __init__(self):
        self.count = 0
        self._is_set = False

    def set(self):
        self._is_set = True
        signal.setitimer(signal.ITIMER_REAL, random.uniform(0.00001, 0.002))  # noqa: S311

    def clear(self):
        self._is_set = False
        signal.setitimer(signal.ITIMER_REAL, 0)

    def ring(self, _signal, _frame):
        # A signal may still be pending when the alarm is set again. It then counts as the new one, whose own signal is
        # ignored.
        if self._is_set:
            self._is_set = False
            self.count += 1
            raise Interrupted


@pytest.fixture
def alarm(without_collector):
    alarm = Alarm()
    before = signal.signal(signal.SIGALRM, alarm.ring)
    yield alarm
    alarm.clear()
    signal.signal(signal.SIGALRM, before)


def _as_candidacy(watch):
    """Wrap a watch in a Candidacy, to test that class's iterator: a real one changes state too rarely for this."""
    candidacy = Candidacy.__new__(Candidacy)
    candidacy._watch = watch
    return candidacy


@pytest.mark.parametrize("iterator", [iter, _as_candidacy])
def test_a_signal_at_any_moment_loses_no_update(client, watched_range, alarm, iterator):
    seen, written, end = [], itertools.count(), client.key("w", "end").encode()

    def write():
        while (number := next(written)) < 200 or alarm.count < INTERRUPTIONS:
            client.kv.put(client.key("w", str(number % 50)), b"%d" % number)
        client.kv.put(end, b"")

    def has_ended():
        return bool(seen) and isinstance(seen[-1], Changes) and seen[-1].changes[0].key == end

    def iterate():
        try:
            if not has_ended():
                alarm.set()
                for update in iterator(watch):
                    seen.append(update)
                    if has_ended():
                        break
                    alarm.set()
            alarm.clear()
        except Interrupted:
            return False
        return True

    with client.kv.watch(watched_range) as watch:
        assert isinstance(next(watch), Snapshot)
        writer = threading.Thread(target=write)
        writer.start()
        while not iterate():
            pass
        writer.join()
    changes = [change for update in seen if isinstance(update, Changes) for change in update.changes]
    assert [int(change.kv.value) for change in changes[:-1]] == list(range(next(written) - 1))
