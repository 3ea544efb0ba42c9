#!/usr/bin/env python3
"""Rekeys of a site that was put together by hand: first with one coordinator, and then with a group and with
both logs in etcd. Run by ctest; --binaries is the folder of the programs."""

import json
import pathlib
import tempfile
import unittest

from coordinator_group import CoordinatorGroup
from etcd_cluster import EtcdCluster
from stack import Stack, test_arguments, wait_for

BINARIES = None


class RekeyByHand(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-rekey-")))
        self.stack = Stack(self.folder, BINARIES)
        self.addCleanup(self.stack.close)

    def on_laptop(self, *words, check=True):
        return self.stack.run(BINARIES / "custos", *words, check=check,
                              env={"HOME": str(self.folder), "XDG_CONFIG_HOME": str(self.folder / "laptop")})

    def log_in_and_rekey(self):
        self.assertIn("needs a stored login", self.stack.custos("cluster", "rekey", check=False).stderr)
        self.on_laptop("login", self.stack.custos("admin", "token", "ann", "--role", "administrator").strip())
        self.assertIn("--passphrase-file", self.on_laptop("cluster", "rekey", "--yes", check=False).stderr)
        (self.folder / "phrase").write_text("twelve or more letters")
        self.on_laptop("cluster", "rekey", "--yes", "--passphrase-file", self.folder / "phrase")
        wait_for("the rekey can be finished", lambda: self.on_laptop(
            "cluster", "rekey", "--finish", "--now", "--yes", check=False).returncode == 0)
        old = self.stack.custos("cluster", "status", "--node", self.stack.nodes["n1"]["url"], check=False)
        self.assertEqual(old.returncode, 77, old.stderr)

    def test_a_host_with_a_configured_ca_follows_a_single_coordinator(self):
        self.stack.add_host("web-1", "6.1.0-1")
        self.stack.start_cluster(("n1",))
        self.stack.trust_and_image("web-1")
        self.stack.start_host("web-1")
        self.stack.connect_hosts()
        self.log_in_and_rekey()
        self.stack.stop("web-1")
        self.stack.start_host("web-1")
        self.stack.stop("coordinator")
        self.stack.start_coordinator()
        self.on_laptop("host", "attest", "web-1")

    def test_both_logs_return_to_etcd(self):
        etcd = EtcdCluster(self.folder / "etcd", 1)
        self.addCleanup(etcd.close)
        self.stack.node_options = etcd.options()
        self.stack.start_cluster()
        group = CoordinatorGroup(self.stack, etcd.options())
        group.join("c2")
        self.stack.use_log("etcd")
        self.stack.custos("coordinator", "use-log", "etcd")
        self.log_in_and_rekey()
        for words in (("cluster", "status", "--node", "n3"), ("coordinator", "list")):
            self.assertEqual(json.loads(self.on_laptop("--json", *words).stdout)["log"], "etcd")
        self.stack.stop("n1")
        self.stack.start_node("n1")
        self.on_laptop("admin", "remove", "admin", "--yes")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
