#!/usr/bin/env python3
"""What an approval shows and who may give it, rejected boots, fingerprints, and the record of a
quarantine."""

import json
import shutil
import signal
import time

from servers import FleetTest

from administrator import make_native_provider, trust_tpm_maker
from joined_site import main
from stack import wait_for

LAB = ("5.10.0-9", "apparmor=0")
OPERATOR = ("Custos.ApproveHosts", "TrustedAdmin.ReadTrustedHosts")


def wait_for_next_second():
    """Boots at different nodes are ordered by whole seconds, and only an imitated one is faster."""
    second = int(time.time())
    wait_for("the next second", lambda: int(time.time()) > second)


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
        self.assertEqual(done.returncode, 75, done.stderr)
        self.assertIn("Ask an administrator to run `custos host approve dell-2`", done.stderr)
        self.assertIn("dell-1 is attested", done.stdout, done.stderr)
        self.assertEqual(operator("host", "approve", "dell-2").returncode, 77)
        self.assertFalse(self.opens("dell-2", key))

        self.assertIn("it moves from the image web to lab", self.approve("--all", code=75).stderr)
        self.approve("dell-2", code=64)
        warnings = self.approve_unusual("dell-2").stderr
        self.assertIn("dell-2 has moved from the image web to lab", warnings)
        self.assertIn("dell-2 has gained the keys of lab-keys", warnings)
        self.assertTrue(self.opens("dell-2", key))
        self.assertEqual(self.stored("host-boots/dell-2")["boots"][-1]["change"], planned["change"])
        self.assertIn("image web -> lab", json.dumps(self.stack.custos_json("audit", "changes")))

    def test_a_lost_record_of_the_last_boot_lets_no_operator_move_the_host_back(self):
        s, key, operator = self.stack, self.add_lab(), self.user_with(*OPERATOR)
        self.boot_into(self.host, *LAB)
        self.approve_unusual("dell-2")
        s.stop(first := s.custos_json("host", "verdict", "dell-2")["node"])
        self.script("host", "approve", "dell-2", "--withdraw", "--yes")
        wait_for_next_second()
        self.boot_into(self.host, "6.1.0-1")
        self.approve_unusual("dell-2")
        second = s.custos_json("host", "verdict", "dell-2")["node"]
        s.start_node(first)
        s.wait_agreed()
        s.stop(second)
        shutil.rmtree(s.nodes[second]["dir"] / "hosts")
        s.start_node(second)
        s.wait_agreed()

        self.boot_into(self.host, "5.10.0-10", "apparmor=0")
        self.assertIn("it has a later approval for the image web", self.question())
        self.assertEqual(operator("host", "approve", "dell-2", "--yes").returncode, 77)
        self.assertFalse(self.opens("dell-2", key))


class SeveralNodes(WebSite):
    NODES = ("n1", "n2", "n3")

    def node_of_host(self):
        return self.stack.custos_json("host", "verdict", "dell-2")["node"]

    def start_again(self, node):
        self.stack.start_node(node)
        self.stack.wait_agreed()

    def kernels_in_history(self):
        return [next(fact["label"] for fact in one["boot"]["facts"] if fact["kind"] == "kernel")
                for one in self.stack.custos_json("host", "show", "dell-2")["boots"]]

    def test_a_boot_at_another_node_interrupts_the_history_and_is_missed_aloud(self):
        first = self.node_of_host()
        self.stack.stop(first)
        wait_for_next_second()
        self.boot_into(self.host, *LAB)
        self.approve_unusual("dell-2")
        second = self.node_of_host()
        self.start_again(first)
        self.stack.stop(second)
        self.assertIn(f"verdicts of a node are missing: {second}", self.script("host", "list").stderr)
        self.host.install("6.1.0-1")
        wait_for_next_second()
        self.assertTrue(self.comes_back(self.host))
        self.assertEqual(self.node_of_host(), first)
        self.start_again(second)
        self.assertEqual(self.kernels_in_history(), ["6.1.0-1", "5.10.0-9", "6.1.0-1"])

    def test_an_earlier_boot_is_not_listed_while_the_node_of_the_running_one_is_away(self):
        self.stack.stop(first := self.node_of_host())
        self.boot_into(self.host, *LAB)
        self.approve_unusual("dell-2")
        second = self.node_of_host()
        self.start_again(first)
        self.stack.stop(second)
        [listed] = [one for one in self.stack.custos_json("host", "list") if one["host"] == "dell-2"]
        self.assertNotEqual(listed.get("kernel", {}).get("label"), "6.1.0-1")
        old = self.custos("host", "list", "--with", "kernel=6.1.0-1*")
        self.assertNotIn("dell-2", old)

    def leave_last_boot_at_another_node(self):
        """Lets a second node accept another kernel, switches the host off, and returns that node."""
        self.stack.stop(first := self.node_of_host())
        wait_for_next_second()
        self.boot_into(self.host, *LAB)
        self.approve_unusual("dell-2")
        second = self.node_of_host()
        self.start_again(first)
        self.power_off(self.host)
        self.assertEqual(self.listed_kernel("dell-2"), LAB[0])
        return second

    def listed_kernel(self, host):
        [listed] = [one for one in self.stack.custos_json("host", "list") if one["host"] == host]
        return listed.get("kernel", {}).get("label")

    def assert_boot_is_unknown_until_it_attests(self):
        wait_for("an unknown kernel", lambda: self.listed_kernel("dell-2") is None)
        self.assertIn("a node may have lost a later verdict", self.custos("host", "list"))
        self.assertIn("--unknown", self.script("host", "list", "--with", "kernel=6.1.0-1").stderr)
        self.assertIn("later boots may be missing", self.script("host", "show", "dell-2").stderr)
        report = json.loads(self.custos("report", "--format", "json", check=False).stdout)
        self.assertIn(("dell-2", "unknown"), [(one["host"], one["kernel"]) for one in report["boots"]])
        self.boot_into(self.host, "5.10.0-10")
        self.assertIn("a later one may be missing", self.question())
        self.assertEqual(self.listed_kernel("dell-2"), "5.10.0-10")

    def test_a_boot_that_left_with_its_node_is_unknown(self):
        second = self.leave_last_boot_at_another_node()
        self.stack.stop(second)
        self.custos("cluster", "remove", second, "--yes")
        self.custos("inventory", "remove-member", "demo", second, "--yes")
        self.assert_boot_is_unknown_until_it_attests()

    def test_a_boot_that_a_crash_may_have_lost_is_unknown(self):
        second = self.leave_last_boot_at_another_node()
        self.stack.stop(second, signal.SIGKILL)
        wait_for_next_second()
        self.start_again(second)
        self.assertEqual(self.listed_kernel("dell-1"), "6.1.0-1")  # It runs, and confirms its boot.
        self.assert_boot_is_unknown_until_it_attests()

    def test_a_boot_in_a_deleted_store_is_unknown(self):
        second = self.leave_last_boot_at_another_node()
        self.stack.stop(second)
        shutil.rmtree(self.stack.nodes[second]["dir"] / "hosts")
        self.start_again(second)
        self.assert_boot_is_unknown_until_it_attests()

    def test_a_boot_that_a_rolled_back_node_has_forgotten_is_unknown(self):
        node = self.node_of_host()
        folder = self.stack.nodes[node]["dir"]
        snapshot = folder.with_name("snapshot")
        self.stack.stop(node)
        shutil.copytree(folder, snapshot)
        self.start_again(node)
        wait_for_next_second()
        self.boot_into(self.host, *LAB)
        self.approve_unusual("dell-2")
        self.power_off(self.host)
        self.assertEqual((self.node_of_host(), self.listed_kernel("dell-2")), (node, LAB[0]))
        self.stack.stop(node)
        shutil.rmtree(folder)
        snapshot.rename(folder)
        wait_for_next_second()
        self.start_again(node)
        self.assert_boot_is_unknown_until_it_attests()

    def test_a_new_machine_inherits_no_boot_from_a_node_that_missed_the_forget(self):
        self.boot_into(self.host, *LAB)
        self.approve_unusual("dell-2")
        node = self.node_of_host()
        self.power_off(self.host)
        self.stack.stop(node)
        self.custos("host", "remove", "dell-2", "--yes")
        self.custos("host", "forget", "dell-2", "--yes")
        self.start_again(node)
        shutil.rmtree(self.stack.hosts["dell-2"]["dir"] / "data")
        self.new_tpm(self.host)
        self.host.install(LAB[0], "apparmor=0 quiet")
        self.power_on(self.host)
        self.stack.agent("dell-2", "join", self.token(), check=False)
        self.assertEqual(self.kernels_in_history(), [])
        self.assertNotIn("accepted for this host", self.custos("host", "show", "dell-2"))
        self.assertRegex(self.question("dell-2"), r"6.1.0-1 -> 5.10.0-9.*\+apparmor=0 \+quiet")
        self.approve_unusual("dell-2", "--trust-tpm")
        self.assertEqual(self.kernels_in_history(), ["5.10.0-9"])


class Questions(WebSite):
    def test_an_operator_approves_a_host_without_a_past_only_while_there_is_one_image(self):
        operator = self.user_with(*OPERATOR)
        self.add("dell", 4, has_certificate=True)
        self.add("dell", 5, has_certificate=True)
        trust_tpm_maker(self.stack)
        self.custos("host", "attest", "--all", check=False)
        self.assertIn("since no node knows an accepted boot", self.question("dell-4"))
        self.assertEqual(operator("host", "approve", "dell-4", "--yes").returncode, 0)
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
        self.assertIn("this boot was rejected", self.approve("dell-2", code=64).stderr)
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
        self.assertIn("overrules the rejection", self.approve_unusual("dell-2").stderr)
        self.assertTrue(self.attests(self.host))

    def test_a_rejected_boot_is_recognised_whether_it_is_announced_or_runs(self):
        self.host.install("6.2", "init=/bin/sh")
        self.announce(self.host)
        self.custos("host", "reject", "dell-2")
        self.host.install("6.2")
        self.announce(self.host)
        self.assertIn("another boot of this host was rejected", self.approve("--all", code=75).stderr)
        self.approve_unusual("dell-2")
        self.assertTrue(self.comes_back(self.host))
        self.host.install("6.2", "init=/bin/sh")
        self.announce(self.host)
        self.assertEqual(self.question(), "")
        self.assertFalse(self.comes_back(self.host))
        self.assertEqual(self.question(), "")

        self.boot_into(self.golden, "6.3", "single")
        self.custos("host", "reject", "dell-1")
        self.golden.install("6.1.0-1")
        self.assertTrue(self.comes_back(self.golden))
        self.golden.install("6.3", "single")
        self.announce(self.golden)
        self.assertEqual(self.question(), "")
        self.assertIn("overrules the rejection", self.approve_unusual("dell-1").stderr)
        self.assertTrue(self.comes_back(self.golden))

    def test_without_a_last_boot_the_question_has_every_difference_from_the_image(self):
        self.boot_into(self.host, *LAB)
        self.approve_unusual("dell-2")
        self.boot_into(self.host, LAB[0], 'apparmor=0 x="a b"')
        self.assertRegex(self.question(), r'changed: +command line: \+x="a b"')
        self.custos("host", "rename", "dell-2", "db-2", "--yes")
        self.assertFalse(self.attests(self.host))
        self.assertRegex(self.question(), r'changed: +kernel 6.1.0-1 -> 5.10.0-9.*\+apparmor=0 \+x="a b"')

    def test_after_a_boot_without_a_log_the_question_names_the_kernel_and_its_arguments(self):
        self.assertFalse(self.comes_back(self.host, has_log=False))
        self.approve_unusual("dell-2")
        self.boot_into(self.host, "5.10.0-9", "init=/bin/sh")
        question = self.question()
        self.assertRegex(question, r"had no log.*\n +changed: +kernel now 5.10.0-9, .* ro init=/bin/sh")
        self.assertRegex(question, "unchanged: firmware and Secure Boot")

    def test_a_boot_without_a_log_stands_out_each_time_and_names_only_what_differs(self):
        for kernel in ("6.1.0-2", "6.1.0-3"):
            self.host.install(kernel)
            self.assertFalse(self.comes_back(self.host, has_log=False))
            question = self.question()
            self.assertIn("UNUSUAL: its log does not show what it booted", question)
            self.assertEqual(question.count("no log explains"), 1, question)
            self.assertNotRegex(question, r" changed: .*(firmware|Secure Boot|option ROMs|partition)")
            self.assertIn("unchanged: firmware and Secure Boot", question)
            self.approve_unusual("dell-2")

    def test_a_withdrawn_boot_is_not_shown_as_accepted(self):
        self.boot_into(self.host, *LAB)
        self.approve_unusual("dell-2")
        self.power_off(self.host)
        self.approve("dell-2", "--withdraw")
        self.assertIn("refused boot", self.custos("host", "show", "dell-2"))
        self.assertNotIn("accepted for this host", json.dumps(self.stack.custos_json("report")["hosts"]))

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
        self.custos("host", "quarantine", "dell-2", "off", "--yes")
        self.assertEqual(self.stack.custos_json("undo")[0]["description"], "ended the quarantine of dell-2")
        self.custos("undo", self.last_change(), "--yes")
        self.assertEqual(self.stored("quarantines/dell-2"), first)
        self.custos("host", "remove", "dell-2", "--yes")
        self.assertEqual(self.stored("quarantines/dell-2"), {**first, "removed": True})


if __name__ == "__main__":
    main()
