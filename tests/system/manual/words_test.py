#!/usr/bin/env python3
"""What the command line says to people who type: names of the cluster that shells complete, the name that
was meant where one is unknown, and what to do next. Asked are the servers of a release's data. Run by
ctest; --binaries says where the programs are."""

from __future__ import annotations

import pathlib
import shutil
import tempfile
import time
import unittest

from ports import free_ports
from released import ReleasedStack, enter_own_network, releases
from stack import test_arguments, wait_for

BINARIES = pathlib.Path()
ANSWER_S_MAX = 5  # of a program that ends after one second, on a machine with other tests


class Words(unittest.TestCase):
    stack: ReleasedStack

    @classmethod
    def setUpClass(cls) -> None:
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-words-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.stack = ReleasedStack(releases()[-1], folder / "stack", BINARIES)
        cls.addClassCleanup(cls.stack.close)
        cls.stack.start_servers()

    def offered(self, *words: str, **environment: str) -> list[str]:
        return self.stack.custos("complete", *words, environment=environment).splitlines()

    def complaint(self, *words: str, exit_code: int, **environment: str) -> str:
        done = self.stack.custos(*words, check=False, environment=environment)
        self.assertEqual(done.returncode, exit_code, done.stderr)
        return done.stderr

    def test_names_of_the_cluster_are_completed(self) -> None:
        for words, name in {("host", "verdict", "h"): "host-a", ("provider", "show", ""): "lab",
                            ("image", "show", "w"): "web", ("host-group", "get", "w"): "web",
                            ("services", "remediate", "--host=h"): "--host=host-a",
                            ("--cluster", "d"): "demo"}.items():
            with self.subTest(words):
                # A busy machine may need more than the second that a shell waits.
                wait_for(f"{name} for {words}", lambda words=words, name=name: self.offered(*words) == [name])
        self.assertEqual(self.offered("provider", "create", ""), [])

    def test_completion_is_silent_and_quick_without_a_server(self) -> None:
        closed = f"https://127.0.0.1:{free_ports(1)}"
        for environment in ({"CUSTOS_COORDINATOR": closed}, {"CUSTOS_COORDINATOR": ""},
                            {"CUSTOS_CA": "/nowhere"}, {"CUSTOS_USER": "ann"}):
            with self.subTest(environment):
                began = time.monotonic()
                done = self.stack.custos("complete", "host", "verdict", "", check=False,
                                         environment=environment)
                self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", ""))
                self.assertLess(time.monotonic() - began, ANSWER_S_MAX)

    def test_unknown_names_lead_to_the_nearest(self) -> None:
        for words, meant in {("provider", "show", "lba"): "lab", ("host", "attest", "hots-a"): "host-a",
                             ("host-group", "get", "wbe"): "web"}.items():
            with self.subTest(words):
                self.assertIn(f"did you mean {meant}?", self.complaint(*words, exit_code=1))

    def test_errors_say_what_to_do_next(self) -> None:
        self.assertIn("CUSTOS_COORDINATOR",
                      self.complaint("host", "list", exit_code=64, CUSTOS_COORDINATOR=""))
        self.assertIn("--cert and --key", self.complaint("provider", "list", exit_code=77, CUSTOS_CERT="",
                                                         CUSTOS_KEY=""))
        closed = f"https://127.0.0.1:{free_ports(1)}"
        self.assertIn("Is custos-coordinator running there?",
                      self.complaint("provider", "list", exit_code=69, CUSTOS_COORDINATOR=closed))
        stranger = str(self.stack.admin / "admin.crt")
        self.assertIn("--ca has to hold the CA",
                      self.complaint("provider", "list", exit_code=77, CUSTOS_CA=stranger))


if __name__ == "__main__":
    enter_own_network()
    BINARIES = test_arguments().binaries
    unittest.main()
