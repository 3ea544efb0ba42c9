#!/usr/bin/env python3
"""Everything a host can do wrong while the coordinator configures its cluster, done by simulated
hosts behind real TLS sockets. Each time: the task tells of every host what became of it, the others
have their configuration whatever the sick ones do, and when those are well again they are
configured without a restart of anything.
--repetitions N: rounds more, each with all faults at once at other hosts."""

import pathlib
import random
import re
import shutil
import socket
import tempfile
import unittest

from host_fleet import CLUSTER, CLUSTERS, FleetStack
from stack import test_arguments, wait_for

HOSTS = 40
WINDOW = 8  # calls in flight; fewer than there are silent hosts in a round
HOST_S = 2  # what a host has for its answer
WHOLE_S = 8

# What a host does, what the task says of it, and whether it has the configuration nevertheless.
DRIFT = f"{CLUSTERS}/{CLUSTER}/drift"
LATE = "in time|deadline"
FAULTS = [
    ("dead", "connecting to", False),
    ("hang", LATE, False),
    ("slow 600000", LATE, False),
    ("late 600000", LATE, True),
    ("die", "127.1", False),
    ("cut", "127.1", True),
    ("garbage", "127.1", True),
    ("giant 9", "larger than the limit", True),
    ("no-json", "expected|answered with", True),
    ("wrong-members", "expected|answered with", True),
    ("lie-fingerprint", "fingerprint", True),
    ("lie-revision", "revision", True),
    ("refuse 403", "told to refuse", False),
    ("refuse 404", "told to refuse", False),
    ("refuse 500", "told to refuse", False),
    ("refuse 503", "told to refuse", False),
    ("refuse 418", "418", False),
]


class FanOutFaults(unittest.TestCase):
    """One coordinator for all; who makes a host sick heals it."""
    outbound = False
    became = None

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-fan-out-"))
        cls.stack = FleetStack(cls.folder, ARGUMENTS.binaries, HOSTS,
                               ("--fan-out-window", WINDOW, "--fan-out-host-s", HOST_S,
                                "--fan-out-s", WHOLE_S), outbound=cls.outbound)
        cls.stack.add_hosts()
        cls.stack.register_services()

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        shutil.rmtree(cls.folder)

    def setUp(self):
        self.fleet = self.stack.fleet
        self.fleet.behave("all", "ok")

    # ---- what is common ------------------------------------------------------------------------

    def change(self):
        """Another configuration for all; the task when it has ended."""
        self.fleet.forget()
        task, _ = self.stack.ended(self.stack.change(), WHOLE_S + 20)
        return task

    def outcomes(self, task):
        """By host; each is told of exactly once."""
        told = [t["target"] for t in task["custos_targets"]]
        self.assertEqual(sorted(told), [m["id"] for m in self.fleet.members])
        return {t["target"]: t for t in task["custos_targets"]}

    def judge_host(self, fault, outcome, report, wanted):
        """`wanted`: the fingerprint that healthy hosts have now."""
        name, says, applies = fault
        if self.outbound:  # Such a host has no address that the message could name.
            says = {"connecting to": "not connected", "127.1": "reading from the host"}.get(says, says)
        self.assertEqual(outcome["ok"], name == "ok", outcome)
        self.assertRegex(outcome["message"], re.compile(says))
        self.assertEqual(report["fingerprint"] == wanted, applies, report)
        if name == "ok":
            self.assertEqual(len(report["applied"]), 1, "applied once")

    def judge(self, task, sick):
        """`sick`: by number of the host, what it does wrong. Gives what became of each of them."""
        outcomes = self.outcomes(task)
        reports = self.fleet.report()
        wanted = {r["fingerprint"] for n, r in enumerate(reports.values()) if n not in sick}
        self.assertEqual(len(wanted), 1, "the healthy hosts have one configuration")
        self.assertEqual(task["status"], "FAILED" if sick else "SUCCEEDED")
        of_sick = {}
        for number, (name, report) in enumerate(reports.items()):
            became = (outcomes[name], report, *wanted)
            if number in sick:
                of_sick[number] = became
            else:
                self.judge_host(("ok", "", True), *became)
        return of_sick

    def heal(self):
        """No restart, nothing but the next call: all hosts get what they should have."""
        self.fleet.behave("all", "ok")
        task, _ = self.stack.ended(self.stack.remediate(), WHOLE_S + 20)
        self.assertEqual(task["status"], "SUCCEEDED", task)
        self.assertTrue(all(o["ok"] for o in self.outcomes(task).values()))
        self.assertEqual(len({r["fingerprint"] for r in self.fleet.report().values()}), 1)

    def round(self, sick):
        for number, (fault, _, _) in sick.items():
            self.fleet.behave([number], fault)
        became = self.judge(self.change(), sick)
        self.heal()
        return became

    def judge_round(self, sick):
        for number, became in self.round(sick).items():
            with self.subTest(host=number, fault=sick[number][0]):
                self.judge_host(sick[number], *became)

    def first_round(self):
        """All faults at once, for the tests of each."""
        if self.became is None:
            type(self).became = self.round(dict(enumerate(FAULTS)))
        return self.became

    # ---- the tests -----------------------------------------------------------------------------

    def test_healthy_hosts_are_configured_once_each(self):
        self.judge(self.change(), {})

    def test_silent_hosts_hold_up_nobody(self):
        """There are more of them than calls in flight, and the others come after them."""
        silent = {n: ("hang", LATE, False) for n in range(2 * WINDOW)}
        self.judge_round(silent)

    def test_the_second_of_two_answers_is_not_taken_for_that_of_the_next_call(self):
        def connections():
            return self.fleet.report([3])["host-0003"]["connections"]

        def ask():
            status = self.stack.good("GET", f"{CLUSTERS}/{CLUSTER}/status")["host-0003"]["status"]
            self.assertEqual(status["host"], "host-0003")

        def asked_anew():
            ask()
            return connections() > before
        self.fleet.behave([3], "twice 20 on=GET")
        ask()
        before = connections()
        self.fleet.behave([3], "ok")
        # Whenever the second one comes: the connection that brought it is used no more.
        wait_for("the host has another connection", asked_anew)
        self.judge(self.change(), {})

    def test_both_of_two_answers_at_once(self):
        self.fleet.behave([3], "twice")
        self.judge(self.change(), {})
        self.judge(self.change(), {})

    def test_a_connection_that_the_host_ended_is_made_anew(self):
        self.judge(self.change(), {})
        self.fleet.behave("all", "dead")
        self.fleet.behave("all", "ok")
        self.judge(self.change(), {})

    def test_a_host_that_lost_its_configuration_gets_it_back(self):
        self.judge(self.change(), {})
        self.fleet.wipe([7])
        self.heal()

    def test_a_host_that_lies_about_its_fingerprint_is_seen_as_drift(self):
        self.judge(self.change(), {})
        self.assertEqual(self.stack.good("GET", DRIFT)["health"], "OK")
        self.fleet.behave([3], "lie-fingerprint")
        seen = self.stack.good("GET", DRIFT)
        self.assertEqual(seen["health"], "ERROR")
        self.assertEqual([h["host"] for h in seen["different"]], ["host-0003"])
        self.fleet.behave([3], "ok")
        self.assertEqual(self.stack.good("GET", DRIFT)["health"], "OK")

    def test_all_faults_at_once_again_and_again(self):
        dice = random.Random(ARGUMENTS.seed)
        for count in range(ARGUMENTS.repetitions):
            hosts = dice.sample(range(HOSTS), len(FAULTS))
            with self.subTest(repetition=count):
                self.judge_round(dict(zip(hosts, FAULTS)))


class OutboundFanOutFaults(FanOutFaults):
    """The same faults, of hosts that connect to the coordinator."""
    outbound = True
    became = None


class SlowHandshake(unittest.TestCase):
    def test_a_host_has_all_of_its_time_for_the_handshake(self):
        """Were it given up after the 3 s of a node, thousands of first handshakes would never end."""
        with (tempfile.TemporaryDirectory(prefix="custos-fan-out-") as folder,
              socket.create_server(("127.0.0.1", 0)) as mute):
            stack = FleetStack(pathlib.Path(folder), ARGUMENTS.binaries, 1, ("--fan-out-host-seconds", 4))
            try:
                stack.fleet.members[0]["url"] = f"https://127.0.0.1:{mute.getsockname()[1]}"
                stack.add_hosts()
                told = stack.good("GET", f"{CLUSTERS}/{CLUSTER}/status")["host-0000"]
            finally:
                stack.close()
        self.assertIn("did not answer in time (TLS handshake", told["message"])


def single(number, fault):
    def test(self):
        self.judge_host(fault, *self.first_round()[number])
    return test


for one in enumerate(FAULTS):
    setattr(FanOutFaults, "test_" + re.sub(r"\W", "_", one[1][0]), single(*one))

if __name__ == "__main__":
    ARGUMENTS = test_arguments(repetitions=1, seed=1)
    unittest.main()
