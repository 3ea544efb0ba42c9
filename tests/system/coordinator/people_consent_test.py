#!/usr/bin/env python3
"""Changes of people and tokens need consent where they end a secret or lift a restriction, leave nothing
behind when they are refused, and change nothing when they are repeated (docs/authority/people.md)."""

import json
import shutil
import time

from released import FAKETIME_SETTINGS, preloaded
from small_site import SmallSite, code_of, main
from stack import Stack, wait_for

USAGE, UNAVAILABLE, SECRET = 64, 69, "A" * 32
API = "/api/custos/v1"


class PeopleConsent(SmallSite):
    def run_line(self, line, code=0):
        done = self.stack.custos(*line.split(), check=False)
        self.assertEqual(done.returncode, code, f"{line}: {done.stderr}")
        return done

    def changes(self):
        return self.stack.custos_json("audit", "changes", "--all")

    def password(self, text):
        (file := self.folder / text).write_text(f"{text} is long enough")
        file.chmod(0o600)
        return f"--password-file {file}"

    def accept(self, token):
        status, answer = self.call(self.coordinator, f"POST {API}/invitations", {
            "token": token.strip(), "password": "twelve bytes and more", "secret": SECRET,
            "code": code_of(SECRET, int(time.time()) // 30)})
        self.assertEqual(status, 201, answer)
        return {"vmware-api-session-id": json.loads(answer)}

    def is_logged_in(self, session):
        return self.call(self.coordinator, f"GET {API}/caller", headers=session)[0] == 200

    def test_a_new_name_needs_a_role_and_a_refusal_leaves_no_token(self):
        for line in "admin token ann", f"admin add ann --out-dir {self.folder}":
            self.assertIn("--role", self.run_line(line, USAGE).stderr)
        self.run_line("inventory add-cluster web --type trusted")
        for path, body, field in (
                ("login-tokens", {"name": "ann", "url": "https://n1.example.org"}, "role"),
                ("login-tokens", {"name": "ann", "role": "auditor", "url": "n1.example.org"}, "url"),
                ("clusters/web/join-tokens", {"url": "n1.example.org"}, "url")):
            status, answer = self.call(self.coordinator, f"POST {API}/{path}", body)
            self.assertEqual((status, field in answer), (400, True), answer)
        self.assertEqual(self.stack.custos_json("join-token", "list"), [])

    def test_an_invitation_takes_over_an_account_only_with_consent(self):
        first = self.accept(self.run_line("admin token ann --role operator").stdout)
        for line in "admin token ann --role operator", f"admin add ann --out-dir {self.folder}":
            self.assertIn("has an account already", self.run_line(line, USAGE).stderr)
        status, answer = self.call(self.coordinator, f"POST {API}/login-tokens",
                                   {"name": "ann", "role": "operator", "url": "https://n1.example.org"})
        self.assertEqual((status, json.loads(answer)["custos_check"]), (400, "unconfirmed"))
        self.assertEqual(self.stack.custos_json("join-token", "list"), [])
        self.assertTrue(self.is_logged_in(first))
        self.accept(self.run_line("admin token ann --yes").stdout)
        self.assertFalse(self.is_logged_in(first))

    def test_consent_is_needed_once_and_a_repetition_changes_nothing(self):
        self.stack.custos("admin", "token", "cleo", "--role", "auditor")
        [token] = self.stack.custos_json("join-token", "list")
        self.add_person("bob")
        [key] = next(one for one in self.stack.custos_json("admin", "list") if one["name"] == "bob")["keys"]
        for line, needs_consent in (
                (f"admin add ann --role operator --out-dir {self.folder}", False), ("admin remove ann", True),
                (f"admin remove bob --key-id {key['id'][:12]}", True),
                (f"join-token revoke {token['id']}", True),
                ("role set own --privileges Custos.ReadInventory", False),
                (f"user add eve --roles own {self.password('first')}", False),
                (f"user set-password eve {self.password('second')}", True),
                ("role set own --privileges Custos.ReadInventory,Custos.BackUp", True),
                ("user roles eve --set administrator", True), ("user roles eve --set Auditor", False),
                ("user require-second-factor on", False), ("user require-second-factor off", True),
                ("user remove eve", True), ("role remove own", False),
                (f"password {self.password('first')}", False), (f"password {self.password('second')}", True),
                ("admin policy --lapse-days 90", False), ("admin policy --lapse-days 0", True),
                ("admin policy --open-list", True), ("admin close-list", True),
                ("inventory add-cluster more --type trusted", False)):
            with self.subTest(line):
                if needs_consent:
                    before = self.changes()
                    self.assertIn("--yes", self.run_line(line, USAGE).stderr)
                    self.assertEqual(self.changes(), before)
                self.run_line(line + " --yes" * needs_consent)
                before = self.changes()
                self.run_line(line)
                self.assertEqual(self.changes(), before)
        self.assertIn("nobody named anne", self.run_line("admin remove anne --yes", 1).stderr)
        self.assertIn("admin remove bob", self.run_line("user remove bob --yes", 1).stderr)

    def test_yes_does_not_remove_the_last_administrator(self):
        self.assertIn("--force", self.run_line("admin remove admin --yes", 1).stderr)
        self.run_line("admin remove admin --force", USAGE)
        self.run_line("admin list")
        self.run_line("admin remove admin --force --yes")
        self.run_line("admin list", 77)

    def test_a_login_can_be_repeated(self):
        tokens = [self.run_line(f"admin token {name} --role auditor").stdout.strip() for name in "ab"]
        codes = [self.stack.run(self.stack.binaries / "custos", "login", token, check=False,
                                env={"XDG_CONFIG_HOME": str(self.folder / "laptop")}).returncode
                 for token in (tokens[0], *tokens)]
        self.assertEqual(codes, [0, 0, 73])

    def test_a_removal_without_a_majority_says_what_it_has_done(self):
        s, ann = self.stack, self.accept(self.run_line("admin token ann --role operator").stdout)
        for name in "n2", "n3":
            s.join(name, "n1")
        s.wait_voters(tuple(s.nodes))
        for name in "n2", "n3":
            s.stop(name)
        wait_for("the question names the lost majority",
                 lambda: "only the coordinator" in self.run_line("admin remove ann", USAGE).stderr)
        self.assertTrue(self.is_logged_in(ann))
        partly = self.run_line("admin remove ann --yes", UNAVAILABLE).stderr
        self.assertIn("the coordinator refuses ann", partly)
        self.assertNotIn("nothing was changed", partly.lower())
        self.assertFalse(self.is_logged_in(ann))
        s.start_node("n2")
        s.leader("n1")
        wait_for("the removal ends",
                 lambda: s.custos("admin", "remove", "ann", "--yes", check=False).returncode == 0)
        self.assertNotIn("ann", s.custos("admin", "list"))

    def restart_after(self, days):
        s = self.stack
        clock = {**FAKETIME_SETTINGS, "LD_PRELOAD": preloaded(self.folder / "before_faketime.so"),
                 "FAKETIME": f"+{days}d"}
        s.stop("n1")
        s.stop("coordinator")
        s.start = lambda name, *command, env=None: Stack.start(
            s, name, *command, env={**(env or {}), **clock})
        s.start_node("n1")
        s.leader("n1")
        s.start_coordinator()

    def test_an_open_list_closes_after_thirty_days(self):
        s = self.stack
        closes = s.custos_json("admin", "policy", "--open-list", "--yes")["closes"]
        self.restart_after(29)
        policy = s.custos_json("admin", "policy")
        self.assertEqual((policy["closed"], policy["closes"]), (False, closes))
        self.restart_after(31)
        wait_for("the list is closed", lambda: s.custos_json("admin", "policy")["closed"])
        self.assertNotIn("closes", s.custos_json("admin", "policy"))

    def test_a_list_without_an_administrator_stays_open(self):
        s, auditors = self.stack, [self.add_person(name, "--read-only") for name in ("ann", "bob", "cleo")]
        self.run_line(f"user add boss --roles administrator {self.password('boss')}")
        self.run_line("admin policy --open-list --yes")
        self.run_line("admin remove admin --force --yes")
        for ending in "crt", "key":  # The harness calls with these files.
            shutil.copy(f"{auditors[0]}.{ending}", s.admin / f"admin.{ending}")
        self.restart_after(31)

        def listed():
            return json.loads(self.call(self.node, "GET /cluster/v1/key-list", person=auditors[0])[1])

        # Each of the coordinator's rounds reports the keys that it has seen in use.
        for person in auditors[1:]:
            self.call(self.coordinator, f"GET {API}/caller", person=person)
            wait_for("a round has passed", lambda name=person.name: any(
                key["owner"] == name and key["used"] for key in listed()["keys"]))
        self.assertFalse(listed()["policy"]["closed"])
        s.custos("--user", "boss", "--user-password-file", self.folder / "boss", "admin", "add", "dora",
                 "--role", "administrator", "--out-dir", self.folder,
                 environment={"CUSTOS_CERT": "", "CUSTOS_KEY": ""})
        wait_for("the list is closed", lambda: listed()["policy"]["closed"])


if __name__ == "__main__":
    main()
