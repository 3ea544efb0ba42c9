#!/usr/bin/env python3
"""What an approval shows and who may give it, rejected boots, fingerprints, and the record of a
quarantine."""

import json

from servers import FleetTest

from administrator import make_native_provider, trust_tpm_maker
from joined_site import main

LAB = ("5.10.0-9", "apparmor=0")
OPERATOR = ("Custos.ApproveHosts", "TrustedAdmin.ReadTrustedHosts")


class WebSite(FleetTest):
    """A site with the image web, its golden host, and one more host."""

    def setUp(self):
        super().setUp()
        self.golden, self.host = self.add("dell", 1), self.add("dell", 2)
        self.approve("dell-1", "--as-image", "web", "--like")

    def boot_into(self, server, *software):
        server.install(*software)
        self.assertFalse(self.comes_back(server))

    def add_lab(self):
        """Adds the image lab, and returns a key that only its hosts may open."""
        self.add("dell", 3, prepare=lambda one: one.install(*LAB))
        self.approve("dell-3", "--as-image", "lab")
        make_native_provider(self.stack, "lab-keys", "--images", "lab", "--owner", "shared")
        return self.create_key("dell-3", provider="lab-keys")


class Moves(WebSite):
    NODES = ("n1", "n2", "n3")

    def test_a_move_is_shown_and_recorded_and_only_an_administrator_makes_it(self):
        key, operator = self.add_lab(), self.user_with(*OPERATOR)
        first_node = self.stack.custos_json("host", "verdict", "dell-2")["node"]
        self.stack.stop(first_node)
        self.boot_into(self.host, *LAB)
        self.assertIn(f"{first_node} may know a later accepted boot", self.question())
        self.assertIn("did not answer", operator("host", "approve", "dell-2").stderr)
        self.stack.start_node(first_node)
        self.stack.wait_agreed()

        self.assertRegex(self.question(), r"UNUSUAL: it moves from the image web to lab\)\n"
                         r" +changed: +image web -> lab, kernel 6.1.0-1 -> 5.10.0-9.*\+apparmor=0.*\n"
                         r".*\n +gains: +the keys of lab-keys\n")
        [planned] = self.stack.custos_json("host", "approve", "--all", "--dry-run")
        self.assertEqual((planned["last_image"], planned["image_name"], planned["gains"]),
                         ("web", "lab", ["lab-keys"]))
        self.boot_into(self.golden, "6.1.0-2")
        done = operator("host", "approve", "--all", "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("Ask an administrator to run `custos host approve dell-2`", done.stderr)
        self.assertIn("dell-1 is attested", done.stdout, done.stderr)
        self.assertEqual(operator("host", "approve", "dell-2").returncode, 77)
        self.assertFalse(self.opens("dell-2", key))

        warnings = self.script("host", "approve", "dell-2").stderr
        self.assertIn("dell-2 has moved from the image web to lab", warnings)
        self.assertIn("dell-2 has gained the keys of lab-keys", warnings)
        self.assertTrue(self.opens("dell-2", key))
        self.assertEqual(self.stored("host-boots/dell-2")["boots"][-1]["change"], planned["change"])
        self.assertIn("image web -> lab", json.dumps(self.stack.custos_json("audit", "changes")))


class Questions(WebSite):
    def test_an_operator_approves_a_host_without_a_past_only_while_there_is_one_image(self):
        operator = self.user_with(*OPERATOR)
        self.add("dell", 4, has_certificate=True)
        self.add("dell", 5, has_certificate=True)
        trust_tpm_maker(self.stack)
        self.custos("host", "attest", "--all", check=False)
        self.assertIn("since no node knows an accepted boot", self.question("dell-4"))
        self.assertEqual(operator("host", "approve", "dell-4").returncode, 0)
        self.add_lab()
        self.assertIn("might move to another image", operator("host", "approve", "dell-5").stderr)

    def test_a_new_image_and_a_new_tpm_show_what_the_host_gains(self):
        self.add_lab()
        make_native_provider(self.stack, "test-keys", "--images", "test")
        self.boot_into(self.host, "6.6.0-1")
        self.assertRegex(self.question("dell-2", "--as-image", "test"),
                         r"(?s)moves from the image web to test.*6.1.0-1 -> 6.6.0-1.*the keys of test-keys\n")
        self.host.install(*LAB)
        self.power_off(self.host)
        self.new_tpm(self.host)
        self.assertFalse(self.comes_back(self.host))
        self.assertRegex(self.question("dell-2"),
                         r"(?s)moves from the image web to lab.*\+apparmor=0.*the keys of lab-keys\n")

    def test_a_rejected_boot_stays_out_until_somebody_overrules_that(self):
        for server in self.golden, self.host:
            self.boot_into(server, "6.1.0-2")
        operator = self.user_with(*OPERATOR)
        self.assertIn("Rejected.", operator("host", "reject", "dell-2", "--reason", "not planned").stdout)
        self.custos("undo", self.last_change(), "--yes")
        self.assertIn("dell-2", self.question())
        self.custos("host", "reject", "dell-2", "--reason", "not planned")
        self.assertRegex(self.custos("host", "reject", "dell-2", "--reason", "x"), "already.*not planned")
        self.host.files.choose("6.1.0-2", self.host.files.arguments, comment="another menu")
        self.assertFalse(self.comes_back(self.host))
        self.assertIn("dell-2 is left out", self.approve("dell-1", "--like").stderr)
        self.assertIn("not planned", self.approve("--all").stderr)
        self.assertIn("To overrule that", self.script("host", "approve", "dell-2", code=1).stderr)
        self.assertFalse(self.attests(self.host))
        shown = self.person(b"yes", "host", "approve", "dell-2").stdout
        self.assertRegex(shown, r"(?s)this boot was rejected.*rejected: +by \S+ at \S+: not planned")
        self.assertTrue(self.attests(self.host))
        self.assertNotIn("rejected", self.stored("host-boots/dell-2"))
        self.assertNotEqual(self.custos("host", "reject", "dell-2", check=False).returncode, 0)

    def test_like_shares_no_firmware_that_was_rejected(self):
        for server in self.golden, self.host:
            server.firmware = 2
            self.assertFalse(self.comes_back(server))
        self.custos("host", "reject", "dell-2")
        self.assertIn("does not approve the firmware", self.approve("dell-1", "--like").stderr)
        self.assertEqual([self.attests(self.golden), self.attests(self.host)], [True, False])

    def test_a_rejected_announcement_stays_rejected_after_the_reboot(self):
        self.host.install("6.1.0-2")
        self.announce(self.host)
        self.assertIn("until it reboots", self.custos("host", "reject", "dell-2"))
        self.announce(self.host)
        self.assertEqual(self.question(), "")
        self.assertIn("at the next boot (UNUSUAL: this boot was rejected)", self.question("dell-2"))
        self.assertFalse(self.comes_back(self.host))
        self.assertEqual(self.question(), "")
        self.boot_into(self.host, "6.1.0-3")
        self.assertIn("6.1.0-3", self.question())
        self.boot_into(self.host, "6.1.0-2")
        self.assertIn("overrules the rejection", self.approve("dell-2").stderr)
        self.assertTrue(self.attests(self.host))

    def test_the_host_and_the_approval_show_the_same_fingerprint(self):
        server, s = self.add("dell", 6), self.stack
        fingerprint = s.status_of(server.name)["tpm_fingerprint"]
        self.assertRegex(fingerprint, r"^([0-9a-f]{4}-){5}[0-9a-f]{4}$")
        self.assertIn(fingerprint, self.question())
        self.assertIn(fingerprint, self.question(server.name, "--as-image", "other"))
        self.assertIn("quarantine dell-6", self.custos("host", "reject", server.name, check=False).stderr)
        self.start_agent(server.name, options=("--ek", "ecc-p256"))
        self.assertFalse(self.attests(server))
        self.wait_connected(server.name)
        other = s.status_of(server.name)["tpm_fingerprint"]
        self.assertEqual((other in self.question(server.name), other == fingerprint), (True, False))

        known = s.status_of("dell-2")["tpm_fingerprint"]
        self.assertTrue(self.comes_back(self.host))
        self.assertEqual(s.status_of("dell-2")["tpm_fingerprint"], known)
        s.stop("dell-2")
        host = s.hosts["dell-2"]
        self.assertIn(known, s.run(self.binaries / "custos-host", "--data-dir", host["dir"] / "data",
                                   "--tcti", host["tcti"], "--event-log", host["log"], "inspect",
                                   check=False).stdout)

    def test_a_quarantine_keeps_its_first_reason_and_time(self):
        self.custos("host", "quarantine", "dell-2", "--reason", "stolen")
        first = self.stored("quarantines/dell-2")
        self.assertEqual((first["reason"], bool(first["by"]), first["since"] > 0), ("stolen", True, True))
        self.assertFalse(self.attests(self.host))
        self.custos("undo", self.last_change(), "--dry-run")
        self.assertIn("only in the audit log",
                      self.script("host", "quarantine", "dell-2", "--reason", "sold").stderr)
        export = self.folder / "site.yaml"
        self.custos("export", "-o", export)
        self.custos("apply", "-f", export)
        self.assertEqual(self.stored("quarantines/dell-2"), first)
        self.custos("host", "quarantine", "dell-2", "off")
        self.assertEqual(self.stack.custos_json("undo")[0]["description"], "ended the quarantine of dell-2")
        self.custos("undo", self.last_change(), "--yes")
        self.assertEqual(self.stored("quarantines/dell-2"), first)
        self.custos("host", "remove", "dell-2", "--yes")
        self.assertEqual(self.stored("quarantines/dell-2"), {**first, "removed": True})


if __name__ == "__main__":
    main()
