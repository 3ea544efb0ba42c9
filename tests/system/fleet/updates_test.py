#!/usr/bin/env python3
"""Approvals of firmware and of next boots: what they accept, how they combine, and how they end."""

from servers import EV_VARIABLE, FleetTest, first_in, with_card

from hosts.recorded_log import EV_IPL, Event
from joined_site import main

CONFIRMED = {"Custos-Confirm": "yes"}


def without_secure_boot(boot):
    state = next(e for e in boot.events if (e.pcr, e.kind) == (7, EV_VARIABLE))
    state.data = state.data[:-1] + b"\0"
    state.measure(state.data)


def with_setting(boot):
    first_in(boot, 1).measure(b"another setting")


def with_stub_argument(boot):
    text = "selinux=0\0".encode("utf-16-le")
    boot.events.append(Event(12, EV_IPL, dict(boot.events[-1].digests), text))
    boot.events[-1].measure(text)


class Updates(FleetTest):
    def setUp(self):
        super().setUp()
        self.first, self.second = self.add("dell", 1), self.add("dell", 2)
        self.approve("dell-1", "--as-image", "web", "--like")

    def approve_after_reboot(self, server, *options, **how):
        self.assertFalse(self.comes_back(server, **how))
        is_unusual = "UNUSUAL" in self.question(server.name)
        return (self.approve_unusual if is_unusual else self.approve)(server.name, *options).stdout

    def test_a_host_that_reboots_early_is_not_called_the_only_one_with_its_change(self):
        early = self.add("dell", 3)
        self.approve(early.name, "--trust-tpm")
        for server in self.first, self.second, early:
            server.install("6.1.0-2")
            self.announce(server)
        self.assertFalse(self.comes_back(early))
        self.assertIn("dell-3 (it has rebooted", self.question())

    def test_withdrawn_firmware_is_refused_despite_approvals_old_files_and_new_versions(self):
        a, b, s = self.first, self.second, self.stack
        key, export, image = self.create_key(b.name), self.folder / "site.yaml", self.folder / "2.json"
        [old] = s.custos_json("image", "firmware", "web")
        self.custos("export", "-o", export)
        a.firmware = 2
        self.approve_after_reboot(a, "--like")
        self.assertIn("(dell-2) will lose", self.script("image", "firmware", "web", "--withdraw",
                                                        old["id"], "--yes").stderr)
        self.assertNotEqual(s.agent(b.name, "get-key", "--ciphertext", key[0], check=False).returncode, 0)
        self.custos("apply", "-f", export)
        self.custos("image", "export", "--host", a.name, "--name", "web", "--image-version", 2,
                    "--out", image)
        self.custos("image", "import", image)
        self.assertEqual([self.attests(a), self.attests(b)], [True, False])
        self.assertIn("custos image firmware web --from", self.approve(b.name, code=77).stderr)
        self.custos("image", "firmware", "web", "--from", b.name, "--yes")
        self.assertTrue(self.opens(b.name, key))
        self.custos("undo", self.last_change(), "--yes")
        self.assertFalse(self.opens(b.name, key))

    def test_firmware_counts_only_whole_and_what_one_host_may_have_is_not_shared(self):
        a, b = self.first, self.second
        a.changes = [with_card]
        self.approve_after_reboot(a)
        a.firmware = b.firmware = 2
        self.approve_after_reboot(a, "--like")
        b.changes = [with_card]
        self.assertFalse(self.comes_back(b))
        self.custos("image", "firmware", "web", "--from", a.name, "--yes")
        self.assertTrue(self.attests(b))
        b.firmware = 1
        self.assertFalse(self.comes_back(b))

    def test_approvals_of_different_parts_combine_and_each_is_needed(self):
        b = self.second
        b.changes = [with_setting]
        self.assertIn("dell-2: firmware settings;", self.approve_after_reboot(b))
        b.changes = []
        b.install("6.1.0-2")
        self.assertIn("dell-2: kernel 6.1.0-1 -> 6.1.0-2, a different initrd", self.approve_after_reboot(b))
        b.changes = [with_setting]
        self.assertTrue(self.comes_back(b))
        key = self.create_key(b.name)
        _, of_setting = self.stack.custos_json("host", "verdict",
                                               b.name)["verdict"]["accepted_boot"].split("+")
        self.assertEqual(self.api("DELETE", f"/attestation/hosts/{b.name}/boots/{of_setting}", None,
                                  CONFIRMED)[0], 204)
        self.assertNotEqual(self.stack.agent(b.name, "get-key", "--ciphertext", key[0],
                                             check=False).returncode,
                            0)

    def test_an_approval_without_secure_boot_does_not_extend_to_announced_software(self):
        b = self.second
        self.assertIn("Debian Secure Boot CA", self.script("image", "updates", "web", "on", "--yes").stderr)
        b.changes = [without_secure_boot]
        self.approve_after_reboot(b)
        b.changes = []
        self.assertTrue(self.comes_back(b))
        b.files.install("6.1.0-1", b"rebuilt", text=b"6.1.0-1")
        self.assertEqual(self.announce(b).returncode, 0)
        b.changes = [without_secure_boot]
        self.assertFalse(self.comes_back(b))

    def test_a_next_boot_grants_nothing_until_it_is_approved_as_it_was_shown(self):
        b = self.second
        b.changes = [without_secure_boot]
        self.approve_after_reboot(b)
        b.install("6.1.0-2")
        self.assertEqual(self.announce(b).returncode, 75)
        [seen] = self.stack.custos_json("host", "approve", "--all", "--dry-run")
        many = " ".join(f"harmless{n}=1" for n in range(100))
        b.install("6.1.0-2", f"{many} z=/bin/sh...")
        self.announce(b)
        self.assertIn("+z=/bin/sh...", self.question())
        answer = self.api("POST", f"/attestation/hosts/{b.name}/approve?unusual=true",
                          {"change": seen["change"]}, CONFIRMED)
        self.assertIn("differs in another way", str(answer))
        self.assertFalse(self.comes_back(b))
        self.assertIn("+z=/bin/sh...", self.question())
        self.approve_unusual(b.name)
        b.install("6.1.0-3")
        self.announce(b)
        self.stack.stop("n1")
        self.stack.start_node("n1")
        self.assertIn("may reboot", self.approve_unusual(b.name).stdout)
        self.assertEqual((self.announce(b).returncode, self.question()), (0, ""))
        self.assertTrue(self.comes_back(b))

    def test_a_host_cannot_fill_the_log_with_next_boots(self):
        answers = []
        for number in range(40):
            self.first.install(f"6.2.0-{number}")
            answers.append(self.announce(self.first).stdout)
        self.assertIn("too many", "".join(answers[30:]))
        self.assertNotIn("too many", "".join(answers[:30]))

    def test_values_stand_in_for_firmware_or_a_missing_log_but_not_for_a_false_one(self):
        a, b = self.first, self.second
        self.assertIn("no log explains PCR 0", self.approve_after_reboot(a, "--like", unlogged=[0]))
        self.assertTrue(self.comes_back(b, unlogged=[0]))
        self.assertFalse(self.comes_back(b, unlogged=[8]))
        self.approve(b.name, code=77)
        self.assertFalse(self.comes_back(b, has_log=False))
        self.assertIn("UNUSUAL: its log", self.question())
        self.assertIn("is attested", self.approve_unusual(b.name).stdout)

    def test_a_card_hides_no_firmware_and_own_settings_survive_an_update(self):
        a, b = self.first, self.second
        [old] = self.stack.custos_json("image", "firmware", "web")
        b.changes = [with_setting, with_card]
        self.approve_after_reboot(b)
        a.firmware = 2
        self.approve_after_reboot(a, "--like")
        a.firmware, a.changes = 1, [with_card]
        self.assertFalse(self.comes_back(a))
        self.assertRegex(self.question(), " changed: +firmware .* -> .*, option ROMs")
        self.custos("image", "firmware", "web", "--withdraw", old["id"], "--yes")
        self.assertFalse(self.attests(b))
        self.approve(a.name, code=77)
        b.firmware = 2
        self.assertTrue(self.comes_back(b))

    def test_no_change_of_arguments_goes_unseen(self):
        a, b = self.first, self.second
        a.install("6.1.0-1", "apparmor=0 apparmor=1")
        self.approve_after_reboot(a)
        a.install("6.1.0-1", "apparmor=1 apparmor=0")
        self.announce(a)
        self.assertIn("apparmor=1 apparmor=0", self.approve("--all", code=75).stderr)
        b.changes = [with_stub_argument]
        self.assertFalse(self.comes_back(b))
        for host, shown in (a, "reordered"), (b, r"\+selinux=0"):
            self.assertRegex(self.question(host.name), f"UNUSUAL: other kernel arguments.*\n.*{shown}")


class ThreeNodes(FleetTest):
    NODES = ("n1", "n2", "n3")

    def test_a_next_boot_is_found_whichever_node_is_lost(self):
        server = self.add("dell", 1)
        self.approve(server.name, "--as-image", "web")
        server.install("6.1.0-2")
        self.announce(server)
        for node in self.NODES:
            self.stack.stop(node)
            self.assertIn("at the next boot", self.question(), node)
            self.stack.start_node(node)


if __name__ == "__main__":
    main()
