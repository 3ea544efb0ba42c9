#!/usr/bin/env python3
"""Approvals and update rules accept only the boots that they promise to. Recorded boots of real machines are
edited and played to software TPMs. --binaries says where the programs are."""

import dataclasses
import hashlib
import json
import pathlib
import socket
import struct
import tempfile
import unittest

from stack import Stack, test_arguments, wait_for

RECORDED = pathlib.Path(__file__).resolve().parents[2] / "data/attestation"
OLD_KERNEL = "machines/debian-12-updates/6.1.0-59.bin"
NEW_KERNEL = "machines/debian-12-updates/6.12.121-after-upgrade.bin"
UNIFIED_KERNEL = "machines/debian-13-uki/boot.bin"
NO_SECURE_BOOT = "eventlogs/ubuntu-2104-no-secure-boot.bin"
BANKS = {4: "sha1", 11: "sha256", 12: "sha384"}
EV_NO_ACTION, EV_IPL = 0x3, 0xD
HOSTS = ("a", "b", "c")


@dataclasses.dataclass
class Event:
    pcr: int
    kind: int
    digests: dict
    data: bytes

    def measure(self, content):
        self.digests = {bank: hashlib.new(BANKS[bank], content).digest() for bank in self.digests}


class Boot:
    """The events of a recorded log. Methods that edit them return the boot."""

    def __init__(self, name):
        log = (RECORDED / name).read_bytes()
        at = 32 + int.from_bytes(log[28:32], "little")
        self.header, self.events = log[:at], []

        def take(size):
            nonlocal at
            at += size
            return log[at - size:at]

        while at < len(log):
            pcr, kind, count = struct.unpack("<III", take(12))
            digests = {}
            for _ in range(count):
                bank, = struct.unpack("<H", take(2))
                digests[bank] = take(hashlib.new(BANKS[bank]).digest_size)
            self.events.append(Event(pcr, kind, digests, take(*struct.unpack("<I", take(4)))))

    def log(self):
        out = self.header
        for e in self.events:
            out += struct.pack("<III", e.pcr, e.kind, len(e.digests))
            out += b"".join(struct.pack("<H", bank) + digest for bank, digest in e.digests.items())
            out += struct.pack("<I", len(e.data)) + e.data
        return out

    def extensions(self):
        """The arguments of tpm2_pcrextend. The software TPMs have no SHA-1 bank."""
        return [f"{e.pcr}:" + ",".join(f"{BANKS[bank]}={digest.hex()}" for bank, digest in e.digests.items()
                                       if BANKS[bank] != "sha1")
                for e in self.events if e.kind != EV_NO_ACTION]

    def with_file(self, label, content):
        """The last file in PCR 9 with this label has other content."""
        [e for e in self.events if e.pcr == 9 and label in e.data][-1].measure(content)
        return self

    def with_kernel(self, content):
        """The kernel has other content under the same name."""
        kernel = [e for e in self.events if e.pcr == 4][-1].digests
        for e in self.events:
            if e.digests == kernel:
                e.measure(content)
        return self.with_file(b"vmlinuz", content)

    def with_text(self, old, new):
        """GRUB's commands have another text."""
        for e in self.events:
            if e.pcr == 8 and old in e.data:
                e.data = e.data.replace(old, new)
                e.measure(e.data.rstrip(b"\0").split(b": ", 1)[1])
        return self

    def with_loader_options(self, options):
        """systemd-boot passes these arguments, which it measures into PCR 12 and Linux into PCR 9."""
        wide = (options + "\0").encode("utf-16-le")
        self.events.append(Event(12, EV_IPL, self.events[0].digests, wide))
        self.events[-1].measure(wide)
        return self.with_file(b"LoadOptions", wide)

    def announcement(self, pcrs):
        return [{"pcr": e.pcr, "type": e.kind, "digest": e.digests[11].hex(),
                 "text": e.data.rstrip(b"\0").decode() if e.pcr == 8 else ""}
                for e in self.events if e.pcr in pcrs]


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
        for name, recorded in (("grub", OLD_KERNEL), ("unified", UNIFIED_KERNEL), ("open", NO_SECURE_BOOT)):
            image = s.folder / f"{name}.json"
            s.custos("image", "export", "--event-log", RECORDED / recorded, "--name", name,
                     "--image-version", "1", "--out", image)
            s.custos("image", "import", image)

    def allow_updates(self, image):
        self.stack.custos("image", "updates", image, "on", "--signer", self.stack.admin / "ca.crt")

    def reboot(self, host, boot):
        """Returns whether the host is attested with this boot; otherwise no image matched it."""
        s = self.stack
        s.stop(host)
        s.stop(f"tpm-{host}")
        s.start_tpm(host)
        s.hosts[host]["log"].write_bytes(boot.log())
        s.run("tpm2_pcrextend", *boot.extensions(), env={"TPM2TOOLS_TCTI": s.hosts[host]["tcti"]})
        s.start_host(host)
        wait_for(f"{host} has a verdict", lambda: s.status_of(host)["state"] in ("attested", "failed"))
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
            boot = Boot(NEW_KERNEL).with_text(b"c0570500", disk).with_file(b"initrd", disk)
            self.assertFalse(self.reboot(host, boot.with_kernel(b"back door") if host == "c" else boot))
        changes = {host: self.verdict(host)["change"] for host in HOSTS}
        self.assertEqual(len({change.partition(" [digest ")[0] for change in changes.values()}), 1, changes)
        done = s.custos("host", "approve", "a", "--like", "--yes", check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("c is left out", done.stderr)
        # The node compares the digest too, so the console and scripts are covered.
        status, answer = s.post_json("n1", "/attestation/v1/hosts/c/approve", {"change": changes["a"]})
        self.assertEqual(status, 412, answer)
        self.assertEqual([self.attests(host) for host in HOSTS], [True, True, False])

    def test_records_name_the_person_and_the_boot(self):
        s = self.stack
        self.assertFalse(self.reboot("a", Boot(NEW_KERNEL).with_kernel(b"on record")))
        boot = s.custos_json("host", "approve", "a")
        expected = f"{boot['id']} of {boot['image']}: {boot['change']} "
        s.custos("host", "approve", "a", "--withdraw")
        for action in ("host.approve", "host.withdraw"):
            wait_for(f"{action} names the boot", lambda one=action: self.last_record(one)[0] == expected)
            behalf = self.last_record(action)[1]
            self.assertEqual(behalf["for"], "admin")
            self.assertTrue(behalf["task"])

    def test_no_announcement_without_secure_boot(self):
        self.allow_updates("open")
        self.assertTrue(self.reboot("a", Boot(NO_SECURE_BOOT)))
        unsigned = Boot(NO_SECURE_BOOT).with_file(b"vmlinuz", b"unsigned kernel")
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
        self.assertRegex(done.stderr, r"^b: the announced boot is withdrawn.*\n$")
        self.assertTrue(self.reboot("a", first), "the boot that was running")
        self.assertTrue(self.attests("b"))
        self.assertFalse(self.reboot("b", second))


if __name__ == "__main__":
    ARGUMENTS = test_arguments()
    unittest.main()
