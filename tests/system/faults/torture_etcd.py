"""The faults that hit the members of etcd under torture, in addition to those of the nodes."""

import random
import signal

from node_network import CUT, HOLD
from torture_faults import LEADER, Fault, Faults

WEIGHTS = {"etcd-kill": 4, "etcd-freeze": 4, "etcd-partition": 4, "etcd-unreachable": 2, "etcd-kill-all": 1}


def etcd_schedule(seed, seconds, members):
    rng = random.Random(f"{seed}/etcd")
    faults, at = [], 4.0
    while at < seconds:
        kind = rng.choices(list(WEIGHTS), list(WEIGHTS.values()))[0]
        chosen = members if kind == "etcd-kill-all" else [rng.choice([*members, LEADER, LEADER])]
        faults.append(Fault(at, kind, tuple(chosen), rng.uniform(0.5, 6), rng.choice((HOLD, CUT))))
        at += rng.uniform(4, 14)
    return faults


class EtcdFaults(Faults):
    def __init__(self, etcd, *arguments):
        super().__init__(*arguments)
        self.etcd = etcd

    def _claim_members(self, fault):
        names = fault.nodes
        if names == (LEADER,):
            names = [(yield from self._in_background(self.etcd.leader)) or "e1"]
        return self._claim(names)

    def do_etcd_kill(self, fault):
        names = yield from self._claim_members(fault)
        for name in names:
            self.etcd.kill(name)
        yield fault.seconds
        for name in names:
            self.etcd.start(name)
            self.claimed.discard(name)

    do_etcd_kill_all = do_etcd_kill

    def do_etcd_freeze(self, fault):
        for name in (yield from self._claim_members(fault)):
            self.etcd.children[name].send_signal(signal.SIGSTOP)
            yield fault.seconds
            self.etcd.children[name].send_signal(signal.SIGCONT)
            self.claimed.discard(name)

    def _cut_off(self, fault, ends_of):
        for name in (yield from self._claim_members(fault)):
            ends = ends_of(name)
            pairs = self._pairs(ends, self._all()) + self._pairs(self._all(), ends)
            yield from self._disturb(fault.seconds, pairs, (fault.how, 0.0))
            self.claimed.discard(name)

    def do_etcd_partition(self, fault):
        """The member loses the other members, and still has its clients."""
        yield from self._cut_off(fault, lambda name: [name])

    def do_etcd_unreachable(self, fault):
        yield from self._cut_off(fault, lambda name: [name, f"{name}-client"])
