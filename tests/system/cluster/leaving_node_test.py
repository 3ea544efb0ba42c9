#!/usr/bin/env python3
"""Tests that the register has every key that a host made while its node left the cluster. Run by ctest;
--binaries is the folder of the programs."""

import concurrent.futures
import pathlib
import shutil
import signal
import tempfile
import threading
import unittest

from administrator import make_native_provider
from ports import free_ports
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
        self.made = set()

    def generate(self):
        return self.stack.ask_agent(HOST, op="generate", provider="disk")

    def make_key(self):
        response = self.generate()
        self.assertIn("ciphertext", response)
        self.made.add(response["ciphertext"])
        return response["ciphertext"]

    def registered(self, node):
        """Yields the ciphertexts in a node's register."""
        path, after = "/keys/v1/admin/register?ciphertexts=true", ""
        while page := self.stack.node_json(node, path + after)["entries"]:
            yield from (listed["entry"]["ciphertext"] for listed in page)
            after = f"&after={HOST}%2F{page[-1]['entry']['id']}"

    def last_decrypts(self, node):
        uses = self.stack.node_json(node, "/keys/v1/admin/providers/disk/uses")
        return [key["last_decrypt"] for key in uses["primary_keys"]]

    def check_removal(self, remove):
        """Removes the node that the host uses, while the host makes one key after another."""
        self.start("n1", "n2", "n3")
        s = self.stack
        self.assertIn("key", s.ask_agent(HOST, op="decrypt", provider="disk", ciphertext=self.make_key()))
        (leaving,) = [node for node in s.nodes if self.last_decrypts(node)]
        last_decrypts = self.last_decrypts(leaving)
        staying = [node for node in s.nodes if node != leaving]
        removed = threading.Event()

        def make_keys():
            while not removed.is_set() and len(self.made) < KEYS_MAX:
                self.make_key()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            making = pool.submit(make_keys)
            try:
                wait_for("the host makes keys", lambda: len(self.made) > 1 or making.done())
                remove(leaving, staying[0])
            finally:
                removed.set()
            making.result()
        self.make_key()
        for node in staying:
            # It may have more, because the host asks a second node if the first one is slow.
            self.assertEqual(self.made - set(self.registered(node)), set())
            self.assertEqual(self.last_decrypts(node), last_decrypts)

    def cluster(self, node, *arguments):
        self.stack.custos("cluster", *arguments, "--node", self.stack.nodes[node]["url"])

    def test_no_key_is_missed_when_a_node_leaves(self):
        self.check_removal(lambda node, _: self.cluster(node, "leave", "--yes"))

    def test_no_key_is_missed_when_another_node_removes_it(self):
        self.check_removal(lambda node, other: self.cluster(other, "remove", node, "--yes"))

    def test_no_key_is_missed_when_a_running_node_is_replaced(self):
        def replace(node, other):
            self.stack.data_dirs[node] = self.stack.folder / "replacement"
            self.stack.new_node(node)
            self.stack.make_member(node, other, "--replace")
        self.check_removal(replace)

    def test_a_node_only_opens_keys_until_the_outcome_of_its_removal_is_known(self):
        self.start("n1", "n2")  # Only n1 votes, and n2 follows it until it has been silent for a while.
        s = self.stack
        ciphertext = self.make_key()
        s.stop("n1", signal.SIGKILL)
        _, refusal = s.post_json("n2", "/cluster/v1/leave", {})
        if refusal["type"] == "urn:custos:check:cluster-no-quorum":
            self.skipTest("this machine was so slow that n2 missed its leader before it was asked to leave")
        self.assertEqual(refusal["type"], "urn:custos:check:cluster-outcome-unknown")
        self.assertEqual(self.generate().get("check"), "cluster-leaving")
        self.assertIn("key", s.ask_agent(HOST, op="decrypt", provider="disk", ciphertext=ciphertext))

        # The host cannot reach n1 at its new port, so only n2 can make the next key.
        s.nodes["n1"]["port"] = free_ports(1)
        s.start_node("n1")
        wait_for("n2 makes keys again", lambda: "ciphertext" in self.generate())

    def test_a_node_that_cannot_leave_makes_keys_again(self):
        self.start("n1")
        self.assertEqual(self.stack.post_json("n1", "/cluster/v1/leave", {})[0], 400)
        self.make_key()


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
