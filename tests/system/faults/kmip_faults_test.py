#!/usr/bin/env python3
"""Everything a key server can do wrong, done to a real node: by our own KMIP server, told what to
do wrong, and by PyKMIP, killed and frozen. Each time: the host gets the right error, the provider
the right health, the provider beside it goes on, nobody gets a wrong key, and when the server is
well again so is the provider, without a restart."""

import datetime
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import threading
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

import key_servers
from foreign_host import ForeignHost, curl
from stack import Stack, test_arguments, wait_for

TIMEOUT_S = 2  # of a provider, for one request with all its attempts
REAL_TIMEOUT_S = 6  # PyKMIP needs some of that for itself on a busy machine
AWAY, REFUSED, FORBIDDEN = 503, 502, 403
OPERATION_NOT_SUPPORTED, SERVER_LIMIT_EXCEEDED = 0x05, 0x3A  # Result Reasons

# What goes wrong with an answer, and what hosts are told then; on=OPERATION is added.
IN_ANSWERS = [
    ("slow 20", AWAY),
    ("garbage", AWAY),
    ("short-length", AWAY),
    ("long-length", AWAY),
    ("other-id", AWAY),
    ("giant 1024", AWAY),
    ("cut", AWAY),
    ("close", AWAY),
    ("silent", AWAY),
    ("no-operation", REFUSED),
    ("pending", REFUSED),
    ("failing", REFUSED),
    ("denied", REFUSED),
    ("lost", REFUSED),
]
# The same for keys that are fetched.
IN_KEYS = [("other-key", AWAY), ("short-key", AWAY), ("key-length 17", AWAY), ("lost", REFUSED)]
# What goes wrong before the first request: no connection comes about.
IN_SET_UP = ["garbage", "short-length", "giant 1024", "cut", "silent", "no-operation", "no-version"]


class KeyServerFaults(unittest.TestCase):
    """One node, one host, three providers on two key servers; who breaks something mends it."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-key-faults-"))
        cls.stack = s = Stack(cls.folder, ARGUMENTS.binaries)
        cls.servers = []
        try:
            s.add_host("foreign", "6.1.0-1")
            s.start_kmip()
            cls.sick, cls.well = (cls.start_server() for _ in range(2))
            s.start_cluster(("n1",))
            s.trust_and_image("foreign")
            # The first key PyKMIP makes takes seconds, and nothing here depends on it.
            s.create_provider("warm", "--connection-timeout-seconds", 60)
            short = ("--connection-timeout-seconds", TIMEOUT_S)
            cls.keys = {"remote": s.create_provider("remote", "--mode", "remote", *short,
                                                    ports=[cls.sick.port]),
                        "local": s.create_provider("local", "--mode", "local", *short,
                                                   ports=[cls.sick.port]),
                        "well": s.create_provider("well", *short, ports=[cls.well.port]),
                        "patient": s.create_provider("patient", "--connection-timeout-seconds", 30,
                                                     ports=[cls.well.port]),
                        "real": s.create_provider("real", "--connection-timeout-seconds",
                                                  REAL_TIMEOUT_S)}
            cls.url = s.nodes["n1"]["url"]
            machine = s.hosts["foreign"]
            cls.host = ForeignHost(cls.folder / "foreign-state", machine["tcti"], "foreign",
                                   machine["log"], s.admin / "ca.crt")
            cls.host.make_keys()
            cls.host.enrol(cls.url)
            cls.token = cls.host.attest(cls.url, cls.url)
        except BaseException:
            cls.close()
            raise

    @classmethod
    def start_server(cls):
        key_servers.make_certificates(cls.stack.kmip)
        server = key_servers.KeyServer(ARGUMENTS.binaries, cls.stack.kmip)
        cls.servers.append(server)
        return server

    @classmethod
    def close(cls):
        for server in cls.servers:
            server.close()
        cls.stack.close()
        shutil.rmtree(cls.folder)

    @classmethod
    def tearDownClass(cls):
        cls.close()

    # ---- helpers ------------------------------------------------------------------------------

    def ask(self, provider, what="generate", body=None):
        return self.host.ask_key(self.url, f"/keys/v1/providers/{provider}/{what}", body or {},
                                 self.token)

    def status(self, provider):
        admin = self.stack.admin
        answer = curl(f"{self.url}/keys/v1/admin/providers/{provider}/status", "--cacert",
                      admin / "ca.crt", "--cert", admin / "admin.crt", "--key", admin / "admin.key")
        self.assertEqual(answer.status, 200, answer.body)
        return answer.json()

    def server_status(self, provider):
        return self.status(provider)["servers"][0]

    def assert_told(self, answer, status):
        """The error a host gets, which never has a key in it."""
        self.assertEqual(answer.status, status, answer.body)
        document = answer.json()
        self.assertEqual(document["status"], status)
        self.assertNotIn("jwe", answer.body)
        if status == AWAY:
            self.assertGreater(int(answer.headers["retry-after"]), 0)
        return document

    def assert_well_beside(self):
        """The provider on the other server is as it was."""
        answer = self.ask("well")
        self.assertEqual(answer.status, 200, answer.body)
        self.assertEqual(self.status("well")["health"], "ok")

    def mended(self, provider, server=None):
        """The server is well again; so is the provider, when it has found out."""
        if server is not None:
            server.healthy()

        def works():
            answer = self.ask(provider)
            return answer.status == 200 and answer
        made = wait_for(f"{provider} works again", works, 20).json()
        self.assertEqual(self.status(provider)["health"], "ok")
        opened = self.ask(provider, "decrypt", {"ciphertext": made["ciphertext"]})
        self.assertEqual(opened.status, 200, opened.body)
        self.assertEqual(self.host.open_jwe(opened.json()["jwe"]),
                         self.host.open_jwe(made["jwe"]))

    def put_fresh_key(self):
        """A primary key that the node has not fetched yet, as the provider's own."""
        name = f"fresh-{len(self.keys)}"
        self.keys[name] = name
        self.sick.tell("key", name, 2, "77" * 32, name)
        self.stack.custos("provider", "primary-key", "local", "--id", name)
        return name

    def test_switching_to_remote_mode_warns_and_can_be_undone(self):
        s = self.stack
        s.create_provider("switched", "--mode", "local", ports=[self.well.port])
        made = {"ciphertext": self.ask("switched").json()["ciphertext"]}
        switch = ("provider", "set", "switched", "--mode", "remote")
        self.assertEqual(s.custos(*switch, check=False).returncode, 64)
        self.assertIn("will lose the keys of switched", s.custos(*switch, "--yes", check=False).stderr)
        self.assertNotEqual(self.ask("switched", "decrypt", made).status, 200)
        self.assertNotIn("warning", s.custos(*switch, check=False).stderr)
        s.custos("undo", s.custos_json("undo")[0]["number"], "--yes")
        wait_for("the key opens again", lambda: self.ask("switched", "decrypt", made).status == 200)

    # ---- what servers answer ------------------------------------------------------------------

    def test_wrong_answers_to_what_the_server_does_for_us(self):
        made = self.ask("remote").json()
        for fault, told in IN_ANSWERS:
            with self.subTest(fault=fault):
                self.sick.fault(fault, "on=encrypt")
                self.sick.fault(fault, "on=decrypt")
                self.assert_told(self.ask("remote"), told)
                self.assert_told(self.ask("remote", "decrypt", {"ciphertext": made["ciphertext"]}),
                                 told)
                self.assert_well_beside()
                self.mended("remote", self.sick)

    def test_wrong_answers_to_what_is_fetched(self):
        self.sick.tell("key", "not-for-this-provider", 2, "55" * 32)
        for fault, told in IN_KEYS:
            with self.subTest(fault=fault):
                self.put_fresh_key()
                self.sick.fault(fault, "on=get")
                self.assert_told(self.ask("local"), told)
                self.assert_well_beside()
                self.mended("local", self.sick)

    def test_a_key_without_its_length_is_taken(self):
        self.put_fresh_key()
        self.sick.fault("no-length", "on=get")
        answer = self.ask("local")
        self.assertEqual(answer.status, 200, answer.body)
        self.mended("local", self.sick)

    def test_encrypt_that_is_offered_and_refused_is_done_without(self):
        self.stack.create_provider("automatic", ports=[self.sick.port])
        self.sick.fault("denied", "on=encrypt")
        made = self.ask("automatic")
        self.assertEqual(made.status, 200, made.body)
        self.assert_told(self.ask("remote"), REFUSED)
        self.mended("automatic", self.sick)
        self.mended("remote")

    def test_no_connection_comes_about(self):
        for fault in IN_SET_UP:
            with self.subTest(fault=fault):
                self.sick.fault(fault)
                self.sick.tell("disconnect")
                self.assert_told(self.ask("remote"), AWAY)
                status = self.server_status("remote")
                self.assertEqual(status["health"], "error")
                self.assertTrue(status["client_trust_server"], status)
                self.assertFalse(status["server_trust_client"], status)
                self.assertEqual(self.status("remote")["health"], "error")
                self.assert_well_beside()
                self.mended("remote", self.sick)

    def test_one_bad_answer_is_not_the_next_ones(self):
        """What came too late, or twice, is taken for the answer to nothing else."""
        for fault in ("late 2500", "flood"):
            with self.subTest(fault=fault):
                self.sick.fault(fault, "on=encrypt", "times=1")
                self.ask("remote")
                self.mended("remote", self.sick)

    def test_an_older_version_is_spoken_when_the_new_one_is_gone(self):
        try:
            self.sick.tell("versions", "1.2,1.1,1.0")
            self.sick.tell("disconnect")
            self.mended("remote")
            self.assertEqual(self.server_status("remote")["protocol_version"], "1.2")
        finally:
            self.sick.tell("versions", "2.1,2.0,1.4,1.3,1.2,1.1,1.0")
            self.sick.tell("disconnect")
        self.mended("remote")
        self.assertEqual(self.server_status("remote")["protocol_version"], "2.1")

    # ---- keys ---------------------------------------------------------------------------------

    def test_a_key_that_may_not_be_used_protects_nothing_new(self):
        key = self.keys["remote"]
        made = self.ask("remote").json()
        for state, name, opens in ((3, "Deactivated", True), (1, "Pre-Active", False)):
            with self.subTest(state=name):
                self.sick.tell("state", key, state)
                self.assert_told(self.ask("remote"), REFUSED)
                opened = self.ask("remote", "decrypt", {"ciphertext": made["ciphertext"]})
                self.assertEqual(opened.status == 200, opens, opened.body)
                status = self.status("remote")
                self.assertEqual(status["primary_key_state"], name)
                self.assertEqual(status["health"], "warning" if opens else "error")
                self.assert_well_beside()
                self.sick.tell("state", key, 2)
                self.mended("remote")
        self.sick.tell("hide", key)
        document = self.assert_told(self.ask("remote"), REFUSED)
        self.assertIn("Item Not Found", document["detail"])
        self.assertEqual(self.status("remote")["health"], "error")
        self.sick.tell("show", key)
        self.mended("remote")

    def test_a_fetched_key_is_used_in_the_states_that_allow_it(self):
        for state, name in ((1, "Pre-Active"), (3, "Deactivated"), (5, "Destroyed")):
            with self.subTest(state=name):
                key = self.put_fresh_key()
                self.sick.tell("state", key, state)
                self.assert_told(self.ask("local"), FORBIDDEN)
                self.assertEqual(self.status("local")["primary_key_state"], name)
        self.put_fresh_key()
        self.mended("local")

    def test_a_fetched_key_outlasts_a_server_that_is_ill(self):
        """Until the server says something of that very key."""
        self.put_fresh_key()
        self.stack.custos("provider", "set", "local", "--cache-seconds", 0)
        made = self.ask("local").json()

        def opened_after(fault):
            """The answer to the first call for which the server was asked with that fault."""
            asked = self.sick.counts()["get-attributes"]
            self.sick.fault(fault, "on=get-attributes")

            def asked_again():
                answer = self.ask("local", "decrypt", {"ciphertext": made["ciphertext"]})
                return self.sick.counts()["get-attributes"] > asked and answer
            return wait_for("the server is asked again", asked_again, 20)
        try:
            for fault in ("failing", f"refused {OPERATION_NOT_SUPPORTED}",
                          f"refused {SERVER_LIMIT_EXCEEDED}", "garbage"):
                with self.subTest(fault=fault):
                    answer = opened_after(fault)
                    self.assertEqual(answer.status, 200, answer.body)
                    self.sick.healthy()
            self.assert_told(opened_after("denied"), REFUSED)
            self.sick.healthy()
            # It is not in memory any more.
            self.assert_told(opened_after("failing"), REFUSED)
        finally:
            self.sick.healthy()
            self.stack.custos("provider", "set", "local", "--cache-seconds", "default")
        self.mended("local")

    # ---- trust --------------------------------------------------------------------------------

    def certificate(self, name, ca, days):
        """A server's certificate of that authority; negative days: it ended so long ago."""
        folder = self.stack.kmip
        stem = folder / name
        # -days counts from today, for expired ones the dates are said.
        subprocess.run(["openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                        "-nodes", "-subj", "/CN=localhost", "-keyout", f"{stem}.key", "-out",
                        f"{stem}.csr", "-addext",
                        "subjectAltName=DNS:localhost,IP:127.0.0.1"], check=True,
                       capture_output=True)
        sign(f"{stem}.csr", f"{stem}.crt", ca, days)
        return f"{stem}.crt", f"{stem}.key"

    def test_a_server_is_trusted_only_with_the_right_certificate(self):
        folder = self.stack.kmip
        own = (folder / "server.crt", folder / "server.key")
        key_servers.make_certificates(folder / "foreign")
        ours = (folder / "ca.crt", folder / "ca.key")
        theirs = (folder / "foreign" / "ca.crt", folder / "foreign" / "ca.key")
        for name, ca, days in (("expired", ours, -1), ("of-strangers", theirs, 30)):
            with self.subTest(certificate=name):
                self.sick.tell("identity", *self.certificate(name, ca, days))
                self.sick.tell("disconnect")
                self.assert_told(self.ask("remote"), AWAY)
                status = self.server_status("remote")
                self.assertEqual(status["health"], "error")
                self.assertFalse(status["client_trust_server"], status)
                self.assertFalse(status["server_trust_client"], status)
                self.assertIn("not trusted", status["detail"])
                self.assert_well_beside()
                self.sick.tell("identity", *own)
                self.mended("remote")

    def test_a_server_that_does_not_know_us_any_more(self):
        folder = self.stack.kmip
        self.sick.tell("client-ca", folder / "server.crt")
        self.sick.tell("disconnect")
        self.assert_told(self.ask("remote"), AWAY)
        status = self.server_status("remote")
        self.assertTrue(status["client_trust_server"], status)
        self.assertFalse(status["server_trust_client"], status)
        self.assert_well_beside()
        self.sick.tell("client-ca", folder / "ca.crt")
        self.mended("remote")

    def test_servers_of_two_authorities_are_trusted_side_by_side(self):
        folder, custos = self.stack.kmip, self.stack.custos
        self.stack.create_provider("both", ports=[self.well.port])
        custos("provider", "set", "both", "--server",
               f"localhost:{self.well.port},localhost:{self.sick.port}")
        key_servers.make_certificates(folder / "second")
        theirs = (folder / "second" / "ca.crt", folder / "second" / "ca.key")
        certificate, key = self.certificate("of-second", theirs, 30)
        self.sick.tell("identity", certificate, key)
        self.sick.tell("disconnect")

        def expect(*trusted):
            wait_for(f"the servers are trusted: {trusted}",
                     lambda: trusted == tuple(s["client_trust_server"]
                                              for s in self.status("both")["servers"]), 20)
        try:
            expect(True, False)
            bundle = folder / "bundle.pem"
            bundle.write_text(theirs[0].read_text() + (folder / "server.crt").read_text())
            custos("provider", "trust-server", "both", "--certificate", bundle)
            expect(True, True)
            custos("provider", "trust-server", "both", "--replace", "--certificate",
                   folder / "ca.crt")
            expect(True, False)
            with open(certificate, "rb") as file:
                leaf = x509.load_pem_x509_certificate(file.read())
            custos("provider", "trust-server", "both", "--fingerprint",
                   leaf.fingerprint(hashes.SHA256()).hex(":").upper())
            expect(True, True)
        finally:
            self.sick.tell("identity", folder / "server.crt", folder / "server.key")
            self.sick.tell("disconnect")
        self.mended("remote")

    def test_requests_in_hand_survive_a_change_of_trust(self):
        """The old connections end what they have, the new ones have the new trust."""
        self.mended("patient")
        before = self.well.counts()
        self.well.fault("late 3000", "on=encrypt", "times=1")
        answers = []
        slow = threading.Thread(target=lambda: answers.append(self.ask("patient")))
        slow.start()
        wait_for("the request is in hand",
                 lambda: self.well.counts()["encrypt"] == before["encrypt"] + 1)
        self.stack.custos("provider", "trust-server", "patient", "--certificate",
                          self.stack.kmip / "server.crt")
        fresh = self.ask("patient")
        self.assertEqual(fresh.status, 200, fresh.body)
        self.assertGreater(self.well.counts()["connections"], before["connections"])
        slow.join()
        self.assertEqual(answers[0].status, 200, answers[0].body)
        self.assertEqual(len(self.host.open_jwe(answers[0].json()["jwe"])), 32)

    # ---- processes ----------------------------------------------------------------------------

    def test_our_server_killed_and_frozen(self):
        self.sick.signal(signal.SIGSTOP)
        self.assert_told(self.ask("remote"), AWAY)
        self.assert_well_beside()
        self.sick.signal(signal.SIGCONT)
        self.mended("remote")

    def test_a_real_server_killed_and_frozen(self):
        s = self.stack
        group = s.pids["kmip"]
        self.mended("real")
        os.killpg(group, signal.SIGSTOP)
        try:
            self.assert_told(self.ask("real"), AWAY)
            self.assert_well_beside()
        finally:
            os.killpg(group, signal.SIGCONT)
        self.mended("real")
        s.stop("kmip", signal.SIGKILL)
        try:
            self.assert_told(self.ask("real"), AWAY)
            self.assertEqual(self.status("real")["health"], "error")
            self.assert_well_beside()
        finally:
            s.start_kmip(s.kmip_port)
        self.mended("real")


def sign(request, certificate, authority, days):
    """openssl cannot say in Debian 12 that a certificate is expired; the library can."""
    with open(request, "rb") as file:
        asked = x509.load_pem_x509_csr(file.read())
    with open(authority[0], "rb") as file:
        issuer = x509.load_pem_x509_certificate(file.read())
    with open(authority[1], "rb") as file:
        key = serialization.load_pem_private_key(file.read(), None)
    end = datetime.datetime.utcnow() + datetime.timedelta(days=days)
    builder = (x509.CertificateBuilder().subject_name(asked.subject).issuer_name(issuer.subject)
               .public_key(asked.public_key()).serial_number(x509.random_serial_number())
               .not_valid_before(end - datetime.timedelta(days=60)).not_valid_after(end)
               # Both authorities have the same name.
               .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(key.public_key()),
                              critical=False))
    for extension in asked.extensions:
        builder = builder.add_extension(extension.value, extension.critical)
    with open(certificate, "wb") as file:
        file.write(builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))


if __name__ == "__main__":
    ARGUMENTS = test_arguments()
    unittest.main()
