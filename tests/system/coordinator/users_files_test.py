#!/usr/bin/env python3
"""Tests files as people write them: outputs that are links, empty lists, leading zeros, pasted certificates
and mistakes in TOML. Run by ctest; --binaries says where the programs are."""

import grp
import json
import os
import pathlib
import ssl
import stat
import tempfile
import textwrap
import unittest
from unittest import mock

from administrator import make_native_provider
from coordinator.apply_test import BOOT_LOG, make_certificate
from stack import Stack, test_arguments

BINARIES = None


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-files-")))
        cls.stack = s = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(s.close)
        s.start_cluster(("n1",))
        s.custos("host-group", "create", "hr", "--hosts", "hr-*")
        make_native_provider(s, "pay", "--host-groups", "hr")
        image = cls.folder / "web.json"
        s.custos("image", "export", "--name", "web", "--image-version", "1", "--event-log", BOOT_LOG,
                 "--out", image)
        s.custos("image", "import", image)
        cls.pems = []
        for name in ("first", "second"):
            make_certificate(cls.folder, name, True)
            cls.pems.append((cls.folder / f"{name}.pem").read_text())

    def link(self, name, target):
        (self.folder / name).symlink_to(target)
        return self.folder / name

    def apply(self, sections, *options):
        file = self.folder / "trust.yaml"
        file.write_bytes(f"custos: 1\ntrust_authority_clusters:\n  demo:\n    {sections}\n".encode())
        return self.stack.custos("apply", "-f", file, *options, check=False)

    def apply_access(self, access, *options, name="pay"):
        return self.apply(f"key_providers:\n      {name}:\n        type: native\n        access: {access}",
                          *options)

    def assert_refused(self, done, cause):
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(cause, done.stderr)

    def test_export_goes_through_a_link_and_can_be_applied_by_both_names(self):
        (self.folder / "repository").mkdir()
        real = self.folder / "repository/real.yaml"
        real.write_text("old\n")
        link = self.link("link.yaml", real)
        self.stack.custos("export", "-o", link)
        self.assertTrue(link.is_symlink())
        for name in (link, real):
            self.stack.custos("apply", "-f", name, "--dry-run")

    def test_a_link_to_standard_output_gets_the_content_and_nothing_else(self):
        link = self.link("stdout", "/proc/self/fd/1")
        self.assertEqual(self.stack.custos("export", "-o", link), self.stack.custos("export"))
        self.assertTrue(link.is_symlink())
        self.assertFalse((self.folder / "stdout.images").exists())

    def test_secrets_keep_their_mode_through_a_link(self):
        s = self.stack
        phrase = self.folder / "phrase"
        phrase.write_text("correct horse battery staple\n")
        for name, command in {
                "token": ("cluster", "token", "--node", s.nodes["n1"]["url"]),
                "backup": ("backup", "create", "--from-coordinator", "--passphrase-file", phrase)}.items():
            link = self.link(f"{name}.link", f"{name}.real")
            s.custos(*command, "--out", link)
            self.assertTrue(link.is_symlink())
            self.assertEqual(stat.S_IMODE(link.stat().st_mode), 0o600)

    def test_an_empty_list_does_not_open_a_provider(self):
        before = self.stack.custos("export")
        for access in ("", "\n          host_groups: # hr", "{host_groups: []}"):
            self.assert_refused(self.apply_access(access), "admit any host")
        self.assert_refused(self.apply_access("{host_groups: hr, claims: {ima: }}"), "would admit any value")
        self.assertIn("keeps access.host_groups", self.apply_access("{}", "--dry-run").stderr)
        self.assertIn("admit any host", self.apply_access("{}", "--dry-run", "--prune", "--yes").stderr)
        self.assertEqual(self.stack.custos("export"), before)

    def test_an_empty_list_opens_a_provider_with_consent(self):
        self.assertEqual(self.apply_access("{hosts: [web-1]}", name="lab").returncode, 0)
        self.assert_refused(self.apply_access("{hosts: []}", name="lab"), "add --yes")
        done = self.apply_access("{hosts: []}", "--yes", name="lab")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("admit any host", done.stderr)

    def test_scripts_can_consent_through_the_environment(self):
        self.assertEqual(self.apply_access("{hosts: [web-1]}", name="old").returncode, 0)
        with mock.patch.dict(os.environ, CUSTOS_YES="1"):
            done = self.apply_access("{hosts: []}", name="old")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("admit any host", done.stderr)

    def test_a_dry_run_shows_a_new_provider_with_single_values_as_lists(self):
        done = self.apply_access("{images: web, claims: {secure_boot: true, ima: [false]}}", "--dry-run",
                                 name="new")
        self.assertEqual(done.returncode, 2, done.stderr)
        for member in ('images: ["web"]', 'secure_boot: ["true"]', 'ima: ["false"]'):
            self.assertIn(member, done.stderr)

    def test_leading_zeros_are_decimal(self):
        s = self.stack
        s.custos("trust", "settings", "--token-life-s", "03600")
        self.assertIn("token_life_s: 3600\n", s.custos("export"))
        self.assertEqual(self.apply("settings: {token_life_s: 01200}").returncode, 0)
        self.assertIn("token_life_s: 1200\n", s.custos("export"))

    def test_yaml_mistakes_are_named(self):
        self.assert_refused(self.apply("settings:\n\ttoken_life_s: 600"), "line 5 is indented with a tab")
        self.assert_refused(self.apply("settings:\n      token_life_s:\u00a0600"), "no-break space")
        self.assert_refused(self.apply("settings: {}\n```"), "Markdown")
        self.assertEqual(self.apply("host_groups:\r      hr:\r        hosts: [hr-*]").returncode, 0)

    def test_json_mistakes_are_named(self):
        file = self.folder / "wrong.json"
        for text, cause in {'{"name": "a",\n}': "remove the comma", '{// a\n}': "remove the comment"}.items():
            file.write_text(text)
            self.assert_refused(self.stack.custos("image", "import", file, check=False), cause)

    def test_every_certificate_of_a_bundle_is_trusted(self):
        first, second = self.pems[0], self.pems[1]
        file = self.folder / "bundle"
        for name, rest in {"indented": textwrap.indent(second, "    ").encode(),
                           "der": ssl.PEM_cert_to_DER_cert(second)}.items():
            file.write_bytes(first.encode() + rest)
            self.stack.custos("trust", "add-ca", name, "--file", file)
            self.assertIn(second.splitlines()[2], self.stack.custos("export"))
            done = self.apply(f"tpm_cas: {{{name}: {{certificates: [{{file: bundle}}]}}}}", "--dry-run")
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.stack.custos("trust", "remove", name, "--yes")

    def test_a_damaged_certificate_is_refused_or_reported(self):
        s = self.stack
        file = self.folder / "damaged.pem"
        file.write_text((s.admin / "trusted.pem").read_text() + "  " + self.pems[0][:100])
        done = s.custos("trust", "add-ca", "bad", "--file", file, check=False)
        self.assert_refused(done, "no matching END")
        done = s.custos("--ca", file, "provider", "list", check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("certificate.skipped", done.stderr)


class Toml(unittest.TestCase):
    def configure(self, text):
        """Returns what custos-host makes of a configuration file."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-toml-")))
        (folder / "host.toml").write_text(text + "\n", encoding="utf-8")
        s = Stack(folder, BINARIES)
        self.addCleanup(s.close)
        return s.run(s.binaries / "custos-host", "--config", folder / "host.toml", "--print-config",
                     check=False, env={"HOME": "/home/ann"})

    def assert_read(self, text, line, warning=None):
        done = self.configure(text)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(line, done.stdout.splitlines())
        if warning:
            self.assertIn(warning, done.stderr)
        else:
            self.assertEqual(done.stderr, "")

    def test_numbers_are_decimal(self):
        self.assert_read("drain-seconds = 0100", "drain-seconds=100", "line 1: 0100 means 100")
        self.assert_read("drain-seconds = 09", "drain-seconds=9")
        self.assert_read("secure-heap-bytes = 65_536", "secure-heap-bytes=65536")
        self.assert_read("name = 007", "name=007")

    def test_a_number_that_is_valid_only_as_octal_keeps_its_value(self):
        self.assert_read("drain-seconds = 0700", "drain-seconds=448", "700 is not allowed")
        self.assert_read("secure-heap-bytes = 0200000", "secure-heap-bytes=65536", "still means 65536")

    def test_wrong_quotes_get_a_warning(self):
        self.assert_read('\nname = "a', "name='\"a'", "line 2: a quote is missing")
        self.assert_read("name = \u201cab\u201d", 'name="\u201cab\u201d"', "typographic quotes")
        self.assert_read('name = "\u201cab\u201d"', 'name="\u201cab\u201d"')

    def test_groups_have_names_and_paths_a_home(self):
        group = grp.getgrgid(os.getgid())
        self.assert_read(f"allowed-gids = [{json.dumps(group.gr_name)}, 77]",
                         f"allowed-gids=[{group.gr_gid}, 77]")
        self.assertIn("has no user nobody-here", self.configure('allowed-uids = ["nobody-here"]').stderr)
        self.assert_read('management-ca = "~/ca.crt"', 'management-ca="/home/ann/ca.crt"')


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
