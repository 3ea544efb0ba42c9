#!/usr/bin/env python3
"""The active one of three coordinators is killed or frozen in the middle of changes to many hosts.
--log: embedded or etcd. --kills: how often it is killed. The time of each takeover is printed, and the run
fails if one took longer than --seconds-max."""

import http.client
import pathlib
import shutil
import signal
import statistics
import tempfile
import time
import unittest

from coordinator_group import CoordinatorGroup
from etcd_cluster import EtcdCluster
from host_fleet import CLUSTERS, FleetStack
from stack import test_arguments, wait_for

NAMES = ("c1", "c2", "c3")
HOSTS = 24
ANSWER_MS = 100


class Takeover(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-takeover-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.stack = FleetStack(folder, ARGUMENTS.binaries, HOSTS)
        cls.addClassCleanup(cls.stack.close)
        cls.stack.add_hosts()
        cls.stack.register_services()
        options = ("--fan-out-window", 4)
        if ARGUMENTS.log == "etcd":
            etcd = EtcdCluster(folder / "etcd")
            cls.addClassCleanup(etcd.close)
            options += etcd.options()
        cls.group = CoordinatorGroup(cls.stack, options)
        cls.group.join("c2")
        cls.group.join("c3", through="c2")
        cls.group.wait_voters(NAMES)
        cls.stack.custos("coordinator", "use-log", ARGUMENTS.log)

    def call_at(self, name):
        if self.stack.connection:
            self.stack.connection.close()
        self.stack.connection = None
        self.stack.coordinator_port = self.group.members[name]["port"]

    def interrupt_a_change(self, hosts_reached, interrupt):
        """Returns the coordinator that was interrupted, and the seconds until another one answered."""
        active = self.group.wait_voters(NAMES)
        status = wait_for(f"{active} answers", lambda: self.group.status(active))
        self.assertEqual(status["log"], ARGUMENTS.log)
        other = [name for name in NAMES if name != active][hosts_reached % 2]
        fleet = self.stack.fleet
        fleet.forget()
        fleet.behave("all", "slow", ANSWER_MS)
        self.call_at(active)
        task_id = self.stack.change()
        wait_for(f"{hosts_reached} hosts have the change",
                 lambda: sum(1 for r in fleet.report().values() if r["applied"]) >= hosts_reached)
        began = time.monotonic()
        interrupt(active)
        wait_for("another coordinator answers", lambda: self.group.active(other) not in (None, active))
        seconds = time.monotonic() - began
        self.call_at(other)
        task, _ = self.stack.ended(task_id)
        self.assertEqual(task["status"], "SUCCEEDED", task)
        self.assertEqual(len(task["custos_targets"]), HOSTS)
        reports = fleet.report()
        self.assertEqual(len({r["fingerprint"] for r in reports.values()}), 1)
        for name, report in reports.items():
            self.assertEqual(len([a for a in report["applied"] if not a["repeated"]]), 1, (name, report))
        return active, seconds

    def test_every_task_completes_once_at_every_host_after_a_kill(self):
        times = []
        for kill in range(ARGUMENTS.kills):
            killed, seconds = self.interrupt_a_change((7 * kill + 5) % (HOSTS - 4),
                                                      lambda name: self.stack.stop(name, signal.SIGKILL))
            times.append(seconds)
            self.group.start(killed)
        print(f"{len(times)} kills on the {ARGUMENTS.log} log: another coordinator answered after "
              f"{statistics.median(times):.1f} s (median), {max(times):.1f} s at most")
        self.assertLess(max(times), ARGUMENTS.seconds_max)

    def test_a_frozen_coordinator_changes_nothing_when_it_continues(self):
        self.call_at(active := self.group.wait_voters(NAMES))
        self.stack.good("GET", CLUSTERS)
        old_connection, self.stack.connection = self.stack.connection, None
        self.addCleanup(old_connection.close)
        deposed = self.stack.log_of(active).count("coordinator.deposed")
        frozen, _ = self.interrupt_a_change(
            4, lambda name: self.stack.children[name].send_signal(signal.SIGSTOP))
        self.assertEqual(frozen, active)
        self.assertEqual(self.stack.ended(self.stack.change())[0]["status"], "SUCCEEDED")
        before = self.stack.fleet.report()
        old_connection.request("GET", CLUSTERS)
        self.stack.children[frozen].send_signal(signal.SIGCONT)
        try:
            self.assertEqual(old_connection.getresponse().status, 503)
        except (http.client.HTTPException, OSError):
            pass  # It has closed the connection first.
        wait_for("it steps down", lambda: self.stack.log_of(frozen).count("coordinator.deposed") > deposed)
        wait_for("it forwards calls", lambda: self.group.active(frozen) not in (None, frozen))
        after = self.stack.fleet.report()
        # Calls that were connecting at the freeze still arrive, and the hosts refuse their revision.
        called = [name for name, report in after.items() if report["requests"] != before[name]["requests"]]
        self.assertLess(len(called), HOSTS // 2)
        for name, report in after.items():
            self.assertEqual((report["revision"], report["applied"]),
                             (before[name]["revision"], before[name]["applied"]))


if __name__ == "__main__":
    ARGUMENTS = test_arguments(log="embedded", kills=2, seconds_max=60.0)
    unittest.main()
