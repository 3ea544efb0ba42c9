"""The parts of root_test.py that only dracut has. The machine gets two more bound volumes: its swap space
on a RAID 1, and a volume for data that the root does not need."""

import os
import subprocess

from disks import PASSPHRASE
from vlan_switch import VlanSwitch

VLAN = 43
DISK_BYTES = 32 << 20
DISKS = ("first", "second", "data")  # vdb and vdc are the mirror, and vdd holds the data.
VOLUMES = "/dev/md0 /dev/vdd"
DOWNLOADS = ("dracut", "mdadm", "dbus", "dbus-bin", "dbus-daemon", "dbus-session-bus-common",
             "dbus-system-bus-common", "libdbus-1-3", "libexpat1")
QUICK_DERIVATION = "--pbkdf pbkdf2 --pbkdf-force-iterations 1000"
# dracut gets Debian's settings, apart from faster compression. It must not find the system's own network
# settings, because Debian's installer leaves those to ifupdown. With INITRD=No, the first initramfs that
# dracut makes is the one of the manual.
CONVERT = """find /boot /lib/modules -maxdepth 1 -name '*-cloud-amd64' -not -name "*$(uname -r)" \\
  -exec rm -r {} +
echo 'compress="zstd -1"' >/etc/dracut.conf.d/machine.conf
mv /etc/systemd/network/machine.network /usr/lib/systemd/network
INITRD=No DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends ./dracut/*.deb \\
  cryptsetup-initramfs- initramfs-tools- initramfs-tools-core-
"""
ENCRYPT = f"""mdadm --create /dev/md0 --run --level 1 --raid-devices 2 --assume-clean --metadata 1.2 \\
  /dev/vdb /dev/vdc
/usr/share/mdadm/mkconf >/etc/mdadm/mdadm.conf
encrypt() {{
  printf '{PASSPHRASE}' | cryptsetup luksFormat --batch-mode {QUICK_DERIVATION} --key-file - "$2"
  printf '{PASSPHRASE}' | cryptsetup open --key-file - "$2" "$1"
  echo "$1 UUID=$(cryptsetup luksUUID "$2") none $3" >>/etc/crypttab
}}
encrypt swap /dev/md0 luks,discard
encrypt data /dev/vdd luks,force,nofail,key-slot=0,keyfile-size=8,keyfile-offset=1
mkswap /dev/mapper/swap
swapon /dev/mapper/swap
echo '/dev/mapper/swap none swap sw 0 0' >>/etc/fstab
"""
# The system's own VLAN can be set up only if the initramfs has released the card from its bond. The
# system must not build that bond again from the kernel's arguments.
SYSTEM_ON_VLAN = f"""cd /etc/systemd/network
for name in $(basename /sys/class/net/en*).network bond0.network bond0.netdev bond0.{VLAN}.netdev; do
  ln -s /dev/null 90-$name
done
printf '[NetDev]\\nName=servers\\nKind=vlan\\n[VLAN]\\nId={VLAN}\\n' >servers.netdev
sed 's/Name=.*/Name=servers/' /usr/lib/systemd/network/machine.network >servers.network
sed 's/Address=.*/VLAN=servers/' /usr/lib/systemd/network/machine.network >machine.network
"""


class DracutHost:
    def __init__(self, test):
        self.test = test
        self.switch = None

    def run(self, script):
        return self.test.machine.run(script)

    def equip(self, disks=DISKS, tagged=False):
        """Sets the hardware of the next boot."""
        machine = self.test.machine
        machine.options, machine.plugged_into = [], "n"
        for name in disks:
            image = machine.folder / f"{name}.img"
            image.touch()
            os.truncate(image, DISK_BYTES)
            machine.options += ["-drive", f"if=none,id={name},format=raw,file={image},cache=unsafe",
                                "-device", f"virtio-blk-pci,drive={name}"]
        if tagged:
            self.switch = VlanSwitch(machine.folder, VLAN, "n")
            machine.options += self.switch.options
            machine.plugged_into = self.switch.trunk

    def convert(self):
        self.test.say("dracut replaces initramfs-tools, and two more volumes are encrypted")
        files = self.test.folder / "downloads"
        (files / "root/dracut").mkdir(parents=True)
        subprocess.run(["apt-get", "download", *DOWNLOADS], cwd=files / "root/dracut", check=True,
                       capture_output=True)
        self.test.machine.put(files)
        for script in (CONVERT, "update-grub", ENCRYPT):
            self.run(script)

    def allow_arguments(self):
        """The image was exported from a boot without the kernel's arguments that this test adds."""
        self.test.stack.custos("image", "updates", "golden", "on", "--command-line",
                               "root=UUID=* ro console=ttyS0 *quiet norandmaps mitigations=off", "--yes")

    def bind_other_volumes(self):
        self.test.say("those two volumes are bound")
        self.run(f"""for volume in {VOLUMES}; do
  printf '{PASSPHRASE}' | custos-host bind-root $volume --password-file -
done""")

    def share_recovery_key(self):
        """systemd tries what was typed for one volume on all, so one recovery key then opens all three."""
        self.run(f"""printf {self.test.recovery_key} >/run/recovery-key
for volume in {VOLUMES}; do
  printf '{PASSPHRASE}' | cryptsetup luksAddKey {QUICK_DERIVATION} --key-file - $volume /run/recovery-key
done""")

    def expect_opened(self, *names):
        opened = self.run("ls /run/custos-root/opened").split()
        self.test.expect(f"Custos has opened {', '.join(names)}", opened == sorted(names), opened)

    def expect_ordinary_boot(self):
        self.expect_opened("root", "swap", "data")
        leases = self.run("journalctl --boot --output cat --identifier systemd-networkd")
        self.test.expect("the initramfs has used DHCP", "DHCPv4 address 10.0.2.15" in leases, leases)

    def move_to_vlan(self):
        self.test.say("from now on the node is on a tagged VLAN, which the initramfs reaches through a bond")
        card = self.run("basename /sys/class/net/en*").strip()
        self.run(SYSTEM_ON_VLAN)
        self.test.set_arguments(f"bond=bond0:{card}:mode=active-backup,miimon=100 vlan=bond0.{VLAN}:bond0")
        self.run("custos-host announce")
        self.equip(tagged=True)

    def boot_without_two_disks(self):
        test = self.test
        test.say("a boot without half of the mirror, and without the volume for data")
        self.equip(DISKS[:1], tagged=True)
        test.opens_by_itself("the provider root")
        self.expect_opened("root", "swap")
        arrays, table = self.run("cat /proc/mdstat"), self.run("dmsetup table data")
        test.expect("the mirror runs degraded", "[U_]" in arrays, arrays)
        test.expect("the name of the missing volume is reserved", table.split() == ["0", "1", "error"], table)
        # A bond in the default mode has no active interface, so the kernel would not log this choice.
        kernel, links = self.run("dmesg | grep bond0"), self.run("ls /sys/class/net")
        test.expect("the bond had its mode, and is gone",
                    "the new active one" in kernel and "bond0" not in links, (kernel, links))
        used = self.run("cat /run/custos-root/used-network")
        test.expect("check-boot's record has no generated file",
                    "vlan=" in used and ".network" not in used, used)
        self.run("rm /etc/systemd/network/*")
        self.equip()
