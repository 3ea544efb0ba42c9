#!/usr/bin/env python3
"""A cluster that is made by hand admits only known hosts, and an enrolment that nobody has chosen to open
closes without locking a host out. Run by ctest; --binaries is the folder of the programs."""

import json
import pathlib
import tempfile
import unittest

from administrator import make_native_provider
from stack import Stack, test_arguments, wait_for

BINARIES = None
SETTINGS = "/config/v1/settings/settings"
USAGE = 64


class Enrolment(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-enrolment-")))
        self.stack = s = Stack(folder, BINARIES)
        self.addCleanup(s.close)
        s.add_host("web-1", "6.1.0-1")
        s.init_cluster("n1")

    def start_site(self):
        s = self.stack
        s.start_coordinator()
        s.start_host("web-1")
        s.custos("inventory", "add-cluster", "fleet", "--type", "trusted")
        s.custos("inventory", "add-cluster", "demo", "--type", "trust-authority")

    def add_node(self):
        s = self.stack
        s.custos("inventory", "add-member", "demo", "n1", "--url", s.nodes["n1"]["url"],
                 "--certificate", s.admin / "ca.crt")
        s.trust_and_image("web-1")
        make_native_provider(s, "disk")

    def add_host(self):
        host = self.stack.hosts["web-1"]
        self.stack.custos("--yes", "inventory", "add-member", "fleet", "web-1", "--url",
                          f"https://127.0.0.1:{host['port']}", "--certificate", host["dir"] / "data/host.crt")

    def let_host_attest(self):
        s = self.stack
        s.custos("services", "register", "--service-ca", s.admin / "ca.crt", "--trust-authority-cluster",
                 "demo", "--address", f"127.0.0.1:{s.nodes['n1']['seen']}")
        s.custos("services", "use", "--trust-authority-cluster", "demo")
        s.wait_state("web-1", "attested")

    def is_open(self):
        return self.stack.node_json("n1", SETTINGS)["object"].get("open_enrolment", True)

    def findings(self):
        status = json.loads(self.stack.custos("--json", "status", check=False).stdout)
        return {one["code"]: one["severity"] for one in status["findings"] if "enrolment" in one["code"]}

    def test_a_new_cluster_admits_only_the_hosts_that_are_added(self):
        s = self.stack
        self.assertFalse(self.is_open())
        self.start_site()
        self.add_node()
        self.add_host()
        self.assertEqual(s.get_json("n1", "/config/v1/hosts/web-1")[0], 200)
        self.let_host_attest()
        self.assertEqual(self.findings(), {})

    def test_an_open_enrolment_closes_once_when_all_hosts_are_bound(self):
        s = self.stack
        self.assertEqual(s.put_json("n1", SETTINGS, {})[0], 200)  # Earlier releases left it like this.
        self.start_site()
        self.add_host()
        self.add_node()
        self.assertEqual(self.findings(), {"enrolment-open": "warning"})
        self.let_host_attest()
        wait_for("enrolment is closed", lambda: not self.is_open(), 120)
        self.assertEqual(self.findings(), {})
        s.agent("web-1", "attest")
        self.assertIn("ciphertext", s.ask_agent("web-1", op="generate", provider="disk"))

        s.custos("--yes", "trust", "settings", "--open-enrolment", "true")
        self.assertEqual(self.findings(), {"enrolment-opened": "notice"})

    def test_a_certificate_gets_no_role_unasked(self):
        s = self.stack

        def issue(folder, *options):
            return s.custos("cluster", "certificate", "--name", "ann", "--node", s.nodes["n1"]["url"],
                            "--out-dir", s.folder / folder, *options, check=False).returncode
        self.assertEqual(issue("first"), USAGE)
        self.assertEqual(s.get_json("n1", "/config/v1/principals/ann")[0], 404)
        self.assertEqual((issue("first", "--role", "auditor"), issue("second")), (0, 0))
        self.assertEqual(issue("third", "--role", "administrator"), USAGE)
        self.assertEqual(s.node_json("n1", "/config/v1/principals/ann")["object"]["role"], "auditor")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
