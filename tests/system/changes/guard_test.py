#!/usr/bin/env python3
"""Every change passes the guard, and `custos undo` reverses it."""

import hashlib
import json

from joined_site import JoinedSiteTest, main

LOSS = "1 host (web-1) will lose the keys of "
USAGE = 64
NOT_YET = 75
YES = {"Custos-Confirm": "yes"}


class Guard(JoinedSiteTest):
    def refused(self, *words):
        """Checks that a script fails without consent and changes nothing, and returns the complaint."""
        number = self.last_change()
        complaint = self.script(*words, code=USAGE).stderr
        self.assertIn("--yes", complaint)
        self.assertEqual(self.last_change(), number)
        return complaint

    def test_a_loss_of_keys_needs_consent_from_a_person_a_script_and_the_api(self):
        s = self.stack
        s.start_kmip()
        s.create_provider("vault", "--mode", "local")
        self.custos("host-group", "create", "hr", "--hosts", "web-1")
        key = self.create_key("web-1", "--owner", "group:hr", provider="vault")
        changes = [line.split() for line in (
            "image audit web on", "provider set vault --mode remote", "host-group delete hr",
            "host forget web-1", "trust settings --require-endorsement-keys true")]
        for words in changes:
            asked = self.person(b"no", *words)
            self.assertIn(LOSS.replace("will", "would") + "vault", asked.stderr, words)
            self.assertEqual(asked.returncode, USAGE)
            self.assertIn(LOSS.replace("will", "would") + "vault", self.refused("--json", *words))
            self.assertTrue(self.opens("web-1", key), words)
            done = self.script("--json", *words, "--yes")
            self.assertIn(LOSS + "vault", done.stderr)
            self.assertIn(LOSS + "vault.", json.loads(done.stdout)["warnings"])
            self.assertFalse(self.opens("web-1", key), words)
            self.custos("undo", self.last_change(), "--yes")
            self.assertTrue(self.opens("web-1", key), words)

        for call in (("DELETE", "/configuration/base-images/web"), ("DELETE", "/kms/host-groups/hr"),
                     ("PATCH", "/attestation/settings", {"require_endorsement_keys": True})):
            self.assertEqual(self.api(*call)[1]["custos_check"], "unconfirmed", call)
        self.assertTrue(self.opens("web-1", key))
        self.assertIn(f"custos undo {self.last_change() + 1}", self.person(b"yes", *changes[0]).stderr)

    def test_a_quarantine_needs_no_consent_but_its_end_does(self):
        key = self.create_key("web-1")
        self.assertIn(LOSS + "disk", self.script("host", "quarantine", "web-1", "--reason", "stolen").stderr)
        number = self.last_change()
        self.script("host", "quarantine", "web-1", "--reason", "stolen")
        self.script("host", "quarantine", "web-1", "--reason", "carried", "off", "--yes", code=USAGE)
        self.assertIn("ends the quarantine of web-1", self.refused("host", "quarantine", "web-1", "off"))
        self.assertRegex(self.refused("undo", number),
                         f"reverse change {number}, which quarantined web-1.*ends the quarantine")
        self.assertEqual(self.last_change(), number)
        self.assertFalse(self.opens("web-1", key))
        self.script("host", "quarantine", "web-1", "off", "--yes")
        self.script("host", "quarantine", "web-1", "off")
        self.assertTrue(self.opens("web-1", key))
        self.script("undo", number + 1)  # This is a quarantine too.
        self.assertFalse(self.opens("web-1", key))

    def test_a_lifted_restriction_needs_consent_whichever_command_writes_it(self):
        self.custos("provider", "set", "disk", "--hosts", "web-1", "--claim", "ima=false")
        restriction = self.last_change()
        self.custos("trust", "deny", "old", "--model", "none-has-it")
        self.assertIn("removes the denial old", self.refused("trust", "allow", "old"))
        self.assertIn("opens enrolment", self.refused("trust", "settings", "--open-enrolment", "true"))
        file = self.folder / "open.json"
        opened = {"type": "native", "access": {"hosts": [], "claims": {}}}
        file.write_text(json.dumps({"custos": 1, "trust_authority_clusters": {"demo": {
            "host_groups": {"first": {"hosts": []}}, "key_providers": {"disk": opened}}}}))
        for words in (("provider", "set", "disk", "--hosts", "none", "--claim", "none"),
                      ("undo", restriction), ("apply", "-f", file)):
            self.assertRegex(self.refused(*words), "(?s)admit any host.*drops the claim ima=false")
        self.assertEqual(self.api("PUT", "/configuration/key-providers/disk", opened)[0], 400)
        self.assertEqual(self.stack.custos_json("host-group", "list"), [])
        asked = self.person(b"yes", "apply", "-f", file)
        self.assertEqual((asked.returncode, asked.stderr.count("Type yes")), (0, 1), asked.stderr)
        self.assertFalse(any(self.stored("key-providers/disk")["access"].values()))

    def test_a_consent_covers_only_what_was_shown(self):
        path = "/attestation/settings"
        [line] = self.api("PATCH", path, {"allow_sha1": True}, {"Custos-Confirm": "ask"})[1]["messages"]
        shown = {**YES, "Custos-Shown": hashlib.sha256(line["default_message"].encode()).hexdigest()[:16]}
        status, refusal = self.api("PATCH", path, {"allow_sha1": True, "open_enrolment": True}, shown)
        self.assertEqual((status, refusal["custos_check"]), (400, "unconfirmed"))
        self.assertEqual(self.api("PATCH", path, {"allow_sha1": True}, shown)[0], 204)

    def test_apply_is_judged_by_its_result_and_nobody_is_asked_about_a_refused_change(self):
        self.custos("host-group", "create", "hr", "--hosts", "web-1")
        self.custos("provider", "set", "disk", "--host-groups", "hr")
        key, file = self.create_key("web-1"), self.folder / "moved.json"
        self.assertIn("the key provider disk", self.script("host-group", "delete", "hr", code=77).stderr)
        deletion = {"erase": [{"kind": "host-groups", "name": "hr"}]}
        self.assertEqual(self.api("POST", "/kms/impact", deletion)[0], 403)
        file.write_text(json.dumps({"custos": 1, "trust_authority_clusters": {"demo": {
            "host_groups": {"hr": {"hosts": []}},
            "key_providers": {"disk": {"type": "native", "access": {"hosts": ["web-1"]}}}}}}))
        self.script("apply", "-f", file)
        self.assertTrue(self.opens("web-1", key))

    def test_a_repeated_command_changes_nothing_and_needs_no_consent(self):
        def state():
            return self.last_change(), self.stack.node_json("n1", "/config/v1/status")["revision"]
        self.join("web-2")
        for line in ("services follow demo", "services strip", "services follow demo",
                     "host-group create hr --hosts web-1,web-2", "host-group set hr --remove web-2",
                     "trust deny old --model none-has-it", "trust allow old", "software ban xz",
                     "software unban xz", "undo {}", "host rename web-2 web-3", "host remove web-3",
                     "host forget web-3", "host replace-tpm web-1", "host forget web-1",
                     "trust remove tpm-maker", "host-group create db", "host-group delete db"):
            words = line.format(self.last_change()).split()
            self.script(*words, "--yes")
            before = state()
            self.script(*words)
            self.assertEqual(state(), before, line)
        for line in "host-group set hr --remove wbe-1", "host remove wbe-1 --yes", "host forget wbe-1 --yes":
            self.script(*line.split(), code=1)

    def test_a_command_that_stops_midway_says_what_it_has_done(self):
        hosts = self.folder / "hosts.csv"
        hosts.write_text(f"db-1,{'ab' * 32}\nweb-1,{'cd' * 32}\n")
        done = self.script("host", "bind", "--list", hosts, code=1)
        self.assertRegex(done.stderr, f"before it stopped, the command .*db-1.* change {self.last_change()} ")

    def test_the_stored_setting_of_strict_mode_is_read_but_not_shown(self):
        self.assertEqual(self.api("PATCH", "/attestation/settings", {"strict_changes": True})[0], 204)
        stored, file = self.stored("settings/settings"), self.folder / "strict.json"
        self.assertIs(stored["strict_changes"], True)
        self.assertNotIn("strict", self.custos("export") + self.custos("trust", "settings"))
        file.write_text(json.dumps({"custos": 1, "trust_authority_clusters": {
            "demo": {"settings": {"strict_changes": True}}}}))
        self.script("apply", "-f", file, "--prune")
        self.assertEqual(self.stored("settings/settings"), stored)

    def test_the_rule_covers_services_standby_members_and_hosts_that_are_away(self):
        self.join("web-2")
        self.custos("host-group", "create", "hr", "--hosts", "web-1")
        key = self.create_key("web-1", "--owner", "group:hr")
        self.assertIn("(web-2) will be able", self.script("host-group", "set", "hr", "--add", "web-2").stderr)
        self.refused("host-group", "set", "hr", "--remove", "web-2")
        self.refused("services", "strip")
        file = self.folder / "no-services.yaml"
        file.write_text("{custos: 1, trusted_clusters: {fleet: {services: {attestation: [], kms: []}}}}")
        self.assertIn("cannot get any keys", self.script("apply", "-f", file, "--prune").stderr)
        self.assertTrue(self.opens("web-2", key))
        self.reboot("web-1", "6.1.0-2", "failed")
        self.refused("provider", "set", "disk", "--hosts", "web-2")

        self.custos("provider", "set", "disk", "--owner", "group:hr", "--yes")
        self.custos("provider", "delete", "disk", "--yes")
        deletion = self.last_change()
        self.custos("host-group", "delete", "hr")
        self.custos("cluster", "rotate-data-key")
        self.script("undo", deletion, code=1)
        self.custos("undo", deletion + 1)
        self.custos("undo", deletion)
        self.assertTrue(self.opens("web-2", key))

    def test_an_unknown_loss_is_only_possible_and_the_rule_holds_without_nodes(self):
        self.custos("trust", "settings", "--evidence-hosts-max", 0)
        self.join("web-2")
        self.assertRegex(self.refused("image", "audit", "web", "on"), "web-2.* may lose")
        self.stack.stop("n1")
        self.refused("services", "strip")

    def test_undo_brings_back_deletions_in_order_and_after_a_restart(self):
        s, key = self.stack, self.create_key("web-1")
        self.reboot("web-1", "6.1.0-2", "failed")
        self.custos("host", "approve", "web-1", "--yes")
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
            self.custos("undo", number, *(["--yes"] if number == numbers[-1] else []))
        self.assertTrue(self.opens("web-1", key))
        after = self.custos("export")
        self.assertEqual(after.split("# Users")[0], before.split("# Users")[0])
        self.assertRegex(after, r"#   user-\d+: TrustedAdmin.ManageKMSTrust")
        self.assertIn("already", self.script("undo", numbers[0]).stdout)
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
        self.assertIn("cannot be undone", self.refused("host", "remove", "web-1"))
        self.assertIn("cannot be undone", self.script("host", "remove", "web-1", "--yes").stderr)
        self.script("undo", self.last_change(), code=1)

    def test_undo_lets_no_removed_host_or_later_holder_of_its_name_in(self):
        self.custos("host-group", "create", "hr", "--hosts", "web-1")
        self.custos("host-group", "delete", "hr")
        deletion = self.last_change()
        self.custos("host", "quarantine", "web-1")
        self.custos("host", "remove", "web-1", "--yes")
        self.assertIn("#   web-1 (removed)", self.custos("export"))
        self.assertIn("depends on it", self.script("undo", deletion + 1, code=1).stderr)
        self.custos("host", "forget", "web-1")
        self.assertIn("depends on it", self.script("undo", deletion, code=1).stderr)

    def test_undo_warns_before_it_ends_the_later_quarantine_of_a_removed_host(self):
        self.custos("host", "remove", "web-1", "--yes")
        self.custos("host", "quarantine", "web-1", "off", "--yes")
        self.script("undo", self.last_change(), "--yes")
        shutting_out = self.last_change()
        self.custos("host", "quarantine", "web-1", "--reason", "stolen")
        self.assertRegex(self.script("undo", shutting_out, code=USAGE).stderr,
                         "quarantined web-1 again.*stolen")


class ServerDown(JoinedSiteTest):
    NODES = ("n1", "n2", "n3")

    def test_growth_and_a_quarantine_need_no_consent_but_a_possible_loss_does(self):
        self.custos("host-group", "create", "hr", "--hosts", "web-1,web-2")
        self.stack.stop("n3")
        self.script("host-group", "set", "hr", "--add", "web-3")
        self.script("host-group", "create", "db", "--hosts", "db-*")
        self.assertIn("n3", self.script("host-group", "set", "hr", "--remove", "web-2", code=USAGE).stderr)
        self.assertIn("n3 has not confirmed", self.script("host", "quarantine", "web-1", code=NOT_YET).stderr)
        self.assertIs(self.stored("hosts/web-1")["quarantined"], True)
        self.script("host", "remove", "web-1", "--yes", code=NOT_YET)


if __name__ == "__main__":
    main()
