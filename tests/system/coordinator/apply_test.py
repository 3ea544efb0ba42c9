#!/usr/bin/env python3
"""`custos apply` and `custos export` against a node and a coordinator: the example of the package is
applied, changed, pruned, exported and applied again; and what two coordinators tell each other goes
from one to the other as a file and at once. Run by ctest; --binaries says where the programs are."""

import datetime
import json
import os
import pathlib
import re
import shutil
import tempfile
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from ports import free_ports
from stack import HERE, Stack, test_arguments

EXAMPLE = HERE.parent.parent / "packaging" / "examples" / "trust.yaml"
BOOT_LOG = HERE.parent / "data" / "attestation" / "machines" / "debian-12" / "boot.bin"
BINARIES = None
SECRETS = {"KMS_PASSWORD": "correct horse"}
DIFFERS, USAGE, REFUSED = 2, 64, 77


def make_certificate(folder, name, is_ca):
    """NAME and its private key in PEM: folder/name.pem or .crt, folder/name.key."""
    key = ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    now = datetime.datetime.now(datetime.timezone.utc)
    made = (x509.CertificateBuilder().subject_name(subject).issuer_name(subject)
            .public_key(key.public_key()).serial_number(x509.random_serial_number())
            .not_valid_before(now - datetime.timedelta(hours=1))
            .not_valid_after(now + datetime.timedelta(days=1))
            .add_extension(x509.BasicConstraints(is_ca, None), critical=True)
            .sign(key, hashes.SHA256()))
    (folder / f"{name}.{'pem' if is_ca else 'crt'}").write_bytes(
        made.public_bytes(serialization.Encoding.PEM))
    (folder / f"{name}.key").write_bytes(key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8,
        serialization.NoEncryption()))
    return key.public_key().public_bytes(serialization.Encoding.PEM,
                                         serialization.PublicFormat.SubjectPublicKeyInfo)


class Apply(unittest.TestCase):
    """One after the other, by name."""

    @classmethod
    def setUpClass(cls):
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # commands have nobody to ask
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-apply-"))
        cls.stack = s = Stack(cls.folder / "stack", BINARIES)
        try:
            s.folder.mkdir()
            s.init_cluster("n1")
            s.start_coordinator()
            cls.write_files(s)
        except BaseException:
            cls.tearDownClass()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        shutil.rmtree(cls.folder, ignore_errors=True)

    @classmethod
    def write_files(cls, s):
        """What the example speaks of, with the addresses of this machine."""
        cls.file = cls.folder / "trust.yaml"
        shutil.copy(s.admin / "ca.crt", cls.folder)
        for name, is_ca in (("maker-ca", True), ("kms-ca", True), ("disk", False),
                            ("web-1", False)):
            public = make_certificate(cls.folder, name, is_ca)
        (cls.folder / "web-1-ek.pem").write_bytes(public)
        s.custos("image", "export", "--event-log", BOOT_LOG, "--name", "web", "--image-version",
                 "12.8", "--out", cls.folder / "web-12.8.custos-image.tgz")
        node, nobody = s.nodes["n1"]["port"], free_ports(1)
        text = EXAMPLE.read_text()
        text = text.replace("https://n1.example.org", f"https://127.0.0.1:{node}")
        text = text.replace("n1.example.org:443", f"127.0.0.1:{node}")
        text = text.replace("https://web-1.example.org", f"https://127.0.0.1:{nobody}")
        cls.file.write_text(text)

    def apply(self, *options, file=None, code=0):
        """The steps as rows, and what was said beside them."""
        done = self.stack.custos("--output", "json", "apply", "-f", file or self.file, *options,
                                 check=False, environment=SECRETS)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return json.loads(done.stdout) if done.stdout else []

    def steps(self, *options, **more):
        return [(r["action"], r["kind"], r["name"]) for r in self.apply(*options, **more)]

    def edit(self, pattern, text):
        changed, count = re.subn(pattern, text, self.file.read_text(), flags=re.M)
        self.assertEqual(count, 1, pattern)
        self.file.write_text(changed)

    def test_1_applies_once(self):
        wanted = self.steps("--dry-run", code=DIFFERS)
        self.assertIn(("create", "key provider", "disk"), wanted)
        self.assertEqual(self.stack.custos_json("inventory", "list"), {})
        done = self.apply("--yes")
        self.assertEqual([(r["action"], r["kind"], r["name"]) for r in done], wanted)
        self.assertEqual({r["outcome"] for r in done}, {"done"})
        self.assertEqual(self.apply(), [])
        self.assertEqual(self.apply("--dry-run", "--prune"), [])
        provider = self.stack.custos_json("provider", "show", "disk")
        self.assertEqual(provider["key_server"]["kmip_server"]["username"], "custos")
        shown = json.dumps(self.stack.node_json("n1", "/config/v1/key-providers/disk"))
        self.assertIn("sealed_password", shown)
        self.assertIn("sealed_client_private_key", shown)
        self.assertNotIn(SECRETS["KMS_PASSWORD"], shown)

    def test_2_changes_what_differs(self):
        self.edit(r"token_life_s: 14400", "token_life_s: 7200")
        self.edit(r"hosts: \[\"web-\*\", proxy1\]", 'hosts: ["web-*"]')
        rows = self.apply()
        self.assertEqual([(r["kind"], r["fields"]) for r in rows], [
            ("attestation", "token_life_s: 14400 -> 7200"),
            ("host group", 'hosts: ["proxy1","web-*"] -> ["web-*"]')])
        self.assertEqual(self.apply(), [])

    def test_3_prunes_what_is_not_named(self):
        self.edit(r"^      tpm-fail:\n(        .*\n){3}", "")
        self.edit(r"^    denials:$", "    denials: {}")
        self.edit(r"^      lab:\n(        .*\n){2}", "")
        self.assertEqual(self.apply(), [])
        gone = [("delete", "key provider", "lab"), ("delete", "denial", "tpm-fail")]
        self.assertEqual(self.steps("--prune", "--dry-run", code=DIFFERS), gone)
        self.apply("--prune", code=USAGE)  # nobody is there to say yes
        self.assertEqual(self.steps("--prune", "--yes"), gone)
        self.assertEqual(self.apply("--prune"), [])

    def test_4_takes_no_step_if_one_would_be_refused(self):
        whole = self.file.read_text()
        self.edit(r"^      web: \{description.*\n", "")
        self.edit(r"^    host_groups:$", "    host_groups: {}")
        self.edit(r"token_life_s: 7200", "token_life_s: 3600")
        for consent in (), ("--yes",):  # A provider's rule names the group.
            self.assertEqual(self.apply("--prune", *consent, code=REFUSED), [])
        self.file.write_text(whole)
        self.assertEqual(self.steps("--prune"), [])

    def test_5_exports_what_wants_nothing(self):
        out = self.folder / "exported" / "all.yaml"
        out.parent.mkdir()
        self.stack.custos("export", "-o", out)
        self.assertTrue((out.parent / "all.images" / "prod" / "web.json").exists())
        self.assertNotIn("password", out.read_text())
        self.assertEqual(self.apply("--dry-run", "--prune", file=out), [])
        out.write_text(self.stack.custos("export"))
        self.assertEqual(self.apply("--dry-run", "--prune", file=out), [])

    def exchange(self, what, *options, code=0):
        done = self.stack.custos("--output", "json", what, "import", *options, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return [row["outcome"] for row in json.loads(done.stdout)]

    def test_6_tells_another_coordinator(self):
        # A host that is away is no reason to fail, but everybody waits for it.
        self.edit(r"^    hosts:\n      web-1: .*\n", "    hosts: {}\n")
        planned = self.stack.custos("apply", "-f", self.file, "--prune", "--yes", "--dry-run", check=False)
        self.assertRegex(planned.stdout + planned.stderr, "web-1.* would be removed")
        self.assertEqual(self.steps("--prune", "--yes"), [("delete", "host", "web-1")])
        there = ("--from-coordinator", f"https://127.0.0.1:{self.stack.coordinator_port}")
        services = self.folder / "services.json"
        self.stack.custos("services", "export", "--file", services)
        self.assertEqual(self.exchange("services", "--file", services), ["unchanged"] * 2)
        entries = json.loads(services.read_text())
        for one in entries["attestation"] + entries["kms"]:
            one["group"] = "another"
        services.write_text(json.dumps(entries))
        self.assertEqual(self.exchange("services", "--file", services, code=73), ["differs"] * 2)
        self.assertEqual(self.exchange("services", "--file", services, "--replace"),
                         ["replaced"] * 2)
        self.assertEqual(self.exchange("services", *there), ["unchanged"] * 2)
        text = self.file.read_text()
        self.file.write_text(re.sub(r"^services:\n(  .*\n)+", "services: {file: services.json}\n",
                                    text, flags=re.M))
        self.assertEqual(self.apply("--prune"), [])  # the cluster uses what it used
        principal = self.folder / "principal.json"
        self.stack.custos("principal", "export", "--file", principal)
        self.assertEqual(self.exchange("principal", "--file", principal), ["created"])
        self.assertEqual(self.exchange("principal", *there), ["unchanged"])

    def test_7_describes_a_native_provider_and_ends_its_rotation(self):
        self.edit(r"^    key_providers:\n", "    key_providers:\n"
                  "      own: {type: native, description: For tests, rotation: {interval_days: 30}}\n")
        self.apply()
        self.assertEqual(self.apply(), [])
        self.stack.custos("provider", "set", "own", "--rotation-days", "default")
        stored = self.stack.node_json("n1", "/config/v1/key-providers/own")["object"]
        self.assertEqual(stored["description"], "For tests")
        self.assertEqual(stored.get("rotation", {}).get("interval_days", 0), 0)
        self.apply()

    def test_8_pruning_leaves_a_disabled_cluster_disabled(self):
        self.stack.custos("cluster", "disable", "--yes")
        self.edit(r"token_life_s: 7200", "token_life_s: 3600")
        self.apply("--prune", "--yes")
        settings = self.stack.node_json("n1", "/config/v1/settings/settings")["object"]
        self.assertEqual((settings["token_life_s"], settings["services_enabled"]), (3600, False))

    def test_9_changes_credentials_only_with_their_password(self):
        def stored():
            return self.stack.node_json("n1", "/config/v1/key-providers/disk")["object"]

        before = stored()
        self.edit(r"username: custos", "device: {serial_number: s1}")
        self.assertIn("KMS_PASSWORD", self.stack.custos("apply", "-f", self.file, check=False).stderr)
        self.assertEqual(stored(), before)
        self.stack.custos("apply", "-f", self.file, environment={"KMS_PASSWORD": "the device's own"})
        self.assertNotEqual(stored()["sealed_password"], before["sealed_password"])
        self.assertEqual(self.apply(), [])


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
