#!/usr/bin/env python3
"""With Debian 13's OpenSSL and its settings, our programs agree on a post-quantum key exchange. The test
reads the group from each ServerHello on the wire. Run by ctest; --binaries says where the programs are."""

import pathlib
import re
import shutil
import sys
import tempfile
import unittest

import debian_root
from launchers import WithLibraries
from stack import Failed, Relay, Stack, test_arguments

BINARIES = None
DEBIAN_13 = None
MANUAL = pathlib.Path(__file__).resolve().parents[3] / "docs/reference/performance.md"
X25519, X25519MLKEM768 = 0x001D, 0x11EC
KEY_SHARE = 51
# A handshake record that begins with a ServerHello (RFC 8446, 4.1.3), up to its session id.
SERVER_HELLO = re.compile(rb"\x16\x03\x03..\x02\x00..\x03\x03.{32}", re.DOTALL)
VARIABLES = [f"CUSTOS_{program}TLS_GROUPS" for program in ("", "NODE_", "COORDINATOR_", "HOST_")]


def chosen_groups(wire):
    """Returns the groups that servers chose in the recorded bytes."""
    def number(at):
        return int.from_bytes(wire[at:at + 2], "big")

    groups = set()
    for hello in SERVER_HELLO.finditer(wire):
        at = hello.end() + 1 + wire[hello.end()] + 3  # The session id, cipher suite and compression.
        at, end = at + 2, at + 2 + number(at)
        while at < end:
            if number(at) == KEY_SHARE:
                groups.add(number(at + 4))
            at += 4 + number(at + 2)
    return groups


class PostQuantum(unittest.TestCase):
    def groups_of_a_site(self, setting):
        """Runs a site whose programs all have this `tls-groups`. Returns the groups of each kind of
        connection."""
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-post-quantum-"))
        self.addCleanup(shutil.rmtree, folder)
        libraries = next(DEBIAN_13.glob("usr/lib/*-linux-gnu"))
        settings = DEBIAN_13 / "etc/ssl/openssl.cnf"
        self.assertTrue(settings.exists())
        programs = WithLibraries(
            folder, BINARIES, [libraries], next(libraries.glob("ld-linux*")),
            {"OPENSSL_CONF": settings, **dict.fromkeys(VARIABLES, setting)})
        site = folder / "site"

        def recorded(name, port):
            relay = Relay(port, site / f"wire-{name}.bin")
            self.addCleanup(relay.close)
            return relay.port

        stack = Stack(site, programs.bin, relays=True,
                      link_front=lambda name, port: recorded(f"link-{name}", port))
        self.addCleanup(stack.close)
        stack.start_cluster()
        stack.add_host("web-1", "linux")
        stack.start_host("web-1")
        stack.trust_and_image("web-1")
        stack.connect_hosts()
        stack.wait_state("web-1", "attested")
        stack.custos("host", "list", environment={
            "CUSTOS_COORDINATOR": f"https://127.0.0.1:{recorded('coordinator', stack.coordinator_port)}"})
        programs.check_loaded([libraries / "libssl.so.3", libraries / "libcrypto.so.3"])
        return {kind: set().union(*(chosen_groups(file.read_bytes()) for file in site.glob(files)))
                for kind, files in (("host to node", "wire-n?.bin"), ("node to node", "wire-link-*.bin"),
                                    ("custos to coordinator", "wire-coordinator.bin"))}

    def check(self, setting, group):
        found = self.groups_of_a_site(setting)
        self.assertEqual(found, dict.fromkeys(found, {group}))

    def test_it_is_the_default(self):
        self.check("", X25519MLKEM768)

    def test_the_setting_in_the_manual_keeps_it(self):
        settings = set(re.findall(r'tls-groups = "([^"]+)"', MANUAL.read_text()))
        self.assertTrue(settings)
        for setting in settings:
            self.check(setting, X25519MLKEM768)

    def test_a_list_without_it_turns_it_off(self):
        self.check("X25519:P-256", X25519)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    try:
        if debian_root.why_not():
            raise Failed(debian_root.why_not())
        DEBIAN_13 = debian_root.cached("trixie", "openssl")
    except Failed as failure:
        print(f"skipped: {failure}")
        sys.exit(77)
    unittest.main()
