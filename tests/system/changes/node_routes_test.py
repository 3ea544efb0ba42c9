#!/usr/bin/env python3
"""Every route with which an administrator changes a node shows in `audit changes` and in the report. The
site simulation checks the same for the coordinator's routes."""

import json
import subprocess

from small_site import SmallSite, main

KEY = "0123456789abcdef" * 2
# These store nothing. They answer a question, or return something sealed that a later write stores.
UNCHANGING = ("/simulate", "/impact", "/held-keys", "/explain", "/token-keys", "/client-certificate",
              "/match-private-key", "/native-key", "/seal-password", "/seal-private-key")
# These need a host, a key server, etcd or a rekey. The simulation has them, and checks their records.
SIMULATED = {"POST /attestation/v1/hosts/{host}/approve", "POST /attestation/v1/hosts/{host}/reject",
             "DELETE /attestation/v1/hosts/{host}/boots/{id}", "POST /cluster/v1/log",
             "POST /keys/v1/admin/providers/{provider}/primary-key", "POST /cluster/v1/rekey",
             "POST /cluster/v1/rekey/finish",
             # fleet/guests_test.py checks the record of this one.
             "POST /attestation/v1/hosts/{host}/approve-rollback"}


def openssl(*words, given=None):
    return subprocess.run(["openssl", *words], input=given, capture_output=True, text=True, check=True).stdout


class NodeRoutes(SmallSite):
    def setUp(self):
        super().setUp()
        self.eve, self.called = self.add_person("eve"), set()

    def check(self, route, values, body, sentence, who="eve"):
        """Calls a route as eve, and finds the sentence as a change of `who` in both places."""
        self.called.add(route)
        status, text = self.call(self.node, route.format(**values), body, self.eve)
        self.assertLess(status, 300, f"{route}: {text}")
        for changes in self.stack.custos_json("audit", "changes"), self.report()["changes"]:
            self.assertRegex("\n".join(one["sentence"] for one in changes if one["who"] == who),
                             f"(?m)^{who} {sentence}", route)

    def check_configuration(self):
        group = {"kind": "host-groups", "name": "web"}
        self.check("PUT /config/v1/{kind}/{name}", group, {"hosts": ["a"]},
                   "created host group web: hosts: a")
        self.check("POST /config/v1/batches", {}, {"writes": [{**group, "object": {"hosts": ["b"]}}]},
                   "changed host group web: hosts: a -> b")
        self.check("DELETE /config/v1/{kind}/{name}", group, None, "deleted host group web")
        self.check("PUT /config/v1/{kind}/{name}", {"kind": "hosts", "name": "web-1"},
                   {"ek_spki_sha256": KEY * 2}, "created host web-1: ek_spki_sha256: 01234567")
        self.check("DELETE /attestation/v1/hosts/{host}", {"host": "web-1"}, None, "forgot the TPM of web-1")
        self.check("DELETE /keys/v1/admin/register/{id}", {"id": KEY}, None, f"removed key {KEY}")
        self.check("POST /keys/v1/admin/register-moves", {}, {"from": "a", "to": "b"},
                   "moved the registered keys of a: host: a -> b")

    def check_access(self):
        key = openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")
        self.check("POST /cluster/v1/certificates", {}, {"name": "ann", "csr": openssl(
            "req", "-new", "-key", "/dev/stdin", "-subj", "/CN=ann", given=key)},
            "created a certificate for ann: key_id: ")
        self.check("POST /cluster/v1/backup", {}, {"recipient": openssl("pkey", "-pubout", given=key)},
                   "fetched a backup of the cluster")
        self.check("POST /cluster/v1/backup/receipts", {}, {}, "stored a backup")
        self.check("POST /cluster/v1/tokens", {}, {"life_s": 600, "url": "https://127.0.0.1"},
                   "created a join token for a node: token: ")
        [token] = self.stack.node_json("n1", "/cluster/v1/tokens")["tokens"]
        self.check("DELETE /cluster/v1/tokens/{token}", {"token": token["id"]}, None,
                   f"revoked token {token['id']}")
        self.check("PUT /cluster/v1/key-list", {}, {"closed": False},
                   "changed the rules for accepted keys: closed: true -> false")
        self.check("POST /cluster/v1/key-list/uses", {}, {"uses": [{"owner": "bob", "key_id": KEY * 2}]},
                   "listed a key of bob that was in use: key_id: 01234567", who="cluster")

    def check_cluster(self):
        s = self.stack
        self.check("POST /cluster/v1/certificate/renew", {}, {}, "renewed the certificate of node n1")
        self.check("POST /cluster/v1/data-key/rotate", {}, {}, "rotated the cluster's data key")
        self.check("DELETE /cluster/v1/eras/{id}", {"id": KEY}, None, f"ended the era of cluster {KEY}")
        for name in "n2", "n3", "n4":
            s.join(name, "n1")
        s.wait_agreed()
        self.check("DELETE /cluster/v1/members/{node}", {"node": "n4"}, None, "removed node n4")
        s.wait_voters(("n1", "n2", "n3"))
        s.custos("cluster", "status")
        self.check("POST /cluster/v1/transfer", {}, {"to": "n2"}, "made n2 the leader")
        self.called.add("POST /cluster/v1/leave")
        self.assertEqual(self.call(s.nodes["n3"]["port"], "POST /cluster/v1/leave", {}, self.eve)[0], 200)
        self.assertIn(("eve", "cluster.leave"),
                      [(one["actor"], one["action"]) for one in s.audit_records("n3")])

    def test_every_route_has_its_change(self):
        paths = json.loads(self.call(self.node, "GET /openapi.json")[1])["paths"]
        self.check_configuration()
        self.check_access()
        self.check_cluster()
        self.assertEqual(self.called | SIMULATED, {
            f"{method.upper()} {path}" for path, methods in paths.items() for method, about in methods.items()
            if method != "get" and about["x-custos-access"] == "administrator"
            and not path.endswith(UNCHANGING)})


if __name__ == "__main__":
    main()
