#!/usr/bin/env python3
"""Hosts that attest for the first time need a majority of the cluster; hosts that are known do not, and
are served whatever the others wait for. Run by ctest; --binaries says where the programs are."""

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

BINARIES = None
IN_FLIGHT = 2
UNAVAILABLE = 69
# This is longer than all of a node's own timeouts. A host that gave up earlier would ask again while its last
# request still counts as in flight.
ANSWER_SECONDS_MAX = 60


class NewHosts(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-new-hosts-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.stack = s = Stack(self.folder / "stack", BINARIES)
        self.addCleanup(s.close)
        s.folder.mkdir()
        s.start_cluster()

    def load(self, *words):
        return subprocess.Popen([BINARIES / "custos-load", *map(str, words)], text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def ends(self, run, code=0):
        said = run.communicate(timeout=120)[0]
        self.assertEqual(run.returncode, code, said)
        return said

    def prepare(self, names):
        said = self.ends(self.load("prepare", "--fleet", self.folder / names, "--names", names,
                                   "--hosts", IN_FLIGHT))
        for line in said.splitlines():
            if line.startswith("  custos "):  # what it tells an administrator to do
                self.stack.custos(*(self.folder / f"{names}.json" if word == "image.json" else word
                                    for word in line.split()[1:]))

    def attest(self, names, *words):
        s = self.stack
        return self.load("attest", "--fleet", self.folder / names, "--target", s.nodes["n1"]["url"],
                         "--ca", s.admin / "ca.crt", "--seconds", 1, "--warm-up", 0,
                         "--timeout", ANSWER_SECONDS_MAX, *words)

    def waiting(self):
        """How many changes wait for the cluster."""
        url = f"http://127.0.0.1:{self.stack.nodes['n1']['ops']}/metrics"
        with urllib.request.urlopen(url, timeout=ANSWER_SECONDS_MAX) as answer:
            return int(re.search(rb"^custos_cluster_requests_waiting (\d+)", answer.read(),
                                 re.MULTILINE).group(1))

    def test_who_waits_for_a_majority_keeps_no_known_host_waiting(self):
        s = self.stack
        self.prepare("known")
        self.prepare("new")
        self.ends(self.attest("known"))
        s.stop("n1")
        s.start_node("n1", "/usr/bin/env", f"CUSTOS_NODE_ATTESTATIONS_IN_FLIGHT={IN_FLIGHT}")
        for name in ("n2", "n3"):
            s.stop(name, signal.SIGKILL)
        new = self.attest("new")
        wait_for("as many wait as may", lambda: self.waiting() >= IN_FLIGHT)
        out = self.folder / "known.json"
        self.ends(self.attest("known", "--json", out))
        done = json.loads(out.read_text())["operations"]["attest"]
        self.assertEqual(done["errors"], {})
        self.assertGreater(done["count"], IN_FLIGHT)
        self.assertIn("refused: cluster-", self.ends(new, UNAVAILABLE))


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
