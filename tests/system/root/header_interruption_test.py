#!/usr/bin/env python3
"""Every command that writes a LUKS header is interrupted at each of its writes: the write fails, or the power
is lost before it or in the middle of it. Afterwards the volume must open with the passphrase, with the key
from the node and with a recovery key, and repeating the command must finish its work. Run by ctest;
--binaries is the folder of the programs."""

import collections
import itertools
import pathlib
import re
import subprocess
import unittest

import root_disk_test
from header_site import SmallVolume, WitnessedSite
from root_disk_test import PASSPHRASE, REPLACE, USAGE
from stack import test_arguments

# Free bytes in the header: from none to enough for a first binding with the whole certificate.
ROOMS = (0, 100, 300, 600, 900, 1300, 1700, 2200, 3000, 6000)
CALL = re.compile(r'^\d+ +(\w+)\((?:(\d+)<([^>]*)>)?(?:, )?(?:"([^"]*)")?.* = (\d+)$', re.MULTILINE)
TORN_BYTES = 512


def from_hex(text):
    return bytes.fromhex(text.replace("\\x", ""))


def states_after_power_loss(trace, volume, settings, start, end):
    """Replays a trace. Yields the volume's bytes, the settings and the standard output after each call that
    changes one of them, and after the first sector of each write to the volume."""
    image, current, output, positions = bytearray(start[0]), start[1], b"", {}
    for call, descriptor, path, data, result in CALL.findall(trace):
        if call == "lseek":
            positions[descriptor] = int(result)
            continue
        if call == "write" and from_hex(path) == bytes(volume):
            position, data = positions[descriptor], from_hex(data)
            positions[descriptor] += len(data)
            if image[position:position + TORN_BYTES] != data[:TORN_BYTES] and len(data) > 4096:
                image[position:position + TORN_BYTES] = data[:TORN_BYTES]
                yield (bytes(image), current), output
            image[position:position + len(data)] = data
        elif call == "write" and descriptor == "1":
            output += from_hex(data)
        elif (call, from_hex(data)) in (("rename", bytes(settings) + b".new"), ("unlink", bytes(settings))):
            current = end[1]
        else:
            continue
        yield (bytes(image), current), output
    assert (bytes(image), current) == end, "the trace lacks a write"


class Interruptions(WitnessedSite):
    def setUp(self):
        super().setUp()
        self.volume = self.foreign = None
        self.unbinds = self.keeps_printed_key = False
        self.environment = ()  # A prefix for every bind-root.
        self.recovery_keys = []  # Those that the user had before the command.

    def start_bound(self, sealed=False):
        self.volume, recovery_key = self.bound(sealed)
        self.recovery_keys = [recovery_key]
        self.provider_key(self.volume)

    def save(self):
        return self.volume.file.read_bytes(), self.settings.read_bytes() if self.settings.exists() else None

    def restore(self, state):
        self.volume.file.write_bytes(state[0])
        self.settings.unlink(missing_ok=True)
        if state[1]:
            self.settings.write_bytes(state[1])

    def assert_nothing_is_lost(self, output):
        volume, token = self.volume, self.volume.token()
        self.assertTrue(volume.opens_with(PASSPHRASE), "the passphrase is lost")
        self.assertEqual(volume.token("other"), self.foreign, "the token of another program is lost")
        if volume.uuid in self.listed() or (not self.unbinds and (token or self.recovery_keys)):
            self.assertIsNotNone(token, "the binding is lost")
            self.assertTrue(volume.opens_with(self.provider_key(volume)), "the key from the node is lost")
        if token and token["recovery"]["sealed"] or volume.token("custos-recovery"):
            self.assertTrue(volume.opens_with(self.sealed_key(volume)), "the sealed recovery key is lost")
        elif token or self.recovery_keys:
            slots = {volume.slot_of(key) for key in (*self.recovery_keys, output.strip())} - {None}
            self.assertTrue(token["recovery"]["slot"] in slots if token else slots,
                            "the user does not have the recovery key")

    def fill_header(self, run, is_finished):
        """Runs the command with ever more room, and leaves the fullest header in which it finishes."""
        start = self.save()
        for room in ROOMS:
            self.restore(start)
            self.volume.leave_room(room)
            self.foreign, filled = self.volume.token("other"), self.save()
            slots = len(self.volume.slots())
            done = run(())
            self.assert_nothing_is_lost(done.stdout.encode())
            if done.returncode == 0 and is_finished():
                self.restore(filled)
                return
            self.assertIn("header", done.stderr)
            self.assertEqual(len(self.volume.slots()), slots, f"with {room} free bytes: {done.stderr}")
        self.fail("the command never finishes")

    def check_interrupted(self, output, run, is_finished, repeated):
        """Checks the volume, and repeats the command unless `repeated` has a state like this one."""
        interrupted = self.save()
        self.assert_nothing_is_lost(output)
        metadata = self.volume.metadata()
        state = (len(metadata["keyslots"]), interrupted[1],
                 *((len(token["keyslots"]), token.get("slot"), token.get("adding"), "kept" in token,
                    token.get("recovery", {}).get("shown")) for token in metadata["tokens"].values()))
        if state in repeated:
            return
        repeated.add(state)
        was_finished, was_valid = is_finished(), output.strip() and self.volume.opens_with(output.strip())
        self.restore(interrupted)
        again = run(())
        if self.keeps_printed_key and was_valid:
            self.assertTrue(self.volume.opens_with(output.strip()), again.stderr)
        if again.returncode == USAGE:
            self.assertIn("an interrupted run may have printed it", again.stderr)
            self.assertEqual(self.volume.metadata(), metadata)
            again = self.bind(self.volume, *REPLACE, before=self.environment)
        # A header may have room for the first binding, but not for replacing it.
        if not was_finished:
            self.good(again)
        self.assert_nothing_is_lost(again.stdout.encode() or output)
        self.assertTrue(is_finished(), again.stderr)

    def fail_each_write(self, run, is_finished, calls=("write",)):
        """`run` runs the command, with a prefix for its command line."""
        start, repeated, failures = self.save(), set(), collections.Counter()
        for call in calls:
            for number in itertools.count(1):
                self.restore(start)
                done = run(self.failing(self.volume, call, number, "ENOSPC" if number % 2 else "EIO"))
                if "(INJECTED)" not in self.trace.read_text():
                    break
                failures[call] += 1
                with self.subTest(call=call, number=number, stderr=done.stderr[-600:]):
                    self.check_interrupted(done.stdout.encode(), run, is_finished, repeated)
        self.assertGreaterEqual(failures["write"], 6, "a header is written in six parts")
        self.restore(start)

    def lose_power_at_each_write(self, run, is_finished):
        start, repeated = self.save(), set()
        self.good(run(self.strace("--successful-only", "-y", "-xx", "-s", str(1 << 20), "-e",
                                  "trace=write,lseek,rename,unlink")))
        states = states_after_power_loss(self.trace.read_text(), self.volume.file, self.settings, start,
                                         self.save())
        for number, (state, output) in enumerate(states):
            with self.subTest(power_loss=number):
                self.restore(state)
                self.check_interrupted(output, run, is_finished, repeated)
        self.assertTrue(repeated, "the command writes nothing")
        self.restore(start)

    def interrupt_in_all_ways(self, run, is_finished, calls=("write",)):
        self.fail_each_write(run, is_finished, calls)
        self.fill_header(run, is_finished)
        self.lose_power_at_each_write(run, is_finished)

    def has_only_new_keys(self):
        return (len(self.volume.slots()) == 3 and self.listed() == {self.volume.uuid}
                and not any(map(self.volume.opens_with, self.recovery_keys)))

    def test_binding(self):
        self.volume, self.keeps_printed_key = SmallVolume(self.volumes), True
        self.interrupt_in_all_ways(lambda before: self.bind(self.volume, before=before),
                                   self.has_only_new_keys, ("write", "rename"))

    def test_binding_with_a_library_older_than_2_6(self):
        """Debian has no such library, so this takes the real one and hides a function that 2.6 added."""
        loaded = subprocess.run(["ldd", root_disk_test.BINARIES / "custos-host"], check=True, text=True,
                                capture_output=True).stdout
        library = pathlib.Path(re.search(r"/\S+/libcryptsetup\.so\.12", loaded)[0])
        older = self.folder / "older-library"
        older.mkdir()
        (older / library.name).write_bytes(library.read_bytes().replace(
            b"crypt_keyslot_context_init_by_token\0", b"crypt_keyslot_context_init_by_toke_\0"))
        self.volume = SmallVolume(self.volumes)
        slot_counts, self.environment = set(), ("env", f"LD_LIBRARY_PATH={older}")

        def is_finished():
            slot_counts.add(len(self.volume.slots()))
            return self.listed() == {self.volume.uuid} and len(self.volume.slots()) in (3, 4)
        self.lose_power_at_each_write(
            lambda before: self.bind(self.volume, before=(*self.environment, *before)),
            is_finished)
        # A slot that was written but not yet recorded cannot be proven to be ours, so it stays.
        self.assertIn(4, slot_counts)

    def test_replacing(self):
        self.start_bound()
        self.interrupt_in_all_ways(lambda before: self.bind(self.volume, *REPLACE, before=before),
                                   self.has_only_new_keys)

    def test_a_new_key_beside_the_old_recovery_key(self):
        self.start_bound()
        former = self.provider_key(self.volume)
        self.volume.set_token({**self.volume.token(), "untested": True})
        self.lose_power_at_each_write(
            lambda before: self.bind(self.volume, "--yes", before=before),
            lambda: len(self.volume.slots()) == 3 and not self.volume.opens_with(former)
            and self.volume.opens_with(self.recovery_keys[0]))

    def test_replacing_with_a_sealed_recovery_key(self):
        self.start_bound()
        self.fill_header(lambda before: self.bind(self.volume, *REPLACE, sealed=True, before=before),
                         self.has_only_new_keys)

    def test_unbinding(self):
        self.unbinds = True
        self.start_bound(sealed=True)
        self.interrupt_in_all_ways(
            lambda before: self.command("unbind-root", self.volume.file, "--yes", before=before),
            lambda: len(self.volume.slots()) == 2 and not self.volume.token() and not self.listed(),
            ("write", "fsync", "unlink"))

    def test_showing_the_recovery_key(self):
        self.volume = SmallVolume(self.volumes)
        self.good(self.bind(self.volume, sealed=True))

        def show(before):
            done = self.show(self.volume.file, before)
            self.assertTrue(not done.stdout or self.volume.token()["recovery"]["shown"], "no note")
            return done
        self.interrupt_in_all_ways(show, lambda: self.volume.token()["recovery"]["shown"])

    def test_refreshing_after_the_recovery_key_was_shown(self):
        self.start_bound(sealed=True)
        self.interrupt_in_all_ways(lambda before: self.command("refresh-root", before=before),
                                   lambda: "recovery-key-shown" not in str(self.volume.token()["key"]))

    def test_a_boot_that_keeps_the_key_and_replaces_the_recovery_key(self):
        self.start_bound(sealed=True)
        self.provider("--days-without-node", 7)
        # A write that fails does not keep the machine from starting.
        self.interrupt_in_all_ways(lambda before: self.good(self.command("unlock-root", before=before)),
                                   self.has_only_new_keys)

    def test_without_a_node(self):
        s = self.stack
        self.start_bound(sealed=True)
        self.provider("--days-without-node", 7)
        self.good(self.command("unlock-root"))
        s.stop("n1")
        self.addCleanup(s.start_node, "n1")

        def boot(before):
            self.reboot()
            done = self.command("unlock-root", before=before)
            self.assertEqual(bool(list(self.memory.glob("keys/*"))), done.returncode == 0)
            return done
        for interrupt in (self.fail_each_write, self.lose_power_at_each_write):
            interrupt(boot, lambda: "opened-without-node" in str(self.volume.token()["key"]))

    def test_a_node_that_disappears_during_a_command(self):
        s = self.stack
        self.start_bound()
        line = self.command_line("bind-root", self.volume.file, *REPLACE, "--password-file", "-")
        with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE) as binding:
            self.assertIn(b"is bound already", binding.stderr.readline())  # It waits for the passphrase.
            s.stop("n1")
            output, _ = binding.communicate(PASSPHRASE, timeout=120)
        state = self.save()
        self.assertNotEqual(self.bind(self.volume, *REPLACE).returncode, 0)
        self.assertNotEqual(self.command("refresh-root").returncode, 0)
        self.assertEqual(self.save(), state)
        s.start_node("n1")
        self.reboot()
        self.assert_nothing_is_lost(output)
        self.assertEqual(len(self.volume.slots()), 3)


if __name__ == "__main__":
    root_disk_test.BINARIES = test_arguments().binaries
    unittest.main()
