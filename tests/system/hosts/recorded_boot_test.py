#!/usr/bin/env python3
"""Real boots, recorded on a machine of `./dev machines` and played to a software TPM: the agent
attests by them to a real node. Run by ctest; --binaries says where the programs are."""

import pathlib
import shutil
import tempfile
import unittest

from administrator import make_native_provider, trust_tpm_maker, unexpected_events
from replayed_boot import replay_boot
from stack import HERE, Stack, test_arguments

BINARIES = None
BOOTS = HERE.parent / "data" / "attestation" / "machines"
GET_KEY = ("get-key", "--provider", "lab", "--context", "volume 1")


class RecordedStack(Stack):
    """Its hosts boot what was recorded: `kernel` is a folder of BOOTS."""

    def boot(self, host, kernel, *_options):
        h = self.hosts[host]
        if f"tpm-{host}" in self.pids:
            self.stop(f"tpm-{host}")
        self.start_tpm(host)
        shutil.copy(BOOTS / kernel / "boot.bin", h["log"])
        replay_boot(self, host)


class RecordedBoots(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-recorded-"))
        self.addCleanup(shutil.rmtree, folder)
        self.stack = s = RecordedStack(folder, BINARIES)
        self.addCleanup(s.close)
        s.start_cluster(("n1",))
        make_native_provider(s, "lab", "--claim", "secure_boot=true")
        s.add_host("web", "debian-12")
        trust_tpm_maker(s)
        s.custos("image", "export", "--event-log", s.hosts["web"]["log"], "--name", "web",
                 "--secure-boot", "on", "--out", folder / "image.json")
        s.custos("image", "import", folder / "image.json")
        s.start_host("web")
        s.connect_hosts()

    def boot(self, name):
        self.stack.stop("web")
        self.stack.boot("web", name)
        self.stack.start_host("web")

    def refused(self, name, pcr, command_line):
        """No token and no key; and the administrator learns what was booted instead."""
        s = self.stack
        self.boot(name)
        status = s.wait_state("web", "failed")
        self.assertEqual((status["check"], status["pcr"]), ("base-image", pcr), status)
        unexpected = unexpected_events(s, "web")
        self.assertTrue(any(hint.startswith("kernel_cmdline: ") and command_line in hint
                            for hint in unexpected), unexpected)
        done = s.agent("web", *GET_KEY, "--ciphertext", self.ciphertext, check=False)
        self.assertNotEqual(done.returncode, 0)

    def gets_the_key(self):
        s = self.stack
        folder = s.hosts["web"]["dir"]
        s.agent("web", *GET_KEY, "--ciphertext", self.ciphertext, "--out", folder / "again")
        self.assertEqual((folder / "again").read_bytes(), (folder / "key").read_bytes())

    def approved_until_it_is_withdrawn(self):
        """What the refused host booted is accepted of it, and its key is back within the command."""
        s = self.stack
        self.assertEqual([host["host"] for host in s.custos_json("host", "approve")], ["web"])
        self.assertIn("refused", s.custos("host", "list", "--refused"))
        self.assertIn("Approved; web is attested.", s.custos("host", "approve", "web", "--yes"))
        self.gets_the_key()
        self.assertEqual(s.custos_json("host", "approve"), [])
        s.custos("host", "approve", "web", "--withdraw", "--yes")
        done = s.agent("web", *GET_KEY, "--ciphertext", self.ciphertext, check=False)
        self.assertNotEqual(done.returncode, 0)

    def test_the_approved_boot_gets_keys_and_others_do_not(self):
        s = self.stack
        s.wait_state("web", "attested")
        folder = s.hosts["web"]["dir"]
        self.ciphertext = folder / "volume.ckek"
        s.agent("web", *GET_KEY, "--ciphertext-out", self.ciphertext, "--out", folder / "key")

        self.refused("debian-12-command-line", 8, "init_on_free=0")
        self.refused("debian-12-other-kernel", 4, "vmlinuz-6.1.")
        self.approved_until_it_is_withdrawn()

        self.boot("debian-12")
        s.wait_state("web", "attested")
        self.gets_the_key()


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
