#!/usr/bin/env python3
"""A machine with its root on LUKS has no update rule. It is bound, reboots, gets a new kernel and reboots
again, and nobody types a key. A refused boot goes on after an approval from afar. Run by
`./dev machines --approval`. With `--release trixie` the machine has Debian 13 and dracut."""

from boot_test import run_scenario
from disks import PASSPHRASE
from machine import HERE, INITRAMFS_SECONDS_MAX
from root_test import RootDisk

from joined_site import named
from stack import wait_for

# The package of the running kernel would ask before it is removed.
REMOVE_NEWEST_KERNEL = """rm /var/lib/dpkg/info/linux-image-6.12*.prerm
apt-get purge --yes $(dpkg-query -W -f '${Package} ' 'linux-image-6.12*')"""


class Approvals(RootDisk):
    def install(self, own):
        if self.release == "bookworm":  # The disk of Debian 13 comes with the package of a newer kernel.
            self.say("the machine goes back to its older kernel")
            packages = self.folder / "install/root"
            packages.mkdir(parents=True)
            kernel = self.machine.run("uname -r").strip()
            self.stack.run("env", "-C", packages, "apt-get", "download", f"linux-image-{kernel}")
            self.machine.run(REMOVE_NEWEST_KERNEL)
            self.reboot(PASSPHRASE)
        super().install(own)

    def enrol(self):
        self.machine.run(f"custos-host join {self.stack.custos('host', 'join-token').strip()}", check=False)
        self.show(self.machine.run("custos-host inspect"))
        self.stack.custos("host", "approve", "machine", "--as-image", "golden", "--yes")

    def approve_next_boot(self, change, network_is_proved):
        checked = self.machine.run("custos-host check-boot", check=False)
        self.expect("check-boot names the approval", checked.returncode != 0 and
                    "Before the reboot" in " ".join(checked.stdout.split()), checked)
        approved = self.stack.custos("host", "approve", "machine", "--yes")
        self.expect(approved.strip(), change in approved and "may reboot" in approved, approved)
        checked = self.machine.run("custos-host check-boot", check=False)
        self.expect("check-boot sees the approval", "announced and accepted" in checked.stdout, checked)
        # The running system does not use DHCP, so only a boot can show that the initramfs gets a lease.
        self.expect("it finds no fault", checked.returncode == (0 if network_is_proved else 75), checked)
        self.comes_back()

    def approve_from_afar(self):
        def judged_at():
            return self.stack.custos_json("host", "verdict", "machine")["verdict"]["at"]
        first = judged_at()
        wait_for("the initramfs asks again beside its prompt", lambda: judged_at() > first, 600)
        self.show(self.stack.custos("host", "approve", "machine", "--yes", *named(self.stack, "machine")))

    def run(self, given):
        self.packages, self.release = given.packages, given.release
        self.uses_dracut = given.release == "trixie"
        self.start()
        self.bind()
        self.approve_next_boot("a different initrd", network_is_proved=False)

        before = self.machine.run("uname -r")
        self.say("apt installs a newer kernel")
        self.machine.run("apt-get install --yes ./linux-image-*.deb", seconds=INITRAMFS_SECONDS_MAX)
        self.approve_next_boot("kernel 6.", network_is_proved=True)
        self.expect("it runs the new kernel", self.machine.run("uname -r") != before, before)

        self.say("other arguments, which nobody has announced")
        self.set_arguments("init_on_free=0")
        self.machine.off()
        shown = self.machine.on_until_restart(self.approve_from_afar)
        self.expect("it restarts by itself", "the boot is approved" in shown, shown[-3000:])
        self.opens_by_itself("the provider root")

        self.say("the recovery key still opens a refused boot")
        self.set_arguments("init_on_alloc=0")
        self.reboot(self.recovery_key)
        left = self.machine.run("grep -ls 'await-approva[l]' /proc/[0-9]*/cmdline", check=False).stdout
        self.expect("nothing is left that would restart the system", not left, left)


if __name__ == "__main__":
    run_scenario(__doc__, Approvals, Approvals.run, packages=HERE.parents[1] / "build/packages",
                 releases=("bookworm", "trixie"))
