#!/usr/bin/env python3
"""A machine with its root on LUKS gets the packages and is bound by the commands of docs/hosts/root-disks.md.
It boots either kernel with nobody typing. With other arguments it is refused, and the recovery key opens it.
Neither a spoilt disk nor a silent TPM gives anybody a shell or a prompt. Run by `./dev machines --root`;
--binaries says where the programs are, and --packages where the packages are.

With `--dracut --release trixie` the machine has Debian 13. It is bound in the same way, boots with nobody
typing, takes a kernel update, and comes back by itself."""

import os
import re

from boot_test import Boots, run_scenario
from disks import PASSPHRASE, disk
from dracut_host import DracutHost
from machine import ASKS_FOR_PASSPHRASE, HERE, INITRAMFS_SECONDS_MAX, Machine

from administrator import make_native_provider
from manual_blocks import blocks_of
from ports import free_ports

OTHER_KERNEL = """other=$(ls /lib/modules | grep -v "^$(uname -r)\\$")
fs=$(findmnt -no UUID /)
grub-set-default "gnulinux-advanced-$fs>gnulinux-$other-advanced-$fs"
"""
NO_TPM_DRIVER = "initcall_blacklist=crb_acpi_driver_init module_blacklist=tpm_crb,tpm_tis"
ROOT_BEGINS = """offset=$(dmsetup table root | cut -d ' ' -f 8)
echo $((($(cat /sys/class/block/vda2/start) + offset) * 512))
"""
# If systemd gives up on its generators, it ignores fstab, and the root stays read-only.
AFTER_FIRST_BOOT = """mount -o remount,rw /
mountpoint -q /boot || mount /boot
"""
UNVERIFIED = "/dev/vda1"
BLOCK_BYTES = 4096
RESTARTS = "reboot: Restarting system"
SHELL = r"\(initramfs\)|Entering emergency mode"


class RootDisk(Boots):
    recovery_key = packages = None
    release = "bookworm"
    uses_dracut = False
    dracut = None  # a DracutHost, if Debian 12 is converted to dracut

    def start(self, firmware=None):
        """The host is attested, and its disk opens only when somebody types."""
        s = self.stack
        disk_folder = disk("luks", self.say, self.release)
        self.say("a node, a coordinator, a key provider")
        s.start_cluster(("n1",))
        s.connect_hosts((), nodes_at="localhost")
        make_native_provider(s, "root")
        own = free_ports(1)
        self.machine = Machine(self.folder / "machine", disk_folder, self.tpm(),
                               (s.coordinator_port, s.nodes["n1"]["seen"]), (own,), firmware)
        if self.dracut:
            self.dracut.equip()
        self.say("the machine boots, and somebody types its passphrase")
        self.show(f"up in {self.machine.on(PASSPHRASE):.0f} s")
        self.install(own)

    def install(self, own):
        """The machine gets the packages and joins. Its agent listens on the port `own`."""
        s = self.stack
        self.machine.run(AFTER_FIRST_BOOT)
        if self.dracut:
            self.dracut.convert()
        self.say("it gets the package custos-host, and joins")
        self.put_packages(self.packages)
        # The node's certificate is for localhost, and an initramfs has no proxy that leads there.
        self.machine.run(f"""printf '127.0.0.1 machine\\n10.0.2.100 localhost\\n' >/etc/hosts
sed -i 's/noauto/defaults/' /etc/fstab
mount /boot/efi
apt-get install --yes --no-install-recommends ./custos_*.deb ./custos-host_*.deb
printf 'name = "machine"\\naddresses = ["127.0.0.1"]\\nlisten = "0.0.0.0:{own}"\\n' >>/etc/custos/host.toml
systemctl enable --now custos-host outside@{s.coordinator_port}.socket
systemctl start outside@{s.coordinator_port}.service # On demand, it would start too slowly for the agent.
""")
        self.enrol()

    def enrol(self):
        s = self.stack
        self.machine.run("custos image export --name golden --image-version 1 --secure-boot on --updates "
                         "--out /root/golden.tgz")
        image = self.folder / "golden.tgz"
        image.write_bytes(self.machine.get("/root/golden.tgz"))
        s.custos("image", "import", image)
        self.machine.run(f"custos-host join {s.custos('host', 'join-token').strip()}")

    def bind(self):
        if self.dracut:
            self.dracut.allow_arguments()
            self.dracut.bind_other_volumes()
        if not self.uses_dracut:
            self.machine.run(f"echo RESUME={UNVERIFIED} >/etc/initramfs-tools/conf.d/resume")
        self.say("the commands of the manual")
        for _, commands in blocks_of("With dracut" if self.uses_dracut else "Open the root disk",
                                     "hosts/root-disks.md"):
            self.show(commands)
            shown = self.machine.run_at_terminal(commands, "Password of /dev/vda2: ", PASSPHRASE)
            self.show("\n".join(line for line in shown.splitlines() if "custos-host:" in line))
            self.expect("the initramfs will check root and /usr", "not entirely on" not in shown, shown)
            self.recovery_key = re.search(r"(?m)^([a-v]{8}-){7}[a-v]{8}$", shown)[0]
        if self.dracut:
            self.dracut.share_recovery_key()
        again = self.machine.run("custos-host bind-root /dev/vda2", check=False)
        self.expect("binding again prints no new key", (again.returncode, again.stdout) == (0, ""), again)
        removal = self.machine.run("apt-get remove --yes custos-host-initramfs 2>&1", check=False)
        self.expect("the package cannot be removed", removal.returncode and "not removed" in removal.stdout,
                    removal)
        self.machine.run("echo custos-host-initramfs install | dpkg --set-selections")

    def reboot(self, passphrase=None):
        """What custos-host said on the screen."""
        self.machine.off()
        return self.boot(passphrase)

    def boot(self, passphrase=None):
        """Starts the machine, waits for its login prompt, and returns what custos-host has printed."""
        self.show(f"up in {self.machine.on(passphrase):.0f} s")
        said = "\n".join(re.findall(r"custos-host: .*", self.machine.console()))
        self.show(said)
        return said

    def opens_by_itself(self, source):
        said = self.boot()
        self.expect(f"nobody typed: the key came from {source}", f"its key from {source}" in said, said)
        left = self.machine.run("find /run/custos-root /run/cryptsetup-keys.d -not -type d "
                                "-not -name '*.lease' -not -name ended -not -path '*/opened/*' "
                                "-not -path '*/missing/*' -not -name used-network",
                                check=False).stdout
        self.expect("no key is left in /run", not left, left)
        checked = self.machine.run("custos-host check-root", check=False)
        self.expect("the root is on a verified mapping", checked.returncode == 0, checked)

    def set_arguments(self, more):
        self.machine.run(f"""sed -i 's/console=ttyS0[^"]*/console=ttyS0 {more}/' /etc/default/grub.d/*.cfg
update-grub""")

    def no_shell_beside_open_disk(self):
        self.say("somebody spoils the beginning of the encrypted file system")
        begins = int(self.machine.run(ROOT_BEGINS))
        self.machine.off()
        # Without a superblock, dracut would look for the root 360 times, which an emulated processor does
        # not finish in time. So the blocks after it are spoilt, and fsck fails.
        at, size = (begins + BLOCK_BYTES, 2048 * BLOCK_BYTES) if self.dracut else (begins, BLOCK_BYTES)
        image, intact = self.machine.folder / "disk.img", self.machine.folder / "intact"
        self.stack.run("cp", "--sparse=always", image, intact)
        with open(image, "r+b", buffering=0) as spoilt:
            os.pwrite(spoilt.fileno(), bytes(size), at)
        shown = self.machine.on_until(f"{RESTARTS}|{SHELL}")
        intact.replace(image)
        self.expect("the disk opens, and the machine restarts without a shell",
                    "has its key from" in shown and not re.search(SHELL, shown), shown[-3000:])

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

    def opens_with_node(self):
        self.stack.custos("provider", "set", "root", "--days-without-node", 7, "--yes")
        self.say("a reboot")
        self.machine.off()
        self.opens_by_itself("the provider root")
        self.wait_state("attested")
        if self.dracut:
            self.dracut.expect_ordinary_boot()
        else:
            shown = self.machine.console()
            self.expect("it has not resumed from an unverified device",
                        f"{UNVERIFIED} is not on verified volumes" in shown, shown[-3000:])

    def opens_without_node(self):
        s = self.stack
        self.say("a reboot while the node is away")
        s.stop("n1")
        self.machine.off()
        self.opens_by_itself("the TPM")
        s.start_node("n1")
        self.machine.run("custos-host attest\nsystemctl start custos-refresh-root")
        actions = [record.get("action") for record in s.audit_records("n1")]
        self.expect("the audit log has that use", "key.opened-without-node" in actions, actions)
        again = self.machine.run("custos-host --config /etc/custos/host.toml unlock-root", check=False)
        self.expect("root does not get the key", "only in an initramfs" in again.stderr, again)

    def opens_with_other_kernel(self):
        """The announcement after update-initramfs has covered GRUB's whole menu."""
        self.say("the other kernel of the announced menu")
        before = self.machine.run(f"{OTHER_KERNEL}uname -r")
        self.machine.off()
        self.opens_by_itself("the provider root")
        after = self.machine.run("uname -r")
        self.expect(f"it runs the other kernel {after.strip()}", after != before, after)

    def refuses_another_boot(self):
        self.say("other arguments of the kernel")
        self.set_arguments("init_on_free=0")
        said = self.reboot(self.recovery_key)
        self.expect("refused, the screen says why, and the recovery key opens the disk",
                    re.search(r"no key for the disk: .*(init_on_free|PCR [48]).*\n.*host approve machine",
                              said), said)

    def comes_back(self):
        """Reboots the machine, which must open its root with a key from the node and attest."""
        self.say("a reboot")
        self.machine.off()
        self.opens_by_itself("the provider root")
        self.wait_state("attested")
        state = self.machine.run("mokutil --sb-state")
        self.expect("Secure Boot is on", state.strip() == "SecureBoot enabled", state)

    def takes_kernel_update(self):
        before = self.machine.run("uname -r").strip()
        self.say(f"apt installs a kernel that is newer than {before}")
        printed = self.machine.run("apt-get install --yes ./linux-image-*.deb 2>&1",
                                   seconds=INITRAMFS_SECONDS_MAX)
        self.expect("the hooks report no problem", "custos-host:" not in printed, printed)
        checked = self.machine.run("custos-host check-boot", check=False)
        self.show(checked.stdout)
        self.expect("check-boot expects it to come back", checked.returncode == 0, checked)
        self.comes_back()
        after = self.machine.run("uname -r").strip()
        self.expect(f"it runs the new kernel {after}", after != before, after)

    def run(self, given):
        self.packages, self.release, self.uses_dracut = given.packages, given.release, given.dracut
        if self.release == "trixie" and not self.uses_dracut:
            raise SystemExit("the disk of Debian 13 has no initramfs-tools: add --dracut")
        self.dracut = DracutHost(self) if self.uses_dracut and self.release == "bookworm" else None
        self.start()
        self.bind()
        if self.release == "trixie":
            self.comes_back()
            self.takes_kernel_update()
        else:
            self.survives_faults()

    def survives_faults(self):
        self.opens_with_node()
        self.opens_without_node()
        if self.dracut:
            self.dracut.move_to_vlan()
            self.no_shell_beside_open_disk()
            self.dracut.boot_without_two_disks()
        else:
            self.no_shell_beside_open_disk()
            self.machine.on()
            self.opens_with_other_kernel()
        self.refuses_another_boot()
        self.no_prompt_beside_silent_tpm()


if __name__ == "__main__":
    run_scenario(__doc__, RootDisk, RootDisk.run,
                 ("--dracut", "use dracut; on Debian 12 with a VLAN on a bond, a degraded mirror and a "
                              "missing volume"),
                 packages=HERE.parents[1] / "build/packages", releases=("bookworm", "trixie"))
