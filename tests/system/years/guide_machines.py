"""A terminal and hosts for guide_test.py. The machines have no kernel of their own, so a host's boot files,
firmware and restarts are imitated. Its TPM is swtpm, and its LUKS2 volumes are files."""

import os
import pty
import re
import select
import subprocess
import termios
import time

from fleet.servers import Server
from machines import BLOCK_SECONDS_MAX, PATH
from manual.new_machines import MAKE_TPM, POWER_OFF, TPM_FOLDER
from release.released_site import EVENT_LOG
from root.boot_folder import cpio
from small_site import code_of
from stack import Failed, wait_for

PASSPHRASE = "typed by a person"
INSTALL = f"""mkdir -p /dev/disk/by-uuid {TPM_FOLDER}
ln -s /files-*/boot /boot; ln -s /files-*/esp /boot/efi
for disk in /dev/vda2 /dev/vdb; do
  truncate --size 20M $disk
  printf '{PASSPHRASE}' | cryptsetup luksFormat --batch-mode --pbkdf pbkdf2 --pbkdf-force-iterations 1000 \\
    --luks2-keyslots-size 2M --key-file - $disk
  ln -s $disk /dev/disk/by-uuid/$(cryptsetup luksUUID $disk)
done
echo "root UUID=$(cryptsetup luksUUID /dev/vda2) none luks" > /etc/crypttab
# An address that expires looks like a DHCP lease.
ip address change $(hostname -i)/24 dev eth0 valid_lft 86400 preferred_lft 86400
cd {TPM_FOLDER}{MAKE_TPM}"""
INITRAMFS = {"scripts/local-top/custos": "", "scripts/init-bottom/custos-network": "",
             "scripts/init-bottom/custos": "hide_firmware_inputs",
             "usr/bin/custos-host": "", "etc/custos/host.toml": "",
             "etc/custos/root/unchecked-mounts": "/\n/usr\n"}
UNLOCK = """rm -rf /run/custos-root
custos-host unlock-root --settings-dir initramfs
cryptsetup open --test-passphrase --key-file /run/custos-root/keys/* /dev/vda2"""


def type_at_terminal(machine, line, secret, answer="yes"):
    """Returns the exit code and the screen. Questions get `answer`, and hidden ones get `secret`."""
    near, far = pty.openpty()
    screen, answered = bytearray(), 0

    def converse():
        nonlocal answered
        has_ended = process.poll() is not None
        while select.select([near], [], [], 0)[0]:
            screen.extend(os.read(near, 4096))
        is_hidden = not termios.tcgetattr(far)[3] & termios.ECHO
        if screen[answered:].endswith(b": " if is_hidden else b"Type yes to continue:\r\n"):
            answered = len(screen)
            os.write(near, f"{secret if is_hidden else answer}\n".encode())
        elif screen[answered:].endswith(b"that the app shows:\r\n"):
            answered = len(screen)
            key = re.findall(r"\b[A-Z2-7]{32}\b", screen.decode())[-1]
            os.write(near, f"{code_of(key, int(time.time()) // 30)}\n".encode())
        return has_ended

    with subprocess.Popen(
            ["setsid", "--ctty", "nsenter", "--target", str(machine.pid), "--mount", "--net", "--uts",
             "--pid", "--root", "env", "-i", "--chdir=/root", "HOME=/root", "LANG=C.UTF-8", "NO_COLOR=1",
             f"PATH={PATH}", "bash", "-o", "pipefail", "-c", line],
            stdin=far, stdout=far, stderr=far) as process:
        try:
            wait_for(f"`{line}` ends on {machine.name}", converse, BLOCK_SECONDS_MAX)
        except Failed as failure:
            process.kill()
            raise Failed(f"{failure}\n{screen.decode()}") from None
        finally:
            os.close(near)
            os.close(far)
    return process.returncode, screen.decode().replace("\r", "")


class Host(Server):
    """It starts out running, with two volumes that only a passphrase opens."""

    def __init__(self, machine, model, serial):
        super().__init__(machine.root, model, serial)
        self.machine = machine
        machine.run(INSTALL)
        self.measure_boot()

    def measure_boot(self):
        boot = self.boot()
        (self.machine.root / EVENT_LOG).write_bytes(boot.log())
        self.machine.run("tpm2_pcrextend --tcti device:/dev/tpmrm0 " + " ".join(boot.extensions()))

    def build_initramfs(self, kernel):
        """Installs a kernel and an initramfs with the current settings, and runs the package's hook."""
        root = self.machine.root
        self.machine.run("rm -rf initramfs /etc/custos/root/stale-initramfs\n"
                         "cp -a /etc/custos/root initramfs")
        files = {**INITRAMFS, "kernel": kernel,
                 "etc/custos/root/initramfs.json": (root / "etc/custos/root/initramfs.json").read_text(),
                 "cryptroot/crypttab": (root / "etc/crypttab").read_text().splitlines(keepends=True)[0]}
        self.files.install(kernel, cpio(root / "tmp", files), text=kernel.encode())
        self.files.choose(kernel, self.files.arguments)
        return self.machine.run("/etc/kernel/postinst.d/zzz-custos-host 2>&1").stdout

    def power_off(self):
        pid = (self.machine.root / TPM_FOLDER[1:] / "pid").read_text().strip()
        self.machine.run(f"systemctl stop custos-host{POWER_OFF}", TPM_FOLDER)
        wait_for("the TPM is off", lambda: self.machine.run(f"test -e /proc/{pid}/exe",
                                                            check=False).returncode)

    def replace_tpm(self):
        self.machine.run("swtpm_setup --tpm2 --overwrite --tpmstate state --pcr-banks sha256", TPM_FOLDER)

    def run_initramfs(self):
        """Switches the host on, and returns the result of unlocking its root disk."""
        self.measure_boot()
        return self.machine.run(UNLOCK, check=False)

    def start_system(self):
        self.machine.run("custos-host leave-initramfs; systemctl start custos-host")

    def reboot(self):
        self.power_off()
        if (done := self.run_initramfs()).returncode != 0:
            raise Failed(f"{self.machine.name} does not come back: {done.stderr}")
        self.start_system()
