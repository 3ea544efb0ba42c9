#!/usr/bin/env python3
"""Checks that the TPM of a test machine serves several programs at once, as the kernel's device does. Exit
code 77 means that no machine can be made here."""

import pathlib
import sys
import tempfile
import unittest

import machines
from manual.new_machines import MAKE_TPM, POWER_OFF, TPM_FOLDER

SKIPPED = 77
# Each run has an object and a session in the TPM, which has room for only three of either.
UNSEAL = """export TPM2TOOLS_TCTI=device:/dev/tpmrm0
tpm2_createprimary -Q -G ecc -c parent
tpm2_createpolicy -Q --policy-pcr -l sha256:7 -L policy
for one in {1..6}; do
  echo secret-$one | tpm2_create -Q -C parent -L policy -i - -u $one.public -r $one.private
  tpm2_load -Q -C parent -u $one.public -r $one.private -c $one.sealed
done
for one in {1..6}; do
  for _ in {1..5}; do tpm2_unseal -c $one.sealed -p pcr:sha256:7; done > $one.out &
done
wait
cat ?.out"""


class TpmDevice(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="custos-tpm-device-"))
        network = machines.Network(pathlib.Path(folder), None, {"n1": 21})
        network.up()
        self.addCleanup(network.close)
        self.machine = network.add("n1")
        self.machine.run(f"mkdir -p {TPM_FOLDER}; cd {TPM_FOLDER}{MAKE_TPM}")

    def test_six_programs_unseal_at_once_before_and_after_a_power_cut(self):
        expected = [f"secret-{one}" for one in range(1, 7) for _ in range(5)]
        self.assertEqual(self.machine.run(UNSEAL).stdout.split(), expected)
        self.machine.run(POWER_OFF, TPM_FOLDER)
        self.assertEqual(self.machine.run(UNSEAL).stdout.split(), expected)


if __name__ == "__main__":
    if reason := machines.why_not():
        print(f"skipped: {reason}")
        sys.exit(SKIPPED)
    if not machines.inside():
        machines.enter()
    unittest.main()
