#!/usr/bin/env python3
"""A named key stays the same key, and follows a rotation without any setting. The test has its own /etc and
needs root."""

import os
import pathlib
import shutil
import subprocess

from administrator import confirm_primary_key
from joined_site import JoinedSiteTest, main
from root.sandbox import enter_sandbox
from stack import wait_for

KEYS = pathlib.Path("/etc/custos/keys")
FILE = KEYS / "db.ckek"
AGENT, READER, STRANGER = 64001, 64002, 64003
NO_INPUT, NOT_YET, DENIED = 66, 75, 77


def as_user(uid):
    return "setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups"


class NamedKeys(JoinedSiteTest):
    def setUp(self):
        shutil.rmtree(KEYS, ignore_errors=True)
        super().setUp()

    def get(self, *options, code=0, host="web-1", before=()):
        done = self.stack.run(*before,
                              *self.stack.agent_command(host, "get-key", "--format", "hex", *options),
                              check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr if code else done.stdout

    def reasons_to_keep_old_key(self):
        done = self.script("provider", "retire-check", "disk", code=NOT_YET)
        return done.stdout + done.stderr

    def test_a_lost_file_gives_the_same_key_or_none(self):
        command = self.stack.agent_command("web-1", "get-key", "db", "--format", "hex")
        racing = [subprocess.Popen(command, stdout=subprocess.PIPE, text=True) for _ in range(4)]
        [key] = {one.communicate()[0] for one in racing}
        self.get("--ciphertext", shutil.move(FILE, self.folder))
        self.assertEqual(self.get("db"), key)
        self.get("db", "--new", code=73)
        FILE.unlink()
        self.custos("key", "revoke", self.stack.custos_json("key", "list")[0]["id"], "--yes")
        self.assertIn("revoked", self.get("db", code=NO_INPUT))
        self.assertNotEqual(self.get("db", "--new"), key)
        FILE.unlink()
        self.assertIn("several keys", self.get("db", code=NO_INPUT))

        hidden = self.get("hidden", "--context", "words")
        shutil.rmtree(KEYS)
        self.assertIn("--context", self.get("hidden", code=NO_INPUT))
        self.assertEqual(self.get("hidden", "--context", "words"), hidden)
        self.join("web-2")
        self.assertNotEqual(self.get("db", host="web-2"), key)
        self.custos("host", "quarantine", "web-2")
        for _ in range(2):
            self.get("db", host="web-2", code=DENIED)
            self.stack.agent("web-2", "attest", check=False)

    def test_a_name_stays_taken_after_a_copy_a_hand_over_and_the_loss_of_its_entry(self):
        key = self.get("db")
        shutil.copy(FILE, KEYS / "copy.ckek")
        self.get("copy")
        shutil.rmtree(KEYS)
        self.join("web-2")
        self.custos("host", "give-keys", "web-1", "web-2", "--yes")
        self.assertIn("was given", self.get("db", host="web-2", code=NO_INPUT))
        self.assertEqual(self.get("db"), key)
        FILE.unlink()
        self.custos("key", "forget", self.stack.custos_json("key", "list")[0]["id"], "--yes")
        self.assertIn("backup", self.get("db", code=NO_INPUT))

    def test_a_replaced_key_does_not_come_back_when_the_register_loses_its_successor(self):
        self.get("db")
        [former] = self.stack.custos_json("key", "list")
        FILE.unlink()
        self.get("db", "--new")
        FILE.unlink()
        [newer] = {one["id"] for one in self.stack.custos_json("key", "list")} - {former["id"]}
        self.custos("key", "forget", newer, "--yes")
        self.assertIn("several keys", self.get("db", code=NO_INPUT))

    def test_a_rewrapped_copy_does_not_hide_the_file_in_use(self):
        file, _ = self.create_key("web-1")
        (KEYS / "deep/down").mkdir(parents=True)
        copy = shutil.copy(file, KEYS / "deep/down/any.name")
        self.custos("provider", "rotate", "disk")
        confirm_primary_key(self.stack, "disk")
        self.stack.agent("web-1", "rewrap")
        self.assertNotEqual(copy.read_bytes(), file.read_bytes())
        self.assertIn("the register has 1 key", self.reasons_to_keep_old_key())

    def test_another_user_neither_reads_nor_plants_a_copy(self):
        self.folder.chmod(0o755)
        self.start_agent("web-1", options=("--allowed-uids", READER))
        self.get("db", "--private", "--wait-seconds", 60)
        self.assertEqual(FILE.stat().st_mode & 0o777, 0o600)
        FILE.unlink()
        self.assertIn("only root", self.get("db", code=NO_INPUT, before=as_user(READER)))
        os.seteuid(READER)
        try:
            self.assertIn("key", self.stack.ask_agent("web-1", op="generate", provider="disk",
                                                      label={"file": f"{KEYS}/later.ckek"}))
        finally:
            os.seteuid(0)
        self.assertEqual(self.stack.custos_json("key", "list", "--search", "later"), [])

    def test_a_rotation_finishes_by_itself_and_keeps_rights_and_kept_keys(self):
        s, host = self.stack, self.stack.hosts["web-1"]
        self.custos("provider", "set", "disk", "--days-without-node", 7, "--yes")
        key = self.get("db")
        self.get("db")
        s.wait_logged("web-1", "host.key_kept")
        os.chown(FILE, 0, READER)
        FILE.chmod(0o640)
        command = s.children["web-1"].args
        s.stop("web-1")
        self.folder.chmod(0o755)
        s.run("chown", "-R", AGENT, host["dir"])
        s.start("web-1", *as_user(AGENT), "--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search",
                *command, "--rewrap-check-seconds", 1)
        s.wait_state("web-1", "attested")
        self.custos("provider", "rotate", "disk")
        confirm_primary_key(s, "disk")
        wait_for("the agent cannot write", lambda: s.status_of("web-1").get("rewrap", {}).get("failed"))
        self.assertRegex(self.custos("status", check=False).stdout, "Rotation +disk: 1 key is still under")
        self.assertIn("the register has 1 key", self.reasons_to_keep_old_key())

        os.chown(KEYS, AGENT, AGENT)
        wait_for("the rotation ends", lambda: "Rotation" not in self.custos("status", check=False).stdout)
        self.assertNotIn("the register has 1 key", self.reasons_to_keep_old_key())
        readers = [uid for uid in (READER, STRANGER)
                   if s.run(*as_user(uid), "cksum", FILE, check=False).returncode == 0]
        self.assertEqual(readers, [READER])
        s.stop("n1")
        self.assertEqual(self.get("db"), key)


if __name__ == "__main__":
    enter_sandbox()
    main()
