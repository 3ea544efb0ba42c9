#!/usr/bin/env python3
"""What programs that were written for vCenter do beside the contract's operations: their names, their
look-ups, their spelling, and JSON-RPC that is wrong. Run by ctest; --binaries says where the programs are."""

import json
import pathlib
import tempfile
import unittest

from contract_client import Client, Contract, Refused
from stack import Stack, test_arguments
from vmware_clients import TASK, JsonRpcClient, full_name

BINARIES = None
CONTRACT = Contract()
USER, PASSWORD = "VSPHERE.LOCAL\\Administrator", "correct horse battery staple"
CAS = "ti.tac.attestation.tpm2:CaCertificates"


def damaged(value):
    """The value with one of its parts replaced by something that fits nowhere, for each part."""
    yield from (1.5, [[]], {"OPTIONAL": 1.5, "STRUCTURE": []})
    if isinstance(value, dict):
        for name, part in value.items():
            yield from ({**value, name: other} for other in damaged(part))
    elif isinstance(value, list):
        yield from ([other] for other in damaged(value[0]))


class Habits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-habits-")))
        cls.stack = s = Stack(folder, BINARIES)
        cls.addClassCleanup(s.close)
        s.start_cluster(("n1",))
        (folder / "password").write_text(PASSWORD)
        s.custos("user", "add", USER, "--roles", "TrustedAdmin", "--password-file", folder / "password")
        s.custos("user", "set-password", USER, "--password-file", folder / "password", "--yes")
        cls.rest, cls.rpc = (kind(CONTRACT, s.coordinator_port, s.admin / "trusted.pem")
                             for kind in (Client, JsonRpcClient))
        cls.rest.sign_in(USER, PASSWORD)
        cls.rpc.sign_in(USER, PASSWORD)
        cls.chain = {"cert_chain": [(s.admin / "ca.crt").read_text()]}

    def test_names_have_spaces_and_users_a_domain(self):
        s, name = self.stack, "Infineon OPTIGA RSA"
        for client in (self.rest, self.rpc):
            client.call(CAS + ".create", cluster="demo", spec={"name": name, "cert_chain": self.chain})
            self.assertEqual(client.call(CAS + ".list", cluster="demo"), [{"name": name, "health": "OK"}])
            exported = s.folder / f"{type(client).__name__}.yaml"
            s.custos("export", "-o", exported)
            client.call(CAS + ".delete", cluster="demo", name=name)
            s.custos("apply", "-f", exported)
            self.assertEqual(client.call(CAS + ".get", cluster="demo", name=name)["health"], "OK")
            s.custos("trust", "remove", name)
            self.assertEqual(client.call(CAS + ".list", cluster="demo"), [])
        changes = [one for one in s.custos_json("audit", "changes") if one["who"] == USER]
        self.assertEqual(sum(name in str(one) for one in changes), 4, changes)

    def test_ids_are_looked_up_by_name(self):
        def ids(kind, query):
            status, _, found = self.rest.exchange("GET", f"/vcenter/{kind}?{query}")
            return [one[kind] for one in found] if status == 200 else status
        self.assertEqual(ids("cluster", "names=demo&names=other"), ["demo"])
        self.assertEqual(ids("cluster", "names=other"), [])
        self.assertEqual(ids("host", "clusters=demo&connection_states=CONNECTED"), ["n1"])
        self.assertEqual(ids("host", "names=n2"), [])
        self.assertEqual(ids("host", "datacenters=one"), 400, "a filter that would not filter")
        host = "com.vmware.vcenter:Host"
        self.assertEqual(self.rpc.invoke(f"list<{host}.Summary>", host + ".list",
                                         {"filter": host + ".FilterSpec?"}, {"filter": {"names": ["n1"]}}),
                         [{"host": "n1", "name": "n1", "power_state": "POWERED_ON"}])

    def test_one_cluster_is_read_by_its_id(self):
        info, cluster = {"name": "demo", "resource_pool": "demo"}, "com.vmware.vcenter:Cluster"
        self.assertEqual(self.rest.exchange("GET", "/vcenter/cluster/demo")[2], info)
        status, _, refusal = self.rest.exchange("GET", "/vcenter/cluster/other")
        self.assertEqual((status, refusal["error_type"]), (404, "NOT_FOUND"))
        self.assertEqual(self.rpc.invoke(cluster + ".Info", cluster + ".get", {"cluster": "id"},
                                         {"cluster": "demo"}), info)

    def test_tasks_are_found_by_the_full_name_of_their_service(self):
        service = "ti.tac.attestation.tpm2:Settings"
        self.rpc.call(service + ".get", cluster="demo")
        wanted = {"services": [full_name(service)], "operations": ["get$task"]}
        found = self.rpc.invoke(f"map<id,{TASK}>", "com.vmware.cis:Tasks.list",
                                {"filter_spec": "com.vmware.cis:Tasks.FilterSpec?"}, {"filter_spec": wanted})
        self.assertEqual([(t["service"], t["user"]) for t in found.values()], [(full_name(service), USER)])
        for name in (service, full_name(service)):
            self.assertEqual(self.rest.exchange("GET", "/cis/tasks?services=" + name)[2].keys(), found.keys())

    def test_trusted_ca_has_two_spellings(self):
        registry, call = "ti.kms:Services.", self.rest.call
        spec = {"address": {"hostname": "n9.example.org"}, "trusted_ca": self.chain, "group": "g",
                "trust_authority_cluster": "demo"}
        for _ in range(2):  # the second time with what was read, which has both
            service = call(registry + "create", spec=spec)
            spec = call(registry + "get", service=service)
            self.assertEqual(spec["trusted_CA"], self.chain)
            call(registry + "delete", service=service)
        with self.assertRaisesRegex(Refused, "the same as trusted_CA"):
            call(registry + "create", spec={**spec, "trusted_ca": {"cert_chain": []}})

    def test_one_member_of_a_provider_is_changed_alone(self):
        providers, where = "ti.tac.kms:Providers.", {"cluster": "demo", "provider": "disk"}
        self.stack.custos("provider", "create", "disk", "--server", f"localhost:{self.stack.coordinator_ops}")
        self.addCleanup(self.rest.call, providers + "delete", **where)
        self.rpc.call(providers + "update", **where, spec={"key_server": {"description": "disks"}})
        self.rest.call(providers + "update", **where, spec={"master_key_id": None, "key_server": {
            "type": None, "connection_timeout": 2, "proxy_server": None, "kmip_server": None}})
        self.rest.call(providers + "update", **where, spec={"key_server": {
            "type": "KMIP", "kmip_server": {"servers": None, "username": None}}})
        server = self.rpc.call(providers + "get", **where)["key_server"]
        self.assertEqual((server["description"], server["connection_timeout"]), ("disks", 2))
        self.assertEqual(len(server["kmip_server"]["servers"]), 1)

    def listing_call(self, client):
        """Returns a valid call that lists nothing. Its texts look like the end of its input."""
        operation = "ti.tah:Kms.list"
        return client.envelope(operation, CONTRACT.operations[operation]["input"], {
            "projection": "BRIEF", "spec": {"address": [{"hostname": 'a"}}}\\', "port": 1}] * 4}})

    def test_a_large_json_rpc_call_is_parsed_only_for_a_known_caller(self):
        def padded(client, padding, around=b'{"STRUCTURE": {"operation-input"'):
            sent = self.listing_call(client)
            text = json.dumps(sent).encode()
            self.assertIn(around, text)
            return sent["id"], text.replace(around, around[:1] + padding * 200_000 + around[1:])

        def error_type(answer):
            return self.rpc.values.read("error", answer["result"]["error"])["error_type"]

        # The session is in the body.
        self.assertEqual(self.rpc.post(padded(self.rpc, b" ")[1])[1]["result"], {"output": []})
        self.assertEqual(self.rpc.post(padded(self.rpc, b"?")[1])[1]["error"]["code"], -32700)
        # The session is in a header, and the envelope itself is large.
        _, large_envelope = padded(self.rpc, b" ", around=b'{"jsonrpc"')
        self.assertEqual(self.rest.exchange("POST", "", large_envelope)[2]["result"], {"output": []})

        stranger = JsonRpcClient(CONTRACT, self.stack.coordinator_port, self.stack.admin / "trusted.pem")
        for headers in ({}, {"vmware-api-session-id": "ended"}):
            stranger.headers = headers
            call_id, text = padded(stranger, b"?")  # Parsing it would give -32700.
            status, answer = stranger.post(text)
            self.assertEqual((status, answer["id"], error_type(answer)), (200, call_id, "UNAUTHENTICATED"))
        status, answer = stranger.post(padded(stranger, b"?", around=b'{"jsonrpc"')[1])
        self.assertEqual((status, answer["error"]["code"]), (400, -32600))
        self.assertIn("at most 65536", answer["error"]["message"])
        self.assertIn('"action":"http.POST","object":"/api"', self.stack.custos("--json", "audit", "tail"))

    def test_malformed_json_rpc_gets_a_typed_error_or_400(self):
        operation = "ti.tah:Kms.list"
        good = self.rpc.envelope(operation, CONTRACT.operations[operation]["input"], {
            "projection": "BRIEF", "spec": {"hosts": ["n1"], "address": [{"hostname": "a", "port": 1}]}})
        del good["params"]["ctx"]["appCtx"]  # whatever it is, it means nothing here
        self.assertEqual(self.rpc.post(good)[1]["result"], {"output": []})
        text = json.dumps(good).encode()
        for body in (*damaged(good), *(text[:end] for end in range(0, len(text), 37)), [good], text + b"x",
                     b"\xff\xfe", b"[" * 100_000, text.replace(b'"list"', b'"list$task"')):
            status, answer = self.rpc.post(body)
            with self.subTest(body=str(body)[:2000]):
                if status == 400:
                    self.assertIn(answer["error"]["code"], (-32700, -32600, -32601, -32602))
                else:
                    self.assertIn(self.rpc.values.read("error", answer["result"]["error"])["error_type"],
                                  ("INVALID_ARGUMENT", "UNAUTHENTICATED", "OPERATION_NOT_FOUND"))


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
