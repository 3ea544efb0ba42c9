#!/usr/bin/env python3
"""A virtual machine binds a data volume with the commands of the manual, and systemd mounts it at the next
boot. It then goes through the changed boots of boot_test.py. Run by `./dev machines --volume`; --binaries is
the folder of the programs."""

import os
import re
import shutil

from boot_test import PACKAGING, Boots, run_scenario

from administrator import make_native_provider
from manual_blocks import blocks_of

PASSPHRASE = "typed by a person"
UNIT = "systemd-cryptsetup@data.service"


class DataVolume(Boots):
    def programs(self, port):
        root = super().programs(port)
        files = {"usr/sbin": ["/sbin/cryptsetup"],
                 "usr/lib/x86_64-linux-gnu/cryptsetup": (self.binaries / "../lib").glob("libcryptsetup-*.so"),
                 "usr/lib/systemd/system-generators": [PACKAGING / "systemd/custos-volumes-generator"],
                 "usr/lib/custos": re.findall(r"/\S+/libpopt\S+",
                                              self.stack.run("ldd", "/sbin/cryptsetup").stdout),
                 "etc/systemd/system": PACKAGING.glob("systemd/custos-refresh-volumes.*")}
        for folder, sources in files.items():
            (root / folder).mkdir(parents=True, exist_ok=True)
            for source in sources:
                shutil.copy(source, root / folder)
        return root

    def more_qemu_options(self):
        image = self.folder / "data.img"
        image.touch()
        os.truncate(image, 64 << 20)
        return ["-drive", f"if=none,id=data,format=raw,file={image}", "-device", "virtio-blk-pci,drive=data"]

    def same_boot_again(self):
        (_, bind), (_, add_lines), *_ = blocks_of("Unlock a LUKS volume", "hosts/keys-for-programs.md")
        machine = self.machine
        # The plug-in does not pass LD_LIBRARY_PATH on.
        machine.run("echo /usr/lib/custos >/etc/ld.so.conf.d/zz-custos.conf; ldconfig")
        make_native_provider(self.stack, "disk")

        self.say("a data volume is bound, and opens without an option")
        machine.run("cp /etc/fstab /root/fstab")
        machine.run(f"printf '{PASSPHRASE}' | cryptsetup luksFormat --pbkdf pbkdf2 "
                    "--pbkdf-force-iterations 1000 --key-file - /dev/vdb")
        self.show(machine.run_at_terminal(bind, "vdb: ", PASSPHRASE))
        machine.run("cryptsetup open /dev/vdb data; mkdir files; echo kept >files/note\n"
                    f"mkfs.ext4 -q -d files /dev/mapper/data\n{add_lines}")

        self.say("the next boot")
        self.show(f"up in {machine.reboot():.0f} s")
        self.show(machine.run(f"systemctl is-system-running --wait || :\njournalctl -b -u {UNIT} -o cat"))
        note = machine.run("cat /srv/data/note")
        self.expect("the volume was mounted at boot", note == "kept\n", note)
        after = machine.run(f"systemctl show -P After {UNIT}").split()
        self.expect("systemd opened it after the agent had started", "custos-host.service" in after, after)
        self.wait_state("attested")
        machine.run("systemctl is-active custos-refresh-volumes.timer\n"
                    "systemctl is-active remote-cryptsetup.target\nsystemctl start custos-refresh-volumes")
        refused = machine.run("mount --bind /srv/data /var/tmp; trap 'umount /var/tmp' EXIT\n"
                              "custos-host bind /dev/vdb", check=False)
        self.expect("a volume that the agent needs is refused", "holds /var/tmp" in refused.stderr, refused)

        self.say("a quarantine")
        self.stack.custos("host", "quarantine", "machine", "on")
        machine.run(f"cp /srv/data/note /srv/data/copy; sync; umount /srv/data; systemctl stop {UNIT}")
        opened = machine.run("cryptsetup open /dev/vdb data", check=False)
        self.show(opened.stderr)
        self.expect("the volume stayed open, but does not open again",
                    opened.returncode != 0 and "gets no key" in opened.stderr, opened)
        timer = machine.run("systemctl stop custos-host; systemctl is-active custos-refresh-volumes.timer",
                            check=False)
        self.expect("the timer stops with the agent", timer.stdout == "inactive\n", timer)

        # A refused boot would wait for the volume's passphrase.
        self.stack.custos("host", "quarantine", "machine", "off", "--yes")
        machine.run("cp /root/fstab /etc/fstab; rm /etc/crypttab; systemctl start custos-host")
        self.wait_state("attested")


if __name__ == "__main__":
    run_scenario(__doc__, DataVolume, lambda volume, _: volume.with_secure_boot())
