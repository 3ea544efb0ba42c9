#!/usr/bin/env python3
"""Simulated hosts take an update in waves, each with an initrd of its own, and open their keys after the
reboot with nobody doing anything.

--hosts N: the hosts of all waves together.
--at-once N: how many of them update at the same moment. One thread of custos-load plays all these hosts, and
a node waits only five seconds for a TLS handshake, so many hundreds need a fast and idle machine."""

import json
import pathlib
import tempfile
import unittest

from administrator import make_native_provider
from stack import Stack, test_arguments

WAVES = {"first": 10, "second": 30, "rest": 60}  # percent of the hosts
ANSWER_SECONDS_MAX = 120  # longer than all of a node's own timeouts
LOAD_SECONDS_MAX = 600


def fleet_sizes(hosts, at_once):
    """Splits each wave into fleets of at most `at_once` hosts, and returns their sizes by name."""
    sizes = {}
    for wave, percent in WAVES.items():
        size = hosts * percent // 100
        for first in range(0, size, at_once):
            sizes[f"{wave}-{first // at_once + 1}"] = min(at_once, size - first)
    return sizes


class UpdateWaves(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-waves-")))
        self.stack = s = Stack(folder, ARGUMENTS.binaries)
        self.addCleanup(s.close)
        s.node_log_level = "info"
        s.start_cluster()
        self.sizes = fleet_sizes(ARGUMENTS.hosts, ARGUMENTS.at_once)
        for fleet, hosts in self.sizes.items():
            s.run(s.binaries / "custos-load", "prepare", "--fleet", folder / fleet, "--hosts", hosts,
                  "--names", fleet, timeout=LOAD_SECONDS_MAX)
            s.custos("trust", "add-ca", fleet, "--file", folder / fleet / "ek-ca.pem")
        s.custos("image", "export", "--event-log", folder / "first-1" / "event-log.bin", "--name", "web",
                 "--image-version", "1", "--pcrs", "0-9", "--out", folder / "image.json")
        s.custos("image", "import", folder / "image.json")
        s.custos("image", "updates", "web", "on", "--signer", s.admin / "ca.crt", "--yes")
        make_native_provider(s, "disk", "--images", "web")

    def test_no_host_loses_its_key_and_no_version_is_added(self):
        s, result = self.stack, self.stack.folder / "result.json"
        for fleet, hosts in self.sizes.items():
            s.run(s.binaries / "custos-load", "reboot-storm", "--update", "--fleet", s.folder / fleet,
                  "--target", ",".join(n["url"] for n in s.nodes.values()), "--ca", s.admin / "ca.crt",
                  "--provider", "disk", "--json", result, "--timeout", ANSWER_SECONDS_MAX,
                  timeout=LOAD_SECONDS_MAX)
            operations = json.loads(result.read_text())["operations"]
            self.assertEqual(operations["attest"]["errors"], {}, f"announcements of {fleet}")
            boots = operations["boot"]
            self.assertEqual((boots["count"], boots["errors"]), (hosts, {}), fleet)
        self.assertEqual([one["name"] for one in s.custos_json("image", "list")], ["web"])
        accepted = s.node_json("n1", "/config/v1/host-boots", linearizable=True)["objects"]
        self.assertEqual(len(accepted), sum(self.sizes.values()))


if __name__ == "__main__":
    ARGUMENTS = test_arguments(hosts=1000, at_once=100)
    unittest.main()
