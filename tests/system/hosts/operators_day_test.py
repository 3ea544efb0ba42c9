#!/usr/bin/env python3
"""A day of an administrator with thirty hosts, each with a TPM of its own. Every command that is typed
here stands in the manual. Run by ctest; --binaries says where the programs are."""

import concurrent.futures
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import time
import unittest
import urllib.request

from stack import HERE, Stack, test_arguments, wait_for

BINARIES = None
DOCS = HERE.parents[1] / "docs"
HOSTS = [f"web-{n}" for n in range(1, 25)] + [f"db-{n}" for n in range(1, 7)]
GLANCE_SECONDS_MAX = 2
NEEDS_SOMEBODY, USAGE, DENIED = 1, 64, 77
PHRASE = "correct horse battery staple"


def manual():
    return "\n".join(page.read_text() for page in sorted(DOCS.rglob("*.md"))
                     if page.parent.name != "decisions")


class OperatorsDay(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.manual = manual()
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-day-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder / "stack", BINARIES)
        cls.addClassCleanup(s.close)
        s.folder.mkdir()
        s.add_host(HOSTS[0], "6.1.0-1")  # makes the maker's CA, which the others share
        with concurrent.futures.ThreadPoolExecutor(4) as some:
            list(some.map(lambda name: s.add_host(name, "6.1.0-1"), HOSTS[1:]))
        s.start_cluster()
        s.trust_and_image(HOSTS[0])
        for name in HOSTS:
            s.start_host(name)
        s.connect_hosts()
        for name in HOSTS:
            s.wait_state(name, "attested")

    def type(self, line, code=0, **instead):
        """What the administrator types; `instead`: other values for words of it, such as paths."""
        words = [str(instead.get(word, word)) for word in line.split()]
        command = re.match(r"(custos(?: [a-z][a-z-]*){1,2})", line)[1]
        self.assertTrue(command in self.manual or command.rsplit(" ", 1)[0] in self.manual,
                        f"the manual does not have {command!r}")
        done = self.stack.custos(*words[1:], check=False)
        self.assertEqual(done.returncode, code, f"{line}\n{done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def new_provider(self, name, *options):
        """A native one, whose keys are in a backup."""
        self.type(" ".join(("custos provider create", name, "--native", *options)))
        self.back_up(name)

    def back_up(self, provider):
        file = self.folder / f"{provider}-{time.monotonic_ns()}.custos-backup"
        phrase = self.folder / "phrase"
        phrase.write_text(PHRASE + "\n")
        self.type("custos backup create --node URL --out FILE --passphrase-file PHRASE",
                  URL=self.stack.nodes["n1"]["url"], FILE=file, PHRASE=phrase)
        self.type(f"custos provider confirm-backup {provider} FILE --passphrase-file PHRASE", FILE=file,
                  PHRASE=phrase)

    def key_of(self, host, provider):
        file = self.stack.hosts[host]["dir"] / f"{provider}.ckek"
        return self.stack.agent(host, "get-key", "--provider", provider, "--format", "hex",
                                "--ciphertext-out", file, check=False)

    def test_1_everything_at_a_glance(self):
        self.assertRegex(self.type("custos status", NEEDS_SOMEBODY), r"Last backup +NEVER")
        self.new_provider("disk")
        said = self.type("custos status")
        self.assertRegex(said, r"Cluster demo +3 of 3 nodes, n\d leads\n")
        self.assertRegex(said, r"Hosts +30 attested\n")
        self.assertRegex(said, r"Key providers +disk ")
        self.assertEqual(len(self.type("custos host list").splitlines()), 31)

    def test_2_a_host_is_refused_and_approved(self):
        s = self.stack
        s.stop("web-7")
        s.boot("web-7", "6.1.0-2")
        s.start_host("web-7")
        s.wait_state("web-7", "failed")
        self.assertRegex(self.type("custos status", NEEDS_SOMEBODY),
                         r"29 attested, 1 REFUSED +custos host list --refused")
        line = self.type("custos host list --refused").splitlines()[1]
        self.assertRegex(line, r"^web-7 +refused +\d+ s +- +\S")
        self.type("custos host approve web-7 --yes")
        s.wait_state("web-7", "attested")

    def test_3_who_is_away_keeps_nobody_waiting(self):
        s = self.stack
        s.children["web-2"].send_signal(19)  # SIGSTOP: it is there and says nothing
        try:
            began = time.monotonic()
            said = self.type("custos status", 1)
            took = time.monotonic() - began
            self.assertRegex(said, r"29 attested, 1 away")
            print(f"the status took {took:.2f} s")
            self.assertRegex(self.type("custos host list --away"), r"\nweb-2 +away ")
        finally:
            s.children["web-2"].send_signal(18)

    def test_4_another_provider_for_some_hosts(self):
        self.type("custos host-group create db --hosts db-*")
        self.new_provider("hr", "--host-groups", "db")
        wait_for("db-1 gets a key", lambda: self.key_of("db-1", "hr").returncode == 0)
        self.assertNotEqual(self.key_of("web-1", "hr").returncode, 0)
        self.assertIn("db", self.type("custos provider why hr web-1"))
        self.type("custos provider rotate hr")
        self.back_up("hr")

    def test_5_a_stolen_host(self):
        self.type("custos host quarantine web-9 on")
        wait_for("no node gives web-9 a key", lambda: self.key_of("web-9", "disk").returncode != 0)
        self.assertRegex(self.type("custos host list --quarantined"), r"\nweb-9 +quarantined ")
        self.type("custos host quarantine web-9 off --yes")
        self.stack.wait_state("web-9", "attested")

    def test_6_a_new_mainboard(self):
        s = self.stack
        h = s.hosts["db-4"]
        s.stop("db-4")
        s.stop("tpm-db-4")
        shutil.rmtree(h["tpm_dir"])
        s.boot("db-4", "6.1.0-1")
        s.start_host("db-4")
        s.wait_state("db-4", "failed")
        self.assertRegex(self.type("custos host list --refused"), r"db-4 .* another TPM than before")
        self.type("custos host replace-tpm db-4 --yes")
        s.wait_state("db-4", "attested")

    def test_6b_another_name(self):
        s = self.stack
        self.assertIn("custos-host", self.type("custos host rename web-5 shop-1"))
        s.stop("web-5")
        s.hosts["shop-1"] = s.hosts.pop("web-5")
        s.start_host("shop-1")  # as its machine is called now
        s.wait_state("shop-1", "attested")
        said = self.type("custos host list")
        self.assertRegex(said, r"\nshop-1 +attested ")
        self.assertNotIn("web-5", said)

    def test_6c_an_encrypted_disk(self):
        disk = self.folder / "disk.img"
        with disk.open("wb") as file:
            file.truncate(32 << 20)
        get_key = self.stack.agent_command("web-8", "get-key", "--provider", "disk", "--ciphertext",
                                           self.folder / "data.ckek", "--create", "--bytes", "64",
                                           "--disk", "/dev/vdb")
        for action in (["luksFormat", "--batch-mode", "--type", "luks2", "--pbkdf", "pbkdf2",
                        "--pbkdf-force-iterations", "1000"], ["open", "--test-passphrase"]):
            key = subprocess.run(get_key, check=True, capture_output=True, timeout=60).stdout
            self.assertEqual(len(key), 64)
            done = subprocess.run(["cryptsetup", *action, "--key-file", "-", disk], input=key, check=False,
                                  capture_output=True, timeout=60)
            self.assertEqual(done.returncode, 0, done.stderr)

    def disk_key(self, host):
        """Tries to open the key of the disk that web-8 has encrypted."""
        return self.stack.agent(host, "get-key", "--ciphertext", self.folder / "data.ckek", "--format", "hex",
                                check=False)

    def disk_key_id(self):
        return self.type("custos key list --kind disk --host web-8").splitlines()[1].split()[0]

    def test_6d_which_disks_are_encrypted(self):
        lines = self.type("custos key list --kind root,disk,vm").splitlines()
        self.assertEqual(len(lines), 2)
        self.assertRegex(lines[1], r"^[0-9a-f]{12} +web-8 +disk /dev/vdb +web-8 +disk .* by web-8$")

    def test_6e_a_disk_moves_to_another_host(self):
        key = self.disk_key("web-8").stdout
        refused = self.disk_key("web-10")
        self.assertEqual(refused.returncode, DENIED)
        self.assertIn("custos host give-keys", refused.stderr)
        self.type("custos host give-keys web-8 web-10")
        self.assertEqual(self.disk_key("web-10").stdout, key)
        # The node that served web-10 may not have received web-8's entry, which has the label.
        wait_for("the disk is listed at web-10", lambda: "web-10" in self.type("custos key list --kind disk"))

    def test_6f_who_opened_this_key(self):
        shown = self.type(f"custos key show {self.disk_key_id()}")
        self.assertRegex(shown, r"Made: .* by web-8\nLast opened: .* by web-10\n")
        self.assertEqual(re.findall(r"^ +(web-\d+) ", shown, re.M), ["web-10", "web-8"])

    def test_6g_a_lost_ciphertext(self):
        key = self.disk_key("web-8").stdout
        (self.folder / "data.ckek").unlink()
        self.assertNotEqual(self.disk_key("web-8").returncode, 0)
        self.type(f"custos key recover {self.disk_key_id()} --out FILE", FILE=self.folder / "data.ckek")
        self.assertEqual(self.disk_key("web-8").stdout, key)

    def undo_last_change(self):
        """Runs the command that `audit changes` prints."""
        undo = self.stack.custos_json("audit", "changes", "--since", "yesterday")[-1]["undo"]
        self.stack.custos(*shlex.split(undo)[1:], "--yes")

    def test_6h_a_revoked_key(self):
        self.type(f"custos key revoke {self.disk_key_id()} --reason stolen --yes")
        for host in ("web-8", "web-10"):
            refused = self.disk_key(host)
            self.assertEqual(refused.returncode, DENIED)
            self.assertIn("is revoked (stolen)", refused.stderr)
        self.assertIn("REVOKED: disk /dev/vdb", self.type("custos key list --revoked"))
        self.undo_last_change()
        self.assertEqual(self.disk_key("web-8").returncode, 0)

    def test_6i_a_mistake_is_undone(self):
        self.type("custos provider set disk --hosts db-1 --yes")
        wait_for("web-8 is shut out", lambda: self.disk_key("web-8").returncode == DENIED)
        self.undo_last_change()
        wait_for("web-8 gets its key again", lambda: self.disk_key("web-8").returncode == 0)

    def test_7_a_dead_node_and_a_dead_coordinator(self):
        s = self.stack
        follower = next(n for n in s.nodes if n != s.leader("n1"))
        s.stop(follower, 9)
        began = time.monotonic()
        self.assertIn(f"{follower} is AWAY", self.type("custos status", NEEDS_SOMEBODY))
        print(f"with a dead node the status took {time.monotonic() - began:.2f} s")
        s.start_node(follower)
        s.stop("coordinator", 9)
        self.assertEqual(self.key_of("web-3", "disk").returncode, 0)
        s.start_coordinator()
        is_well = ("status", "--ignore", "key-refused")  # A host has asked for a revoked key.
        wait_for("all is well again", lambda: s.custos(*is_well, check=False).returncode == 0)

    def test_8_a_colleague_who_may_look(self):
        s = self.stack
        self.type("custos admin add ann --read-only --out-dir FOLDER", FOLDER=self.folder)
        ann = {"CUSTOS_CERT": str(self.folder / "ann.crt"), "CUSTOS_KEY": str(self.folder / "ann.key")}
        s.custos("status", "--ignore", "key-refused", environment=ann)
        refused = s.custos("provider", "delete", "disk", "--yes", check=False, environment=ann)
        self.assertEqual(refused.returncode, DENIED, refused.stderr)
        self.assertIn("ann", self.type("custos admin list"))
        self.type("custos admin remove ann --yes")
        self.assertEqual(s.custos("status", check=False, environment=ann).returncode, DENIED)

    def test_9_who_changed_what(self):
        self.type("custos provider set disk --images web --yes")  # The restarted nodes may lack verdicts.
        self.assertRegex(self.type("custos audit changes --since yesterday"),
                         r"admin +provider disk +images: any -> web")

    def test_nothing_breaks_by_accident(self):
        said = self.type("custos provider delete disk", USAGE)
        self.assertIn("--yes", said)
        said = self.type("custos image delete web", USAGE)
        self.assertRegex(said, r"\b\d\d hosts \(.*\) would fail attestation")
        self.type("custos trust remove tpm-maker", USAGE)

    def test_it_can_be_watched(self):
        url = f"http://127.0.0.1:{self.stack.coordinator_ops}/metrics"
        with urllib.request.urlopen(url, timeout=10) as answer:
            self.assertIn(b"custos_members", answer.read())

    def test_typing_mistakes_are_answered_with_what_was_meant(self):
        for line, meant in (("custos hots list", "host"), ("custos host lsit", "list"),
                            ("custos host list --refusd", "--refused"),
                            ("custos provider shwo disk", "show"),
                            ("custos provider show dsik", "disk"),
                            ("custos host status web7", "web-7"),
                            ("custos image show wbe", "web"),
                            ("custos statsu", "status"), ("custos host quarantine web-1 onn", "on"),
                            ("custos audit changes --sinc today", "--since")):
            with self.subTest(line):
                done = self.stack.custos(*line.split()[1:], check=False)
                self.assertNotEqual(done.returncode, 0)
                self.assertRegex(done.stderr, rf"\b{re.escape(meant)}\b|{re.escape(meant)}")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
