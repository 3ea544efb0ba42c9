#!/usr/bin/env python3
"""Logins, tokens and codes stop working wherever the rights behind them have ended."""

import base64
import json
import time

from ports import free_ports
from small_site import SmallSite, code_of, main
from stack import wait_for

PASSWORD = "twelve bytes and more"


class EndedAccess(SmallSite):
    def add_user(self, name, role):
        (file := self.folder / "password").write_text(PASSWORD)
        file.chmod(0o600)
        self.stack.custos("user", "add", name, "--roles", role, "--password-file", file)
        return file

    def log_in(self, user, code=""):
        basic = base64.b64encode(f"{user}:{PASSWORD}{code}".encode()).decode()
        return self.call(self.coordinator, "POST /api/session", headers={"Authorization": f"Basic {basic}"})

    def invitation_from(self, user, name):
        session = {"vmware-api-session-id": json.loads(self.log_in(user)[1])}
        body = {"name": name, "role": "administrator", "url": f"https://127.0.0.1:{self.coordinator}"}
        return json.loads(self.call(self.coordinator, "POST /api/custos/v1/login-tokens", body,
                                    headers=session)[1])["token"]

    def use_invitation(self, token):
        return self.stack.run(self.stack.binaries / "custos", "login", token, check=False,
                              env={"XDG_CONFIG_HOME": str(self.folder / "laptop")})

    def test_an_invitation_needs_the_rights_that_its_creator_has_now(self):
        file = self.add_user("bob", "TrustedAdmin")
        first, second = (self.invitation_from("bob", name) for name in ("x", "y"))
        roles = "PUT /api/custos/v1/users/bob/roles"
        self.call(self.coordinator, roles, {"roles": ["Auditor"]})
        self.assertIn("has lost the right", self.use_invitation(first).stderr)
        self.call(self.coordinator, roles, {"roles": ["TrustedAdmin"]}, headers={"Custos-Confirm": "yes"})
        file.write_text("another long password")
        self.assertIn("custos join-token revoke", self.stack.custos(
            "user", "set-password", "bob", "--password-file", file, "--yes", check=False).stderr)
        self.assertEqual(self.use_invitation(second).returncode, 0, "a script may change the password")

    def test_a_token_for_a_node_needs_an_administrator(self):
        eve = self.add_person("eve")
        self.call(self.node, "POST /cluster/v1/tokens", {"life_s": 600, "url": "https://127.0.0.1"}, eve)
        self.assertEqual(len(self.stack.node_json("n1", "/cluster/v1/tokens")["tokens"]), 1)
        self.call(self.node, "PUT /config/v1/principals/eve", {"role": "auditor"})
        self.assertEqual(self.stack.node_json("n1", "/cluster/v1/tokens")["tokens"], [])

    def test_a_name_that_the_nodes_have_forgotten_revives_no_certificate(self):
        lost = self.add_person("bob", "--read-only")
        issued = int(time.time())
        self.stack.custos("admin", "remove", "bob", "--yes")
        # A restore from an earlier backup has the same effect.
        self.assertEqual(self.call(self.node, "DELETE /config/v1/withdrawals/bob")[0], 200)
        wait_for("the next second", lambda: time.time() >= issued + 1)
        self.stack.custos("cluster", "certificate", "--name", "bob", "--out-dir", self.folder / "new",
                          "--role", "administrator", "--node", self.stack.nodes["n1"]["url"])
        self.assertEqual([self.call(self.node, "GET /cluster/v1/status", person=one)[0]
                          for one in (lost, self.folder / "new/bob")], [403, 200])

    def test_a_removed_person_reads_no_metrics(self):
        s, node, ca = self.stack, self.stack.nodes["n1"], self.stack.admin / "ca.crt"
        ann, node_ops, coordinator_ops = self.add_person("ann", "--read-only"), free_ports(1), free_ports(1)
        s.stop("n1")
        s.stop("coordinator")
        s.start("n1", s.binaries / "custos-node", "--data-dir", node["dir"], "--listen",
                f"127.0.0.1:{node['port']}", "--cluster-listen", f"127.0.0.1:{node['link']}",
                "--ops-listen", f"127.0.0.1:{node_ops}", "--ops-client-ca", ca)
        files = s.folder / "coordinator"
        s.start("coordinator", s.binaries / "custos-coordinator", "--data-dir", files / "data", "--listen",
                f"127.0.0.1:{self.coordinator}", "--client-ca", ca, "--client-certificate",
                files / "coordinator-client.crt", "--client-key", files / "coordinator-client.key",
                "--ops-listen", f"127.0.0.1:{coordinator_ops}", "--ops-client-ca", ca)
        s.leader("n1")
        wait_for("the coordinator answers", lambda: s.custos("admin", "list", check=False).returncode == 0)

        def statuses(person):
            return [self.call(port, "GET /metrics", person=person)[0] for port in (node_ops, coordinator_ops)]
        self.assertEqual(statuses(ann), [200, 200])
        s.custos("cluster", "certificate", "--name", "ann", "--role", "auditor", "--node", node["url"],
                 "--out-dir", self.folder / "second")
        keys = next(one["keys"] for one in s.custos_json("admin", "list") if one["name"] == "ann")
        s.custos("admin", "remove", "ann", "--yes", "--key-id",
                 next(key["id"] for key in keys if "last_used" not in key))
        self.assertEqual((statuses(ann), statuses(self.folder / "second/ann")), ([200, 200], [403, 403]))
        s.custos("admin", "remove", "ann", "--yes")
        self.assertEqual((statuses(ann), statuses(None)), ([403, 403], [200, 200]))

    def test_the_code_that_confirms_a_second_factor_does_not_log_in(self):
        self.add_user("bob", "Auditor")
        secret, step = base64.b32encode(b"12345678901234567890").decode(), int(time.time()) // 30
        status, text = self.call(self.coordinator, "PUT /api/custos/v1/users/bob/second-factor",
                                 {"secret": secret, "code": code_of(secret, step)})
        self.assertLess(status, 300, text)
        self.assertEqual([self.log_in("bob", code_of(secret, at))[0] for at in (step, step + 1)], [401, 201])


if __name__ == "__main__":
    main()
