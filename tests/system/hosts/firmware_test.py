#!/usr/bin/env python3
"""What firmware, TPMs and systemd of ordinary machines do that a simulated boot does not, each on a
host of its own beside one node. Run by ctest; --binaries says where the programs are."""

import hashlib
import json
import pathlib
import shutil
import tempfile
import unittest

from stack import Stack, test_arguments

BINARIES = None
KERNEL = "6.1.0-1"
# What systemd 261 ends with the word os-separator.
SEPARATED = (*range(8), 9, 12, 13, 14)


class Machines(unittest.TestCase):
    """One node that knows the image of an everyday machine; each test adds a peculiar one."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-firmware-"))
        cls.stack = s = Stack(cls.folder, BINARIES)
        try:
            s.add_host("everyday", KERNEL)
            s.start_cluster(("n1",))
            s.trust_and_image("everyday")
            s.connect_hosts(())
        except BaseException:
            s.close()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        shutil.rmtree(cls.folder)

    def tpm(self, host, *command):
        return self.stack.run(*command, env={"TPM2TOOLS_TCTI": self.stack.hosts[host]["tcti"]})

    def extend(self, host, pcrs, word):
        digests = ",".join(f"{bank}={hashlib.new(bank, word).hexdigest()}"
                           for bank in ("sha256", "sha384"))
        self.tpm(host, "tpm2_pcrextend", *(f"{pcr}:{digests}" for pcr in pcrs))

    def attest(self, host, state="attested"):
        s = self.stack
        s.start_host(host)
        s.custos("inventory", "add-member", "fleet", host,
                 "--url", f"https://127.0.0.1:{s.hosts[host]['port']}",
                 "--certificate", s.hosts[host]["dir"] / "data" / "host.crt")
        s.custos("services", "remediate")
        return s.wait_state(host, state)

    def test_a_bank_that_the_firmware_does_not_know(self):
        s = self.stack
        s.add_host("one-bank", KERNEL, "--banks", "sha256")
        self.attest("one-bank")

    def test_systemd_that_separates_without_its_log(self):
        self.stack.add_host("separated", KERNEL)
        self.extend("separated", SEPARATED, b"os-separator")
        self.attest("separated")

    def test_a_word_that_is_no_separator(self):
        self.stack.add_host("changed", KERNEL)
        self.extend("changed", (4,), b"a loader that is not in the log")
        self.assertEqual(self.attest("changed", "failed")["pcr"], 4)

    def test_a_kernel_without_a_boot_log(self):
        s = self.stack
        s.add_host("no-log", KERNEL)
        log = s.hosts["no-log"]["log"]
        log.unlink()
        status = self.attest("no-log", "failed")
        self.assertIn("has no firmware boot log", status["error"])

        values = {}
        for bank, octets in (("sha256", 32), ("sha384", 48)):
            self.tpm("no-log", "tpm2_pcrread", f"{bank}:0,1,2,3,4,5,6,7,8,9,14", "-o",
                     s.folder / "values")
            raw = (s.folder / "values").read_bytes()
            values[bank] = {str(pcr): raw[i * octets:(i + 1) * octets].hex()
                            for i, pcr in enumerate((*range(10), 14))}
        (s.folder / "values.json").write_text(json.dumps(values))
        log.write_bytes(b"")
        s.custos("image", "export", "--event-log", log, "--pcr-values", s.folder / "values.json",
                 "--name", "by-value", "--out", s.folder / "by-value.json")
        log.unlink()
        s.custos("image", "import", s.folder / "by-value.json")
        s.agent("no-log", "attest", check=False)
        self.assertEqual(s.wait_state("no-log", "attested")["image"]["name"], "by-value")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
