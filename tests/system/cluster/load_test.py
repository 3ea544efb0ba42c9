#!/usr/bin/env python3
"""custos-load against a real node and a key server: every mix for a short time, what its results say, and
what it says of bad input. Nothing here judges how fast anything is. Calls of a coordinator:
load_fan_out_test.py."""

import json
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
import urllib.request

from stack import Stack, test_arguments, wait_for

HOSTS = 20
PROVIDER = "disks"
USAGE, BAD_DATA, NO_INPUT, UNAVAILABLE = 64, 65, 66, 69


class LoadTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-load-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder / "stack", arguments.binaries)
        cls.addClassCleanup(s.close)
        s.folder.mkdir()
        s.start_kmip()
        s.start_cluster(("n1",))
        s.create_provider(PROVIDER, "--mode", "local")
        cls.fleet = cls.folder / "fleet"
        said = cls.load("prepare", "--fleet", cls.fleet, "--hosts", HOSTS).stdout
        # What it tells an administrator to do is done here as it stands.
        steps = [line.split() for line in said.splitlines() if line.startswith("  custos ")]
        if len(steps) != 3:
            raise AssertionError(said)
        for _, *step in steps:
            s.custos(*(cls.folder / word if word == "image.json" else word for word in step))
        cls.node = ("--target", s.nodes["n1"]["url"], "--ca", s.admin / "ca.crt")
        cls.hosts = ("--fleet", cls.fleet, *cls.node)
        cls.pid = ("--server-pid", s.children["n1"].pid)

    @classmethod
    def load(cls, *words, code=0):
        done = subprocess.run([arguments.binaries / "custos-load", *map(str, words)],
                              capture_output=True, text=True, check=False, timeout=120)
        if done.returncode != code:
            raise AssertionError(f"{words}: exit {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def run_mix(self, mix, *words, seconds=1):
        """The operations of a run in which nothing failed."""
        out = self.folder / "result.json"
        said = self.load(mix, *words, "--seconds", seconds, "--warm-up", 0, "--json", out).stdout
        self.assertTrue(said.startswith(f"{mix}: "), said)
        self.result = json.loads(out.read_text())
        for name, found in self.result["operations"].items():
            self.assertEqual(found["errors"], {}, name)
            self.assertEqual(found["count"], sum(count for _, count in found["histogram"]))
        return {name: found["count"] for name, found in self.result["operations"].items()}

    def run_until(self, expected, holds, mix, *words, seconds=1):
        """Repeats a run until `holds` is true of its operations. How many operations fit into a run depends
        on when its threads get a processor. An error in any run fails at once."""
        wait_for(f"a run of {mix} with {expected}",
                 lambda: holds(self.run_mix(mix, *words, seconds=seconds)))

    def refused(self, code, expected, *words):
        said = self.load(*words, code=code).stderr
        self.assertIn(expected, said)
        self.assertEqual(len(said.splitlines()), 1, said)

    def requests(self):
        """What the node has answered so far."""
        metrics = f"http://127.0.0.1:{self.stack.nodes['n1']['ops']}/metrics"
        with urllib.request.urlopen(metrics, timeout=10) as answer:
            return int(re.search(rb"^custos_http_requests_total (\d+)", answer.read(),
                                 re.MULTILINE).group(1))

    # ---- mixes --------------------------------------------------------------------------------

    def test_enrol(self):
        self.run_until("more operations than hosts", lambda done: done["enrol"] > HOSTS, "enrol", *self.hosts)

    def test_attest(self):
        self.run_until("more operations than hosts", lambda done: done["attest"] > HOSTS,
                       "attest", *self.hosts, *self.pid)
        self.assertEqual(self.result["hosts"], HOSTS)
        self.assertGreater(self.result["servers"][0]["cpu_seconds"], 0)

    def test_attest_on_new_connections(self):
        done = self.run_mix("attest", *self.hosts, "--reconnect", "--hosts", 5)
        self.assertEqual(done["attest"], done["connect"])

    def test_keys_at_a_rate(self):
        self.run_until("198 to 202 keys", lambda done: abs(done["key"] - 200) <= 2,
                       "keys", *self.hosts, "--provider", PROVIDER, "--rate", 100, "--even", seconds=2)
        self.assertEqual((self.result["loop"], self.result["rate"]), ("open", 100))

    def test_storm(self):
        done = self.run_mix("reboot-storm", *self.hosts, "--provider", PROVIDER, seconds=60)
        self.assertEqual(done, {"connect": HOSTS, "boot": HOSTS})
        self.assertLess(self.result["seconds"], 60)

    def test_cold_storm(self):
        done = self.run_mix("reboot-storm", *self.hosts, "--provider", PROVIDER, "--cold", seconds=60)
        self.assertEqual(done, {"connect": HOSTS, "boot": HOSTS})

    def test_idle(self):
        done = self.run_mix("idle", *self.hosts, *self.pid)
        self.assertEqual(done, {"connect": HOSTS, "request": HOSTS})

    def test_day(self):
        done = self.run_mix("day", *self.hosts, "--provider", PROVIDER, "--reboots", 2, seconds=2)
        self.assertGreater(done["attest"], HOSTS)
        self.assertGreater(done["key"], HOSTS)

    def test_get(self):
        ops = f"http://127.0.0.1:{self.stack.nodes['n1']['ops']}"
        self.assertGreater(self.run_mix("get", "--target", ops, "--path", "/healthz")["request"], 16)
        self.run_mix("get", *self.node, "--path", "/.well-known/jwks.json", "--threads", 2)
        self.refused(UNAVAILABLE, "404 not-found", "get", *self.node, "--path", "/nothing")

    def test_interrupted_run_reports(self):
        out = self.folder / "interrupted.json"
        with subprocess.Popen([arguments.binaries / "custos-load", "get", *map(str, self.node),
                               "--path", "/.well-known/jwks.json", "--seconds", "600", "--json",
                               out], stdout=subprocess.PIPE, text=True) as run:
            wait_for("the run has begun", out.exists)
            before = self.requests()
            wait_for("requests come", lambda: self.requests() > before + 100)
            run.send_signal(signal.SIGINT)
            said = run.communicate(timeout=60)[0]
        self.assertEqual(run.returncode, 0, said)
        self.assertGreater(json.loads(out.read_text())["operations"]["request"]["count"], 0)

    # ---- results ------------------------------------------------------------------------------

    def test_results_are_compared_and_shown(self):
        for name in ("a", "b"):
            self.run_mix("attest", *self.hosts, "--rate", 20, "--even")
            (self.folder / "result.json").rename(self.folder / f"{name}.json")
        a, b = self.folder / "a.json", self.folder / "b.json"
        self.assertIn("attest", self.load("compare", a, b).stdout)
        self.load("report", a, "--html", self.folder / "a.html")
        self.assertIn("<svg", (self.folder / "a.html").read_text())
        self.refused(NO_INPUT, "nowhere.json cannot be read", "compare", a, "nowhere.json")
        self.refused(BAD_DATA, "ek-ca.pem", "compare", a, self.fleet / "ek-ca.pem")

    # ---- bad input ----------------------------------------------------------------------------

    def test_bad_input_is_told(self):
        s = self.stack
        self.refused(NO_INPUT, "--fleet: ", "attest", "--fleet", self.folder / "none", *self.node)
        self.refused(USAGE, "--hosts: the fleet has 20 hosts", "attest", *self.hosts, "--hosts", 21)
        self.refused(USAGE, "--ca: ", "attest", "--fleet", self.fleet, "--target",
                     s.nodes["n1"]["url"])
        self.refused(UNAVAILABLE, "connection refused", "attest", "--fleet", self.fleet, "--target",
                     "https://127.0.0.1:1", "--ca", s.admin / "ca.crt")
        self.refused(UNAVAILABLE, "the server's certificate: ", "attest", "--fleet", self.fleet,
                     "--target", s.nodes["n1"]["url"], "--ca", self.fleet / "ek-ca.pem")
        self.refused(UNAVAILABLE, "load-0000", "keys", *self.hosts, "--provider", "nobody")
        self.refused(USAGE, "--server-pid: ", "attest", *self.hosts, "--server-pid", 2**22 + 1)
        self.assertIn("--target", self.load("attest", code=USAGE).stderr)


if __name__ == "__main__":
    arguments = test_arguments()
    unittest.main()
