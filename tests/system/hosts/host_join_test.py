#!/usr/bin/env python3
"""Hosts that join a trusted cluster with a token and are removed from it, one command on each side;
and how soon a quarantine is known to every node's gate. Run by ctest; --binaries says where the
programs are."""

import hashlib
import json
import pathlib
import shutil
import subprocess
import tempfile
import time
import unittest

from cryptography.hazmat.primitives.serialization import (Encoding, PublicFormat,
                                                          load_pem_public_key)

from foreign_host import ForeignHost
from stack import Stack, test_arguments, wait_for

BINARIES = None
# No provider is needed: whoever gets as far as that question has passed what is asked of hosts.
GENERATE = "/keys/v1/providers/none/generate"


class Joining(unittest.TestCase):
    """One stack for all tests, each with a host of its own."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-join-"))
        cls.stack = s = Stack(cls.folder, BINARIES)
        try:
            for name in ("web-1", "web-2", "foreign"):
                s.add_host(name, "6.1.0-1")
            s.start_cluster()
            s.trust_and_image("web-1")
            cls.machine = s.hosts.pop("foreign")
            s.connect_hosts(())
            for name in s.hosts:
                s.start_host(name, managed=False)
        except BaseException:
            s.close()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        shutil.rmtree(cls.folder)

    def token(self, *options):
        return self.stack.custos("host", "join-token", *options).strip()

    def members(self):
        return {m["id"] for m in self.stack.custos_json("inventory", "list")["fleet"]["members"]}

    def quarantined(self, host):
        return self.stack.custos_json("host", "verdict", host).get("quarantined", False)

    def gate_checks(self, foreign, token):
        """What the gate of every node has against a request for a key."""
        return [foreign.ask_key(n["url"], GENERATE, {}, token).json()["type"].rsplit(":", 1)[1]
                for n in self.stack.nodes.values()]

    def test_one_command_on_each_side_lets_a_host_in_and_one_puts_it_out(self):
        s = self.stack
        self.assertEqual(s.status_of("web-1")["state"], "unconfigured")
        token = self.token()
        joined = s.agent("web-1", "join", token)
        self.assertEqual(json.loads(joined.stdout)["state"], "attested", joined.stderr)
        self.assertEqual(self.members(), {"web-1"})
        seen = s.custos_json("host", "status")["web-1"]
        self.assertEqual(seen["status"]["state"], "attested")

        self.assertEqual(s.agent("web-1", "join", token).returncode, 0, "an answer may be lost")
        other = s.agent("web-2", "join", token, check=False)
        self.assertNotEqual(other.returncode, 0)
        self.assertIn("used up", other.stderr)
        self.assertEqual(self.members(), {"web-1"})

        s.stop("web-1")
        s.start_host("web-1", managed=False)
        s.wait_state("web-1", "attested")

        told = s.custos_json("host", "remove", "web-1", "--yes")
        self.assertEqual((told["stripped"], told["quarantined_in"]), (True, ["demo"]))
        self.assertEqual(self.members(), set())
        self.assertEqual(s.status_of("web-1")["state"], "unconfigured")
        self.assertTrue(self.quarantined("web-1"))

        # It may come again; that it is sound again is for an administrator to say.
        again = s.agent("web-1", "join", self.token(), check=False)
        self.assertEqual(json.loads(again.stdout)["check"], "host-quarantined", again.stderr)
        s.custos("host", "quarantine", "web-1", "off", "--yes")
        s.agent("web-1", "attest")
        s.custos("host", "remove", "web-1", "--yes")

    def test_a_host_that_is_away_is_put_in_quarantine(self):
        s = self.stack
        s.agent("web-2", "join", self.token("--uses", "2"))
        s.stop("web-2")
        told = s.custos_json("host", "remove", "web-2", "--yes")
        self.assertEqual((told["stripped"], told["quarantined_in"]), (False, ["demo"]))
        self.assertEqual(self.members() & {"web-2"}, set())
        s.start_host("web-2", managed=False)
        status = s.wait_state("web-2", "failed")
        self.assertEqual(status["check"], "host-quarantined")

    def test_a_host_id_that_is_bound_is_no_other_tpms_from_the_first_call(self):
        s = self.stack
        node = s.nodes["n1"]["url"]
        foreign = ForeignHost(self.folder / "lab-state", self.machine["tcti"], "lab-1",
                              self.machine["log"], s.admin / "ca.crt")
        foreign.make_keys()
        bound = s.custos_json("host", "bind", "lab-1", "--ek", "ab" * 32)
        self.assertEqual(bound, {"host": "lab-1", "outcome": "bound"})
        refused = foreign.post(node, "/attestation/v1/attestation-keys", foreign.key_request())
        self.assertEqual((refused.status, refused.json()["type"]),
                         (403, "urn:custos:check:host-binding"), refused.body)

        # The key it really has, as somebody's spreadsheet lists it.
        taken = s.custos("host", "bind", "lab-1", "--ek", foreign.folder / "ek.der", check=False)
        self.assertEqual(taken.returncode, 1, taken.stderr)
        self.assertIn("custos host forget", taken.stderr)
        s.custos("host", "forget", "lab-1", "--yes")
        key = subprocess.run(["openssl", "x509", "-inform", "der", "-in", foreign.folder / "ek.der",
                              "-noout", "-pubkey"], check=True, capture_output=True).stdout
        digest = hashlib.sha256(load_pem_public_key(key).public_bytes(
            Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).hexdigest()
        fleet = self.folder / "fleet.csv"
        fleet.write_text(f"\ufeffHost;EK SHA-256\r\nlab-1;{digest.upper()}\r\nlab-2;{'cd' * 32}\r\n")
        for outcome in ({"bound": 2, "unchanged": 0}, {"bound": 0, "unchanged": 2}):
            self.assertEqual(s.custos_json("host", "bind", "--list", fleet),
                             {**outcome, "refused": []})
        foreign.enrol(node)
        foreign.attest(node, node)
        for host in ("lab-1", "lab-2"):
            s.custos("host", "forget", host, "--yes")

    def test_a_quarantine_is_known_to_every_gate_when_it_is_told(self):
        s = self.stack
        urls = [n["url"] for n in s.nodes.values()]
        foreign = ForeignHost(self.folder / "foreign-state", self.machine["tcti"], "foreign",
                              self.machine["log"], s.admin / "ca.crt")
        foreign.make_keys()
        foreign.enrol(urls[0])
        token = foreign.attest(urls[0], urls[1])
        self.assertEqual(self.gate_checks(foreign, token), ["gate-access"] * len(urls))
        begun = time.monotonic()
        self.stack.custos("host", "quarantine", "foreign", "on")
        answered = time.monotonic()
        revision = max(s.node_json(n, "/config/v1/status")["revision"] for n in s.nodes)
        wait_for("every node has the change", lambda: all(
            s.node_json(n, "/config/v1/status")["revision"] >= revision for n in s.nodes))
        everywhere = time.monotonic()
        self.assertEqual(self.gate_checks(foreign, token), ["gate-host"] * len(urls))
        print(f"quarantine: {answered - begun:.3f} s for the command, "
              f"{everywhere - answered:.3f} s later every node was seen to have it")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
