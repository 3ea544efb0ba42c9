#!/usr/bin/env python3
"""Tests a root volume in the register of keys: its lost token, and its revoked key. Run by ctest; --binaries
is the folder of the programs."""

import unittest

import root_disk_test
from administrator import confirm_primary_key
from header_site import HeaderSite
from root_disk_test import DENIED, HOST
from stack import test_arguments

BAD_DATA = 65


class RootRegister(HeaderSite):
    def key_id(self, volume):
        (entry,) = self.stack.custos_json("key", "list", "--kind", "root", "--search", volume.uuid)
        self.assertEqual((entry["host"], entry["name"]), (HOST, volume.uuid))
        return entry["id"]

    def restore(self, volume, file, *options):
        return self.command("restore-root", volume.file, "--ciphertext", file,
                            f"--settings-dir={self.folder}/etc", *options)

    def boots(self, volume):
        self.reboot()
        self.good(self.command("unlock-root"))
        self.assertTrue(volume.opens_with((self.memory / "keys" / volume.uuid).read_bytes()))
        self.good(self.command("leave-initramfs"))
        self.start_system()

    def test_a_lost_token_comes_back(self):
        other, _ = self.bound()
        volume, recovery_key = self.bound()
        file = self.folder / "root.ckek"
        self.stack.custos("key", "recover", self.key_id(volume), "--out", file)
        self.refused(self.restore(volume, file), 0, "has this key already")
        self.refused(self.restore(other, file), 73, "not overwritten")
        token = volume.token()
        other.remove_tokens("custos")
        self.refused(self.restore(other, file), BAD_DATA, "do not belong to the volume")
        alone = self.folder / "alone.ckek"
        alone.write_bytes(file.read_bytes())
        self.refused(self.restore(other, alone), BAD_DATA, "alone.ckek.context is missing")
        self.assertIsNone(other.token())
        self.good(self.command("unbind-root", f"UUID={other.uuid}", f"--volumes-dir={self.volumes}",
                               "--yes"))

        volume.remove_tokens("custos")
        self.good(self.restore(volume, file))
        del token["digest"]  # It needs the volume key, so the next boot adds it.
        self.assertEqual(volume.token(), {**token, "untested": True})
        volume.remove_tokens("custos")
        volume.remove_tokens("custos-slots")
        self.refused(self.restore(volume, file), BAD_DATA, "--key-slot")
        self.good(self.restore(volume, file, "--key-slot", token["keyslots"][0]))
        self.boots(volume)
        self.assertNotIn("untested", volume.token())
        self.assertTrue(volume.opens_with(recovery_key))

    def test_a_revocation_drops_the_key_that_the_tpm_keeps(self):
        self.provider("--days-without-node", 7)
        volume, _ = self.bound()
        self.boots(volume)
        self.assertIn("kept", volume.token())
        self.stack.custos("key", "revoke", self.key_id(volume), "--yes")
        self.assertIn("no longer kept", self.command("refresh-root").stderr)
        self.assertNotIn("kept", volume.token())
        self.reboot()
        self.refused(self.command("unlock-root"), DENIED, "is revoked")

    def test_a_retired_primary_key_drops_the_key_that_the_tpm_keeps(self):
        self.provider("--days-without-node", 7)
        volume, _ = self.bound()
        self.boots(volume)
        [entry] = self.stack.custos_json("key", "list", "--search", volume.uuid)
        self.stack.custos("provider", "rotate", "root")
        confirm_primary_key(self.stack, "root")
        self.stack.custos("provider", "retire", "root", "--key", entry["primary_key"], "--force", "--yes")
        self.assertIn("no longer kept", self.command("refresh-root").stderr)
        self.assertNotIn("kept", volume.token())


if __name__ == "__main__":
    root_disk_test.BINARIES = test_arguments().binaries
    unittest.main()
