#!/usr/bin/env python3
"""The scripts for initramfs-tools and dracut, with a real node and a software TPM but without a virtual
machine (initramfs_sandbox.py). Run by ctest; --binaries says where the programs are. Exit code 77: this
machine does not allow the mounts that the test needs."""

import contextlib
import hashlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import unittest
import uuid

import machines
import root_disk_test
from initramfs_kinds import Dracut, InitramfsTools
from initramfs_sandbox import BLOCK, Restarted, Sandbox, mount, unmount
from root_disk_test import HOST, PASSPHRASE, Volume, segment_with
from stack import test_arguments, wait_for

ENTER, LEAVE = b"custos:enter-initramfs", b"custos:leave-initramfs"
INSIDE = "CUSTOS_INITRAMFS_INSIDE"
CREDENTIAL = "\x0b\x05\0\0\x02maker\0io.systemd.credential:tmpfiles.extra=f /x\0\0"
SMBIOS_TABLE, OEM_STRINGS = "dmi/tables/DMI", "dmi/entries/11-1/raw"
FW_CFG = "qemu_fw_cfg/by_name/opt/io.systemd.credentials/tmpfiles.extra/raw"
OPTIONS = "efi/efivars/SystemdOptions-8cf2644b-4b0b-428f-9387-6d876050dc67"
OTHER_FIRMWARE = {"dmi/entries/1-0/raw": "model", "efi/efivars/BootOrder-8be4df61": "order"}


def descendants(pid):
    try:
        children = [int(child) for file in pathlib.Path(f"/proc/{pid}/task").glob("*/children")
                    for child in file.read_text().split()]
    except (FileNotFoundError, ProcessLookupError):
        return []  # The process has ended meanwhile.
    return children + [one for child in children for one in descendants(child)]


class Boots(root_disk_test.Site):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.box = Sandbox(root_disk_test.BINARIES, cls.stack.folder)
        cls.addClassCleanup(cls.box.close)
        h = cls.stack.hosts[HOST]
        cls.box.write("etc/custos/host.toml", f'tcti = "{h["tcti"]}"\nevent-log = "{h["log"]}"\n'
                                              f'ima-log = "{h["ima"]}"\n')

    def setUp(self):
        super().setUp()
        self.crypttab = {}
        mount("--bind", self.volumes, self.box.root / "dev/disk/by-uuid")
        self.addCleanup(unmount, self.box.root / "dev/disk/by-uuid")

    def bind(self, name, options="luks", wait=0):
        volume = Volume(self.volumes)
        self.good(self.command("bind-root", volume.file, "--password-file", "-", "--boot-wait-seconds", wait,
                               given=PASSPHRASE.decode()))
        self.crypttab[name] = (volume, options)
        return volume

    def type_passphrase(self, name, volume):
        self.box.run(f"printf %s '{PASSPHRASE.decode()}' | add-mapping {name} {volume.file} --key-file -")
        return name

    def initramfses(self, mount_system, kinds=(InitramfsTools, Dracut)):
        """Yields each kind of initramfs, made on a running system that `mount_system` mounts."""
        box = self.box
        for kind in (one(box) for one in kinds):
            box.power_on()
            for name, (volume, _) in self.crypttab.items():
                self.type_passphrase(name, volume)
            mount_system()
            box.write(kind.crypttab, "".join(f"{name} /dev/disk/by-uuid/{volume.uuid} none {options}\n"
                                             for name, (volume, options) in self.crypttab.items()))
            settings = box.root / "etc/custos/root"
            shutil.rmtree(settings)
            shutil.copytree(self.folder / "etc", settings)
            box.run(kind.MAKE)
            shutil.rmtree(settings)
            shutil.copytree(box.root / kind.made / "etc/custos/root", settings)
            yield kind

    def power_on(self, arguments=""):
        self.reboot()
        self.box.power_on(arguments)

    def unlock(self, kind, arguments="", before_open=""):
        self.power_on(arguments)
        self.box.write("run/before-open", before_open)
        self.box.finish(kind.start_fetching())
        kind.open_volumes()
        self.box.write("run/before-open", "")

    def secrets(self):
        run = self.box.root / "run/custos-root"
        return [file.name for pattern in ("keys/*", "headers/*", "*.lease") for file in run.glob(pattern)]

    def expect_marks(self, *words):
        expected = bytes(32)
        for word in words:
            expected = hashlib.sha256(expected + hashlib.sha256(word).digest()).digest()
        read = self.stack.run("tpm2_pcrread", "--tcti", self.stack.hosts[HOST]["tcti"], "sha256:15").stdout
        self.assertIn(expected.hex(), read.lower(), self.box.screen)

    def expect_start(self, kind):
        kind.start_system()
        self.assertEqual((self.secrets(), self.box.read("kernel/sysrq")), ([], "438\n"))

    def expect_restart(self, kind, why):
        with self.assertRaisesRegex(Restarted, why):
            kind.start_system()
        self.assertEqual(self.secrets(), [])

    def refuse_at_prompt(self, kind, kernel):
        """Returns when the initramfs has been refused again beside its prompt."""
        def verdict():
            return self.stack.custos_json("host", "verdict", HOST)["verdict"]
        self.reboot(kernel)
        self.box.power_on()
        self.assertIn("restarts by itself", self.box.finish(kind.start_fetching()))
        kind.await_approval()
        first = verdict()["at"]
        wait_for("it asks again", lambda: verdict()["at"] > first + 1)
        self.assertEqual(self.secrets(), [])

    def test_a_refused_boot_restarts_after_an_approval_unless_it_has_gone_on(self):
        volume, run = self.bind("root"), self.box.root / "run"
        for number, kind in enumerate(self.initramfses(lambda: self.box.mount_system("root"))):
            self.refuse_at_prompt(kind, f"7.0.{number}")
            waiter = pathlib.Path("/proc", (run / "custos-root/waiting/pid").read_text().strip())
            self.box.mount_system(self.type_passphrase("root", volume))
            self.expect_start(kind)
            wait_for("the wait has ended", lambda one=waiter: not (one / "exe").exists())
            self.assertFalse((run / "restarted").exists())

            self.refuse_at_prompt(kind, f"7.0.{number}")
            self.stack.custos("host", "approve", HOST, "--yes")
            wait_for("the machine restarts", (run / "restarted").exists)
            self.reboot(f"7.0.{number}")
            self.box.power_on()
            self.assertIn("has its key from", self.box.finish(kind.start_fetching()))

    def test_the_crash_kernel_gets_no_custos(self):
        self.bind("root")
        for kind in self.initramfses(lambda: self.box.mount_system("root"), (Dracut,)):
            self.assertIn("declined", self.box.run(
                kind.MAKE.replace("check && install", "IN_KDUMP=1 check || echo declined")))

    def test_a_volume_is_opened_with_the_header_that_was_verified(self):
        volume = self.bind("root", "luks,discard,key-slot=0,keyfile-size=8,keyfile-offset=4,"
                                   "keyscript=/bin/false")
        original = volume.file.read_bytes()
        volume.rewrite_metadata(segment_with(encryption="cipher_null-ecb"))
        changed = shutil.copy(volume.file, self.folder / "changed")
        volume.file.write_bytes(original)
        for kind in self.initramfses(lambda: self.box.mount_system("root")):
            self.unlock(kind, before_open=f"cp {changed} {volume.file}")
            self.assertIn("cipher_null", self.box.run(f"cryptsetup luksDump {volume.file}"))
            self.assertRegex(self.box.read(f"{BLOCK}/root/header"), r"cipher: aes-xts-plain64\s+sector")
            self.assertIn("discard", self.box.read("run/options"))
            self.assertFalse(kind.offers_shell())
            self.box.mount_system("root")
            self.expect_start(kind)
            self.expect_marks(ENTER, LEAVE)
            volume.file.write_bytes(original)

    def test_a_system_that_is_not_on_verified_volumes_does_not_start(self):
        box = self.box
        first, _ = self.bind("first"), self.bind("second-disk")
        (self.folder / "other").mkdir()
        twin = Volume(self.folder / "other", "--uuid", first.uuid)

        def mount_system(mirror=lambda: "second-disk", usr=lambda: "first"):
            array = box.add_device("md0", "first", mirror())
            box.mount_system(box.add_device("vg-root", box.add_partition(array)))
            box.mount_system(box.add_device("vg-usr", usr()), "usr")

        for kind in self.initramfses(mount_system):
            self.assertNotIn("warning", box.screen)
            self.unlock(kind)
            mount_system()
            self.expect_start(kind)
            self.unlock(kind)
            mount_system(mirror=lambda: box.add_device("sdc"))
            self.expect_restart(kind, "/ is not on a verified volume: it is stored on sdc")
            self.unlock(kind)
            mount_system(usr=lambda: box.add_device("sdc"))
            self.expect_restart(kind, "/usr is not on a verified volume")
            # One volume fails to open, and a disk with its UUID is opened at the prompt instead.
            self.unlock(kind, before_open='[ "$name" != first ] || exit 1')
            self.type_passphrase("first", twin)
            mount_system()
            self.expect_restart(kind, "through the mapping first")

    def test_every_device_of_a_btrfs_root_is_checked(self):
        if "btrfs" not in pathlib.Path("/proc/filesystems").read_text(encoding="ascii"):
            self.skipTest("the kernel has no btrfs")
        if not os.access("/dev/loop-control", os.W_OK):
            self.skipTest("this machine has no loop devices")
        box, name, loops = self.box, uuid.uuid4(), []
        for disk in (self.folder / "a", self.folder / "b"):
            disk.touch()
            os.truncate(disk, 128 << 20)
            loops.append(self.stack.run("/sbin/losetup", "--find", "--show", disk).stdout.strip())
            self.addCleanup(self.stack.run, "/sbin/losetup", "--detach", loops[-1])
        self.addCleanup(box.unmount_system)
        self.stack.run("/sbin/mkfs.btrfs", "--quiet", "--uuid", name, *loops)
        self.bind("first")
        self.bind("second")

        def mount_system(second="second"):
            mount("-t", "btrfs", "-o", f"device={loops[1]}", loops[0], box.root / "sysroot")
            entries = sorted(pathlib.Path(f"/sys/fs/btrfs/{name}/devices").iterdir())
            for entry, device in zip(entries, ("first", second), strict=True):
                box.link_device(entry.relative_to("/"), device)

        for kind in self.initramfses(mount_system):
            self.unlock(kind)
            mount_system()
            self.expect_start(kind)
            self.unlock(kind)
            mount_system(box.add_device("sdc"))
            self.expect_restart(kind, "stored on sdc")
            self.assertEqual(box.read("etc/custos/root/unchecked-mounts").count("needs "), 2)

    def test_a_system_that_is_only_partly_bound_starts_after_a_warning(self):
        box = self.box
        self.bind("root")
        typed = Volume(self.volumes)

        def mount_system(root="root"):
            box.mount_system(root)
            box.mount_system(self.type_passphrase("usr", typed), "usr")

        for kind in self.initramfses(mount_system):
            self.assertIn("warning: /usr is not entirely on bound volumes", box.screen)
            self.unlock(kind)
            mount_system()
            self.expect_start(kind)
            self.unlock(kind)
            mount_system(box.add_device("sdc"))
            self.expect_restart(kind, "/ is not on a verified volume")
        # Only /usr is bound, and it is not mounted yet when dracut first checks.
        def mount_plain_root():
            box.mount_system(box.add_device("sda"))
            box.mount_system("root", "usr")

        for kind in self.initramfses(mount_plain_root):
            self.assertIn("warning: / is not entirely on bound volumes", box.screen)
            self.unlock(kind)
            box.mount_system(box.add_device("sda"))
            self.expect_start(kind)
            self.assertTrue(box.is_open("root"))

    def test_a_passphrase_starts_the_system_when_custos_opens_nothing(self):
        box = self.box
        volume = self.bind("root")

        def starts_with_passphrase(kind):
            self.assertFalse(box.is_open("root"))
            box.mount_system(self.type_passphrase("root", volume))
            self.expect_start(kind)

        self.stack.custos("provider", "set", "root", "--days-without-node", 7, "--yes")
        for kind in self.initramfses(lambda: box.mount_system("root")):
            self.unlock(kind, before_open="exit 1")
            self.assertIn(f"{volume.uuid}.lease", self.secrets())
            starts_with_passphrase(kind)
            self.unlock(kind, "custos.unlock=0")
            self.expect_marks(LEAVE)
            self.assertTrue(kind.offers_shell())
            starts_with_passphrase(kind)
        volume.set_token({name: value for name, value in volume.token().items() if name != "kept"})
        self.stack.stop("n1")
        for kind in self.initramfses(lambda: box.mount_system("root")):
            self.unlock(kind)
            self.expect_marks(ENTER, LEAVE)
            self.assertTrue(kind.offers_shell())
            starts_with_passphrase(kind)

    def test_the_end_of_the_initramfs_is_marked_on_every_path(self):
        box = self.box
        self.bind("root", wait=100)
        self.stack.stop("n1")
        for kind in self.initramfses(lambda: box.mount_system("root")):
            # The script that waits for a node is killed together with its child.
            self.power_on()
            stage = kind.start_fetching()
            wait_for("the first mark", (box.root / "run/custos-root/ak.tpm").exists)
            self.assertEqual(box.read("kernel/sysrq"), "0\n")
            for pid in descendants(stage.pid):
                # The loop that looks for cryptroot-unlock starts short-lived programs.
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            box.finish(stage)
            kind.open_volumes()
            self.expect_marks(ENTER, LEAVE)
            # A shell or the system starts although that script has never run.
            for step in (kind.offers_shell, kind.start_without_local_disks):
                self.power_on()
                step()
                self.expect_marks(LEAVE)
            # The TPM does not answer.
            self.power_on()
            self.stack.stop(f"tpm-{HOST}")
            with self.assertRaisesRegex(Restarted, "the TPM does not answer"):
                box.finish(kind.start_fetching())
            box.power_on("custos.unlock=0")
            box.finish(kind.start_fetching())
            self.assertTrue(kind.offers_shell())

    def visible_firmware(self, kind, files, arguments="", step=None):
        """Boots with these files in /sys/firmware, and returns those whose content systemd could read."""
        self.power_on(arguments)
        folder = self.box.root / "sys"
        mount("-t", "tmpfs", "firmware", folder)
        try:
            (folder / "kernel").mkdir()
            for name, text in files.items():
                self.box.write(f"sys/firmware/{name}", text)
            (step or kind.precede_systemd)()
            return {name for name in files
                    if (file := folder / "firmware" / name).exists() and file.read_text()}
        finally:
            unmount(folder)

    def test_systemd_finds_no_orders_from_the_firmware(self):
        self.bind("root")
        harmless = {**OTHER_FIRMWARE, SMBIOS_TABLE: "maker", OEM_STRINGS: "maker"}
        orders = {**OTHER_FIRMWARE, SMBIOS_TABLE: CREDENTIAL, OEM_STRINGS: CREDENTIAL, FW_CFG: "f /x",
                  OPTIONS: "systemd.wants=x.service"}
        for kind in self.initramfses(lambda: self.box.mount_system("root")):
            self.assertEqual(self.visible_firmware(kind, harmless), set(harmless))
            self.assertNotIn("hiding", self.box.screen)
            for arguments in "", "custos.unlock=0":
                self.assertEqual(self.visible_firmware(kind, orders, arguments),
                                 {*OTHER_FIRMWARE, SMBIOS_TABLE})
            self.assertIn("hiding the credentials in SMBIOS", self.box.screen)
            self.assertEqual(self.visible_firmware(kind, orders, "systemd.import_credentials=yes"),
                             set(orders) - {OPTIONS})
            # The kernel's module for the entries is missing.
            self.assertEqual(self.visible_firmware(kind, {SMBIOS_TABLE: CREDENTIAL}), set())

    def test_systemd_does_not_start_if_an_order_cannot_be_hidden(self):
        self.bind("root")
        for kind in self.initramfses(lambda: self.box.mount_system("root")):
            def without_room(kind=kind):
                self.box.write("run/custos-root/empty", "")  # The script needs a folder of this name.
                kind.precede_systemd()
            with self.assertRaisesRegex(Restarted, "cannot be hidden"):
                self.visible_firmware(kind, {OPTIONS: "x"}, step=without_room)
            self.assertEqual(self.visible_firmware(kind, {OPTIONS: "x"}, "custos.unlock=0", without_room),
                             {OPTIONS})

    def test_dracut_resumes_only_from_a_verified_volume(self):
        box = self.box
        self.bind("root")
        kind, = self.initramfses(lambda: box.mount_system("root"), [Dracut])
        for arguments, expected in (("", ["root"]), ("resume=/dev/sdc ro", ["root"]),
                                    ("custos.unlock=0", ["sdc"])):
            self.unlock(kind, arguments)
            box.add_device("sdc")
            command = kind.command_of("systemd-hibernate-resume.service")
            devices = ("root", "sdc") if box.is_open("root") else ("sdc",)
            resumed = [device for device in devices if box.add_node(device) and "resumes" in
                       box.run(f"! {command.replace('%i', f'dev-{device}')} || echo resumes")]
            self.assertEqual(resumed, expected)

    def test_initramfs_tools_resumes_only_from_a_verified_volume(self):
        box = self.box
        self.bind("root")
        kind, = self.initramfses(lambda: box.mount_system("root"), [InitramfsTools])

        def resume_device(device, arguments=""):
            self.power_on(arguments)
            box.write("conf/param.conf", f"export resume=/dev/{device} starttime=0\n")
            box.add_node(box.add_device("sdc"))
            box.finish(kind.start_fetching())
            return box.run(kind.INIT + 'printf %s "$resume"')
        for device in ("sdc", "absent"):
            self.assertEqual(resume_device(device), "")
            self.assertIn(f"/dev/{device} is not on verified volumes", box.screen)
            box.mount_system("root")
            self.expect_start(kind)
        self.assertEqual(resume_device("sdc", "custos.unlock=0"), "/dev/sdc")
        self.stack.stop("n1")
        self.assertEqual(resume_device("sdc"), "")

    def unplug(self, *volumes):
        for volume in volumes:
            volume.file.rename(self.folder / volume.uuid)

    def test_a_mirror_starts_without_a_dead_disk_and_nothing_takes_its_place(self):
        box = self.box
        _, dead, swap, data = (self.bind(name) for name in ("first", "second", "swap", "data"))

        def mount_system():
            box.mount_system(box.add_mirror("md0", "first", "second"))
            box.mount_system("data", "srv")
            box.write("sysroot/etc/fstab", "/dev/mapper/data /srv ext4 defaults,nofail 0 2\n"
                                           "/dev/mapper/swap none swap sw 0 0\n")
            box.add_node("swap")
            (box.root / "dev/mapper").mkdir(exist_ok=True)
            (box.root / "dev/mapper/swap").symlink_to("../swap")

        def boot(resume, device):
            self.power_on()
            box.write("sys/block/md0/md/array_state", "inactive\n")
            box.write("sys/block/md0/on-start", "")
            box.write("conf/param.conf", f"export resume={resume} starttime=0\n")
            box.add_device("sdc")
            box.add_node(device)
            box.finish(kind.start_fetching())
            return box.run(kind.INIT + 'printf %s "$resume"')

        kind, = self.initramfses(mount_system, [InitramfsTools])
        self.assertEqual(boot("/dev/swap", "swap"), "/dev/swap")
        self.assertTrue(box.is_open("swap"))
        self.expect_marks(ENTER, LEAVE)  # A resumed system must not pass for an initramfs.
        self.assertEqual(self.secrets(), [])

        # One disk is gone, and another has been formatted again with its old UUID.
        self.unplug(dead)
        Volume(self.volumes, "--uuid", data.uuid)
        self.assertEqual(boot("/dev/swap", "swap"), "/dev/swap")
        self.assertIn(f"unbind-root UUID={dead.uuid}", box.screen)
        self.assertEqual(box.read("sys/block/md0/md/array_state"), "clean\n")
        for name in ("second", "data"):
            self.assertIn("error", box.read(f"{BLOCK}/{name}/table"))
        box.mount_system(box.add_mirror("md0", "first"))
        self.expect_start(kind)

        # Disks of a stranger stand in for the swap volume and for the other half of the mirror.
        for volume in (dead, swap):
            Volume(self.volumes, "--uuid", volume.uuid)
        self.assertEqual(boot("/dev/sdc", "sdc"), "")
        box.mount_system(box.add_mirror("md0", "first", "sdc"))
        self.expect_restart(kind, "stored on sdc")

    def test_dracut_lets_nothing_take_the_place_of_a_missing_volume(self):
        box = self.box
        _, _, data = (self.bind(name) for name in ("root", "swap", "data"))

        def resumes_from(device):
            box.add_node(device)
            command = kind.command_of("systemd-hibernate-resume@.service").replace("%i", f"dev-{device}")
            # Since systemd 254 the unit has no instance, and its generator names the device.
            box.write("run/systemd/generator/systemd-hibernate-resume.service.d/90-device.conf",
                      f"[Unit]\nBindsTo=dev-{device}.device\nAfter=dev-{device}.device\n")
            single = kind.command_of("systemd-hibernate-resume.service").replace("%i", "")
            answer, = {"resumes" in box.run(f"! {one} || echo resumes") for one in (command, single)}
            return answer

        kind, = self.initramfses(lambda: box.mount_system("root"), [Dracut])
        # The script that gets the keys has not run. A resumed system must not pass for an initramfs.
        self.power_on()
        self.assertFalse(resumes_from(box.add_device("sdc")))
        self.expect_marks(LEAVE)

        Volume(self.volumes, "--uuid", data.uuid)
        self.power_on("rd.auto")
        box.add_device("sdc")
        box.finish(kind.start_fetching())
        kind.open_volumes()
        for name in ("data", f"luks-{data.uuid}"):
            self.assertIn("error", box.read(f"{BLOCK}/{name}/table"))
        self.assertTrue(resumes_from("swap"))
        self.assertFalse(resumes_from("sdc"))
        shutil.rmtree(box.root / "run/systemd/generator/systemd-hibernate-resume.service.d")
        unnamed = kind.command_of("systemd-hibernate-resume.service").replace("%i", "")
        self.assertIn("/unknown is not on a verified volume", box.run(f"! {unnamed}"))
        box.mount_system("root")
        self.expect_start(kind)

    def test_no_volume_opens_without_one_that_the_system_needs(self):
        box = self.box
        _, other = self.bind("root"), self.bind("other")
        original = other.file.read_bytes()

        def with_var():
            box.mount_system("root")
            box.mount_system("other", "var")
            box.write("sysroot/etc/fstab", "/dev/mapper/other /var ext4 defaults 0 2\n")

        def with_swap():
            box.mount_system("root")
            (box.root / "dev/disk/by-label").mkdir(exist_ok=True)
            (box.root / "dev/disk/by-label/swap").symlink_to(box.add_node("other"))
            box.write("sysroot/etc/fstab", "LABEL=swap none swap sw 0 0\n")

        def with_lvm_mirror():
            for number, lower in enumerate(("root", "other")):
                leg = box.add_device(f"leg{number}", lower)
                box.write(f"{BLOCK}/{leg}/dm/name", f"vg-root_rimage_{number}\n")
            box.mount_system(box.add_device("vg-root", "leg0", "leg1"))

        for mount_system in (with_var, with_swap, with_lvm_mirror,
                             lambda: box.mount_system(box.add_device("unchecked"))):
            other.file.write_bytes(original)
            kind, = self.initramfses(mount_system, [InitramfsTools])
            Volume(self.volumes, "--uuid", other.uuid)
            self.unlock(kind)
            self.assertIn("is not bound", box.screen)
            self.assertEqual((box.is_open("root"), self.secrets()), (False, []))
            self.assertTrue(kind.offers_shell())

    def test_an_array_below_a_volume_is_started_degraded_only_after_a_wait(self):
        box = self.box
        volume = self.bind("root")
        kind, = self.initramfses(lambda: box.mount_system("root"), [InitramfsTools])
        self.unplug(volume)
        assemble = f"cp {self.folder}/{volume.uuid} /dev/disk/by-uuid/\n"
        for late_member in (True, False):
            self.power_on()
            box.write("sys/block/md0/md/array_state", "inactive\n")
            box.write("sys/block/md0/on-start", assemble)
            if late_member:
                box.write("conf/param.conf", "export starttime=$(_uptime)\n")
                box.write("run/during-sleep", f"rm /run/during-sleep; {assemble}")
            box.finish(kind.start_fetching())
            self.assertTrue(box.is_open("root"), box.screen)
            self.assertEqual("without their missing members" in box.screen, not late_member)
            volume.file.unlink()

    def test_dracut_reports_a_missing_systemd_cryptsetup(self):
        self.bind("root")
        kind, = self.initramfses(lambda: self.box.mount_system("root"), [Dracut])
        self.assertNotIn("is missing", self.box.screen)
        printed = self.box.run(kind.MAKE.replace("check && install", "systemdutildir=/usr/lib check"))
        self.assertIn("Install the package systemd-cryptsetup", printed)

    def test_dracut_waits_for_a_volume_that_udev_has_not_reached(self):
        box = self.box
        volume = self.bind("root")
        kind, = self.initramfses(lambda: box.mount_system("root"), [Dracut])
        self.unplug(volume)
        self.power_on()
        box.write("run/udev-queue", f"cp {self.folder}/{volume.uuid} /dev/disk/by-uuid/\n")
        box.finish(kind.start_fetching())
        kind.open_volumes()
        self.assertTrue(box.is_open("root"), box.screen)

    def test_dracut_starts_an_array_degraded_only_after_a_wait(self):
        box = self.box
        volume = self.bind("root")
        assemble = f"cp {self.folder}/{volume.uuid} /dev/disk/by-uuid/\n"
        script = box.write("tmp/mdraid_start", f"#!/bin/sh\necho degraded; {assemble}")
        script.chmod(0o755)
        mount("--bind", script, box.root / "usr/sbin/mdraid_start")
        self.addCleanup(unmount, box.root / "usr/sbin/mdraid_start")
        kind, = self.initramfses(lambda: box.mount_system("root"), [Dracut])
        self.unplug(volume)
        for late_member in (True, False):
            self.power_on()
            if late_member:
                box.write("run/during-sleep", f"rm /run/during-sleep; {assemble}")
            box.finish(kind.start_fetching())
            kind.open_volumes()
            self.assertTrue(box.is_open("root"), box.screen)
            self.assertEqual("degraded" in box.screen, not late_member)
            volume.file.unlink()

    def test_cryptroot_unlock_ends_the_wait_for_a_node(self):
        box = self.box
        self.bind("root", wait=1000)
        kind, = self.initramfses(lambda: box.mount_system("root"), [InitramfsTools])
        self.stack.stop("n1")
        self.power_on()
        os.utime(box.root / kind.crypttab, (0, 0))
        stage = kind.start_fetching()
        wait_for("the first mark", (box.root / "run/custos-root/ak.tpm").exists)
        # Like the program of cryptsetup-initramfs, it needs a touched crypttab, and waits for the prompt.
        box.write("tmp/cryptroot-unlock", """#!/bin/busybox ash
[ /cryptroot/crypttab -nt /proc/1 ] || exit 1
until [ -e /run/custos-root/ended ]; do sleep 1; done
""").chmod(0o755)
        box.run("/tmp/cryptroot-unlock")
        box.finish(stage)
        self.expect_marks(ENTER, LEAVE)
        self.assertTrue(kind.offers_shell())

    def test_binding_warns_of_a_root_that_is_named_by_uuid(self):
        volume = Volume(self.volumes)
        arguments = self.folder / "cmdline"
        before = ("unshare", "--mount", "sh", "-ec", f'mount --bind {arguments} /proc/cmdline; "$@"', "sh")
        for root, warns in (("UUID=0b1d", True), ("/dev/disk/by-label/root", True), ("/dev/mapper/r", False)):
            arguments.write_text(f"root=LABEL=overridden ro root={root} quiet\n")
            done = self.good(self.command("bind-root", volume.file, "--password-file", "-",
                                          given=PASSPHRASE.decode(), before=before))
            self.assertEqual("another disk can claim" in done.stderr, warns, done.stderr)


if __name__ == "__main__":
    if INSIDE not in os.environ:
        if reason := machines.why_not():
            print(f"skipped: {reason}")
            sys.exit(77)
        sys.exit(subprocess.run(["unshare", "--mount", sys.executable, *sys.argv],
                                env={**os.environ, INSIDE: "1"}, check=False).returncode)
    root_disk_test.BINARIES = test_arguments().binaries
    unittest.main()
