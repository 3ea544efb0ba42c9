"""A site whose host has a bound root disk, a data volume and a named key."""

import json
import shutil

from aging_site import SiteTest, three_servers
from manual.new_machines import BOOT, POWER_OFF, TPM_FOLDER
from release.released_site import HOST, LAPTOP, SPARE

NOT_YET = 75
GET_KEY = "custos-host get-key data --format hex"
BIND = """mkdir -p /dev/disk/by-uuid; printf 'typed by a person' > phrase
for disk in root data; do
  truncate --size 20M $disk
  cryptsetup luksFormat --batch-mode --pbkdf pbkdf2 --pbkdf-force-iterations 1000 \\
    --luks2-keyslots-size 2M --key-file phrase $disk
  ln -s ~/$disk /dev/disk/by-uuid/$(cryptsetup luksUUID $disk)
done
custos-host bind-root root --key-file phrase --boot-wait-seconds 30 > root.recovery
custos-host bind data --key-file phrase > data.recovery"""
# No kernel is installed, so a copy of the settings stands for the initramfs.
BUILD_INITRAMFS = "rm -rf initramfs /etc/custos/root/stale-initramfs; cp -a /etc/custos/root initramfs"
UNLOCK = """rm -rf /run/boot
custos-host unlock-root --run-dir /run/boot --settings-dir initramfs
custos-host leave-initramfs
cryptsetup open --test-passphrase --key-file /run/boot/keys/* /run/boot/headers/$(cryptsetup luksUUID root)
cp /run/boot/keys/* root.key
systemctl start custos-host"""
HOURLY_TIMERS = f"custos-host refresh-volumes; custos-host refresh-root || [ $? = {NOT_YET} ]"


class BoundSiteTest(SiteTest):

    def set_up_machines(self):
        """Every boot measures the same initrd, so it must have marked its phase in the first boot too."""
        super().set_up_machines()
        self.run_on(HOST, "for step in enter leave; do printf custos:$step-initramfs > word; "
                          "tpm2_pcrevent 15 word; done")

    def add_second_host(self):
        """Returns its key."""
        self.site.renew(SPARE)
        self.site.install_services(self.site.machines[SPARE], ("host",))
        three_servers.add_tpm(self.site, SPARE)
        token = self.run_on(LAPTOP, "custos host join-token").stdout.strip()
        self.run_on(SPARE, f"custos-host join {token} || [ $? = 1 ]")
        self.run_on(LAPTOP, f"custos host approve {SPARE} --as-image db --yes")
        return self.wait_success(SPARE, GET_KEY)

    def boot_host(self):
        self.run_on(HOST, f"systemctl stop custos-host; cd {TPM_FOLDER}{POWER_OFF}{BOOT.format(kernel=1)}")
        self.run_on(HOST, UNLOCK)

    def reboot_host(self):
        self.boot_host()
        self.assertEqual(self.wait_success(HOST, GET_KEY), self.key)

    def assert_fails(self, name, script, text):
        done = self.run_on(name, script, check=False)
        self.assertNotEqual(done.returncode, 0, script)
        self.assertIn(text, done.stdout + done.stderr)

    def report(self):
        return json.loads(self.run_on(LAPTOP, "custos report --format json || [ $? = 69 ]").stdout)

    def copy(self, source, path, target, to=None):
        """Copies a file or a folder to another machine. Relative paths begin in root's home."""
        def on(name, place):
            machine = self.site.machines[name]
            return machine.root / place[1:] if place.startswith("/") else machine.home / place
        copier = shutil.copytree if on(source, path).is_dir() else shutil.copy
        copier(on(source, path), on(target, to or path))
