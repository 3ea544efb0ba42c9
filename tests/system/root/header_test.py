#!/usr/bin/env python3
"""Which key slots Custos removes and which it leaves, lost disks, key files, detached headers and crypttab.
Run by ctest; --binaries is the folder of the programs."""

import concurrent.futures
import fcntl
import os
import subprocess
import unittest

import root_disk_test
from administrator import make_native_provider
from header_site import QUICK, SmallVolume, WitnessedSite, printed_key
from root_disk_test import DENIED, PASSPHRASE, REPLACE, USAGE, cryptsetup
from stack import test_arguments, wait_for

OTHER = b"of a colleague"


class Headers(WitnessedSite):
    def unbind(self, name, *options, given=""):
        return self.command("unbind-root", name, f"--volumes-dir={self.volumes}", *options, given=given)

    def unbind_with_passphrase(self, volume):
        return self.unbind(volume.file, "--password-file", "-", given=PASSPHRASE.decode())

    def repair(self, volume):
        return self.bind(volume, "--yes")

    def replace(self, volume, *options, **how):
        return self.bind(volume, *REPLACE, *options, **how)

    def test_a_passphrase_under_the_number_of_our_slot_stays(self):
        for released in (False, True):
            for slot in (1, 2):
                for command in (self.replace, self.repair, self.unbind_with_passphrase):
                    volume, _ = self.bound()
                    if released:
                        volume.make_released()
                    self.assertTrue(volume.run("luksKillSlot", then=(slot,)))
                    self.assertTrue(volume.store("luksAddKey", OTHER))
                    self.assertEqual(volume.slot_of(OTHER), slot)
                    if released:  # Their refresh-root lists the number in the token again.
                        volume.set_token({**volume.token(), "keyslots": ["1"]})
                    self.good(command(volume))
                    self.assertTrue(volume.opens_with(OTHER) and volume.opens_with(PASSPHRASE))

    def test_a_shown_recovery_key_that_became_a_passphrase_stays(self):
        volume, shown = self.bound(sealed=True)
        self.assertTrue(volume.store("luksChangeKey", OTHER, shown))
        self.assertIn("key slot 2 of", self.good(self.command("unlock-root")).stderr)
        self.assertTrue(volume.opens_with(OTHER) and volume.opens_with(self.sealed_key(volume)))

    def test_slots_of_a_released_binding_are_removed_once_their_keys_prove_them(self):
        volume, first = self.bound()
        key = self.provider_key(volume)
        volume.make_released()
        self.good(self.command("unlock-root"))
        done = self.good(self.replace(volume, sealed=True))
        self.assertIn("once held the former recovery key", done.stderr)
        self.assertEqual((volume.opens_with(key), volume.opens_with(first)), (False, True))

        volume.make_released()
        key = self.provider_key(volume)
        self.good(self.command("unlock-root"))
        shown = printed_key(self.good(self.show(volume.file)))
        done = self.good(self.replace(volume, "--recovery-recipient", "none"))
        self.assertNotIn("cannot prove", done.stderr)
        self.assertEqual((volume.opens_with(key), volume.opens_with(shown)), (False, False))

        volume.make_released()
        slots = volume.slots()
        self.refused(self.unbind(volume.file, "--yes"), DENIED, "no other key is known")
        self.assertIn("once held the key from Custos", self.good(self.unbind_with_passphrase(volume)).stderr)
        self.assertEqual((volume.slots(), volume.token()), (slots, None))

    def test_the_token_keeps_the_form_that_released_programs_read(self):
        volume, _ = self.bound()
        token = volume.metadata()["tokens"]["0"]
        self.assertEqual((token["type"], token["format"], token["keyslots"]), ("custos", 1, ["1"]))
        self.assertEqual((token["slot"], token["recovery"]), (1, {"slot": 2, "sealed": "", "shown": False}))

    def test_unbinding_leaves_a_tested_way_in(self):
        volume, recovery_key = self.bound()
        key = self.provider_key(volume)
        self.assertTrue(volume.run("luksRemoveKey", key=recovery_key))
        self.assertTrue(volume.store("luksChangeKey", OTHER))
        self.refused(self.unbind(volume.file, "--yes"), DENIED, "no other key is known")
        self.refused(self.unbind(volume.file, "--password-file", "-", given="wrong"), DENIED, "no key slot")
        self.assertEqual((volume.opens_with(self.provider_key(volume)), self.listed()), (True, {volume.uuid}))
        self.good(self.unbind(volume.file, "--password-file", "-", given=OTHER.decode()))
        self.assertEqual((volume.opens_with(key), volume.metadata()["tokens"]), (False, {}))

        volume, recovery_key = self.bound()
        self.assertTrue(volume.run("luksRemoveKey", key=recovery_key) and volume.run("luksRemoveKey"))
        self.refused(self.unbind(volume.file), DENIED, "is the last one")

    def test_a_damaged_slot_is_no_way_in(self):
        for damaged, is_unbound in (((2,), True), ((0,), False), ((0, 2), False)):
            volume, _ = self.bound()
            key = self.provider_key(volume)
            for slot in damaged:
                volume.damage(slot)
            self.assertEqual(self.unbind(volume.file, "--yes").returncode, 0 if is_unbound else DENIED)
            self.assertEqual((volume.opens_with(key), volume.token() is None), (not is_unbound, is_unbound))

    def test_a_shown_recovery_key_stays_if_its_replacement_is_damaged(self):
        volume, shown = self.bound(sealed=True)
        start = volume.file.read_bytes()
        for number in range(1, 60):  # Stop at the first write after the token has the new key.
            volume.file.write_bytes(start)
            self.command("unlock-root", before=self.failing(volume, "write", f"{number * 3}+"))
            if not volume.token()["recovery"]["shown"]:
                break
        self.assertTrue(volume.opens_with(shown))
        volume.damage(volume.token()["recovery"]["slot"])
        self.good(self.command("refresh-root"))
        self.assertTrue(volume.opens_with(shown))

    def test_failed_replacements_do_not_pile_up_without_a_recovery_slot(self):
        volume, shown = self.bound(sealed=True)
        self.assertTrue(volume.run("luksRemoveKey", key=shown))
        for _ in range(3):
            self.command("unlock-root", before=self.failing(volume, "write", "24+"))
            self.assertLessEqual(len(volume.slots()), 3)
        self.good(self.command("unlock-root"))
        self.assertEqual((len(volume.slots()), volume.opens_with(self.sealed_key(volume))), (3, True))

    def test_a_sealed_recovery_key_can_be_shown_after_unbinding(self):
        volume, shown = self.bound(sealed=True)
        self.assertTrue(volume.run("luksRemoveKey"))
        self.good(self.unbind(volume.file, "--password-file", "-", given=shown.decode()))
        self.assertEqual(printed_key(self.good(self.show(volume.file))), shown)
        self.assertTrue(volume.opens_with(shown))

    def test_a_new_recovery_key_is_not_sealed_to_a_former_recipient(self):
        volume, _ = self.bound()
        self.good(self.replace(volume, "--recovery-recipient", self.make_recipient("former")[1]))
        in_the_initramfs = self.settings.read_bytes()
        self.good(self.replace(volume, sealed=True))
        shown = printed_key(self.good(self.show(volume.file)))
        self.settings.write_bytes(in_the_initramfs)
        self.assertIn("another recipient", self.good(self.command("unlock-root")).stderr)
        self.assertTrue(volume.opens_with(shown))

    def test_a_rebind_keeps_the_earlier_choices(self):
        volume, _ = self.bound()
        self.assertNotIn("only printed", self.good(self.replace(volume, sealed=True)).stderr)
        make_native_provider(self.stack, "chosen")
        self.good(self.bind(volume, "--provider", "chosen", "--yes"))
        settings = self.settings.read_text()
        again = self.command("bind-root", volume.file, *REPLACE, "--password-file", "-",
                             given=PASSPHRASE.decode())
        self.assertIn("bound to the provider chosen", self.good(again).stderr)
        self.assertEqual(self.settings.read_text(), settings)
        self.assertTrue(volume.opens_with(printed_key(self.good(self.show(volume.file)))))
        self.assertIn("only printed", self.good(self.replace(volume, "--recovery-recipient", "none")).stderr)

    def test_a_recovery_key_that_cannot_be_printed_replaces_nothing(self):
        volume, recovery_key = self.bound()
        token = volume.token()
        done = self.replace(volume, before=("sh", "-c", '"$@" >/dev/full', "sh"))
        self.refused(done, 73, "standard output")
        self.assertEqual((volume.token(), volume.slot_of(recovery_key), len(volume.slots())), (token, 2, 3))

    def test_a_volume_that_is_being_reencrypted_is_not_changed(self):
        volume, _ = self.bound()
        self.assertTrue(volume.run("reencrypt", "--init-only", "--key-slot", 0, *QUICK))
        before = volume.file.read_bytes()
        for done in (self.replace(volume), self.unbind(volume.file, "--yes")):
            self.assertNotEqual(done.returncode, 0, done.stderr)
        self.assertEqual(volume.file.read_bytes(), before)

    def test_a_lost_disk_is_unbound_by_its_uuid(self):
        root, _ = self.bound()
        for name in ("{uuid}", "UUID={uuid}", "{file}"):
            lost, _ = self.bound()
            lost.file.unlink()
            warnings = self.good(self.bind(root, f"--volumes-dir={self.volumes}")).stderr
            self.assertIn(f"unbind-root UUID={lost.uuid}", warnings.replace("'", ""))
            self.refused(self.unbind(self.folder / "sdb2"), 66, f"UUID={lost.uuid}")
            operand = name.format(uuid=lost.uuid, file=lost.file)
            self.refused(self.unbind(operand), USAGE, "--yes")
            self.assertEqual(self.listed(), {root.uuid, lost.uuid})
            self.good(self.unbind(operand, "--yes"))
            self.refused(self.unbind(lost.uuid), 0, "is not bound")
            self.assertEqual(self.listed(), {root.uuid})
        formatted, _ = self.bound()
        other, _ = self.bound()
        formatted.file.write_bytes(other.file.read_bytes())
        self.good(self.unbind(formatted.file, "--yes"))
        self.assertEqual(formatted.file.read_bytes(), other.file.read_bytes())
        self.good(self.unbind(f"UUID={other.uuid}", "--yes"))
        self.assertEqual((other.token(), self.listed()), (None, {root.uuid}))

    def test_key_files_are_used_byte_for_byte(self):
        file = self.folder / "key"
        for key in (b"\xff\xfe\0\n" + bytes(range(256)) * 32, b"a line\n"):
            volume = SmallVolume(self.volumes)
            self.assertTrue(volume.store("luksChangeKey", key))
            file.write_bytes(key + b"\n")
            self.refused(self.command("bind-root", volume.file, "--key-file", file), DENIED, "no key slot")
            file.write_bytes(key)
            self.good(self.command("bind-root", volume.file, "--key-file", file))
        self.good(self.command("bind-root", volume.file, "--key-file", "-", given="a line\n"))

    def test_a_header_in_a_file_of_its_own_is_refused(self):
        volume = SmallVolume(self.volumes)
        detached, backup = self.folder / "detached", self.folder / "backup"
        cryptsetup("luksHeaderBackup", "--header-backup-file", backup, volume.file)
        self.assertTrue(volume.run("luksFormat", *QUICK, "--luks2-keyslots-size", "2M", "--header", detached))
        for file in (detached, backup):
            before = file.read_bytes()
            done = self.command("bind-root", file, "--password-file", "-", given=PASSPHRASE.decode())
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("detached header", done.stderr)
            self.assertEqual((file.read_bytes(), self.listed()), (before, set()))

    def test_binding_warns_of_a_crypttab_that_spoils_the_boot(self):
        volume, file = SmallVolume(self.volumes), self.folder / "crypttab"
        for line, warnings in (
                (f"root UUID={volume.uuid.upper()} none luks,discard,initramfs,headless=false", ()),
                (f"#root UUID={volume.uuid} none luks", ("has no entry",)),
                (f"root\t{volume.file} none plain,key-slot=0", ("option plain", "option key-slot")),
                (f"root /dev/disk/by-uuid/{volume.uuid} /etc/root.key", ("key file /etc/root.key",)),
                (f"root /dev/sdz none header={volume.file}", ("option header",))):
            file.write_text(f"\nswap /dev/sdy /dev/urandom swap,plain\n{line}\n")
            lines = self.good(self.bind(volume, "--crypttab", file)).stderr.splitlines()
            found = [one for one in lines if str(file) in one]
            self.assertEqual(len(found), len(warnings), found)
            for text, warning in zip(found, warnings):
                self.assertIn(warning, text)

    def test_commands_wait_for_each_other(self):
        first, _ = self.bound()
        second = SmallVolume(self.volumes)
        (self.folder / "key").write_bytes(PASSPHRASE)
        commands = {"bind": ("bind-root", second.file, "--key-file", self.folder / "key"),
                    "unbind": ("unbind-root", first.file, "--yes"), "refresh": ("refresh-root",)}
        lock = os.open(self.settings.parent, os.O_RDONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX)
            for name, command in commands.items():
                self.stack.start(name, *self.command_line(*command))
                self.stack.wait_logged(name, "waiting for another command")
        finally:
            os.close(lock)
        for name in commands:
            self.assertEqual(self.stack.wait_end(name), 0, self.stack.log_of(name))
        self.assertEqual(self.listed(), {second.uuid})

    def test_a_header_that_changes_during_a_command_is_not_overwritten(self):
        """The command prints the recovery key into a full pipe, and so waits just before its main write."""
        for change in (lambda volume: volume.store("luksAddKey", OTHER),
                       lambda volume: volume.run("luksFormat", *QUICK, "--offset", 6144, key=OTHER)):
            volume, _ = self.bound()
            reader, writer = os.pipe()
            os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
            line = self.command_line("bind-root", volume.file, *REPLACE, "--password-file", "-")
            with concurrent.futures.ThreadPoolExecutor() as pool, open(reader, "rb", buffering=0) as pipe:
                running = pool.submit(subprocess.run, line, input=PASSPHRASE, stdout=writer,
                                      stderr=subprocess.PIPE, timeout=120)
                wait_for("the new slots are recorded",
                         lambda v=volume: len(v.token("custos-slots")["own"]) == 4)
                self.assertTrue(change(volume))
                token = volume.token()
                pipe.read(1 << 20)
                self.assertIn(b"has changed since it was read", running.result().stderr)
            os.close(writer)
            self.assertTrue(volume.opens_with(OTHER))
            self.assertEqual((volume.token(), len(volume.slots())), (token, 4 if token else 1))


if __name__ == "__main__":
    root_disk_test.BINARIES = test_arguments().binaries
    unittest.main()
