#!/usr/bin/env python3
"""A change of trust takes effect on the next key request at every node, and leaves other hosts
alone. Kept keys are renewed only if a node would open them.
Run by ctest; --binaries says where the programs are."""

import contextlib
import datetime
import pathlib
import shutil
import tempfile
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.x509.oid import NameOID
from kmip import enums
from kmip.pie.client import ProxyKmipClient

from administrator import make_native_provider, trust_tpm_maker
from foreign_host import ForeignHost, b64
from stack import HERE, Stack, test_arguments, wait_for

BINARIES = None
AGENT = "web-1"
PEM = serialization.Encoding.PEM
# Nodes serve a native provider on the fast path, and one whose key server encrypts in the actor.
PROVIDERS = ("native", "remote")


def make_crl(issuer, key, *serials, age_minutes=1):
    now = datetime.datetime.now(datetime.timezone.utc)
    crl = x509.CertificateRevocationListBuilder(issuer.subject, now - datetime.timedelta(minutes=age_minutes),
                                                now + datetime.timedelta(days=1))
    for serial in serials:
        crl = crl.add_revoked_certificate(x509.RevokedCertificateBuilder(serial, now).build())
    return crl.sign(key, hashes.SHA256()).public_bytes(PEM)


def make_ca(common_name, parent=None, crl_sign=True):
    """Returns a certificate and its key. `parent` is such a pair, or None for a root."""
    key = rsa.generate_private_key(65537, 2048)
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)])
    builder = x509.CertificateBuilder(parent[0].subject if parent else name, name, key.public_key(),
                                      x509.random_serial_number(), datetime.datetime(2020, 1, 1),
                                      datetime.datetime(2099, 1, 1))
    builder = builder.add_extension(x509.BasicConstraints(True, None), True)
    builder = builder.add_extension(x509.KeyUsage(*[False] * 5, True, crl_sign, False, False), True)
    builder = builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
    return builder.sign(parent[1] if parent else key, hashes.SHA256()), key


def make_tpm_maker(folder):
    """Returns the root and the issuer of the TPMs. The CAs that swtpm makes may not sign CRLs."""
    root = make_ca("TPM root")
    issuer = make_ca("TPM issuer", root)
    folder.mkdir()
    (folder / "swtpm-localca-rootca-cert.pem").write_bytes(root[0].public_bytes(PEM))
    (folder / "issuercert.pem").write_bytes(issuer[0].public_bytes(PEM))
    (folder / "signkey.pem").write_bytes(issuer[1].private_bytes(
        PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()))
    return root, issuer


class Revocation(unittest.TestCase):
    """Two nodes. The hosts `one` and `two` are clients that never attest by themselves, so a
    request of theirs that passes was not refused in between. `web-1` runs the agent."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-revocation-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(s.close)
        cls.root, (cls.issuer, cls.issuer_key) = make_tpm_maker(s.maker)
        for name in ("one", "two", AGENT):
            s.add_host(name, "6.1.0-1")
        s.start_kmip()
        s.start_cluster(("n1", "n2"))
        s.trust_and_image("one")
        s.custos("trust", "add-ca", "spare", "--file", s.admin / "ca.crt")
        make_native_provider(s, "native")
        s.create_provider("remote", "--mode", "remote")
        s.start_host(AGENT)
        s.connect_hosts([AGENT])
        s.wait_state(AGENT, "attested")
        cls.urls = [node["url"] for node in s.nodes.values()]
        cls.one, cls.two = (ForeignHost(cls.folder / f"{name}-state", s.hosts[name]["tcti"], name,
                                        s.hosts[name]["log"], s.admin / "ca.crt") for name in ("one", "two"))
        cls.tokens = {}
        for host in (cls.one, cls.two):
            host.make_keys()
            host.enrol(cls.urls[0])
            cls.tokens[host.name] = host.attest(cls.urls[0], cls.urls[0])
        cls.serial_of_one = x509.load_der_x509_certificate(cls.one.read("ek.der")).serial_number

    # ---- helpers ------------------------------------------------------------------------------

    def answers(self, host):
        """The status and the check of a key request, at each node and on both paths."""
        asked = [host.ask_key(url, f"/keys/v1/providers/{provider}/generate", {}, self.tokens[host.name])
                 for url in self.urls for provider in PROVIDERS]
        return {(answer.status, answer.json().get("type", "").rpartition(":")[2]) for answer in asked}

    def passes(self, host):
        self.assertEqual(self.answers(host), {(200, "")})

    def refused(self, host, status, check):
        self.assertEqual(self.answers(host), {(status, check)})

    def file_of(self, name, content):
        (self.folder / name).write_bytes(content)
        return self.folder / name

    def add_crl(self, *serials):
        crl = self.file_of("maker.crl", make_crl(self.issuer, self.issuer_key, *serials))
        done = self.stack.custos("trust", "add-crl", "tpm-maker", "--file", crl, "--yes", check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn("Warning", done.stderr)

    def remove_crls(self):
        self.stack.custos("trust", "remove", "tpm-maker", "--yes")
        trust_tpm_maker(self.stack)

    @contextlib.contextmanager
    def image_without_pcr_0(self):
        """Changes the image `web` in place, in a way that the hosts still match."""
        path = "/config/v1/base-images/web"
        before = self.stack.node_json("n1", path)["object"]
        changed = {**before, "pcrs": [p for p in before["pcrs"] if p["pcr"] != 0]}
        self.assertNotEqual(changed, before)
        self.assertEqual(self.stack.put_json("n1", path, changed)[0], 200)
        try:
            yield
        finally:
            self.assertEqual(self.stack.put_json("n1", path, before)[0], 200)

    def ask_agent(self, **question):
        return self.stack.ask_agent(AGENT, **question)

    def logged(self, event):
        return self.stack.log_of(AGENT).count(event)

    def keep_key(self, provider):
        """Returns the ciphertext of a key that the agent keeps in its TPM."""
        self.stack.custos("provider", "set", provider, "--days-without-node", 7, "--yes")
        before = self.logged("host.key_kept")
        ciphertext = self.ask_agent(op="generate", provider=provider)["ciphertext"]
        self.assertIn("key", self.ask_agent(op="decrypt", provider=provider, ciphertext=ciphertext))
        wait_for("the key is kept", lambda: self.logged("host.key_kept") > before)
        return ciphertext

    def next_contact_drops_a_key(self):
        before = self.logged("host.kept_key_dropped")
        self.stack.agent(AGENT, "attest")
        wait_for("the kept key is dropped", lambda: self.logged("host.kept_key_dropped") > before)

    # ---- tokens -------------------------------------------------------------------------------

    def test_a_denial_counts_at_the_next_request(self):
        self.addCleanup(self.stack.custos, "trust", "allow", "weak", "--yes")
        self.passes(self.one)
        self.stack.custos("trust", "deny", "weak", "--serial", f"{self.serial_of_one:x}", "--yes")
        self.refused(self.one, 403, "gate-host")
        self.passes(self.two)
        why = self.stack.custos("provider", "why", "native", "one", check=False)
        self.assertIn("custos trust allow", why.stdout + why.stderr)
        self.stack.custos("trust", "deny", "weak", "--manufacturer", "id:00001014", "--yes")
        self.refused(self.two, 403, "gate-host")

    def test_a_crl_counts_at_the_next_request(self):
        self.addCleanup(self.remove_crls)
        self.add_crl(self.serial_of_one)
        self.refused(self.one, 401, "gate-host")
        self.passes(self.two)

    def test_a_removed_ca_counts_at_the_next_request(self):
        self.stack.custos("trust", "remove", "tpm-maker", "--yes")
        try:
            self.refused(self.one, 401, "gate-host")
        finally:
            trust_tpm_maker(self.stack)
        self.passes(self.one)

    def test_require_crls_counts_at_the_next_request(self):
        self.addCleanup(self.remove_crls)
        self.addCleanup(self.stack.custos, "trust", "settings", "--require-crls", "false", "--yes")
        self.stack.custos("trust", "settings", "--require-crls", "true", "--yes")
        self.refused(self.one, 401, "gate-host")
        self.add_crl()
        self.passes(self.one)

    def test_an_old_file_does_not_replace_a_newer_crl(self):
        s, export = self.stack, self.folder / "site.yaml"
        self.addCleanup(self.remove_crls)
        s.custos("trust", "add-crl", "tpm-maker", "--file",
                 self.file_of("old.crl", make_crl(self.issuer, self.issuer_key, age_minutes=60)))
        s.custos("export", "-o", export)
        self.add_crl(self.serial_of_one)
        done = s.custos("apply", "-f", export, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.refused(self.one, 401, "gate-host")
        self.assertIn("keeps the CRL of", done.stderr)
        s.custos("apply", "-f", export, "--prune", "--yes")
        self.passes(self.one)

    def test_a_changed_image_counts_at_the_next_request(self):
        with self.image_without_pcr_0():
            self.refused(self.one, 401, "gate-image")
        self.passes(self.one)
        self.stack.custos("image", "audit", "web", "on", "--yes")
        self.addCleanup(self.stack.custos, "image", "audit", "web", "off", "--yes")
        self.refused(self.one, 401, "gate-image")

    def test_the_agent_attests_again_and_repeats_the_request(self):
        self.assertIn("key", self.ask_agent(op="generate", provider="native"))
        with self.image_without_pcr_0():
            self.assertIn("key", self.ask_agent(op="generate", provider="native"))
        self.assertIn("key", self.ask_agent(op="generate", provider="remote"))
        self.assertTrue(any(record["actor"] == AGENT and record["detail"].startswith("gate-image")
                            for record in self.stack.audit_records("n1") if "actor" in record))

    def test_a_crl_that_will_be_ignored_gets_a_warning(self):
        s = self.stack
        certificate, key = make_ca("Other maker", crl_sign=False)
        ca = self.file_of("other.pem", certificate.public_bytes(PEM))
        crl = self.file_of("other.crl", make_crl(certificate, key, 5))
        forged = self.file_of("forged.crl", make_crl(self.issuer, key, self.serial_of_one))
        of_issuer = self.file_of("root.crl", make_crl(*self.root, self.issuer.serial_number))
        self.addCleanup(self.remove_crls)
        self.addCleanup(s.custos, "trust", "remove", "other", "--yes")
        for command, warning in ((("add-ca", "other", "--file", ca, "--crl", crl), "lacks cRLSign"),
                                 (("add-crl", "other", "--file", crl), "lacks cRLSign"),
                                 (("add-crl", "tpm-maker", "--file", crl), "issued by no certificate"),
                                 (("add-crl", "tpm-maker", "--file", forged), "is not signed by"),
                                 (("add-crl", "tpm-maker", "--file", of_issuer), "stays trusted")):
            done = s.custos("trust", *command, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn(warning, done.stderr)
        self.passes(self.one)

    # ---- kept keys ----------------------------------------------------------------------------

    def test_a_kept_key_ends_when_its_phase_is_excluded(self):
        self.keep_key("native")
        self.addCleanup(self.stack.custos, "provider", "set", "native", "--claim", "none", "--yes")
        self.stack.custos("provider", "set", "native", "--claim", "phase=initramfs", "--yes")
        self.next_contact_drops_a_key()
        volume = {"provider": "native", "context": b64(b"root:0b8f2f0e-5c1d-4a57-9a53-3d2b1c6e7f80")}
        volume["ciphertext"] = self.ask_agent(op="generate", **volume)["ciphertext"]
        self.assertEqual(self.ask_agent(op="rewrap-key", **volume)["days_without_node"], 7)
        # An agent labels the keys that it keeps for the running system.
        url, path = self.urls[0], "/keys/v1/providers/native/"
        item = {"context": volume["context"]}
        item["ciphertext"] = self.one.ask_key(url, path + "generate", item,
                                              self.tokens["one"]).json()["ciphertext"]
        for label, days in ((b"{}", 7), (b'{"kept":true}', None)):
            renewal = self.one.post(url, path + "rewrap", {"keys": [item]},
                                    "--cert", self.one.folder / "tls.crt",
                                    "--key", self.one.folder / "tls.key",
                                    "--header", f"Authorization: Bearer {self.tokens['one']}",
                                    "--header", f"Custos-Key-Label: {b64(label)}")
            self.assertEqual((renewal.status, renewal.json().get("days_without_node")), (200, days))
        self.stack.custos("provider", "set", "native", "--claim", "phase=system", "--yes")
        self.assertEqual(self.ask_agent(op="rewrap-key", **volume)["days_without_node"], 0)

    def test_a_kept_key_ends_when_its_primary_key_is_destroyed(self):
        s = self.stack
        primary_key = s.create_provider("doomed", "--mode", "remote")
        ciphertext = self.keep_key("doomed")
        # The key server lets only the creator of a key destroy it, and knows clients by their CN.
        creator = x509.load_pem_x509_certificate((s.kmip / "doomed.crt").read_bytes())
        name = creator.subject.get_attributes_for_oid(NameOID.COMMON_NAME)[0].value
        s.run(HERE / "make_client_cert.sh", s.kmip, name)
        with ProxyKmipClient(hostname="127.0.0.1", port=s.kmip_port, cert=f"{s.kmip}/{name}.crt",
                             key=f"{s.kmip}/{name}.key", ca=f"{s.kmip}/ca.crt",
                             ssl_version="PROTOCOL_TLSv1_2",
                             config_file=str(self.file_of("client.conf", b"[client]\n"))) as client:
            client.revoke(enums.RevocationReasonCode.CESSATION_OF_OPERATION, primary_key)
            client.destroy(primary_key)
        self.next_contact_drops_a_key()
        answer = self.ask_agent(op="rewrap-key", provider="doomed", ciphertext=ciphertext)
        self.assertEqual((answer["ciphertext"], answer["days_without_node"]), (ciphertext, 0))
        self.assertIn("not_opened", answer)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
