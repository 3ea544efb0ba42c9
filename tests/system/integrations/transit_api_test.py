#!/usr/bin/env python3
"""Tests the tokens, limits and errors of custos-transit with a real agent and node. Run by ctest; --binaries
is the folder of the programs."""

import base64
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import resource
import signal
import socket
import tempfile
import unittest

from integration_site import attest_all, rotate

from ports import free_ports
from stack import Stack, test_arguments, wait_for

BINARIES = None


def b64(value):
    return base64.b64encode(value).decode()


class TransitApi(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-api-")))
        cls.stack = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(cls.stack.close)
        cls.stack.add_host("web-1", "6.1.0-1")
        attest_all(cls.stack, "transit")
        cls.port = free_ports(1)
        cls.command = (BINARIES / "custos-transit", "--programs", cls.folder / "programs")
        cls.start()

    @classmethod
    def start(cls):
        (cls.folder / "transit.log").unlink(missing_ok=True)
        cls.stack.start("transit", *cls.command, "--agent-socket", cls.stack.hosts["web-1"]["socket"],
                        "--cache-seconds", 1, "--listen", cls.folder / "sock", f"127.0.0.1:{cls.port}")
        cls.stack.wait_logged("transit", f"127.0.0.1:{cls.port}")

    def setUp(self):
        self.name = self.id().rsplit(".", 1)[1]
        self.token = self.transit("add", self.name).stdout.strip()

    def transit(self, *arguments):
        return self.stack.run(*self.command, *arguments, check=False)

    def connect(self):
        return contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60))

    def call(self, path, token=None, over=None, **body):
        """Returns the status, and the data or the error."""
        with contextlib.nullcontext(over) if over else self.connect() as connection:
            connection.request("POST", f"/v1/transit/{path}", json.dumps(body),
                               {"X-Vault-Token": self.token if token is None else token})
            response = connection.getresponse()
            document = json.loads(response.read())
        return response.status, document.get("data") or document["errors"][0]

    def ok(self, path, **body):
        status, data = self.call(path, **body)
        self.assertEqual(status, 200, data)
        return data

    def test_values_of_every_size_survive_a_kill(self):
        values = [b64(os.urandom(size)) for size in (0, 1, 32, 65, 256 * 1024)]
        sealed = [self.ok("encrypt/k", plaintext=value)["ciphertext"] for value in values]
        self.stack.stop("transit", signal.SIGKILL)
        self.start()
        self.assertEqual([self.ok("decrypt/k", ciphertext=one)["plaintext"] for one in sealed], values)
        self.assertEqual(self.call("encrypt/k", plaintext=b64(bytes(256 * 1024 + 1)))[0], 413)

    def test_a_stop_finishes_the_calls_in_flight(self):
        node, service = self.stack.children["n1"], self.stack.children["transit"]

        def node_has_unread_call():
            return any(line.split()[0] != "0" for line in self.stack.run(
                "ss", "-Htn", "state", "established", f"sport = :{self.stack.nodes['n1']['port']}"
            ).stdout.splitlines())

        def takes_no_call():
            try:
                return not self.call("keys/none", token="wrong")
            except (OSError, http.client.HTTPException):
                return True
        with concurrent.futures.ThreadPoolExecutor() as threads:
            node.send_signal(signal.SIGSTOP)
            try:
                sealing = threads.submit(self.ok, "encrypt/k", plaintext=b64(b"value"))
                wait_for("the call reaches the node", node_has_unread_call)
                service.terminate()
                wait_for("the service is stopping", takes_no_call)
            finally:
                node.send_signal(signal.SIGCONT)
        self.assertEqual(self.stack.wait_end("transit"), 0)
        self.start()
        self.assertEqual(self.ok("decrypt/k", ciphertext=sealing.result()["ciphertext"])["plaintext"],
                         b64(b"value"))

    def test_a_ciphertext_needs_its_program_key_name_and_context(self):
        made = self.ok("datakey/plaintext/k", context="YQ==", bits=512)
        self.assertEqual(len(base64.b64decode(made["plaintext"])), 64)
        right = {"ciphertext": made["ciphertext"], "context": "YQ=="}
        self.assertEqual(self.ok("decrypt/k", **right)["plaintext"], made["plaintext"])
        self.assertEqual(self.call("decrypt/other", **right)[0], 400)
        for wrong in ({"context": "Yg=="}, {"context": "", "associated_data": "YQ=="}):
            self.assertEqual(self.call("decrypt/k", **{**right, **wrong})[0], 400)
        other = self.transit("add", "other").stdout.strip()
        for operation in ("decrypt", "rewrap"):
            self.assertEqual(self.call(f"{operation}/k", other, **right),
                             (400, "the ciphertext belongs to another program"))
        self.assertNotIn("plaintext", self.ok("datakey/wrapped/k"))

    def test_a_ciphertext_needs_a_source_that_its_program_has_had(self):
        def add(*options):
            return self.transit("add", self.name, "--replace", "--yes", *options).stdout.strip()

        self.stack.custos("host-group", "create", "everyone", "--hosts", "*")
        sealed = self.ok("encrypt/k", plaintext="YQ==")["ciphertext"]
        self.transit("remove", self.name, "--yes")
        self.assertEqual(self.call("decrypt/k", add("--host-group", "everyone"), ciphertext=sealed)[0], 200)
        status, text = self.call("decrypt/k", add("--also-open", "transit:everyone"), ciphertext=sealed)
        self.assertEqual((status, text.split()[-2:]), (400, ["--also-open", "transit"]))
        self.assertEqual(self.call("decrypt/k", add("--also-open", "transit"), ciphertext=sealed)[0], 200)

    def test_a_program_without_a_record_of_its_sources_opens_only_those_that_it_has_used(self):
        def use(group, form):
            """The first format has no sources. Nor has custos-kubernetes, which works in the same way."""
            file = self.folder / "programs" / f"{self.name}.json"
            record = {**json.loads(file.read_text()), "format": form, "host_group": group}
            record.pop("also_open", None)
            file.write_text(json.dumps(record))
            return self.ok("encrypt/k", plaintext="YQ==")["ciphertext"]

        for group in ("former", "foreign", "current"):
            self.stack.custos("host-group", "create", group, "--hosts", "web-1")
        former, foreign = use("former", 2), use("foreign", 2)
        use("current", 1)
        for key in self.stack.custos_json("key", "list", "--search", self.name):
            if key["owner"] == "group:foreign":  # Now it is like a key that another host has made.
                self.stack.custos("key", "forget", key["id"], "--yes")
        self.assertEqual(self.call("decrypt/k", ciphertext=former)[0], 200)
        status, text = self.call("decrypt/k", ciphertext=foreign)
        self.assertEqual((status, text.split()[-2:]), (400, ["--also-open", "transit:GROUP"]))

    def test_a_repeated_add_or_remove_changes_nothing(self):
        file = self.folder / "repeated"
        tokens = [(self.transit("add", "repeated", "--token-file", file).returncode, file.read_text())
                  for _ in range(2)]
        self.assertEqual(tokens, [(0, tokens[0][1])] * 2)
        other = self.transit("add", "repeated", "--token-file", file, "--provider", "other")
        self.assertIn("--replace", other.stderr)
        self.assertEqual([self.transit("remove", "repeated", *yes).returncode for yes in (["--yes"], [])],
                         [0, 0])

    def test_tokens_are_replaced_and_removed_at_once(self):
        sealed = self.ok("encrypt/k", plaintext="YQ==")["ciphertext"]
        for wrong in ("", self.name, self.token[:-1], f"../programs/{self.token}"):
            self.assertEqual(self.call("decrypt/k", wrong, ciphertext=sealed)[0], 403)
        self.assertIn("--replace", self.transit("add", self.name).stderr)
        for unconfirmed in (("add", self.name, "--replace"), ("remove", self.name)):
            self.assertEqual(self.transit(*unconfirmed).returncode, 64)
        self.ok("decrypt/k", ciphertext=sealed)
        new = self.transit("add", self.name, "--replace", "--yes").stdout.strip()
        self.assertEqual(self.call("decrypt/k", ciphertext=sealed)[0], 403)
        self.assertEqual(self.call("decrypt/k", new, ciphertext=sealed), (200, {"plaintext": "YQ=="}))
        self.assertIn(f"{self.name}: provider transit", self.transit("list").stdout)
        self.assertEqual(self.transit("remove", self.name, "--yes").returncode, 0)
        self.assertEqual(self.call("decrypt/k", new, ciphertext=sealed)[0], 403)

    def test_an_existing_token_file_is_kept(self):
        file = self.folder / "token"
        file.write_text("mine")
        self.assertEqual(self.transit("add", "kept", "--token-file", file).returncode, 73)
        self.assertEqual(file.read_text(), "mine")
        self.assertNotIn("\nkept:", "\n" + self.transit("list").stdout)

    def test_a_replaced_token_file_keeps_its_access_unless_it_was_public(self):
        file = self.folder / "replaced"
        file.touch()
        for before, after in ((0o640, 0o640), (0o644, 0o600)):
            file.chmod(before)
            self.transit("add", self.name, "--replace", "--yes", "--token-file", file)
            self.assertEqual(file.stat().st_mode & 0o777, after)
            self.assertEqual(self.call("datakey/wrapped/k", file.read_text().strip())[0], 200)

    def test_an_idle_program_appears_in_the_register(self):
        self.assertEqual(self.stack.stop("transit"), 0)
        self.start()
        wait_for("its key is listed", lambda: self.stack.custos_json("key", "list", "--search", self.name))

    def test_rewrap_follows_a_rotation(self):
        old = self.ok("encrypt/k", plaintext="YQ==")
        primary_key = rotate(self.stack, "transit").encode()
        new = wait_for("the version changes", lambda: (data := self.ok(
            "rewrap/k", ciphertext=old["ciphertext"]))["key_version"] != old["key_version"] and data)
        self.assertEqual([primary_key in base64.b64decode(one["ciphertext"].split(":")[2])
                          for one in (old, new)], [True, False])
        self.assertEqual(self.ok("decrypt/k", ciphertext=new["ciphertext"])["plaintext"], "YQ==")

    def test_many_values_share_one_revocable_key(self):
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            made = list(pool.map(lambda i: self.ok(f"datakey/plaintext/k{i}"), range(1000)))
        [key] = self.stack.custos_json("key", "list", "--kind", "transit", "--search", self.name)
        self.stack.custos("key", "revoke", key["id"], "--yes")
        wait_for("the key is refused",
                 lambda: "is revoked" in self.call("decrypt/k0", ciphertext=made[0]["ciphertext"])[1])

    def test_idle_strangers_lock_no_program_out(self):
        hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
        with self.connect() as kept:
            self.ok("datakey/wrapped/k", over=kept)
            for _ in range(1200):
                self.enterContext(socket.create_connection(("127.0.0.1", self.port), 60))
            self.ok("datakey/wrapped/k")
            self.ok("datakey/wrapped/k", over=kept)

    def test_it_listens_only_locally_and_replaces_no_live_socket_or_file(self):
        (self.folder / "file").touch()
        for address, code in (("192.0.2.1:290", 78), ("0.0.0.0:290", 78), (self.folder / "sock", 69),
                              (self.folder / "file", 69)):
            self.assertEqual(self.transit("--listen", address).returncode, code, address)

    def test_neutral_members_change_nothing_and_each_key_has_its_own_version(self):
        def version():
            return self.ok("encrypt/k", plaintext="", nonce="", key_version="0",
                           convergent_encryption=False)["key_version"]
        first = version()
        self.ok("encrypt/k", plaintext="", key_version=first)
        self.assertEqual(self.call("encrypt/k", plaintext="", convergent_encryption="true")[0], 400)
        [entry] = self.stack.custos_json("key", "list", "--search", self.name)
        self.stack.custos("key", "revoke", entry["id"], "--yes")
        wait_for("the service has a new key", lambda: version() != first)

    def test_add_warns_of_a_group_that_lacks_the_host(self):
        add = ("--agent-socket", self.stack.hosts["web-1"]["socket"], "add", "--host-group", "late")
        self.assertIn("does not exist", self.transit(*add, "early").stderr)
        self.stack.custos("host-group", "create", "late", "--hosts", "web-1")
        self.assertRegex(self.transit(*add, "later").stderr, r"\AAdded .*\n\Z")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
