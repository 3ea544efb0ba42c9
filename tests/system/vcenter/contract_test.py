#!/usr/bin/env python3
"""All 75 operations of the vcenter/trusted-infrastructure contract, against a running coordinator
with real nodes, a real key server and a real host with a TPM behind it, by a client that is made
from the contract's file alone: what succeeds has the structure of the contract, what fails its error
and status. Run by ctest; --binaries says where the programs are, --client which client calls."""

import base64
import json
import pathlib
import shutil
import tempfile
import unittest

from contract_client import Contract, Refused
from foreign_host import sealed_for_tpm
from stack import Stack, test_arguments, wait_for
from vmware_clients import CLIENTS

BINARIES = None
CLIENT = CLIENTS["rest"]
CONTRACT = Contract()
CLUSTER, FLEET, HOST, PROVIDER = "demo", "fleet", "web", "disk"
ADMINISTRATOR = ("founder", "correct horse battery staple")
NOBODY = ("guest", "may do nothing at all")


class EveryOperation(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-contract-"))
        cls.stack = s = Stack(cls.folder, BINARIES)
        try:
            s.add_host(HOST, "6.1.0-1")
            s.start_kmip()
            s.start_cluster()
            s.trust_and_image(HOST)
            s.start_host(HOST)
            s.make_fleet()
            password = cls.folder / "password"
            password.write_text(ADMINISTRATOR[1])
            s.custos("user", "add", ADMINISTRATOR[0], "--roles", "TrustedAdmin",
                     "--password-file", password)
            cls.client = cls.signed_in(*ADMINISTRATOR)
            status, _, why = cls.client.exchange("POST", "/custos/v1/users", {
                "name": NOBODY[0], "password": NOBODY[1], "roles": []})
            assert status in (201, 204), why
            cls.ca_of_tpm = [(s.maker / name).read_text() for name in
                             ("swtpm-localca-rootca-cert.pem", "issuercert.pem")]
            cls.image = (cls.folder / "image.json").read_text()
        except BaseException:
            s.close()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        shutil.rmtree(cls.folder)

    @classmethod
    def signed_in(cls, user, password):
        client = CLIENT(CONTRACT, cls.stack.coordinator_port, cls.stack.admin / "trusted.pem")
        client.sign_in(user, password)
        return client

    # ---- what succeeds ------------------------------------------------------------------------

    def both(self, operation, second=None, **inputs):
        """As a task and as a plain call, the second one perhaps with other inputs; both results."""
        return (self.client.call(operation, True, **inputs),
                self.client.call(operation, False, **{**inputs, **(second or {})}))

    def refused(self, kind, operation, client=None, **inputs):
        with self.assertRaises(Refused, msg=f"{operation} {inputs}") as caught:
            (client or self.client).call(operation, **inputs)
        self.assertEqual(caught.exception.type, kind, f"{operation}: {caught.exception}")
        return caught.exception

    def clusters(self):
        call = self.client.call
        self.assertEqual(call("ti:TrustAuthorityClusters.list"),
                         [{"cluster": CLUSTER, "state": "ENABLE"}])
        self.assertEqual(call("ti:TrustAuthorityClusters.list", spec={"state": ["DISABLE"]}), [])
        self.both("ti:TrustAuthorityClusters.update", cluster=CLUSTER, spec={"state": "DISABLE"})
        self.assertEqual(call("ti:TrustAuthorityClusters.get", cluster=CLUSTER)["state"], "DISABLE")
        self.both("ti:TrustAuthorityClusters.update", cluster=CLUSTER, spec={"state": "ENABLE"})

    def endorsement(self):
        service = "ti.tac.attestation.tpm2:CaCertificates."
        chain = {"cert_chain": {"cert_chain": self.ca_of_tpm}}
        names = ({"name": "maker-a", **chain}, {"name": "maker-b", **chain})
        self.both(service + "create", {"spec": names[1]}, cluster=CLUSTER, spec=names[0])
        self.refused("ALREADY_EXISTS", service + "create", cluster=CLUSTER, spec=names[0])
        self.refused("INVALID_ARGUMENT", service + "create", cluster=CLUSTER,
                     spec={"name": "none", "cert_chain": {"cert_chain": ["no certificate"]}})
        listed = self.both(service + "list", cluster=CLUSTER)
        self.assertEqual(listed[0], listed[1])
        self.assertIn({"name": "maker-a", "health": "OK"}, listed[0])
        self.both(service + "get", cluster=CLUSTER, name="maker-a")
        self.both(service + "delete", {"name": "maker-b"}, cluster=CLUSTER, name="maker-a")
        self.refused("NOT_FOUND", service + "get", cluster=CLUSTER, name="maker-a")

        service = "ti.tac.attestation.tpm2:EndorsementKeys."
        key = self.client.call("ti.hosts.hardware.tpm:EndorsementKeys.get", host=HOST,
                               tpm=self.tpm(), key=self.key())["public_key"]
        other = self.folder / "admin" / "admin-public.pem"
        other.write_text(self.stack.run("openssl", "pkey", "-in", self.stack.admin / "admin.key",
                                        "-pubout").stdout)
        specs = ({"name": HOST, "public_key": key}, {"name": "other", "public_key": other.read_text()})
        self.both(service + "create", {"spec": specs[1]}, cluster=CLUSTER, spec=specs[0])
        self.refused("ALREADY_EXISTS", service + "create", cluster=CLUSTER, spec=specs[0])
        self.refused("INVALID_ARGUMENT", service + "create", cluster=CLUSTER, spec={"name": "none"})
        self.assertIn({"name": HOST, "health": "OK"}, self.both(service + "list", cluster=CLUSTER)[0])
        shown = self.both(service + "get", cluster=CLUSTER, name=HOST)
        self.assertEqual(shown[0]["public_key"].split(), key.split())
        self.both(service + "delete", {"name": "other"}, cluster=CLUSTER, name=HOST)

        service = "ti.tac.attestation.tpm2:Settings."
        before = self.both(service + "get", cluster=CLUSTER)[0]
        self.both(service + "update", cluster=CLUSTER, spec={"require_endorsement_keys": True})
        after = self.client.call(service + "get", cluster=CLUSTER)
        self.assertEqual((after["require_endorsement_keys"], after["require_certificate_validation"]),
                         (True, before["require_certificate_validation"]))
        self.client.call(service + "update", cluster=CLUSTER, spec={"require_endorsement_keys": False})
        self.both("ti.tac.attestation:ServiceStatus.get", cluster=CLUSTER)

    def images(self):
        service = "ti.tac.attestation.os.esx:BaseImages."

        def image(version):
            document = {**json.loads(self.image), "name": f"web-{version}", "version": version}
            return base64.b64encode(json.dumps(document).encode()).decode()

        made = self.both(service + "import_from_imgdb", {"imgdb": image("12.10")}, cluster=CLUSTER,
                         imgdb=image("12.9"))
        self.refused("ALREADY_EXISTS", service + "import_from_imgdb", cluster=CLUSTER,
                     imgdb=image("12.9"))
        self.refused("INVALID_ARGUMENT", service + "import_from_imgdb", cluster=CLUSTER,
                     imgdb=base64.b64encode(b"no image").decode())
        listed = self.both(service + "list", cluster=CLUSTER, spec={"version": [made[0]]})
        self.assertEqual([i["version"] for i in listed[0]], [made[0]])
        self.both(service + "get", cluster=CLUSTER, version=made[0])
        self.both(service + "delete", {"version": made[1]}, cluster=CLUSTER, version=made[0])

    def providers(self):
        service = "ti.tac.kms:Providers."
        address = {"hostname": "localhost", "port": self.stack.kmip_seen}

        def spec(name):
            return {"provider": name, "master_key_id": "", "key_server": {
                "type": "KMIP", "description": "disks", "connection_timeout": 5,
                "kmip_server": {"servers": [{"name": "first", "address": address}],
                                **({"username": "vault"} if name == "tape" else {})}}}
        self.both(service + "create", {"spec": spec("tape")}, cluster=CLUSTER, spec=spec(PROVIDER))
        self.refused("ALREADY_EXISTS", service + "create", cluster=CLUSTER, spec=spec("tape"))
        self.refused("INVALID_ARGUMENT", service + "create", cluster=CLUSTER,
                     spec={**spec("none"), "key_server": {"type": "AWS"}})

        where = {"cluster": CLUSTER, "provider": PROVIDER}
        mine = "ti.tac.kms.providers:ClientCertificate."
        self.both(mine + "create", cluster=CLUSTER, provider="tape")
        csr = "ti.tac.kms.providers.client_certificate:Csr."
        made = self.both(csr + "create", **where)[1]["csr"]
        self.assertEqual(self.both(csr + "get", **where)[0]["csr"].split(), made.split())
        issued = self.stack.issue_client_certificate(PROVIDER, made).read_text()
        self.both(mine + "update", **where, spec={"certificate": issued})
        self.assertEqual(self.both(mine + "get", **where)[0]["certificate"].split(), issued.split())
        self.both("ti.tac.kms.providers:Credential.set", cluster=CLUSTER, provider="tape",
                  credential="open sesame")
        self.refused("INVALID_ARGUMENT", "ti.tac.kms.providers:Credential.set", **where,
                     credential="of no user")

        peers = "ti.tac.kms.providers:CurrentPeerCertificates.list"
        shown = self.both(peers, **where)[0]
        self.assertEqual([(p["server_name"], p["trusted"]) for p in shown], [("first", False)])
        trusted = "ti.tac.kms.providers:TrustedPeerCertificates."
        self.both(trusted + "update", **where, spec={"certificates": [shown[0]["certificate"]]})
        self.assertEqual(len(self.both(trusted + "get", **where)[0]["certificates"]), 1)
        self.assertEqual(len(self.both(peers, **where, spec={"trusted": True})[0]), 1)

        key = self.stack.custos("provider", "primary-key", PROVIDER, "--create").strip()
        self.both(service + "update", **where, spec={"master_key_id": key})
        wait_for("the provider is well", lambda: self.client.call(
            service + "get", **where)["status"]["health"] == "OK")
        info = self.both(service + "get", **where)[1]
        self.assertEqual([(x["name"], x["client_trust_server"], x["server_trust_client"])
                          for x in info["status"]["servers"]], [("first", True, True)])
        self.assertIn({"provider": PROVIDER, "health": "OK"},
                      self.both(service + "list", cluster=CLUSTER)[0])
        self.both("ti.tac.kms:ServiceStatus.get", cluster=CLUSTER)
        self.client.call(service + "create", cluster=CLUSTER, spec=spec("third"))
        self.both(service + "delete", {"provider": "third"}, cluster=CLUSTER, provider="tape")

    def principals(self):
        mine = self.client.call("ti:Principal.get")
        service = "ti.tac:ConsumerPrincipals."

        def spec(alias, issuer):
            return {"certificates": mine["certificates"], "issuer_alias": alias, "issuer": issuer,
                    "principal": mine["principal"]}

        specs = spec("workloads", mine["issuer"]), spec("others", mine["issuer"] + "/other")
        profiles = self.both(service + "create", {"spec": specs[1]}, cluster=CLUSTER, spec=specs[0])
        self.refused("ALREADY_EXISTS", service + "create", cluster=CLUSTER, spec=specs[0])
        listed = self.both(service + "list", cluster=CLUSTER, spec={"issuer": [mine["issuer"]]})[0]
        self.assertEqual([p["id"] for p in listed], [profiles[0]])
        self.assertEqual(len(self.client.call(service + "list", cluster=CLUSTER)), 2)
        info = self.both(service + "get", cluster=CLUSTER, profile=profiles[0])[0]
        self.assertEqual(info["health"], "OK")
        self.both(service + "delete", {"profile": profiles[1]}, cluster=CLUSTER, profile=profiles[0])

    def services(self):
        """From the trust authority's hosts over the registries to what hosts use."""
        call = self.client.call
        for family, hosts in (("attestation", "ti.tah:Attestation."), ("kms", "ti.tah:Kms.")):
            full = call(hosts + "list", spec={"clusters": [CLUSTER]}, projection="FULL")
            self.assertEqual([s["host"] for s in full], ["n1", "n2", "n3"])
            self.assertEqual(call(hosts + "get", host="n1")["address"], full[0]["address"])
            registry = f"ti.{family}:Services."
            ids = [call(registry + "create", spec={
                "address": s["address"], "trusted_CA": s["trusted_CA"], "group": s["group"],
                "trust_authority_cluster": s["cluster"]}) for s in full]
            self.refused("ALREADY_EXISTS", registry + "create", spec={
                "address": full[0]["address"], "trusted_CA": full[0]["trusted_CA"],
                "group": full[0]["group"], "trust_authority_cluster": full[0]["cluster"]})
            listed = call(registry + "list", spec={"address": [full[1]["address"]]})
            self.assertEqual([s["service"] for s in listed], [ids[1]])
            self.assertEqual(call(registry + "get", service=ids[2])["group"], full[2]["group"])

            used = f"ti.tc.{family}:Services."
            self.both(used + "create", {"spec": {"type": "SERVICE", "service": ids[1]}},
                      cluster=FLEET, spec={"type": "SERVICE", "service": ids[0]})
            self.refused("ALREADY_EXISTS", used + "create", cluster=FLEET,
                         spec={"type": "SERVICE", "service": ids[0]})
            self.refused("NOT_FOUND", used + "create", cluster=FLEET,
                         spec={"type": "CLUSTER", "trust_authority_cluster": "elsewhere"})
            self.assertEqual({s["service"] for s in call(used + "list", cluster=FLEET)}, set(ids[:2]))
            call(used + "get", cluster=FLEET, service=ids[0])
            self.refused("RESOURCE_BUSY", registry + "delete", service=ids[0])

            applied = f"ti.tc.{family}:ServicesAppliedConfig."
            shown = self.both(applied + "list", cluster=FLEET)[0]
            self.assertEqual({(s["service"], s["health"]) for s in shown},
                             {(i, "OK") for i in ids[:2]})
            one = self.both(applied + "get", cluster=FLEET, address=full[0]["address"])[0]
            self.assertEqual((one["service"], one["health"]), (ids[0], "OK"))
            self.both(applied + "delete", cluster=FLEET)
            self.assertEqual({s["health"] for s in call(applied + "list", cluster=FLEET)}, {"ERROR"})
            self.both(applied + "update", cluster=FLEET)
            self.assertEqual({s["health"] for s in call(applied + "list", cluster=FLEET)}, {"OK"})

            whole = "ti.tc:ServicesAppliedConfig."
            self.assertEqual(self.both(whole + "get", cluster=FLEET)[0]["health"], "OK")
            self.both(whole + "delete", cluster=FLEET)
            self.assertEqual(call(whole + "get", cluster=FLEET)["health"], "ERROR")
            self.both(whole + "update", cluster=FLEET)
            self.both(used + "delete", {"service": ids[1]}, cluster=FLEET, service=ids[0])
            for one in ids:
                call(registry + "delete", service=one)

    def tpm(self):
        found = self.client.call("ti.hosts.hardware:Tpm.list", host=HOST, filter={"active": True})
        self.assertEqual(len(found), 1)
        return found[0]["tpm"]

    def key(self):
        keys = self.client.call("ti.hosts.hardware.tpm:EndorsementKeys.list", host=HOST,
                                tpm=self.tpm(), filter={"types": ["RSA_2048"]})
        self.assertEqual(len(keys), 1)
        return keys[0]["key"]

    def hardware(self):
        where = {"host": HOST, "tpm": self.tpm()}
        info = self.client.call("ti.hosts.hardware:Tpm.get", **where)
        log = self.client.call("ti.hosts.hardware.tpm:EventLog.get", **where)
        replayed = {b["algorithm"]: b["pcrs"] for b in log["banks"]}["SHA256"]
        quoted = {b["algorithm"]: b["pcrs"] for b in info["banks"]}["SHA256"]
        self.assertEqual({p: quoted[p] for p in replayed}, replayed)
        ek = self.client.call("ti.hosts.hardware.tpm:EndorsementKeys.get", **where, key=self.key())
        # A secret that only this TPM opens, and only after this boot.
        spec = sealed_for_tpm(ek["public_key"], b"only for this boot",
                              {p: base64.b64decode(quoted[str(p)]) for p in (4, 7)})
        opened = self.client.call("ti.hosts.hardware.tpm:EndorsementKeys.unseal", **where,
                                  key=self.key(), spec=spec)
        self.assertEqual(base64.b64decode(opened), b"only for this boot")

    # ---- what fails ---------------------------------------------------------------------------

    def strangers(self, operation, inputs):
        """Who has not signed in, and who may do nothing."""
        nobody = CLIENT(CONTRACT, self.stack.coordinator_port, self.stack.admin / "trusted.pem")
        self.refused("UNAUTHENTICATED", operation, nobody, **inputs)
        self.refused("UNAUTHORIZED", operation, self.guest, **inputs)

    def nowhere(self, operation, inputs):
        """Each thing that the path names, one that is not there."""
        path = CONTRACT.operations[operation]["path"]
        for name in [n for n in inputs if "{" + n + "}" in path]:
            self.refused("NOT_FOUND", operation, **{**inputs, name: "not-there"})

    def nonsense(self, operation, inputs):
        """A member that the structure does not have, and something else than a structure."""
        body = CONTRACT.operations[operation]["body"]
        kind = CONTRACT.operations[operation]["input"].get(body, "").rstrip("?")
        if kind not in CONTRACT.structures:
            return
        told = self.refused("INVALID_ARGUMENT", operation,
                            **{**inputs, body: {**inputs.get(body, {}), "no_such_member": 1}})
        self.assertIn("no_such_member", told.text)
        self.refused("INVALID_ARGUMENT", operation, **{**inputs, body: ["no structure"]})

    def test_every_operation(self):
        for part in (self.clusters, self.hardware, self.endorsement, self.images, self.providers,
                     self.principals, self.services):
            with self.subTest(part=part.__name__):
                part()
        ways = {(name, way) for name, o in CONTRACT.operations.items()
                for way in (True, False)
                if way == (o["task"] == "TASK_ONLY") or (CLIENT.waives_tasks and not way)}
        self.assertEqual(len(CONTRACT.operations), 75)
        self.assertEqual(ways - set(self.client.done), set(), "these did not succeed")

        self.guest = self.signed_in(*NOBODY)
        for (operation, as_task), inputs in sorted(self.client.done.items(), key=lambda i: i[0]):
            if as_task != (CONTRACT.operations[operation]["task"] == "TASK_ONLY"):
                continue
            for how in (self.strangers, self.nowhere, self.nonsense):
                with self.subTest(operation=operation, how=how.__name__):
                    how(operation, inputs)

    def test_filters_need_not_be_set(self):
        for name, o in CONTRACT.operations.items():
            if name.endswith(".list") and o["body"]:
                cluster = FLEET if name.startswith("ti.tc") else CLUSTER
                listed = self.client.call(name, **({"cluster": cluster} if "cluster" in o["input"] else {}))
                self.assertIsInstance(listed, list)
        for projection in ("BRIEF", "NORMAL", "FULL"):
            listed = self.client.call("ti.tah:Kms.list", projection=projection)
            self.assertEqual([one["summary_type"] for one in listed], [projection] * 3)

    def test_sessions(self):
        with self.assertRaises(Refused) as wrong:
            self.signed_in(ADMINISTRATOR[0], "wrong")
        self.assertEqual((wrong.exception.status, wrong.exception.type), (401, "UNAUTHENTICATED"))
        client = self.signed_in(*ADMINISTRATOR)
        status, _, session = client.exchange("GET", "/session")
        self.assertEqual((status, session["user"]), (200, ADMINISTRATOR[0]))
        ended = dict(client.headers)
        client.sign_out()
        client.headers = ended
        self.refused("UNAUTHENTICATED", "ti:TrustAuthorityClusters.list", client)


if __name__ == "__main__":
    ARGUMENTS = test_arguments(client="rest")
    BINARIES, CLIENT = ARGUMENTS.binaries, CLIENTS[ARGUMENTS.client]
    unittest.main()
