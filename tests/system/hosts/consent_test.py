#!/usr/bin/env python3
"""What would take keys from hosts says whom it hits and wants a yes, at a terminal or as --yes; what
nobody uses goes without a question, as scripts expect. With a real host that has a key."""

import contextlib
import http.server
import os
import pathlib
import pty
import shutil
import ssl
import subprocess
import tempfile
import threading
import unittest

from stack import Stack, test_arguments

BINARIES = None
USAGE = 64


@contextlib.contextmanager
def standard_input(descriptor):
    """Of this process, and of those that it starts meanwhile."""
    before = os.dup(0)
    os.dup2(descriptor, 0)
    try:
        yield
    finally:
        os.dup2(before, 0)
        os.close(before)


class Consent(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-consent-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.stack = s = Stack(self.folder, BINARIES)
        self.addCleanup(s.close)
        s.add_host("web-1", "6.1.0-1")
        s.start_kmip()
        s.start_cluster(("n1",))
        s.trust_and_image("web-1")
        s.create_provider("disk")
        s.start_host("web-1")
        s.connect_hosts()
        s.wait_state("web-1", "attested")
        s.agent("web-1", "get-key", "--provider", "disk", "--format", "hex", "--ciphertext-out",
                self.folder / "kek")

    def script(self, *command):
        """Where nobody can answer."""
        with open(os.devnull, "rb") as nothing, standard_input(nothing.fileno()):
            return self.stack.custos(*command, check=False)

    def person(self, answer, *command):
        near, far = pty.openpty()
        try:
            os.write(near, answer.encode() + b"\n")
            with standard_input(far):
                return self.stack.custos(*command, check=False)
        finally:
            os.close(near)
            os.close(far)

    def goes(self, done):
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def refused(self, done, *why, lead="custos: --yes: "):
        self.assertEqual(done.returncode, USAGE, done.stderr)
        for words in (lead, *why):
            self.assertIn(words, done.stderr)

    def present(self):
        return [self.stack.custos_json(kind, "list") for kind in ("provider", "image", "trust")]

    def test_what_hosts_depend_on_goes_only_with_a_yes(self):
        s = self.stack
        s.custos("provider", "create", "lab", "--native")
        before = self.present()
        for command, why in {
                "provider delete disk": "1 host (web-1) would lose the keys of disk",
                "provider delete lab": "deletes the provider lab with its primary keys",
                "image delete web": "1 host (web-1) would fail attestation",
                "trust remove tpm-maker": "1 host (web-1) would fail attestation",
                "cluster disable": "(web-1)"}.items():
            with self.subTest(command):
                self.refused(self.script(*command.split()), why)
                self.refused(self.script("--json", *command.split()), why)
                self.refused(self.person("no", *command.split()), why, "Type yes to continue:",
                             lead="Cancelled. Nothing has changed.")
        self.assertEqual(self.present(), before)
        s.agent("web-1", "attest")

        done = self.person("yes", "provider", "delete", "lab")
        self.assertEqual(done.returncode, 0, done.stderr)
        for command, effect in ("provider delete disk", "lose the keys"), ("trust remove tpm-maker", "fail"):
            done = self.script(*command.split(), "--yes")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("warning: 1 host (web-1) will " + effect, done.stderr)
        self.goes(self.script("image", "delete", "web", "--force"))
        self.goes(self.script("cluster", "disable", "--yes"))
        providers, images, trusted = self.present()
        self.assertEqual((providers, images, trusted["ca-certificates"]), ([], [], []))

    def test_what_nobody_uses_goes_without_a_question(self):
        s = self.stack
        s.custos("provider", "create", "spare", "--server", "localhost:5696")
        s.custos("trust", "add-ca", "again", "--file", self.folder / "tpm-maker.pem")
        image = self.folder / "other.json"
        s.custos("image", "export", "--event-log", s.hosts["web-1"]["log"], "--name", "xen",
                 "--image-version", "1", "--out", image)
        s.custos("image", "import", image)
        for command in ("provider delete spare", "trust remove again", "image delete xen"):
            with self.subTest(command):
                self.goes(self.script(*command.split()))
                again = self.script(*command.split())
                self.assertEqual(again.returncode, 0, again.stderr)
                self.assertRegex(again.stderr, "(?i)there is no|nothing", "it is gone")


class EarlierCoordinator(http.server.BaseHTTPRequestHandler):
    """It knows no dry run, and would take one for the change itself."""
    changes: list[str] = []

    def answer(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):  # pylint: disable=invalid-name  # http.server wants it so
        self.answer(200, b'{"paths":{}}')

    def do_DELETE(self):  # pylint: disable=invalid-name
        self.changes.append(self.path)
        self.answer(204)

    def log_message(self, *_):  # pylint: disable=arguments-differ
        pass


class Upgrade(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-consent-"))
        self.addCleanup(shutil.rmtree, folder)
        self.certificate, key = folder / "server.crt", folder / "server.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost", "-addext",
                        "subjectAltName=DNS:localhost", "-keyout", key, "-out", self.certificate],
                       check=True, capture_output=True)
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), EarlierCoordinator)
        self.addCleanup(self.server.server_close)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, key)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.addCleanup(self.server.shutdown)

    def delete(self, *options):
        return subprocess.run(
            [BINARIES / "custos", "--coordinator", f"https://localhost:{self.server.server_port}",
             "--ca", self.certificate, "--cluster", "demo", "provider", "delete", "disk", *options],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def test_an_earlier_coordinator_is_not_asked_for_a_dry_run(self):
        done = self.delete()
        self.assertEqual(done.returncode, USAGE, done.stderr)
        self.assertIn("earlier release", done.stderr)
        self.assertEqual(EarlierCoordinator.changes, [])
        done = self.delete("--yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(EarlierCoordinator.changes, [
            "/api/vcenter/trusted-infrastructure/trust-authority-clusters/demo/kms/providers/disk"])


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
