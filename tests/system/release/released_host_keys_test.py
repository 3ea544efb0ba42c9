#!/usr/bin/env python3
"""Today's programs open the root volumes, kept keys, virtual machines and accepted boots that earlier
releases stored in tests/data/released/. Run by ctest; --binaries is the folder of the programs, and
--released another folder with releases."""

import pathlib
import shutil
import tempfile
import unittest

from libvirt_host import LibvirtHost, why_not
from released import NODE, RELEASED, RecordedStack, enter_own_network, recorded_with
from released_host import HOST, MACHINE, VOLUME_BYTES, RootHost
from root.root_disk_test import DENIED, cryptsetup
from stack import test_arguments

BINARIES = pathlib.Path()
FOLDER = RELEASED


class Site(unittest.TestCase):
    """Each test gets its own copy of `data`, which load_tests sets. No program runs yet."""

    data: pathlib.Path

    def setUp(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-released-"))
        self.addCleanup(shutil.rmtree, folder)
        self.stack = s = RecordedStack(self.data, folder / "stack", BINARIES)
        self.addCleanup(s.close)
        self.manifest = s.manifest
        s.place(s.manifest[NODE], HOST, s.manifest[HOST])
        self.host = RootHost(s)
        header = s.folder / "volume.header"
        header.write_bytes(header.read_bytes().ljust(VOLUME_BYTES, b"\0"))
        uuid = cryptsetup("luksUUID", header).stdout.decode().strip()
        self.volume = header.rename(self.host.volumes / uuid)

    def log_of(self, member):
        return self.stack.folder / "boots" / f"{self.manifest[member]}.bin"

    def assert_opens_volume(self, key):
        done = cryptsetup("open", "--test-passphrase", "--key-file", "-", self.volume, given=key)
        self.assertEqual(done.returncode, 0, done.stderr)

    def assert_boots(self, member):
        """Boots the log that this member of the manifest names, and returns the messages of unlock-root."""
        done = self.host.initramfs(self.log_of(member))
        self.assert_opens_volume(self.host.keys()[self.volume.name])
        return done.stderr


class RootVolume(Site):
    def test_the_initramfs_gets_the_key_at_every_boot(self):
        self.stack.start_node(NODE)
        for _ in range(2):  # The first boot may write to the header.
            self.assertNotIn("from the TPM", self.assert_boots("kernel"))
        for member in ("recovery_key", "passphrase"):
            self.assert_opens_volume(self.manifest[member].encode())

    def test_an_unknown_kernel_gets_no_key(self):
        self.stack.start_node(NODE)
        self.stack.boot(HOST, "6.1.0-99")
        done = self.host.root_command("unlock-root", check=False)
        self.assertEqual((done.returncode, self.host.keys()), (DENIED, {}), done.stderr)


class ApprovedBoot(Site):
    def test_the_approved_kernel_gets_the_key(self):
        self.stack.start_node(NODE)
        self.assert_boots("approved_kernel")


class AnnouncedBoot(Site):
    def test_the_announced_boot_gets_the_key(self):
        self.stack.start_node(NODE)
        self.assertNotIn("from the TPM", self.assert_boots("announced_boot"))


class KeptKeys(Site):
    def test_the_volume_and_the_key_open_without_a_node(self):
        s, kept = self.stack, self.manifest["kept_key"]
        self.assertIn("from the TPM", self.assert_boots("kernel"))
        s.start_host(HOST)
        s.wait_state(HOST, "failed")
        opened = s.agent(HOST, "get-key", "--ciphertext", s.folder / kept["ciphertext"], "--format", "hex")
        self.assertEqual(opened.stdout, kept["key_hex"])

    def test_they_still_open_without_a_node_after_a_refresh(self):
        s = self.stack
        s.start_node(NODE)
        self.assert_boots("kernel")
        s.start_host(HOST)
        s.wait_state(HOST, "attested")
        self.host.root_command("refresh-root")
        s.stop(NODE)
        self.test_the_volume_and_the_key_open_without_a_node()


class VirtualMachine(Site):
    def test_the_machine_starts(self):
        """qemu and swtpm refuse to start with a wrong key for the disk or for the TPM's state."""
        if reason := why_not():
            self.skipTest(reason)
        s = self.stack
        s.start_node(NODE)
        self.assert_boots("kernel")
        s.start_host(HOST)
        s.wait_state(HOST, "attested")
        host = LibvirtHost(s, HOST, s.folder / "machines")
        self.addCleanup(host.kill)
        host.on()
        host.run(f"virsh define {self.manifest['machine']['definition']}; virsh start {MACHINE}")
        self.assertRegex(host.run("custos-host vm list").stdout, rf"{MACHINE} +running +machines +-\n")


# Each class runs for the folders whose manifest has its member.
CASES = {"recovery_key": RootVolume, "approved_kernel": ApprovedBoot, "announced_boot": AnnouncedBoot,
         "kept_key": KeptKeys, "machine": VirtualMachine}


def load_tests(loader, _tests, _pattern):
    suite = unittest.TestSuite()
    for member, case in CASES.items():
        for data in recorded_with(member, FOLDER):
            suite.addTests(loader.loadTestsFromTestCase(type(data.name, (case,), {"data": data})))
    return suite


if __name__ == "__main__":
    enter_own_network()
    ARGUMENTS = test_arguments(released=RELEASED)
    BINARIES, FOLDER = ARGUMENTS.binaries, ARGUMENTS.released
    if not recorded_with("recovery_key", FOLDER):
        raise SystemExit(f"{FOLDER} has no release with a root volume")
    unittest.main()
