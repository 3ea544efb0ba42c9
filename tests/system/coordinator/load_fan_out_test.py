#!/usr/bin/env python3
"""custos-load fanout against a real coordinator: every host is reached by every call, and nothing of
the run is left when it has ended."""

import json
import pathlib
import shutil
import tempfile
import unittest

from host_fleet import CLUSTERS, INFRASTRUCTURE, FleetStack
from stack import test_arguments

HOSTS = 12
CLUSTER = "measured"


class FanOut(unittest.TestCase):
    """One coordinator for all, with a fleet of its own that must not notice."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-load-fan-out-"))
        cls.stack = FleetStack(cls.folder, ARGUMENTS.binaries, 2)
        cls.stack.add_hosts()

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        shutil.rmtree(cls.folder)

    def load(self, *options, check=True, cluster=CLUSTER):
        """The finished process, and its result."""
        admin = self.stack.admin
        found = self.folder / "result.json"
        found.unlink(missing_ok=True)
        done = self.stack.run(
            self.stack.binaries / "custos-load", "fanout", "--target",
            f"https://127.0.0.1:{self.stack.coordinator_port}", "--ca", admin / "trusted.pem",
            "--certificate", admin / "admin.crt", "--key", admin / "admin.key",
            "--management-ca", admin / "ca.crt", "--cluster", cluster, "--hosts", HOSTS,
            "--seconds", 2, "--json", found, *options, check=check)
        return done, json.loads(found.read_text()) if check else None

    def judge(self, result):
        of_calls = result["operations"]["fan-out"]
        self.assertGreater(of_calls["count"], 0)
        self.assertEqual(of_calls["errors"], {})
        self.assertEqual(self.stack.good("GET", f"{CLUSTERS}/{CLUSTER}/members"), [])
        self.assertEqual(self.stack.good(
            "POST", f"{INFRASTRUCTURE}/attestation/services?action=query", {}), [])

    def test_health_is_asked_for_in_a_closed_loop(self):
        _, result = self.load("--callers", 2)
        self.assertEqual(result["loop"], "closed")
        self.judge(result)

    def test_changes_come_at_a_rate(self):
        _, result = self.load("--change", "--rate", 5, "--even")
        self.assertEqual(result["loop"], "open")
        self.judge(result)

    def test_a_cluster_with_hosts_is_left_alone(self):
        done, _ = self.load(cluster="fleet", check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("--cluster: expected a cluster without hosts", done.stderr)
        self.assertEqual(len(self.stack.good("GET", f"{CLUSTERS}/fleet/members")), 2)


if __name__ == "__main__":
    ARGUMENTS = test_arguments()
    unittest.main()
