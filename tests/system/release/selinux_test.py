#!/usr/bin/env python3
"""Compiles packaging/selinux/custos.cil into the base of Debian's SELinux policy, and examines the result.
No kernel enforces it here, and Red Hat's policy is not available: only the name of its domain is added."""

import bz2
import pathlib
import re
import subprocess
import tempfile
import unittest

import debian_packages

MODULE = pathlib.Path(__file__).resolve().parents[3] / "packaging/selinux/custos.cil"


class Policy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        # Installing these packages would set up SELinux on this machine.
        root = debian_packages.cached("selinux-policy-default", "policycoreutils")
        packed = (root / "usr/share/selinux/default/base.pp.bz2").read_bytes()
        (cls.folder / "base.pp").write_bytes(bz2.decompress(packed))
        base = cls.call(root / "usr/libexec/selinux/hll/pp", "base.pp")
        # The mapping of logins names users that other modules declare.
        (cls.folder / "base.cil").write_text(re.sub(r"(?m)^\(selinuxuser.*$", "", base))
        cls.without = cls.compile("without")

    @classmethod
    def call(cls, *command):
        done = subprocess.run(command, cwd=cls.folder, capture_output=True, text=True, timeout=300,
                              check=False)
        if done.returncode != 0:
            raise AssertionError(f"{command[0]}: exit {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout

    @classmethod
    def compile(cls, name, *modules):
        """Writes the binary policy `name`, which must respect the base's neverallow rules, and returns its
        statements."""
        cls.call("secilc", "--multiple-decls", "--mls=true", "-o", name, "-f", "contexts",
                 "base.cil", *modules)
        cls.call("checkpolicy", "--binary", "--mls", "--cil", "-o", "decompiled", name)
        return {line for file in ("decompiled", "contexts")
                for line in (cls.folder / file).read_text().splitlines()}

    def may_write(self, policy):
        return bool(self.call("sesearch", "--allow", "-s", "init_t", "-t", "initrc_runtime_t",
                              "-c", "sock_file", "-p", "write", policy))

    def test_adds_the_missing_rule_and_changes_nothing_else(self):
        self.assertEqual(self.compile("with", MODULE) ^ self.without,
                         {"(allow init_t initrc_runtime_t (sock_file (read write)))"})
        self.assertEqual([self.may_write("without"), self.may_write("with")], [False, True])

    def test_the_unit_may_hide_the_password_files_and_nothing_more(self):
        self.assertEqual(self.compile("unit", MODULE.with_name("custos-unit.cil")) ^ self.without,
                         {"(allow init_t shadow_t (file (getattr mounton)))"})

    def test_has_rules_for_a_policy_with_the_domain_of_red_hat(self):
        (self.folder / "domain.cil").write_text("(type unconfined_service_t)\n")
        added = self.compile("other", "domain.cil", MODULE) - self.without
        self.assertIn("(allow init_t unconfined_service_t (unix_stream_socket (connectto)))", added)
        self.assertIn("(allow init_t var_run_t (sock_file (read write)))", added)


if __name__ == "__main__":
    unittest.main()
