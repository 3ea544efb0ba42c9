#!/usr/bin/env python3
"""Unusual names and addresses of servers, and name servers that stop answering. Run by ctest; --binaries is
the folder of the programs."""

import json
import socket
import socketserver
import threading

from aging_site import main
from bound_site import BIND, BUILD_INITRAMFS, BoundSiteTest
from machines import BRIDGE, NETWORK, command
from release.released_site import ADDRESSES, HOST, LAPTOP

WORKING, SILENT = f"{NETWORK}.1", f"{NETWORK}.2"
INIT = "init prod --secret-file secret --node-key file"


class NameServer(socketserver.DatagramRequestHandler):
    """Answers questions for the IPv4 addresses of the site's machines (RFC 1035, 4.1)."""

    def handle(self):
        query = self.rfile.read()
        octet = ADDRESSES.get(query[13:13 + query[12]].decode())
        answers = int(octet is not None and query.endswith(bytes([0, 1, 0, 1])))
        self.wfile.write(query[:2] + bytes([0x81, 0x80, 0, 1, 0, answers, 0, 0, 0, 0]) + query[12:])
        if answers:
            self.wfile.write(bytes.fromhex("c00c 0001 0001 00000000 0004"))
            self.wfile.write(socket.inet_aton(f"{NETWORK}.{octet}"))


class Names(BoundSiteTest):

    def use_name_servers(self, name, *servers):
        self.run_on(name, f"""sed -i '/ n[123]$/d' /etc/hosts; sed -i '/^hosts/s/$/ dns/' /etc/nsswitch.conf
rm -f /etc/resolv.conf; printf 'nameserver %s\\n' {' '.join(servers)} > /etc/resolv.conf""")

    def test_silent_name_servers_stop_nothing(self):
        self.set_up_new_site()
        self.run_on(HOST, f"{BIND}; {BUILD_INITRAMFS}")
        command("ip", "address", "add", f"{SILENT}/24", "dev", BRIDGE)
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).bind((SILENT, 53))
        server = self.enterContext(socketserver.UDPServer((WORKING, 53), NameServer))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        for name in (LAPTOP, "n2"):
            self.use_name_servers(name, SILENT, WORKING)
        self.site.systemctl("restart", ["n2"])
        self.site.wait_answer("cluster status --node https://n2.example.org", lambda status: sorted(
            one["link"] for one in status["members"]) == ["self", "up", "up"])
        self.use_name_servers(HOST, SILENT)
        self.boot_host()

    def test_a_join_checks_the_address_and_a_name_can_be_corrected(self):
        self.set_up_machines()
        token = json.loads(self.run_on("n1", f"custos --json {INIT}").stdout)["second_node_token"]
        join = f"custos join {token} --node-key file"
        self.run_on("n2", "echo 127.0.1.1 private >> /etc/hosts")
        self.assert_fails("n2", f"{join} --address private", "cannot reach this server")
        self.assert_fails("n2", f"{join} --address {NETWORK}.99", "cannot reach this server")
        self.run_on("n2", f"{join}")
        self.assertIn(":8444", self.run_on("n2", """echo 'listen = "[::]:8444"' >edited.toml
env $(sed -n s/^Environment=//p /etc/systemd/system/custos-coordinator.service.d/setup.conf) \\
  custos-coordinator --config edited.toml --print-config""").stdout)
        self.run_on("n1", "sed -i '/ n2$/d' /etc/hosts")
        for name in "n1", "n2":
            self.run_on(name, f"echo {NETWORK}.{ADDRESSES['n2']} keys-2.example.org >> /etc/hosts")
        self.run_on("n2", "custos cluster set-address keys-2.example.org")
        self.wait_success("n1", "custos services list | grep keys-2.example.org")
        self.wait_success("n1", "custos status | grep '2 of 2 nodes'")
        self.wait_success("n1", "custos coordinator list | grep keys-2.example.org")

    def test_odd_addresses(self):
        self.set_up_machines()
        self.assert_fails("n1", f"custos {INIT} --address db_2", "db_2 cannot be in a certificate")
        self.assertIn("another --address", self.run_on("n1", f"custos {INIT} --address localhost").stderr)
        self.run_on("n1", """ip address add fd00:443a::1/128 dev lo nodad
token=$(custos admin token ann --role auditor)
XDG_CONFIG_HOME=~/ann custos login 'https://[fd00:443a::1]' $token""")


if __name__ == "__main__":
    main()
