#!/usr/bin/env python3
"""A play repeats `join`, `get-key`, `put-key` and `software`. The test has its own /etc and /usr. Run by
ctest; --binaries is the folder of the programs."""

import os
import pathlib
import tempfile
import unittest

import root_disk_test
from root_disk_test import HOST, KERNEL, USAGE, Site
from sandbox import enter_sandbox
from stack import test_arguments

EXISTS = 73


class Repetitions(Site):
    def agent(self, *arguments, host=HOST, **environment):
        return self.stack.run(*self.stack.agent_command(host, *arguments), check=False, env=environment)

    def test_a_join_is_repeated_after_its_token_has_ended(self):
        s = self.stack
        s.add_host("web-2", KERNEL)
        s.start_host("web-2", managed=False)
        used, unused = (s.custos("host", "join-token", "--uses", 2).strip() for _ in range(2))
        self.good(self.agent("join", used, "--wait-seconds", 60, host="web-2"))
        for token in s.custos_json("join-token", "list"):
            s.custos("join-token", "revoke", token["id"], "--yes")
        self.good(self.agent("join", used, host="web-2"))
        self.assertIn("used up, has expired or was revoked", self.agent("join", unused, host="web-2").stderr)

    def test_put_key_accepts_only_the_same_key_again(self):
        file, key = self.folder / "own.ckek", self.folder / "own.key"
        put = ("put-key", "--provider", "root", "--ciphertext", file, "--in", key)
        key.write_bytes(os.urandom(32))
        self.good(self.agent(*put))
        ciphertext = file.read_bytes()
        self.good(self.agent(*put))
        self.refused(self.agent(*put, "--owner", "shared"), EXISTS, "another owner")
        self.refused(self.agent(*put, "--context", "other"), EXISTS, "not overwritten")
        key.write_bytes(os.urandom(32))
        self.refused(self.agent(*put), EXISTS, "not overwritten")
        self.assertEqual(file.read_bytes(), ciphertext)

    def test_get_key_gives_no_key_that_differs_from_its_options(self):
        get = ("get-key", "--provider", "root", "--ciphertext", self.folder / "a.ckek", "--create",
               "--format", "hex")
        made, again = (self.good(self.agent(*get, "--bytes", 64, "--owner", "host")) for _ in range(2))
        self.assertEqual({again.stdout, self.good(self.agent(*get)).stdout}, {made.stdout})
        for options in (("--bytes", 32), ("--owner", "shared"), ("--private",)):
            done = self.agent(*get, *options)
            self.refused(done, EXISTS, options[0])
            self.assertEqual(done.stdout, "")

    def test_get_key_overwrites_another_key_on_a_disk_only_with_consent(self):
        disk = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir="/var/tmp")))
        if self.stack.run("stat", "--file-system", "--format=%T", disk).stdout.strip() == "tmpfs":
            self.skipTest("/var/tmp is in memory")

        def get(name, *options):
            return self.agent("get-key", "--provider", "root", "--ciphertext", self.folder / name, "--create",
                              "--out", disk / "key", *options)
        self.good(get("first"))
        first = (disk / "key").read_bytes()
        self.good(get("first"))
        self.refused(get("second"), USAGE, "--yes")
        self.assertEqual(((disk / "key").read_bytes(), (self.folder / "second").exists()), (first, False))
        self.good(get("second", "--yes"))
        self.refused(get("first"), USAGE, "--yes")

    def test_software_rebuilds_the_initramfs_only_after_a_change(self):
        apt, builds = self.folder / "apt", self.folder / "builds"
        for folder in ("parts", "lists", "bin"):
            (apt / folder).mkdir(parents=True)
        for file in (apt / "status", builds):
            file.touch()
        (apt / "conf").write_text(f'Dir::State "{apt}"; Dir::State::status "{apt}/status";'
                                  f'Dir::Etc::parts "{apt}/parts";\n')
        for program in ("update-initramfs", "dracut"):
            (apt / "bin" / program).write_text(f'#!/bin/sh\n[ -z "$FAILS" ] && echo >>{builds}\n')
            (apt / "bin" / program).chmod(0o755)
        self.stack.run("install", "-D", "/bin/true", "/usr/libexec/custos-software/policy-1")
        self.stack.run("install", "-D", "/bin/true", "/etc/kernel/postinst.d/zzz-custos-host")

        def software(*words, fails=""):
            """Returns the exit code, whether measuring is on, and the number of rebuilds so far."""
            done = self.agent("software", *words, APT_CONFIG=str(apt / "conf"), FAILS=fails,
                              PATH=f"{apt}/bin:/usr/bin")
            return done.returncode, any((apt / "parts").iterdir()), len(builds.read_text())
        self.assertEqual(software("off"), (0, False, 0))
        self.assertNotEqual(software("on", fails="yes")[0], 0)
        self.assertEqual([software("on"), software("on")], [(0, True, 1)] * 2)
        self.assertEqual(software("off"), (USAGE, True, 1))
        self.assertEqual([software("off", "--yes"), software("off")], [(0, False, 2)] * 2)


if __name__ == "__main__":
    enter_sandbox()
    root_disk_test.BINARIES = test_arguments().binaries
    unittest.main()
