#!/usr/bin/env python3
"""Text that hosts, image files and unknown callers choose stays text: on terminals, in CSV and in suggested
commands. Run by ctest; --binaries is the folder of the programs."""

import csv
import io
import json
import os
import pathlib
import pty
import re
import shutil
import subprocess
import tempfile
import unittest

from administrator import make_native_provider, trust_tpm_maker
from foreign_host import curl
from stack import Stack, test_arguments, wait_for

BINARIES = pathlib.Path()
ODD = "a\x1b[2J\x07\x7f\x9b\u202e\nb"
SHOWN = r"a\x1b[2J\x07\x7f\u009b\u202e\x0ab"
CONTROLS = re.compile("[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]")
VERSIONS = {"web-1": "1 '\\;>ran $(>ran)", "web-2": f"2';>ran {ODD}"}


class UntrustedText(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-text-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        s = cls.stack = Stack(folder, BINARIES)
        cls.addClassCleanup(s.close)
        s.start_cluster(("n1",))
        for number, host in enumerate((*VERSIONS, "web-3")):
            s.add_host(host, f"6.1.0-{number}")
        trust_tpm_maker(s)
        for host, version in VERSIONS.items():
            s.custos("image", "export", "--event-log", s.hosts[host]["log"], "--name", host,
                     "--image-version", version, "--out", folder / f"{host}.json")
            s.custos("image", "import", folder / f"{host}.json")
        s.hosts["web-3"]["log"] = folder / ODD
        (folder / ODD).mkdir()  # The agent cannot read a folder as its log, and reports the name.
        for host in s.hosts:
            s.start_host(host)
        s.connect_hosts()
        for host in VERSIONS:
            s.wait_state(host, "attested")
        s.wait_state("web-3", "failed")

    def printed(self, *arguments):
        """Returns both output streams of `custos`, with their line ends unchanged."""
        return subprocess.run([BINARIES / "custos", *arguments], env=self.stack.administrator_environment(),
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                              timeout=90).stdout.decode()

    def on_terminal(self, *arguments):
        """Returns what `custos` writes to a terminal as its standard output."""
        ours, theirs = pty.openpty()
        shown = b""
        with open(ours, "rb", buffering=0) as terminal, subprocess.Popen(
                [BINARIES / "custos", *arguments], stdout=theirs, stderr=subprocess.DEVNULL,
                env=self.stack.administrator_environment()):
            os.close(theirs)
            with self.assertRaisesRegex(OSError, "Input/output"):  # Linux reports a closed terminal as EIO.
                while piece := terminal.read(65536):
                    shown += piece
        return shown.decode().replace("\r\n", "\n")

    def test_a_host_cannot_control_the_terminal(self):
        for command in ("host list", "host status web-3", "image list"):
            with self.subTest(command):
                shown = self.printed(*command.split())
                self.assertIn(SHOWN.removesuffix(r"\x0ab"), shown)
                self.assertNotRegex(shown, CONTROLS)
        self.assertEqual([line.split()[0] for line in sorted(self.printed("host", "list").splitlines())],
                         ["HOST", "web-1", "web-2", "web-3"])
        self.assertNotRegex(self.stack.log_of("web-3"), CONTROLS)

    def test_errors_are_escaped(self):
        s = self.stack
        for done in (s.custos("eventlog", "replay", s.folder / ODD, check=False),
                     s.agent("web-1", "get-key", "--ciphertext", s.folder / ODD, check=False)):
            self.assertIn(SHOWN, done.stderr)
        self.assertIn(SHOWN.replace(r"\x0a", "\n"), self.printed("host", "list", ODD))

    def test_json_and_yaml_are_safe_and_keep_their_values(self):
        s = self.stack
        for shown in (self.printed("--json", "image", "list"),
                      s.agent("web-3", "status", check=False).stdout):
            self.assertNotRegex(shown, CONTROLS)
            self.assertIn(json.dumps(ODD)[1:-1], json.dumps(json.loads(shown)))
        shown = self.printed("export")
        self.assertNotRegex(shown, CONTROLS)
        self.assertIn(r"\u202e", shown)
        saved = s.folder / "shown.yaml"
        saved.write_text(shown)
        self.assertIn("has what the file wants", self.printed("apply", "-f", saved, "--dry-run"))

    def test_an_unknown_caller_stays_text_in_the_audit_log(self):
        s = self.stack
        node = ("--node", s.nodes["n1"]["url"])
        refused = curl(node[1] + "/attestation/v1/attestation-keys", "--cacert", s.admin / "ca.crt",
                       method="POST", body=json.dumps({"host": ODD, "ek_public": "AA", "ak_public": "AA"}))
        self.assertEqual(refused.status, 400, refused.body)
        wait_for("the refusal is recorded", lambda: SHOWN in self.printed("audit", "tail", *node))

        table = self.printed("--json", "audit", "export", "--format", "csv", *node)
        self.assertNotRegex(table.replace("\r\n", ""), CONTROLS)
        rows = list(csv.reader(io.StringIO(table, newline="")))
        self.assertEqual(len(rows), table.count("\r\n"))
        self.assertTrue(any(SHOWN in cell for row in rows for cell in row))

        on_terminal = self.on_terminal("audit", "export", *node)
        self.assertNotRegex(on_terminal, CONTROLS)
        exported = s.custos("audit", "export", *node)
        self.assertEqual([json.loads(line) for line in on_terminal.splitlines()],
                         [json.loads(line) for line in exported.splitlines()[:on_terminal.count("\n")]])
        self.assertIn("\u202e", exported)
        self.assertIn(exported, (s.nodes["n1"]["dir"] / "audit/audit.jsonl").read_text())

    def test_a_suggested_command_does_only_what_it_shows(self):
        s = self.stack
        make_native_provider(s, "disk", "--claim", "image_version=0")
        environment = {**s.administrator_environment(), "PATH": str(BINARIES)}
        for host, shell in (("web-1", "/bin/sh"), ("web-2", "/bin/bash")):
            command = s.custos("provider", "why", "disk", host).split("To allow it: ")[1]
            self.assertNotRegex(command, CONTROLS)
            subprocess.check_output([shell, "-c", command.rstrip() + " --yes"], cwd=s.folder,
                                    env=environment)
            self.assertFalse((s.folder / "ran").exists(), command)
            self.assertTrue(s.custos_json("provider", "why", "disk", host)["gets_keys"], command)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
