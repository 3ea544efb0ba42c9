"""A fresh Debian 12 with a running systemd for package_test.py, in a container of its own
(systemd-nspawn(1)) that has no network but its loopback."""

import os
import pathlib
import shutil
import subprocess

from machines import log_in
from stack import Failed, wait_for

NAME = "n1.example.org"
COMMAND_SECONDS_MAX = 1200  # One command installs all packages, with libvirt and qemu.
# A container has no root disk: tests/machine/root_test.py installs that one.
FOR_REAL_MACHINES = "custos-host-initramfs_"


def why_not():
    """Why there can be no such machine here; nothing if there can."""
    if os.geteuid() != 0:
        return "a machine with its own systemd takes root"
    missing = [one for one in ("mmdebstrap", "systemd-nspawn") if shutil.which(one) is None]
    return f"not installed: {', '.join(missing)}" if missing else ""


class PackageMachine:
    """`packages`: a folder with .deb files; they are in /packages there, and what they need is
    downloaded already."""

    def __init__(self, folder, packages, also):
        self.root = folder / "root"
        self.log = (folder / "console.log").open("ab")
        self.init = None
        self.pid = 0
        self._make(packages, also)

    def _make(self, packages, also):
        # Its mounts are gone with it, however it ends. The machine is thrown away, so dpkg need not wait for
        # the disk after each file.
        self._host("unshare", "--mount", "mmdebstrap", "--mode=root", "--variant=minbase",
                   "--include=systemd-sysv,dbus", "--skip=cleanup/apt", "--dpkgopt=force-unsafe-io",
                   "bookworm", self.root)
        shutil.copytree(packages, self.root / "packages",
                        ignore=lambda _, names: [one for one in names if not one.endswith(".deb") or
                                                 one.startswith(FOR_REAL_MACHINES)])
        self._host("systemd-nspawn", "--quiet", "--register=no", "--keep-unit",
                   f"--directory={self.root}", "--pipe", "sh", "-ec",
                   "apt-get update; apt-get install --download-only --yes /packages/*.deb "
                   + " ".join(also))
        (self.root / "etc/hostname").write_text(NAME.split(".", maxsplit=1)[0] + "\n", encoding="utf-8")
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {NAME} n1\n", encoding="utf-8")

    def _host(self, *command):
        done = subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL,
                              stdout=self.log, stderr=self.log, check=False)
        if done.returncode != 0:
            said = pathlib.Path(self.log.name).read_text(encoding="utf-8", errors="replace")[-3000:]
            raise Failed(f"{command[0]}: exit {done.returncode}\n{said}")

    def on(self):
        self.init = subprocess.Popen(
            ["systemd-nspawn", "--quiet", "--boot", "--register=no", "--keep-unit",
             "--private-network", f"--directory={self.root}", "--machine=custos-packages",
             f"--hostname={NAME.split('.', maxsplit=1)[0]}"],
            stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log)
        wait_for("the machine has its first process", self._find_init)
        wait_for("systemd has started everything", lambda: self.run(
            "systemctl is-system-running", check=False).stdout.strip() in ("running", "degraded"))
        self.run("export DEBIAN_FRONTEND=noninteractive")

    def _find_init(self):
        if self.init.poll() is not None:
            raise Failed("systemd-nspawn ended")
        children = pathlib.Path(f"/proc/{self.init.pid}/task/{self.init.pid}/children")
        for pid in children.read_text(encoding="utf-8").split():
            if pathlib.Path(f"/proc/{pid}/comm").read_text(encoding="utf-8").strip() == "systemd":
                self.pid = int(pid)
                return True
        return False

    def run(self, script, check=True):
        return log_in(NAME, self.pid, script, check=check, seconds=COMMAND_SECONDS_MAX)

    def off(self):
        if self.init and self.init.poll() is None:
            self.init.terminate()  # systemd-nspawn has the machine shut down
            try:
                self.init.wait(60)
            except subprocess.TimeoutExpired:
                self.init.kill()
                self.init.wait()
        self.log.close()
