#!/usr/bin/env python3
"""What each host runs, in `host list`, `host show`, `host status` and the report. Run by ctest; --binaries
says where the programs are."""

import json
import pathlib
import shutil
import tempfile
import unittest

from administrator import make_native_provider
from joined_site import named
from stack import Stack, test_arguments, wait_for

BINARIES = None
HOSTS = ("web-1", "web-2", "web-3")
USAGE = 64


class HostFacts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-facts-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(s.close)
        for name in HOSTS:
            s.add_host(name, "6.1.0-1", "--like-grub")
        s.start_cluster()
        s.trust_and_image("web-1")
        for name in HOSTS:
            s.start_host(name)
        s.connect_hosts()
        for name in HOSTS:
            s.wait_state(name, "attested")

    def reboot(self, host, kernel, arguments="ro"):
        s = self.stack
        s.stop(host)
        s.boot(host, kernel, "--like-grub", "--arguments", arguments)
        s.start_host(host)
        s.wait_state(host, "failed")

    def listed(self, *options):
        return sorted(one["host"] for one in self.stack.custos_json("host", "list", *options))

    def line_of(self, host):
        return next(line for line in self.stack.custos("host", "list").splitlines() if line.startswith(host))

    def reported(self, table, host):
        report = json.loads(self.stack.custos("report", "--format", "json", check=False).stdout)
        return next(row for row in report[table] if row["host"] == host)

    def test_1_later_approvals_do_not_hide_an_argument(self):
        s = self.stack
        for kernel in ("6.1.0-1", "6.1.0-18"):
            self.reboot("web-2", kernel, "ro apparmor=0")
            s.custos("host", "approve", "web-2", "--yes", *named(s, "web-2"))
            s.wait_state("web-2", "attested")
        self.assertRegex(self.line_of("web-2"), r"6\.1\.0-18\* .*command line: \+apparmor=0$")
        self.assertNotIn("command line", self.line_of("web-1"))
        self.assertIn("apparmor=0", s.custos("host", "status", "web-2"))
        self.assertRegex(self.reported("hosts", "web-2")["boot"], r"kernel 6\.1\.0-18 .*apparmor=0")
        self.assertRegex(self.reported("boots", "web-1")["kernel"], r"^6\.1\.0-1 \(claimed\) \[\w{12}\]$")

    def test_2_a_refused_host_runs_the_refused_boot(self):
        self.reboot("web-3", "6.1.0-3")
        self.assertRegex(self.line_of("web-3"), r"refused .* 6\.1\.0-3\* ")
        self.assertRegex(self.stack.custos("host", "show", "web-3"), r"(?s)refused boot:.*kernel .*6\.1\.0-3")

    def test_3_the_list_filters_by_any_fact(self):
        s = self.stack
        self.assertEqual(self.listed("--with", "kernel=6.1.0-1"), ["web-1"])
        self.assertEqual(self.listed("--without", "kernel=6.1.0-1"), ["web-2", "web-3"])
        self.assertEqual(self.listed("--without", "kernel=6.1.0-1", "--refused"), ["web-3"])
        self.assertEqual(self.listed("--with", "argument=apparmor=0", "--with", "secure-boot=on"), ["web-2"])
        facts = {one["kind"]: one for one in s.custos_json("host", "show", "web-2")["boot"]["facts"]}
        self.assertEqual(self.listed("--with", "initrd=" + facts["initrd"]["digest"][:16]), ["web-2"])
        self.assertEqual(self.listed("--with", "argument=apparmor=0", "--without", "kernel=6.1.0-1",
                                     "--nodes", s.nodes["n1"]["url"], "--coordinator", ""), ["web-2"])
        mistyped = s.custos("host", "list", "--with", "kernal=6.1", check=False)
        self.assertEqual(mistyped.returncode, USAGE)
        self.assertIn("kernel", mistyped.stderr)

    def test_4_hosts_with_unknown_facts_are_counted(self):
        s = self.stack
        s.custos("host", "bind", "never-seen", "--ek", "ab" * 32)
        s.custos("host", "quarantine", "never-seen", "--yes")
        for option in ("--with", "--without"):
            done = s.custos("--json", "host", "list", option, "kernel=6.1.0-1", check=False)
            self.assertIn("leaves out 1 host ", done.stderr)
            self.assertNotIn("never-seen", done.stdout)
        self.assertEqual(self.listed("--with", "kernel=6.1.0-1", "--unknown"), ["never-seen"])

    def test_5_one_host_is_shown_with_its_earlier_boots(self):
        s = self.stack
        make_native_provider(s, "disk")
        s.agent("web-2", "get-key", "--provider", "disk", "--format", "hex", "--disk", "/dev/vdb",
                "--ciphertext-out", self.folder / "data.ckek")
        shown = s.custos_json("host", "show", "web-2")
        self.assertEqual([one["summary"].split()[0] for one in shown["boots"][:2]], ["kernel", "command"])
        self.assertEqual((shown["warnings"], shown["own_boot"]), ([], True))
        self.assertEqual(shown["tpm"]["fingerprint"], s.status_of("web-2")["tpm_fingerprint"])
        self.assertEqual([one["name"] for one in shown["volumes"]], ["/dev/vdb"])
        self.assertRegex(s.custos("host", "show", "web-2"), r"command-line +\w{12} +proven .*apparmor=0")
        self.assertIn("there is no host", s.custos("host", "show", "web-9", check=False).stderr)

    def test_6_a_rejected_boot_does_not_wait(self):
        s = self.stack
        s.custos("host", "reject", "web-3", "--reason", "not planned")
        wait_for("the rejection is listed", lambda: "rejected: not planned (admin, " in self.line_of("web-3"))
        self.assertEqual(s.custos_json("host", "approve"), [])

    def test_7_a_quarantine_shows_its_reason_everywhere(self):
        s = self.stack
        s.custos("host", "quarantine", "web-1", "--reason", "stolen", "--yes")
        s.custos("host", "attest", "web-1", check=False)
        for shown in (self.line_of("web-1"), s.custos("host", "status", "web-1"),
                      s.custos("host", "show", "web-1"), self.reported("hosts", "web-1")["why"]):
            self.assertRegex(shown, r"stolen \(admin, \d+ \w+ \d\d:\d\d UTC\)")
        shown = s.custos_json("host", "show", "web-1")
        self.assertEqual(shown["since"], shown["quarantine"]["since"])

    def test_8_a_silent_node_is_named(self):
        self.stack.stop("n3")
        done = self.stack.custos("host", "show", "web-2", check=False)
        self.assertEqual(done.returncode, 0)
        self.assertIn("the node n3 did not answer", done.stderr)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
