#!/usr/bin/env python3
"""`custos login`, the coordinator's tokens, and the approval of a first host with `--as-image`."""

import json
import pathlib
import shutil
import tempfile
import unittest

from stack import Stack, test_arguments

BINARIES = None


class NewSite(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-login-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(s.close)
        s.add_host("web-1", "6.1.0-1")
        s.add_host("web-2", "6.1.0-2")
        s.start_cluster(("n1",))
        s.connect_hosts(())
        for host in s.hosts:
            s.start_host(host, managed=False)
            s.wait_state(host, "unconfigured")

    def on_laptop(self, laptop, *words, **environment):
        return self.stack.run(BINARIES / "custos", *words, check=False,
                              env={"XDG_CONFIG_HOME": str(self.folder / laptop), **environment})

    def token(self, *words):
        return self.stack.custos(*words).strip()

    def invite(self, name):
        return self.token("admin", "token", name, "--role", "administrator")

    def test_a_login_is_stored_once_and_flags_override_it(self):
        token = self.invite("ann")
        self.assertIn("is for `custos login`", self.stack.agent("web-1", "join", token, check=False).stderr)
        done = self.on_laptop("ann", "login", token)
        self.assertEqual(done.returncode, 0, done.stderr)
        context = self.folder / "ann/custos/context"
        self.assertEqual((context / "admin.key").stat().st_mode & 0o777, 0o600)
        self.assertIn("ann", self.on_laptop("ann", "admin", "list").stdout)
        node = self.stack.nodes["n1"]["url"]
        self.assertEqual(self.on_laptop("ann", "cluster", "status", "--node", node).returncode, 0)
        self.assertIn(node.removeprefix("https://"), self.stack.custos("inventory", "list"))
        self.assertNotEqual(self.on_laptop("ann", "admin", "list", CUSTOS_COORDINATOR=node).returncode, 0)

        self.assertEqual(self.on_laptop("thief", "login", token).returncode, 77)
        self.assertEqual(list((self.folder / "thief/custos").iterdir()), [])
        second = self.invite("bob")
        self.assertEqual(self.on_laptop("ann", "login", second).returncode, 73)
        self.assertEqual(self.on_laptop("bob", "login", "https://127.0.0.1", second).returncode, 0)
        for name, why in (("ann", "has access already"), ("coordinator", "reserved"),
                          ("anonymous", "reserved"), ("a" * 65, "a certificate takes 64")):
            refused = self.stack.custos("admin", "token", name, "--role", "administrator", check=False)
            self.assertIn(why, refused.stderr)

    def test_a_removed_login_does_not_come_back(self):
        used, spare = (self.invite("dan") for _ in range(2))
        self.assertEqual(self.on_laptop("dan", "login", used).returncode, 0)
        self.stack.custos("admin", "remove", "dan", "--yes")
        self.assertIn("revoked", self.on_laptop("dan-2", "login", spare).stderr)
        self.assertEqual(self.on_laptop("dan-2", "login", self.invite("dan")).returncode, 0)
        self.assertEqual(self.on_laptop("dan", "admin", "list").returncode, 77)

    def test_the_name_of_one_backup_is_not_taken_for_a_folder(self):
        file = self.folder / "one.custos-backup"
        self.assertEqual(self.stack.custos("backup", "create", "--out", file, check=False).returncode, 64)
        self.assertFalse(file.exists())

    def test_a_revoked_token_and_a_hosts_token_give_no_login(self):
        s = self.stack
        for_hosts = self.token("host", "join-token")
        self.assertIn("custos-host join", self.on_laptop("x", "login", for_hosts).stderr)
        token = self.invite("eve")
        s.stop("coordinator")
        s.start_coordinator()
        listed, = [one for one in s.custos_json("join-token", "list") if one["for"] == "eve"]
        self.assertEqual((listed["kind"], listed["used"]), ("administrator", 0))
        self.assertNotEqual(s.custos("join-token", "revoke", listed["id"][:4], check=False).returncode, 0)
        s.custos("join-token", "revoke", listed["id"], "--yes")
        self.assertEqual(self.on_laptop("eve", "login", token).returncode, 77)

    def test_whoever_manages_only_the_inventory_cannot_touch_login_tokens(self):
        s = self.stack
        password = self.folder / "password"
        password.write_text("a long enough password")
        s.custos("user", "add", "clerk", "--roles", "NoTrustedAdmin", "--password-file", password)
        self.on_laptop("shared", "login", self.invite("carl"))
        self.invite("dora")
        listed, = [one for one in s.custos_json("join-token", "list") if one["for"] == "dora"]
        clerk = ("shared", "--user", "clerk", "--user-password-file", password)
        self.assertNotIn("dora", self.on_laptop(*clerk, "join-token", "list").stdout)
        self.assertEqual(self.on_laptop(*clerk, "join-token", "revoke", listed["id"]).returncode, 77)
        self.assertEqual(self.on_laptop(*clerk, "admin", "token", "fred").returncode, 77)

    def test_nothing_is_trusted_without_consent_and_only_the_quoted_boot_becomes_an_image(self):
        s = self.stack
        for host in s.hosts:
            joined = s.agent(host, "join", self.token("host", "join-token"), check=False)
            self.assertEqual(json.loads(joined.stdout)["check"], "ek-not-trusted")
        asked = s.custos("host", "approve", "web-1", "--as-image", "web", check=False)
        self.assertEqual(asked.returncode, 64, asked.stderr)
        self.assertIn("vmlinuz-6.1.0-1", asked.stdout)
        self.assertEqual(s.custos_json("trust", "list")["endorsement-keys"], [])
        self.assertEqual(s.custos_json("image", "list"), [])

        for _ in range(2):
            approved = s.custos_json("host", "approve", "web-1", "--as-image", "web", "--yes")
            self.assertEqual(approved["image"], "web")
        s.agent("web-2", "attest", check=False)
        self.assertEqual(s.status_of("web-2")["check"], "ek-not-trusted")

        # The second host has the same maker and another kernel. A log that is not its own makes no image.
        s.trust_and_image("web-1")
        s.agent("web-2", "attest", check=False)
        own_log = s.hosts["web-2"]["log"].read_bytes()
        shutil.copy(s.hosts["web-1"]["log"], s.hosts["web-2"]["log"])
        forged = s.custos("host", "approve", "web-2", "--as-image", "db", "--yes", check=False)
        self.assertEqual(forged.returncode, 1, forged.stderr)
        self.assertNotIn("db", [one["name"] for one in s.custos_json("image", "list")])
        s.hosts["web-2"]["log"].write_bytes(own_log)
        taken = s.custos("host", "approve", "web-2", "--as-image", "web", "--yes", check=False)
        self.assertIn("--image-version", taken.stderr)
        approved = s.custos_json("host", "approve", "web-2", "--as-image", "db", "--yes")
        self.assertEqual(approved["image"], "db")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
