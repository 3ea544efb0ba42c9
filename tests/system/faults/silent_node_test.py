#!/usr/bin/env python3
"""A cluster of three of which one node is frozen: it takes connections and says nothing. Hosts get their
keys from the others at once, and go home when it is back. Run by ctest; --binaries says where the
programs are."""

import hashlib
import pathlib
import shutil
import signal
import tempfile
import time
import unittest

from stack import Stack, test_arguments, wait_for

BINARIES = None
HOST = "host-a"
PROVIDER = "disk"
KEY_SECONDS_MAX = 1.0
KEYS = 5


class SilentNode(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-silent-node-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.made = 0
        self.stack = s = Stack(self.folder / "stack", BINARIES)
        self.addCleanup(s.close)
        s.folder.mkdir()
        s.add_host(HOST, "6.1.0-1")
        s.start_kmip()
        s.start_cluster()
        s.trust_and_image(HOST)
        s.create_provider(PROVIDER)
        s.start_host(HOST)
        s.connect_hosts()
        s.wait_state(HOST, "attested")

    def new_key(self):
        """The ciphertext of a new key, and the seconds it took."""
        self.made += 1
        file = self.folder / f"{self.made}.ckek"
        began = time.monotonic()
        self.stack.agent(HOST, "get-key", "--provider", PROVIDER, "--ciphertext", file, "--create",
                         "--format", "hex")
        return file, time.monotonic() - began

    def seconds_for(self, file):
        began = time.monotonic()
        self.stack.agent(HOST, "get-key", "--ciphertext", file, "--format", "hex")
        return time.monotonic() - began

    def giver(self):
        """The node that gives this host a new key."""
        self.new_key()
        return self.stack.node_that_generated_for(HOST)

    def test_a_frozen_node_costs_a_moment(self):
        s = self.stack
        # This is the order of node_order.cpp. The first key does not show it reliably: if the key server
        # is slow, the agent asks a second node as well.
        home = min(s.nodes, key=lambda n: hashlib.sha256(f"{HOST} {s.nodes[n]['url']}".encode()).digest())
        wait_for(f"{HOST} uses {home}", lambda: self.giver() == home)
        for name in (home, *(n for n in s.nodes if n != home)):
            node = s.children[name]
            node.send_signal(signal.SIGSTOP)
            try:
                file, seconds = self.new_key()
                took = [seconds, *(self.seconds_for(file) for _ in range(KEYS))]
            finally:
                node.send_signal(signal.SIGCONT)
            self.assertLess(max(took), KEY_SECONDS_MAX, f"{name} was frozen: {took}")
            s.wait_voters(list(s.nodes))
        wait_for(f"{HOST} is back at {home}", lambda: self.giver() == home)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
