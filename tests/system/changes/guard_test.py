#!/usr/bin/env python3
"""Every change passes the guard, and `custos undo` reverses it."""

import json

from joined_site import JoinedSiteTest, main

LOSS = "1 host (web-1) will lose the keys of "
USAGE = 64


class Guard(JoinedSiteTest):
    def test_a_person_is_asked_a_script_is_warned_and_a_strict_site_refuses(self):
        s = self.stack
        s.start_kmip()
        s.create_provider("vault", "--mode", "local")
        self.custos("host-group", "create", "hr", "--hosts", "web-1")
        key = self.create_key("web-1", "--owner", "group:hr", provider="vault")
        changes = [line.split() for line in (
            "image audit web on", "provider set vault --mode remote", "host-group delete hr",
            "host quarantine web-1", "host forget web-1", "trust settings --require-endorsement-keys true")]
        for words in changes:
            asked = self.person(b"no", *words)
            self.assertIn(LOSS.replace("will", "would") + "vault", asked.stderr, words)
            self.assertEqual(asked.returncode, USAGE)
            self.assertTrue(self.opens("web-1", key), words)
            done = self.script("--json", *words)
            self.assertIn(LOSS + "vault", done.stderr)
            self.assertIn(LOSS + "vault.", json.loads(done.stdout)["warnings"])
            self.assertFalse(self.opens("web-1", key), words)
            self.custos("undo", self.last_change())
            self.assertTrue(self.opens("web-1", key), words)

        self.assertIn("--strict-changes true", self.custos("status", check=False).stdout)
        self.custos("trust", "settings", "--strict-changes", "true")
        for words in changes:
            self.assertIn("--yes", self.script(*words, code=USAGE).stderr)
        _, refusal = self.api("DELETE", "/configuration/base-images/web")
        self.assertEqual(refusal["custos_check"], "unconfirmed")
        self.custos("host-group", "create", "harmless", "--hosts", "web-1")
        self.assertTrue(self.opens("web-1", key))
        self.custos(*changes[1], "--yes")
        self.assertIn(f"custos undo {self.last_change() + 1}", self.person(b"yes", *changes[0]).stderr)

    def test_strict_mode_covers_services_standby_members_and_hosts_that_are_away(self):
        self.join("web-2")
        self.custos("host-group", "create", "hr", "--hosts", "web-1")
        key = self.create_key("web-1", "--owner", "group:hr")
        self.custos("trust", "settings", "--strict-changes", "true")
        self.assertIn("(web-2) will be able", self.script("host-group", "set", "hr", "--add", "web-2").stderr)
        self.script("host-group", "set", "hr", "--remove", "web-2", code=USAGE)
        self.script("services", "strip", code=USAGE)
        file = self.folder / "no-services.yaml"
        file.write_text("{custos: 1, trusted_clusters: {fleet: {services: {attestation: [], kms: []}}}}")
        self.assertIn("cannot get any keys", self.script("apply", "-f", file, "--prune").stderr)
        self.assertTrue(self.opens("web-2", key))
        self.reboot("web-1", "6.1.0-2", "failed")
        self.script("provider", "set", "disk", "--hosts", "web-2", code=USAGE)

        self.custos("provider", "set", "disk", "--owner", "group:hr")
        self.custos("provider", "delete", "disk", "--yes")
        deletion = self.last_change()
        self.custos("host-group", "delete", "hr")
        self.custos("cluster", "rotate-data-key")
        self.script("undo", deletion, code=1)
        self.custos("undo", deletion + 1)
        self.custos("undo", deletion)
        self.assertTrue(self.opens("web-2", key))

    def test_an_unknown_loss_is_only_possible_and_strict_mode_holds_without_nodes(self):
        self.custos("trust", "settings", "--evidence-hosts-max", 0, "--strict-changes", "true")
        self.join("web-2")
        self.assertRegex(self.script("image", "audit", "web", "on", code=USAGE).stderr, "web-2.* may lose")
        self.stack.stop("n1")
        self.script("services", "strip", code=USAGE)

    def test_undo_brings_back_deletions_in_order_and_after_a_restart(self):
        s, key = self.stack, self.create_key("web-1")
        self.reboot("web-1", "6.1.0-2", "failed")
        self.custos("host", "approve", "web-1")
        before = self.custos("export")
        self.assertRegex(before, r"#   web-1: boot \w+ of web: kernel")
        numbers = []
        for line in "provider set disk --burst 70", "provider delete disk --yes", "image delete web --yes":
            self.custos(*line.split())
            numbers.append(self.last_change())
        s.stop("coordinator")
        s.start_coordinator()
        self.assertIn(f"change {numbers[1]} ", self.script("undo", numbers[0], code=1).stderr)
        self.assertEqual(self.user_with("TrustedAdmin.ManageKMSTrust")("undo", numbers[2]).returncode, 77)
        self.assertIn("would pass attestation", self.custos("undo", numbers[2], "--dry-run"))
        for number in reversed(numbers):
            self.custos("undo", number)
        self.assertTrue(self.opens("web-1", key))
        after = self.custos("export")
        self.assertEqual(after.split("# Users")[0], before.split("# Users")[0])
        self.assertRegex(after, r"#   user-\d+: TrustedAdmin.ManageKMSTrust")
        self.assertIn("already", self.script("undo", numbers[0], code=1).stderr)
        self.script("undo", self.last_change() - 2, code=USAGE)  # That would delete the image again.

    def test_a_renamed_host_still_holds_up_the_deletion_of_its_provider(self):
        key = self.create_key("web-1")
        self.custos("host", "rename", "web-1", "web-9")
        self.assertIn("(web-9)", self.script("provider", "delete", "disk", code=USAGE).stderr)
        self.wait_connected("web-9")
        self.custos("undo", self.last_change())
        self.assertTrue(self.opens("web-1", key))
        self.assertEqual(self.states(), {"web-1": "attested"})
        self.assertIn("cannot be undone", self.person(b"no", "host", "remove", "web-1").stderr)
        self.assertIn("cannot be undone", self.script("host", "remove", "web-1").stderr)
        self.script("undo", self.last_change(), code=1)

    def test_undo_lets_no_removed_host_or_later_holder_of_its_name_in(self):
        self.custos("host-group", "create", "hr", "--hosts", "web-1")
        self.custos("host-group", "delete", "hr")
        deletion = self.last_change()
        self.custos("host", "quarantine", "web-1")
        self.custos("host", "remove", "web-1")
        self.assertIn("#   web-1 (removed)", self.custos("export"))
        self.assertIn("depends on it", self.script("undo", deletion + 1, code=1).stderr)
        self.custos("host", "forget", "web-1")
        self.assertIn("depends on it", self.script("undo", deletion, code=1).stderr)

    def test_undo_warns_before_it_ends_the_later_quarantine_of_a_removed_host(self):
        self.custos("host", "remove", "web-1")
        self.custos("host", "quarantine", "web-1", "off")
        self.script("undo", self.last_change(), "--yes")
        shutting_out = self.last_change()
        self.custos("host", "quarantine", "web-1", "--reason", "stolen")
        self.custos("trust", "settings", "--strict-changes", "true")
        self.assertRegex(self.script("undo", shutting_out, code=USAGE).stderr,
                         "quarantined web-1 again.*stolen")


if __name__ == "__main__":
    main()
