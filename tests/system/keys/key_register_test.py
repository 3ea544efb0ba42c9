#!/usr/bin/env python3
"""Tests the register of keys and the revocation of single keys, with three nodes and two hosts. Run by
ctest; --binaries is the folder of the programs."""

import json
import os
import pathlib
import pty
import shutil
import signal
import subprocess
import tempfile
import unittest

from administrator import backup_key, confirm_primary_key, make_native_provider
from stack import Stack, test_arguments, wait_for

BINARIES = None
USAGE, NOT_YET, DENIED = 64, 75, 77


class Register(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-register-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(s.close)
        cls.credentials = cls.folder / "credentials"
        (cls.credentials / "db.service").mkdir(parents=True)
        for name in ("db-1", "web-1"):
            s.add_host(name, "6.1.0-1")
        s.hosts["db-1"]["options"] = ("--credentials", cls.credentials, "--rewrap-check-seconds", 1)
        s.start_cluster()
        make_native_provider(s, "disk")
        s.trust_and_image("db-1")
        for name in s.hosts:
            s.start_host(name)
        s.connect_hosts()
        for name in s.hosts:
            s.wait_state(name, "attested")

    def get(self, file, *options, host="db-1"):
        return self.stack.agent(host, "get-key", "--ciphertext", file, "--format", "hex", *options,
                                check=False)

    def listed(self, *options):
        return self.stack.custos_json("key", "list", *options)

    def create(self, name, *options, provider="disk"):
        """Returns the ciphertext's file, the key and its id."""
        file = self.folder / f"{name}.ckek"
        made = self.get(file, "--create", "--provider", provider, *options)
        self.assertEqual(made.returncode, 0, made.stderr)
        return file, made.stdout, self.listed("--search", file.name)[0]["id"]

    def has_stored(self, node, key_id):
        """Searches RocksDB's log. A query would make the node fetch the entry, and prove nothing."""
        logs = (self.stack.nodes[node]["dir"] / "hosts").rglob("*.log")
        return any(key_id.encode() in log.read_bytes() for log in logs)

    def rotate(self, provider):
        s = self.stack
        s.custos("provider", "rotate", provider)
        confirm_primary_key(s, provider)

    def at_terminal(self, *arguments, typed=""):
        """Returns the exit code of `custos` and all that it wrote to a terminal."""
        ours, theirs = pty.openpty()
        shown = b""
        with open(ours, "r+b", buffering=0) as terminal, subprocess.Popen(
                [self.stack.binaries / "custos", *arguments], stdin=theirs, stdout=theirs, stderr=theirs,
                env={**self.stack.administrator_environment(), "CUSTOS_YES": ""}) as process:
            terminal.write(f"{typed}\n".encode())
            os.close(theirs)
            with self.assertRaisesRegex(OSError, "Input/output"):  # Linux reports a closed terminal as EIO.
                while piece := terminal.read(65536):
                    shown += piece
        return process.returncode, shown.decode()

    def test_keys_without_their_primary_key_or_provider_are_unusable(self):
        s = self.stack
        make_native_provider(s, "lost")
        key_id = self.create("lost", provider="lost")[2]
        old = self.listed("--search", key_id)[0]["primary_key"]
        self.rotate("lost")
        for beginning in (old[:8], f"{old[:8]}..."):
            self.assertEqual([e["id"] for e in self.listed("--primary-key", beginning)], [key_id])
        self.assertRegex(s.custos("key", "show", key_id), "State: +valid\n")
        code, shown = self.at_terminal("provider", "retire-check", "lost")
        self.assertEqual(code, NOT_YET)
        # A day of one digit is padded with a space.
        self.assertRegex(shown, rf"(?s){old} cannot be retired yet.*custos-host rewrap.*earliest date is +\d")

        retire = ("provider", "retire", "lost", "--key", old, "--force")
        warning = "makes 1 registered key unusable, on 1 host (db-1)"
        code, shown = self.at_terminal(*retire, typed="no")
        self.assertEqual(code, USAGE)
        self.assertIn(warning, shown)
        done = s.custos("--output", "json", *retire, "--yes", check=False)
        self.assertEqual(done.returncode, 0)
        self.assertIn("1 host (db-1) will lose the keys of lost.", json.loads(done.stdout)["warnings"])
        self.assertIn(warning, done.stderr)
        self.assertIn("UNUSABLE: its primary key is gone", s.custos("key", "show", key_id))
        self.assertRegex(s.custos("key", "list", "--provider", "lost"), r"UNUSABLE: .*\(gone\)")
        s.custos("provider", "delete", "lost", "--yes")
        self.assertIn("UNUSABLE: its provider is gone", s.custos("key", "show", key_id))

    def test_mistakes_get_a_hint(self):
        for verb in ("show", "revoke"):
            done = self.stack.custos("key", verb, "/dev/vdb", check=False)
            self.assertEqual(done.returncode, USAGE)
            self.assertIn("custos key list --search /dev/vdb", done.stderr)
        for option, value, hint in (("--kind", "vm,disks", "the known kinds are"),
                                    ("--host", "db", "custos host list"),
                                    ("--primary-key", "f01", "first 8 characters")):
            self.assertIn(hint, self.stack.custos("key", "list", option, value, check=False).stderr)

    def test_a_restored_provider_keeps_its_newer_primary_key(self):
        s = self.stack
        backup = make_native_provider(s, "restored")
        old = self.create("before-restore", provider="restored")
        retired = s.node_json("n1", "/keys/v1/admin/providers/restored/uses")["primary_key_id"]
        self.rotate("restored")
        new = self.create("after-rotation", provider="restored")
        s.custos("provider", "retire", "restored", "--key", retired, "--force", "--yes")
        s.custos("backup", "restore-object", backup, "providers/restored", "--recipient-key", backup_key(s))
        for file, key, _ in (old, new):
            self.assertEqual(self.get(file).stdout, key)

    def test_a_restore_refuses_secrets_whose_data_key_is_gone(self):
        s = self.stack
        backup = make_native_provider(s, "ancient")

        def data_keys():
            return s.node_json("n1", "/cluster/v1/status")["data_keys"]

        first = data_keys()[-1]
        for _ in range(5):
            s.custos("cluster", "rotate-data-key")
            wait_for("the rotation ends",
                     lambda: len(s.node_json("n1", "/config/v1/data-keys")["objects"]) == 1)
        wait_for("the node drops the first data key", lambda: first not in data_keys())
        restore = ("backup", "restore-object", backup, "providers/ancient", "--recipient-key", backup_key(s),
                   "--node", "n1")
        s.custos(*restore)  # The provider still has the same primary key under the current data key.
        s.custos("provider", "delete", "ancient", "--yes")
        refused = s.custos(*restore, check=False)
        self.assertEqual(refused.returncode, DENIED)
        self.assertIn(f"data key {first}", refused.stderr)
        make_native_provider(s, "after-ancient")  # This makes a backup.

    def test_a_restore_does_not_replace_a_native_provider_with_key_servers(self):
        s = self.stack
        s.custos("provider", "create", "moved", "--server", "127.0.0.1:1")
        backup = make_native_provider(s, "backup-of-moved")
        s.custos("provider", "delete", "moved", "--yes")
        make_native_provider(s, "moved")
        file, key, _ = self.create("under-moved", provider="moved")
        restore = ("backup", "restore-object", backup, "providers/moved", "--recipient-key", backup_key(s))
        refused = s.custos(*restore, check=False)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("its primary keys would be lost", refused.stderr)
        self.assertEqual(self.get(file).stdout, key)
        s.custos("provider", "delete", "moved", "--yes")
        s.custos(*restore)
        self.assertIn("servers", s.node_json("n1", "/config/v1/key-providers/moved")["object"])
        s.custos("provider", "delete", "moved", "--yes")

    def test_forgetting_a_revoked_key_says_how_to_unrevoke_it(self):
        s = self.stack
        file, key, key_id = self.create("forgotten")

        def change(verb, given):
            """It needs consent the first time, and succeeds without it the second time."""
            self.assertEqual(s.custos("key", verb, given, check=False).returncode, USAGE, verb)
            shown = s.custos("key", verb, given, "--yes")
            s.custos("key", verb, given)
            return shown
        change("revoke", key_id)
        self.assertIn(f"custos key unrevoke {key_id}", change("forget", key_id[:12]))
        self.assertEqual(self.get(file).returncode, DENIED)
        change("unrevoke", key_id)
        self.assertEqual(self.get(file).stdout, key)

    def test_a_host_cannot_change_the_entry_of_another(self):
        s = self.stack
        file, key, key_id = self.create("shared", "--owner", "shared", "--disk", "/dev/vdb")
        before = self.listed("--search", key_id, "--ciphertexts")[0]
        self.assertEqual(self.get(file, "--disk", "x\x1b[2J\nforged", host="web-1").stdout, key)
        (self.folder / "stolen").write_text(key)
        s.agent("web-1", "put-key", "--provider", "disk", "--ciphertext", self.folder / "own.ckek", "--in",
                self.folder / "stolen", "--format", "hex")
        first, second = self.listed("--search", key_id, "--ciphertexts")
        self.assertEqual({name: first[name] for name in before}, before)
        self.assertEqual((first["kind"], first["name"], first["made_by"], first["last_opened_by"]),
                         ("disk", "/dev/vdb", "db-1", "web-1"))
        self.assertEqual((second["host"], second["name"]), ("web-1", r"x\x1b[2J\x0aforged"))
        copy = self.folder / "shared-copy.ckek"
        self.assertEqual(s.custos("key", "recover", key_id, "--out", copy, check=False).returncode, USAGE)
        for _ in range(2):
            s.custos("key", "recover", key_id, "--host", "db-1", "--out", copy)
        self.assertEqual(copy.read_bytes(), file.read_bytes())
        self.assertNotIn(key.strip(), s.custos("--output", "json", "key", "show", key_id))

    def test_paths_can_be_searched_and_pages_continued(self):
        ids = sorted(self.create(f"paged-{n}")[2] for n in range(2))
        self.assertEqual([e["id"] for e in self.listed("--search", self.folder / "paged-")], ids)
        rest = self.stack.node_json("n1", f"/keys/v1/admin/register?search=paged-&after=db-1%2F{ids[0]}")
        self.assertNotIn(ids[0], [listed["entry"]["id"] for listed in rest["entries"]])

    def test_a_refused_request_leaves_no_entry(self):
        file, _, key_id = self.create("private")
        self.assertEqual(self.get(file, host="web-1").returncode, DENIED)
        self.assertEqual([(e["host"], e["owner"]) for e in self.listed("--search", key_id)],
                         [("db-1", "db-1")])

    def test_an_auditor_gets_no_ciphertext_and_revokes_nothing(self):
        s = self.stack
        key_id = self.create("audited", "--context", "hidden")[2]
        s.custos("admin", "add", "ann", "--read-only", "--out-dir", self.folder)
        ann = {"CUSTOS_CERT": str(self.folder / "ann.crt"), "CUSTOS_KEY": str(self.folder / "ann.key")}
        shown = json.loads(s.custos("--output", "json", "key", "show", key_id, environment=ann))
        self.assertFalse({"ciphertext", "context"} & set(shown["entries"][0]))
        for words in (("list", "--ciphertexts"), ("revoke", key_id), ("forget", key_id, "--yes")):
            self.assertEqual(s.custos("key", *words, check=False, environment=ann).returncode, DENIED, words)

    def test_every_node_counts_and_forgets_a_key_that_was_just_made(self):
        s = self.stack
        make_native_provider(s, "fresh")

        def counts():
            answers = [s.node_json(node, "/keys/v1/admin/providers/fresh/uses") for node in s.nodes]
            return [sum(answer.get("registered", {}).values()) for answer in answers]
        for attempt in range(5):
            key_id = self.create(f"fresh-{attempt}", provider="fresh")[2]
            self.assertEqual(counts(), [1, 1, 1])
            s.custos("key", "forget", key_id, "--yes")
            self.assertEqual(counts(), [0, 0, 0])
        self.get(self.folder / "unlisted.ckek", "--create", "--provider", "fresh").check_returncode()
        self.assertEqual(counts(), [1, 1, 1], "without a listing before")

    def test_files_are_reported_and_rewrapped_without_any_setting(self):
        s = self.stack
        make_native_provider(s, "units")
        made, key, key_id = self.create("unit", "--context", "db", provider="units")
        s.custos("key", "forget", key_id, "--yes")  # Now it is like a key from before the upgrade.
        self.assertEqual(self.listed("--provider", "units"), [])
        file = self.credentials / "db.service" / "key.ckek"
        for suffix in (".context", ""):
            shutil.move(f"{made}{suffix}", f"{file}{suffix}")
        entry = wait_for("the agent reports the file", lambda: self.listed("--kind", "unit"))[0]
        self.assertEqual((entry["id"], entry["name"], "made" in entry), (key_id, "db.service/key", False))

        def registered():
            done = s.custos("--output", "json", "provider", "retire-check", "units", check=False)
            self.assertEqual(done.returncode, NOT_YET)
            return json.loads(done.stdout)[0]
        s.stop("db-1")  # It would rewrap the file within a second of the rotation.
        try:
            self.rotate("units")
            old = registered()
        finally:
            s.start_host("db-1")
            s.wait_state("db-1", "attested")
        self.assertEqual((old["primary_key_id"], old["last_used"]), (entry["primary_key"], "never"))
        self.assertIn("custos key list --primary-key", old["reasons"][-1])
        s.agent("db-1", "rewrap")
        self.assertEqual(registered()["registered"], 0)
        rewrapped = file.read_bytes()
        file.unlink()
        s.custos("key", "recover", key_id[:12], "--out", file)
        self.assertEqual((file.read_bytes(), self.get(file).stdout), (rewrapped, key))

    def test_a_revoked_key_is_refused_in_every_ciphertext(self):
        s = self.stack
        s.start_kmip()
        s.create_provider("remote", "--mode", "remote")  # The actor serves it, not the fast path.
        exported = self.folder / "before.yaml"
        s.custos("export", "-o", exported)
        for provider in ("disk", "remote"):
            file, key, key_id = self.create(f"revoked-{provider}", provider=provider)
            other = self.create(f"other-{provider}", provider=provider)
            plain, second = self.folder / "plain", self.folder / f"second-{provider}.ckek"
            plain.write_text(key)
            put = ("put-key", "--provider", provider, "--in", plain, "--format", "hex", "--ciphertext")
            s.agent("db-1", *put, second)
            s.custos("key", "revoke", key_id[:12], "--reason", "the disk was sold", "--yes")
            s.custos("apply", "-f", exported, "--prune", "--yes")
            for ciphertext in (file, second):
                refused = self.get(ciphertext)
                self.assertEqual((refused.returncode, refused.stdout), (DENIED, ""))
                self.assertIn("the disk was sold", refused.stderr)
            self.assertEqual(s.agent("db-1", *put, self.folder / "third", check=False).returncode, DENIED)
            self.assertEqual(self.get(other[0]).stdout, other[1])
            self.assertEqual([e["revoked"]["by"] for e in self.listed("--revoked")], ["admin"])
            s.custos("key", "unrevoke", key_id, "--yes")
            self.assertEqual(self.get(file).stdout, key)

    def test_the_register_survives_a_node_and_needs_no_majority(self):
        s = self.stack
        self.create("first")
        for node in ("n2", "n3"):
            s.stop(node)
        file = self.folder / "alone.ckek"
        key = self.get(file, "--create", "--provider", "disk", "--wait-seconds", 20).stdout
        done = s.custos("--output", "json", "key", "list", "--search", file.name, check=False)
        self.assertIn("node n2 did not answer", done.stderr)
        key_id = json.loads(done.stdout)[0]["id"]
        for node in ("n2", "n3"):
            s.start_node(node)
        wait_for("the others have the entry",
                 lambda: self.has_stored("n2", key_id) and self.has_stored("n3", key_id))
        s.stop("n1", signal.SIGKILL)
        shutil.rmtree(s.nodes["n1"]["dir"] / "hosts")
        file.unlink()
        s.custos("key", "recover", key_id, "--out", file)
        self.assertEqual(self.get(file).stdout, key)
        s.start_node("n1")
        wait_for("the node has the register again",
                 lambda: s.node_json("n1", "/keys/v1/admin/register")["total"] == len(self.listed()))


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
