#!/usr/bin/env python3
"""The network of an initramfs of initramfs-tools: the real scripts, ipconfig and BusyBox in a network
namespace, with dnsmasq at the other end of the cable. Bonds and VLANs need a kernel that has them, and are
tested by tests/machine/server_test.py. Run by ctest; --binaries says where the programs are. Exit code 77:
this machine does not allow the namespaces that the test needs."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import machines
from initramfs_kinds import InitramfsTools
from initramfs_sandbox import Sandbox, mount, unmount
from stack import test_arguments, wait_for

INSIDE = "CUSTOS_NETWORK_INSIDE"
BINARIES = None
NODE, NODE_V4, NODE_V6 = "node.example.org", "198.51.100.1", "2001:db8:1::1"
# The router has the node's addresses, too, so they can be reached only through a default route.
ROUTER = f"""ip link set lo up
sysctl -qw net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
ip link add name far type veth peer name eth0 netns {{machine}}
for address in 192.0.2.1/24 2001:db8::1/64; do ip address add $address dev far; done
for address in {NODE_V4} {NODE_V6}; do ip address add $address dev lo; done
ip link set far up
exec dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --leasefile-ro --no-ping \\
  --dhcp-range=192.0.2.9,192.0.2.9 --dhcp-range=2001:db8::,ra-only --ra-param=far,4 \\
  --dhcp-option=option:domain-name,example.org --host-record={NODE},{NODE_V4},{NODE_V6}
"""
# This is how dropbear-initramfs starts.
DROPBEAR = """(configure_networking; : >/run/listening; exec busybox sleep 600) </dev/null >/dev/null 2>&1 &
echo $! >/run/dropbear.pid
"""
INIT = "export IP= DEVICE= BOOTIF=\n" + InitramfsTools.INIT + "export starttime=$(_uptime)\n"


def output(*command):
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


class Network(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        shared = pathlib.Path(tempfile.mkdtemp(prefix="custos-network-"))
        cls.addClassCleanup(shared.rmdir)
        cls.box = box = Sandbox(BINARIES, shared)
        cls.addClassCleanup(box.close)
        mount("--bind", box.write("busybox-ip", '#!/bin/sh\nexec busybox ip "$@"\n'), box.root / "usr/bin/ip")
        (box.root / "busybox-ip").chmod(0o755)
        box.write("etc/custos/root/initramfs.json", "{}")
        box.write("etc/custos/host.toml", 'tcti = "device:/dev/no-tpm"\n')
        box.write("etc/resolv.conf", "nameserver 127.0.0.53\nnameserver 2001:db8::1\n")
        box.run(InitramfsTools.MAKE)
        cls.made = box.root / InitramfsTools.made
        shutil.copy(cls.made / "etc/custos/root/resolv.conf", box.root / "etc/custos/root")
        shutil.copy("/usr/bin/getent", cls.made)
        for folder in ("lib", "lib64"):
            (cls.made / folder).symlink_to(f"usr/{folder}")
        output("sysctl", "-qw", "net.ipv6.conf.default.accept_dad=0")
        # pylint: disable-next=consider-using-with
        router = subprocess.Popen(["unshare", "--net", "sh", "-ec", ROUTER.format(machine=os.getpid())],
                                  stderr=subprocess.DEVNULL)
        cls.addClassCleanup(router.wait)
        cls.addClassCleanup(router.kill)
        wait_for("the cable", lambda: "eth0" in output("ip", "link"))

    def boot(self, arguments="", settings="", before=""):
        """Runs the initramfs as far as the prompt for a passphrase."""
        box = self.box
        box.power_on(f"custos.unlock=0 {arguments}")
        (box.root / "run/net-eth0.conf").unlink()
        (box.root / "etc/resolv.conf").unlink(missing_ok=True)
        box.write("etc/custos/initramfs-network", settings)
        mount("-t", "sysfs", "sys", box.root / "sys")
        self.addCleanup(self.power_off)
        box.run(f"PATH=$PATH:/usr/lib/klibc/bin\n{INIT}run_scripts /scripts/init-top\n{before}\n"
                "run_scripts /scripts/local-top; true")

    def power_off(self):
        self.box.run("[ ! -e /run/dropbear.pid ] || kill $(cat /run/dropbear.pid)")
        self.start_system()
        unmount(self.box.root / "sys")
        output("ip", "address", "flush", "dev", "eth0")
        output("ip", "link", "set", "eth0", "down")

    def start_system(self):
        """Returns the addresses that the system finds."""
        self.box.run(INIT + "run_scripts /scripts/init-bottom; true")
        return self.addresses()

    def addresses(self):
        return output("ip", "-brief", "address", "show", "dev", "eth0", "scope", "global")

    def expect_node(self, address, name=NODE):
        """The name is resolved with nothing but the libraries and files that the hook has copied."""
        resolver = self.box.root / "etc/resolv.conf"

        def reached():
            if not resolver.exists():
                return False
            shutil.copy(resolver, self.made / "etc")
            database = "ahostsv6" if ":" in address else "ahostsv4"
            found = subprocess.run(["chroot", self.made, "/getent", database, name], capture_output=True,
                                   text=True, check=False).stdout
            return address in found and subprocess.run(["busybox", "ping", "-c1", "-W1", address],
                                                       capture_output=True, check=False).returncode == 0
        wait_for(f"{name} answers at {address}", reached)

    def test_dhcp_is_the_default_and_lasts_until_the_system_starts(self):
        self.boot()
        self.expect_node(NODE_V4, "node")
        self.assertNotIn("192.0.2.9", self.start_system())

    def test_the_network_of_dropbear_is_used_and_left_alone(self):
        self.boot(before=DROPBEAR)
        self.expect_node(NODE_V4)
        wait_for("dropbear listens", (self.box.root / "run/listening").exists)
        self.assertIn("192.0.2.9", self.start_system())

    def test_dropbear_starts_again_when_the_network_comes_after_it_gave_up(self):
        script = self.box.write("scripts/init-premount/dropbear",
                                f"#!/bin/sh\n. /scripts/functions\n{DROPBEAR}")
        script.chmod(0o755)
        self.addCleanup(script.unlink)
        self.boot(before="true & echo $! >/run/dropbear.pid; wait")
        wait_for("dropbear listens", (self.box.root / "run/listening").exists)
        self.expect_node(NODE_V4)

    def test_an_interface_of_another_script_is_used_and_left_alone(self):
        self.boot("nameserver=192.0.2.1", before="ip link set eth0 up; ip address add 192.0.2.7/24 dev eth0; "
                                                 "ip route add default via 192.0.2.1")
        self.expect_node(NODE_V4)
        self.assertIn("192.0.2.7/24", self.start_system())

    def test_the_kernels_arguments_override_the_file(self):
        self.boot("ip=192.0.2.8::192.0.2.1:25::eth0:none:192.0.2.1", "ip=192.0.2.7:::24::eth0:none\n")
        self.expect_node(NODE_V4)
        self.assertIn("192.0.2.8/25", self.addresses())

    def test_a_static_ipv6_address_is_enough_for_custos_and_dropbear(self):
        self.boot(settings="# ip=dhcp\nip=[2001:db8::7]::[2001:db8::1]:64::eth0:none\n"
                           "nameserver=[2001:db8::1]\n", before=DROPBEAR)
        self.expect_node(NODE_V6)
        wait_for("dropbear listens", (self.box.root / "run/listening").exists)
        self.assertIn("2001:db8::7/64", self.addresses())
        self.assertNotIn("192.0.2", self.addresses())
        self.assertNotIn("2001:db8", self.start_system())

    def test_router_advertisements_and_the_hosts_name_server_are_enough(self):
        self.boot("ip=eth0:auto6")
        self.expect_node(NODE_V6)
        self.assertEqual(self.box.read("etc/resolv.conf"), "nameserver 2001:db8::1\n")

    def test_a_wrong_setting_is_named_and_does_not_stop_the_boot(self):
        self.boot(settings="vlan=servers:eth0 bond=bond0 ip=eth0:dhcp6 ip=[2001:db8::7] bridge=br0:eth0\n"
                           "ip=eth0:dhcp")
        for setting in ("vlan=servers", "bond=bond0", "ip=eth0:dhcp6", "ip=[2001:db8::7]", "bridge=br0:eth0"):
            self.assertIn(f"{setting} is ignored", self.box.screen)
        self.expect_node(NODE_V4)

    def test_custos_runs_after_every_script_that_does_not_wait_for_it(self):
        for name, prerequisites in (("vlan", ""), ("zz-bond", "vlan"), ("cryptroot", "custos custos-end")):
            script = self.box.write(f"scripts/local-top/{name}", f"#!/bin/sh\necho {prerequisites}\n")
            script.chmod(0o755)
            self.addCleanup(script.unlink)
        self.assertEqual(self.box.run("/scripts/local-top/custos prereqs").split(), ["vlan", "zz-bond"])


if __name__ == "__main__":
    if INSIDE not in os.environ:
        if reason := machines.why_not():
            print(f"skipped: {reason}")
            sys.exit(77)
        sys.exit(subprocess.run(["unshare", "--mount", "--net", sys.executable, *sys.argv], check=False,
                                env={**os.environ, INSIDE: "1", "PATH": "/usr/sbin:/usr/bin"}).returncode)
    BINARIES = test_arguments().binaries
    unittest.main()
