#!/usr/bin/env python3
"""A virtual machine with Debian's ZFS module runs the commands of docs/hosts/zfs.md and proxmox.md. Run by
`./dev machines --zfs`; --binaries is the folder of the programs."""

import os
import re
import shutil

from boot_test import ATTEST_SECONDS_MAX, PACKAGING, PROVIDER, run_scenario
from volume_test import PASSPHRASE, DataVolume
from zfs_module import enrol_owner_key, module_for

from administrator import confirm_primary_key, make_native_provider
from manual_blocks import blocks_of

DATASET, NOTE = "tank/guests", "/tank/guests/note"
HOOK = "/var/lib/vz/snippets/custos-hook 100 pre-start"
RECOVERY_KEY = r"(?m)^(?:[a-z]{8}-){6}[a-z]{8}"
# It stands in for Proxmox's unit, and records what guests would find.
GUESTS = f"""printf '%s\\n' [Service] Type=oneshot RemainAfterExit=yes \\
  'ExecStart=/bin/sh -c "cat {NOTE} /vault/note >/run/guests; ls /dev/zvol/{DATASET} >>/run/guests"' \\
  [Install] WantedBy=multi-user.target >/etc/systemd/system/pve-guests.service
systemctl enable pve-guests
"""
# After the call whose number or name is in /run/stop-after, this runs the command in /run/stop-with.
INTERRUPTING_ZFS = """cat >/usr/local/sbin/zfs <<'END'
#!/bin/sh
/usr/sbin/zfs "$@"; code=$?
[ -e /run/stop-after ] || exit $code
echo >>/run/calls
if grep -qx -e "$(wc -l </run/calls)" -e "$1" /run/stop-after; then rm /run/stop-after; . /run/stop-with; fi
exit $code
END
chmod +x /usr/local/sbin/zfs
"""
# As proxmox-boot-tool does, this puts GRUB, its menu and the kernel on the ESP, and leaves it unmounted.
SYNC_ESP = """unshare --mount sh -ec 'esp=/var/tmp/esp; mkdir -p $esp; mount /dev/vda1 $esp
cp /boot/vmlinuz-$(uname -r) /boot/initrd.img-$(uname -r) $esp
mount --bind $esp /boot
[ -e /boot/grub ] || grub-install --target=x86_64-efi --efi-directory=$esp --boot-directory=$esp --no-nvram
update-grub'
blkid -o value -s UUID /dev/vda1 >/etc/kernel/proxmox-boot-uuids
"""


def block(heading, page="zfs.md", number=0):
    return blocks_of(heading, f"hosts/{page}")[number][1]


def with_consent(commands):
    return re.sub(r"(?m)^custos-host (un)?bind .*", r"\g<0> --yes", commands)


class Zfs(DataVolume):
    recovery_key = ""

    def programs(self, port):
        root = super().programs(port)
        for unit in PACKAGING.glob("systemd/custos-zfs*"):
            shutil.copy(unit, root / "etc/systemd/system")
        shutil.copytree(PACKAGING / "proxmox", root / "usr/share/custos/proxmox")
        return root

    def more_qemu_options(self):
        options = []
        for name in ("tank", "vault"):
            image = self.folder / f"{name}.img"
            image.touch()
            os.truncate(image, 256 << 20)
            options += ["-drive", f"if=none,id={name},format=raw,file={image}",
                        "-device", f"virtio-blk-pci,drive={name}"]
        return options

    def reboot(self):
        self.show(f"up in {self.machine.reboot():.0f} s")

    def fails(self, what, command, why):
        done = self.machine.run(command, check=False)
        self.expect(what, done.returncode != 0 and why in done.stderr, done)

    def guests_find(self, what):
        self.machine.wait("the guests", lambda: self.machine.run(
            "systemctl is-active pve-guests || :").strip() in ("active", "failed"), ATTEST_SECONDS_MAX)
        found = self.machine.run("cat /run/guests")
        self.expect(f"guests find their data: {what}", found == "kept\nvault\ndisk\n", found)

    def opens_with(self, key):
        return self.machine.run(f"echo {key} | zfs load-key -n {DATASET}", check=False).returncode == 0

    def install(self):
        self.start()
        machine = self.machine
        module = module_for(machine.run("uname -r").strip(), self.say)
        self.say("ZFS is installed, and its key is enrolled for Secure Boot")
        machine.put(module / "files")
        machine.run("echo /usr/lib/custos >/etc/ld.so.conf.d/zz-custos.conf; ldconfig; depmod\n"
                    "dpkg --install --ignore-depends=python3 /root/zfs/*.deb\n"
                    "echo options zfs zfs_arc_max=134217728 >/etc/modprobe.d/zfs.conf")
        machine.off()
        enrol_owner_key(machine.folder / "vars.fd", (module / "mok.der").read_bytes())
        machine.on()
        self.show(machine.run("modprobe zfs; zfs version"))
        make_native_provider(self.stack, PROVIDER, "--claim", "secure_boot=true")
        make_native_provider(self.stack, "disk")
        self.import_image("golden")
        self.join("golden")

    def bind(self):
        self.say("a dataset is bound, and a pool is made on a bound volume")
        machine = self.machine
        machine.run("mount /boot/efi; zpool create tank /dev/vdb")
        shown = machine.run(f"echo {PASSPHRASE} | {{ {with_consent(block('Bind a dataset'))} }}")
        self.recovery_key = re.search(RECOVERY_KEY, shown)[0]
        self.expect("check-boot answers yes", "Yes: this machine will come back" in shown, shown)
        self.expect("plain ZFS accepts the recovery key", self.opens_with(self.recovery_key), shown)
        import_later = block("A pool on LUKS volumes")
        hook = block("Add the storage and the hook", "proxmox.md")
        machine.run(f"""echo kept >{NOTE}; zfs create -V 8M {DATASET}/disk
printf '{PASSPHRASE}' | cryptsetup luksFormat --pbkdf pbkdf2 --pbkdf-force-iterations 1000 /dev/vdc -
echo '{PASSPHRASE}' | custos-host bind /dev/vdc --password-file -
cryptsetup open /dev/vdc vault; zpool create vault /dev/mapper/vault; echo vault >/vault/note
echo "vault UUID=$(cryptsetup luksUUID /dev/vdc) none luks,_netdev" >>/etc/crypttab
{import_later}{hook}{GUESTS}{INTERRUPTING_ZFS}""")
        self.reboot()
        self.guests_find("both pools were ready before them")
        cycles = machine.run("journalctl -b -o cat | grep 'ordering cycle' || :")
        self.expect("systemd found no cycle", not cycles, cycles)
        # A refused boot would wait for this volume's passphrase.
        machine.run(f"{HOOK}\nsystemctl disable custos-zfs-import@vault; zpool export vault\n"
                    "rm /etc/crypttab; mkdir -p /vault; echo vault >/vault/note; sync")

    def rotate(self):
        self.say("the primary key is rotated, and the old one retired")
        s = self.stack
        (entry,) = s.custos_json("key", "list", "--kind", "disk", "--search", DATASET)
        s.custos("provider", "rotate", "disk")
        confirm_primary_key(s, "disk")
        self.machine.run("systemctl start custos-refresh-volumes")
        s.custos("provider", "retire", "disk", "--key", entry["primary_key"], "--force", "--yes")
        self.machine.run(f"zfs unmount -u {DATASET}; custos-host open-datasets; cat {NOTE}")
        self.expect("it opens, and keeps its recovery key", self.opens_with(self.recovery_key), entry)

    def take_working_key(self, output):
        working = list(filter(self.opens_with, [self.recovery_key, *re.findall(RECOVERY_KEY, output)]))
        self.expect("a recovery key that was printed opens it", len(working) == 1, output)
        self.recovery_key = working[0]

    def interrupt(self):
        machine, rebind = self.machine, with_consent(block("Change the key"))
        for step in range(1, 100):
            self.say(f"a new key; the command is killed after its call {step} of ZFS")
            done = machine.run(f"rm -f /run/calls; echo {step} >/run/stop-after\n"
                               f"echo 'kill -KILL $PPID' >/run/stop-with\n{rebind}", check=False)
            machine.run(f"rm -f /run/stop-after; zfs unmount -u {DATASET}; custos-host open-datasets\n"
                        f"cat {NOTE}; custos-host refresh-volumes")
            self.take_working_key(done.stdout)
            if done.returncode == 0:
                break
        self.expect("it was killed at each of its steps", 8 < step < 99, step)
        for call in ("set", "change-key"):
            self.say(f"a new key; the power is cut after `zfs {call}`")
            machine.run(f"echo {call} >/run/stop-after\n"
                        "echo 'echo CUT THE POWER >/dev/console; sleep infinity' >/run/stop-with\n"
                        "systemd-run -p StandardOutput=file:/dev/console " + rebind)
            machine.wait("that step", lambda: "CUT THE POWER" in machine.console(), ATTEST_SECONDS_MAX)
            printed = machine.console()
            machine.close()
            machine.on()
            self.guests_find("after the power cut")
            self.take_working_key(printed)

    def quarantine(self):
        self.say("a quarantined host boots")
        machine = self.machine
        self.stack.custos("host", "quarantine", "machine", "on")
        self.fails("the hook stops a start at once", HOOK, "have refused this host")
        self.reboot()
        machine.wait("the unit's refusal",
                     lambda: "guests wait" in machine.run("journalctl -b -u custos-zfs"), ATTEST_SECONDS_MAX)
        seen = machine.run(f"zfs get -Ho value keystatus {DATASET}; ls /run/guests 2>/dev/null || :")
        self.expect("the dataset is locked, and no guest has started", seen == "unavailable\n", seen)
        self.fails("the hook stops a start", HOOK, "have refused this host")
        self.stack.custos("host", "quarantine", "machine", "off", "--yes")
        self.guests_find("once the quarantine has ended")
        machine.run(HOOK)

    def replace(self):
        self.say("the dataset is replaced")
        machine = self.machine
        machine.run(f"zfs create -o encryption=off {DATASET}/plain")
        self.fails("an unencrypted child is refused", HOOK, "which is not encrypted")
        machine.run(f"zfs destroy {DATASET}/plain; zfs rename {DATASET} tank/real; zfs create {DATASET}")
        for command in (HOOK, "custos-host open-datasets"):
            self.fails("an unencrypted dataset is refused", command, "it is not encrypted")
        machine.run(f"""zfs destroy {DATASET}
echo another passphrase | zfs create -o encryption=on -o keyformat=passphrase {DATASET}
zfs set "custos:binding=$(zfs get -Ho value custos:binding tank/real)" {DATASET}""")
        self.fails("another encrypted dataset is refused", "custos-host open-datasets", "its GUID is")
        machine.run(f"zfs destroy {DATASET}; zfs rename tank/real {DATASET}; {HOOK}")

    def proxmox_layout(self):
        self.say("the kernel moves to the unmounted ESP")
        machine = self.machine
        machine.run(SYNC_ESP)
        self.reboot()
        self.guests_find("the same kernel needs no approval")
        self.show(machine.run("custos-host check-boot"))

    def announce(self):
        self.say("a new initrd is announced from there")
        machine = self.machine
        machine.run(f"head -c 512 /dev/zero >>/boot/initrd.img-$(uname -r)\n{SYNC_ESP}")
        announced = machine.run("custos-host announce", check=False)
        self.expect("it waits for an approval", "Before the reboot" in announced.stdout, announced)
        self.stack.custos("host", "approve", "machine", "--yes")
        self.show(machine.run("custos-host check-boot\n! findmnt /dev/vda1"))
        self.reboot()
        self.guests_find("the announced boot needed no further approval")

    def lose_the_servers(self):
        self.say("the servers are lost")
        s, machine, files = self.stack, self.machine, self.folder / "rescue/root"
        (files / "backups").mkdir(parents=True)
        (files / "secret").write_text("a passphrase for the backup")
        s.custos("backup", "create", "--node", s.nodes["n1"]["url"], "--out",
                 files / "backups/last.custos-backup", "--passphrase-file", files / "secret")
        s.stop("n1")
        machine.put(files.parent)
        note = machine.run("systemctl stop custos-host; mv /etc/custos /etc/lost; zpool export tank\n"
                           f"zpool import tank\n{block('If the servers are lost')}cat {NOTE}")
        self.expect("a backup alone opens the dataset", note.endswith("kept\n"), note)
        machine.run("mv /etc/lost /etc/custos")
        machine.run_at_terminal(with_consent(block("Unbind a dataset")), ": ", PASSPHRASE)
        self.expect("after unbinding, only the new passphrase opens it",
                    self.opens_with(PASSPHRASE) and not self.opens_with(self.recovery_key), "")

    def run(self):
        self.install()
        self.bind()
        self.rotate()
        self.interrupt()
        self.quarantine()
        self.replace()
        self.proxmox_layout()
        self.announce()
        self.lose_the_servers()


if __name__ == "__main__":
    run_scenario(__doc__, Zfs, lambda zfs, _: zfs.run())
