#!/usr/bin/env python3
"""A machine with its root on LUKS gets the packages and is bound by the commands of docs/root-disks.md. It
boots with nobody typing; with another kernel it is refused, says why, and opens with the recovery key.
Neither a spoilt disk nor a silent TPM gives anybody a shell or a prompt. Run by `./dev machines --root`;
--binaries says where the programs are, and build/packages has the packages."""

import os
import re
import shutil

from boot_test import Boots, run_scenario
from disks import PASSPHRASE, disk
from machine import ASKS_FOR_PASSPHRASE, HERE, Machine

from administrator import make_native_provider
from manual_blocks import as_administrator, blocks_of
from ports import free_ports

PACKAGES = HERE.parents[1] / "build/packages"
OTHER_KERNEL = """other=$(ls /lib/modules | grep -v "^$(uname -r)\\$")
fs=$(findmnt -no UUID /)
grub-set-default "gnulinux-advanced-$fs>gnulinux-$other-advanced-$fs"
"""
NO_TPM_DRIVER = "initcall_blacklist=crb_acpi_driver_init module_blacklist=tpm_crb,tpm_tis"
ROOT_BEGINS = """offset=$(dmsetup table root | cut -d ' ' -f 8)
echo $((($(cat /sys/class/block/vda2/start) + offset) * 512))
"""
RESTARTS = "reboot: Restarting system"
SHELL = r"\(initramfs\)|Entering emergency mode"
# Instead of the settings that the other disks have for dracut.
DRACUT = """mkdir -p /etc/dracut.none
dracut --force --confdir /etc/dracut.none --hostonly --add network-legacy --compress 'zstd -1' --nostrip \\
  "/boot/initrd.img-$(uname -r)"
custos-host announce
"""


class RootDisk(Boots):
    recovery_key = None

    def start(self, firmware=None):
        """The host is attested, and its disk opens only when somebody types."""
        s = self.stack
        disk_folder = disk("luks", self.say)
        self.say("a node, a coordinator, a key provider")
        s.start_cluster(("n1",))
        s.connect_hosts((), nodes_at="localhost")
        make_native_provider(s, "root")
        own = free_ports(1)
        self.machine = Machine(self.folder / "machine", disk_folder, self.tpm(),
                               (s.coordinator_port, s.nodes["n1"]["seen"]), (own,), firmware)
        self.say("the machine boots, and somebody types its passphrase")
        self.show(f"up in {self.machine.on(PASSPHRASE):.0f} s")
        self.say("it gets the package custos-host, and joins")
        self.machine.put(self.packages())
        # The node's certificate is for localhost, and an initramfs has no proxy that leads there.
        # An emulated processor that decrypts its disk is too slow for systemd's patience with devices.
        self.machine.run(f"""printf '127.0.0.1 machine\\n10.0.2.100 localhost\\n' >/etc/hosts
sed -i 's/noauto/defaults/; s/ 0 0$/,x-systemd.device-timeout=0&/' /etc/fstab
mount /boot/efi
apt-get install --yes --no-install-recommends ./custos_*.deb ./custos-host_*.deb
printf 'name = "machine"\\naddresses = ["127.0.0.1"]\\nlisten = "0.0.0.0:{own}"\\n' >>/etc/custos/host.toml
systemctl enable --now custos-host outside@{s.coordinator_port}.socket
custos image export --name golden --image-version 1 --secure-boot on --updates --out /root/golden.tgz""")
        image = self.folder / "golden.tgz"
        image.write_bytes(self.machine.get("/root/golden.tgz"))
        s.custos("image", "import", image)
        self.machine.run(f"custos-host join {s.custos('host', 'join-token').strip()}")

    def packages(self):
        root = self.folder / "install"
        shutil.copytree(PACKAGES, root / "root",
                        ignore=lambda _, names: [one for one in names if not one.endswith(".deb")])
        return root

    def bind(self, dracut):
        self.say("the commands of the manual")
        for place, commands in blocks_of("Open the root disk", "root-disks.md"):
            if dracut:
                commands = re.sub(r"update-initramfs .*\n", lambda _: DRACUT, commands)
            self.show(commands)
            if place == "your machine":
                as_administrator(self.stack, commands)
                continue
            shown = self.machine.run_at_terminal(commands, "Password of /dev/vda2: ", PASSPHRASE)
            self.show("\n".join(line for line in shown.splitlines() if "custos-host:" in line))
            self.expect("the initramfs will check root and /usr", "not entirely on" not in shown, shown)
            self.recovery_key = re.search(r"(?m)^([a-v]{8}-){7}[a-v]{8}$", shown)[0]

    def reboot(self, passphrase=None):
        """What custos-host said on the screen."""
        self.show(f"up in {self.machine.reboot(passphrase):.0f} s")
        said = "\n".join(re.findall(r"custos-host: .*", self.machine.console().replace("\r", "")))
        self.show(said)
        return said

    def opens_by_itself(self, source):
        said = self.reboot()
        self.expect(f"nobody typed: the key came from {source}", f"its key from {source}" in said, said)
        left = self.machine.run("find /run/custos-root /run/cryptsetup-keys.d -not -type d "
                                "-not -name '*.lease' -not -name ended -not -path '*/opened/*'",
                                check=False).stdout
        self.expect("no key is left in /run", not left, left)
        checked = self.machine.run("custos-host check-root", check=False)
        self.expect("the root is on a verified mapping", checked.returncode == 0, checked)

    def set_arguments(self, more):
        self.machine.run(f"""sed -i 's/console=ttyS0[^"]*/console=ttyS0 {more}/' /etc/default/grub.d/*.cfg
update-grub""")

    def no_shell_beside_open_disk(self):
        self.say("somebody spoils the first block of the encrypted file system")
        begins = int(self.machine.run(ROOT_BEGINS))
        self.machine.off()
        with open(self.machine.folder / "disk.img", "r+b", buffering=0) as image:
            block = os.pread(image.fileno(), 4096, begins)
            os.pwrite(image.fileno(), bytes(len(block)), begins)
            shown = self.machine.on_until(f"{RESTARTS}|{SHELL}")
            os.pwrite(image.fileno(), block, begins)
        self.expect("the disk opens, and the machine restarts without a shell",
                    "has its key from" in shown and not re.search(SHELL, shown), shown[-3000:])
        self.machine.on()

    def no_prompt_beside_silent_tpm(self):
        self.say("the TPM has measured the boot, and does not answer the initramfs")
        self.set_arguments(f"{NO_TPM_DRIVER} custos.unlock=0")
        said = self.reboot(self.recovery_key)
        self.expect("with custos.unlock=0 the recovery key opens the disk", "no key" not in said, said)
        self.set_arguments(NO_TPM_DRIVER)
        self.machine.off()
        shown = self.machine.on_until(f"{RESTARTS}|{ASKS_FOR_PASSPHRASE}")
        self.expect("without it nobody can type: the screen says why, and the machine restarts",
                    "the TPM does not answer" in shown and not re.search(ASKS_FOR_PASSPHRASE, shown),
                    shown[-3000:])

    def run(self, dracut):
        s = self.stack
        self.start()
        self.bind(dracut)
        s.custos("provider", "set", "root", "--days-without-node", 7)
        self.say("a reboot")
        self.opens_by_itself("the provider root")
        self.wait_state("attested")

        self.say("a reboot while the node is away")
        s.stop("n1")
        self.opens_by_itself("the TPM")
        s.start_node("n1")
        self.machine.run("custos-host attest\nsystemctl start custos-refresh-root")
        actions = [record.get("action") for record in s.audit_records("n1")]
        self.expect("the audit log has that use", "key.opened-without-node" in actions, actions)
        again = self.machine.run("custos-host --config /etc/custos/host.toml unlock-root", check=False)
        self.expect("root does not get the key", "only in an initramfs" in again.stderr, again)

        self.no_shell_beside_open_disk()

        self.say("other arguments of the kernel" if dracut else "another kernel")
        if dracut:
            self.set_arguments("init_on_free=0")
        else:
            self.machine.run(OTHER_KERNEL)
        said = self.reboot(self.recovery_key)
        self.expect("refused, the screen says why, and the recovery key opens the disk",
                    re.search(r"no key for the disk: .*PCR [48].*\n.*host approve machine", said), said)
        self.no_prompt_beside_silent_tpm()


if __name__ == "__main__":
    run_scenario(__doc__, RootDisk, lambda boots, given: boots.run(given.dracut),
                 ("--dracut", "make the initramfs with dracut, and change the kernel's arguments instead"))
