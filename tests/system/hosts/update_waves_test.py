#!/usr/bin/env python3
"""Simulated hosts take an update in waves, each with an initrd of its own, and open their keys after the
reboot with nobody doing anything. --hosts N in all waves."""

import json
import pathlib
import tempfile
import unittest

from administrator import make_native_provider
from stack import Stack, test_arguments

WAVES = {"first": 10, "second": 30, "rest": 60}  # percent of the hosts


class UpdateWaves(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-waves-")))
        self.stack = s = Stack(folder, ARGUMENTS.binaries)
        self.addCleanup(s.close)
        s.node_log_level = "info"
        s.start_cluster()
        self.sizes = {wave: ARGUMENTS.hosts * percent // 100 for wave, percent in WAVES.items()}
        for wave, hosts in self.sizes.items():
            s.run(s.binaries / "custos-load", "prepare", "--fleet", folder / wave, "--hosts", hosts,
                  "--names", wave)
            s.custos("trust", "add-ca", wave, "--file", folder / wave / "ek-ca.pem")
        s.custos("image", "export", "--event-log", folder / "first" / "event-log.bin", "--name", "web",
                 "--image-version", "1", "--pcrs", "0-9", "--out", folder / "image.json")
        s.custos("image", "import", folder / "image.json")
        s.custos("image", "updates", "web", "on", "--signer", s.admin / "ca.crt")
        make_native_provider(s, "disk", "--images", "web")
        s.wait_agreed()

    def test_no_host_loses_its_key_and_no_version_is_added(self):
        s, result = self.stack, self.stack.folder / "result.json"
        for wave, hosts in self.sizes.items():
            s.run(s.binaries / "custos-load", "reboot-storm", "--update", "--fleet", s.folder / wave,
                  "--target", ",".join(n["url"] for n in s.nodes.values()), "--ca", s.admin / "ca.crt",
                  "--provider", "disk", "--json", result, timeout=300)
            operations = json.loads(result.read_text())["operations"]
            self.assertEqual(operations["attest"]["errors"], {}, f"announcements of {wave}")
            boots = operations["boot"]
            self.assertEqual((boots["count"], boots["errors"]), (hosts, {}), wave)
        self.assertEqual([one["name"] for one in s.custos_json("image", "list")], ["web"])
        accepted = s.node_json("n1", "/config/v1/host-boots", linearizable=True)["objects"]
        self.assertEqual(len(accepted), sum(self.sizes.values()))


if __name__ == "__main__":
    ARGUMENTS = test_arguments(hosts=1000)
    unittest.main()
