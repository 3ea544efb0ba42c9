#!/usr/bin/env python3
"""Tests that the register has every key that a host made while its node left the cluster. Run by ctest;
--binaries is the folder of the programs."""

import concurrent.futures
import pathlib
import shutil
import tempfile
import threading
import unittest

from administrator import make_native_provider
from stack import Stack, test_arguments, wait_for

BINARIES = None
HOST = "web-1"
KEYS_MAX = 15000  # The register holds 20,000 entries for each host.


class LeavingNode(unittest.TestCase):
    def start(self, *nodes):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-leaving-"))
        self.addCleanup(shutil.rmtree, folder)
        self.stack = s = Stack(folder, BINARIES)
        self.addCleanup(s.close)
        s.add_host(HOST, "6.1.0-1")
        s.start_cluster(nodes)
        make_native_provider(s, "disk", "--burst", 2 * KEYS_MAX)
        s.trust_and_image(HOST)
        s.start_host(HOST)
        s.connect_hosts()
        s.wait_state(HOST, "attested")
        self.made = 0

    def make_key(self):
        self.assertIn("ciphertext", self.stack.ask_agent(HOST, op="generate", provider="disk"))
        self.made += 1

    def check_removal(self, arguments_for):
        """Removes the node that the host uses, while the host makes one key after another."""
        self.start("n1", "n2", "n3")
        s = self.stack
        self.make_key()
        leaving = s.node_that_generated_for(HOST)
        staying = [node for node in s.nodes if node != leaving]
        removed = threading.Event()

        def make_keys():
            while not removed.is_set() and self.made < KEYS_MAX:
                self.make_key()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            making = pool.submit(make_keys)
            try:
                wait_for("the host makes keys", lambda: self.made > 1 or making.done())
                s.custos("cluster", *arguments_for(leaving, staying[0]))
            finally:
                removed.set()
            making.result()
        for node in staying:
            self.assertEqual(s.node_json(node, "/keys/v1/admin/register?limit=1")["total"], self.made)

    def test_no_key_is_missed_when_a_node_leaves(self):
        self.check_removal(lambda node, _: ("leave", "--node", self.stack.nodes[node]["url"]))

    def test_no_key_is_missed_when_another_node_removes_it(self):
        self.check_removal(lambda node, other: ("remove", node, "--node", self.stack.nodes[other]["url"]))

    def test_a_node_that_cannot_leave_makes_keys_again(self):
        self.start("n1")
        self.assertEqual(self.stack.post_json("n1", "/cluster/v1/leave", {})[0], 400)
        self.make_key()


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
