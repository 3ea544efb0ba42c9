#!/usr/bin/env python3
"""The life of hosts: another mainboard, another name, no keys; and a node that moves to another port.
Run by ctest; --binaries says where the programs are."""

import pathlib
import shlex
import shutil
import tempfile
import unittest

from administrator import make_native_provider
from ports import free_ports
from stack import Stack, test_arguments, wait_for

BINARIES = None
USAGE = 64


class HostLife(unittest.TestCase):
    """One stack for all tests, each with a host of its own."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-life-"))
        cls.stack = s = Stack(cls.folder, BINARIES)
        try:
            for name in ("db-4", "web-5", "web-7"):
                s.add_host(name, "6.1.0-1")
            s.start_cluster(("n1", "n2"))
            s.trust_and_image("db-4")
            for name in s.hosts:
                s.start_host(name)
            s.connect_hosts()
            for name in s.hosts:
                s.wait_state(name, "attested")
        except BaseException:
            s.close()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        shutil.rmtree(cls.folder)

    def members(self, cluster):
        return {m["id"]: m["url"]
                for m in self.stack.custos_json("inventory", "list")[cluster]["members"]}

    def new_mainboard(self, host, tpm):
        s = self.stack
        s.stop(host)
        s.hosts[host]["tpm_dir"] = self.folder / tpm
        s.boot(host, "6.1.0-1")
        s.start_host(host)
        status = s.wait_state(host, "failed")
        self.assertEqual(status["check"], "host-binding", status)

    def test_a_host_with_another_mainboard_attests_without_a_restart(self):
        s = self.stack
        self.new_mainboard("db-4", "tpm-second")
        line = next(h for h in s.custos_json("host", "list") if h["host"] == "db-4")
        self.assertEqual((line["state"], line["why"]), ("refused", "another TPM than before"))
        s.custos("host", "forget", "db-4", "--yes")
        s.wait_state("db-4", "attested")

        self.new_mainboard("db-4", "tpm-third")
        before = s.custos_json("host", "verdict", "db-4")["ek_spki_sha256"]
        refused = s.custos("host", "replace-tpm", "db-4", check=False)
        self.assertEqual(refused.returncode, USAGE, refused.stderr)
        self.assertIn("--yes", refused.stderr)
        told = s.custos_json("host", "replace-tpm", "db-4", "--yes")
        self.assertEqual((told["replaced"], told["attested"]), (True, True), told)
        self.assertEqual(told["bound_tpm"]["endorsement_keys"], [before])
        after = s.custos_json("host", "verdict", "db-4")["ek_spki_sha256"]
        self.assertNotEqual(after, before)
        self.assertIn(after, told["present_tpm"]["endorsement_keys"])
        self.assertIn("with the TPM that it is bound to", s.custos("host", "replace-tpm", "db-4"))

    def why(self, host):
        """The reason, and the command that allows it."""
        told = self.stack.custos_json("provider", "why", "disk", host)
        return told.get("message", ""), told.get("command", "")

    def test_why_a_host_gets_no_keys_and_the_command_that_lets_it(self):
        s = self.stack
        make_native_provider(s, "disk", "--host-pattern", "db-*", "--images", "mail")
        for expected in ("images mail", "patterns db-*", ""):
            reason, command = self.why("web-7")
            self.assertIn(expected, reason)
            if command:
                s.custos(*shlex.split(command)[1:], "--yes")
        self.assertEqual(s.custos("provider", "why", "disk", "web-7").strip(),
                         "web-7 gets keys of disk.")
        s.custos("host", "quarantine", "web-7", "on")
        self.assertEqual(self.why("web-7")[1], "custos host quarantine web-7 off")
        s.custos("host", "quarantine", "web-7", "off", "--yes")
        s.custos("host", "attest", "web-7")

    def test_a_host_keeps_what_it_has_under_another_name(self):
        s = self.stack
        s.custos("host-group", "create", "shops", "--hosts", "web-5")
        bound = s.custos_json("host", "verdict", "web-5")
        for _ in range(2):  # as after a command that was cut short
            told = s.custos_json("host", "rename", "web-5", "shop-1")
            self.assertEqual(told, {"host": "shop-1", "knows_its_id": False, "has_stored_id": True,
                                    "keeps_keys": True})
        self.assertIn("systemctl restart custos-host",
                      s.custos("host", "rename", "web-5", "shop-1", check=False).stderr)
        self.assertEqual({"web-5", "shop-1"} & set(self.members("fleet")), {"shop-1"})
        self.assertEqual(s.custos_json("host-group", "get", "shops")["hosts"], ["shop-1"])
        s.stop("web-5")
        s.hosts["shop-1"] = s.hosts.pop("web-5")
        s.start_host("shop-1")
        s.wait_state("shop-1", "attested")
        now = s.custos_json("host", "verdict", "shop-1")
        for part in ("ek_spki_sha256", "bound_ak_name"):
            self.assertEqual(now[part], bound[part])
        self.assertTrue(s.custos_json("host", "rename", "web-5", "shop-1")["knows_its_id"])

        # Somebody added the host once more: the old entry goes, and the host keeps what it has.
        h = s.hosts["shop-1"]
        s.custos("inventory", "add-member", "fleet", "old-name", "--url",
                 f"https://127.0.0.1:{h['port']}", "--certificate", h["dir"] / "data" / "host.crt")
        self.assertFalse(s.custos_json("host", "remove", "old-name", "--yes")["stripped"])
        self.assertEqual(s.status_of("shop-1")["state"], "attested")

    def test_a_node_is_found_at_another_port(self):
        s = self.stack
        s.stop("n2")
        n = s.nodes["n2"]
        n["port"] = free_ports(1)
        n["url"] = f"https://127.0.0.1:{n['port']}"
        s.start_node("n2")
        wait_for("the coordinator finds n2",
                 lambda: s.custos_json("cluster", "status")["n2"]["reachable"])
        self.assertEqual(self.members("demo")["n2"].rstrip("/"), n["url"])


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
