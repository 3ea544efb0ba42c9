"""Fresh Debian machines with systemd on one private network, which have Custos's signed apt repository.
Roots are prepared with this machine's network. The machines run in a new network namespace."""

import contextlib
import os
import pathlib
import shutil

import debian_root
from formats_test import sign_repository
from machines import DOMAIN, NETWORK, TREE, command, connect
from package_machine import BootedRoot, debs

PACKAGES = ("custos", "custos-node", "custos-coordinator", "custos-server", "custos-host")
# The software TPM stands for hardware, and Ansible and cloud-init for the user's own tools.
TPM = ("python3", "swtpm", "swtpm-tools", "tpm2-tools")
ROOTS = {"plain": (), "tpm": TPM,
         "automation": (*TPM, "ansible-core", "cloud-init", "gpg", "gpg-agent", "python3-apt")}
REPOSITORY = "file:/srv/custos"
SOURCE = f"deb [signed-by=/srv/custos/custos-archive-keyring.gpg] {REPOSITORY} stable main\n"
TPM_UNIT = """[Unit]
Before=cloud-final.service custos-host.service custos-node.service
[Service]
Type=oneshot
RemainAfterExit=yes
WorkingDirectory=/var/lib/tpm
ExecStart=/bin/bash -e start
"""
START_TPM = """mount -t tmpfs -o mode=755 logs /sys/kernel
mkdir -p /sys/kernel/security/tpm0
if mkdir state; then
  printf '%s\\n' "statedir = $PWD" "signingkey = $PWD/key.pem" "issuercert = $PWD/ca.pem" \\
    "certserial = $PWD/serial" > ca.conf
  printf '%s\\n' "create_certs_tool = /usr/bin/swtpm_localca" "create_certs_tool_config = $PWD/ca.conf" \\
    > setup.conf
  swtpm_setup --tpm2 --tpmstate state --config setup.conf --create-ek-cert --pcr-banks sha256
fi
[ -e /dev/fuse ] || mknod /dev/fuse c 10 229
setsid python3 tpm_device.py "$PWD" &
until [ -e /dev/tpmrm0 ]; do read -rt 0.05 <> <(:) || true; done
./measured-boot --tcti device:/dev/tpmrm0 --log /sys/kernel/security/tpm0/binary_bios_measurements \\
  --kernel 6.1.0-1
"""
# The first argument lists the control groups to enter.
IN_CONTROL_GROUPS = 'for one in $0; do echo $$ > "$one/cgroup.procs"; done; exec "$@"'


def prepare(folder, packages, release="trixie", roots=None, names=PACKAGES):
    """Makes the roots, by default ROOTS, in `folder`. Each has downloaded all that the packages with these
    names need from Debian."""
    (folder / "debs").mkdir()
    for deb in debs(packages, names):
        shutil.copy(deb, folder / "debs")
    repository = sign_repository(folder / "debs", folder)
    command("dpkg-deb", "--extract", *debs(packages, ["custos"]), folder / "custos")
    for name, tools in (roots or ROOTS).items():
        root = folder / name
        debian_root.copy(debian_root.cached(release, *tools), root)
        shutil.copytree(repository, root / "srv/custos")
        (root / "etc/apt/sources.list.d/custos.list").write_text(SOURCE)
        debian_root.run(root, f"apt-get update; apt-get install --download-only --yes {' '.join(names)}")


def own_control_groups():
    """Returns the folders of this process's control groups in the hierarchies that systemd uses."""
    paths = dict(line.split(":", 2)[1:] for line in
                 pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8").splitlines())
    mounts = {"name=systemd": ["systemd"], "": ["unified", "."]}
    found = [pathlib.Path("/sys/fs/cgroup", mount, path.lstrip("/"))
             for hierarchy, path in paths.items() for mount in mounts.get(hierarchy, [])]
    return [one for one in found if (one / "cgroup.procs").exists()]


class FreshSite:
    """`folder` has been given to prepare(). `names` maps host names to the last byte of their address."""

    def __init__(self, folder, names):
        self.folder, self.names = folder, names
        self.machines = {}

    def control_groups(self, name):
        """Each machine needs its own, or systemd in one would stop the services of the others."""
        return [one / f"custos-{name}-{os.getpid()}" for one in own_control_groups()]

    def create(self, name, root="plain", tpm=None):
        """Returns a machine that is still off. `tpm` is the state of a TPM from an earlier machine."""
        folder = self.folder / "machines" / name
        folder.mkdir(parents=True)
        machine = self.machines[name] = BootedRoot(folder, self.folder / root, name)
        (machine.root / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(
            f"{NETWORK}.{byte} {one}.{DOMAIN} {one}\n" for one, byte in self.names.items()))
        if ROOTS.get(root):
            self._add_tpm(machine.root, tpm)
        return machine

    def _add_tpm(self, root, state):
        folder = root / "var/lib/tpm"
        folder.mkdir(exist_ok=True)
        if state:
            shutil.copytree(state, folder / "state")
        for module in ("tpm_device.py", "fuse_file.py"):
            shutil.copy(TREE / "tests/system/manual" / module, folder)
        shutil.copy(self.folder / "custos/usr/libexec/custos/measured-boot", folder)
        (folder / "start").write_text(START_TPM)
        units = root / "etc/systemd/system"
        (units / "test-tpm.service").write_text(TPM_UNIT)
        (units / "multi-user.target.wants/test-tpm.service").symlink_to("../test-tpm.service")

    def boot(self, machine):
        groups = self.control_groups(machine.name)
        for one in groups:
            one.mkdir()
        machine.start("sh", "-ec", IN_CONTROL_GROUPS, " ".join(map(str, groups)))
        connect(machine.name, machine.pid, f"{NETWORK}.{self.names[machine.name]}")
        machine.wait_booted()
        machine.run("test ! -e /var/lib/tpm/start || systemctl is-active test-tpm")
        return machine

    def destroy(self, name):
        machine = self.machines.pop(name)
        with contextlib.suppress(debian_root.Failed):  # The machine may never have been connected.
            command("ip", "link", "delete", f"to-{name}")
        machine.off()
        for group in self.control_groups(name):
            for one, _, _ in os.walk(group, topdown=False):
                os.rmdir(one)
        shutil.rmtree(machine.root.parent)

    def logs(self):
        journal = "journalctl --no-pager -n 30 -u 'custos-*' -u test-tpm -u cloud-final"
        return "".join(f"\n{name}:\n{machine.run(journal, check=False).stdout}"
                       for name, machine in self.machines.items() if machine.pid)

    def close(self):
        for name in list(self.machines):
            self.destroy(name)
