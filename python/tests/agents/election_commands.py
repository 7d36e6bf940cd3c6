"""The commands of the Python agents for elections, and what a candidacy does while it leads."""

from gocore_etcd import Op
from output import boottime_ns, emit


class Elections:
    """The commands. Each agent (a test program that is driven by commands) has its own way to run in the background.

    ``run_candidacy(candidacy, while_leading)`` calls ``while_leading`` whenever the candidacy leads.
    ``start_call(call)`` starts one call and returns its future.
    """

    def __init__(self, client, run_candidacy, start_call):
        self.client = client
        self._run_candidacy = run_candidacy
        self._start_call = start_call
        self._leadership = None
        self.candidate_runs = []

    def do_campaign(self, key="", identity="", ttl_ms=0):
        emit("campaigning", key=key)
        leadership = yield self.client.campaign(key, identity, ttl_ms / 1000)
        emit("leading", key=leadership.key, identity=leadership.identity, token=leadership.token, at_ns=boottime_ns())
        leadership.on_lost(lambda: emit("lost", at_ns=boottime_ns()))
        self._leadership = leadership

    def do_is_leader(self):
        emit("leads", leads=self._leadership is not None and self._leadership.is_leader(), at_ns=boottime_ns())

    def do_lead_put(self, key="", value=""):
        # Not `leadership.put`, which would notice the loss itself. Here etcd must decide.
        result = yield self.client.kv.txn(then=[Op.put(key, value.encode())], guard=self._leadership)
        emit("written", revision=result.revision)

    def do_proclaim(self, identity=""):
        if self._leadership is None:
            _no_leadership("proclaim")
        else:
            yield self._leadership.proclaim(identity)
            emit("proclaimed", at_ns=boottime_ns())

    def do_resign(self):
        if self._leadership is None:
            _no_leadership("resign")
        else:
            yield self._leadership.resign()
            emit("resigned", at_ns=boottime_ns())

    def do_observe(self, key=""):
        self.client.observe(key, _emit_leader)

    def do_candidacy(self, key="", identity="", ttl_ms=0, journal=""):
        candidacy = self.client.candidacy(key, identity, ttl_ms / 1000)
        run = self._run_candidacy(candidacy, lambda leadership: self._report_leading(leadership, journal))
        self.candidate_runs.append(run)

    def _report_leading(self, leadership, journal):
        """Report the period in which this candidate believes that it leads. A generator that pauses 1 ms at each step.

        The clock is read before each check of the belief. So if the process is suspended in between, the reported time
        is earlier than the belief, and never later. After it has stopped believing, it continues to write for a while,
        because etcd must refuse these writes. ``journal`` is the key to which it writes its fencing token.
        """
        token, identity, started = leadership.token, leadership.identity, boottime_ns()
        if not leadership.is_leader():
            return
        emit("leading", identity=identity, token=token, at_ns=started)
        writing = proclaiming = None
        until, step, steps_after_loss = started, 0, 0
        while steps_after_loss < 100:
            moment = boottime_ns()
            if steps_after_loss == 0 and leadership.is_leader():
                until = moment
            else:
                steps_after_loss += 1
            if step % 20 == 0 or steps_after_loss == 1:
                emit("believes", token=token, from_ns=started, until_ns=until)
                if writing is None or writing.done():
                    put = Op.put(journal, b"%d" % token)
                    writing = self._start_call(lambda put=put: self.client.kv.txn(then=[put], guard=leadership))
            if step % 200 == 199 and (proclaiming is None or proclaiming.done()):
                proclaiming = self._start_call(lambda name=f"{identity}#{step}": leadership.proclaim(name))
            step += 1
            yield


def _emit_leader(leader):
    fields = ("identity", "token", "revision")
    emit("observed", **{field: leader and getattr(leader, field) for field in fields}, at_ns=boottime_ns())


def _no_leadership(what):
    emit("failed", do=what, kind="Unknown", message="no leadership")
