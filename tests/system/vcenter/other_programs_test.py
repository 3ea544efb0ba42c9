#!/usr/bin/env python3
"""Tests the limits of programs that Custos talks to: a webhook's receiver that refuses large bodies, and a
vCenter that is busy. Run by ctest; --binaries says where the programs are."""

import http.server
import json
import pathlib
import ssl
import tempfile
import threading
import unittest

from coordinator.apply_test import make_certificate
from stack import Stack, test_arguments, wait_for

BINARIES = None
UNAVAILABLE = 69


class Handler(http.server.BaseHTTPRequestHandler):
    """Sends the status, JSON value and headers that the server's function `answer` returns."""
    protocol_version = "HTTP/1.1"

    def serve(self):
        sent = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        status, value, headers = self.server.answer(self.command, self.path, sent)
        body = json.dumps(value).encode()
        self.send_response(status)
        for name, text in {**headers, "Content-Length": str(len(body))}.items():
            self.send_header(name, text)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_DELETE = serve

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    def __init__(self, answer, context):
        super().__init__(("127.0.0.1", 0), Handler)
        self.answer = answer
        if context:
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class OtherPrograms(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-others-")))
        self.stack = Stack(self.folder, BINARIES)
        self.addCleanup(self.stack.close)
        self.secret = self.folder / "secret"
        self.secret.write_text("0123456789abcdef" * 4 + "\n")

    def serve(self, answer, context=None):
        server = Server(answer, context)
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_port

    def test_a_backlog_reaches_a_receiver_with_a_small_limit(self):
        """No event of a task fits within the limit, so each must be replaced with a gap."""
        s, limit_bytes, taken, refused = self.stack, 130, [], []
        is_back = threading.Event()

        def answer(_method, _path, body):
            if not is_back.is_set():
                return 503, None, {}
            if len(body) > limit_bytes:
                refused.append(len(json.loads(body)["events"]))
                return 413, None, {}
            taken.extend(json.loads(body)["events"])
            return 200, None, {}

        s.start_cluster(("n1",))
        s.stop("coordinator")
        s.start_coordinator("--webhook-url", f"http://127.0.0.1:{self.serve(answer)}/",
                            "--webhook-secret-file", self.secret)
        for number in range(4):
            s.custos("trust", "settings", "--token-life-s", 600 + number)
        is_back.set()
        wait_for("the tasks' events arrive", lambda: sum(event["event"] == "gap" for event in taken) >= 4, 60)
        numbers = [int(event["id"].split("-")[1]) for event in taken]
        self.assertEqual(numbers, list(range(1, len(numbers) + 1)))
        self.assertGreater(refused[0], 1)
        self.assertIn(1, refused)

    def import_from(self, busy):
        """Imports from a vCenter without objects, which first gives the answers in `busy`."""
        def answer(_method, path, _body):
            if busy:
                return busy.pop(0)
            if path == "/api/session":
                return 201, "an-id", {}
            if path.endswith("/trust-authority-clusters"):
                return 200, [{"cluster": "domain-c8", "state": "ENABLE"}], {}
            return 200, {"require_endorsement_keys": False} if "/settings" in path else [], {}

        make_certificate(self.folder, "vcenter", False)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.folder / "vcenter.crt", self.folder / "vcenter.key")
        fingerprint = self.stack.run("openssl", "x509", "-in", self.folder / "vcenter.crt", "-noout",
                                     "-fingerprint", "-sha256").stdout.split("=")[1].strip()
        return self.stack.run(self.stack.binaries / "custos", "vcenter", "import", "--cluster", "demo",
                              "--from", f"https://127.0.0.1:{self.serve(answer, context)}",
                              "--from-fingerprint", fingerprint, "--from-user", "ann@vsphere.local",
                              "--from-password-file", self.secret, check=False)

    def test_an_import_outlasts_a_busy_vcenter(self):
        done = self.import_from([(429, None, {}), (201, "an-id", {}), (503, None, {}), (503, None, {})])
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("require_endorsement_keys", done.stdout)

    def test_an_import_does_not_wait_beyond_its_timeout(self):
        done = self.import_from([(503, None, {"Retry-After": "3600"})])
        self.assertEqual(done.returncode, UNAVAILABLE, done.stderr)
        self.assertIn("vCenter stayed busy", done.stderr)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
