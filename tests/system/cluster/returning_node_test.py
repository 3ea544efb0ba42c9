#!/usr/bin/env python3
"""Tests what a node shows and passes on when it starts, recovers, stops or leaves. The only host uses n3
alone. Run by ctest; --binaries is the folder of the programs."""

import itertools
import json
import pathlib
import shutil
import signal
import tempfile
import unittest

from administrator import make_native_provider
from stack import Stack, test_arguments, wait_for

BINARIES = None
HOST = "web-1"
NOT_YET = 75
# The periodic exchange of the register can hide a fault, so the tests repeat.
ROUNDS = 3


class ReturningNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-returning-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(s.close)
        cls.numbers = itertools.count()
        s.add_host(HOST, "6.1.0-1")
        s.start_cluster()
        make_native_provider(s, "disk")
        s.trust_and_image(HOST)
        s.start_host(HOST)
        s.make_fleet()
        s.custos("services", "register", "--service-ca", s.admin / "ca.crt", "--trust-authority-cluster",
                 "demo", "--address", f"127.0.0.1:{s.nodes['n3']['port']}")
        s.custos("services", "use", "--trust-authority-cluster", "demo")
        s.wait_state(HOST, "attested")

    def make_key(self):
        """Returns the file of a new key's ciphertext."""
        file = self.folder / f"key-{next(self.numbers)}.ckek"
        self.stack.agent(HOST, "get-key", "--ciphertext", file, "--format", "hex", "--create",
                         "--provider", "disk", "--wait-seconds", 60)
        return file

    def entries(self, node, file):
        page = self.stack.node_json(node, f"/keys/v1/admin/register?search={file.name}")
        return [listed["entry"] for listed in page["entries"]]

    def test_a_node_that_starts_has_the_changes_that_it_missed(self):
        s = self.stack
        for number in range(ROUNDS):
            s.stop("n3")
            path = f"/config/v1/denials/missed-{number}"
            self.assertEqual(s.put_json("n1", path, {"model": f"model-{number}"})[0], 200)
            s.launch_node("n3")

            def first_answer(path=path):
                try:
                    return s.get_json("n3", path)
                except OSError:
                    return None
            self.assertEqual(wait_for("n3 answers", first_answer)[0], 200)

    def test_a_node_that_lost_its_register_gets_it_before_it_answers(self):
        s = self.stack
        file = self.make_key()
        for node in ("n1", "n3", "n2"):  # After these queries, no node has anything left to send.
            self.assertEqual(len(self.entries(node, file)), 1)
        s.stop("n2", signal.SIGKILL)
        shutil.rmtree(s.nodes["n2"]["dir"] / "hosts")
        s.start_node("n2")
        self.assertEqual(len(self.entries("n2", file)), 1)

    def test_a_node_that_stops_sends_its_newest_entries(self):
        for _ in range(ROUNDS):
            file = self.make_key()
            self.stack.stop("n3")
            found = self.entries("n1", file)
            self.stack.start_node("n3")
            self.assertEqual(len(found), 1)

    def test_a_node_that_timed_out_counts_again_at_the_first_query_after_it_recovers(self):
        s = self.stack
        file = self.make_key()
        s.children["n3"].send_signal(signal.SIGSTOP)
        try:
            self.entries("n1", file)
            earlier = len(s.log_of("n1"))
        finally:
            s.children["n3"].send_signal(signal.SIGCONT)
        wait_for("n1 hears from n3", lambda: "key_register.node_responds" in s.log_of("n1")[earlier:])
        self.assertEqual(len(self.entries("n1", self.make_key())), 1)

    def test_retire_check_names_the_nodes_that_were_left_out(self):
        s = self.stack

        def reasons(*nodes):
            urls = ",".join(s.nodes[node]["url"] for node in nodes)
            done = s.custos("--json", "provider", "retire-check", "disk", "--node", urls, check=False)
            self.assertEqual(done.returncode, NOT_YET, done.stderr)
            return [one for one in json.loads(done.stdout)[0]["reasons"] if "left out" in one]
        (reason,) = reasons("n1", "n2")
        self.assertIn("n3", reason)
        self.assertEqual(reasons("n1", "n2", "n3"), [])

    def test_z_a_node_that_leaves_sends_its_newest_entries(self):
        """This runs last, because the host has no node afterwards."""
        file = self.make_key()
        self.assertEqual(self.stack.post_json("n3", "/cluster/v1/leave", {})[0], 200)
        self.assertEqual(len(self.entries("n1", file)), 1)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
