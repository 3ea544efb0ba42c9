#!/usr/bin/env python3
"""The set-up of a trust authority as its administrators do it, from the first cluster to a key on a
trusted host: two coordinators with their own administrators and trust roots, who only exchange what
the contract's operations gave them. Every step is a call of the HTTP API. Run by ctest; --binaries
says where the programs are, --client which client calls."""

import base64
import pathlib
import shutil
import tempfile
import unittest

from contract_client import Contract
from ports import free_ports
from stack import Stack, test_arguments, wait_for
from vmware_clients import CLIENTS

BINARIES = None
CLIENT = CLIENTS["rest"]
CONTRACT = Contract()
CLUSTER, FLEET, PROVIDER = "demo", "fleet", "disk"
PASSWORD = "correct horse battery staple"


class Workloads:
    """The other side: a coordinator whose certificates come from an authority of its own."""

    def __init__(self, stack):
        self.stack = stack
        self.folder = stack.folder / "workloads"
        self.folder.mkdir()
        self.ca = self.folder / "ca.crt"
        self.port, self.ops = free_ports(1), free_ports(1)
        key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1")
        stack.run("openssl", "req", "-x509", *key, "-subj", "/CN=Workloads CA", "-keyout",
                  self.folder / "ca.key", "-out", self.ca)
        stack.run("openssl", "req", "-x509", *key, "-subj", "/CN=coordinator", "-keyout",
                  self.folder / "client.key", "-out", self.folder / "client.crt",
                  "-CA", self.ca, "-CAkey", self.folder / "ca.key",
                  "-addext", "basicConstraints=critical,CA:FALSE",
                  "-addext", "extendedKeyUsage=clientAuth")

    def start(self):
        program, data = self.stack.binaries / "custos-coordinator", self.folder / "data"
        password = self.folder / "password"
        password.write_text(PASSWORD)
        self.stack.run(program, "--data-dir", data, "user", "add", "workloads@example.org",
                       "--roles", "TrustedAdmin", "--password-file", password)
        self.stack.start("workloads", program, "--data-dir", data,
                         "--listen", f"127.0.0.1:{self.port}", "--client-ca", self.ca,
                         "--client-certificate", self.folder / "client.crt",
                         "--client-key", self.folder / "client.key",
                         "--ops-listen", f"127.0.0.1:{self.ops}", "--log-format", "json")
        self.stack.ready("workloads", self.ops)
        client = CLIENT(CONTRACT, self.port, data / "coordinator.crt")
        client.sign_in("workloads@example.org", PASSWORD)
        return client


class SetUp(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-setup-"))
        self.addCleanup(shutil.rmtree, folder)
        self.stack = s = Stack(folder, BINARIES)
        self.addCleanup(s.close)
        for name in ("one", "two"):
            s.add_host(name, "6.1.0-1")
        s.start_kmip()
        s.start_cluster()
        password = folder / "password"
        password.write_text(PASSWORD)
        s.custos("user", "add", "authority@example.org", "--roles", "TrustedAdmin",
                 "--password-file", password)
        self.authority = CLIENT(CONTRACT, s.coordinator_port, s.admin / "trusted.pem")
        self.authority.sign_in("authority@example.org", PASSWORD)
        self.other = Workloads(s)
        self.workloads = self.other.start()
        for name in ("one", "two"):
            s.hosts[name]["options"] = ("--management-ca", self.other.ca)
            s.start_host(name, managed=False)

    def ours(self, client, method, path, body=None):
        status, _, answer = client.exchange(method, "/custos/v1" + path, body)
        self.assertIn(status, (200, 201, 204), answer)
        return answer

    def add_host(self, name):
        h = self.stack.hosts[name]
        self.ours(self.workloads, "POST", f"/clusters/{FLEET}/members", {
            "id": name, "url": f"https://127.0.0.1:{h['port']}",
            "certificate": (h["dir"] / "data" / "host.crt").read_text()})

    def image_of(self, host):
        """What that host booted, as its TPM's log tells."""
        where = {"host": host, "tpm": self.workloads.call("ti.hosts.hardware:Tpm.list",
                                                          host=host)[0]["tpm"]}
        log, image = self.stack.folder / "golden.log", self.stack.folder / "golden.json"
        log.write_bytes(base64.b64decode(
            self.workloads.call("ti.hosts.hardware.tpm:EventLog.get", **where)["data"]))
        self.stack.custos("image", "export", "--event-log", log, "--name", "web",
                          "--image-version", "12.8", "--out", image)
        return base64.b64encode(image.read_bytes()).decode()

    def make_provider(self):
        call, where = self.authority.call, {"cluster": CLUSTER, "provider": PROVIDER}
        server = {"name": "first", "address": {"hostname": "localhost",
                                               "port": self.stack.kmip_seen}}
        call("ti.tac.kms:Providers.create", cluster=CLUSTER, spec={
            "provider": PROVIDER, "master_key_id": "",
            "key_server": {"type": "KMIP", "kmip_server": {"servers": [server]}}})
        csr = call("ti.tac.kms.providers.client_certificate:Csr.create", **where)["csr"]
        issued = self.stack.issue_client_certificate(PROVIDER, csr).read_text()
        call("ti.tac.kms.providers:ClientCertificate.update", **where, spec={"certificate": issued})
        shown = call("ti.tac.kms.providers:CurrentPeerCertificates.list", **where)
        call("ti.tac.kms.providers:TrustedPeerCertificates.update", **where,
             spec={"certificates": [one["certificate"] for one in shown]})
        self.ours(self.authority, "POST", f"/trust-authority-clusters/{CLUSTER}/kms/providers/"
                  f"{PROVIDER}/primary-key", {"name": "disk-1"})
        wait_for("the provider is well", lambda: call(
            "ti.tac.kms:Providers.get", **where)["status"]["health"] == "OK")

    def pass_services_on(self):
        """Services info of one side becomes the registry of the other."""
        for family, hosts in (("attestation", "ti.tah:Attestation.list"), ("kms", "ti.tah:Kms.list")):
            for one in self.authority.call(hosts, spec={"clusters": [CLUSTER]}, projection="FULL"):
                self.workloads.call(f"ti.{family}:Services.create", spec={
                    "address": one["address"], "trusted_CA": one["trusted_CA"],
                    "group": one["group"], "trust_authority_cluster": one["cluster"]})

    def test_from_nothing_to_a_key(self):
        authority, workloads = self.authority.call, self.workloads.call
        authority("ti:TrustAuthorityClusters.update", cluster=CLUSTER, spec={"state": "ENABLE"})

        # What the workload side exports: who it is, what its hosts are.
        self.ours(self.workloads, "POST", "/clusters", {"id": FLEET, "type": "trusted"})
        self.add_host("one")
        principal = workloads("ti:Principal.get")
        image = self.image_of("one")

        # The trust authority's administrators import it.
        authority("ti.tac:ConsumerPrincipals.create", cluster=CLUSTER, spec={
            "certificates": principal["certificates"], "issuer_alias": principal["name"],
            "issuer": principal["issuer"], "principal": principal["principal"]})
        maker = self.stack.maker
        authority("ti.tac.attestation.tpm2:CaCertificates.create", cluster=CLUSTER, spec={
            "name": "tpm-maker", "cert_chain": {"cert_chain": [
                (maker / name).read_text()
                for name in ("swtpm-localca-rootca-cert.pem", "issuercert.pem")]}})
        authority("ti.tac.attestation.os.esx:BaseImages.import_from_imgdb", cluster=CLUSTER,
                  imgdb=image)
        self.make_provider()

        # The trusted cluster uses the services: its host attests and gets a key.
        self.pass_services_on()
        for family in ("attestation", "kms"):
            workloads(f"ti.tc.{family}:Services.create", cluster=FLEET,
                      spec={"type": "CLUSTER", "trust_authority_cluster": CLUSTER})
        self.stack.wait_state("one", "attested")
        self.gets_key("one")
        found = self.ours(self.workloads, "GET", f"/trusted-clusters/{FLEET}/key-providers")
        self.assertEqual([one["provider"] for one in found], [PROVIDER])

        # A host that comes later needs no step at the trust authority.
        self.add_host("two")
        self.stack.wait_state("two", "attested")
        self.gets_key("two")
        self.assertEqual(workloads("ti.tc:ServicesAppliedConfig.get", cluster=FLEET)["health"], "OK")

        # Neither side lets the other's administrators in.
        for client, port in ((self.authority, self.other.port),
                             (self.workloads, self.stack.coordinator_port)):
            stranger = CLIENT(CONTRACT, port, self.other.folder / "data" / "coordinator.crt"
                              if client is self.authority else self.stack.admin / "trusted.pem")
            stranger.headers = client.headers
            self.assertEqual(stranger.exchange("GET", "/session")[0], 401)

    def gets_key(self, host):
        file = self.stack.folder / f"{host}.key"
        self.stack.agent(host, "get-key", "--provider", PROVIDER, "--out", file,
                         "--ciphertext-out", self.stack.folder / f"{host}.ciphertext")
        self.assertEqual(len(file.read_bytes()), 32)


if __name__ == "__main__":
    ARGUMENTS = test_arguments(client="rest")
    BINARIES, CLIENT = ARGUMENTS.binaries, CLIENTS[ARGUMENTS.client]
    unittest.main()
