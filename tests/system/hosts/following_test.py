#!/usr/bin/env python3
"""Hosts get the addresses of the nodes: by `services use` while one is off, and by following the nodes."""

import os
import pathlib
import pty
import shutil
import subprocess
import tempfile
import unittest

from administrator import passphrase_file
from stack import Stack, test_arguments, wait_for

BINARIES = None
ROUNDS_SECONDS_MAX = 120  # The coordinator looks at the nodes every 15 seconds.


class Following(unittest.TestCase):
    def start(self, nodes):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-following-"))
        self.addCleanup(shutil.rmtree, folder)
        s = Stack(folder, BINARIES)
        self.addCleanup(s.close)
        for host in ("web-1", "web-2"):
            s.add_host(host, "6.1.0-1")
        s.start_cluster(nodes)
        s.trust_and_image("web-1")
        s.custos("provider", "create", "disk", "--native")
        s.custos("backup", "create", "--passphrase-file", passphrase_file(s), "--out", folder / "backups")
        for host in s.hosts:
            s.start_host(host)
        s.make_fleet()
        return s

    @staticmethod
    def key(s, host):
        return s.agent(host, "get-key", "--provider", "disk", "--create", "--format", "hex",
                       "--ciphertext", s.folder / f"{host}.ckek", "--wait-seconds", 90).stdout

    @staticmethod
    def followed(s):
        return s.custos_json("services", "follow")["trust_authority_cluster"]

    def test_services_use_as_a_task_reaches_a_host_that_was_off(self):
        s = self.start(("n1",))
        s.stop("web-2")
        s.custos("services", "register", "--service-ca", s.admin / "ca.crt", "--trust-authority-cluster",
                 "demo", "--address", f"127.0.0.1:{s.nodes['n1']['port']}")
        for task in s.custos("--task", "services", "use", "--trust-authority-cluster", "demo").split():
            wait_for("the task fails", lambda task=task: "FAILED" in s.custos("--json", "task", "show", task))
        s.stop("coordinator")
        s.start_host("web-2")
        s.start_coordinator()
        self.assertEqual(len(self.key(s, "web-2").strip()), 64)

    def test_services_use_sets_both_kinds_while_a_host_is_off_and_can_be_repeated(self):
        s = self.start(("n1",))
        s.stop("web-2")
        s.custos("services", "register", "--service-ca", s.admin / "ca.crt", "--trust-authority-cluster",
                 "demo", "--address", f"127.0.0.1:{s.nodes['n1']['port']}")
        use = ("services", "use", "--trust-authority-cluster", "demo")
        self.assertEqual(s.custos(*use, check=False).returncode, 69)
        self.assertEqual(len(self.key(s, "web-1").strip()), 64)
        s.stop("coordinator")
        s.start_coordinator()
        s.start_host("web-2")
        s.wait_state("web-2", "attested", ROUNDS_SECONDS_MAX)
        self.assertEqual(len(self.key(s, "web-2").strip()), 64)
        s.custos(*use)

        self.assertIsNone(self.followed(s))
        self.assertIn("no trust authority cluster", s.custos("services", "follow", "x", check=False).stderr)
        service = next(one["service"] for one in s.custos_json("services", "list") if one["kind"] == "kms")
        for ending in (("follow", "--stop"), ("strip",), ("leave", service, "--kind", "kms")):
            s.custos("services", "follow", "demo")
            self.assertEqual(self.followed(s), "demo")
            ended = s.custos("services", *ending, "--yes", check=False)
            self.assertEqual(ended.returncode, 0, ended.stderr)
            self.assertEqual("no longer follow" in ended.stderr, ending[0] != "follow", ended.stderr)
            self.assertIsNone(self.followed(s), ending)
            s.custos("services", *ending)  # Its result holds, so it needs no consent.

    def test_a_file_adds_no_service_of_a_former_node_while_hosts_follow(self):
        s = self.start(("n1",))
        s.custos("services", "follow", "demo")
        before, file = s.custos_json("services", "list"), s.folder / "site.yaml"
        s.custos("export", "-o", file)
        nodes, heading, services = file.read_text().partition("\nservices:")
        file.write_text(nodes + heading + services.replace(f":{s.nodes['n1']['port']}", ":1"))
        applied = s.custos("apply", "-f", file, check=False)
        self.assertEqual(applied.returncode, 0, applied.stderr)
        self.assertRegex(applied.stderr, r"kms \S+:1 is left out")
        self.assertEqual(s.custos_json("services", "list"), before)
        s.custos("services", "follow", "--stop")
        plan = s.custos("apply", "-f", file, "--dry-run", check=False).stdout
        self.assertRegex(plan, r"create .* kms \S+:1 ")

    def apply_with_a_change_after_the_plan(self, s, file, change):
        """Returns the steps and the warnings of `apply`. It calls `change` while the command asks whether to
        delete a provider."""
        s.custos("provider", "create", f"spare-{file.stem}", "--native")
        near, far = pty.openpty()
        self.addCleanup(os.close, near)
        self.addCleanup(os.close, far)
        with subprocess.Popen([BINARIES / "custos", "apply", "-f", file, "--prune"], stdin=far, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              env={**os.environ, **s.administrator_environment()}) as apply:
            try:
                self.assertTrue(any("Type yes" in line for line in apply.stderr))
                change()
            finally:
                os.write(near, b"yes\n")
            steps, warnings = apply.communicate(timeout=300)
        self.assertEqual(apply.returncode, 0, steps + warnings)
        return steps, warnings

    def test_apply_accepts_services_that_were_added_or_dropped_after_its_plan(self):
        s = self.start(("n1",))
        without, with_services = s.folder / "without.yaml", s.folder / "with.yaml"
        s.custos("export", "-o", without)
        s.custos("services", "follow", "demo")
        s.custos("export", "-o", with_services)
        services = s.custos_json("services", "list")

        def drop_services():
            for one in services:
                s.custos("services", "leave", one["service"], "--kind", one["kind"], "--yes")
                s.custos("services", "forget", one["service"], "--kind", one["kind"])

        for file, change, action, after in (
                (without, drop_services, "delete", []),
                (with_services, lambda: s.custos("services", "follow", "demo"), "create", services)):
            with self.subTest(action):
                steps, warnings = self.apply_with_a_change_after_the_plan(s, file, change)
                for kind in ("service", "used service"):
                    self.assertRegex(steps, rf"{action} +{kind} +kms .* done")
                self.assertNotIn("not every host", warnings)
                self.assertEqual(s.custos_json("services", "list"), after)

    def test_hosts_keep_their_keys_when_all_nodes_are_replaced(self):
        s = self.start(("n1", "n2", "n3"))
        self.assertEqual(s.custos_json("services", "follow", "demo")["pending_hosts"], [])
        keys = {host: self.key(s, host) for host in s.hosts}
        s.stop("web-2")
        s.stop("coordinator")
        s.start_coordinator()

        def ports_in_use():
            return sorted(one["address"].rsplit(":", 1)[1].strip("}")
                          for one in s.custos_json("services", "list") if one["kind"] == "kms")

        for old, new in (("n1", "n4"), ("n2", "n5"), ("n3", "n6")):
            s.stop(old)
            del s.nodes[old]
            through = next(iter(s.nodes))
            remove = ("cluster", "remove", old, "--node", s.nodes[through]["url"], "--yes")
            wait_for(f"{old} is removed", lambda r=remove, o=old, t=through: s.custos(*r, check=False) and
                     o not in [m["node"] for m in s.cluster_status(t).get("members", [{"node": o}])])
            s.join(new, through)
            s.wait_voters(list(s.nodes))
            wait_for(f"the hosts should use {new}", lambda: ports_in_use() == sorted(
                str(node["port"]) for node in s.nodes.values()), ROUNDS_SECONDS_MAX)
        s.start_host("web-2")
        wait_for("both hosts use the new nodes",
                 lambda: s.custos_json("services", "drift")["health"] == "OK", ROUNDS_SECONDS_MAX)
        self.assertEqual({host: self.key(s, host) for host in s.hosts}, keys)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
