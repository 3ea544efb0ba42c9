#!/usr/bin/env python3
"""The coordinator is killed (-9) in the middle of a change of many hosts, after each number of them
has been reached: the change goes on by itself when the process is back, ends under the same id, and
no host is configured twice or by half.
--every N: at every Nth host (default 6)."""

import pathlib
import shutil
import signal
import tempfile
import unittest

from host_fleet import CLUSTERS, TRUSTED, FleetStack
from stack import test_arguments, wait_for

HOSTS = 24
WINDOW = 4  # few, so that a change has a middle
ANSWER_MS = 100


class CoordinatorRestart(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-restart-"))
        cls.stack = FleetStack(cls.folder, ARGUMENTS.binaries, HOSTS, ("--fan-out-window", WINDOW))
        cls.stack.add_hosts()
        cls.stack.register_services()

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        shutil.rmtree(cls.folder)

    def begin_change(self):
        """All hosts shall use one more service, or one less; the id of the task."""
        self.stack.fleet.forget()
        self.stack.fleet.behave("all", "slow", ANSWER_MS)
        return self.stack.change()

    def reached(self):
        return sum(1 for r in self.stack.fleet.report().values() if r["applied"])

    def kill_and_start(self):
        self.stack.stop("coordinator", signal.SIGKILL)
        self.stack.connection = None
        self.stack.start_coordinator(*self.stack.coordinator_options)

    def judge(self, task_id):
        task, _ = self.stack.ended(task_id)
        self.assertEqual(task["status"], "SUCCEEDED", task)
        self.assertEqual(len(task["custos_targets"]), HOSTS)
        reports = self.stack.fleet.report()
        self.assertEqual(len({r["fingerprint"] for r in reports.values()}), 1)
        for name, report in reports.items():
            applied = [a for a in report["applied"] if not a["repeated"]]
            self.assertEqual(len(applied), 1, (name, report))
        self.assertEqual(len(self.stack.good("GET", f"{CLUSTERS}/fleet/members")), HOSTS)
        desired = self.stack.good("POST", f"{TRUSTED}/attestation/services?action=query")
        self.assertEqual(len(desired), 2 if self.stack.second_is_used else 1,
                         "the desired state is what was asked for")

    def test_a_change_is_made_once_wherever_it_is_cut(self):
        for hosts in range(0, HOSTS, ARGUMENTS.every):
            with self.subTest(killed_after=hosts):
                task = self.begin_change()
                wait_for(f"{hosts} hosts reached", lambda least=hosts: self.reached() >= least)
                self.kill_and_start()
                self.judge(task)

    def test_a_change_that_is_cut_again_and_again_ends(self):
        task = self.begin_change()
        for hosts in (HOSTS // 4, HOSTS // 2, HOSTS * 3 // 4):
            wait_for(f"{hosts} hosts reached", lambda least=hosts: self.reached() >= least)
            self.kill_and_start()
        self.judge(task)

    def test_a_stopped_coordinator_goes_on_as_well(self):
        task = self.begin_change()
        wait_for("a host reached", self.reached)
        self.stack.stop("coordinator")
        self.stack.connection = None
        self.stack.start_coordinator(*self.stack.coordinator_options)
        self.judge(task)


if __name__ == "__main__":
    ARGUMENTS = test_arguments(every=6)
    unittest.main()
