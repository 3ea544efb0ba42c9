#!/usr/bin/env python3
"""Who may, and who did: access is given, listed and taken away at coordinator and nodes together, and
`custos audit changes` tells who changed what, from what to what."""

import json
import pathlib
import shutil
import stat
import tempfile
import unittest

from stack import Stack, test_arguments, wait_for

BINARIES = None


class Administrators(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-admins-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.stack = Stack(self.folder / "stack", BINARIES)
        self.addCleanup(self.stack.close)
        self.stack.start_cluster(("n1",))

    def as_user(self, name, *arguments):
        """Exit code and what was said, of a command with the certificate of `name`."""
        done = self.stack.custos(*arguments, check=False, environment={
            "CUSTOS_CERT": str(self.folder / f"{name}.crt"), "CUSTOS_KEY": str(self.folder / f"{name}.key")})
        return done.returncode, done.stdout + done.stderr

    def listed(self):
        return {one["name"]: one for one in self.stack.custos_json("admin", "list")}

    def add(self, name, *options):
        return self.stack.custos("admin", "add", name, "--out-dir", self.folder, *options)

    def changes(self, *options):
        return json.loads(self.stack.custos("--output", "json", "audit", "changes", *options))

    def accepted_at_node(self, name):
        node = self.stack.nodes["n1"]["url"]
        return self.as_user(name, "cluster", "status", "--node", node)[0] == 0

    def test_access_is_given_and_taken_away(self):
        s = self.stack
        self.assertIn("role: auditor", self.add("ann", "--read-only"))
        self.assertEqual(stat.S_IMODE((self.folder / "ann.key").stat().st_mode), 0o600)
        self.assertIn("role: administrator", self.add("bob", "--role", "administrator"))
        self.assertEqual(self.as_user("ann", "inventory", "list")[0], 0)
        self.assertTrue(self.accepted_at_node("ann"))
        code, said = self.as_user("ann", "provider", "create", "vault", "--native")
        self.assertNotEqual(code, 0)
        self.assertIn("expected the privilege", said)

        s.stop("coordinator")
        s.start_coordinator()
        known = self.listed()
        self.assertEqual({name: (one["role"], one["source"]) for name, one in known.items()},
                         {"admin": ("administrator", "configuration"), "ann": ("auditor", "added"),
                          "bob": ("administrator", "added"), "coordinator": ("administrator", "nodes")})
        self.assertTrue(known["coordinator"]["protected"])
        self.assertIn("certificate_expires", known["ann"])

        for name, why in (("admin", "is you"), ("coordinator", "the coordinator itself")):
            refused = s.custos("admin", "remove", name, "--yes", check=False)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(why, refused.stderr)
        s.custos("admin", "remove", "ann", "--yes")
        self.assertNotEqual(self.as_user("ann", "inventory", "list")[0], 0)
        self.assertFalse(self.accepted_at_node("ann"))
        self.assertEqual(self.as_user("bob", "admin", "remove", "admin", "--yes")[0], 0)
        self.assertNotEqual(s.custos("inventory", "list", check=False).returncode, 0)

    def test_changes_say_who_and_what(self):
        s = self.stack
        self.add("bob", "--role", "administrator")
        s.custos("provider", "create", "disk", "--native")
        code, said = self.as_user("bob", "provider", "set", "disk", "--hosts", "web-1")
        self.assertEqual(code, 0, said)
        found = wait_for("the change is on record", lambda: [
            one for one in self.changes("--since", "today") if one["object"] == "key-providers/disk" and
            not one["created"]])
        self.assertEqual([one["who"] for one in found], ["bob"])
        self.assertIn({"member": "access.hosts", "from": [], "to": ["web-1"]}, found[0]["changes"])
        lines = s.custos("audit", "changes", "--since", "2h").splitlines()
        self.assertRegex(lines[-1], r"^[ \d]\d \w+ \d\d:\d\d +bob +provider disk +hosts: any -> web-1$")
        self.assertEqual(len([line for line in lines if "provider disk" in line]), 2, "each once")
        refused = s.custos("audit", "changes", "--since", "3 apples", check=False)
        self.assertIn("--since", refused.stderr)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
