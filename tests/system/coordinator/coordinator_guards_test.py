#!/usr/bin/env python3
"""The coordinator's promises about limited users, event streams, audit records and the states of hosts.
Run by ctest; --binaries is the folder of the programs."""

import contextlib
import hashlib
import http.client
import http.server
import json
import pathlib
import shutil
import ssl
import tempfile
import threading
import unittest

from contract_client import Client, Contract
from stack import Stack, test_arguments, wait_for

BINARIES = pathlib.Path()
PASSWORD = "twelve bytes and more"
OURS = "/custos/v1"


class CoordinatorGuards(unittest.TestCase):
    """web-1 stays attested, web-2 boots other kernels, and web-3 is renamed and removed."""

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-guards-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        s = cls.stack = Stack(folder, BINARIES)
        cls.addClassCleanup(s.close)
        s.start_cluster(("n1",))
        for host in ("web-1", "web-2", "web-3"):
            s.add_host(host, "6.1.0-1")
            s.start_host(host)
        s.trust_and_image("web-1")
        s.connect_hosts()
        for host in s.hosts:
            s.wait_state(host, "attested")
        cls.password = folder / "password"
        cls.password.write_text(PASSWORD)
        cls.password.chmod(0o600)

    def client(self, certificate=None):
        s = self.stack
        files = certificate and (s.admin / f"{certificate}.crt", s.admin / f"{certificate}.key")
        return Client(Contract(), s.coordinator_port, s.admin / "trusted.pem", files)

    def log_in(self, name):
        client = self.client()
        client.sign_in(name, PASSWORD)
        return client

    def new_user(self, name, role):
        self.stack.custos("user", "add", name, "--roles", role, "--password-file", self.password)
        return self.log_in(name)

    def assert_needs(self, privilege, client, method, path, body=None):
        status, _, answer = client.exchange(method, OURS + path, body)
        self.assertEqual(status, 403, (method, path, answer))
        self.assertIn(f"TrustedAdmin.{privilege}", str(answer))

    def inventory(self, cluster):
        return self.client("admin").exchange("GET", f"{OURS}/clusters/{cluster}/configuration/members")[2]

    def host_certificate(self, host):
        return (self.stack.hosts[host]["dir"] / "data" / "host.crt").read_text()

    def boot_refused_kernel(self, kernel):
        s = self.stack
        s.stop("web-2")
        s.boot("web-2", kernel)
        s.start_host("web-2")
        s.wait_state("web-2", "failed")

    @contextlib.contextmanager
    def reporting(self, host, status):
        """Stops the agent, and answers the coordinator with `status` and the agent's certificate."""
        s, data = self.stack, self.stack.hosts[host]["dir"] / "data"

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                body = status().encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *arguments):
                pass

        s.stop(host)
        s.run("openssl", "pkey", "-inform", "der", "-in", data / "host.key", "-out", s.folder / "key.pem")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(data / "host.crt", s.folder / "key.pem")
        with http.server.ThreadingHTTPServer(("127.0.0.1", s.hosts[host]["port"]), Handler) as server:
            server.socket = context.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            try:
                yield
            finally:
                server.shutdown()
        s.start_host(host)

    def listed_when(self, host, text):
        """Returns all lines of `host list`, once the reason for `host` contains `text`."""
        def lines():
            found = {line["host"]: line for line in self.stack.custos_json("host", "list")}
            return text in found[host]["why"] and found["web-1"]["state"] == "attested" and found
        return wait_for(f"{host} is listed with {text}", lines)

    def test_limited_users_cannot_replace_a_node(self):
        before = self.inventory("demo")
        place = {"url": "https://127.0.0.1:1", "certificate": self.host_certificate("web-1")}
        user = self.new_user("operator", "NoTrustedAdmin")
        changes = (("PUT", "/clusters/demo/configuration/members/n1", place),
                   ("POST", "/clusters/demo/members", {"id": "a0", **place}))
        for call in (*changes, ("DELETE", "/clusters/demo/members/n1"),
                     ("POST", "/clusters", {"id": "own", "type": "trust-authority"})):
            self.assert_needs("ManageTrustedHosts", user, *call)
        self.stack.custos("role", "set", "nodes", "--privileges",
                          "Custos.ManageInventory,TrustedAdmin.ManageTrustedHosts")
        user = self.new_user("nodes", "nodes")
        for call in changes:
            self.assert_needs("ManageKMSTrust", user, *call)
        self.assertEqual(self.inventory("demo"), before)

    def test_limited_users_cannot_change_which_host_gets_keys(self):
        s = self.stack
        s.custos("provider", "create", "databases", "--native", "--host-pattern", "db-*")
        before = self.inventory("fleet")
        rename = ("POST", "/clusters/fleet/members/web-1/rename", {"id": "db-9"})
        user = self.new_user("inventory", "NoTrustedAdmin")
        for call in (rename, ("DELETE", "/clusters/fleet/members/web-1"),
                     ("POST", "/clusters/fleet/members",
                      {"id": "twin", "url": "https://127.0.0.1:1",
                       "certificate": self.host_certificate("web-1")}),
                     ("PUT", "/clusters/fleet/configuration/members/web-1",
                      {"url": "https://127.0.0.1:1", "certificate": self.host_certificate("web-2")})):
            self.assert_needs("ManageTrustedHosts", user, *call)
        s.custos("role", "set", "hosts", "--privileges",
                 "Custos.ManageInventory,TrustedAdmin.ManageTrustedHosts")
        self.assert_needs("ManageKMSTrust", self.new_user("hosts", "hosts"), *rename)
        self.assertEqual(self.inventory("fleet"), before)

    def test_limited_users_cannot_admit_hosts_when_enrolment_is_closed(self):
        s = self.stack
        user = self.new_user("joiner", "NoTrustedAdmin")
        token = ("/clusters/fleet/join-tokens", {"url": f"https://127.0.0.1:{s.coordinator_port}"})
        self.assertEqual(user.exchange("POST", OURS + token[0], token[1])[0], 201)
        s.custos("trust", "settings", "--open-enrolment", "false")
        self.addCleanup(s.custos, "trust", "settings", "--open-enrolment", "true", "--yes")
        self.assert_needs("ManageTrustedHosts", user, "POST", *token)
        self.assert_needs("ManageTrustedHosts", user, "POST", "/clusters/fleet/members", {
            "id": "web-9", "url": "https://127.0.0.1:1", "certificate": (s.admin / "ca.crt").read_text()})

    def test_key_access_is_unknown_to_a_user_who_may_not_read_it(self):
        overview = self.new_user("viewer", "NoTrustedAdmin").exchange("GET", f"{OURS}/overview")[2]
        self.assertIn("your roles", overview["trust_authority"][0]["locked_out_unknown"][0])

    def open_stream(self, client):
        connection = http.client.HTTPSConnection("127.0.0.1", self.stack.coordinator_port,
                                                 context=client.context, timeout=60)
        self.addCleanup(connection.close)
        connection.request("GET", f"/api{OURS}/events", headers=client.headers)
        stream = connection.getresponse()
        self.assertEqual(stream.status, 200)
        return stream

    def test_event_streams_end_when_access_is_lost(self):
        s = self.stack
        s.custos("role", "set", "readers", "--privileges", "Custos.ReadAudit")
        s.custos("admin", "add", "certified", "--read-only", "--out-dir", s.admin)
        clients = {name: self.new_user(name, "readers" if name == "narrowed" else "Auditor")
                   for name in ("removed", "demoted", "reset", "narrowed", "stays")}
        clients.update(certified=self.client("certified"), left=self.log_in("stays"))
        streams = {name: self.open_stream(client) for name, client in clients.items()}
        s.custos("user", "remove", "removed", "--yes")
        s.custos("user", "roles", "demoted", "--set", "NoTrustedAdmin", "--yes")
        s.custos("user", "set-password", "reset", "--password-file", self.password, "--yes")
        s.custos("role", "set", "readers", "--privileges", "Custos.ReadInventory", "--yes")
        s.custos("admin", "remove", "certified", "--yes")
        clients["left"].sign_out()
        s.custos("host", "attest", "web-1")
        stays = streams.pop("stays")
        self.assertTrue(any(b"Members.attest" in line for line in stays))
        for name, stream in streams.items():
            self.assertNotIn(b"Members.attest", stream.read(), name)

    def assert_recorded(self, action, name, member, old, new):
        """Waits for the administrator's change in the output of `audit changes`."""
        expected = {"member": member, "from": old, "to": new}
        wait_for(f"{action} {name} {expected} is on record", lambda: any(
            (one["who"], one["action"], one["object"]) == ("admin", action, name)
            and expected in one["changes"]
            for one in self.stack.custos_json("audit", "changes")))

    def test_audit_records_have_the_old_and_new_values(self):
        s = self.stack
        s.custos("role", "set", "tpm", "--privileges", "Host.Tpm.Read")
        s.custos("role", "set", "tpm", "--privileges", "Host.Tpm.Unseal", "--yes")
        self.assert_recorded("role.put", "tpm", "privileges", ["Host.Tpm.Read"], ["Host.Tpm.Unseal"])
        self.new_user("ann", "Auditor")
        s.custos("user", "roles", "ann", "--set", "TrustedAdmin", "--yes")
        s.custos("user", "remove", "ann", "--yes")
        self.assert_recorded("user.add", "ann", "roles", None, ["Auditor"])
        self.assert_recorded("user.set_roles", "ann", "roles", ["Auditor"], ["TrustedAdmin"])
        self.assert_recorded("user.remove", "ann", "roles", ["TrustedAdmin"], None)

        self.boot_refused_kernel("6.1.0-2")
        s.custos("host", "approve", "web-2", "--yes")
        boot = s.node_json("n1", "/attestation/v1/hosts/web-2")["accepted_boots"][0]
        self.assert_recorded("custos:Hosts.approve", "demo/web-2", "approved_boot", None, boot["id"])
        self.assert_recorded("custos:Hosts.approve", "demo/web-2", "change", None, boot["change"])

        certificate, old = self.host_certificate("web-3"), f"https://127.0.0.1:{s.hosts['web-3']['port']}"
        fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(certificate)).hexdigest()
        self.assert_recorded("custos:Members.create", "fleet/web-3", "certificate_sha256", None, fingerprint)
        self.client("admin").exchange("PUT", f"{OURS}/clusters/fleet/configuration/members/web-3",
                                      {"url": old + "/", "certificate": certificate})
        self.assert_recorded("custos:Members.update", "fleet/web-3", "url", old, old + "/")
        s.custos("host", "rename", "web-3", "shop-3")
        self.assert_recorded("custos:Hosts.rename", "fleet/web-3", "id", "web-3", "shop-3")
        s.custos("inventory", "remove-member", "fleet", "shop-3", "--yes")
        self.assert_recorded("custos:Members.delete", "fleet/shop-3", "url", old + "/", None)
        self.assert_recorded("config.put", "hosts/shop-3", "quarantined", False, True)

    def test_a_refused_host_cannot_show_itself_as_attested(self):
        s = self.stack
        claim = json.dumps({**s.status_of("web-1"), "host": "web-2"})
        self.boot_refused_kernel("6.1.0-3")
        with self.reporting("web-2", lambda: claim):
            self.assertEqual(self.listed_when("web-2", "claims to be attested")["web-2"]["state"], "refused")
            for cluster in ((), ("--cluster", "fleet")):
                self.assertIn("web-2", s.custos(*cluster, "host", "list", "--refused"))
            admin = self.client("admin")
            overview = admin.exchange("GET", f"{OURS}/overview?patience-ms=30000")[2]
            self.assertEqual(overview["trusted"][0]["hosts"]["refused"], 1)
            for_console = admin.exchange("GET", f"{OURS}/hosts?host=web-2")[2]["hosts"][0]
            self.assertEqual((for_console["state"], for_console["awaits_approval"]), ("refused", True))

    def test_one_hosts_status_cannot_break_the_list(self):
        s = self.stack
        s.stop("web-2")
        s.boot("web-2", "6.1.0-1")
        s.start_host("web-2")
        s.wait_state("web-2", "attested")
        answer = [""]
        with self.reporting("web-2", lambda: answer[0]):
            for answer[0] in (json.dumps({"state": "a\nb\nc"}), "<html>",
                              '{"state": "attested", "image": ' + "[" * 30 + "]" * 30 + "}",
                              json.dumps({"state": "failed", "error": "e" * 300_000})):
                listed = self.listed_when("web-2", "status is not valid")
                self.assertEqual(listed["web-2"]["state"], "unknown")
                self.assertIn("web-1", s.custos("host", "list"))


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
