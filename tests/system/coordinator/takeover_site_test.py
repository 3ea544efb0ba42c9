#!/usr/bin/env python3
"""A site with a node and a real host grows from one coordinator to three, loses them, and recovers."""

import concurrent.futures
import pathlib
import shutil
import signal
import socket
import tempfile
import unittest

from coordinator_group import CoordinatorGroup
from etcd_cluster import EtcdCluster
from stack import HERE, Stack, test_arguments, wait_for


class Site(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-group-"))
        self.addCleanup(shutil.rmtree, folder)
        self.stack = Stack(folder, ARGUMENTS.binaries)
        self.addCleanup(self.stack.close)
        self.stack.start_cluster(("n1",))
        self.stack.custos("inventory", "add-cluster", "fleet", "--type", "trusted")
        self.group = CoordinatorGroup(self.stack)

    def at(self, name, *arguments, check=True):
        return self.stack.custos(*arguments, check=check,
                                 environment={"CUSTOS_COORDINATOR": self.group.url(name)})

    def try_to_join(self, name, *options):
        command = [str(word) for word in self.group.command(name)]
        for option, value in zip(options[::2], options[1::2]):
            command[command.index(option) + 1] = value
        return self.stack.run(*command, "join", self.group.url("c1"), check=False)

    def test_hosts_accounts_and_tokens_outlive_the_first_coordinator(self):
        s = self.stack
        s.add_host("web-1", "linux")
        s.hosts["web-1"]["listen"] = "none"
        s.start_host("web-1", managed=False)
        wait_for("the agent answers", s.hosts["web-1"]["socket"].exists)
        joined = s.agent("web-1", "join", s.custos("host", "join-token").strip(), check=False)
        self.assertIn("member of fleet", joined.stderr)
        (s.folder / "password").write_text("a long password of ann\n")
        s.custos("user", "add", "ann", "--roles", "Auditor", "--password-file", s.folder / "password")
        login_token = s.custos("admin", "token", "bob", "--role", "administrator").strip()
        self.group.join("c2")
        self.group.join("c3")
        self.assertEqual(self.group.wait_voters(("c1", "c2", "c3")), "c1")
        self.assertEqual((self.group.members["c1"]["dir"] / "format").read_text(), "2\n")
        s.wait_logged("web-1", self.group.url("c3"))

        s.stop("c1", signal.SIGKILL)
        wait_for("another coordinator is active", lambda: self.group.active("c2"))
        s.stop("web-1")
        s.start_host("web-1", managed=False)
        for name in ("c2", "c3"):
            wait_for(f"{name} serves", lambda at=name: self.group.active(at))
            self.assertIn("ann", self.at(name, "user", "list"))
        wait_for("the host answers", lambda: '"state"' in self.at("c3", "--output", "json", "host", "status",
                                                                "web-1", check=False).stdout)
        # The certificate has neither this name nor any other of c2's machine.
        bob = {"XDG_CONFIG_HOME": str(s.folder / "bob")}
        s.run(s.binaries / "custos", "login", self.group.url("c2").replace("127.0.0.1", "localhost"),
              login_token, env=bob)
        self.assertIn("ann", s.run(s.binaries / "custos", "user", "list", env=bob).stdout)
        for command, text in ("verify", "coordinator c1"), ("changes", "ann"):
            read = self.at("c2", "audit", command, check=False)
            self.assertEqual((read.returncode, text in read.stdout), (69, True), read.stderr)
        self.assertIn("c1 is AWAY", self.at("c2", "status", check=False).stdout)

        self.group.join("c4", through="c2")
        self.group.wait_voters(("c2", "c3", "c4"))
        self.at("c4", "coordinator", "remove", "c1", "--yes")
        self.assertNotIn("c1", self.at("c4", "coordinator", "list"))
        s.stop("c2")
        wait_for("bob's login finds another coordinator",
                 lambda: "ann" in s.run(s.binaries / "custos", "user", "list", env=bob, check=False).stdout)

    def test_a_join_and_a_login_wait_for_a_takeover(self):
        s = self.stack
        s.add_host("web-1", "linux")
        s.hosts["web-1"]["listen"] = "none"
        s.start_host("web-1", managed=False)
        wait_for("the agent answers", s.hosts["web-1"]["socket"].exists)
        host_token = s.custos("host", "join-token").strip()
        login_token = s.custos("admin", "token", "bob", "--role", "administrator").strip()
        self.group.join("c2")
        self.group.join("c3")
        self.group.wait_voters(("c1", "c2", "c3"))
        s.stop("c1")
        wait_for("another coordinator is active", lambda: self.group.active("c2"))
        self.group.start("c1")  # The tokens name this one, which is now a standby.
        s.stop(self.group.wait_voters(("c1", "c2", "c3")), signal.SIGKILL)
        with concurrent.futures.ThreadPoolExecutor() as threads:
            login = threads.submit(s.run, s.binaries / "custos", "login", login_token,
                                   env={"XDG_CONFIG_HOME": str(s.folder / "bob")})
            self.assertIn("member of fleet; attesting",
                          s.agent("web-1", "join", host_token, check=False).stderr)
            self.assertIn("bob", login.result().stdout)

    def test_a_command_of_a_stored_login_waits_for_a_takeover(self):
        s = self.stack
        token = s.custos("admin", "token", "bob", "--role", "administrator").strip()
        self.group.join("c2")
        self.group.join("c3")
        active = self.group.wait_voters(("c1", "c2", "c3"))
        bob = {"XDG_CONFIG_HOME": str(s.folder / "bob")}
        s.run(s.binaries / "custos", "login", token, env=bob)
        s.stop(active, signal.SIGKILL)
        self.assertIn("c2", s.run(s.binaries / "custos", "coordinator", "list", env=bob).stdout)

    def test_the_survivor_of_a_lost_majority_becomes_a_single_coordinator(self):
        self.group.join("c2")
        self.group.join("c3")
        self.group.wait_voters(("c1", "c2", "c3"))
        self.stack.stop("c3")
        self.at("c2", "inventory", "add-cluster", "later", "--type", "trusted")
        running = self.stack.run(*self.group.command("c2"), "separate", check=False)
        self.assertIn("Stop it first", running.stderr)
        self.stack.stop("c1", signal.SIGKILL)
        self.stack.stop("c2", signal.SIGKILL)
        self.stack.run(*self.group.command("c2"), "separate")
        self.assertFalse((self.group.members["c2"]["dir"] / "format").exists())
        self.group.start("c2")
        self.assertIn("later", self.at("c2", "inventory", "list"))
        again = self.stack.run(*self.group.command("c3"), "join", self.group.url("c2"), check=False)
        self.assertIn("move the directory away", again.stderr)
        shutil.rmtree(self.group.members["c3"]["dir"])
        self.group.join("c3", through="c2")
        self.assertIn("later", self.at("c3", "inventory", "list"))

    def test_only_a_coordinator_of_the_same_side_can_join(self):
        other = self.stack.folder / "other-side"
        other.mkdir()
        self.stack.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                       "-nodes", "-subj", "/CN=Other CA", "-keyout", other / "ca.key",
                       "-out", other / "ca.crt")
        self.stack.run(HERE / "make_client_cert.sh", other, "coordinator")
        for identity in (other / "coordinator", self.stack.admin / "admin"):
            refused = self.try_to_join("c2", "--client-certificate", f"{identity}.crt",
                                       "--client-key", f"{identity}.key")
            self.assertIn("same name and issuer", refused.stderr)
            answer = self.stack.run(
                "curl", "--silent", "--cacert", self.stack.admin / "trusted.pem", "--cert", f"{identity}.crt",
                "--key", f"{identity}.key",
                "--json", '{"name":"c2","url":"https://127.0.0.1:1","link_port":1}',
                self.group.url("c1") + "/api/custos/v1/coordinators")
            self.assertIn("same name and issuer", answer.stdout)
        self.assertTrue((self.group.members["c1"]["dir"] / "db").exists())

    def test_the_log_does_not_move_to_etcd_while_the_prefixes_differ(self):
        etcd = EtcdCluster(self.stack.folder / "etcd", 1)
        self.addCleanup(etcd.close)
        self.group.options = etcd.options()
        self.stack.stop("c1")
        self.group.start("c1")
        self.group.options += ("--etcd-prefix", "/other")
        self.group.join("c2")
        refused = self.at("c1", "coordinator", "use-log", "etcd", check=False)
        self.assertIn("c2 was not started with etcd and the etcd-prefix /custos/", refused.stderr)

    def test_a_taken_port_leaves_the_single_coordinator_as_it_was(self):
        with socket.create_server(("127.0.0.1", self.group.members["c1"]["link"])):
            self.assertIn("Set cluster-listen there", self.try_to_join("c2").stderr)
        self.assertEqual(self.group.active("c1"), "c1")
        self.assertTrue((self.group.members["c1"]["dir"] / "db").exists())


if __name__ == "__main__":
    ARGUMENTS = test_arguments()
    unittest.main()
