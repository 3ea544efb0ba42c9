#!/usr/bin/env python3
"""Every change names the hosts that it affects, and `custos status` is not green while hosts cannot open
their keys. Three real nodes and two hosts that have keys."""

import json
import os
import pathlib
import pty
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

from administrator import make_native_provider, passphrase_file
from stack import Stack, test_arguments, wait_for

BINARIES = None
HOSTS = ("web-1", "web-2")
BOTH = "2 hosts (web-1, web-2)"
USAGE = 64


class Site(unittest.TestCase):
    stack: Stack

    @classmethod
    def start_site(cls, hosts, nodes):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-impact-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.stack = s = Stack(folder, BINARIES)
        cls.addClassCleanup(s.close)
        for host in hosts:
            s.add_host(host, "6.1.0-1")
        s.start_cluster(nodes)
        s.trust_and_image(hosts[0])
        for host in hosts:
            s.start_host(host)

    def custos(self, line, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE):
        s = self.stack
        return subprocess.run([s.binaries / "custos", *line.split()], stdin=stdin, stdout=stdout,
                              stderr=subprocess.PIPE, text=True, check=False, timeout=60,
                              env={**os.environ, **s.administrator_environment()})

    def script(self, line, code=0):
        done = self.custos(line)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def person(self, answer, line):
        """Runs the command on a terminal, and returns it with what the terminal has shown."""
        near, far = pty.openpty()
        try:
            os.write(near, answer.encode() + b"\n")
            done = self.custos(line, stdin=far, stdout=far)
            os.write(far, b"END")
            done.stdout = ""
            while not done.stdout.endswith("END"):
                done.stdout += os.read(near, 4096).decode()
            return done
        finally:
            os.close(near)
            os.close(far)

    def wait_green(self):
        wait_for("status is green", lambda: self.custos("status").returncode == 0)


class Changes(Site):
    @classmethod
    def setUpClass(cls):
        cls.start_site(HOSTS, ("n1", "n2", "n3"))
        s = cls.stack
        s.connect_hosts()
        make_native_provider(s, "disk")
        for host in HOSTS:
            s.wait_state(host, "attested")
            s.agent(host, "get-key", "--provider", "disk", "--create", "--format", "hex", "--ciphertext",
                    s.folder / f"{host}.ckek")

    def opens_key(self, host):
        s = self.stack
        return s.agent(host, "get-key", "--format", "hex", "--ciphertext", s.folder / f"{host}.ckek",
                       check=False).returncode == 0

    def test_a_mistyped_image_is_named_and_turns_the_status_red(self):
        self.wait_green()
        refused = self.person("no", "provider set disk --images wbe")
        self.assertEqual(refused.returncode, USAGE, refused.stderr)
        self.assertIn(f"{BOTH} would lose the keys of disk.", refused.stderr)
        self.assertTrue(self.opens_key("web-1"))

        done = self.script("provider set disk --images wbe --yes")
        self.assertEqual(done.stdout, "")
        self.assertIn("warning: provider disk: there is no image wbe: did you mean web?\n", done.stderr)
        self.assertIn(f"warning: {BOTH} will lose the keys of disk.\n", done.stderr)
        self.assertFalse(self.opens_key("web-1"))
        status = wait_for("status names both", lambda: BOTH in (out := self.custos("status")).stdout and out)
        self.assertEqual(status.returncode, 1)
        self.assertRegex(status.stdout, "CANNOT OPEN KEYS of disk +custos provider why disk web-1")
        self.assertNotIn("disk ok", status.stdout)
        self.assertIn("did you mean web?\nTo allow it: custos provider set disk --images web\n",
                      self.script("provider why disk web-1").stdout)

        self.assertEqual(self.script("provider set disk --images none --yes").stderr,
                         "warning: This lets the provider disk admit any image that its other rules allow.\n"
                         f"{BOTH} will be able to get keys of disk.\n")
        self.script("status")

    def test_a_group_is_missed_and_its_changes_reach_every_node(self):
        s = self.stack
        self.assertIn("there is no host group hr",
                      self.script("provider set disk --host-groups hr --yes").stderr)
        self.assertIn("there is no host group hr.\nTo allow it: custos host-group create hr --hosts web-1",
                      self.script("provider why disk web-1").stdout)
        created = self.script("host-group create hr --hosts web-1,wbe-2,db-*").stderr
        for words in ("there is no host wbe-2: did you mean web-2?", "no host matches db-*",
                      "1 host (web-1) will be able to get keys of disk."):
            self.assertIn(words, created)
        for option, effect in (("--add", "be able to get"), ("--remove", "lose the")) * 3:
            self.assertIn(f"1 host (web-2) will {effect} keys",
                          self.script(f"host-group set hr {option} web-2 --yes").stderr)
            for node in s.nodes:
                hosts = s.node_json(node, "/config/v1/host-groups/hr")["object"]["hosts"]
                self.assertEqual("web-2" in hosts, option == "--add", node)

        exported = self.script("export").stdout
        file = s.folder / "site.yaml"
        file.write_text(exported.replace("- wbe-2", "- web-2").replace("- web-1", "- web-9"))
        planned = self.script(f"apply -f {file} --dry-run", code=2).stderr
        for words in ("1 host (web-1) would lose the keys of disk.", "1 step would be taken",
                      "1 host (web-2) would be able to get keys of disk.", "there is no host web-9"):
            self.assertIn(words, planned)
        file.write_text(re.sub(r"host_groups:\s+- hr\n", "host_groups: []\n", exported))
        self.assertIn('["hr"] -> any host', self.script(f"apply -f {file} --dry-run", code=2).stdout)
        refused = self.person("no", f"apply -f {file}")
        self.assertEqual(refused.returncode, USAGE)
        self.assertRegex(refused.stderr, "(?s)disk admit any host.*Type yes")
        self.assertIn("disk admit any host", self.script("provider set disk --host-groups none --yes").stderr)
        self.script("provider set disk --host-groups hr --yes")
        lifted = self.script("provider set disk --host-groups none --json --yes")
        self.assertIn("warning: This lets the provider disk admit any host", lifted.stderr)
        self.assertIn("admit any host", json.loads(lifted.stdout)["warnings"][0])
        self.script("host-group delete hr")

    def test_apply_names_the_hosts_that_would_fail_attestation(self):
        file = self.stack.folder / "no-images.json"
        file.write_text(json.dumps({"custos": 1, "trust_authority_clusters": {"demo": {"base_images": {}}}}))
        self.assertIn(f"{BOTH} would fail attestation and lose all keys.",
                      self.script(f"apply -f {file} --prune --dry-run", code=2).stderr)

    def test_denials_take_makers_and_hosts_by_name(self):
        self.assertIn("the denial x matches no host",
                      self.script("trust deny x --manufacturer Infineon").stderr)
        refused = self.person("no", "trust deny x --manufacturer IBM")
        self.assertEqual(refused.returncode, USAGE, refused.stderr)
        self.assertIn("IBM as id:00001014", refused.stderr)
        self.assertIn(f"{BOTH} would be denied by x", refused.stderr)

        self.assertIn("1 host (web-2) will be denied by x",
                      self.script("trust deny x --host web-2 --yes").stderr)
        self.assertEqual([self.opens_key(host) for host in HOSTS], [True, False])
        self.assertIn("1 host (web-2) will no longer be denied by x.",
                      self.script("trust allow x --yes").stderr)
        self.script("host attest web-2")

    def test_quarantine_records_its_reason_and_counts_the_keys(self):
        self.assertRegex(self.script("host quarantine web-2 --reason stolen").stderr,
                         r"web-2 is in quarantine .* It has 1 key \(")
        self.assertFalse(self.opens_key("web-2"))
        self.assertIn("stolen", self.script("audit changes").stdout)
        self.stack.agent("web-2", "attest", check=False)
        self.script("host quarantine web-2 off --yes")
        self.assertTrue(self.opens_key("web-2"))

    def test_the_status_waits_for_the_backup_of_a_rotation(self):
        self.script("provider rotate disk")
        self.assertRegex(self.script("status", code=1).stdout,
                         r"disk NEEDS A LOOK \(the rotation waits for a backup\) +custos backup create")
        folder = self.stack.folder
        self.script(f"backup create --out {folder}/backups --passphrase-file {passphrase_file(self.stack)}")
        self.wait_green()

    def test_with_a_frozen_node_only_the_first_change_waits(self):
        s = self.stack
        frozen = s.children[next(node for node in ("n3", "n2") if node != s.leader("n1"))]
        frozen.send_signal(signal.SIGSTOP)
        try:
            self.script("--json host-group create first")
            began = time.monotonic()
            done = self.script("host-group create second")
            self.assertLess(time.monotonic() - began, 2)
            self.assertIn("more hosts may be affected", done.stderr)
        finally:
            frozen.send_signal(signal.SIGCONT)


class RegisteredKeys(Site):
    @classmethod
    def setUpClass(cls):
        cls.start_site(HOSTS, ("n1",))
        cls.stack.connect_hosts()
        make_native_provider(cls.stack, "disk")
        for host in HOSTS:
            cls.stack.wait_state(host, "attested")

    def create_key(self, host, provider, name, *options):
        """Returns the new key's entry in the register."""
        s = self.stack
        known = {entry["id"] for entry in s.custos_json("key", "list")}
        s.agent(host, "get-key", "--provider", provider, "--create", "--format", "hex", "--ciphertext",
                s.folder / f"{name}.ckek", *options)
        return wait_for("the key is registered", lambda: next(
            (entry for entry in s.custos_json("key", "list") if entry["id"] not in known), None))

    def forget(self, key):
        self.script(f"key forget {key['id']} --yes")

    def test_a_retired_primary_key_and_a_deleted_provider_turn_the_status_red(self):
        s = self.stack
        make_native_provider(s, "lab")
        old = self.create_key("web-1", "lab", "old")
        self.create_key("web-2", "lab", "rewrapped")
        self.script("provider rotate lab")
        self.script(f"backup create --out {s.folder}/backups --passphrase-file {passphrase_file(s)}")
        s.stop("web-2")
        s.hosts["web-2"]["options"] = ("--rewrap", s.folder / "rewrapped.ckek")
        s.start_host("web-2")
        s.wait_state("web-2", "attested")
        s.agent("web-2", "rewrap")
        self.wait_green()
        self.script(f"provider retire lab --key {old['primary_key']} --force --yes")
        status = self.script("status", code=1).stdout
        self.assertRegex(status, r"1 host \(web-1\) CANNOT OPEN KEYS of lab +custos key list --provider lab")
        self.assertRegex(status, "1 registered key needs a primary key that was retired.*custos key forget")
        self.forget(old)
        self.script("status")

        self.script("provider delete lab --yes")
        self.assertIn("1 host (web-2) CANNOT OPEN KEYS of lab", self.script("status", code=1).stdout)
        for entry in s.custos_json("key", "list", "--provider", "lab"):
            self.forget(entry)
        # The host still has its file, until it stops reporting that.
        self.assertIn("needs attention: keys-stranded\n", self.script("status", code=1).stderr)

    def test_a_group_names_the_hosts_that_lose_its_keys(self):
        self.script("host-group create pair --hosts web-1,web-2")
        self.addCleanup(self.forget, self.create_key("web-2", "disk", "pair", "--owner", "group:pair"))
        self.assertIn("(web-1) will lose the keys",
                      self.script("host-group set pair --remove web-1 --yes").stderr)
        refused = self.person("no", "host-group set pair --remove web-2")
        self.assertIn("1 host (web-2) would lose the keys of disk.", refused.stderr)
        self.assertIn("1 host (web-2) will lose the keys", self.script("host-group delete pair --yes").stderr)

    def test_a_move_counts_the_keys_that_the_host_loses(self):
        for owner in ("host", "shared"):
            self.addCleanup(self.forget, self.create_key("web-1", "disk", owner, "--owner", owner))
        self.assertEqual(self.person("no", "host give-keys web-1 web-2 --move").returncode, USAGE)
        self.assertIn("This moves 1 registered key from web-1 to web-2",
                      self.script("host give-keys web-1 web-2 --move --yes").stderr)

    def test_a_revocation_with_a_reason_can_be_undone(self):
        key = self.create_key("web-1", "disk", "sold")
        self.addCleanup(self.forget, key)
        self.script(f"key revoke {key['id']} --reason sold --yes")
        self.assertRegex(self.person("", "audit changes").stdout,
                         rf"revoked key .*sold.*\n +undo: custos key unrevoke {key['id']}")

    def test_the_effect_on_a_host_without_a_verdict_is_unknown(self):
        self.script(f"host bind db-2 --ek {'ab' * 32}")
        said = self.script("trust deny z --host db-2 --yes").stderr
        self.assertIn("the effect on 1 bound host is unknown", said)
        self.assertIn("affects db-2", said)
        self.assertNotIn("matches no host", said)
        self.script("trust allow z --yes")
        self.script("host quarantine db-2")
        self.assertEqual(self.script("host-group create later").stderr, "")

    def test_the_quarantine_of_a_host_that_is_off_can_end(self):
        s = self.stack
        self.script("host quarantine web-2")
        s.stop("web-2")
        self.script("host quarantine web-2 off --yes")
        s.start_host("web-2")
        s.wait_state("web-2", "attested")


class RemovedNode(Site):
    def start_with_host_off(self):
        self.start_site(HOSTS[:1], ("n1",))
        s = self.stack
        s.connect_hosts()
        s.wait_state("web-1", "attested")
        s.stop("web-1")
        return s, time.time()

    def test_earlier_verdicts_are_doubted_until_the_host_attests_again(self):
        s, stopped = self.start_with_host_off()
        s.join("n2", "n1")
        wait_for("n2 is known", lambda: "n2" in s.custos_json("cluster", "status"))
        wait_for("the verdict is a second old", lambda: time.time() > stopped + 1)
        s.stop("n2")
        self.script(f"cluster remove n2 --node {s.nodes['n1']['url']} --yes")
        wait_for("n2 is gone", lambda: "n2" not in s.custos_json("cluster", "status"))
        self.assertIn("affects web-1", self.script("trust deny y --yes --ek " + "ab" * 32).stderr)
        s.start_host("web-1")
        s.wait_state("web-1", "attested")
        self.assertNotIn("web-1", self.script("trust deny z --ek " + "cd" * 32).stderr)

    def test_earlier_verdicts_are_doubted_after_a_crash(self):
        s, stopped = self.start_with_host_off()
        wait_for("the verdict is on disk", lambda: time.time() > stopped + 2)
        s.stop("n1", signal.SIGKILL)
        s.start_node("n1")
        self.assertIn("affects web-1", self.script("trust deny y --yes --ek " + "ab" * 32).stderr)


class Gaps(Site):
    @classmethod
    def setUpClass(cls):
        cls.start_site(HOSTS[:1], ("n1",))

    def test_the_status_says_what_is_missing_and_what_it_cannot_know(self):
        s = self.stack
        s.make_fleet()
        status = self.script("status", code=1)
        self.assertRegex(status.stdout, "1 NOT CONFIGURED +custos services use --trust-authority-cluster ")
        self.assertIn("hosts-unconfigured", status.stderr)

        s.custos("services", "register", "--service-ca", s.admin / "ca.crt", "--trust-authority-cluster",
                 "demo", "--address", f"127.0.0.1:{s.nodes['n1']['seen']}")
        self.script("services use --trust-authority-cluster demo")
        s.wait_state("web-1", "attested")
        self.assertNotIn("Key access", self.custos("status").stdout)
        s.stop("n1")
        shutil.rmtree(s.nodes["n1"]["dir"] / "hosts")
        s.start_node("n1")
        wait_for("the lost verdict is reported",
                 lambda: "unknown: no node has the verdict on web-1" in self.custos("status").stdout)
        self.script("host attest --all")
        self.assertNotIn("Key access", self.custos("status").stdout)
        self.script("host quarantine web-1")
        s.stop("web-1")
        s.hosts["spare-9"] = s.hosts["web-1"]
        s.start_host("spare-9")
        listed = wait_for("spare-9 is listed",
                          lambda: "spare-9" in (out := self.script("host list").stdout) and out)
        self.assertRegex(listed, "spare-9 +refused .*the TPM of web-1, which is in quarantine")
        self.assertRegex(self.custos("status").stdout, "Other hosts +1 refused, in no trusted cluster")

        self.assertEqual(self.person("no", "host remove web-1").returncode, USAGE)
        self.assertIn("web-1 was removed", self.person("yes", "host remove web-1").stdout)

        s.stop("n1")
        status = self.script("status", code=1).stdout
        for subject in ("Key providers", "Key access", "Last backup"):
            self.assertRegex(status, subject + " +unknown")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
