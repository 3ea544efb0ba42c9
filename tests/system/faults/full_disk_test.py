#!/usr/bin/env python3
"""A node and a coordinator on a small disk that gets full: strangers are not written any more when there is
little room, and keys still are; without any room no key is given, and the log says why; when there is room
again both are back by themselves, and nothing that was acknowledged is lost. Run by ctest; --binaries says
where the programs are. Exit code 77 where no disk may be mounted."""

import json
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

from foreign_host import ForeignHost, curl
from ports import free_ports
from stack import Failed, Stack, test_arguments, wait_for, whole_lines
from torture import with_own_mounts
from torture_faults import fill

BINARIES = None
DISK_BYTES = 64 << 20
NEARLY_FULL_BYTES = 3 << 20  # less than a tenth, which is kept for records that have to be written
GENERATE = "/keys/v1/providers/vault/generate"
EXIT_UNAVAILABLE = 69


class FullDisk(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-full-"))
        cls.disk = cls.folder / "locks"  # no word in a path makes another error of it
        cls.disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "tmpfs", cls.disk], check=True)
        cls.filler = cls.disk / "filler"
        cls.stack = s = Stack(cls.folder, BINARIES)
        s.data_dirs["n1"] = cls.disk / "n1"
        (cls.disk / "coordinator").mkdir()
        (cls.folder / "coordinator").mkdir()
        (cls.folder / "coordinator" / "data").symlink_to(cls.disk / "coordinator")
        try:
            s.add_host("one", "6.1.0-1")
            s.start_kmip()
            s.start_cluster(("n1",))
            s.trust_and_image("one")
            s.create_provider("vault")
            cls.url = s.nodes["n1"]["url"]
            h = s.hosts["one"]
            cls.host = ForeignHost(cls.folder / "state", h["tcti"], "one", h["log"], s.admin / "ca.crt")
            cls.host.make_keys()
            cls.host.enrol(cls.url)
            cls.token = cls.host.attest(cls.url, cls.url)
        except BaseException:
            s.close()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        subprocess.run(["umount", cls.disk], check=True)
        shutil.rmtree(cls.folder)

    def setUp(self):
        self.addCleanup(self.filler.unlink, missing_ok=True)

    def ask_key(self):
        return self.host.ask_key(self.url, GENERATE, {}, self.token)

    def is_ready(self, port):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/readyz", timeout=5) as answer:
                return answer.status == 200
        except urllib.error.HTTPError:
            return False

    def records(self, action):
        return [r for r in self.stack.audit_records("n1") if r["action"] == action]

    def errors(self, name, event):
        lines = (json.loads(line) for line in whole_lines(self.stack.folder / f"{name}.log")
                 if line.startswith("{"))
        return [line for line in lines if line.get("event") == event]

    def verify(self):
        s = self.stack
        return s.custos_json("audit", "verify", self.disk / "n1" / "audit", "--trust", s.admin / "ca.crt")

    def test_the_last_room_is_for_keys(self):
        self.assertEqual(self.ask_key().status, 200)
        fill(self.filler)
        with self.filler.open("r+b") as file:
            file.truncate(self.filler.stat().st_size - NEARLY_FULL_BYTES)
        strangers, keys = len(self.records("http.GET")), len(self.records("key.generate"))
        for _ in range(3):
            refused = curl(self.url + "/config/v1/tpm-cas", "--cacert", self.stack.admin / "ca.crt")
            self.assertEqual(refused.status, 401)
            self.assertEqual(self.ask_key().status, 200)
        self.assertEqual(len(self.records("key.generate")), keys + 3)
        self.assertEqual(len(self.records("http.GET")), strangers)

    def test_a_node_goes_on_when_there_is_room(self):
        self.assertEqual(self.ask_key().status, 200)
        keys = len(self.records("key.generate"))
        fill(self.filler)
        given = 0  # what is left of the last page of the file
        while (answer := self.ask_key()).status == 200:
            given += 1
        self.assertEqual(answer.status, 503, answer.body)
        self.assertIn("retry-after", answer.headers)
        ops = self.stack.nodes["n1"]["ops"]
        self.assertFalse(self.is_ready(ops))
        errors = wait_for("the node says why", lambda: self.errors("n1", "audit.write_failed"))
        told = errors[-1]["detail"]
        self.assertIn("disk full: ", told)
        self.assertIn(str(self.disk), told)
        self.filler.unlink()
        wait_for("the node is ready without being asked for anything", lambda: self.is_ready(ops), 30)
        self.assertEqual(self.ask_key().status, 200)
        self.assertEqual(len(self.records("key.generate")), keys + given + 1)
        self.assertEqual(len(self.records("audit.lost")), 1)
        self.verify()

    def change_until_the_node_ends(self):
        """RocksDB has room in its log for a while. The names of what was acknowledged."""
        s, done = self.stack, set()
        for i in range(10000):
            if s.children["n1"].poll() is not None:
                break
            denial = {"model": f"m{i}", "reason": "x" * 500}
            try:
                status, _ = s.put_json("n1", f"/config/v1/denials/d{i}", denial)
            except OSError:  # it is ending
                continue
            if status < 300:
                done.add(f"d{i}")
        return done

    def test_a_node_that_cannot_go_on_is_back_after_a_new_start(self):
        s = self.stack
        known = self.verify()["last"]
        fill(self.filler)
        known_changes = self.change_until_the_node_ends()
        self.assertEqual(s.wait_end("n1"), EXIT_UNAVAILABLE, "systemd starts it again")
        fill(self.filler)  # it left some room when it ended
        s.launch_node("n1")
        self.assertEqual(s.wait_end("n1"), EXIT_UNAVAILABLE, "and again")
        told = self.errors("n1", "node.start_failed")[-1]["detail"]
        self.assertIn("disk full: ", told)
        self.assertIn(str(self.disk), told)
        self.filler.unlink()
        s.start_node("n1")
        self.assertEqual(self.ask_key().status, 200)
        self.assertGreater(self.verify()["last"], known)
        there = {one["name"] for one in s.node_json("n1", "/config/v1/denials")["objects"]}
        self.assertLessEqual(known_changes, there, "every change that was acknowledged")

    def test_a_coordinator_goes_on_when_there_is_room(self):
        s = self.stack
        login = {"XDG_CONFIG_HOME": str(self.folder / "ann")}
        token = s.custos("admin", "token", "ann", "--role", "auditor").strip()
        s.run(s.binaries / "custos", "login", token, env=login)
        servers = self.folder / "ann/custos/context/servers.json"
        known = json.loads(servers.read_text())
        known["coordinators"].append(f"https://127.0.0.1:{free_ports(1)}")
        servers.write_text(json.dumps(known))
        fill(self.filler)
        i = 0
        while self.is_ready(s.coordinator_ops):  # there is room in the last page of its audit log
            s.custos("inventory", "add-cluster", f"more-{i}", "--type", "trusted", check=False)
            i += 1
        errors = wait_for("the coordinator says why",
                          lambda: self.errors("coordinator", "audit.write_failed"))
        told = errors[-1]["detail"]
        self.assertIn("disk full: ", told)
        listed = s.run(s.binaries / "custos", "inventory", "list", env=login, check=False)
        self.assertEqual(listed.returncode, 0, listed.stderr)
        self.assertIn("no coordinator is healthy", listed.stderr)
        self.filler.unlink()
        wait_for("the coordinator is ready", lambda: self.is_ready(s.coordinator_ops), 30)
        s.custos("inventory", "add-cluster", "after", "--type", "trusted")
        s.custos("audit", "verify")

    def test_a_coordinator_that_starts_on_a_full_disk_is_started_again(self):
        s = self.stack
        s.custos("inventory", "add-cluster", "before", "--type", "trusted")
        s.stop("coordinator", signal.SIGKILL)
        fill(self.filler)
        with self.assertRaises(Failed):
            s.start_coordinator()
        self.assertEqual(s.wait_end("coordinator"), EXIT_UNAVAILABLE, s.log_of("coordinator")[-1000:])
        self.assertIn("disk full: ", self.errors("coordinator", "coordinator.start_failed")[-1]["detail"])
        self.filler.unlink()
        s.start_coordinator()
        self.assertIn("before", s.custos("inventory", "list"))


if __name__ == "__main__":
    if not with_own_mounts():
        sys.exit(77)
    BINARIES = test_arguments().binaries
    unittest.main()
