#!/usr/bin/env python3
"""A server whose encrypted root is on LVM on a RAID 1 is bound by the commands of docs/hosts/root-disks.md.
It then boots with nobody typing, although one disk is gone, its clock is ten years behind, and its node is on
a tagged VLAN. Run by `./dev machines --server`; --binaries says where the programs are."""

import datetime
import os
import re
import subprocess

from boot_test import Boots, run_scenario
from disks import PASSPHRASE, disk
from machine import HERE, INITRAMFS_SECONDS_MAX, Machine
from vlan_switch import VlanSwitch

from administrator import make_native_provider
from manual_blocks import blocks_of
from ports import free_ports

VLAN = 43
MIB = 1 << 20
SECTOR_BYTES = 512
MIRROR_MIB = 1300
# The data of the array starts here on each disk, and the logical volume here on the array.
ARRAY_OFFSET_MIB, VOLUME_OFFSET_MIB = 4, 1
DEVICE = "/dev/mapper/server-encrypted"
# The machine cannot reach a package mirror.
DOWNLOADS = ("mdadm", "lvm2", "dmeventd", "libaio1", "libdevmapper-event1.02.1", "liblvm2cmd2.03")
YEAR = datetime.timedelta(days=365.25)
# On a busy machine systemd may give up on its generators, and then it ignores fstab.
AFTER_BOOT = """mount -o remount,rw /
for folder in /boot /boot/efi; do mountpoint -q $folder || mount $folder; done
"""
# One kernel is enough, and its initramfs is made once, when the array exists.
PREPARE = f"""sed -i s/noauto/defaults/ /etc/fstab
find /boot -maxdepth 1 -name '*-cloud-amd64' -not -name "*-$(uname -r)" -delete
DEBIAN_FRONTEND=noninteractive dpkg --no-triggers --install storage/*.deb
systemctl mask mdadm-shutdown # It would unpack the initramfs at each shutdown.
mdadm --create /dev/md0 --run --level 1 --raid-devices 2 --assume-clean --metadata 1.2 \\
  --data-offset {ARRAY_OFFSET_MIB}M /dev/vdb /dev/vdc
vgcreate --dataalignment {VOLUME_OFFSET_MIB}m server /dev/md0
lvcreate --name encrypted --extents 100%FREE server
/usr/share/mdadm/mkconf >/etc/mdadm/mdadm.conf
dpkg --configure --pending
cd /etc/systemd/network
printf '[NetDev]\\nName=servers\\nKind=vlan\\n[VLAN]\\nId={VLAN}\\n' >servers.netdev
sed 's/Name=.*/Name=servers/' machine.network >servers.network
sed -i 's/Address=.*/VLAN=servers/' machine.network
"""
# The node's certificate is for localhost, and an initramfs has no proxy that leads there. The initramfs is
# made only once, after the disk is bound.
INSTALL = """printf '127.0.0.1 machine\\n10.0.2.100 localhost\\n' >/etc/hosts
sed -i 's/^update_initramfs=.*/update_initramfs=no/' /etc/initramfs-tools/update-initramfs.conf
dpkg --install custos_*.deb custos-host_*.deb custos-host-initramfs_*.deb
sed -i 's/^update_initramfs=.*/update_initramfs=yes/' /etc/initramfs-tools/update-initramfs.conf
printf 'name = "machine"\\naddresses = ["127.0.0.1"]\\nlisten = "0.0.0.0:{own}"\\n' >>/etc/custos/host.toml
systemctl enable --now custos-host outside@{coordinator}.socket
systemctl start outside@{coordinator}.service # On demand, it would start too slowly for the agent.
custos image export --name golden --image-version 1 --secure-boot on --updates --out /root/golden.tgz
"""
# The second card of the bond does not exist.
NETWORK = f"""card=$(basename /sys/class/net/en*)
echo "bond=bond0:$card,eno9:mode=active-backup vlan=bond0.{VLAN}:bond0" >/etc/custos/initramfs-network
"""


class Server(Boots):
    own_port = switch = None

    def mirror(self):
        return [self.machine.folder / name for name in ("first.img", "second.img")]

    def equip(self, disks, tagged=True, options=()):
        """Sets the hardware of the next boot."""
        machine = self.machine
        machine.options = list(options)
        for image in disks:
            machine.options += ["-drive", f"if=none,id={image.stem},format=raw,file={image},cache=unsafe",
                                "-device", f"virtio-blk-pci,drive={image.stem}"]
        if tagged:
            self.switch = VlanSwitch(machine.folder, VLAN, "n")
            machine.options += self.switch.options
            machine.plugged_into = self.switch.trunk

    def start(self, firmware=None):
        s = self.stack
        disk_folder = disk("luks", self.say)
        self.say("a node, a coordinator, a key provider")
        s.start_cluster(("n1",))
        s.connect_hosts((), nodes_at="localhost")
        make_native_provider(s, "root")
        self.own_port = free_ports(1)
        self.machine = Machine(self.folder / "machine", disk_folder, self.tpm(),
                               (s.coordinator_port, s.nodes["n1"]["seen"]), (self.own_port,), firmware)

    def move_root_to_mirror(self):
        machine = self.machine
        self.say("the machine boots with two empty disks, and makes a RAID 1 of them")
        for image in self.mirror():
            image.touch()
            os.truncate(image, MIRROR_MIB * MIB)
        self.equip(self.mirror(), tagged=False)
        self.show(f"up in {machine.on(PASSPHRASE):.0f} s")
        machine.run(AFTER_BOOT)
        downloads = self.folder / "downloads/root/storage"
        downloads.mkdir(parents=True)
        subprocess.run(["apt-get", "download", *DOWNLOADS], cwd=downloads, check=True, capture_output=True)
        machine.put(self.folder / "downloads")
        machine.run(PREPARE, seconds=INITRAMFS_SECONDS_MAX)
        start, size = (int(sectors) * SECTOR_BYTES
                       for sectors in machine.run("cd /sys/class/block/vda2; cat start size").split())
        machine.off()
        self.move_partition(start, size)

    def move_partition(self, start, size):
        self.say("the encrypted partition is moved into the array")
        with open(self.machine.folder / "disk.img", "r+b", buffering=0) as source:
            for image in self.mirror():
                with open(image, "r+b", buffering=0) as target:
                    for at in range(0, size, MIB):
                        block = os.pread(source.fileno(), MIB, start + at)
                        os.pwrite(target.fileno(), block, (ARRAY_OFFSET_MIB + VOLUME_OFFSET_MIB) * MIB + at)
            os.pwrite(source.fileno(), bytes(16 * MIB), start)  # its whole LUKS header

    def boot_from_mirror(self):
        machine = self.machine
        self.say("it boots from the array, and somebody types its passphrase")
        self.equip(self.mirror())
        self.show(f"up in {machine.on(PASSPHRASE):.0f} s")
        machine.run(AFTER_BOOT)
        self.expect_root_on_mirror("[UU]")

    def install(self, packages):
        s, machine = self.stack, self.machine
        self.say("it gets the packages, and joins")
        self.put_packages(packages)
        machine.run(INSTALL.format(own=self.own_port, coordinator=s.coordinator_port))
        image = self.folder / "golden.tgz"
        image.write_bytes(machine.get("/root/golden.tgz"))
        s.custos("image", "import", image)
        machine.run(f"custos-host join {s.custos('host', 'join-token').strip()}")

    def bind(self):
        self.say("the commands of the manual")
        self.machine.run(NETWORK)
        for _, commands in blocks_of("Open the root disk", "hosts/root-disks.md"):
            commands = commands.replace("/dev/vda2", DEVICE)
            self.show(commands)
            shown = self.machine.run_at_terminal(commands, f"Password of {DEVICE}: ", PASSPHRASE)
            self.show("\n".join(line for line in shown.splitlines() if "custos-host:" in line))
            self.expect("the initramfs will check root and /usr", "not entirely on" not in shown, shown)
        self.machine.off()

    def expect_root_on_mirror(self, members):
        below = self.machine.run("lsblk --inverse --raw --noheadings --output TYPE $(findmnt -no SOURCE /)")
        arrays = self.machine.run("cat /proc/mdstat")
        self.expect(f"the root is on LUKS, on LVM, on a RAID 1 with the members {members}",
                    below.split()[:3] == ["crypt", "lvm", "raid1"] and members in arrays, (below, arrays))

    def boot_with_faults(self):
        machine = self.machine
        self.say("a boot with one disk, and with a clock that is ten years behind")
        then = datetime.datetime.now(datetime.timezone.utc) - 10 * YEAR
        self.equip(self.mirror()[:1], options=("-rtc", f"base={then:%Y-%m-%dT%H:%M:%S}"))
        self.show(f"up in {machine.on():.0f} s")
        said = "\n".join(re.findall(r"custos-host: .*", machine.console()))
        self.show(said)
        self.expect("the login prompt is there, nobody typed, and the key came from the node",
                    "its key from the provider root" in said, said)
        self.expect_root_on_mirror("[U_]")
        # systemd moves the clock forward, so the proof is the date of a file from the initramfs.
        marked = int(machine.run("stat --format %Y /run/custos-root/ended"))
        self.expect("the initramfs ran ten years in the past", abs(marked - then.timestamp()) < 86400, marked)
        kernel = machine.run("dmesg")
        self.expect(f"it used a bond, and only frames with the tag {VLAN} reached the node",
                    re.search(r"bond0: .*Enslaving", kernel) and self.switch.passed, kernel[-3000:])
        links = machine.run("ls /sys/class/net")
        self.expect("it left no interface to the system", "bond0" not in links, links)
        checked = machine.run("custos-host check-root", check=False)
        self.expect("the root is on a verified mapping", checked.returncode == 0, checked)

    def run(self, packages):
        self.start()
        self.move_root_to_mirror()
        self.boot_from_mirror()
        self.install(packages)
        self.bind()
        self.boot_with_faults()


if __name__ == "__main__":
    run_scenario(__doc__, Server, lambda server, given: server.run(given.packages),
                 packages=HERE.parents[1] / "build/packages")
