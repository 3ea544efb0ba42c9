#!/usr/bin/env python3
"""A machine is updated and keeps its keys. apt installs another signed kernel, the machine announces what
it will boot, and attests after the reboot with nobody doing anything; without the image's update rule an
administrator approves it with one command. The previous kernel and grub-reboot need nobody either. What
nobody signed, and what was not announced, is refused and named.
Run by `./dev machines --updates`; --binaries says where the programs are."""

import re
import shutil
import time

from boot_test import PROVIDER, Boots, run_scenario
from machine import HERE, INITRAMFS_SECONDS_MAX

from administrator import make_native_provider

HOOK = HERE.parents[1] / "packaging/hooks/zzz-custos-host"
UNSIGNED = "6.99.0-unsigned"


class Updates(Boots):
    signers = None

    def programs(self, port):
        root = super().programs(port)
        for folder in ("kernel/postinst.d", "kernel/postrm.d", "initramfs/post-update.d"):
            (root / "etc" / folder).mkdir(parents=True)
            shutil.copy(HOOK, root / "etc" / folder)
        # The hook runs the program as a package installs it, with the libraries that came along here.
        (root / "etc/ld.so.conf.d").mkdir()
        (root / "etc/ld.so.conf.d/custos.conf").write_text("/usr/lib/custos\n")
        return root

    def take_newest_kernel(self):
        """Its package, out of the machine: the next update brings it."""
        kernel = self.machine.run("uname -r").strip()
        self.say(f"the machine has no kernel {kernel} yet")
        packages = self.folder / "packages"
        packages.mkdir()
        # The user who fetches packages has no right to a folder of root's.
        packages.chmod(0o777)
        self.stack.run("env", "-C", packages, "apt-get", "download", f"linux-image-{kernel}")
        self.machine.run("sed -i 's/noauto/defaults/' /etc/fstab\nmount /boot/efi\nldconfig")
        self.go_back()
        return next(packages.iterdir())

    def go_back(self):
        """To the older kernel."""
        # The package does not let the kernel go that runs, unless somebody says so in a dialog.
        self.machine.run("rm /var/lib/dpkg/info/linux-image-6.12*.prerm\n"
                         "apt-get purge -y $(dpkg-query -W -f '${Package} ' 'linux-image-6.12*')")
        self.show(f"up in {self.machine.reboot():.0f} s with {self.machine.run('uname -r').strip()}")

    def install(self, package):
        root = self.folder / "new-package"
        (root / "root").mkdir(parents=True, exist_ok=True)
        shutil.copy(package, root / "root/kernel.deb")
        self.machine.put(root)
        return self.changed("apt-get install -y /root/kernel.deb")

    def changed(self, command):
        """What it says of the next boot."""
        done = self.machine.run(f"{command} 2>&1", seconds=INITRAMFS_SECONDS_MAX)
        said = [line for line in done.splitlines() if "custos-host" in line]
        self.show("\n".join(said) or "nothing to do before the reboot")
        return " ".join(said)

    def refused_machine(self, why):
        self.show(f"up in {self.machine.reboot():.0f} s")
        self.wait_state("failed")
        listed = self.stack.custos("host", "list", "--refused")
        self.show(listed)
        self.expect(f"`custos host list` says {why}", re.search(why, listed), listed)

    def with_updates(self):
        self.start()
        make_native_provider(self.stack, PROVIDER, "--images", "golden")
        package = self.take_newest_kernel()
        self.host("custos image export --name golden --image-version 1 --pcrs 0-9,14 "
                  "--secure-boot on --updates --out /root/golden.tgz")
        self.import_from_machine("golden")
        first = self.join("golden")
        self.signers = self.folder / "signers.pem"
        image = self.stack.custos_json("image", "show", "golden")
        self.signers.write_text("".join(image["updates"]["signers"]))
        self.with_approval(package, first)
        self.by_itself(package, first)
        self.other_entries(first)
        self.changed_initrd(first)
        self.predicted(first)
        self.not_signed()
        self.not_announced()

    def by_itself(self, package, first):
        self.say("with the update rule: apt installs that kernel again")
        self.stack.custos("image", "updates", "golden", "on", "--signer", self.signers, "--yes")
        before = self.machine.run("uname -r")
        said = self.install(package)
        self.expect("nobody has to do anything", not said, said)
        self.show(f"up in {self.machine.reboot():.0f} s")
        now = self.machine.run("uname -r")
        self.expect("another kernel runs", now != before, now)
        self.wait_state("attested")
        self.opens(first)

    def comes_back(self, first, kernel):
        self.show(f"up in {self.machine.reboot():.0f} s")
        now = self.machine.run("uname -r").strip()
        self.expect(f"the kernel {kernel} runs", now == kernel, now)
        self.wait_state("attested")
        self.opens(first)

    def other_entries(self, first):
        newest = self.machine.run("uname -r").strip()
        previous, = set(self.machine.run("ls /boot | sed -n 's/^vmlinuz-//p'").split()) - {newest}
        disk = self.machine.run("findmnt -no UUID /").strip()
        entry = f"'gnulinux-advanced-{disk}>gnulinux-{previous}-advanced-{disk}'"
        self.say("the previous kernel from the menu")
        self.machine.run(f"grub-set-default {entry}")
        self.comes_back(first, previous)
        self.say("grub-reboot, and the boot after it")
        self.machine.run(f"grub-set-default 0\ngrub-reboot {entry}")
        self.comes_back(first, previous)
        self.comes_back(first, newest)

    def changed_initrd(self, first):
        self.say("an initrd that was changed without an announcement")
        initrd = self.machine.run("echo /boot/initrd.img-$(uname -r)").strip()
        self.machine.run(f"cp {initrd} /root/initrd\nhead -c 512 /dev/zero >>{initrd}")
        self.refused_machine("a different initrd")
        error = self.status()["error"]
        self.expect("the refusal names it", f"the initrd '{initrd}'" in error, error)
        self.machine.run(f"mv /root/initrd {initrd}")
        self.comes_back(first, self.machine.run("uname -r").strip())

    def import_from_machine(self, name):
        image = self.folder / f"{name}.tgz"
        image.write_bytes(self.machine.get(f"/root/{name}.tgz"))
        return self.stack.custos("image", "import", image)

    def predicted(self, first):
        self.say("without the update rule: an image of the next boot, made before it")
        self.stack.custos("image", "updates", "golden", "off", "--yes")
        said = self.changed("update-initramfs -u")
        self.expect("the machine says that it needs approval", "needs approval" in said, said)
        self.host("custos image predict golden --image-version 2 --pcrs 0-9,14 --secure-boot on "
                  "--out /root/predicted.tgz")
        self.show(self.import_from_machine("predicted"))
        self.show(f"up in {self.machine.reboot():.0f} s")
        status = self.wait_state("attested")
        self.expect("attested by the predicted version", status["image"]["version"] == "2", status)
        self.opens(first)

    def with_approval(self, package, first):
        self.say("without the update rule: apt installs another signed kernel")
        self.stack.custos("image", "updates", "golden", "off", "--yes")
        said = self.install(package)
        self.expect("the machine says that it needs approval", "needs approval" in said, said)
        self.refused_machine(r"kernel .*6\.12")
        began = time.monotonic()
        said = self.stack.custos("host", "approve", "machine", "--yes")
        self.show(said)
        self.expect("approved and attested", "is attested" in said, said)
        self.opens(first)
        self.show(f"{time.monotonic() - began:.1f} s from the approval to the key")
        self.say("back to the older kernel, and the approval is withdrawn")
        self.go_back()
        self.wait_state("attested")
        self.stack.custos("host", "approve", "machine", "--withdraw", "--yes")

    def not_signed(self):
        self.say("a kernel that nobody signed")
        self.stack.custos("image", "updates", "golden", "on", "--signer", self.signers, "--yes")
        self.machine.run(f"""cp /boot/vmlinuz-$(uname -r) /boot/vmlinuz-{UNSIGNED}
cp /boot/initrd.img-$(uname -r) /boot/initrd.img-{UNSIGNED}
printf x | dd of=/boot/vmlinuz-{UNSIGNED} bs=1 seek=100000 conv=notrunc
update-grub""")
        done = self.host("custos-host announce", check=False)
        self.show(done.stdout + done.stderr)
        self.expect("it needs approval, and is named",
                    done.returncode != 0 and UNSIGNED in done.stdout + done.stderr, done)
        self.machine.run(f"rm /boot/*-{UNSIGNED}\nupdate-grub")

    def not_announced(self):
        self.say("a menu of GRUB that was changed behind the host's back")
        self.machine.run("sed -i 's/console=ttyS0/& init_on_free=0/' /boot/grub/grub.cfg")
        self.refused_machine("init_on_free=0")
        error = self.status()["error"]
        self.expect("the refusal names it", "another command line: +init_on_free=0" in error, error)
        self.gets_no_key()


if __name__ == "__main__":
    run_scenario(__doc__, Updates, lambda updates, given: updates.with_updates())
