"""The commands of the Python agents for elections, and what a candidacy does while it leads."""

from gocore_etcd import Op
from output import boottime_ns, emit


class Elections:
    """The commands. ``follow`` and ``begin`` run something in the background, each agent in its own way."""

    def __init__(self, client, follow, begin):
        self.client = client
        self._follow = follow
        self._begin = begin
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
        self.candidate_runs.append(self._follow(candidacy, lambda leadership: self._believe(leadership, journal)))

    def _believe(self, leadership, journal):
        """Report the period in which this candidate believes that it leads. A generator that pauses 1 ms at each step.

        The clock is read before each check of the belief. So if the process is suspended in between, the reported time
        is earlier than the belief, and never later. After it has stopped believing, it continues to write for a while,
        because etcd must refuse these writes.
        """
        token, identity, started = leadership.token, leadership.identity, boottime_ns()
        if not leadership.is_leader():
            return
        emit("leading", identity=identity, token=token, at_ns=started)
        writing = proclaiming = None
        until, turn, late = started, 0, 0
        while late < 100:
            moment = boottime_ns()
            if late == 0 and leadership.is_leader():
                until = moment
            else:
                late += 1
            if turn % 20 == 0 or late == 1:
                emit("believes", token=token, from_ns=started, until_ns=until)
                if writing is None or writing.done():
                    put = Op.put(journal, b"%d" % token)
                    writing = self._begin(lambda put=put: self.client.kv.txn(then=[put], guard=leadership))
            if turn % 200 == 199 and (proclaiming is None or proclaiming.done()):
                proclaiming = self._begin(lambda name=f"{identity}#{turn}": leadership.proclaim(name))
            turn += 1
            yield


def _emit_leader(leader):
    fields = ("identity", "token", "revision")
    emit("observed", **{field: leader and getattr(leader, field) for field in fields}, at_ns=boottime_ns())


def _no_leadership(what):
    emit("failed", do=what, kind="Unknown", message="no leadership")
