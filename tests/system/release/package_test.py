#!/usr/bin/env python3
"""The packages on a fresh Debian 12: they install, a node, a coordinator and a host come up by the
commands that the packages print, and the host gets a key; an upgrade keeps everything; purging leaves
nothing but data. Run by ctest; --packages says where the .deb files are. Exit code 77: there can be no
such machine here."""

import argparse
import json
import pathlib
import re
import shutil
import sys
import tempfile
import time

import debian_root
import kernel_install
import package_released
from package_machine import NAME, PackageMachine, debs
from released import releases
from stack import Failed, wait_for

SKIPPED = 77
MORE_PACKAGES = ("libfaketime", "swtpm", "swtpm-tools", "tpm2-tools")  # for the test itself
# A container has no root disk: tests/machine/root_test.py installs custos-host-initramfs.
PACKAGES = ("custos", "custos-node", "custos-coordinator", "custos-host", "custos-host-libvirt",
            "custos-kubernetes", "custos-transit")
PROGRAMS = ("node", "coordinator", "host")
TPM = "swtpm:host=127.0.0.1,port=2321"
# A real machine has a TPM, and one program listens on port 443.
ONE_MACHINE = f"""
echo 'listen = "0.0.0.0:8443"' >>/etc/custos/coordinator.toml
cat >>/etc/custos/host.toml <<TOML
listen = "0.0.0.0:9443"
tcti = "{TPM}"
event-log = "/var/lib/tpm/boot.bin"
ima-log = ""
os-log = ""
TOML
"""
MAKE_TPM = f"""
mkdir -p /var/lib/tpm/state
cd /var/lib/tpm
printf 'statedir = /var/lib/tpm\\nsigningkey = /var/lib/tpm/key.pem\\nissuercert = /var/lib/tpm/ca.pem
certserial = /var/lib/tpm/serial\\n' >ca.conf
printf 'create_certs_tool = /usr/bin/swtpm_localca\\ncreate_certs_tool_config = /var/lib/tpm/ca.conf\\n' \\
  >setup.conf
swtpm_setup --tpm2 --tpmstate state --config setup.conf --create-ek-cert --pcr-banks sha256
cat swtpm-localca-rootca-cert.pem ca.pem >maker.pem
systemd-run --unit swtpm swtpm socket --tpm2 --tpmstate dir=/var/lib/tpm/state \\
  --flags not-need-init,startup-clear --server type=tcp,port=2321 --ctrl type=tcp,port=2322
until (exec 3<>/dev/tcp/127.0.0.1/2322) 2>/dev/null; do :; done
/usr/libexec/custos/measured-boot --tcti {TPM} --log boot.bin --kernel 6.1.0-1
"""
MACHINE = """<domain type='qemu'><name>db</name><memory>32768</memory><os><type>hvm</type></os><devices>
<disk type='file'><driver name='qemu' type='qcow2'/><source file='/var/lib/libvirt/images/db.qcow2'/>
<target dev='vda'/></disk></devices></domain>"""


class Test:
    def __init__(self, machine):
        self.machine = machine
        self.run = machine.run
        self.said = ""

    def printed(self, part, **instead):
        """The commands that a package printed: the indented lines around this part of one."""
        for block in re.findall(r"(?:^ {4}.*\n)+", self.said, re.MULTILINE):
            if part in block:
                for word, value in instead.items():
                    block = block.replace(word, value)
                return block
        raise Failed(f"no package printed a command with {part!r}:\n{self.said}")

    def install(self, command):
        began = time.monotonic()
        self.said = self.run(command).stdout
        self.run("custos --version; man -w custos 2>/dev/null || test -e /usr/share/man/man1/custos.1.gz")
        for program in PROGRAMS:
            state = self.run(f"systemctl is-active custos-{program}", check=False).stdout.strip()
            self.same(f"custos-{program} before it is set up", state, "inactive")
        self.set_up()
        print(f"from `{command}` to a key: {time.monotonic() - began:.0f} s", flush=True)

    def set_up(self):
        self.run(ONE_MACHINE)
        self.run(self.printed("custos cluster init", **{"cluster init": "cluster init --node-key file"}))
        self.run("export CUSTOS_CA=~/custos/ca.crt CUSTOS_CERT=~/custos/admin.crt "
                 "CUSTOS_KEY=~/custos/admin.key")
        self.run(self.printed("--name coordinator", NODE=NAME))
        self.run(f"""
cat ~/custos/ca.crt /var/lib/custos-coordinator/coordinator.crt >~/custos/trusted.crt
export CUSTOS_CA=~/custos/trusted.crt CUSTOS_COORDINATOR=https://{NAME}:8443
custos inventory add-cluster prod --type trust-authority
custos inventory add-member prod n1 --url https://{NAME} --certificate ~/custos/ca.crt
custos inventory add-cluster fleet --type trusted
custos services register --trust-authority-cluster prod --service-ca ~/custos/ca.crt --address {NAME}:443
custos services use --trust-authority-cluster prod
custos provider create disk --native
head -c 24 /dev/urandom | base64 >~/phrase
chmod 600 ~/phrase
custos backup create --node https://{NAME} --out ~/first.custos-backup --passphrase-file ~/phrase
custos provider confirm-backup disk ~/first.custos-backup --passphrase-file ~/phrase
""")
        self.run(MAKE_TPM)
        self.run("""
custos trust add-ca tpm-maker --file /var/lib/tpm/maker.pem
custos image export --event-log /var/lib/tpm/boot.bin --name web --image-version 1
custos image import web-1.custos-image.tgz
custos host join-token --out token
""")
        self.run(self.printed("custos-host join", TOKEN='"$(cat ~/token)"'))
        self.run("custos-host get-key --provider disk --ciphertext disk.ckek --create >disk.key")
        self.same("size of the key", self.run("stat -c %s disk.key").stdout.strip(), "32")

    def has_console(self):
        self.machine.run("test -s /usr/share/custos/console/index.html")
        logged = self.machine.run("journalctl -u custos-coordinator").stdout
        self.same("the coordinator misses its console", "console.not_installed" in logged, False)

    def encrypts_a_machine(self):
        """The units and the hook as packages install them; libvirt_test.py has the rest."""
        wait_for("the service for virtual machines is ready",
                 lambda: "ready" in self.run("journalctl -u custos-vm -o cat").stdout.split(), 180)
        self.run(f"""
qemu-img create -f qcow2 /var/lib/libvirt/images/db.qcow2 1M
echo "{MACHINE}" | virsh define /dev/stdin
custos-host vm encrypt db --provider disk
virsh dumpxml db | /etc/libvirt/hooks/qemu.d/custos db prepare begin -""")
        self.same("secrets", self.run("virsh secret-list").stdout.count("volume custos:"), 1)
        self.run("systemctl restart custos-vm")
        wait_for("the service has looked at the machine",
                 lambda: self.run("journalctl -u custos-vm -o cat").stdout.split().count("ready") > 1)
        self.run("virsh undefine db")

    def serves_other_programs(self):
        """Both services reach the agent from within their units. integrations/ has the other tests."""
        self.run("""
custos host-group create kubernetes --hosts '*'
echo 'provider = "disk"' >>/etc/custos/kubernetes.toml
systemctl enable --now custos-kubernetes custos-transit
exec 3<>/dev/tcp/127.0.0.1/290
printf 'POST /v1/transit/datakey/wrapped/k HTTP/1.0\\r\\nX-Vault-Token: %s\\r\\n\\r\\n' \\
  "$(custos-transit add test --provider disk)" >&3
grep vault:v <&3
rm -r /etc/custos/transit""")
        wait_for("the KMS plug-in is ready",
                 lambda: "kubernetes.ready" in self.run("journalctl -u custos-kubernetes").stdout)

    def opens(self):
        """The host gets the key that it had, from services that are up."""
        wait_for("the host has its key", lambda: self.run(
            "custos-host get-key --ciphertext disk.ckek | cmp - disk.key", check=False).returncode == 0)

    def held(self):
        return {what: json.loads(self.run(f"custos --output json {what}").stdout)
                for what in ("trust list", "provider list", "inventory list", "host-group list")}

    def process_ids(self):
        return {program: self.run(f"systemctl show -P MainPID custos-{program}").stdout.strip()
                for program in PROGRAMS}

    def upgrade(self):
        """To a next version, which is these packages with another number."""
        before, configured = self.held(), self.run("cat /etc/custos/*.toml").stdout
        processes = self.process_ids()
        self.run("""
mkdir /next
for package in /packages/*.deb; do
  dpkg-deb --raw-extract "$package" /tmp/next
  version=$(dpkg-deb --field "$package" Version)
  sed -i "s/^Version: .*/&+next/; s/(= $version)/(= $version+next)/" /tmp/next/DEBIAN/control
  dpkg-deb --build -Znone --root-owner-group /tmp/next "/next/${package##*/}" >/dev/null
  rm -r /tmp/next
done""")
        said = self.run("apt-get install --yes /next/*.deb").stdout
        if "custos cluster init" in said:
            raise Failed("an upgrade says how to begin")
        self.same("configuration", self.run("cat /etc/custos/*.toml").stdout, configured)
        for program, old in processes.items():
            if self.process_ids()[program] in (old, "0"):
                raise Failed(f"custos-{program} was not started anew")
        self.opens()
        self.same("what is held", self.held(), before)

    def purge(self, files_before):
        self.run("systemctl stop swtpm")
        self.said = self.run("apt-get purge --yes 'custos*'").stdout
        left = [one for one in self.files() if one not in files_before and "custos" in one]
        data = [f"/var/lib/custos-{program}" for program in PROGRAMS]
        ours = ("/etc/custos/ca.crt", "/etc/custos/coordinator.")  # the administrator put them there
        others = [one for one in left if not one.startswith((*data, *ours)) and one != "/etc/custos"]
        self.same("what is left beside data", others, [])
        for one in data:
            if one not in left:
                raise Failed(f"{one} is gone")
            self.run(self.printed(f"rm -r {one}"))
        self.run("rm -r /etc/custos")
        self.same("users", self.run("getent passwd | grep custos", check=False).stdout, "")

    def files(self):
        return set(self.run("find /etc /usr /opt /srv /run /var -xdev -not -path '/var/cache/*' "
                            "-not -path '/var/log/*' -not -path '/var/lib/tpm/*'").stdout.splitlines())

    @staticmethod
    def same(what, got, expected):
        if got != expected:
            raise Failed(f"{what}: {got!r}, expected {expected!r}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--packages", type=pathlib.Path, required=True)
    packages = parser.parse_args().packages.resolve()
    if reason := debian_root.why_not():
        print(f"skipped: {reason}")
        return SKIPPED
    root = debian_root.cached("bookworm", *MORE_PACKAGES)
    folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-packages-"))
    machine = PackageMachine(folder, root, debs(packages, PACKAGES))
    try:
        machine.on()
        test = Test(machine)
        before = test.files()
        test.install("apt-get install --yes /packages/*.deb")
        test.opens()
        test.has_console()
        kernel_install.check(test)
        test.encrypts_a_machine()
        test.serves_other_programs()
        test.upgrade()
        test.purge(before)
        for release in releases():
            package_released.check(machine, release)
    except Failed as failure:
        print(f"FAILED: {failure}", file=sys.stderr)
        print(machine.run("journalctl --no-pager -n 60 -u 'custos-*'", check=False).stdout)
        return 1
    finally:
        machine.off()
        shutil.rmtree(folder)
    print("ok")
    return 0


if __name__ == "__main__":
    sys.exit(main())
