#!/usr/bin/env python3
"""Who gets in, under which name, and what a name passes on. Run by ctest; --binaries is the folder of the
programs."""

import shutil
import urllib.request

from administrator import make_native_provider
from joined_site import KERNEL, JoinedSiteTest, main
from released import FAKETIME_SETTINGS, preloaded
from stack import wait_for

NEW_KERNEL = "6.1.0-2"


class Admission(JoinedSiteTest):

    def refused_join(self, machine, name, words, *options, token=None, disk_of=None):
        self.start_agent(machine, name, options=options, disk_of=disk_of)
        done = self.stack.agent(machine, "join", token or self.token(), check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(words, done.stderr + done.stdout)

    def reinstall(self, machine):
        self.stack.stop(machine)
        shutil.rmtree(self.stack.hosts[machine]["dir"] / "data")

    def key_hosts(self):
        return sorted(one["host"] for one in self.stack.custos_json("key", "list"))

    def assert_alerted(self, hosts):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.stack.nodes['n1']['ops']}/metrics") as answer:
            self.assertIn(f"custos_hosts_quarantined {hosts}\n", answer.read().decode())

    def test_a_token_grants_no_more_than_its_name_and_its_creator(self):
        self.custos("host-group", "create", "db", "--hosts", "db-*")
        installer = self.user_with("Custos.ManageInventory", "TrustedAdmin.ManageTrustedHosts")
        self.refused_join("new", "db-2", "may not grant",
                          token=installer("host", "join-token").stdout.strip())
        self.custos("trust", "settings", "--open-enrolment", "true", "--yes")
        early = self.user_with("Custos.ManageInventory")("host", "join-token").stdout.strip()
        self.custos("trust", "settings", "--open-enrolment", "false")
        self.refused_join("new", "web-2", "may not admit", token=early)
        self.refused_join("new", "anonymous", "reserved")
        self.refused_join("new", "--all", "as an option")
        token = self.token("--host", "web-*")
        self.refused_join("new", "db-2", "this token is for web-*", token=token)
        self.join("new", "web-2", token)

    def test_clones_and_repeated_joins_bind_nothing(self):
        token = self.token()
        self.join("web-2", token=token)
        self.stack.stop("web-2")
        self.refused_join("clone", "web-3", "host.key of the member web-2", disk_of="web-2")
        self.refused_join("clone", "web-2", "but another TPM")
        self.custos("host", "forget", "web-2", "--yes")
        self.refused_join("clone", "web-2", "has not proved the TPM that web-2 had", token=token)
        self.reinstall("web-1")
        self.refused_join("web-1", "web-3", "bound to host web-1", "--ek", "ecc-p384")
        self.assertEqual(sorted(self.states()), ["web-1", "web-2"])

    def test_a_quarantine_outlasts_the_binding_and_the_name(self):
        key = self.create_key("web-1", "--owner", "shared")
        self.custos("trust", "settings", "--open-enrolment", "true", "--yes")
        self.custos("host", "quarantine", "web-1")
        self.assertIn("stays in quarantine", self.custos("host", "forget", "web-1", check=False).stderr)
        self.assertFalse(self.opens("web-1", key))
        self.assertEqual(self.states(), {"web-1": "quarantined"})
        self.assert_alerted(1)
        self.start_agent("web-1", "other", options=("--ek", "ecc-p384"))
        self.assertFalse(self.opens("web-1", key))
        self.reinstall("web-1")
        self.custos("host", "remove", "web-1", "--yes")
        self.assert_alerted(0)
        self.join("successor", "web-1")
        self.refused_join("web-1", "other", "in quarantine as web-1.")
        [retired] = (name for name, state in self.states().items() if state == "removed")
        self.custos("host", "quarantine", retired, "off", "--yes")
        self.join("web-1", "other")

    def test_a_binding_with_one_key_gets_the_further_keys(self):
        s = self.stack
        self.custos("trust", "settings", "--open-enrolment", "true", "--yes")
        s.add_host("old", KERNEL)
        s.start_host("old")
        host = s.hosts["old"]
        self.custos("inventory", "add-member", "fleet", "old", "--url", f"https://127.0.0.1:{host['port']}",
                    "--certificate", host["dir"] / "data/host.crt")
        s.wait_state("old", "attested")
        self.assertNotIn("other_keys", self.stored("hosts/old"))
        clock = self.folder / "clock"
        clock.write_text("+0h")
        libraries = preloaded(self.folder / "before.so").replace("libfaketime.so", "libfaketimeMT.so")
        s.before["coordinator"] = ("env", f"LD_PRELOAD={libraries}", f"FAKETIME_TIMESTAMP_FILE={clock}",
                                   "FAKETIME_NO_CACHE=1", *map("=".join, FAKETIME_SETTINGS.items()))
        s.stop("coordinator")
        s.start_coordinator()
        clock.write_text("+1h")
        wait_for("the keys are recorded", lambda: self.stored("hosts/old").get("other_keys"))

    def test_an_unbound_host_can_be_quarantined(self):
        key = self.create_key("web-1")
        self.custos("host", "forget", "web-1", "--yes")
        self.custos("host", "quarantine", "web-1")
        self.refused_join("web-1", "web-1", "host-quarantined")
        self.custos("host", "quarantine", "web-1", "off", "--yes")
        self.assertTrue(self.opens("web-1", key))
        self.assertNotEqual(self.custos("host", "quarantine", "wbe-1", check=False).returncode, 0)

    def test_a_later_holder_of_a_name_inherits_nothing(self):
        self.custos("host-group", "create", "web", "--hosts", "web-1")
        make_native_provider(self.stack, "only", "--hosts", "web-1")
        keys = [self.create_key("web-1", "--owner", "group:web"), self.create_key("web-1"),
                self.create_key("web-1", "--owner", "shared", provider="only")]
        self.custos("host", "remove", "web-1", "--yes")
        self.assertEqual(self.states(), {"web-1": "removed"})
        self.assert_alerted(0)
        self.custos("host", "quarantine", "web-1", "off", "--yes")
        self.refused_join("successor", "web-1", "not bound to this machine's TPM")
        self.join("web-1")
        self.assertTrue(all(self.opens("web-1", key) for key in keys))
        self.custos("host", "remove", "web-1", "--yes")
        self.custos("host", "forget", "web-1", "--yes")
        self.join("successor", "web-1")
        self.assertFalse(any(self.opens("successor", key) for key in keys))
        self.assertIn("web-1.former", self.key_hosts())

    def test_everything_follows_a_rename_and_a_new_tpm(self):
        self.custos("host-group", "create", "web", "--hosts", "web-1")
        own, shared = self.create_key("web-1"), self.create_key("web-1", "--owner", "group:web")
        self.reboot("web-1", NEW_KERNEL, "failed")
        self.custos("host", "approve", "web-1", "--yes")
        self.custos("host", "rename", "web-1", "shop")
        self.assertEqual(self.key_hosts(), ["shop", "shop"])
        self.join("successor", "web-1")
        self.assertTrue(self.opens("web-1", shared), "its agent still calls itself web-1")
        self.assertFalse(self.opens("successor", shared))
        self.assertEqual(self.states(), {"shop": "attested", "web-1": "attested"})

        self.custos("host", "give-keys", "shop", "web-1")
        self.stack.stop("web-1")
        self.stack.add_host("board", NEW_KERNEL)
        self.start_agent("board", "", disk_of="web-1")
        self.wait_connected("shop")
        self.custos("host", "replace-tpm", "shop", "--yes")
        self.assertTrue(self.opens("board", own) and self.opens("successor", own))
        self.custos("host", "give-keys", "shop", "web-1", "--undo", "--yes")
        self.assertFalse(self.opens("successor", own))

    def test_approvals_end_with_their_image(self):
        key = self.create_key("web-1")
        self.custos("provider", "set", "disk", "--images", "web-12.8")
        self.reboot("web-1", NEW_KERNEL, "failed")
        self.custos("host", "approve", "web-1", "--yes")
        self.assertTrue(self.opens("web-1", key))
        self.custos("image", "delete", "web", "12.8", "--yes")
        self.custos("image", "import", self.folder / "image.json")
        self.assertFalse(self.opens("web-1", key))

    def test_an_initrd_that_marks_nothing_is_no_initramfs(self):
        s = self.stack
        make_native_provider(s, "root", "--claim", "phase=initramfs")
        key = self.create_key("web-1", provider="root")

        def opens_as_initramfs():
            word = self.folder / "word"
            word.write_text("custos:enter-initramfs")
            s.run("tpm2_pcrevent", "--tcti", s.hosts["web-1"]["tcti"], "15", word)
            self.start_agent("web-1")
            return self.opens("web-1", key)

        for kernel, approval in (NEW_KERNEL, ()), ("6.1.0-3", ("--as-image", "plain")):
            self.reboot("web-1", kernel, "failed")
            self.custos("host", "approve", "web-1", "--yes", *approval)
        for kernel in "6.1.0-1", NEW_KERNEL, "6.1.0-3":
            s.stop("web-1")
            s.boot("web-1", kernel)
            self.assertEqual(opens_as_initramfs(), kernel == "6.1.0-1", kernel)

    def test_a_forgotten_tpm_is_still_recognised(self):
        s, key = self.stack, self.create_key("web-1")
        self.custos("host", "rename", "web-1", "shop")
        self.custos("host", "forget", "shop", "--yes")
        self.wait_connected("shop")
        self.custos("host", "admit", "shop")
        self.assertTrue(self.opens("web-1", key), "under its former name")
        s.stop("web-1")
        self.custos("host", "forget", "shop", "--yes")
        self.start_agent("copy", "shop", disk_of="web-1")
        self.assertIn("clone", s.agent("copy", "join", self.token(), check=False).stderr)
        self.wait_connected("shop")
        self.assertIn("another TPM than before", self.script("host", "admit", "shop", code=64).stderr)
        self.custos("host", "quarantine", "shop")
        shutil.rmtree(s.hosts["web-1"]["dir"] / "data")
        self.start_agent("web-1", "fresh")
        self.assertIn("in quarantine as shop", s.agent("web-1", "join", self.token(), check=False).stderr)

    def test_an_old_export_admits_only_the_tpm_that_a_host_had(self):
        s, file = self.stack, self.folder / "site.yaml"
        s.add_host("old", KERNEL)
        s.start_host("old")
        self.custos("inventory", "add-member", "fleet", "old", "--yes",
                    "--url", f"https://127.0.0.1:{s.hosts['old']['port']}",
                    "--certificate", s.hosts["old"]["dir"] / "data/host.crt")
        self.custos("export", "-o", file)
        s.add_host("thief", KERNEL)
        s.stop("coordinator")
        data, saved = self.folder / "coordinator/data/db", self.folder / "saved"
        shutil.copytree(data, saved)
        s.start_coordinator()
        for board, is_admitted in (dict(s.hosts["old"]), True), (s.hosts["thief"], False):
            self.custos("host", "remove", "old", "--yes")
            self.custos("host", "forget", "old", "--yes")
            s.stop("old")
            (s.hosts["old"]["dir"] / "data/ak.tpm").unlink(missing_ok=True)
            s.hosts["old"]["tcti"] = board["tcti"]
            s.start_host("old")
            s.stop("coordinator")
            shutil.rmtree(data)
            shutil.copytree(saved, data)
            s.start_coordinator()
            self.custos("host", "remove", "old", "--yes")  # The restored inventory has it again.
            self.custos("apply", "-f", file)
            self.assertEqual(s.agent("old", "attest", check=False).returncode == 0, is_admitted)
        self.assertIn("another TPM than before", self.script("host", "admit", "old", "--yes").stderr)

    def test_tokens_end_with_the_rights_of_their_creator(self):
        for change, why in (("user remove user-0", "token"),
                            ("role set user-1 --privileges Custos.ReadInventory", "has lost the right")):
            user = self.user_with("Custos.ManageInventory", "TrustedAdmin.ManageTrustedHosts")
            token = user("host", "join-token").stdout.strip()
            self.custos(*change.split(), "--yes")
            self.refused_join("web-2", "web-2", why, token=token)

    def test_an_old_file_follows_a_rename(self):
        self.custos("host-group", "create", "hr", "--hosts", "web-1")
        self.custos("export", "-o", self.folder / "old.yaml")
        self.custos("host", "rename", "web-1", "shop")
        done = self.script("apply", "-f", self.folder / "old.yaml", "--prune", "--dry-run")
        self.assertIn("keeps its current name shop", done.stderr)

    def test_attested_needs_a_valid_acceptance(self):
        s = self.stack
        self.custos("trust", "deny", "stolen", "--host", "web-1", "--yes")
        self.assertEqual(s.status_of("web-1")["state"], "attested")
        self.assertEqual(self.states(), {"web-1": "refused"})
        self.custos("trust", "allow", "stolen", "--yes")
        self.assertEqual(self.states(), {"web-1": "attested"})
        s.stop("n1")
        shutil.rmtree(s.nodes["n1"]["dir"] / "hosts")
        s.start_node("n1")
        self.assertEqual(self.states(), {"web-1": "unconfirmed"})
        wait_for("the host has been asked to attest",
                 lambda: "1 attested" in self.custos("status", check=False).stdout, 90)


class WithThreeNodes(JoinedSiteTest):
    NODES = ("n1", "n2", "n3")

    def test_a_quarantine_is_shown_while_the_node_with_the_verdict_is_away(self):
        node = self.stack.custos_json("host", "verdict", "web-1")["node"]
        self.custos("host", "quarantine", "web-1")
        self.stack.stop(node)
        self.assertEqual(self.states(), {"web-1": "quarantined"})


if __name__ == "__main__":
    main()
