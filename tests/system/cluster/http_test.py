#!/usr/bin/env python3
"""What HTTP demands of a node and a coordinator, said over plain sockets since no client of ours says it:
hosts and targets of requests, trailer fields, refusals; and what load balancers ask and tell."""

import base64
import json
import pathlib
import shutil
import socket
import ssl
import tempfile
import unittest

from stack import Stack, test_arguments, wait_for

BINARIES = None
PASSWORD = "correct horse battery"
PROXY_LINE = b"PROXY TCP4 192.0.2.7 192.0.2.1 50000 443\r\n"


class HttpTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-http-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = Stack(cls.folder / "stack", BINARIES)
        cls.stack.folder.mkdir()
        cls.addClassCleanup(cls.stack.close)
        cls.stack.init_cluster("n1")
        cls.stack.stop("n1")
        cls.stack.start_node("n1", "env", "CUSTOS_NODE_TRUSTED_PROXIES=127.0.0.1")
        cls.stack.start_coordinator("--trusted-proxies", "10.0.0.0/8", "127.0.0.1")
        (cls.folder / "word").write_text(PASSWORD + "\n")
        cls.stack.custos("user", "add", "alice", "--roles", "Auditor", "--password-file",
                         cls.folder / "word")
        cls.node = cls.stack.nodes["n1"]["port"]
        cls.coordinator = cls.stack.coordinator_port

    def say(self, port, text, before_tls=b"", certificate=False):
        """The whole answer to a request on a connection of its own."""
        context = ssl.create_default_context(cafile=self.stack.admin / "trusted.pem")
        if certificate:
            context.load_cert_chain(self.stack.admin / "admin.crt", self.stack.admin / "admin.key")
        with socket.create_connection(("127.0.0.1", port), 10) as plain:
            plain.sendall(before_tls)
            with context.wrap_socket(plain, server_hostname="127.0.0.1") as tls:
                tls.sendall(text.encode())
                answer = b""
                while part := tls.recv(65536):
                    answer += part
        return answer.decode()

    def ask(self, port, line, *fields, body="", **more):
        """Status, header and body of an answer."""
        fields = ("Host: 127.0.0.1", "Connection: close", *fields,
                  *((f"Content-Length: {len(body)}",) if body else ()))
        answer = self.say(port, "\r\n".join((f"{line} HTTP/1.1", *fields, "", body)), **more)
        head, _, text = answer.partition("\r\n\r\n")
        return int(head.split()[1]), head, text

    def records(self, folder, action):
        path = folder / "audit" / "audit.jsonl"
        return [r for r in map(json.loads, path.read_text().splitlines()) if r["action"] == action]

    def test_host_and_target(self):
        ca = "GET /cluster/v1/ca.pem HTTP/1.1\r\nConnection: close\r\n"
        self.assertIn(" 200 ", self.say(self.node, ca + "Host: a\r\n\r\n"))
        self.assertIn(" 400 ", self.say(self.node, ca + "\r\n"))
        self.assertIn(" 400 ", self.say(self.node, ca + "Host: a\r\nHost: a\r\n\r\n"))
        self.assertEqual(self.ask(self.node, f"GET https://127.0.0.1:{self.node}/cluster/v1/ca.pem")[0],
                         200)
        for port in (self.node, self.coordinator):
            self.assertEqual(self.ask(port, "OPTIONS *")[0], 204)

    def test_authority_in_a_trailer_does_not_count(self):
        said = "Authorization: Basic " + base64.b64encode(f"alice:{PASSWORD}".encode()).decode()
        begun = ("POST /api/session HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"
                 "Transfer-Encoding: chunked\r\n")
        self.assertIn(" 201 ", self.say(self.coordinator, f"{begun}{said}\r\n\r\n0\r\n\r\n"))
        self.assertIn(" 401 ", self.say(self.coordinator, f"{begun}\r\n0\r\n{said}\r\n\r\n"))

    def test_refusals_say_what_would_do(self):
        status, head, _ = self.ask(self.node, "GET /config/v1/status")
        self.assertEqual(status, 401)
        self.assertIn('WWW-Authenticate: ClientCertificate realm="custos"', head)
        status, head, _ = self.ask(self.node, "GET /keys/v1/providers", "Authorization: Bearer x.y.z")
        self.assertEqual(status, 401)
        self.assertIn('WWW-Authenticate: Bearer realm="custos", error="invalid_token"', head)

    def test_conditions(self):
        def put(name, condition):
            return self.ask(self.node, f"PUT /config/v1/principals/{name}", f"If-Match: {condition}",
                            body='{"role":"auditor"}', certificate=True)[0]
        self.assertEqual(put("bob", "*"), 412)
        _, found = self.stack.get_json("n1", "/config/v1/status")
        self.assertEqual(put("bob", f'"1000000", "{found["revision"]}"'), 200)
        self.assertEqual(put("bob", "*"), 200)
        self.assertEqual(put("bob", f'"{found["revision"]}", W/"{found["revision"] + 1}"'), 412)

    def test_health_for_everybody(self):
        for port in (self.node, self.coordinator):
            status, head, body = self.ask(port, "GET /healthz")
            self.assertEqual((status, body), (200, '{"status":"ok"}'))
            self.assertNotIn("Server:", head)
            status, _, body = self.ask(port, "HEAD /healthz")
            self.assertEqual((status, body), (200, ""))
        self.stack.join("n2", "n1")
        second = self.stack.nodes["n2"]["port"]
        self.assertEqual(self.ask(second, "GET /healthz")[0], 200)
        self.stack.custos("--yes", "cluster", "remove", "n2", "--node", self.stack.nodes["n1"]["url"])
        wait_for("n2 says that it serves nobody", lambda: self.ask(second, "GET /healthz")[0] == 503)
        self.assertEqual(self.ask(second, "GET /healthz")[2], '{"status":"unavailable"}')

    def test_proxies_say_who_calls(self):
        said = "Authorization: Basic " + base64.b64encode(b"proxied:wrong password").decode()
        self.assertEqual(self.ask(self.coordinator, "POST /api/session", said,
                                  before_tls=PROXY_LINE)[0], 401)
        self.assertEqual(self.ask(self.coordinator, "POST /api/session", said,
                                  "X-Forwarded-For: 192.0.2.9, 192.0.2.8, 10.0.0.1")[0], 401)
        data = self.stack.folder / "coordinator" / "data"
        wait_for("both are on record", lambda: {"192.0.2.7:50000", "192.0.2.8:0"} <= {
            r["remote"] for r in self.records(data, "session.create")})
        self.assertEqual(self.ask(self.node, "PUT /config/v1/principals/carol", body='{"role":"auditor"}',
                                  before_tls=PROXY_LINE, certificate=True)[0], 200)
        wait_for("it is on record", lambda: any(
            r["remote"] == "192.0.2.7:50000" and r["object"] == "principals/carol"
            for r in self.records(self.stack.nodes["n1"]["dir"], "config.put")))


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
