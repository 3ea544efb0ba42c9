#!/usr/bin/env python3
"""`custos kmip ping`: what it says of key servers, ours and PyKMIP, and how it ends."""

import json
import os
import pathlib
import signal
import subprocess
import tempfile
import unittest

import key_servers
from ports import free_ports
from stack import alive, test_arguments, wait_for

GOOD, REFUSED, USAGE, AWAY, DENIED = 0, 1, 64, 69, 77


class Ping(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory(prefix="custos-kmip-ping-")
        cls.dir = pathlib.Path(cls.folder.name)
        key_servers.make_certificates(cls.dir)
        key_servers.make_certificates(cls.dir / "other")
        cls.client(cls.dir, "kps")
        cls.client(cls.dir / "other", "stranger")
        cls.server = key_servers.KeyServer(ARGUMENTS.binaries, cls.dir)
        cls.server.tell("key", "k1", 2, "11" * 32)

    @classmethod
    def tearDownClass(cls):
        cls.server.close()
        cls.folder.cleanup()

    @staticmethod
    def client(folder, name):
        subprocess.run([key_servers.HERE / "make_client_cert.sh", folder, name], check=True)

    def ping(self, port, *options, ca=None, who=None, output="json"):
        who = who or self.dir / "kps"
        command = [ARGUMENTS.binaries / "custos", "--output", output, "kmip", "ping",
                   f"localhost:{port}", "--cert", f"{who}.crt", "--key", f"{who}.key", *options]
        if ca is not False:
            command += ["--ca", ca or self.dir / "ca.crt"]
        done = subprocess.run([str(c) for c in command], capture_output=True, text=True,
                              check=False, timeout=60)
        said = json.loads(done.stdout) if done.stdout and output == "json" else done.stdout
        return done.returncode, said, done.stderr

    def test_a_good_server(self):
        code, said, complaint = self.ping(self.server.port, "--key-id", "k1")
        self.assertEqual(code, GOOD, complaint)
        self.assertTrue(said["client_trust_server"] and said["server_trust_client"])
        self.assertLessEqual({"1.0", "1.1", "1.2", "1.3", "1.4", "2.0"}, set(said["versions"]))
        self.assertLessEqual({"Get", "Create", "Encrypt"}, set(said["operations"]))
        self.assertEqual(said["server_information"], "KMIP test server")
        self.assertEqual(said["key_state"], "Active")
        self.assertGreater(said["round_trip_ms"], 0)
        code, said, _ = self.ping(self.server.port, output="text")
        self.assertEqual(code, GOOD)
        self.assertIn("KMIP test server", said)

    def test_an_old_server(self):
        self.server.tell("versions", "1.0")
        try:
            code, said, complaint = self.ping(self.server.port, "--key-id", "k1")
            self.assertEqual(code, GOOD, complaint)
            self.assertEqual(said["versions"], ["1.0"])
            self.assertEqual(said["key_state"], "Active")
        finally:
            self.server.tell("versions", "2.1,2.0,1.4,1.3,1.2,1.1,1.0")

    def test_a_server_that_gave_up_the_old_versions(self):
        """It cannot even read in which versions it is asked for its versions."""
        for versions, used in (("1.4,1.2", "1.4"), ("1.2", "1.2"), ("2.1", "2.1")):
            with self.subTest(versions=versions):
                self.server.tell("versions", versions)
                try:
                    code, said, complaint = self.ping(self.server.port, "--key-id", "k1")
                    self.assertEqual(code, GOOD, complaint)
                    self.assertEqual(said["version_used"], used)
                    self.assertEqual(set(said["versions"]), set(versions.split(",")))
                finally:
                    self.server.tell("versions", "2.1,2.0,1.4,1.3,1.2,1.1,1.0")

    def test_what_is_not_trusted_is_shown_and_sent_nothing(self):
        before = self.server.counts()
        for ca in (False, self.dir / "other" / "ca.crt"):
            with self.subTest(ca=ca):
                code, said, complaint = self.ping(self.server.port, ca=ca)
                self.assertEqual(code, DENIED, complaint)
                self.assertTrue(said["reached"])
                self.assertFalse(said["client_trust_server"] or said["server_trust_client"])
                self.assertIn("localhost", said["certificate"]["subject"])
                self.assertRegex(said["certificate"]["sha256"], "^[0-9a-f]{64}$")
        after = self.server.counts()
        self.assertEqual({**before, "connections": 0}, {**after, "connections": 0})

    def test_a_client_the_server_does_not_know(self):
        code, said, complaint = self.ping(self.server.port, who=self.dir / "other" / "stranger")
        self.assertEqual(code, DENIED, complaint)
        self.assertTrue(said["client_trust_server"])
        self.assertFalse(said["server_trust_client"])

    def test_nobody_there_and_nobody_who_answers(self):
        code, said, _ = self.ping(free_ports(1))
        self.assertEqual(code, AWAY)
        self.assertFalse(said["reached"])
        self.server.signal(signal.SIGSTOP)
        try:
            code, _, complaint = self.ping(self.server.port, "--timeout-seconds", 1)
            self.assertEqual(code, AWAY, complaint)
        finally:
            self.server.signal(signal.SIGCONT)

    def test_a_key_that_is_not_there(self):
        code, said, complaint = self.ping(self.server.port, "--key-id", "nothing")
        self.assertEqual(code, REFUSED, complaint)
        self.assertTrue(said["server_trust_client"])
        self.assertIn("Item Not Found", complaint)

    def test_a_server_that_wants_a_password(self):
        guarded = key_servers.KeyServer(ARGUMENTS.binaries, self.dir, "--username", "kps",
                                        "--password", "open sesame")
        word = self.dir / "password"
        try:
            word.write_text("open sesame\n")
            options = ("--user", "kps", "--password-file", word, "--key-id", "no")
            code, said, complaint = self.ping(guarded.port, *options)
            self.assertEqual(code, REFUSED, complaint)  # of the key, not of us
            self.assertTrue(said["server_trust_client"])
            word.write_text("open rye")
            code, said, complaint = self.ping(guarded.port, *options)
            self.assertEqual(code, DENIED, complaint)
            self.assertFalse(said["server_trust_client"])
            self.assertNotIn("rye", complaint)
        finally:
            guarded.close()

    def test_a_server_that_wants_a_device(self):
        guarded = key_servers.KeyServer(ARGUMENTS.binaries, self.dir, "--device", "sn-1",
                                        "--password", "open sesame")
        word = self.dir / "device-password"
        word.write_text("open sesame\n")
        try:
            for serial, expected in (("sn-1", GOOD), ("sn-2", DENIED)):
                code, said, complaint = self.ping(
                    guarded.port, "--device", f"serial_number={serial}", "--device", "machine=m",
                    "--password-file", word)
                self.assertEqual(code, expected, complaint)
                self.assertEqual(said["server_trust_client"], expected == GOOD)
        finally:
            guarded.close()

    def test_flags(self):
        self.assertEqual(self.ping(self.server.port, "--password-file", "x")[0], USAGE)
        self.assertEqual(self.ping(self.server.port, "--device", "colour=red")[0], USAGE)
        done = subprocess.run([ARGUMENTS.binaries / "custos", "kmip", "ping", "localhost"],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, USAGE)
        self.assertIn("--cert", done.stderr)

    def test_pykmip(self):
        done = subprocess.run([key_servers.HERE / "start_kmip_server.sh", self.dir, "0"],
                              capture_output=True, text=True, check=True)
        pid = int(done.stdout.split()[-1])
        try:
            code, said, complaint = self.ping((self.dir / "port").read_text().strip())
            self.assertEqual(code, GOOD, complaint)
            self.assertIn("PyKMIP", said["server_information"])
            self.assertEqual(set(said["versions"]), {"2.0", "1.4", "1.3", "1.2", "1.1", "1.0"})
        finally:
            os.killpg(pid, signal.SIGKILL)
            wait_for("the key server ends", lambda: not alive(pid))


if __name__ == "__main__":
    ARGUMENTS = test_arguments()
    unittest.main()
