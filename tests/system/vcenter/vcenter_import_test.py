#!/usr/bin/env python3
"""`custos vcenter import` and `custos apply` bring the trust settings of a vCenter to an empty cluster,
which then uses the same primary key. A coordinator plays the vCenter, behind a server that speaks TLS 1.2 as
vCenters do and has names as people give them there. Run by ctest; --binaries says where the programs are."""

import hashlib
import http.client
import http.server
import json
import pathlib
import shutil
import ssl
import tempfile
import threading
import unittest
import urllib.parse

import key_servers
from coordinator.apply_test import make_certificate
from ports import free_ports
from stack import HERE, Stack, test_arguments

BINARIES = None
USER = "administrator@vsphere.local"
PASSWORD = "correct horse 9!"
USAGE, UNAVAILABLE, EXISTS, DENIED = 64, 69, 73, 77
AUTHORITY = "/api/vcenter/trusted-infrastructure/trust-authority-clusters/demo"
# A name that the coordinator does not take, and the one it has instead.
NAME_THERE, NAME_HERE = "Maker/RSA", "Maker-RSA"
CLUSTERS = [{"cluster": "demo", "name": "Trust"}, {"cluster": "fleet", "name": "Web/Farm"}]


class VCenter(http.server.ThreadingHTTPServer):
    """In front of a coordinator."""

    def __init__(self, folder, coordinator):
        super().__init__(("127.0.0.1", 0), Passing)
        self.coordinator_port = coordinator.coordinator_port
        self.trusted = ssl.create_default_context(cafile=coordinator.admin / "trusted.pem")
        self.versions, self.reads = set(), []
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        make_certificate(folder, "vcenter", False)
        context.load_cert_chain(folder / "vcenter.crt", folder / "vcenter.key")
        der = ssl.PEM_cert_to_DER_cert((folder / "vcenter.crt").read_text())
        self.fingerprint = hashlib.sha256(der).hexdigest()
        self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Passing(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self):
        self.server.versions.add(self.connection.version())
        if self.command == "GET":
            self.server.reads.append(self.path)
        if self.path == "/api/vcenter/cluster":
            return self.give(200, json.dumps(CLUSTERS).encode())
        there = http.client.HTTPSConnection("127.0.0.1", self.server.coordinator_port, timeout=60,
                                            context=self.server.trusted)
        headers = {n: v for n, v in self.headers.items() if n.lower() not in ("host", "connection")}
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        there.request(self.command, self.path.replace(urllib.parse.quote(NAME_THERE, ""), NAME_HERE),
                      body or None, headers)
        got = there.getresponse()
        text = got.read().replace(json.dumps(NAME_HERE).encode(), json.dumps(NAME_THERE).encode())
        there.close()
        return self.give(got.status, text)

    def give(self, status, text):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST = do_DELETE = answer

    def log_message(self, *_):
        pass


class Import(unittest.TestCase):
    """One after the other, by name."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-vcenter-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.there, cls.here = (Stack(cls.folder / name, BINARIES) for name in ("there", "here"))
        cls.password = cls.folder / "password"
        cls.password.write_text(PASSWORD + "\n")
        for stack in (cls.there, cls.here):
            cls.addClassCleanup(stack.close)
            stack.start_cluster(("n1",))
        cls.configure(cls.there)
        cls.vcenter = VCenter(cls.folder, cls.there)
        cls.addClassCleanup(cls.vcenter.server_close)
        cls.addClassCleanup(cls.vcenter.shutdown)

    @classmethod
    def configure(cls, s):
        """What whoever ran a Trust Authority has."""
        s.custos("user", "add", USER, "--roles", "Auditor", "--password-file", cls.password)
        make_certificate(cls.folder, "maker-ca", True)
        s.custos("trust", "add-ca", NAME_HERE, "--file", cls.folder / "maker-ca.pem")
        (cls.folder / "ek.pem").write_bytes(make_certificate(cls.folder, "ek", False))
        s.custos("trust", "add-ek", "esx-1.example.org", "--file", cls.folder / "ek.pem")
        s.custos("trust", "settings", "--require-endorsement-keys", "true")
        key_servers.make_certificates(s.kmip)
        server = key_servers.KeyServer(BINARIES, s.kmip)
        cls.addClassCleanup(server.close)
        s.kmip_seen = server.port
        cls.primary_key = s.create_provider("disk", "--username", "vcenter")
        s.custos("inventory", "add-cluster", "fleet", "--type", "trusted")
        s.custos("services", "register", "--service-ca", s.admin / "ca.crt",
                 "--trust-authority-cluster", "demo", "--address",
                 f"127.0.0.1:{s.nodes['n1']['port']}")
        s.custos("services", "use", "--trust-authority-cluster", "demo")

    def take(self, *options, code=0, out="trust.yaml"):
        """Runs the import at the new cluster."""
        chosen = {"--from": f"https://127.0.0.1:{self.vcenter.server_port}",
                  "--from-fingerprint": self.vcenter.fingerprint, "--from-user": USER,
                  "--from-password-file": self.password, "--out": self.folder / out,
                  **dict(zip(options[::2], options[1::2]))}
        words = [w for name, value in chosen.items() if value is not None
                 for w in ([name] if value is True else [name, value])]
        done = self.here.custos("--output", "json", "vcenter", "import", *words, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return json.loads(done.stdout) if code == 0 else done.stderr

    def objects(self, stack):
        """What both shall have alike."""
        names = {"ca": NAME_HERE, "ek": "esx-1.example.org"}
        ca = stack.custos_json("trust", "show", names["ca"])
        ek = stack.custos_json("trust", "show", names["ek"], "--kind", "ek")
        provider = stack.custos_json("provider", "show", "disk")
        settings = stack.custos_json("trust", "settings")
        return (ca["cert_chain"], ek["public_key"], provider["master_key_id"], provider["key_server"],
                settings["require_endorsement_keys"])

    def test_1_moves_what_vcenter_tells(self):
        report = self.take()
        self.assertEqual((report["tpm_cas"], report["endorsement_keys"], report["key_providers"],
                          report["trusted_clusters"]), (1, 1, 1, 1))
        self.assertEqual(report["changed"], [f'TPM CA "{NAME_THERE}" is called {NAME_HERE}',
                                             'trusted cluster "Web/Farm" is called Web-Farm'])
        self.assertEqual(self.vcenter.versions, {"TLSv1.2"})
        self.assertTrue(any(path.startswith("/api/cis/tasks/") for path in self.vcenter.reads))
        text = (self.folder / "trust.yaml").read_text()
        self.assertNotIn(PASSWORD, text)
        for step in report["next"][1:]:
            self.assertIn(f"#   {step['command']}\n#       {step['why']}\n", text)

        self.here.custos("apply", "-f", self.folder / "trust.yaml")
        self.assertEqual(self.objects(self.here), self.objects(self.there))
        self.here.custos("apply", "-f", self.folder / "trust.yaml", "--dry-run")  # 0: no step is left
        self.assertIn("Web-Farm", self.here.custos_json("inventory", "list"))

    def test_2_goes_on_with_the_same_primary_key(self):
        """The commands that the report names, with what the key server's owner does between them."""
        s = self.here
        commands = [step["command"] for step in self.take("--replace", True)["next"]]
        told = [c.replace(" disk.", f" {self.folder}/disk.").split()[1:] for c in commands
                if c.startswith("custos provider ")]
        self.assertEqual([words[1] for words in told],
                         ["csr", "client-certificate", "password", "status"])
        s.custos(*told[0])
        s.run(HERE / "make_client_cert.sh", self.there.kmip, "disk", self.folder / "disk.csr")
        shutil.copy(self.there.kmip / "disk.crt", self.folder)
        s.custos(*told[1])
        (self.folder / "disk.password").write_text("a password of the key server")
        s.custos(*told[2])
        status = s.custos_json(*told[3])["n1"]
        self.assertEqual(status["health"], "ok", status)
        self.assertEqual(status["primary_key_state"], "Active")
        self.assertEqual(s.custos_json("provider", "show", "disk")["master_key_id"], self.primary_key)

    def test_3_keeps_a_file_that_exists(self):
        file = self.folder / "mine.yaml"
        file.write_text("mine")
        self.assertIn("--replace", self.take(code=EXISTS, out="mine.yaml"))
        self.assertEqual(file.read_text(), "mine")

    def test_4_says_what_to_do(self):
        s = self.there
        wrong = self.folder / "wrong"
        wrong.write_text("wrong")
        s.custos("role", "set", "keys", "--privileges", "TrustedAdmin.ReadKMSTrust")
        s.custos("user", "add", "keeper", "--roles", "keys", "--password-file", self.password)
        nobody = f"https://127.0.0.1:{free_ports(1)}"
        for options, code, said in (
                (("--from-password-file", wrong), DENIED, "or the password"),
                (("--from-user", "keeper"), DENIED, "TrustedAdmin.ReadTrustedHosts"),
                (("--from", nobody), UNAVAILABLE, "is this the address of vCenter"),
                (("--from", "vcenter"), USAGE, "expected https://"),
                (("--from-fingerprint", "0" * 64), DENIED, "not the pinned one"),
                (("--from-fingerprint", "00"), USAGE, "64 hex digits"),
                (("--from-fingerprint", None), USAGE, "--from-ca"),
                (("--from-fingerprint", None, "--from-ca", self.folder / "maker-ca.pem"), DENIED,
                 "is not trusted"),
                (("--from-cluster", "domain-c8"), USAGE, "that is enabled: demo")):
            with self.subTest(said):
                self.assertIn(said, self.take(*options, code=code, out="none.yaml"))
        self.assertFalse((self.folder / "none.yaml").exists())

    def test_5_takes_the_certificate_authority(self):
        """Of a server that speaks TLS 1.3."""
        report = self.take("--from", f"https://127.0.0.1:{self.there.coordinator_port}",
                           "--from-fingerprint", None, "--from-ca", self.there.admin / "trusted.pem",
                           out="direct.yaml")
        self.assertEqual(report["key_providers"], 1)

    def test_6_knows_a_trust_authority_that_is_off(self):
        self.there.custos("cluster", "disable", "--yes")
        report = self.take(out="clusters.yaml")  # there are still trusted clusters
        self.assertNotIn("key_providers", report)
        CLUSTERS.clear()
        self.assertIn("no Trust Authority cluster is enabled", self.take(code=USAGE, out="off.yaml"))


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
