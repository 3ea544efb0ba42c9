#!/usr/bin/env python3
"""What `custos` and `custos-host` show on a terminal, and the ways out of common mistakes. Run by ctest;
--binaries says where the programs are."""

import json
import os
import pathlib
import pty
import re
import shutil
import subprocess
import tempfile
import unittest

from administrator import backup_key, make_native_provider
from stack import Stack, test_arguments, wait_for

BINARIES = None
REFUSED, USAGE = 1, 64
# JSON, Unix times, names with underscores, empty fields and the names of boot events.
RAW = re.compile(r'\{"|\b\d{10}\b(?<!\S{11})(?!\S)|^ *\w+_\w+:|EV_EFI|^( *)\S.*:\n(?!\1 )', re.MULTILINE)


class Terminal(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-terminal-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(s.close)
        for name in ("web-1", "web-2", "web-3"):
            s.add_host(name, "6.1.0-1")
        s.start_cluster()
        s.trust_and_image("web-1")
        for name in s.hosts:
            s.start_host(name)
        s.connect_hosts()
        for name in s.hosts:
            s.wait_state(name, "attested")
        cls.backup = make_native_provider(s, "disk")

    def shown(self, command, code=0):
        """Runs a command with a terminal as its output, and returns what appears there."""
        ours, theirs = pty.openpty()
        env = {**os.environ, **self.stack.administrator_environment(), "NO_COLOR": "1"}
        text = b""
        with open(ours, "rb", buffering=0) as terminal, subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=theirs, stderr=theirs, env=env) as process:
            os.close(theirs)
            with self.assertRaisesRegex(OSError, "Input/output"):  # Linux reports a closed terminal as EIO.
                while piece := terminal.read(65536):
                    text += piece
        self.assertEqual(process.returncode, code, text)
        return text.decode().replace("\r\n", "\n")

    def custos(self, line, code=0):
        return self.shown([BINARIES / "custos", *line.split()], code)

    def agent(self, host, line, code=0):
        return self.shown(self.stack.agent_command(host, *line.split()), code)

    def reboot(self, kernel, *hosts):
        for name in hosts:
            self.stack.stop(name)
            self.stack.boot(name, kernel)
            self.stack.start_host(name)
            self.stack.wait_state(name, "failed")

    def test_1_answers_have_nothing_raw(self):
        for line in ("host status web-1", "host verdicts", "host verdict web-1", "provider show disk",
                     "provider status disk", "services list", "cluster status", "cluster status --node n2",
                     "trust list", "image list", "task list", "events", "admin list", "inventory list"):
            with self.subTest(line):
                self.assertNotRegex(self.custos(line), RAW)
        self.assertRegex(self.agent("web-1", "status"), r"^web-1 is attested \(web 12.8\)\.\n")
        self.assertEqual(len(self.custos("host verdicts").splitlines()), 4)
        self.assertIn("hosts: any attested host\n", self.custos("provider show disk"))

    def test_2_scripts_get_every_member(self):
        s = self.stack
        self.assertRegex(s.custos("host", "status", "web-1"), r"(?s)\nmessage:\n.*  reset_count: \d+\n")
        self.assertRegex(s.custos("host", "status", "web-1"), RAW)
        self.assertIn("reset_count", json.loads(self.custos("--json host status web-1"))["status"]["boot"])
        self.assertEqual(s.status_of("web-1")["state"], "attested")
        self.assertIn("\nSubcommands:\n", s.custos("--help"))

    def test_3_help_has_groups(self):
        text = self.custos("--help-all")
        self.assertRegex(text, r"(?s)\nGet started:\n  init .*\nKeys:\n.*\nOptions:\n")
        self.assertRegex(text, r"\nOther commands:\n  completion .*\n( {6}.*\n)*\nOptions:")
        self.assertRegex(text, r"\nCommands in groups:\n(.*\n)*  server +list, token, remove, set-aside\n")
        self.assertRegex(self.shown([BINARIES / "custos-host", "--help-all"]),
                         r"\nOther commands:\n  completion .*\n( {6}.*\n)*\nOptions:")
        self.assertNotIn("UINT", self.custos("host join-token --help"))

    def test_3_the_short_help_has_few_commands_and_all_exist(self):
        for program, count in ("custos", 26), ("custos-host", 10):
            text = self.shown([BINARIES / program, "--help"])
            commands = re.findall(r"^  (\w[\w -]*?)  ", text, re.MULTILINE)
            self.assertEqual(len(commands), count)
            self.assertTrue(self.stack.run(BINARIES / program, "--help").stdout.startswith(text))
            for command in commands:
                own = self.stack.run(BINARIES / program, *command.split(), "--help").stdout
                self.assertIn(f"Usage: {program} {command} [", own)
                self.assertNotRegex(own, "trusted cluster|principal|standby")

    def test_3_tokens_show_their_kind(self):
        for command, kind in (("cluster token", "server"), ("host join-token", "host"),
                              ("admin token ann --role operator", "login")):
            self.assertIn(f"custos_{kind}_AQA", self.custos(command))
            self.assertRegex(self.stack.custos(*command.split()), "^AQA")

    def test_3_the_list_of_people_has_invitations_and_every_key(self):
        self.custos("admin token ivy --role operator")
        text = self.custos("admin list")
        self.assertRegex(text, r"\nivy +operator .*invited, and has not logged in yet\n")
        self.assertRegex(text, r"\nadmin +administrator")
        self.assertRegex(text, r"\ncoordinator +administrator +[0-9a-f]{12} ")
        self.assertNotIn("nodes", text)
        self.assertNotIn("ivy", self.stack.custos("admin", "list"))

    def test_4_mistakes_name_the_way_out(self):
        node = self.stack.nodes["n1"]["url"]
        for line, code, words in (
                ("rollback", USAGE, "`custos audit changes`"),
                ("host join-token list", USAGE, "did you mean `custos join-token list`?"),
                ("host join-token --life-seconds 30d", USAGE, "expected 1 minute to 7 days"),
                ("host verdict web1", REFUSED, "custos: there is no host web1: did you mean web-1?\n"),
                ("provider set root --claim phase=initramfs", REFUSED, "`custos provider create root"),
                ("cluster status --node n9", 65, "one of the nodes n1, n2, n3"),
                (f"--coordinator {node} host list", USAGE, "is a node, not a coordinator")):
            with self.subTest(line):
                self.assertIn(words, self.custos(line, code))

    def test_5_options_take_what_people_type(self):
        s = self.stack
        self.assertIn("token life: 2 hours\n", self.custos("trust settings --token-life-seconds 2h") +
                      self.custos("trust settings"))
        password = self.folder / "password"
        password.write_text("a password of many words\n")
        self.custos(f"user add ann --read-only --password-file {password}")
        self.custos(f"user add bob --roles auditor --password-file {password}")
        self.assertEqual([user["roles"] for user in s.custos_json("user", "list")], [["Auditor"]] * 2)

    def test_6_a_new_kernel(self):
        s = self.stack
        self.reboot("6.1.0-2", "web-2", "web-3")
        for text in (self.agent("web-2", "status", REFUSED), self.custos("provider why disk web-2"),
                     self.custos("host status web-2")):
            self.assertIn("kernel 6.1.0-1 -> 6.1.0-2, a different initrd", text)
            self.assertNotRegex(text, RAW)
        self.assertIn("web-2, web-3", self.custos("host approve --all", USAGE))
        self.assertEqual(self.custos("host approve --all --yes").count("Approved"), 2)
        self.assertRegex(self.custos("host attest --all"), r"\nweb-3 +attested .* 12.8 \+ own boot +6.1.0-2")
        self.reboot("6.1.0-3", "web-2", "web-3")
        self.assertEqual(self.custos("host approve web-2 web-3 --yes").count("Approved"), 2)

        image = self.folder / "next.json"
        export = f"image export --name web --image-version 12.9 --out {image} --host web-2"
        log = s.hosts["web-2"]["log"]
        honest = log.read_bytes()
        log.write_bytes(s.hosts["web-1"]["log"].read_bytes())
        self.assertIn("cannot confirm the boot log of web-2", self.custos(export, REFUSED))
        self.assertFalse(image.exists())
        log.write_bytes(honest)
        self.custos(export)
        self.custos(f"image import {image}")
        self.custos("cluster remediate")
        self.custos("host approve web-2 --withdraw --yes")
        wait_for("the new version shows",
                 lambda: re.search(r"\nweb-2 +attested .* web 12.9 +6", self.custos("host attest web-2")))

    def test_6_various_messages_name_the_next_step(self):
        self.assertIn("`custos key recover`", self.agent(
            "web-1", f"get-key --force --ciphertext {self.folder}/lost.ckek", 66))
        create = f"get-key --ciphertext {self.folder}/lost.ckek --create --force --format hex --provider"
        self.assertIn("`custos provider why dsik HOST`", self.agent("web-1", f"{create} dsik", 77))
        self.assertIn("this is a new key", self.agent("web-1", f"{create} disk"))
        self.assertIn("key forget ID --host web-1", self.custos("host give-keys web-1 web-2"))
        self.assertRegex(self.custos("audit verify --site"), "n2 +verified +the original")
        self.assertIn("set `rewrap` in", self.agent("web-1", "rewrap"))

    def test_7_a_deleted_provider_comes_back(self):
        s = self.stack
        key = ("get-key", "--ciphertext", self.folder / "data.ckek", "--format", "hex")
        made = s.agent("web-1", *key, "--create", "--provider", "disk").stdout
        for value, code in (("0", USAGE), ("1", 0)):
            done = s.custos("--json", "provider", "delete", "disk", check=False,
                            environment={"CUSTOS_YES": value})
            self.assertEqual(done.returncode, code, done.stderr)
        backup = f"{self.backup} --recipient-key {backup_key(self.stack)}"
        self.assertIn("key-providers/disk\n", self.custos(f"backup show {backup}"))
        self.custos(f"backup restore-object {backup} providers/disk")
        wait_for("the key opens again", lambda: s.agent("web-1", *key, check=False).stdout == made)

    def test_8_a_host_joins_with_a_file(self):
        s = self.stack
        s.add_host("web-4", "6.1.0-1")
        s.start_host("web-4", managed=False)
        s.wait_state("web-4", "unconfigured")
        self.assertIn("custos-host join", self.agent("web-4", "status", REFUSED))
        token = self.folder / "token"
        self.custos(f"cluster token --out {token}")
        self.assertIn("it is for servers", self.agent("web-4", f"join {token}", 77))
        self.assertIn("it is for servers",
                      self.shown(["env", "-C", self.folder, *s.agent_command("web-4", "join", "token")], 77))
        token = self.folder / "fleet.token"
        self.custos(f"host join-token --life-seconds 1h --out {token}")
        self.assertIn("web-4 is attested (web 12.8).", self.agent("web-4", f"join --token-file {token}"))

    def test_9_a_node_is_replaced(self):
        s = self.stack
        s.stop("n1")
        wait_for("another node leads and misses n1",
                 lambda: re.search(r"(?s)2 of 3 nodes up, and n[23] leads.*`custos cluster remove n1`",
                                   self.custos("cluster status")))
        self.assertRegex(self.custos("cluster remove n1 --yes"),
                         "fewer than three nodes.*\nn1 is no longer a node")
        wait_for("n1 is gone", lambda: "2 of 2 nodes" in s.custos("status", check=False).stdout)
        token = self.folder / "n4.token"
        self.custos(f"cluster token --node n2 --out {token}")
        s.run(BINARIES / "custos", "cluster", "join", "--token-file", token, "--node-name", "n4",
              "--data-dir", self.folder / "n4", "--addresses", "127.0.0.1", "--node-key", "file",
              env={"XDG_CONFIG_HOME": str(self.folder / "no-login")})


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
