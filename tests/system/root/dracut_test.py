#!/usr/bin/env python3
"""The network of an initramfs that the real dracut has made, against a real DHCP and DNS server, without a
virtual machine. Needs root, for namespaces. tests/machine/root_test.py boots such an initramfs."""

import pathlib
import socket
import subprocess
import sys
import tempfile
import unittest

import machines
from dracut_sandbox import PATH, Boot, make_initramfs, own_network, run
from stack import test_arguments

BINARIES = None
ROUTER, NODE = "192.0.2.1", "198.51.100.1"
ROUTER6, NODE6 = "2001:db8:1::1", "2001:db8:2::1"
LEASED = "192.0.2.77"
STATIC = f"ip=192.0.2.9::{ROUTER}:255.255.255.0::eth0:none nameserver={ROUTER}"
IPV4 = (f"--dhcp-range={LEASED},{LEASED}", "--no-ping", f"--host-record=node.example.org,{NODE}",
        "--domain=example.org")
IPV6 = ("--dhcp-range=2001:db8:1::77,2001:db8:1::77,slaac", "--enable-ra",
        f"--dhcp-option=option6:dns-server,[{ROUTER6}]", f"--host-record=node.example.org,{NODE6}")


class Cases:
    """The cases that every network module of dracut must pass."""
    # pylint: disable=no-member,invalid-name,attribute-defined-outside-init
    module = None
    units = ()  # those that the network needs, apart from custos-network.service

    @classmethod
    def install_packages(cls, files):
        (files / "etc/custos/root").mkdir(parents=True)
        (files / "etc/custos/root/initramfs.json").write_text("{}")
        (files / "etc/custos/initramfs-network").write_text(
            f"# ip=off\nrd.net.timeout.carrier=1 # ip=off\nnameserver=[{ROUTER6}]\n")

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-dracut-")))
        cls.install_packages(folder / "files")
        cls.tree = make_initramfs(folder, BINARIES, cls.module, folder / "files")
        cls.enterClassContext(own_network())
        for address in (NODE, NODE6):
            run("ip", "address", "add", address, "dev", "lo")
        cls.node = cls.enterClassContext(
            socket.create_server(("", 0), family=socket.AF_INET6, dualstack_ipv6=True))

    def start_daemons(self):
        """Starts what the network module itself runs."""

    def unpack(self, arguments, files):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-dracut-")))
        self.boot = boot = Boot(self.folder, self.tree, arguments, "port")
        self.addCleanup(boot.close)
        self.addCleanup(run, "ip", "link", "delete", "port")
        # No case may rely on the name server in the file that the initramfs was made with.
        for name, text in {"etc/cmdline.d/60-custos.conf": "rd.net.timeout.carrier=1", **dict(files)}.items():
            boot.write(name, text)
        return boot

    def power_on(self, arguments="", files=()):
        boot = self.unpack(arguments, files)
        boot.run("/usr/lib/systemd/system-generators/dracut-rootfs-generator /run/systemd/generator")
        boot.run(f"{boot.command_of('dracut-cmdline')} && {boot.command_of('dracut-pre-udev')}")
        self.queue = boot.start(boot.command_of("dracut-initqueue"))
        boot.start(boot.command_of("custos-network"))
        self.start_daemons()

    def connect(self, offers):
        """Plugs the cable in."""
        run("ip", "address", "add", f"{ROUTER}/24", "dev", "port")
        run("ip", "address", "add", f"{ROUTER6}/64", "dev", "port", "nodad")
        run("ip", "link", "set", "port", "up")
        server = self.enterContext(subprocess.Popen(
            ["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/#/",
             f"--dhcp-leasefile={self.folder}/leases", *offers], env=PATH, stderr=subprocess.DEVNULL))
        self.addCleanup(server.kill)

    def expect_node(self, name="node.example.org"):
        connect = f"(exec 3<>/dev/tcp/{name}/{self.node.getsockname()[1]}) 2>/dev/null"
        client = self.boot.start(f"until {connect}; do sleep 0.2; done")
        self.boot.wait_until(f"the initramfs reaches {name}", lambda: client.poll() == 0)

    def addresses(self):
        return self.boot.output("ip -brief address show dev eth0 scope global")

    def stop_network(self):
        self.boot.run(self.boot.command_of("custos-network", "ExecStopPost"))

    def open_root(self):
        self.boot.write("run/custos-root/ended", "")
        self.boot.write("dev/mapper/root", "")
        self.boot.wait_until("dracut's queue ends", lambda: self.queue.poll() is not None)
        self.assertNotIn("Could not boot", self.boot.screen.read_text())

    def test_asks_for_dhcp_and_leaves_no_address_to_the_system(self):
        self.power_on()
        self.connect(IPV4)
        self.expect_node("node")
        self.open_root()
        self.assertIn(LEASED, self.addresses())
        self.stop_network()
        self.assertNotIn(LEASED, self.addresses())
        self.assertEqual(self.boot.output("ip link show up dev eth0"), "")

    def test_uses_a_static_address_instead_and_hands_it_over(self):
        self.power_on(STATIC)
        self.connect(IPV4)
        self.expect_node()
        self.stop_network()
        self.assertEqual(self.addresses().split()[2:], ["192.0.2.9/24"])

    def test_uses_the_network_file_of_custos(self):
        self.assertEqual((self.tree / "etc/cmdline.d/60-custos.conf").read_text().split(),
                         ["rd.net.timeout.carrier=1", f"nameserver={ROUTER6}"])
        self.power_on(files={"etc/cmdline.d/60-custos.conf": STATIC})
        self.connect(IPV4)
        self.expect_node()
        self.assertEqual(self.addresses().split()[2:], ["192.0.2.9/24"])
        self.stop_network()
        self.assertNotIn("192.0.2.9", self.addresses())

    def test_works_without_ipv4(self):
        # dhclient would otherwise wait a minute for IPv4.
        own = self.tree / "etc/dhclient.conf"
        self.power_on(files={"etc/dhclient.conf": f"{own.read_text()}timeout 3; initial-interval 1;\n"}
                      if own.exists() else ())
        self.connect(IPV6)
        self.expect_node()

    def test_the_network_does_not_wait_for_the_disks_or_the_resume_that_wait_for_it(self):
        crypttab = {"etc/crypttab": "root /dev/vda2\nswap /dev/vda3\n"}
        plan = self.unpack("resume=/dev/mapper/swap", crypttab).plan()
        for unit in ("systemd-cryptsetup@root.service", "systemd-hibernate-resume@dev-mapper-swap.service"):
            self.assertIn("custos-unlock-root.service", plan[unit])
        for unit in ("custos-network.service", "dracut-initqueue.service", *self.units):
            self.assertNotIn("custos-unlock-root.service", plan[unit], unit)

    def test_boots_without_a_network(self):
        self.power_on("ip=eth0:dhcp ip=eth1:dhcp")
        self.open_root()


class Networkd(Cases, unittest.TestCase):
    module = "systemd-networkd"
    units = ("systemd-networkd.service",)

    def start_daemons(self):
        self.boot.start(f"mkdir -p /run/systemd; {self.boot.command_of('systemd-networkd')}")

    def test_uses_a_static_ipv6_address_with_a_name_server_in_brackets(self):
        self.power_on(f"ip=[2001:db8:1::9]::[{ROUTER6}]:64::eth0:none nameserver=[{ROUTER6}]")
        self.connect(IPV6[-1:])
        self.expect_node()

    def test_gives_up_missing_devices_but_never_the_root(self):
        """systemctl is modelled here, because systemd does not run."""
        boot = self.unpack("", {"dev/mapper/root": "", "etc/cmdline.d/99-custos.conf": ""})
        boot.run(boot.command_of("dracut-cmdline"))
        model = 'sleep() { :; }; . ' + boot.command_of("custos-missing-devices")
        boot.write("usr/bin/systemctl", '#!/bin/sh\n[ "$1" != list-jobs ] || exec cat /jobs\necho "$2 $3"\n')
        for device, expected in (("vdd", "stop dev-vdd.device"), ("mapper-root", "start emergency.target")):
            boot.write("jobs", f"7 dev-{device}.device start running\n8 initrd.target start waiting\n")
            self.assertEqual(boot.output(f"sh -c '{model}'"), f"{expected}\n")

    def test_saves_the_packed_network_files_for_check_boot(self):
        self.power_on(STATIC, {"etc/systemd/network/wired.network": "[Match]\nName=eth9\n"})
        self.assertEqual(self.boot.output("cd /tmp/custos-network.packed; echo *"), "wired.network\n")
        self.assertIn("eth0", self.boot.output("echo /etc/systemd/network/*"))

    def test_own_files_take_precedence(self):
        own = f"[Match]\nName=eth0\n[Network]\nAddress=192.0.2.9/24\nGateway={ROUTER}\nDNS={ROUTER}\n"
        self.power_on(files={"etc/systemd/network/wired.network": own})
        self.connect(IPV4)
        self.expect_node()
        self.assertEqual(self.addresses().split()[2:], ["192.0.2.9/24"])

    def test_does_not_start_the_emergency_while_custos_waits_for_a_node(self):
        # dracut gives up after three rounds of its queue.
        self.power_on("rd.retry=1", {"usr/lib/dracut/hooks/initqueue/settled/count.sh": "echo round\n"})
        self.boot.wait_until("five rounds", lambda: self.boot.screen.read_text().count("round\n") >= 5)
        self.assertNotIn("Could not boot", self.boot.screen.read_text())
        self.boot.write("run/custos-root/ended", "")
        self.boot.wait_until("the emergency", lambda: "Could not boot" in self.boot.screen.read_text())


class Legacy(Cases, unittest.TestCase):
    module = "network-legacy"

    def test_tries_again_when_the_switch_starts_late(self):
        self.power_on()
        self.boot.wait_until("a failed attempt", lambda: "has no carrier" in self.boot.screen.read_text())
        self.connect(IPV4)
        self.expect_node()

    def test_boots_without_a_network_that_the_administrator_has_asked_for(self):
        self.power_on("rd.neednet=1")
        self.assertTrue((self.boot.root / "usr/lib/dracut/hooks/initqueue/finished/wait-network.sh").exists())
        command = self.boot.command_of("custos-missing-devices")
        self.boot.start(f"sh -c 'sleep() {{ :; }}; . {command}'")  # It would wait for a minute.
        self.open_root()


def main():
    global BINARIES  # pylint: disable=global-statement
    if reason := machines.why_not():
        print(f"skipped: {reason}")
        sys.exit(77)
    BINARIES = test_arguments().binaries
    unittest.main()


if __name__ == "__main__":
    main()
