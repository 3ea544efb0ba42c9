#!/usr/bin/env python3
"""The cases of tests/system/root/dracut_test.py with NetworkManager in the initramfs. Its packages are
downloaded and only unpacked, because an installed NetworkManager would take over the network of this
machine."""

import pathlib
import sys
import unittest

SYSTEM = pathlib.Path(__file__).resolve().parents[1] / "system"
sys.path[:0] = [str(SYSTEM / "root"), str(SYSTEM)]

import dracut_test
from dracut_sandbox import run

PACKAGES = ("network-manager", "libnm0", "libndp0", "libteamdctl0", "libjansson4")


class NetworkManager(dracut_test.Cases, unittest.TestCase):
    module = "network-manager"
    units = ("nm-initrd.service", "dbus.socket")

    @classmethod
    def install_packages(cls, files):
        super().install_packages(files)
        run("apt-get", "download", *PACKAGES, cwd=files, capture_output=True)
        for package in files.glob("*.deb"):
            run("dpkg-deb", "--extract", package, files)
        run("cp", "--archive", files / "lib", files / "usr")

    def start_daemons(self):
        # These are the conditions of its unit.
        self.boot.run("ls /run/NetworkManager/initrd/neednet /run/NetworkManager/system-connections/*")
        self.boot.run("mkdir -p /run/dbus && dbus-daemon --system --fork --nopidfile --nosyslog")
        self.daemon = self.boot.start(f"NM_CONFIG_ENABLE_TAG=initrd exec {self.boot.command_of('nm-initrd')}")

    def stop_network(self):
        self.boot.run("kill $(pgrep -x NetworkManager)")
        self.daemon.wait()
        super().stop_network()


if __name__ == "__main__":
    dracut_test.main()
