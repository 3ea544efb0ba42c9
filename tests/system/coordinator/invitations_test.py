#!/usr/bin/env python3
"""An invitation that is accepted for a password, and the account that it makes. console/browser/ has the
same in a browser. Run by ctest; --binaries is the folder of the programs."""

import base64
import json
import time

from small_site import SmallSite, code_of, main

PASSWORD, SECRET, OTHER_SECRET = "twelve bytes and more", "A" * 32, "B" * 32
ACCEPT, ACCOUNT = "POST /api/custos/v1/invitations", "/api/custos/v1/account"
YES = {"Custos-Confirm": "yes"}


def code(secret=SECRET, steps_ahead=0):
    return code_of(secret, int(time.time()) // 30 + steps_ahead)


def proof(user, typed):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{typed}".encode()).decode()}


class Invitations(SmallSite):
    def invite(self, name, role="operator", person=None, headers=None):
        body = {"name": name, "role": role, "url": f"https://127.0.0.1:{self.coordinator}"}
        status, answer = self.call(self.coordinator, "POST /api/custos/v1/login-tokens", body, person,
                                   headers)
        self.assertEqual(status, 201, answer)
        return json.loads(answer)["token"]

    def try_token(self, token, **changed):
        return self.call(self.coordinator, ACCEPT,
                         {"token": token, "password": PASSWORD, "secret": SECRET, "code": code(), **changed})

    def accept(self, token, **changed):
        status, answer = self.try_token(token, **changed)
        self.assertEqual(status, 201, answer)
        return {"vmware-api-session-id": json.loads(answer)}

    def role_of(self, session):
        status, answer = self.call(self.coordinator, "GET /api/custos/v1/caller", headers=session)
        return json.loads(answer)["role"] if status == 200 else None

    def test_a_slip_leaves_it_usable_and_it_works_once(self):
        token, second = self.invite("ann"), self.invite("ann")
        for slip in {"code": code(steps_ahead=9)}, {"password": "short"}, {"token": token[:-9]}:
            self.assertEqual(self.try_token(**{"token": token, **slip})[0], 400, slip)
        self.assertEqual(self.role_of(self.accept(token)), "operator")
        for used in token, second:
            self.assertEqual(self.try_token(used)[0], 403)
        revoked = self.invite("bob")
        self.stack.custos("admin", "remove", "bob", "--yes")
        self.assertEqual(self.try_token(revoked)[0], 403)

    def test_the_account_survives_a_restart_and_ends_with_its_owner(self):
        self.accept(self.invite("ann"))
        self.stack.stop("coordinator")
        self.stack.start_coordinator()
        log_in = "POST /api/session"
        self.assertEqual(self.call(self.coordinator, log_in, headers=proof("ann", PASSWORD))[0], 401)
        answer = self.call(self.coordinator, log_in, headers=proof("ann", PASSWORD + code(steps_ahead=1)))[1]
        session = {"vmware-api-session-id": json.loads(answer)}
        self.assertEqual(self.role_of(session), "operator")
        self.stack.custos("admin", "remove", "ann", "--yes")
        self.assertIsNone(self.role_of(session))
        self.assertNotIn("ann", self.stack.custos("user", "list"))

    def test_a_new_invitation_replaces_a_lost_phone_or_adds_the_command_line(self):
        lost = self.accept(self.invite("ann"))
        found = self.accept(self.invite("ann", headers=YES), secret=OTHER_SECRET, code=code(OTHER_SECRET))
        self.assertEqual((self.role_of(lost), self.role_of(found)), (None, "operator"))
        self.assertIn("is an operator",
                      self.stack.custos("admin", "token", "ann", "--role", "auditor", check=False).stderr)
        spare = self.invite("ann", headers=YES)
        self.stack.run(self.stack.binaries / "custos", "login", self.invite("ann", headers=YES),
                       env={"XDG_CONFIG_HOME": str(self.folder / "laptop")})
        self.assertIn("has a login already", self.try_token(spare)[1])
        self.assertEqual(self.role_of(found), "operator")

    def test_a_removal_names_the_accounts_that_outlive_their_inviter(self):
        eve = self.add_person("eve")
        unused = self.invite("later", person=eve)
        self.accept(self.invite("sock", "administrator", eve))
        self.assertIn("eve invited sock",
                      self.stack.custos("admin", "remove", "eve", "--yes", check=False).stderr)
        self.assertEqual(self.try_token(unused)[0], 403)

    def test_a_session_alone_changes_no_credential_and_ends_only_its_own(self):
        ann, bob = self.accept(self.invite("ann")), self.accept(self.invite("bob", "administrator"))
        [own] = json.loads(self.call(self.coordinator, f"GET {ACCOUNT}", headers=ann)[1])["sessions"]
        end = f"DELETE {ACCOUNT}/sessions/{own['id']}"
        self.assertEqual(self.call(self.coordinator, end, headers=bob)[0], 404)
        change, new = f"POST {ACCOUNT}/credentials", {"password": "another long password"}
        for headers in ann, proof("ann", PASSWORD):
            self.assertEqual(self.call(self.coordinator, change, new, headers=headers)[0], 401)
        planted = self.invite("ann", headers=YES)
        with_code = proof("ann", PASSWORD + code(steps_ahead=1))
        self.assertEqual(self.call(self.coordinator, change, new, headers=with_code)[0], 201)
        self.assertEqual((self.role_of(ann), self.role_of(bob)), (None, "administrator"))
        self.assertEqual(self.try_token(planted)[0], 403)

    def test_a_password_cannot_give_itself_the_factor_that_opens_backups(self):
        (file := self.folder / "password").write_text(PASSWORD)
        self.stack.custos("user", "add", "eve", "--roles", "TrustedAdmin", "--password-file", file)
        ann = self.accept(self.invite("ann", "administrator"))
        status, answer = self.call(self.coordinator, "PATCH /api/custos/v1/key-policy",
                                   {"requires_code": True}, headers=ann)
        self.assertEqual(status, 200, answer)
        status, answer = self.call(self.coordinator, f"POST {ACCOUNT}/credentials",
                                   {"secret": SECRET, "code": code()}, headers=proof("eve", PASSWORD))
        self.assertEqual(status, 403, answer)


if __name__ == "__main__":
    main()
