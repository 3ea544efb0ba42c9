#!/usr/bin/env python3
"""A machine without Secure Boot has credentials in SMBIOS and fw_cfg, and options in the EFI variable
SystemdOptions. Each only leaves a marker. With dracut and with initramfs-tools, systemd obeys them in a
control boot, and ignores them with the packaged initramfs, which still opens the bound root disk. Run by
`./dev machines --inputs`; --binaries says where the programs are, and --packages where the packages are.

To keep the boots short, the disk is bound outside the machine, the firmware starts the kernel directly, and
the image checks only a PCR that stays empty."""

import json
import re
import shutil

from boot_test import HOST_PACKAGES, Boots, run_scenario
from machine import HERE, OVMF, Machine

import debian_root
from administrator import make_native_provider
from root.boot_folder import cpio
from root.booting_host import PASSPHRASE, BootingHost, cryptsetup

HOST = "machine"
PACKAGES = ("linux-image-cloud-amd64", "initramfs-tools", "cryptsetup-initramfs", "dracut-core",
            "dracut-network", "iproute2", "zstd", "libtss2-esys-3.0.2-0", "libtss2-rc0", "libtss2-tctildr0",
            "libtss2-tcti-device0")
DISK_MIB = 1024
BUILD_SECONDS_MAX = 900
FUNCTIONS = "usr/libexec/custos-initramfs/functions"
VARIABLE = "/sys/firmware/efi/efivars/SystemdOptions-8cf2644b-4b0b-428f-9387-6d876050dc67"
# The attributes make the variable permanent, and visible before and after the boot.
OPTIONS = b"\7\0\0\0" + "rd.systemd.wants=marker.service systemd.wants=marker.service\0".encode("utf-16-le")
FIRMWARE_CREDENTIALS = (
    "-smbios", "type=11,value=io.systemd.credential:tmpfiles.extra=w /dev/kmsg - - - - <2>OBEYED-smbios\\n",
    "-fw_cfg", "name=opt/io.systemd.credentials/sysctl.extra,string=kernel.domainname=OBEYED-fw_cfg")
ARGUMENTS = ("root=/dev/mapper/root ro console=ttyS0 quiet norandmaps mitigations=off lsm=lockdown "
             "systemd.unit=report.service systemd.set_credential=measured:1")
UNIT = "[Unit]\nDefaultDependencies=no\n{}\n[Service]\nType=oneshot\nExecStart=sh -c '{}'\n"
UNITS = {
    "marker": UNIT.format("Before=custos-unlock-root.service report.service",
                          'echo "<2>OBEYED-variable" >/dev/kmsg'),
    "set-variable": UNIT.format("Before=report.service", f"cat /options >{VARIABLE}"),
    "report": UNIT.format("Wants=sysinit.target\nAfter=sysinit.target",
                          'echo "<2>SYSTEM $$(cat /proc/sys/kernel/domainname) has" '
                          "$$(ls /run/credentials/@system) >/dev/kmsg; systemctl poweroff --force --force")}
UNPACK = 'dpkg --fsys-tarfile "$0" | tar -x --keep-directory-symlink -C "$1"'
MAKE_INITRAMFSES = """version=$(ls /lib/modules)
cp /boot/vmlinuz-$version /kernel
drivers="virtio_pci virtio_blk virtio_net dm_crypt xts ecb aesni_intel ext4"
printf '%s\\n' $drivers >/etc/initramfs-tools/modules
mkinitramfs -o /initramfs-tools $version
dracut --quiet --no-hostonly --drivers "$drivers" --compress "zstd -1" --add systemd-networkd \\
  --install /etc/systemd/system/marker.service /dracut $version
"""


class Inputs(Boots):
    uuid = tree = None

    def install(self, release, packages):
        """Makes the system's files, with the packages of Custos and the units of this test."""
        self.tree = tree = self.folder / "system"
        more = ("systemd-cryptsetup",) if release == "trixie" else ()
        debian_root.copy(debian_root.cached(release, *PACKAGES, *more), tree)
        shutil.copytree(HERE / "guest", tree, dirs_exist_ok=True)
        (tree / "etc/dracut.conf.d/machine.conf").unlink()
        for pattern in HOST_PACKAGES[1:]:
            package, = packages.glob(pattern)
            self.stack.run("bash", "-o", "pipefail", "-c", UNPACK, package, tree)
        for name, text in UNITS.items():
            (tree / f"etc/systemd/system/{name}.service").write_text(text)
        (tree / "options").write_bytes(OPTIONS)
        # The node's certificate is for localhost.
        (tree / "etc/hosts").write_text("10.0.2.100 localhost\n")

    def bind(self):
        """Returns the host whose TPM and bound disk the machine gets."""
        s = self.stack
        host = BootingHost(s, HOST)
        s.start_cluster(("n1",))
        s.trust_and_image(HOST)
        make_native_provider(s, "root")
        s.start_host(HOST)
        s.connect_hosts(nodes_at="localhost")
        s.wait_state(HOST, "attested")
        with open(host.disk, "wb") as disk:
            disk.truncate(DISK_MIB << 20)
        s.run("/sbin/mke2fs", "-q", "-t", "ext4", "-d", self.tree, host.disk, f"{DISK_MIB - 32}M",
              timeout=BUILD_SECONDS_MAX)
        cryptsetup("reencrypt", "--encrypt", "--reduce-device-size", "32M", "--pbkdf", "pbkdf2",
                   "--pbkdf-force-iterations", 1000, "--resilience", "none", "--force-offline-reencrypt",
                   "--key-file", "-", host.disk, given=PASSPHRASE)
        self.uuid = cryptsetup("luksUUID", host.disk).strip()
        done = host.command("bind-root", host.disk, *host.places[:2], "--password-file", "-",
                            given=PASSPHRASE)
        self.expect("the disk is bound", done.returncode == 0, done)
        s.stop(HOST)
        s.stop(f"tpm-{HOST}")
        return host

    def accept_boots(self):
        log, values, image = (self.folder / name for name in ("no-log", "pcrs.json", "any.json"))
        log.write_bytes(b"")
        values.write_text(json.dumps({"sha256": {"14": "00" * 32}}))
        self.stack.custos("image", "export", "--event-log", log, "--pcr-values", values, "--pcrs", "14",
                          "--name", "any", "--out", image)
        self.stack.custos("image", "import", image, "--unchecked-kernel")

    def make_initramfses(self, host):
        """Makes both kinds, and for each a control in which nothing is hidden."""
        tree = self.tree
        shutil.copytree(host.folder / "etc", tree / "etc/custos/root")
        hook = tree / "etc/initramfs-tools/hooks/crypttab"
        hook.write_text('#!/bin/sh\n[ "$1" != prereqs ] || exec echo cryptroot\n'
                        f'echo root UUID={self.uuid} none luks >"$DESTDIR/cryptroot/crypttab"\n')
        hook.chmod(0o755)
        debian_root.run(tree, MAKE_INITRAMFSES)
        disabled = cpio(self.folder,
                        {FUNCTIONS: (tree / FUNCTIONS).read_text() + "hide_firmware_inputs() { :; }\n"})
        for kind in "dracut", "initramfs-tools":
            packed = (tree / kind).read_bytes()
            (tree / f"{kind}-control").write_bytes(packed + bytes(-len(packed) % 4) + disabled)

    def obeyed(self, initramfs, *options, arguments=""):
        """Boots, and returns the inputs that were obeyed before the disk had its key, and afterwards."""
        self.machine.options = ["-kernel", self.tree / "kernel", "-initrd", self.tree / initramfs, "-append",
                                f"{ARGUMENTS} rd.luks.name={self.uuid}=root {arguments}", *options]
        console = self.machine.on_until("reboot: Power down")
        self.show("\n".join(re.findall(r"(?:custos-host: |OBEYED-|SYSTEM ).*", console)))
        before, has_key, after = console.partition("its key from the provider root")
        self.expect("the disk opens by itself, and the system has the credential in the kernel's arguments",
                    has_key and re.search("SYSTEM .* measured", after), console[-3000:])
        return tuple(set(re.findall(r"OBEYED-(\w+)", part)) for part in (before, after))

    def run(self, given):
        self.say(f"a system with Debian {given.release}, on a bound disk")
        self.install(given.release, given.packages)
        host = self.bind()
        self.accept_boots()
        self.say("an initramfs of each kind")
        self.make_initramfses(host)
        host.disk.rename(host.folder / "disk.img")
        (host.folder / "ssh.key").touch()  # Nobody logs in.
        self.machine = Machine(self.folder / "qemu", host.folder, self.stack.hosts[HOST]["tpm_dir"] / "state",
                               (self.stack.nodes["n1"]["seen"],), firmware=OVMF / "OVMF_VARS_4M.fd")

        self.say("a boot without any such input, which sets the variable")
        seen = self.obeyed("dracut", arguments="systemd.wants=set-variable.service")
        self.expect("nothing is hidden", not any(seen) and "hiding" not in self.machine.console(), seen)
        for kind, early in ("dracut", {"smbios", "variable"}), ("initramfs-tools", set()):
            self.say(f"{kind}: the control")
            seen = self.obeyed(f"{kind}-control", *FIRMWARE_CREDENTIALS)
            self.expect("systemd obeys every input", seen == (early, {"smbios", "fw_cfg", "variable"}), seen)
            self.say(f"{kind}: the packaged initramfs")
            seen = self.obeyed(kind, *FIRMWARE_CREDENTIALS)
            self.expect("systemd obeys none, neither in the initramfs nor in the system", not any(seen), seen)


if __name__ == "__main__":
    run_scenario(__doc__, Inputs, Inputs.run, packages=HERE.parents[1] / "build/packages",
                 releases=("bookworm", "trixie"))
