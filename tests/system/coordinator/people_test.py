#!/usr/bin/env python3
"""Invited colleagues: their roles, their passwords and second factors, and their tokens as they arrive."""

import base64
import hmac
import json
import os
import pathlib
import pty
import shutil
import struct
import subprocess
import tempfile
import time
import unittest

from stack import Stack, test_arguments

BINARIES = None
PASSWORD, DENIED = "a long enough password", 77


def code_of(secret, steps_ahead=0):
    mac = hmac.digest(base64.b32decode(secret), struct.pack(">Q", int(time.time()) // 30 + steps_ahead),
                      "sha1")
    return f"{(struct.unpack_from('>I', mac, mac[-1] % 16)[0] % 2**31) % 10**6:06}"


class People(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-people-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(s.close)
        s.add_host("web-1", "6.1.0-1")
        s.add_host("web-2", "6.1.0-2")
        s.start_cluster(("n1",))
        s.trust_and_image("web-1")
        for host in s.hosts:
            s.start_host(host)
            s.wait_state(host, "unconfigured")
        s.connect_hosts()

    def custos(self, person, *words, code=0, typed=""):
        done = subprocess.run([BINARIES / "custos", *words], input=typed, capture_output=True, text=True,
                              check=False, timeout=90, env={"XDG_CONFIG_HOME": self.folder / person})
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr if code else done.stdout

    def token(self, name, role="auditor"):
        return self.stack.custos("admin", "token", name, "--role", role).strip()

    def invite(self, name, role):
        self.custos(name, "login", self.token(name, role))

    def set_password(self, name, *options):
        return json.loads(self.custos(name, "--json", "password", "--password-file", "-", *options,
                                      typed=PASSWORD))

    def with_password(self, name, line="role list", code=0, suffix=""):
        return self.custos(name, "--user", name, "--user-password-file", "-", *line.split(), code=code,
                           typed=PASSWORD + suffix)

    def restart(self):
        self.stack.stop("coordinator")
        self.stack.start_coordinator()

    def test_an_operator_approves_and_quarantines_and_does_nothing_else(self):
        s = self.stack
        token = self.token("olga", "operator")
        self.restart()
        self.custos("olga", "login", token)
        self.restart()
        self.assertRegex(s.custos("admin", "list"), r"olga +operator +coordinator, nodes")
        self.invite("ann", "auditor")
        s.wait_state("web-2", "failed")
        self.assertIn("Ask an administrator",
                      self.custos("ann", "host", "approve", "web-2", "--yes", code=DENIED))
        self.custos("olga", "host", "approve", "web-2", "--like", "--yes")
        s.wait_state("web-2", "attested")
        self.custos("olga", "host", "quarantine", "web-2", "on")
        self.assertEqual(s.agent("web-2", "attest", check=False).returncode, 1)
        change = s.custos_json("undo")[0]["number"]
        for line in ("host quarantine web-2 off", f"undo {change}", "host forget web-2", "host remove web-2",
                     "host join-token", "admin token eve --role auditor",
                     f"cluster token --node {s.nodes['n1']['url']}"):
            with self.subTest(line):
                self.custos("olga", *line.split(), code=DENIED)

    def test_an_operator_is_refused_without_a_question(self):
        self.invite("otto", "operator")
        near, far = pty.openpty()
        self.addCleanup(os.close, near)
        self.addCleanup(os.close, far)
        for line in ("host remove web-1", "image updates web on"):
            with self.subTest(line):
                os.write(near, b"no\n")
                done = subprocess.run([BINARIES / "custos", *line.split()], stdin=far, capture_output=True,
                                      text=True, check=False, timeout=90,
                                      env={"XDG_CONFIG_HOME": self.folder / "otto"})
                self.assertEqual(done.returncode, DENIED, done.stderr)
                self.assertNotIn("Type yes", done.stderr)

    def test_a_password_has_the_role_of_its_login_and_ends_with_it(self):
        s = self.stack
        self.invite("bob", "auditor")
        self.set_password("bob")
        self.with_password("bob")
        self.with_password("bob", "host quarantine web-1 on", DENIED)
        self.assertIn("custos login", self.with_password("bob", "password --password-file -", DENIED, "\nx"))
        for words in ("remove", "bob"), ("roles", "bob", "--set", "administrator"):
            self.assertIn("custos admin remove bob", s.custos("user", *words, check=False).stderr)
        s.custos("admin", "remove", "bob", "--yes")
        self.custos("another-bob", "login", self.token("bob", "administrator"))
        self.with_password("bob", code=DENIED)

    def test_a_corrected_invitation_names_the_token_to_revoke(self):
        wrong = self.token("hal", "administrator")
        warning = self.stack.custos("admin", "token", "hal", "--role", "auditor", check=False).stderr
        self.assertIn("still makes hal an administrator", warning)
        self.stack.custos(*warning.split("`")[1].split()[1:], "--yes")
        self.custos("hal", "login", wrong, code=DENIED)

    def test_a_login_cannot_take_over_a_user_of_its_name(self):
        self.invite("root", "administrator")
        self.custos("root", "user", "add", "cleo", "--roles", "administrator", "--password-file", "-",
                    typed="another long password")
        invitation = ("admin", "token", "cleo", "--role", "auditor")
        self.assertIn("Somebody has the name cleo", self.custos("root", *invitation, code=64))
        self.custos("cleo", "login", self.custos("root", *invitation, "--yes").strip())
        self.assertIn("a separate user", self.custos("cleo", "password", "--password-file", "-", code=1,
                                                     typed=PASSWORD))
        self.assertIn("custos user list", self.stack.custos("admin", "list", check=False).stderr)
        removal = self.stack.custos("admin", "remove", "cleo", "--yes", check=False).stderr
        self.assertIn("custos user remove cleo", removal)
        self.assertNotIn("no access", removal)

    def test_a_site_requires_a_second_factor(self):
        s = self.stack
        self.invite("dan", "administrator")
        self.assertNotIn("secret", self.set_password("dan"))
        self.assertIn("lock you out", self.with_password("dan", "user require-second-factor on", 1))
        self.addCleanup(s.custos, "user", "require-second-factor", "off", "--yes")
        self.assertIn("dan has no second factor",
                      s.custos("user", "require-second-factor", "on", check=False).stderr)
        self.restart()
        self.assertIn("Run `custos password`", self.with_password("dan", code=DENIED))
        secret = self.set_password("dan")["secret"]
        self.assertNotIn("secret", self.set_password("dan"))
        self.with_password("dan", code=DENIED)
        used = code_of(secret, 1)
        self.with_password("dan", suffix=used)
        self.restart()
        self.with_password("dan", suffix=used, code=DENIED)
        replaced = s.custos_json("user", "second-factor", "dan", "--yes")["secret"]
        self.with_password("dan", suffix=code_of(replaced))
        self.assertNotRegex(s.custos("audit", "export") + s.log_of("coordinator") + s.custos("user", "list"),
                            f"{secret}|{replaced}")
        self.with_password("dan", code=DENIED)
        s.custos("user", "require-second-factor", "off", "--yes")
        s.custos("user", "second-factor", "dan", "--remove", "--yes")
        self.with_password("dan")

    def test_a_lost_second_factor_is_replaced_on_the_stopped_coordinator(self):
        s, file = self.stack, self.folder / "password"
        file.write_text(PASSWORD)
        file.chmod(0o600)
        self.invite("erik", "auditor")
        lost = self.set_password("erik", "--second-factor")["secret"]
        s.stop("coordinator")
        secret = subprocess.check_output(
            [BINARIES / "custos-coordinator", "user", "set-password", "erik", "--yes",
             "--password-file", file,
             "--data-dir", self.folder / "coordinator/data"], text=True).split("app: ")[1].split()[0]
        s.start_coordinator()
        self.with_password("erik", suffix=code_of(lost), code=DENIED)
        self.with_password("erik", suffix=code_of(secret))

    def test_tokens_arrive_in_any_form_and_one_person_has_several_sites(self):
        file = self.folder / "login.token"
        file.write_text(f"custos_login_{self.token('fay')}\r\n", encoding="utf-16")
        self.custos("fay", "login", file)
        token = self.token("fay-lab")
        self.assertNotIn(token[-20:-4], self.custos("fay", "login", f"{token[:-4]}.", code=65))
        self.custos("fay", "--site", "lab", "login", "-", typed=f"\n> “{token[:50]}\n> {token[50:]}”.\n")
        sites = json.loads(self.custos("fay", "--json", "login", "--list"))
        self.assertEqual([one["site"] for one in sites], ["", "lab"])
        self.assertIn("login --list", self.custos("fay", "--site", "lap", "status", code=64))
        self.stack.custos("admin", "remove", "fay", "--yes")
        self.custos("fay", "role", "privileges", code=DENIED)
        self.assertIn("start quarantines", self.custos("fay", "role", "privileges", "--site", "lab"))


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
