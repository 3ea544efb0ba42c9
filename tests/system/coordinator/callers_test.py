#!/usr/bin/env python3
"""Who may call a coordinator: a first user made while it does not run, sessions as clients of the
trusted-infrastructure API make them, tokens of an identity provider whose keys come over HTTPS, and the
principal by which a trust authority knows a coordinator of the other side."""

import base64
import http.server
import json
import os
import pathlib
import shutil
import ssl
import tempfile
import threading
import time
import unittest
import urllib.error
import urllib.request

import jwt
from cryptography.hazmat.primitives.asymmetric import rsa

from ports import free_ports
from stack import Stack, test_arguments, wait_for

BINARIES = None
PASSWORD = "correct horse battery"
PRINCIPALS = "/api/vcenter/trusted-infrastructure/trust-authority-clusters/demo/consumer-principals"


class IdentityProvider:
    """Publishes its keys, without saying for what algorithm, as some do."""

    def __init__(self, stack, folder, name, newest_tls=ssl.TLSVersion.TLSv1_3):
        self.newest_tls = newest_tls
        self.identity = (folder / f"{name}.crt", folder / f"{name}.key")
        stack.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                  "-nodes", "-subj", "/CN=id", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "1",
                  "-keyout", self.identity[1], "-out", self.identity[0])
        self.keys = {}
        self.rotate("one")
        self.port = free_ports(1)
        self.url = f"https://127.0.0.1:{self.port}"
        self.server = None
        self.issuer = folder / f"{name}.json"
        self.issuer.write_text(json.dumps({
            "issuer": self.url, "audience": "custos", "jwks_url": self.url + "/keys",
            "jwks_ca": str(self.identity[0]), "group_roles": {"ops": ["Auditor"]}}))

    def rotate(self, kid):
        """Signs with a new key from now on; the others stay published."""
        self.kid = kid
        self.keys[kid] = rsa.generate_private_key(public_exponent=65537, key_size=2048)

    def published(self):
        jwks = {kid: json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(key.public_key()))
                for kid, key in self.keys.items()}
        return json.dumps({"keys": [{"kty": "RSA", "kid": kid, "use": "sig", "n": jwk["n"],
                                     "e": jwk["e"]} for kid, jwk in jwks.items()]}).encode()

    def start(self):
        provider = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                keys = provider.published()
                self.send_response(200)
                self.send_header("Content-Length", str(len(keys)))
                self.end_headers()
                self.wfile.write(keys)

            def log_message(self, *arguments):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.maximum_version = self.newest_tls
        context.load_cert_chain(*self.identity)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def token(self, header=None, **claims):
        return jwt.encode({"iss": self.url, "aud": "custos", "sub": "eve", "groups": ["ops"],
                           "exp": int(time.time()) + 300, **claims}, self.keys[self.kid], "RS256",
                          {"kid": self.kid, **(header or {})})

    def close(self):
        if self.server:
            self.server.shutdown()
            self.server.server_close()


class Callers(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-callers-"))
        self.addCleanup(shutil.rmtree, folder)
        self.stack = Stack(folder / "stack", BINARIES)
        (folder / "stack").mkdir()
        self.addCleanup(self.stack.close)
        self.provider = IdentityProvider(self.stack, folder, "id")
        self.old = IdentityProvider(self.stack, folder, "old", ssl.TLSVersion.TLSv1_2)
        self.late = IdentityProvider(self.stack, folder, "late")
        providers = (self.provider, self.old, self.late)
        for provider in providers:
            self.addCleanup(provider.close)
        self.provider.start()
        self.old.start()
        os.environ["CUSTOS_COORDINATOR_ISSUERS"] = f"[{','.join(str(one.issuer) for one in providers)}]"
        self.addCleanup(os.environ.pop, "CUSTOS_COORDINATOR_ISSUERS")
        self.stack.start_cluster(("n1",))
        self.password = folder / "password"
        self.password.write_text(PASSWORD + "\n")

    def call(self, path, method="GET", body=None, **headers):
        """Status, body and headers of an answer to somebody without a certificate."""
        request = urllib.request.Request(
            f"https://127.0.0.1:{self.stack.coordinator_port}{path}", method=method,
            data=None if body is None else json.dumps(body).encode(),
            headers={name.replace("_", "-"): value for name, value in headers.items()})
        context = ssl.create_default_context(cafile=self.stack.admin / "trusted.pem")
        try:
            with urllib.request.urlopen(request, timeout=30, context=context) as answer:
                text = answer.read()
                return answer.status, json.loads(text) if text else None, answer.headers
        except urllib.error.HTTPError as refused:
            return refused.code, json.loads(refused.read()), refused.headers

    def log_in(self, name, password):
        both = base64.b64encode(f"{name}:{password}".encode()).decode()
        return self.call("/api/session", "POST", Authorization=f"Basic {both}")

    def add_first_user(self):
        s = self.stack
        command = (BINARIES / "custos-coordinator", "--data-dir", s.folder / "coordinator" / "data",
                   "user", "add", "alice@example.org", "--roles", "TrustedAdmin",
                   "--password-file", self.password)
        self.assertEqual(s.run(*command, check=False).returncode, 69, "it runs")
        s.stop("coordinator")
        s.run(*command)
        self.assertEqual(s.run(*command, check=False).returncode, 0, "it has been added already")
        s.start_coordinator()

    def test_callers(self):
        s = self.stack
        status, body, headers = self.call("/api/cis/tasks")
        self.assertEqual((status, body["error_type"]), (401, "UNAUTHENTICATED"))
        self.assertIn("Basic", headers["WWW-Authenticate"])

        self.add_first_user()
        self.assertEqual(self.log_in("alice@example.org", "wrong horse battery")[0], 401)
        for i in range(100):  # scripts with old passwords, behind the same address
            name = ("alice@example.org", "bob", "backup", "nobody")[i % 4]
            self.assertEqual(self.log_in(name, "an old password")[0], 401)
        status, session, _ = self.log_in("alice@example.org", PASSWORD)
        self.assertEqual(status, 201)
        about = self.call("/api/session", vmware_api_session_id=session)[1]
        self.assertEqual(about["user"], "alice@example.org")
        self.assertEqual(self.call("/api/cis/tasks", vmware_api_session_id=session)[0], 200)

        # Another user, by the command line as the first one; roles decide.
        user = {"CUSTOS_CERT": "", "CUSTOS_KEY": "", "CUSTOS_USER": "alice@example.org",
                "CUSTOS_USER_PASSWORD_FILE": str(self.password)}
        s.custos("user", "add", "bob", "--roles", "Auditor", "--password-file", self.password,
                 environment=user)
        bob = self.log_in("bob", PASSWORD)[1]
        status, body, _ = self.call(PRINCIPALS, "POST", {}, vmware_api_session_id=bob)
        self.assertEqual((status, body["error_type"]), (403, "UNAUTHORIZED"))
        self.assertIn("TrustedAdmin.ManageAttestingSSO", body["messages"][0]["default_message"])
        s.custos("user", "remove", "bob", "--yes", environment=user)
        self.assertEqual(self.call("/api/session", vmware_api_session_id=bob)[0], 401)
        self.assertEqual(self.call("/api/session", "DELETE", vmware_api_session_id=session)[0], 204)
        self.assertEqual(self.call("/api/session", vmware_api_session_id=session)[0], 401)

        self.assertNotIn(PASSWORD, s.log_of("coordinator"))
        self.knows_the_other_side()

    def bearer(self, provider, header=None, **claims):
        """Status of a call with a token, sent again when the coordinator says so."""
        token = provider.token(header, **claims)

        def answer():
            status, _, headers = self.call("/api/custos/v1/clusters", Authorization="Bearer " + token)
            self.assertEqual(status == 503, "Retry-After" in headers)
            return status if status != 503 else None
        return wait_for("the provider's keys are there", answer, 30)

    def test_tokens_of_identity_providers(self):
        self.assertEqual(self.bearer(self.provider), 200)
        self.assertEqual(self.bearer(self.provider, aud="other"), 401)
        self.assertEqual(self.bearer(self.provider, groups=["sales"]), 403)
        self.assertEqual(self.bearer(self.provider, exp=int(time.time()) - 3600), 401)
        self.assertEqual(self.bearer(self.provider, {"typ": None}), 200, "typ may be left out")
        self.assertEqual(self.bearer(self.provider, {"typ": "at+jwt"}), 401)
        self.assertEqual(self.bearer(self.provider, {"kid": "none"}), 401)
        self.provider.rotate("two")
        self.assertEqual(self.bearer(self.provider), 200, "the key is new")
        self.assertEqual(self.bearer(self.old), 200, "it has TLS 1.2 only")
        self.late.start()
        self.assertEqual(self.bearer(self.late), 200, "it was away when the coordinator started")

    def knows_the_other_side(self):
        """This coordinator is on both sides: the node sees an issuer that it has to be told of."""
        s = self.stack
        _, session, _ = self.log_in("alice@example.org", PASSWORD)

        def ask(path, method="GET", body=None):
            return self.call(path, method, body, vmware_api_session_id=session)[:2]
        s.custos("provider", "create", "vault", "--native")
        s.custos("inventory", "add-cluster", "fleet", "--type", "trusted")
        s.custos("services", "register", "--service-ca", s.admin / "ca.crt",
                 "--trust-authority-cluster", "demo", "--address",
                 f"127.0.0.1:{s.nodes['n1']['port']}")
        s.custos("services", "use", "--trust-authority-cluster", "demo")
        providers = "/api/custos/v1/trusted-clusters/fleet/key-providers"
        self.assertEqual(ask(providers)[1]["error_type"], "RESOURCE_INACCESSIBLE")

        status, own = ask("/api/vcenter/trusted-infrastructure/principal")
        self.assertEqual(status, 200)
        spec = {"issuer_alias": own.pop("name"), **own}
        status, profile = ask(PRINCIPALS, "POST", spec)
        self.assertEqual(status, 201, profile)
        self.assertEqual(ask(PRINCIPALS, "POST", spec)[1]["error_type"], "ALREADY_EXISTS")
        status, found = ask(providers)
        self.assertEqual(status, 200, found)
        self.assertEqual([(one["provider"], one["type"]) for one in found], [("vault", "native")])
        self.assertEqual(ask(f"{PRINCIPALS}/{profile}")[1]["health"], "OK")
        self.assertEqual(ask(f"{PRINCIPALS}/{profile}", "DELETE")[0], 204)
        self.assertEqual(ask(providers)[1]["error_type"], "RESOURCE_INACCESSIBLE")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
