#!/usr/bin/env python3
"""Three nodes keep their log in a real etcd, which is stopped, filled, changed and restored.
--release: the Debian release whose etcd is used, if it is not this machine's."""

import os
import pathlib
import shutil
import signal
import sys
import tempfile
import unittest

import debian_root
from etcd_cluster import EtcdCluster, programs
from ports import free_ports
from stack import HERE, Failed, Stack, test_arguments, wait_for

NODES = ("n1", "n2", "n3")
QUOTA_BYTES = 16 << 20


class OnEtcd(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-etcd-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.etcd = EtcdCluster(folder / "etcd", 1, ARGUMENTS.release,
                               (f"--quota-backend-bytes={QUOTA_BYTES}",))
        cls.addClassCleanup(cls.etcd.close)
        cls.stack = s = Stack(folder, ARGUMENTS.binaries)
        cls.addClassCleanup(s.close)
        s.node_options = cls.etcd.options()
        s.start_cluster()
        s.add_host("web-1", "linux")
        s.start_host("web-1")
        s.trust_and_image("web-1")
        s.custos("provider", "create", "disk", "--native")
        s.custos("backup", "create", "--node", s.nodes["n1"]["url"], "--out", folder / "backup",
                 "--passphrase-file", cls.passphrase(folder))
        s.custos("provider", "confirm-backup", "disk", folder / "backup",
                 "--passphrase-file", folder / "phrase")
        s.connect_hosts()
        s.wait_state("web-1", "attested")
        cls.key = cls.fetch_key()
        cls.written = []
        s.use_log("etcd")

    @staticmethod
    def passphrase(folder):
        (folder / "phrase").write_text("a long enough passphrase for a test\n")
        return folder / "phrase"

    @classmethod
    def fetch_key(cls):
        return cls.stack.agent("web-1", "get-key", "--provider", "disk", "--create", "--format", "hex",
                               "--ciphertext", cls.stack.folder / "data.ckek").stdout

    def put(self, node="n1"):
        name = f"readable-name-{len(self.written)}"
        status, body = self.stack.put_json(node, f"/config/v1/principals/{name}", {"role": "auditor"})
        if status < 300:
            self.written.append(name)
        return status, body

    def change(self, node="n1"):
        wait_for(f"{node} accepts a change", lambda: self.put(node)[0] < 300)

    def assert_nothing_is_lost(self, nodes=NODES):
        self.change(nodes[0])
        self.stack.wait_agreed(nodes)
        for name in self.written:
            self.assertEqual(self.stack.get_json(nodes[-1], f"/config/v1/principals/{name}")[0], 200)

    def wait_problem(self, node, text):
        wait_for(f"{node} reports: {text}",
                 lambda: text in self.stack.cluster_status(node).get("log_problem", ""))

    def start_with_problem(self, nodes, text):
        """A node that cannot read etcd may stay behind the others, and is not ready then."""
        for node in nodes:
            self.stack.start_node(node, ready=False)
        for node in nodes:
            self.wait_problem(node, text)

    def assert_host_is_served_after_a_reboot(self):
        self.stack.stop("web-1")
        self.stack.boot("web-1", "linux")
        self.stack.start_host("web-1")
        self.stack.wait_state("web-1", "attested")
        self.assertEqual(self.fetch_key(), self.key)

    def newest_records(self, count):
        found = self.etcd.contents()
        era = str(self.stack.cluster_status("n1")["log_moves"])
        keys = sorted(key for key in found if key.split("/")[4:6] == [era, "record"])[-count:]
        return {key: found[key] for key in keys}

    def test_etcd_holds_nothing_readable(self):
        for node in NODES:
            self.change(node)
        self.assert_nothing_is_lost()
        stored = b"".join(key.encode() + value for key, value in self.etcd.contents().items())
        self.assertIn(b"/record/", stored)
        for word in (b"readable-name", b"auditor", b"web-1", b"disk"):
            self.assertNotIn(word, stored)

    def test_a_node_that_alone_loses_etcd_sends_hosts_to_the_others(self):
        s, port = self.stack, str(self.etcd.members["e1"]["client"])
        s.stop("n3")
        s.node_options = [str(one).replace(f":{port}", f":{free_ports(1)}") for one in self.etcd.options()]
        self.start_with_problem(("n3",), "etcd")
        s.node_options = self.etcd.options()
        self.change()
        wait_for("n3 refuses", lambda: "cluster-behind" in str(s.get_json("n3", "/keys/v1/providers")))
        s.stop("n3")
        s.start_node("n3")
        self.assert_nothing_is_lost()

    def test_the_log_moves_back_and_forth_while_a_node_is_away(self):
        self.stack.stop("n3")
        self.change()
        self.assertEqual(self.stack.use_log("embedded")["log"], "embedded")
        self.etcd.close()
        self.change("n2")
        self.etcd.start_all()
        refused = self.stack.custos("cluster", "use-log", "etcd", "--node", self.stack.nodes["n1"]["url"],
                                    check=False)
        self.assertIn("nothing was moved, because of the node n3", refused.stderr)
        self.stack.start_node("n3")
        self.assert_nothing_is_lost()
        self.assertEqual(self.stack.use_log("etcd", node="n2")["log"], "etcd")
        self.assert_nothing_is_lost()

    def test_one_node_is_enough_and_a_replacement_copies_the_state_from_etcd(self):
        for node in ("n2", "n3"):
            self.stack.stop(node, signal.SIGKILL)
        self.change()
        self.stack.start_node("n2")
        self.stack.join("n3", "n1", replace=True)
        self.stack.wait_voters(NODES)
        self.assert_nothing_is_lost()

    def test_known_hosts_get_keys_while_etcd_is_down_even_after_all_nodes_restart(self):
        self.etcd.close()
        for node in NODES:
            self.stack.stop(node, signal.SIGKILL)
        self.start_with_problem(NODES, "etcd")
        self.assert_host_is_served_after_a_reboot()
        status, body = self.put()
        self.assertEqual(status, 503)
        self.assertIn("etcd", body["detail"])
        self.assertIn("n1 has a PROBLEM", self.stack.custos("status", check=False).stdout)
        self.assertIn("etcd", self.stack.custos("cluster", "status", check=False).stdout)
        self.etcd.start_all()
        self.assert_nothing_is_lost()

    def test_known_hosts_get_keys_while_etcd_is_full(self):
        with self.assertRaisesRegex(Failed, "space exceeded"):
            for _ in range(2 * QUOTA_BYTES >> 20):
                self.etcd.put("/other", bytes(1 << 20))
        wait_for("an idle node finds etcd full",
                 lambda: "disarm" in self.stack.cluster_status("n2").get("log_problem", ""))
        self.assertIn("disarm", self.put()[1]["detail"])
        self.assert_host_is_served_after_a_reboot()
        self.etcd.delete("/other")
        revision = self.etcd.ask("maintenance/status", {})["header"]["revision"]
        self.etcd.etcdctl("compact", "--physical", revision)
        self.etcd.etcdctl("defrag")
        self.etcd.etcdctl("alarm", "disarm")
        self.assert_nothing_is_lost()

    def test_a_changed_dropped_or_reordered_entry_is_refused(self):
        self.stack.wait_agreed()
        before = self.stack.cluster_status("n3")["revision"]
        self.stack.stop("n3")
        for _ in range(3):
            self.change()
        records = self.newest_records(3)
        (first, one), (second, two) = list(records.items())[:2]
        for what, damage in {
                "was changed": lambda: self.etcd.put(first, one[:-1] + bytes([one[-1] ^ 1])),
                "etcd lacks entry": lambda: self.etcd.delete(first),
                "belongs elsewhere": lambda: (self.etcd.put(first, two), self.etcd.put(second, one))}.items():
            with self.subTest(what):
                damage()
                self.start_with_problem(["n3"], what)
                wait_for("n3 sends hosts elsewhere",
                         lambda: "serving_problem" in self.stack.cluster_status("n3"))
                self.assertEqual(self.stack.get_json("n3", "/keys/v1/providers")[1]["type"],
                                 "urn:custos:check:cluster-behind")
                self.assertEqual(self.stack.cluster_status("n3")["revision"], before)
                self.stack.stop("n3")
                for key, value in records.items():
                    self.etcd.put(key, value)
        self.stack.start_node("n3")
        self.assert_nothing_is_lost()

    def test_a_restored_etcd_is_refused_even_if_all_nodes_restart_and_the_log_can_be_recovered(self):
        snapshot = self.stack.folder / "etcd.db"
        self.etcd.etcdctl("snapshot", "save", snapshot)
        self.assert_nothing_is_lost()
        for node in NODES:
            self.stack.stop(node, signal.SIGKILL)
        self.etcd.restore(snapshot)
        self.start_with_problem(NODES, "rolled back or restored")
        self.assertEqual(self.put()[0], 503)
        self.assertEqual(self.fetch_key(), self.key)
        self.stack.use_log("etcd", "--recover")
        self.assert_nothing_is_lost()

    def test_the_nodes_continue_on_the_embedded_log_after_etcd_is_lost(self):
        self.assert_nothing_is_lost()
        self.etcd.close()
        self.wait_problem("n1", "etcd")
        self.stack.stop("n3")
        wait_for("n1 misses n3", lambda: any(
            m["link"] not in ("self", "up") for m in self.stack.cluster_status("n1")["members"]))
        with self.assertRaisesRegex(Failed, "not connected: n3"):
            self.stack.use_log("embedded", "--recover")
        self.stack.use_log("embedded", "--recover", "--yes")
        self.stack.start_node("n3")
        self.assert_nothing_is_lost()
        self.etcd.start_all()
        self.stack.use_log("etcd")


class Demo(unittest.TestCase):
    def test_the_demo_runs_on_etcd(self):
        if ARGUMENTS.release:
            self.skipTest("the demo uses this machine's etcd")
        path = f"{programs()('etcd')[0].parent}:{os.environ['PATH']}"
        shown = Stack(".", ".").run(sys.executable, HERE.parents[1] / "demo/demo.py", "--etcd", "--binaries",
                                    ARGUMENTS.binaries, env={"PATH": path}, timeout=300).stdout
        self.assertIn("etcd is killed", shown)


if __name__ == "__main__":
    ARGUMENTS = test_arguments(release="")
    if ARGUMENTS.release and debian_root.why_not():
        print(f"skipped: {debian_root.why_not()}")
        sys.exit(77)
    unittest.main()
