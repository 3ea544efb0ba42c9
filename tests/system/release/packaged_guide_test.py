#!/usr/bin/env python3
"""Types every block of docs/start/first-steps.md as years/guide_test.py does, but on fresh Debian machines
with systemd, which install the packages with the guide's own commands. Containers have no kernel, so kernel
updates and reboots are imitated; `./dev machines --root` has real ones. Exit code 77 means that no such
machines can be made here."""

import argparse
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import debian_root
from machines import BRIDGE, INSIDE, TREE, command, inside, log_in, why_not

sys.path += [str(TREE / "tests/system/years"), str(TREE / "tests/system/manual")]
# pylint: disable=wrong-import-position,wrong-import-order
import fresh_site
import guide_test
from guide_reader import MODELS
from release.released_site import Site

SKIPPED = 77
# The hosts have a software TPM, and the tools with which the test makes their volumes.
ROOTS = {"plain": (), "host": (*fresh_site.TPM, "cryptsetup-bin", "iproute2", "hostname")}
PACKAGES = (*fresh_site.PACKAGES, "custos-host-initramfs")
PREPARE_HOST = """mount -o remount,size=100M /dev
mount -t tmpfs -o mode=755 logs /sys/kernel
[ -e /dev/fuse ] || mknod /dev/fuse c 10 229
rmdir /boot"""


class PackagedMachine:
    """A booted root with the methods of machines.Machine."""

    def __init__(self, booted):
        self.name, self.pid, self.booted = booted.name, booted.pid, booted
        self.root = pathlib.Path("/proc", str(self.pid), "root")
        self.home = self.root / "root"

    def run(self, script, folder="/root", check=True):
        return log_in(self.name, self.pid, script, folder, check)

    def kill(self, unit):
        self.run(f"systemctl kill --signal KILL {unit}")


class PackagedSite(Site):
    """Its machines have nothing of Custos but the apt repository."""

    def __init__(self, folder):
        super().__init__(folder, folder)
        self.fresh = fresh_site.FreshSite(folder, self.names)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.fresh.close()

    def add(self, name):
        if name in self.machines:
            self.fresh.destroy(name)
        booted = self.fresh.create(name, "host" if name in MODELS else "plain")
        machine = self.machines[name] = PackagedMachine(self.fresh.boot(booted))
        if name in MODELS:
            modules = TREE / "tests/system/manual"
            shutil.copytree(modules, machine.root / modules.relative_to("/"))
            machine.run(PREPARE_HOST)
        return machine

    def logs(self):
        return self.fresh.logs()


class PackagedYear(guide_test.Year):
    def make_site(self):
        return PackagedSite(pathlib.Path(os.environ[INSIDE]))

    def add_server(self, name):
        self.site.add(name)

    def fill_in(self, line):
        """Adds the option that a server without a TPM asks for."""
        sets_up_server = line.startswith(("custos init", "custos join", "custos restore"))
        return super().fill_in(line) + " --node-key file" * sets_up_server

    def install(self, name, line):
        if line.endswith("custos-host-initramfs"):  # Its trigger makes an initramfs for the imitated kernel.
            self.run_on(name, "printf 'CONFIG_RD_%s=y\\n' GZIP ZSTD > /boot/config-6.1.0-1")
        self.site.machines[name].booted.run(line)


def main():
    if inside():
        command("ip", "link", "add", BRIDGE, "up", "type", "bridge")
        return unittest.main()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--packages", type=pathlib.Path, required=True)
    parser.add_argument("--release", choices=("bookworm", "trixie"), required=True)
    options = parser.parse_args()
    if reason := debian_root.why_not() or why_not():
        print(f"skipped: {reason}")
        return SKIPPED
    with tempfile.TemporaryDirectory(prefix="custos-guide-") as folder:
        fresh_site.prepare(pathlib.Path(folder), options.packages.resolve(), options.release, ROOTS, PACKAGES)
        return subprocess.run(["unshare", "--net", sys.executable, __file__], check=False,
                              env={**os.environ, INSIDE: folder}).returncode


if __name__ == "__main__":
    sys.exit(main())
