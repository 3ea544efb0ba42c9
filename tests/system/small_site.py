"""One node and a coordinator, which tests call as different people."""

import base64
import hmac
import http.client
import json
import pathlib
import shutil
import ssl
import tempfile
import unittest

from stack import Stack, test_arguments

ARGUMENTS = []


class SmallSite(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-site-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.stack = Stack(self.folder / "stack", ARGUMENTS[0].binaries)
        self.addCleanup(self.stack.close)
        self.stack.start_cluster(("n1",))
        self.node, self.coordinator = self.stack.nodes["n1"]["port"], self.stack.coordinator_port

    def add_person(self, name, *options, folder=None):
        """Returns the path of the new certificate and key, without their endings."""
        folder = folder or self.folder
        role = () if {"--read-only", "--role"} & set(options) else ("--role", "administrator")
        self.stack.custos("admin", "add", name, "--out-dir", folder, *role, *options)
        return folder / name

    def connect(self, port, person=None):
        person = person or self.stack.admin / "admin"
        context = ssl.create_default_context(cafile=self.stack.admin / "trusted.pem")
        context.load_cert_chain(f"{person}.crt", f"{person}.key")
        connection = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=60)
        self.addCleanup(connection.close)
        return connection

    def call(self, port, line, body=None, person=None, headers=None):
        """Sends a request such as "PUT /path", and returns the status and the text of the answer."""
        return send(self.connect(port, person), line, body, headers)

    def report(self):
        return json.loads(self.stack.custos("report", "--format", "json", check=False).stdout)


def code_of(secret, step):
    """Returns the code that an app shows for a secret in base32, in this step of 30 seconds."""
    mac = hmac.digest(base64.b32decode(secret), step.to_bytes(8, "big"), "sha1")
    return f"{(int.from_bytes(mac[mac[-1] & 15:][:4], 'big') & 0x7FFFFFFF) % 10**6:06}"


def send(connection, line, body=None, headers=None):
    connection.request(*line.split(), None if body is None else json.dumps(body),
                       {"Content-Type": "application/json", **(headers or {})})
    answer = connection.getresponse()
    return answer.status, answer.read().decode(errors="replace")


def main(**more):
    ARGUMENTS.append(test_arguments(**more))
    unittest.main()
