#!/usr/bin/env python3
"""Boot rules, approved updates of Secure Boot and the retirement of images, through the real programs.
--binaries says where the programs are."""

import pathlib
import struct
import tempfile
import unittest
import uuid

from hosts.recorded_log import NEW_KERNEL, OLD_KERNEL, RECORDED, Boot, play
from joined_site import named
from stack import Stack, test_arguments

DATABASES = uuid.UUID("d719b2cb-3d3a-4596-a3bc-dad00e67656f").bytes_le
CERTIFICATE_LIST = uuid.UUID("a5c059a1-94e4-4aa7-87b5-ab155c2bf072").bytes_le
EV_EFI_VARIABLE_DRIVER_CONFIG = 0x80000001
EV_EFI_VARIABLE_AUTHORITY = 0x800000E0


def previous_from_menu():
    """After the update, GRUB measures the new menu and then starts the old kernel."""
    old, new = Boot(OLD_KERNEL), Boot(NEW_KERNEL)

    def choice(boot):
        return next(i for i, e in enumerate(boot.events) if e.data.startswith(b"grub_cmd: setparams"))
    new.events[choice(new):] = old.events[choice(old):]
    return new


def with_grubenv(boot, content):
    for e in boot.events:
        if e.pcr == 9 and b"grubenv" in e.data:
            e.measure(content)
    return boot


def with_certificate(boot, der):
    e = next(e for e in boot.events if e.kind == EV_EFI_VARIABLE_DRIVER_CONFIG
             and e.data.startswith(DATABASES + struct.pack("<Q", 2)))
    more = CERTIFICATE_LIST + struct.pack("<III", 44 + len(der), 0, 16 + len(der)) + bytes(16) + der
    e.data = e.data[:24] + struct.pack("<Q", len(e.data) - 36 + len(more)) + e.data[32:] + more
    e.measure(e.data)
    return boot


def program(text):
    """Returns the smallest UEFI program, and the bytes that firmware measures of it."""
    out = bytearray(1024) + text.encode().ljust(32, b"\0")
    out[0:2], out[64:68], out[328:333] = b"MZ", b"PE\0\0", b".text"
    for at, form, value in ((0x3C, "I", 64), (70, "H", 1), (84, "H", 240), (88, "H", 0x20B), (148, "I", 1024),
                            (196, "I", 16), (336, "I", 32), (344, "I", 32), (348, "I", 1024)):
        struct.pack_into("<" + form, out, at, value)
    return bytes(out), bytes(out[:152] + out[156:232] + out[240:])


class BootRules(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-rules-")))
        self.stack = s = Stack(self.folder, ARGUMENTS.binaries)
        self.addCleanup(s.close)
        s.add_host("a", "6.1.0-1")
        s.start_cluster(("n1",))
        s.trust_and_image("a")
        s.start_host("a")
        s.connect_hosts()
        s.wait_state("a", "attested")

    def import_image(self, *options, log=RECORDED / OLD_KERNEL):
        image = self.folder / "grub.json"
        self.stack.custos("image", "export", "--event-log", log, "--name", "grub", "--out", image, *options)
        return self.stack.custos("image", "import", image)

    def boot(self, boot):
        """Returns the node's verdict on this boot."""
        play(self.stack, "a", boot)
        return self.stack.node_json("n1", "/attestation/v1/hosts/a")["verdict"]

    def write(self, name, content):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_bytes(content)

    def test_the_previous_kernel_boots_from_the_menu_of_an_approved_update(self):
        self.import_image()
        self.assertIn("is not known", self.boot(Boot(NEW_KERNEL))["message"])
        self.stack.custos("host", "approve", "a", "--yes", *named(self.stack, "a"))
        self.assertTrue(self.boot(with_grubenv(previous_from_menu(), b"grub-reboot"))["accepted"])
        self.assertTrue(self.boot(with_grubenv(Boot(NEW_KERNEL), b"the boot after it"))["accepted"])
        self.stack.custos("host", "approve", "a", "--withdraw", "--yes")
        self.assertFalse(self.boot(Boot(NEW_KERNEL))["accepted"])

    def test_an_image_without_a_rule_stays_exact_and_can_be_imported_again(self):
        self.import_image("--no-rule")
        self.assertIn("is there already", self.import_image())
        self.assertFalse(self.boot(with_grubenv(Boot(OLD_KERNEL), b"changed"))["accepted"])

    def test_a_menu_that_cannot_be_predicted_is_announced(self):
        s = self.stack
        running = Boot(OLD_KERNEL)
        programs = sorted({e.digests[11]: i for i, e in enumerate(running.events) if e.pcr == 4}.items(),
                          key=lambda one: one[1])[-3:]
        names = ("esp/EFI/debian/shimx64.efi", "esp/EFI/debian/grubx64.efi", "boot/vmlinuz-1")
        for (digest, _), name in zip(programs, names):
            content, measured = program(name[-12:])
            self.write(name, content)
            for e in running.events:
                if e.digests[11] == digest:
                    e.measure(measured)
        running.with_file(b"vmlinuz", content)
        line = next(e.data for e in running.events if e.data.startswith(b"kernel_cmdline: "))
        arguments = line.rstrip(b"\0").split(b" ", 2)[2]
        menu = b"background_image /a.png\n" + b"".join(
            b"menuentry x {\n linux /boot/vmlinuz-1 %s\n initrd /boot/%s\n}\n" % entry
            for entry in ((arguments, b"one"), (arguments, b"two"), (arguments + b" single", b"one")))
        for name, content in (("boot/grub/grub.cfg", menu), ("boot/one", b"1"), ("boot/two", b"2"),
                              ("esp/EFI/debian/grub.cfg", b"background_image /a.png\n"),
                              ("running.bin", running.log())):
            self.write(name, content)
        self.import_image(log=self.folder / "running.bin")
        s.custos("image", "updates", "grub", "on", "--signer", s.admin / "ca.crt", "--yes")
        self.assertTrue(self.boot(running)["accepted"])

        done = s.agent("a", "--event-log", s.hosts["a"]["log"], "announce", "--boot", self.folder / "boot",
                       "--esp", self.folder / "esp")
        self.assertIn("2 menu entries", done.stdout)
        running.with_file(b"/boot/grub/grub.cfg", menu)
        for initrd in (b"1", b"2"):
            self.assertTrue(self.boot(with_grubenv(running.with_file(b"initrd", initrd), initrd))["accepted"])
        self.assertIn("the initrd '/boot/initrd", self.boot(running.with_file(b"initrd", b"3"))["message"])
        running.with_file(b"initrd", b"1").with_text(b" quiet", b" quiet single")
        self.assertIn("another command line: +single", self.boot(running)["message"])

    def test_a_new_certificate_is_named_and_can_be_approved_before_the_reboot(self):
        s = self.stack
        certificate = self.folder / "ca-2023.der"
        s.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=Example UEFI CA 2023",
              "-keyout", self.folder / "ca.key", "-outform", "DER", "-out", certificate)
        updated = with_certificate(Boot(OLD_KERNEL), certificate.read_bytes())
        self.import_image("--secure-boot", "on", "--authorities")
        self.assertTrue(self.boot(Boot(OLD_KERNEL))["accepted"])
        self.assertFalse(self.boot(updated)["accepted"])
        self.assertIn("db: +Example UEFI CA 2023", s.custos("host", "approve"))
        s.custos("image", "secure-boot", "grub", "--certificate", certificate, "--revocations", "--yes")
        self.assertTrue(self.boot(Boot(OLD_KERNEL))["accepted"])
        self.assertTrue(self.boot(updated)["accepted"])
        authority = next(e for e in updated.events
                         if e.kind == EV_EFI_VARIABLE_AUTHORITY and e.data.startswith(DATABASES))
        signature = bytes(16) + certificate.read_bytes()
        name = authority.data[32:36]
        authority.data = authority.data[:24] + struct.pack("<Q", len(signature)) + name + signature
        authority.measure(authority.data)
        self.assertTrue(self.boot(updated)["accepted"], "the new certificate vouches for shim")
        s.custos("image", "secure-boot", "grub", "--off", "--yes")
        self.assertFalse(self.boot(updated)["accepted"])

    def test_a_node_remembers_the_last_use_of_a_version_that_may_retire(self):
        s = self.stack
        self.import_image()
        s.custos("image", "retire", "grub", "--after-days", "30")
        self.assertTrue(self.boot(Boot(OLD_KERNEL))["accepted"])
        self.import_image("--image-version", "2", log=RECORDED / NEW_KERNEL)
        self.assertEqual(self.boot(Boot(NEW_KERNEL))["image"], "grub-2")
        s.stop("n1")
        s.start_node("n1")
        images = {one["name"]: one for one in s.node_json("n1", "/attestation/v1/images")}
        self.assertGreater(images["grub"]["last_attested"], 0)
        self.assertEqual([images[name]["retire_after_days"] for name in ("grub", "grub-2")], [30, 30])


if __name__ == "__main__":
    ARGUMENTS = test_arguments()
    unittest.main()
