#!/usr/bin/env python3
"""A TPM that has to make its RSA endorsement key keeps neither a join nor `replace-tpm` waiting for it. Run
by ctest; --binaries is the folder of the programs."""

import shutil

from delayed_tpm import Chip, DelayedTpm
from joined_site import KERNEL, JoinedSiteTest, main
from released import FAKETIME_SETTINGS, preloaded
from stack import wait_for

CHIP = Chip("slow with RSA", make_rsa=12)  # A coordinator usually waits ten seconds for a host.


class SlowTpm(JoinedSiteTest):

    def start_with_new_tpm(self, machine):
        """Returns the new TPM. The agent attests with its P-384 key, and it stores no key."""
        s = self.stack
        if machine in s.hosts:
            s.stop(machine)
            s.stop(f"tpm-{machine}")
            shutil.rmtree(s.hosts[machine]["tpm_dir"])
            s.boot(machine, KERNEL)
        else:
            s.add_host(machine, KERNEL)
        host = s.hosts[machine]
        tools = {"TPM2TOOLS_TCTI": host["tcti"]}
        for handle in s.run("tpm2_getcap", "handles-persistent", env=tools).stdout.split()[1::2]:
            s.run("tpm2_evictcontrol", "-c", handle, env=tools)
        tpm = DelayedTpm(host["tpm_port"], CHIP)
        self.addCleanup(tpm.close)
        host["tcti"] = tpm.tcti
        self.start_agent(machine, options=("--ek", "ecc-p384"))
        return tpm

    def test_a_join_makes_no_further_key_and_a_later_round_records_it(self):
        s = self.stack
        tpm = self.start_with_new_tpm("web-2")
        s.agent("web-2", "join", self.token())
        self.assertTrue(self.opens("web-2", self.create_key("web-2")))
        self.assertEqual(tpm.delays, [])
        self.assertNotIn("other_keys", self.stored("hosts/web-2"))
        clock = self.folder / "clock"
        clock.write_text("+0h")
        libraries = preloaded(self.folder / "before.so").replace("libfaketime.so", "libfaketimeMT.so")
        s.before["coordinator"] = ("env", f"LD_PRELOAD={libraries}", f"FAKETIME_TIMESTAMP_FILE={clock}",
                                   "FAKETIME_NO_CACHE=1", *map("=".join, FAKETIME_SETTINGS.items()))
        s.stop("coordinator")
        s.start_coordinator()
        self.wait_connected("web-2")
        clock.write_text("+1h")
        wait_for("the key is recorded", lambda: self.stored("hosts/web-2").get("other_keys"))
        self.assertEqual(tpm.delays, [CHIP.make_rsa])

    def test_replace_tpm_makes_no_further_key(self):
        key = self.create_key("web-1")
        tpm = self.start_with_new_tpm("web-1")
        self.stack.wait_state("web-1", "failed")
        self.wait_connected("web-1")
        self.custos("host", "replace-tpm", "web-1", "--yes")
        self.assertTrue(self.opens("web-1", key))
        self.assertEqual(tpm.delays, [])


if __name__ == "__main__":
    main()
