#!/usr/bin/env python3
"""A play repeats `bind-root` and `unbind-root`: what stays, what is repaired, and what needs --yes or
--replace. Run by ctest; --binaries is the folder of the programs."""

import os
import shlex
import shutil
import subprocess
import unittest

import root_disk_test
from administrator import make_native_provider
from header_site import HeaderSite, printed_key
from root_disk_test import DENIED, HOST, PASSPHRASE, REPLACE, UNAVAILABLE, USAGE, segment_with
from stack import test_arguments, wait_for


class Repetitions(HeaderSite):
    def state(self, volume):
        return volume.file.read_bytes(), {file.name: (file.read_bytes(), file.stat().st_mtime_ns)
                                          for file in self.settings.parent.iterdir()}

    def changes_nothing(self, volume, run, code, text):
        before = self.state(volume)
        done = run()
        self.refused(done, code, text)
        self.assertEqual(done.stdout, "")
        self.assertTrue(self.state(volume) == before, done.stderr)

    def boots(self, volume):
        self.good(self.command("unlock-root"))
        self.assertTrue(volume.opens_with((self.memory / "keys" / volume.uuid).read_bytes()))

    def unbind(self, volume, *options, given=b""):
        return self.command("unbind-root", volume.file, f"--volumes-dir={self.volumes}", *options,
                            given=given.decode())

    def test_a_working_binding_stays_as_it_is(self):
        for sealed in (False, True):
            volume, _ = self.bound(sealed)
            registered = len(self.stack.custos_json("key", "list"))
            for run in (lambda v=volume, s=sealed: self.bind(v, sealed=s),
                        lambda v=volume: self.bind(v, key=b"removed after the first run"),
                        lambda v=volume: self.command("bind-root", v.file)):
                self.changes_nothing(volume, run, 0, "keeps its key and its recovery key")
            self.assertEqual(len(self.stack.custos_json("key", "list")), registered)

    def test_other_options_keep_the_recovery_key_or_need_replace(self):
        volume, recovery_key = self.bound()
        header = volume.file.read_bytes()
        self.good(self.command("bind-root", volume.file, "--boot-wait-seconds", 7))
        self.assertIn('"wait_s":7', self.settings.read_text())
        self.assertTrue(volume.file.read_bytes() == header)

        make_native_provider(self.stack, "other")
        self.changes_nothing(volume, lambda: self.bind(volume, "--provider", "other"), USAGE, "--yes")
        self.assertEqual(self.good(self.bind(volume, "--provider", "other", "--yes")).stdout, "")
        self.assertEqual((volume.token()["provider"], len(volume.slots())), ("other", 3))
        self.changes_nothing(volume, lambda: self.bind(volume, "--yes", sealed=True), USAGE, "--replace")
        self.changes_nothing(volume, lambda: self.bind(volume, "--replace"), USAGE, "--yes")
        self.assertTrue(volume.opens_with(recovery_key))

        self.good(self.bind(volume, "--replace", sealed=True, before=("env", "CUSTOS_YES=1")))
        self.assertFalse(volume.opens_with(recovery_key))
        for recipient in ("none", self.make_recipient("other")[1]):
            self.changes_nothing(volume, lambda r=recipient: self.bind(volume, "--recovery-recipient", r),
                                 USAGE, "--replace")
        self.boots(volume)

    def test_a_broken_binding_is_repaired_with_the_same_recovery_key(self):
        volume, recovery_key = self.bound()
        self.assertTrue(volume.run("luksKillSlot", then=(volume.token()["slot"],)))
        self.assertEqual(self.good(self.bind(volume)).stdout, "")
        self.boots(volume)

        self.settings.unlink()
        header = volume.file.read_bytes()
        self.assertEqual(self.good(self.bind(volume)).stdout, "")
        self.assertTrue(volume.file.read_bytes() == header and self.listed() == {volume.uuid})

        for entry in self.stack.custos_json("key", "list", "--search", volume.uuid):
            self.stack.custos("key", "revoke", entry["id"], "--yes")
        self.changes_nothing(volume, lambda: self.bind(volume), USAGE, "its key does not work")
        self.assertEqual(self.good(self.bind(volume, "--yes")).stdout, "")
        self.boots(volume)
        self.assertEqual((volume.slot_of(recovery_key), len(volume.slots())), (2, 3))

        self.assertTrue(volume.run("luksRemoveKey", key=recovery_key))
        self.assertTrue(volume.opens_with(printed_key(self.good(self.bind(volume, "--yes")))))

    def test_a_lost_token_does_not_cost_the_recovery_key(self):
        volume, recovery_key = self.bound()
        volume.remove_tokens("custos")
        self.changes_nothing(volume, lambda: self.bind(volume, "--yes"), USAGE, "restore-root")
        self.good(self.bind(volume, *REPLACE))
        self.assertEqual((volume.opens_with(recovery_key), len(volume.slots())), (False, 3))

    def test_a_changed_layout_is_not_accepted_unasked(self):
        volume, _ = self.bound()
        volume.rewrite_metadata(segment_with(iv_tweak="8"))
        self.changes_nothing(volume, lambda: self.bind(volume), USAGE, "may be a forgery")
        volume.rewrite_metadata(segment_with(encryption="cipher_null-ecb"))
        self.changes_nothing(volume, lambda: self.bind(volume, "--yes"), DENIED, "not encrypted")

    def test_a_key_that_cannot_be_tested_is_neither_good_nor_broken(self):
        s = self.stack
        volume, _ = self.bound()
        self.addCleanup(wait_for, "the host attests",
                        lambda: s.agent(HOST, "attest", check=False).returncode == 0)
        s.stop("n1")
        try:
            self.changes_nothing(volume, lambda: self.bind(volume, "--yes"), UNAVAILABLE, "cannot be tested")
        finally:
            s.start_node("n1")
        self.quarantine()
        self.command("attest")
        self.changes_nothing(volume, lambda: self.bind(volume, "--yes"), DENIED, "cannot be tested")

    def test_unbinding_needs_the_recovery_key_if_no_passphrase_is_left(self):
        volume, recovery_key = self.bound()
        self.assertTrue(volume.run("luksRemoveKey"))
        self.changes_nothing(volume, lambda: self.unbind(volume, "--yes"), DENIED, "only the recovery key")
        done = self.good(self.unbind(volume, "--password-file", "-", given=recovery_key))
        self.assertIn("Only its recovery key still opens it", done.stderr)
        self.changes_nothing(volume, lambda: self.unbind(volume), 0, "is not bound")

    def test_a_terminal_asks_where_a_script_needs_yes(self):
        volume, _ = self.bound()

        def answer(word):
            line = shlex.join(self.command_line("unbind-root", volume.file))
            return subprocess.run(["script", "-qec", line, os.devnull], input=word + "\n", text=True,
                                  capture_output=True, check=False, timeout=120)
        before = self.state(volume)
        self.changes_nothing(volume, lambda: self.unbind(volume), USAGE, "To proceed, add --yes")
        self.assertEqual(answer("no").returncode, USAGE)
        self.assertTrue(self.state(volume) == before)
        self.assertIn("Type yes to continue", self.good(answer("yes")).stdout)
        self.assertIsNone(volume.token())

    def test_unbinding_a_copy_leaves_the_original_bound(self):
        volume, _ = self.bound()
        copy = shutil.copy(volume.file, self.folder / "copy")
        self.good(self.command("unbind-root", copy, f"--volumes-dir={self.volumes}", "--password-file", "-",
                               given=PASSPHRASE.decode()))
        self.boots(volume)


if __name__ == "__main__":
    root_disk_test.BINARIES = test_arguments().binaries
    unittest.main()
