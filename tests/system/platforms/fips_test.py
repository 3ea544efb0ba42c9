#!/usr/bin/env python3
"""Attestation, keys and backups work with OpenSSL's FIPS provider, and the programs name what cannot work.
Run by ctest; --binaries says where the programs are."""

import base64
import contextlib
import hashlib
import json
import pathlib
import re
import shutil
import socket
import sys
import tempfile
import unittest

from cryptography.hazmat.primitives.keywrap import aes_key_unwrap_with_padding

import debian_root
from administrator import make_native_provider
from fips_mode import FipsPrograms
from foreign_host import curl, sealed_for_tpm, unb64
from root.booting_host import BootingHost
from stack import HERE, Stack, test_arguments

BINARIES = None
HOST = "web-1"
TPM = f"/api/vcenter/trusted-infrastructure/hosts/{HOST}/hardware/tpm/tpm0"
SECRET = "a passphrase of many words"
SCRYPT_BACKUP = HERE.parent / "data" / "released" / "4cbb865" / "cluster.custos-backup"
BAD_DATA, DENIED, CONFIGURATION = 65, 77, 78


class FipsMode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-fips-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.programs = FipsPrograms(cls.folder / "programs", BINARIES)
        cls.secret = cls.folder / "secret"
        cls.secret.write_text(SECRET)
        cls.secret.chmod(0o600)
        cls.stack = s = Stack(cls.folder, cls.programs.bin)
        cls.addClassCleanup(s.close)
        cls.host = BootingHost(s, HOST)
        s.start_cluster(("n1", "n2"))
        s.trust_and_image(HOST)
        make_native_provider(s, "root", "--claim", "phase=initramfs", "--days-without-node", 7)
        s.start_host(HOST)
        s.connect_hosts()
        s.wait_state(HOST, "attested")

    def refused(self, done, code, reason):
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(reason, done.stderr)

    @contextlib.contextmanager
    def outside_fips_mode(self, stack):
        stack.binaries = BINARIES
        try:
            yield
        finally:
            stack.binaries = self.programs.bin

    def other_stack(self):
        other = Stack(tempfile.mkdtemp(dir=self.folder), self.programs.bin)
        self.addCleanup(other.close)
        return other

    def coordinator(self, path, *options, **request):
        return curl(f"https://127.0.0.1:{self.stack.coordinator_port}{path}",
                    "--cacert", self.stack.admin / "trusted.pem", *options, **request)

    def check_key(self, provider):
        command = ("get-key", "--ciphertext", self.folder / f"{provider}.ckek", "--format", "hex")
        key = self.stack.agent(HOST, *command, "--create", "--provider", provider).stdout
        self.assertRegex(key, "^[0-9a-f]{64}$")
        self.assertEqual(self.stack.agent(HOST, *command).stdout, key)

    def test_the_servers_report_fips_mode_when_they_start(self):
        for name in ("n1", "coordinator", HOST):
            self.stack.wait_logged(name, "process.fips_provider")
            self.stack.wait_logged(name, "process.no_scrypt")
        self.programs.check_loaded([self.programs.libraries / "libcrypto.so.3"],
                                   ["custos", "custos-node", "custos-coordinator", "custos-host"])

    def test_a_key_from_a_native_provider(self):
        make_native_provider(self.stack, "native")
        self.check_key("native")

    def test_a_key_from_a_key_server(self):
        self.stack.start_kmip()
        self.stack.create_provider("kmip")
        self.check_key("kmip")

    def test_the_agent_survives_a_ciphertext_that_is_shorter_than_an_hmac_key(self):
        with socket.socket(socket.AF_UNIX) as agent:
            agent.settimeout(60)
            agent.connect(str(self.stack.hosts[HOST]["socket"]))
            agent.sendall(b'{"op":"decrypt","provider":"root","ciphertext":"AAAA"}\n')
            with agent.makefile() as answer:
                self.assertIn("error", json.loads(answer.readline()))
        self.assertEqual(self.stack.status_of(HOST)["state"], "attested")

    def test_a_root_volume_opens_with_a_node_and_then_from_the_tpm(self):
        s = self.stack
        self.host.bind()
        self.addCleanup(self.host.start_system)
        done = self.host.reboot()
        self.assertEqual(done.returncode, 0, done.stderr)
        for node in s.nodes:
            s.stop(node)
        try:
            done = self.host.reboot()
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("from the TPM", done.stderr)
        finally:
            s.launch_node("n2")
            s.start_node("n1")
            s.ready("n2", s.nodes["n2"]["ops"])

    def test_a_secret_that_is_sealed_for_an_endorsement_key_opens(self):
        def call(path, **request):
            answer = self.coordinator(TPM + path, "--cert", self.stack.admin / "admin.crt",
                                      "--key", self.stack.admin / "admin.key", **request)
            self.assertEqual(answer.status, 200, answer.body)
            return answer.json()
        bank = next(one for one in call("")["banks"] if one["algorithm"] == "SHA256")
        for kind in ("rsa-2048", "ecc-p256"):
            sealed = sealed_for_tpm(call(f"/endorsement-keys/{kind}")["public_key"], SECRET.encode(),
                                    {4: base64.b64decode(bank["pcrs"]["4"])})
            opened = call(f"/endorsement-keys/{kind}?action=unseal", method="POST", body=json.dumps(sealed))
            self.assertEqual(base64.b64decode(opened).decode(), SECRET)

    def test_a_backup_uses_pbkdf2_and_opens_in_both_modes(self):
        backup = self.folder / "passphrase.custos-backup"
        self.stack.custos("backup", "create", "--node", self.stack.nodes["n1"]["url"], "--out", backup,
                          "--passphrase-file", self.secret)
        self.stack.custos("backup", "verify", backup, "--passphrase-file", self.secret)
        recipient, = json.loads(backup.read_bytes().partition(b"\n")[0])["recipients"]
        self.assertEqual(recipient["pbkdf2_sha256"], {"iterations": 2_000_000})
        key = hashlib.pbkdf2_hmac("sha256", SECRET.encode(), unb64(recipient["salt"]), 2_000_000)
        self.assertEqual(len(aes_key_unwrap_with_padding(key, unb64(recipient["wrapped_key"]))), 32)
        other = self.other_stack()
        with self.outside_fips_mode(other):
            verified = other.custos_json("backup", "verify", backup, "--passphrase-file", self.secret)
        self.assertEqual(verified["content"], "good")
        other.restore(backup, self.secret, self.stack.admin)
        wrong = other.folder / "wrong"
        wrong.write_text("short")
        self.refused(other.custos("backup", "verify", backup, "--passphrase-file", wrong, check=False),
                     DENIED, "does not open with this passphrase")

    def test_a_backup_with_scrypt_is_restored_elsewhere_and_the_node_runs_here(self):
        other = self.other_stack()
        node = other.new_node("n1")
        restore = ("backup", "restore", SCRYPT_BACKUP, "--passphrase-file", self.secret, "--data-dir",
                   node["dir"], "--node-name", "n1", "--addresses", "127.0.0.1",
                   "--cluster-address", f"127.0.0.1:{node['link']}", "--take-over", "--node-key", "file")
        self.refused(other.custos(*restore, check=False), BAD_DATA,
                     "needs scrypt, which OpenSSL does not offer in FIPS mode: run this command on a machine")
        with self.outside_fips_mode(other):
            other.custos(*restore)
        other.start_node("n1")

    def test_a_password_from_outside_fips_mode_must_be_set_again(self):
        s = self.stack

        def log_in(user, password=SECRET):
            return self.coordinator("/api/session", "--user", f"{user}:{password}", method="POST")
        s.stop("coordinator")
        s.run(BINARIES / "custos-coordinator", "--data-dir", s.folder / "coordinator" / "data", "user", "add",
              "alice", "--roles", "Auditor", "--password-file", self.secret)
        s.start_coordinator()
        s.wait_logged("coordinator", "coordinator.password_needs_scrypt")
        refused = log_in("alice")
        self.assertEqual(refused.status, 401, refused.body)
        self.assertIn("FIPS mode", refused.body)
        self.assertEqual(log_in("unknown").json()["messages"], refused.json()["messages"])
        s.custos("user", "set-password", "alice", "--password-file", self.secret, "--yes")
        self.assertEqual(log_in("alice").status, 201)
        self.assertEqual(log_in("alice", "short").status, 401)

    def test_a_node_key_comes_from_the_tpm_but_not_from_a_passphrase(self):
        other = self.other_stack()
        other.add_host("machine", "6.1.0-1")
        tcti = other.hosts["machine"]["tcti"]
        other.init_cluster("n1")
        other.stop("n1")
        rotate = ("cluster", "rotate-node-key", "--data-dir", other.nodes["n1"]["dir"], "--tcti", tcti)
        self.refused(other.custos(*rotate, "--node-key", "passphrase", "--node-key-passphrase-file",
                                  self.secret, check=False), BAD_DATA, "needs scrypt")
        other.custos(*rotate, "--node-key", "tpm", "--node-key-pcrs", "0,7")
        other.start_node("n1", "env", f"CUSTOS_NODE_TCTI={tcti}")

    def test_a_provider_that_does_not_load_is_reported(self):
        other = self.other_stack()
        broken = FipsPrograms(other.folder / "programs", BINARIES)
        broken.module.write_text(re.sub("module-mac = .*", "module-mac = 00:00", broken.module.read_text()))
        self.refused(other.run(broken.bin / "custos-node", "--data-dir", other.folder / "n1", check=False),
                     CONFIGURATION, "openssl list -providers")
        for command in (("backup", "verify", SCRYPT_BACKUP),
                        ("cluster", "init", "--name", "lab", "--data-dir", other.folder / "n1",
                         "--admin-dir", other.admin, "--node-key", "file")):
            done = other.run(broken.bin / "custos", *command, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("openssl list -providers", done.stderr)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    if debian_root.why_not():
        print(f"skipped: {debian_root.why_not()}")
        sys.exit(77)
    unittest.main()
