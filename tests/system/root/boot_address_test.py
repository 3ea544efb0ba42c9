#!/usr/bin/env python3
"""An initramfs reaches a node by an IPv6 address, and by a name that also has an IPv4 address without a
route. The test has a network, a name server and a resolv.conf of its own. Run by ctest; --binaries says where
the programs are. Exit code 77: namespaces cannot be made here."""

import pathlib
import shutil
import socket
import socketserver
import struct
import sys
import tempfile
import threading
import unittest

import machines
from administrator import make_native_provider
from booting_host import BootingHost
from stack import Stack, test_arguments

BINARIES = None
NAME, OTHER_NAME = "node.example.org", "other.example.org"
RECORDS = {1: socket.inet_aton("192.0.2.1"), 28: socket.inet_pton(socket.AF_INET6, "::1")}  # A, AAAA


class NameServer(socketserver.UDPServer):
    """Gives every name the same two records (RFC 1035, 4.1)."""
    address_family = socket.AF_INET6

    def finish_request(self, request, client_address):
        query, connection = request
        question = query[12:query.index(0, 12) + 5]
        kind, = struct.unpack(">H", question[-4:-2])
        record = struct.pack(">HHHIH", 0xC00C, kind, 1, 0, len(RECORDS[kind])) + RECORDS[kind]
        connection.sendto(query[:2] + struct.pack(">5H", 0x8180, 1, 1, 0, 0) + question + record,
                          client_address)


class StackWithIpv6(Stack):
    def init_cluster(self, name):
        n = self.new_node(name)
        self.custos("cluster", "init", "--data-dir", n["dir"], "--name", "demo", "--node-name", name,
                    "--issuer", n["url"], "--addresses", f"127.0.0.1,::1,{NAME}",
                    "--cluster-address", f"127.0.0.1:{n['link']}", "--admin-dir", self.admin,
                    "--node-key", "file")
        self.start(name, self.binaries / "custos-node", "--data-dir", n["dir"], "--listen",
                   f"[::]:{n['port']}", "--ops-listen", f"127.0.0.1:{n['ops']}", "--cluster-listen",
                   f"127.0.0.1:{n['link']}")
        self.ready(name, n["ops"])


class Addresses(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-addresses-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        machines.command("ip", "link", "set", "lo", "up")
        for name, text in (("resolv.conf", "nameserver ::1\n"), ("nsswitch.conf", "")):
            (folder / name).write_text(text)
            machines.command("mount", "--bind", folder / name, f"/etc/{name}")
        server = NameServer(("::1", 53), socketserver.BaseRequestHandler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.server_close)
        cls.addClassCleanup(server.shutdown)
        s = StackWithIpv6(folder, BINARIES)
        cls.addClassCleanup(s.close)
        cls.host = BootingHost(s, "web-1")
        s.start_cluster(("n1",))
        s.trust_and_image("web-1")
        make_native_provider(s, "root", "--claim", "phase=initramfs")
        s.start_host("web-1")
        s.connect_hosts(nodes_at="[::1]")
        s.wait_state("web-1", "attested")
        cls.host.bind()
        cls.bound = cls.host.token()

    def boot_with_node_at(self, hostname):
        self.host.set_token({**self.bound, **{kind: [{**self.bound[kind][0], "hostname": hostname}]
                                              for kind in ("attestation", "kms")}})
        return self.host.reboot()

    def test_a_node_is_reached_by_its_ipv6_address(self):
        done = self.boot_with_node_at(self.bound["kms"][0]["hostname"])
        self.assertEqual((self.bound["kms"][0]["hostname"], done.returncode), ("::1", 0), done.stderr)

    def test_a_node_is_reached_by_a_name_whose_ipv4_address_has_no_route(self):
        self.assertIn("Network is unreachable", self.boot_with_node_at("192.0.2.1").stderr)
        done = self.boot_with_node_at(NAME)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_name_that_is_not_in_the_certificate_is_refused(self):
        self.assertIn("hostname mismatch", self.boot_with_node_at(OTHER_NAME).stderr)


if __name__ == "__main__":
    if not machines.inside():
        if reason := machines.why_not():
            print(f"skipped: {reason}")
            sys.exit(77)
        machines.enter()
    BINARIES = test_arguments().binaries
    unittest.main()
