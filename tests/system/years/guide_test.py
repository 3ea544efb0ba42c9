#!/usr/bin/env python3
"""Types every block of docs/start/first-steps.md at a terminal, in order, with three hosts for the forty.
apt, update-initramfs and reboot are imitated; release/packaged_guide_test.py installs the real packages. Run
by ctest; --binaries is the folder of the programs."""

import re
import unittest

from aging_site import DENIED, main
from bound_site import HOURLY_TIMERS
from guide_machines import type_at_terminal
from guide_reader import MODELS, PAGE, PLACES, GuideReader
from manual_blocks import DOCS
from release.released_site import LAPTOP, SERVERS

TEXT = (DOCS / PAGE).read_text(encoding="utf-8")
COMMANDS_MAX, CONCEPTS_MAX, WORDS_MAX = 25, 15, 2500
# The terms that a reviewer found in the output of a year, and that the guide does not teach.
UNTAUGHT = ("node", "coordinator", "cluster", "provider", "enrolment", "update rule", "image version",
            "endorsement key", "ciphertext", "rewrap", "register", "privilege", "PCR", "tokens nor keys")
UNTAUGHT_MAX = 3
KEY_SUM = "custos-host get-key data | sha256sum"
OPEN_VOLUME = "cryptsetup open --test-passphrase --token-only /dev/vdb"


class Page(unittest.TestCase):
    def test_it_shows_a_small_product(self):
        commands = set(re.findall(r"(?:^|`)(custos(?:-host)?\s(?:(?:admin|backup|cluster|host|image|key|"
                                  r"provider|server)\s)?[a-z][a-z-]*)", TEXT, re.MULTILINE))
        concepts = re.findall(r"(?<!\*)\*(\w[\w\s]*)\*(?!\*)", TEXT)  # Each is introduced in italics.
        print(f"{len(commands)} commands, {len(concepts)} concepts")
        self.assertLessEqual(len(commands), COMMANDS_MAX, commands)
        self.assertLessEqual(len(concepts), CONCEPTS_MAX, concepts)
        self.assertLessEqual(len(TEXT.split()), WORDS_MAX)
        self.assertNotRegex(re.sub(r"\]\(.*?\)", "", TEXT),
                            r"(?i)trusted\scluster|principal|service|standby|coordinator|node|certificate")


class Year(GuideReader):
    def check_keys(self, *names):
        for name in names:
            self.assertEqual(self.wait_success(name, KEY_SUM), self.sums[name])
            self.run_on(name, OPEN_VOLUME)

    def check_reboot(self, *names):
        for name in names:
            self.hosts[name].reboot()
        self.check_keys(*names)

    def check_shut_out(self, name):
        self.wait_result(name, KEY_SUM, lambda done: done.returncode and "quarantine" in done.stderr)
        self.assertNotEqual(self.run_on(name, OPEN_VOLUME, check=False).returncode, 0)

    def check_boot_refused(self, name):
        done = self.hosts[name].run_initramfs()
        print(f"{name} boots\n{done.stderr}")
        self.assertEqual(done.returncode, DENIED, done.stderr)
        self.assertRegex(done.stderr, r"\A.*no key for the disk: .{10,200}\n.*recovery key.*\n\Z")
        self.transcript += done.stderr

    def set_up_site(self):
        self.recovery_secret = re.search(r"the backups:\n\n +(.+)", self.follow("1. Create the site"))[1]
        self.follow("2. Add two servers")
        self.follow("3. Log in")
        self.wait_three_servers()
        self.follow("4. Let the host join")
        self.follow("5. Approve the host")
        self.sums["web-1"] = self.follow("6. Get a key").splitlines(keepends=True)[-1]
        self.assertIn("authenticator", self.follow("Invite your colleagues"))
        self.follow("Add the other hosts")
        for name in PLACES["the other hosts"]:
            self.sums[name] = self.wait_success(name, KEY_SUM)
        self.assertEqual(len(set(self.sums.values())), len(MODELS))
        self.follow("Unlock data volumes")
        self.assertNotIn("pose as the initramfs", self.follow("Unlock root disks"))
        self.check_keys(*MODELS)

    def update_and_repair(self):
        self.assertIn("6.1.0-1 -> 6.1.0-2", self.follow("Update the kernel"))
        self.check_keys(*MODELS)
        first, second = self.hosts["web-1"], self.hosts["web-2"]
        first.firmware = second.firmware = 2
        first.power_off()
        self.check_boot_refused("web-1")
        for person in "ann", LAPTOP:  # An operator is not offered what only an administrator can do.
            offer = self.type_line(person, "custos host approve web-1 --like --dry-run")
            self.assertEqual("Every host of the image" in offer, person == LAPTOP, offer)
        self.follow("Update the firmware")
        self.check_reboot("web-1", "web-2")

        first.firmware = second.firmware = 3
        first.power_off()
        self.check_boot_refused("web-1")
        self.type_line("ann", "custos host approve web-1")
        self.assertIn("accepted already", self.run_on("ann", "custos host approve web-1").stdout)
        self.assertIn("accepted already", self.type_line("ann", "custos host approve --all"))
        self.assertIn("approved already", self.type_line(LAPTOP, "custos host approve web-1 --like"))
        self.check_reboot("web-1", "web-2")

        second.power_off()
        second.replace_tpm()
        self.check_boot_refused("web-2")
        second.start_system()
        self.wait_result(LAPTOP, "custos host list", lambda done: re.search("web-2 +refused", done.stdout))
        code, screen = type_at_terminal(self.site.machines["ann"], "custos host approve web-2", "")
        self.assertEqual((code, "Type yes" in screen), (DENIED, False), screen)
        self.follow("Replace a mainboard", slice(1))
        self.wait_success("web-2", HOURLY_TIMERS)
        self.follow("Replace a mainboard", slice(1, None))
        self.check_reboot("web-2")

    def shut_out(self):
        self.follow("Shut out a stolen host")
        self.check_shut_out("db-1")
        self.hosts["db-1"].power_off()
        self.check_boot_refused("db-1")
        self.assertIn("An administrator can reverse", self.follow("Undo a mistake", slice(1)))
        self.check_shut_out("web-1")
        self.type_line("ann", "custos host quarantine web-1 --reason missing")
        self.assertRegex(self.follow("Undo a mistake", slice(1, None)),
                         r"(?s)ann quarantined web-1 again.*missing.*Type yes")
        self.run_on(LAPTOP, "custos host quarantine web-1; custos host quarantine web-1")
        undone = self.run_on(LAPTOP, f"custos undo {self.site.custos('undo')[0]['number']} --yes")
        self.assertIn("ends the quarantine of web-1", undone.stderr)
        self.check_keys("web-1")
        self.follow("When a colleague leaves")
        self.assertNotEqual(self.run_on("ann", "custos host list", check=False).returncode, 0)

    def use_named_site(self):
        self.type_line(LAPTOP, "custos admin token bob --role administrator")
        for command, hint in (("login LOGIN-TOKEN", "password"), ("host-group create g --hosts x", "undo")):
            self.assertIn(f"custos --site lab {hint}", self.type_line("ann", f"custos --site lab {command}"))
        self.type_line(LAPTOP, "custos host-group delete g")  # Its unknown host would need attention.

    def rotate_and_report(self):
        old = {key["primary_key"] for key in self.site.custos("key list")}
        self.follow("Back up and rotate")
        self.wait_success("web-1", f"custos-host rewrap; {HOURLY_TIMERS}")
        self.site.wait_answer("key list --host web-1", lambda keys: [
            key["primary_key"] in old for key in keys] == [False] * 3)
        self.follow("Report to the auditor")
        self.assertIn("stolen", self.run_on(LAPTOP, "cat report-*.html").stdout)

    def lose_servers(self):
        for server in SERVERS:
            for unit in ("custos-node", "custos-coordinator"):
                self.site.machines[server].kill(unit)
        self.site.systemctl("restart", SERVERS)
        self.check_reboot("web-1", "web-2")
        self.wait_success(LAPTOP, "custos status")
        self.follow("Start after a power cut")

        self.add_server("n3")
        self.check_keys("web-1")
        self.site.wait_answer("coordinator list")
        self.follow("Replace a lost server")
        self.wait_three_servers()

        for server in SERVERS:
            self.add_server(server)
        self.copy(LAPTOP, "custos-backups", "n1", "backups")
        self.follow("Restore the site", slice(2))
        self.wait_three_servers()
        self.assertIn("keeps the changes made since",
                      self.type_line("n1", "custos restore backups --take-over"))
        self.assertEqual(self.follow("Restore the site", slice(2, None)), self.sums["web-1"])
        self.wait_success("web-1", HOURLY_TIMERS)  # The backup has its volumes under the old primary keys.
        self.site.wait_answer("key list --host web-1", lambda keys: all(key["current"] for key in keys))
        self.check_reboot("web-1", "web-2")
        self.hosts["db-1"].start_system()
        self.check_shut_out("db-1")

    def test_the_hosts_keep_their_keys_and_the_stolen_one_gets_none(self):
        self.set_up_site()
        self.update_and_repair()
        self.shut_out()
        self.use_named_site()
        self.rotate_and_report()
        self.lose_servers()
        used = [term for term in UNTAUGHT if re.search(rf"(?i)\b{term}s?\b", self.transcript)]
        print("untaught:", used)
        self.assertLessEqual(len(used), UNTAUGHT_MAX, used)
        self.assertEqual(self.followed, TEXT.split("```")[1::2])
        self.assertNotRegex(TEXT, r"\n\n {4}", "an indented block would not be run")
        self.assertRegex(self.type_line(LAPTOP, "custos host approve web-1 --withdraw"),
                         r"(?s)\AThis withdraws.*Type yes.*Withdrawn")
        self.type_line(LAPTOP, "custos cluster rekey")
        self.assertEqual(self.run_on(LAPTOP, "ls .config/custos").stdout, "context\n")


if __name__ == "__main__":
    main()
