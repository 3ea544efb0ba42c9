#!/usr/bin/env python3
"""Approvals and update rules accept only the boots that they promise to. Recorded boots of real machines are
edited and played to software TPMs. --binaries says where the programs are."""

import json
import pathlib
import socket
import tempfile
import unittest

from hosts.recorded_log import NEW_KERNEL, OLD_KERNEL, RECORDED, UNIFIED_KERNEL, Boot, play
from outside_data import outside_data
from stack import Stack, test_arguments, wait_for

HOSTS = ("a", "b", "c")


class Approvals(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-approvals-"))
        cls.stack = s = Stack(pathlib.Path(folder), ARGUMENTS.binaries)
        cls.addClassCleanup(s.close)
        for host in HOSTS:
            s.add_host(host, "6.1.0-1")
        s.start_cluster(("n1",))

        def has_newest_version():
            status = s.cluster_status("n1")
            return status and status["common_version"] == status["members"][0]["common_version_newest"]
        wait_for("the cluster has its newest version", has_newest_version)
        s.trust_and_image("a")
        for host in HOSTS:
            s.start_host(host)
        s.connect_hosts()
        for host in HOSTS:
            s.wait_state(host, "attested")
        cls.import_image("grub", RECORDED / OLD_KERNEL)
        cls.import_image("unified", RECORDED / UNIFIED_KERNEL)

    @classmethod
    def import_image(cls, name, log):
        image = cls.stack.folder / f"{name}.json"
        cls.stack.custos("image", "export", "--event-log", log, "--name", name, "--image-version", "1",
                         "--out", image)
        cls.stack.custos("image", "import", image)

    def allow_updates(self, image):
        self.stack.custos("image", "updates", image, "on", "--signer", self.stack.admin / "ca.crt", "--yes")

    def reboot(self, host, boot):
        """Returns whether the host is attested with this boot; otherwise no image matched it."""
        play(self.stack, host, boot)
        return self.attests(host)

    def attests(self, host):
        self.stack.agent(host, "attest", check=False)
        verdict = self.verdict(host)
        self.assertIn(verdict.get("check"), (None, "base-image"), verdict)
        return verdict["accepted"]

    def verdict(self, host):
        return self.stack.node_json("n1", f"/attestation/v1/hosts/{host}")["verdict"]

    def announce(self, host, boot, pcrs=(4, 8, 9, 11)):
        """Returns the node's answer, with `accepted` and `detail`."""
        question = {"op": "announce", "events": boot.announcement(pcrs), "signatures": []}
        with socket.socket(socket.AF_UNIX) as agent:
            agent.settimeout(60)
            agent.connect(str(self.stack.hosts[host]["socket"]))
            agent.sendall(json.dumps(question).encode() + b"\n")
            with agent.makefile() as answers:
                return json.loads(answers.readline())

    def assert_needs_approval(self, answer, why):
        self.assertFalse(answer["accepted"], answer)
        self.assertIn(why, answer["detail"])

    def last_record(self, action):
        """Returns the detail of the node's newest record of this action, as a text and an object."""
        def details():
            return [r["detail"] for r in self.stack.audit_records("n1") if r.get("action") == action]
        text, brace, rest = wait_for(f"a record of {action}", details)[-1].rpartition("{")
        return text, json.loads(brace + rest)

    def test_like_approves_only_the_same_kernel(self):
        s = self.stack
        for host, disk in zip(HOSTS, (b"aaaaaaaa", b"bbbbbbbb", b"cccccccc")):
            self.assertTrue(self.reboot(host, Boot(OLD_KERNEL)))  # A change starts from the last boot.
            boot = Boot(NEW_KERNEL).with_text(b"c0570500", disk).with_file(b"initrd", disk)
            self.assertFalse(self.reboot(host, boot.with_kernel(b"back door") if host == "c" else boot))
        changes = {host: self.verdict(host)["change"] for host in HOSTS}
        self.assertEqual(len({change.partition("; ")[0] for change in changes.values()}), 1, changes)
        done = s.custos("host", "approve", "a", "--like", "--yes", check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, "c is left out.*another model.*custos image explain c")
        # The node compares the digest too, so the console and scripts are covered.
        status, answer = s.post_json("n1", "/attestation/v1/hosts/c/approve", {"change": changes["a"]})
        self.assertEqual(status, 412, answer)
        self.assertEqual([self.attests(host) for host in HOSTS], [True, True, False])

    def test_records_name_the_person_and_the_boot(self):
        s = self.stack
        self.assertFalse(self.reboot("a", Boot(NEW_KERNEL).with_kernel(b"on record")))
        boot = s.custos_json("host", "approve", "a", "--yes")
        expected = f"{boot['id']} of {boot['image']}: {boot['change']} "
        s.custos("host", "approve", "a", "--withdraw", "--yes")
        for action in ("host.approve", "host.withdraw"):
            wait_for(f"{action} names the boot", lambda one=action: self.last_record(one)[0] == expected)
            behalf = self.last_record(action)[1]
            self.assertEqual(behalf["for"], "admin")
            self.assertTrue(behalf["task"])

    def test_no_announcement_without_secure_boot(self):
        log = outside_data("attestation/eventlogs/ubuntu-2104-no-secure-boot.bin")
        self.import_image("open", log)
        self.allow_updates("open")
        self.assertTrue(self.reboot("a", Boot(log)))
        unsigned = Boot(log).with_file(b"vmlinuz", b"unsigned kernel")
        self.assert_needs_approval(self.announce("a", unsigned), "an unsigned kernel could boot")
        self.assertFalse(self.reboot("a", unsigned))

    def test_no_arguments_in_the_kernel_path(self):
        self.allow_updates("grub")
        self.assertTrue(self.reboot("a", Boot(OLD_KERNEL)))
        self.assertTrue(self.announce("a", Boot(OLD_KERNEL).with_text(b"/vmlinuz", b"/linux"))["accepted"])
        hidden = Boot(OLD_KERNEL).with_text(b"/vmlinuz", b"/vmlinuz\tinit=/bin/sh\t")
        self.assert_needs_approval(self.announce("a", hidden), "may contain only")
        self.assertFalse(self.reboot("a", hidden))

    def test_no_arguments_from_systemd_boot(self):
        self.allow_updates("unified")
        self.assertTrue(self.reboot("a", Boot(UNIFIED_KERNEL)))
        honest = Boot(UNIFIED_KERNEL).with_file(b"initrd", b"rebuilt")
        self.assertTrue(self.announce("a", honest)["accepted"])
        self.assertTrue(self.reboot("a", honest))
        hidden = Boot(UNIFIED_KERNEL).with_loader_options("init=/bin/sh")
        self.assert_needs_approval(self.announce("a", hidden, (4, 9)), "does not judge the kernel")
        # The host can claim a unified kernel image, but it cannot keep systemd-boot out of PCR 12.
        self.assertTrue(self.announce("a", hidden)["accepted"])
        self.assertFalse(self.reboot("a", hidden))

    def test_updates_off_ends_announcements_that_never_ran(self):
        self.allow_updates("grub")
        first, second = (Boot(OLD_KERNEL).with_file(b"initrd", content) for content in (b"1", b"2"))
        for host in ("a", "b"):
            self.assertTrue(self.reboot(host, Boot(OLD_KERNEL)))
            self.assertTrue(self.announce(host, first)["accepted"])
            self.assertTrue(self.reboot(host, first))
        self.assertTrue(self.announce("b", second)["accepted"])
        done = self.stack.custos("image", "updates", "grub", "off", check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, r"^warning: b: the announced boot is withdrawn.*\n$")
        self.assertTrue(self.reboot("a", first), "the boot that was running")
        self.assertTrue(self.attests("b"))
        self.assertFalse(self.reboot("b", second))

    def test_apply_ends_announcements_with_their_rule(self):
        s, file = self.stack, self.stack.folder / "without-rule.yaml"
        s.custos("image", "updates", "grub", "off")
        s.custos("export", "-o", file)
        self.allow_updates("grub")
        announced = Boot(OLD_KERNEL).with_file(b"initrd", b"3")
        self.assertTrue(self.reboot("a", Boot(OLD_KERNEL)))
        self.assertTrue(self.announce("a", announced)["accepted"])
        s.custos("apply", "-f", file)
        self.assertFalse(self.reboot("a", announced))


if __name__ == "__main__":
    ARGUMENTS = test_arguments()
    unittest.main()
