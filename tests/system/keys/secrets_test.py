#!/usr/bin/env python3
"""Dumps the running node and the running host agent after keys went through them, and searches the
dumps for what they must not hold: keys of hosts anywhere; primary keys, and the password and the
private key for a key server that an administrator uploaded, outside the locked memory that no dump
has. Run by ctest; --binaries says where the programs are."""

import base64
import json
import os
import pathlib
import re
import resource
import secrets
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from foreign_host import curl, sealed_for_tpm
from stack import HERE, Stack, alive, test_arguments, wait_for

BINARIES = None
PROVIDER = "disk"
HOST = "host-a"
KEYS = 20
UPLOADED = ("password", "private key", "user's password")
PART_BYTES = 1 << 16


def forms_of(key):
    """What a key could be found as: a half is enough, for it may be what a later use left."""
    forms = set()
    for part in (key[:16], key[-16:]):
        forms.update((part, part.hex().encode(), part.hex().upper().encode()))
    for coded in (base64.b64encode(key[:15]), base64.urlsafe_b64encode(key[:15])):
        forms.add(coded)
    return forms


def forms_of_uploaded(text):
    """A password, as it is and as Base64 of something that begins with it."""
    plain = text.encode()
    return {plain, base64.b64encode(plain[:15]), plain.hex().encode()}


def forms_of_private_key(pem):
    """A P-256 key in PKCS#8: its scalar, also as OpenSSL computes with it (lowest octet first), and
    the line of the PEM text that has most of it."""
    key = serialization.load_pem_private_key(pem.encode(), None)
    line = pem.splitlines()[2][:32]  # octets 48 to 71; the scalar is octets 36 to 67
    scalar = key.private_numbers().private_value.to_bytes(32, "big")
    return forms_of(scalar) | forms_of(scalar[::-1]) | {line.encode()}


def without_empty_parts(parts):
    """What is not zero: most of what a process has mapped was never used."""
    return b"".join(part for part in parts if part.strip(b"\0"))


class Mapping:
    def __init__(self, line):
        where, self.rights, _, _, _, *name = line.split(maxsplit=5)
        self.first, self.last = (int(part, 16) for part in where.split("-"))
        self.name = name[0].strip() if name else ""
        self.flags = ()
        self.used = True

    @property
    def in_dumps(self):
        return "dd" not in self.flags  # madvise(2), MADV_DONTDUMP


def mappings_of(pid):
    out = []
    for line in pathlib.Path(f"/proc/{pid}/smaps").read_text(encoding="utf-8").splitlines():
        if re.match(r"[0-9a-f]+-[0-9a-f]+ ", line):
            out.append(Mapping(line))
        elif line.startswith("VmFlags:"):
            out[-1].flags = line.split()[1:]
        elif line.startswith("Rss:"):
            out[-1].used = int(line.split()[1]) != 0
        elif line.startswith("Swap:"):
            out[-1].used = out[-1].used or int(line.split()[1]) != 0
    return out


def parts_of(memory, m):
    at = m.first
    memory.seek(at)
    while at < m.last and m.used:
        try:
            part = memory.read(min(PART_BYTES, m.last - at))
        except OSError:
            return  # a guard page
        if not part:
            return
        at += len(part)
        yield part


def memory_of(pid):
    """Every readable byte of a stopped process, as (mapping, content)."""
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for m in mappings_of(pid):
            if "r" not in m.rights or m.name in ("[vvar]", "[vsyscall]"):
                continue
            yield m, without_empty_parts(parts_of(memory, m))


def is_idle(pid):
    """Returns whether all threads of a process slept at the same moment. A thread that is waiting for a
    processor does not count as sleeping."""
    def activity():
        return [re.findall(r"^(?:State|\w+_ctxt_switches):\s+(\w+)", file.read_text(encoding="utf-8"), re.M)
                for file in sorted(pathlib.Path(f"/proc/{pid}/task").glob("*/status"))]
    try:
        first = activity()
        return all(state == "S" for state, *_ in first) and activity() == first
    except (FileNotFoundError, ProcessLookupError):
        return False  # A thread has just ended.


@unittest.skipIf(os.geteuid() != 0, "only root may look into a process that is not dumpable")
class Secrets(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-secrets-"))
        cls.stack = s = Stack(cls.folder, BINARIES)
        # Where the kernel lets it, the programs would dump core: it is they that do not.
        _, hard = resource.getrlimit(resource.RLIMIT_CORE)
        resource.setrlimit(resource.RLIMIT_CORE, (hard, hard))
        try:
            s.add_host(HOST, "6.1.0-1")
            s.start_kmip()
            s.start_cluster(("n1",))
            s.trust_and_image(HOST)
            # With a primary key that comes to the node, and not only what it opens.
            cls.primary_key_id = s.create_provider(PROVIDER, "--mode", "local")
            s.start_host(HOST)
            s.connect_hosts()
            s.wait_state(HOST, "attested")
            cls.keys = cls.make_keys()
            cls.primary_key = cls.primary_key_in_database()
            cls.uploaded = cls.upload()
        except BaseException:
            s.close()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        shutil.rmtree(cls.folder)

    @classmethod
    def agent(cls, *arguments, **more):
        return subprocess.run(cls.stack.agent_command(HOST, *arguments), check=True,
                              capture_output=True, **more)

    @classmethod
    def make_keys(cls):
        """Keys that hosts know: generated, opened again, and one that was brought."""
        keys = []
        for i in range(KEYS):
            file = cls.folder / f"{i}.ckek"
            key = cls.agent("get-key", "--provider", PROVIDER, "--ciphertext", file, "--create",
                            "--bytes", "32" if i % 2 else "64").stdout
            if cls.agent("get-key", "--ciphertext", file).stdout != key:
                raise AssertionError("another key came back")
            keys.append(key)
        own = secrets.token_bytes(32)
        cls.agent("put-key", "--provider", PROVIDER, "--ciphertext", cls.folder / "own.ckek",
                  input=own)
        if cls.agent("get-key", "--ciphertext", cls.folder / "own.ckek").stdout != own:
            raise AssertionError("another key came back than was brought")
        return [*keys, own]

    @classmethod
    def upload(cls):
        """What an administrator brings: a password and a client certificate with its private key.
        The forms of both."""
        s = cls.stack
        password = secrets.token_urlsafe(24)
        file = cls.folder / "password"
        file.write_text(password + "\n")
        key = ec.generate_private_key(ec.SECP256R1())
        pem = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8,
                                serialization.NoEncryption()).decode()
        key_file = cls.folder / "client.key"
        key_file.write_text(pem)
        name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "uploaded")])
        csr = s.kmip / "uploaded.csr"
        csr.write_bytes(x509.CertificateSigningRequestBuilder().subject_name(name)
                        .sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
        s.run(HERE / "make_client_cert.sh", s.kmip, "uploaded", csr)
        s.custos("provider", "create", "uploaded", "--server", f"localhost:{s.kmip_seen}",
                 "--username", "custos")
        s.custos("provider", "password", "uploaded", "--file", file)
        stored = s.node_json("n1", "/config/v1/key-providers/uploaded", linearizable=True)
        s.custos("provider", "password", "uploaded", "--file", file)
        again = s.node_json("n1", "/config/v1/key-providers/uploaded", linearizable=True)
        assert again == stored, "the same password has changed the provider"
        s.custos("provider", "client-certificate", "uploaded", "--certificate",
                 s.kmip / "uploaded.crt", "--private-key", key_file)
        s.custos("provider", "trust-server", "uploaded", "--certificate", s.kmip / "ca.crt")
        # Whoever asks the key server has both in hand.
        status = s.custos_json("provider", "status", "uploaded")
        if status["n1"]["servers"][0]["server_trust_client"] is not True:
            raise AssertionError(status)
        for upload in (file, key_file):
            upload.unlink()
        return [forms_of_uploaded(password), forms_of_private_key(pem), cls.log_in()]

    @classmethod
    def log_in(cls):
        """The forms of a user's password that made a session at the coordinator."""
        s = cls.stack
        password = secrets.token_urlsafe(24)
        file = cls.folder / "user-password"
        file.write_text(password + "\n")
        s.custos("user", "add", "alice", "--roles", "Auditor", "--password-file", file)
        s.custos("role", "list", environment={"CUSTOS_CERT": "", "CUSTOS_KEY": "", "CUSTOS_USER": "alice",
                                              "CUSTOS_USER_PASSWORD_FILE": str(file)})
        file.unlink()
        sent = base64.b64encode(f"alice:{password}".encode())
        return forms_of_uploaded(password) | {sent[8:32]}

    @classmethod
    def primary_key_in_database(cls):
        with sqlite3.connect(f"file:{cls.stack.kmip / 'keys.db'}?mode=ro", uri=True) as database:
            (value,), = database.execute("select value from managed_objects where uid = ?",
                                         (int(cls.primary_key_id),)).fetchall()
        if len(value) != 32:
            raise AssertionError("the key server's database has no AES-256 key there")
        return value

    def pid_of(self, name):
        return self.stack.children[name].pid

    def pid_when_idle(self, name):
        """Waits until a server has finished its work, and returns its process ID. It can wipe a response
        only after sending it, and on a busy machine the client may have exited by then."""
        wait_for(f"{name} is idle", lambda: is_idle(self.pid_of(name)))
        return self.pid_of(name)

    def places_of(self, name, wanted):
        """For each secret, given by its forms, the mappings of a process that hold one of them. It
        stands still meanwhile."""
        pid = self.pid_when_idle(name)
        os.kill(pid, signal.SIGSTOP)
        try:
            wait_for(f"{name} stands still", lambda: pathlib.Path(f"/proc/{pid}/stat").read_text(
                     encoding="ascii").rsplit(")", 1)[1].split()[0] == "T")
            found = [[] for _ in wanted]
            for m, content in memory_of(pid):
                for i, forms in enumerate(wanted):
                    if any(form in content for form in forms):
                        found[i].append(m)
            return found
        finally:
            os.kill(pid, signal.SIGCONT)

    def described(self, places):
        return [(hex(m.first), m.rights, m.name, m.flags) for m in places]

    # ---- memory -------------------------------------------------------------------------------

    def test_keys_of_hosts_are_gone_when_they_were_given(self):
        for name in ("n1", HOST):
            for i, places in enumerate(self.places_of(name, [*map(forms_of, self.keys)])):
                self.assertEqual(self.described(places), [], f"{name}, key {i}")

    def test_a_primary_key_is_in_locked_memory_only(self):
        (places,) = self.places_of("n1", [forms_of(self.primary_key)])
        self.assertTrue(places, "the node keeps it for a while, and the search finds it")
        for m in places:
            self.assertFalse(m.in_dumps, self.described(places))
            self.assertIn("lo", m.flags, "locked: it is not swapped out")
        self.assertEqual(self.places_of(HOST, [forms_of(self.primary_key)]), [[]])

    def test_what_was_uploaded_is_in_locked_memory_only(self):
        for name in ("n1", "coordinator"):
            for what, places in zip(UPLOADED, self.places_of(name, self.uploaded)):
                with self.subTest(process=name, what=what):
                    self.assertEqual([one for m, one in zip(places, self.described(places))
                                      if m.in_dumps or "lo" not in m.flags], [])

    def coordinator(self, path, body=None):
        s = self.stack
        answer = curl(f"https://127.0.0.1:{s.coordinator_port}/api/vcenter/trusted-infrastructure"
                      f"/hosts/{HOST}/hardware/tpm/tpm0{path}", "--cacert", s.admin / "trusted.pem",
                      "--cert", s.admin / "admin.crt", "--key", s.admin / "admin.key",
                      method="GET" if body is None else "POST",
                      body=None if body is None else json.dumps(body))
        self.assertEqual(answer.status, 200, answer.body)
        return answer.json()

    def test_what_a_tpm_unsealed_is_gone_when_it_was_told(self):
        bank = next(b for b in self.coordinator("")["banks"] if b["algorithm"] == "SHA256")
        key = "/endorsement-keys/ecc-p256"
        ek = self.coordinator(key)["public_key"]
        unsealed = [secrets.token_bytes(size) for size in (32, 48, 128)]
        for secret in unsealed:
            spec = sealed_for_tpm(ek, secret, {7: base64.b64decode(bank["pcrs"]["7"])})
            told = self.coordinator(key + "?action=unseal", spec)
            self.assertEqual(base64.b64decode(told), secret)
        for name in ("coordinator", HOST):
            for secret, places in zip(unsealed, self.places_of(name, [*map(forms_of, unsealed)])):
                self.assertEqual(self.described(places), [], f"{name}, {len(secret)} octets")

    # ---- dumps --------------------------------------------------------------------------------

    def test_a_debuggers_dump_has_no_key(self):
        for name in ("n1", HOST, "coordinator"):
            dump = self.folder / f"{name}.core"
            subprocess.run(["gdb", "--batch", "-nx", "-p", str(self.pid_when_idle(name)), "-ex",
                            f"generate-core-file {dump}"], capture_output=True, check=True,
                           timeout=120)
            try:
                with dump.open("rb") as file:
                    content = without_empty_parts(iter(lambda f=file: f.read(PART_BYTES), b""))
            finally:
                dump.unlink()
            # The dump is one of that process: what everybody may know of it is there.
            known = "n1" if name == "coordinator" else PROVIDER
            self.assertTrue(known.encode() in content)
            self.assertGreater(len(content), 1 << 20)
            wanted = {f"key {i}": forms_of(key) for i, key in enumerate(self.keys)}
            wanted["primary key"] = forms_of(self.primary_key)
            wanted.update(zip(UPLOADED, self.uploaded, strict=True))
            found = [what for what, forms in wanted.items() if any(form in content for form in forms)]
            self.assertEqual(found, [], f"in the memory or the registers of {name}")

    def test_processes_are_not_dumpable(self):
        for name in ("n1", HOST):
            limits = pathlib.Path(f"/proc/{self.pid_of(name)}/limits").read_text(encoding="ascii")
            self.assertRegex(limits, r"Max core file size +0 +0 ")
            # Files of a process that is not dumpable belong to root, whoever runs it (proc(5)).
            self.assertEqual(pathlib.Path(f"/proc/{self.pid_of(name)}/mem").stat().st_uid, 0)
        nobody = subprocess.run(["setpriv", "--reuid=54322", "--regid=54322", "--clear-groups",
                                 "cat", f"/proc/{self.pid_of('n1')}/environ"],
                                capture_output=True, check=False)
        self.assertNotEqual(nobody.returncode, 0)

    def test_who_aborts_leaves_no_core(self):
        """The last one: it ends the agent, and starts it again."""
        pid = self.pid_of(HOST)
        pattern = pathlib.Path("/proc/sys/kernel/core_pattern").read_text(encoding="ascii").strip()
        name = os.path.basename(pattern).split("%")[0] or "core"
        folder = pathlib.Path(pattern).parent if pattern.startswith("/") else pathlib.Path.cwd()
        before = set(folder.glob(f"{name}*"))
        child = self.stack.children.pop(HOST)
        os.kill(pid, signal.SIGABRT)
        self.assertEqual(child.wait(60), -signal.SIGABRT)
        self.assertFalse(alive(pid))
        if not pattern.startswith("|"):
            self.assertEqual({p for p in set(folder.glob(f"{name}*")) - before
                              if str(pid) in p.name}, set())
        self.stack.start_host(HOST)
        self.stack.wait_state(HOST, "attested")


class StartUp(unittest.TestCase):
    def test_tls_groups_do_not_prevent_the_protection_of_memory(self):
        """OpenSSL accepts our wiping allocator only before its first use, and this option uses it early."""
        def warns(*options):
            with tempfile.TemporaryDirectory() as empty:
                done = subprocess.run([BINARIES / "custos-node", "--data-dir", empty, *options],
                                      capture_output=True, text=True, check=False, timeout=60)
            self.assertIn("node.start_failed", done.stderr)
            return "process.secure_heap" in done.stderr
        self.assertEqual(warns("--tls-groups", "P-256"), warns())


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
