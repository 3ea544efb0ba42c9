#!/usr/bin/env python3
"""A write changes only what it mentions, and doing something again keeps the earlier choices."""

import json

import ima_lists
from administrator import passphrase_file
from joined_site import JoinedSiteTest, main


class Kept(JoinedSiteTest):
    def exported(self):
        file = self.folder / "trust.yaml"
        self.custos("export", "-o", file)
        return file

    def test_an_old_file_or_backup_keeps_the_primary_key_and_the_signing_request(self):
        s, backup = self.stack, self.folder / "old.backup"
        s.start_kmip()
        s.create_provider("vault")
        file, phrase = self.exported(), ("--passphrase-file", passphrase_file(s))
        self.custos("backup", "create", "--node", "n1", "--out", backup, *phrase)
        self.custos("provider", "rotate", "vault")
        self.custos("provider", "csr", "vault")
        current = self.stored("key-providers/vault")
        self.assertIn("client_certificate_request", current)
        for old in ("apply", "-f", file), ("backup", "restore-object", backup, "provider/vault", *phrase):
            self.custos("provider", "set", "vault", "--burst", 70)
            number = self.last_change()
            self.custos(*old)
            self.assertEqual(self.stored("key-providers/vault"), current, old)
            self.assertEqual(self.last_change(), number + 1)
        self.custos("provider", "set", "vault", "--hosts", "web-1")
        for consent, hosts in ((), ["web-1"]), (("--yes",), []):
            self.custos("backup", "restore-object", backup, "provider/vault", *phrase, *consent)
            self.assertEqual(self.stored("key-providers/vault")["access"].get("hosts", []), hosts)

    def test_prune_keeps_what_came_later_and_is_in_use(self):
        s = self.stack
        self.custos("host-group", "create", "hr", "--hosts", "web-1")
        file = self.exported()
        self.join("web-2", token=self.token("--host-group", "hr"))
        self.reboot("web-2", "6.1.0-2", "failed")
        self.custos("host", "approve", "web-2", "--as-image", "db", "--yes")
        self.custos("trust", "deny", "stolen", "--host", "web-1", "--yes")
        self.custos("host-group", "create", "unused", "--hosts", "web-1")
        key = self.create_key("web-2", "--owner", "group:hr")
        rows = s.custos_json("apply", "-f", file, "--prune")
        self.assertEqual({row["name"]: row["outcome"] for row in rows},
                         {"unused": "done", "db": "kept", "stolen": "kept"})
        self.assertRegex(" ".join(rows[-1]["warnings"]), "the joined host web-2.*host web-2 of fleet stays")
        self.assertTrue(self.opens("web-2", key))
        self.custos("apply", "-f", file, "--prune", "--yes")
        self.assertFalse(self.opens("web-2", key))
        self.custos("apply", "-f", file, "--prune", "--dry-run")

    def test_what_is_left_out_widens_nothing(self):
        self.assertEqual(self.api("PUT", "/configuration/settings/settings", {"token_life_s": 600})[0], 204)
        self.assertIs(self.stored("settings/settings")["open_enrolment"], False)
        self.custos("provider", "set", "disk", "--hosts", "web-1", "--claim", "status=affirming")
        rule, file = self.stored("key-providers/disk")["access"], self.folder / "short.json"
        file.write_text(json.dumps({"custos": 1, "trust_authority_clusters": {
            "demo": {"key_providers": {"disk": {"type": "native", "description": "new"}}}}}))
        self.assertIn("keeps access.claims, access.hosts", self.script("apply", "-f", file, "--yes").stderr)
        self.assertEqual(self.stored("key-providers/disk")["access"], rule)
        partial = {"type": "native",
                   "access": {"hosts": None, "host_groups": [], "claims": {"ima": ["false"]}}}
        self.assertEqual(self.api("PUT", "/configuration/key-providers/disk", partial)[0], 204)
        rule["claims"]["ima"] = ["false"]
        self.assertEqual(self.stored("key-providers/disk")["access"], rule)
        self.custos("apply", "-f", file, "--prune", "--yes")
        self.assertFalse(any(self.stored("key-providers/disk")["access"].values()))

        file.write_text(json.dumps({"custos": 1, "services": {"kms": {}}}))
        plan = self.script("--json", "apply", "-f", file, "--prune", "--yes", "--dry-run", code=2)
        self.assertEqual([row["name"].split()[0] for row in json.loads(plan.stdout)], ["kms"])

    def test_a_new_version_keeps_the_checks_of_the_image(self):
        s, file = self.stack, self.folder / "version.json"
        host = s.hosts["web-1"]
        s.stop("web-1")
        s.boot("web-1", "6.1.0-3")
        ima_lists.measure(host, ima_lists.files(600, name_bytes=2000), begin=True)  # Nodes keep 1 MiB.

        def add_version(version, *export, then=()):
            self.custos("image", "export", "--name", "web", "--image-version", version, "--out", file,
                        *export)
            printed = self.script("image", "import", file, *then).stderr
            return printed, self.stored(f"base-images/web-{version}")

        log = ("--event-log", host["log"])
        _, first = add_version(13, *log, "--ima-log", host["ima"], "--secure-boot", "log",
                               "--pcrs", "0-4,6-9,12-14", then=["--yes"])
        self.custos("image", "delete", "web", "12.8", "--yes")
        self.start_agent("web-1")
        s.wait_state("web-1", "attested")
        self.wait_connected("web-1")
        simulated = self.api("POST", "/attestation/simulate",
                             {"erase": [{"kind": "tpm-cas", "name": "tpm-maker"}]})
        self.assertTrue(simulated[1]["hosts"][0]["before"]["accepted"])
        _, second = add_version(14, "--host", "web-1")
        for member in "ima", "secure_boot", "pcrs":
            self.assertEqual(second[member], first[member], member)
        self.assertIn("does not check PCR 0",
                      add_version(15, *log, "--pcrs", "1-9,14", then=["--yes"])[0])
        self.assertNotIn("ima", add_version(16, *log, then=["--no-inherit"])[1])

    def test_a_renewal_and_a_replaced_node_keep_their_choices(self):
        s = self.stack
        for options in ("--role", "auditor"), ():
            self.custos("cluster", "certificate", "--name", "ann", *options,
                        "--out-dir", self.folder / str(next(self.numbers)))
            self.assertEqual(self.stored("principals/ann")["role"], "auditor")
        node, tpm = s.new_node("n2"), ("--tcti", s.hosts["web-1"]["tcti"])
        s.stop("web-1")
        s.make_member("n2", "n1", "--node-key", "tpm", *tpm)
        s.make_member("n2", "n1", "--replace", *tpm)
        self.assertTrue((node["dir"] / "node/node-key.tpm").exists())
        self.assertFalse((node["dir"] / "node/node.key").exists())

    def test_the_agent_keeps_its_endorsement_key_when_it_gets_the_password(self):
        s, password = self.stack, self.folder / "endorsement"
        s.add_host("web-2", "6.1.0-1")
        s.run("tpm2_changeauth", "-T", s.hosts["web-2"]["tcti"], "-c", "endorsement", "secret")
        self.join("web-2")
        self.assertIn("host.ek_second_choice", s.log_of("web-2"))
        key = self.create_key("web-2")
        password.write_text("secret")
        password.chmod(0o600)
        (s.hosts["web-2"]["dir"] / "data/ak.tpm").unlink()  # The agent has to enrol again.
        self.start_agent("web-2", options=("--tpm-endorsement-password-file", password))
        self.assertTrue(self.opens("web-2", key))


if __name__ == "__main__":
    main()
