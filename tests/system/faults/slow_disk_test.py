#!/usr/bin/env python3
"""A coordinator whose disk takes nothing for a while: more changes wait for it than the process has threads
for sockets, and everybody else is answered. Run by ctest; --binaries says where the programs are."""

import concurrent.futures
import json
import pathlib
import re
import shutil
import signal
import socket
import ssl
import tempfile
import unittest
import urllib.request

from held_disk import HeldDisk
from host_fleet import CLUSTER, CLUSTERS, TRUSTED, FleetStack
from stack import test_arguments, wait_for

CHANGES = 16
HOSTS = 4
ANSWER_SECONDS_MAX = 30  # of those who do not wait for the disk
CHANGE_SECONDS_MAX = 120


class SlowDisk(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-slow-"))
        self.addCleanup(shutil.rmtree, folder)
        self.disk = HeldDisk(folder)
        self.stack = FleetStack(folder / "stack", ARGUMENTS.binaries, HOSTS,
                                before={"coordinator": self.disk.before})
        self.addCleanup(self.stack.close)
        self.stack.add_hosts()
        self.context = ssl.create_default_context(cafile=self.stack.admin / "trusted.pem")
        self.context.load_cert_chain(self.stack.admin / "admin.crt", self.stack.admin / "admin.key")

    def operators(self, path):
        """What the operators' port answers."""
        url = f"http://127.0.0.1:{self.stack.coordinator_ops}{path}"
        with urllib.request.urlopen(url, timeout=ANSWER_SECONDS_MAX) as answer:
            return answer.read().decode()

    def requests(self):
        return int(re.search(r"^custos_http_requests_total (\d+)", self.operators("/metrics"), re.M)[1])

    def ask(self, method, path, body=None, seconds=ANSWER_SECONDS_MAX):
        """On a connection of its own."""
        request = urllib.request.Request(f"https://127.0.0.1:{self.stack.coordinator_port}{path}",
                                         None if body is None else json.dumps(body).encode(),
                                         {"Content-Type": "application/json"}, method=method)
        with urllib.request.urlopen(request, timeout=seconds, context=self.context) as answer:
            return json.loads(answer.read() or "null")

    def begin_changes(self, callers):
        """They are all at the coordinator, and none is on its disk."""
        before = self.requests()
        self.disk.hold()
        changes = [callers.submit(self.ask, "POST", CLUSTERS, {"id": f"c{i}", "type": "trusted"},
                                  CHANGE_SECONDS_MAX) for i in range(CHANGES)]
        try:
            wait_for("all changes are there", lambda: self.requests() >= before + CHANGES)
            self.disk.wait_until_waited_for()
        except BaseException:
            self.disk.let_go()
            raise
        return changes

    def test_only_those_wait_who_need_it(self):
        with concurrent.futures.ThreadPoolExecutor(CHANGES) as callers:
            changes = self.begin_changes(callers)
            try:
                for path in ("/healthz", "/readyz"):
                    self.assertTrue(self.operators(path), path)
                for path in ("/healthz", CLUSTERS, f"{CLUSTERS}/{CLUSTER}/members",
                             f"{CLUSTERS}/{CLUSTER}/status", f"{CLUSTERS}/{CLUSTER}/drift",
                             f"{TRUSTED}/services-applied-config"):
                    self.assertTrue(self.ask("GET", path), path)
                self.assertFalse([c for c in changes if c.done()], "no change is on the disk")
                self.assertEqual(len(self.ask("GET", CLUSTERS)), 1, "none is shown")
            finally:
                self.disk.let_go()
            self.assertEqual({c.result() for c in changes}, {f"c{i}" for i in range(CHANGES)})
        self.assertEqual(len(self.ask("GET", CLUSTERS)), 1 + CHANGES)

    def takes_callers(self):
        try:
            socket.create_connection(("127.0.0.1", self.stack.coordinator_port), 5).close()
            return True
        except OSError:
            return False

    def test_it_stops_in_order_while_changes_wait(self):
        with concurrent.futures.ThreadPoolExecutor(CHANGES) as callers:
            changes = self.begin_changes(callers)
            try:
                self.stack.children["coordinator"].send_signal(signal.SIGTERM)
                wait_for("nobody is let in any more", lambda: not self.takes_callers())
            finally:
                self.disk.let_go()
            self.assertEqual(self.stack.wait_end("coordinator"), 0, self.stack.log_of("coordinator")[-2000:])
        acknowledged = {c.result() for c in changes if not c.exception()}
        self.stack.start_coordinator()
        self.assertLessEqual(acknowledged, {c["id"] for c in self.ask("GET", CLUSTERS)})


if __name__ == "__main__":
    ARGUMENTS = test_arguments()
    unittest.main()
