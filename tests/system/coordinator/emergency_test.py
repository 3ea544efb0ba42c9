#!/usr/bin/env python3
"""The emergency commands work without a coordinator, and a login moves on to another coordinator."""

import http.server
import json
import pathlib
import shutil
import ssl
import tempfile
import threading
import unittest

from ports import free_ports
from stack import Stack, test_arguments, wait_for

BINARIES = None
NOTICE = "no coordinator can be reached"


class Site(unittest.TestCase):
    """Three nodes, two hosts, and the logins of ann and dan."""

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-emergency-"))
        cls.folder = pathlib.Path(folder)
        cls.stack = s = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(s.close)
        s.add_host("web-1", "6.1.0-1")
        s.add_host("web-2", "6.1.0-2")
        s.start_cluster()
        s.trust_and_image("web-1")
        for name in ("ann", "dan"):
            token = s.custos("admin", "token", name, "--role", "administrator")
            cls.run_as(name, "login", token.strip()).check_returncode()
        s.custos("admin", "remove", "dan", "--yes")
        s.custos("admin", "add", "audrey", "--read-only", "--out-dir", cls.folder)
        s.stop("n1")  # The verdicts must be on the nodes that stay.
        for host in s.hosts:
            s.start_host(host)
        s.connect_hosts()
        s.wait_state("web-1", "attested")
        s.wait_state("web-2", "failed")
        s.stop("coordinator")

    @classmethod
    def run_as(cls, login, *words):
        return cls.stack.run(BINARIES / "custos", *words, check=False,
                             env={"XDG_CONFIG_HOME": str(cls.folder / login)})

    def succeed(self, *words, login="ann"):
        done = self.run_as(login, *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def states(self):
        done = self.succeed("--json", "host", "list")
        self.assertIn(NOTICE, done.stderr)
        return {one["host"]: one["state"] for one in json.loads(done.stdout)}

    def actors_of(self, action, subject):
        return {record["actor"] for node in ("n2", "n3") for record in self.stack.audit_records(node)
                if record.get("action") == action and record["object"] == subject}

    def test_status_shows_the_coordinator_and_a_node_as_away(self):
        done = self.run_as("ann", "status")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(NOTICE, done.stderr)
        self.assertRegex(done.stdout, r"Coordinator +is AWAY")
        self.assertRegex(done.stdout, r"Cluster demo +2 of 3 nodes.*n1 is AWAY")
        self.assertRegex(done.stdout, r"Hosts +\d attested")

    def test_a_quarantine_is_set_and_lifted_in_the_callers_name(self):
        missed = self.run_as("ann", "host", "quarantine", "web-1", "on", "--cluster", "demo")
        self.assertEqual(missed.returncode, 75, missed.stderr)
        self.assertIn("n1 has not confirmed", missed.stderr)
        self.assertEqual(self.run_as("ann", "host", "quarantine", "web-1", "off").returncode, 64)
        self.assertEqual(self.states()["web-1"], "quarantined")
        self.assertEqual(len(json.loads(self.succeed("--json", "host", "list", "--limit", "1").stdout)), 1)
        self.assertNotIn("web-2", self.succeed("host", "list", "--quarantined").stdout)
        self.stack.agent("web-1", "attest", check=False)
        self.assertEqual(self.stack.status_of("web-1")["check"], "host-quarantined")
        self.succeed("host", "quarantine", "web-1", "off", "--yes")
        self.stack.agent("web-1", "attest")
        wait_for("a node has recorded ann", lambda: "ann" in self.actors_of("config.put", "hosts/web-1"))
        for host, code in (("nobody", 1), ("../web-1", 1)):
            self.assertEqual(self.run_as("ann", "host", "quarantine", host, "on").returncode, code)

    def test_a_boot_is_approved_and_withdrawn(self):
        self.assertIn("web-2", self.succeed("host", "approve").stdout)
        self.assertIn("custos-host attest",
                      self.succeed("host", "approve", "web-2", "--like", "--yes").stdout)
        wait_for("web-2 attests", lambda: self.stack.agent("web-2", "attest", check=False).returncode == 0)
        wait_for("a node has recorded ann", lambda: self.actors_of("host.approve", "web-2") == {"ann"})
        self.assertIn("Withdrawn", self.succeed("host", "approve", "web-2", "--withdraw", "--yes").stdout)

    def test_nodes_refuse_callers_without_the_role(self):
        for command in (("status",), ("host", "list"), ("host", "quarantine", "web-1", "on")):
            self.assertEqual(self.run_as("dan", *command).returncode, 77)
        auditor = ("--cert", self.folder / "audrey.crt", "--key", self.folder / "audrey.key")
        self.assertIn("web-1", self.succeed(*auditor, "host", "list").stdout)
        self.assertEqual(self.run_as("ann", *auditor, "host", "quarantine", "web-1", "on").returncode, 77)
        user = self.run_as("ann", "--user", "clerk", "host", "quarantine", "web-1", "on")
        self.assertEqual(user.returncode, 69)
        self.assertIn("Nodes know no users", user.stderr)
        self.assertNotEqual(self.states()["web-1"], "quarantined")

    def test_other_commands_and_other_sites_do_not_fall_back(self):
        elsewhere = f"https://127.0.0.1:{free_ports(1)}"
        for command in (("host", "forget", "web-1"), ("host", "approve", "web-2", "--as-image", "db"),
                        ("--task", "host", "quarantine", "web-1", "on"),
                        ("--coordinator", elsewhere, "status")):
            done = self.run_as("ann", *command)
            self.assertEqual(done.returncode, 69, done.stderr)
            self.assertNotIn(NOTICE, done.stderr)

    def test_one_named_node_is_enough_without_a_login(self):
        nodes = self.stack.nodes
        done = self.stack.custos("--nodes", nodes["n2"]["url"], "status", check=False)
        self.assertRegex(done.stdout, r"Cluster demo +2 of 3 nodes.*n1 is AWAY")
        for named, code in ((nodes["n1"]["url"], 69), ("n2", 64)):
            self.assertEqual(self.stack.custos("--nodes", named, "status", check=False).returncode, code)

    def start_mock(self, urls):
        """Returns a coordinator that lists `urls`, and drops the connection when it gets a POST."""
        calls = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):  # pylint: disable=invalid-name
                calls.append(self.path)
                answers = {"/api/custos/v1/coordinators": {"coordinators": [{"url": url} for url in urls]}}
                body = json.dumps(answers.get(self.path, [])).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def do_POST(self):  # pylint: disable=invalid-name
                calls.append("POST")

            def log_message(self, *_):
                """The test's output stays quiet."""

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.folder / "mock.crt", self.folder / "mock.key")
        server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        urls.append(f"https://127.0.0.1:{server.server_port}")
        return server, calls

    def test_a_login_tries_other_coordinators_but_repeats_no_call(self):
        self.stack.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                       "-nodes", "-subj", "/CN=mock", "-addext", "subjectAltName=IP:127.0.0.1",
                       "-keyout", self.folder / "mock.key", "-out", self.folder / "mock.crt")
        urls = []
        (first, first_calls), (_, second_calls) = self.start_mock(urls), self.start_mock(urls)
        context = shutil.copytree(self.folder / "ann", self.folder / "bob") / "custos/context"
        shutil.copy(self.folder / "mock.crt", context / "ca.crt")
        (context / "coordinator").write_text(urls[0] + "\n")
        (context / "servers.json").write_text("damaged")
        self.assertIn("servers.json is ignored", self.succeed("admin", "list", login="bob").stderr)
        self.assertEqual(self.succeed("admin", "list", login="bob").stderr, "")

        elsewhere = f"https://127.0.0.1:{free_ports(1)}"
        imported = self.run_as("bob", "services", "import", "--from-coordinator", elsewhere)
        self.assertEqual(imported.returncode, 69, imported.stderr)
        self.assertNotIn("using the coordinator at", imported.stderr)

        lost = self.run_as("bob", "inventory", "add-cluster", "x", "--type", "trusted")
        self.assertEqual(lost.returncode, 69)
        self.assertIn("The change may have been made", lost.stderr)
        self.assertEqual((first_calls.count("POST"), second_calls), (1, []))

        first.shutdown()
        first.server_close()
        moved = self.succeed("admin", "list", login="bob")
        self.assertIn(f"using the coordinator at {urls[1]}", moved.stderr)
        self.assertIn("/api/custos/v1/administrators", second_calls)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
