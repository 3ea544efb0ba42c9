"""A host of a stack that has one bound LUKS2 volume in a file, and boots as far as that volume's key."""

import json
import os
import shutil
import subprocess

KERNEL = "6.1.0-1"
PASSPHRASE = "typed by a person"


def cryptsetup(*arguments, given=""):
    return subprocess.run(["/sbin/cryptsetup", "--batch-mode", *map(str, arguments)], input=given,
                          capture_output=True, text=True, check=True).stdout


class BootingHost:
    """`options` are given to the commands of the initramfs."""

    def __init__(self, stack, name, *options):
        self.stack, self.name, self.options = stack, name, options
        stack.add_host(name, KERNEL)
        self.folder, self.tcti = stack.hosts[name]["dir"], stack.hosts[name]["tcti"]
        self.memory, self.disk = self.folder / "run", self.folder / "disk"
        self.places = (f"--settings-dir={self.folder}/etc", f"--run-dir={self.memory}",
                       f"--volumes-dir={self.folder}/by-uuid")

    def command(self, *arguments, before=(), given=""):
        h = self.stack.hosts[self.name]
        line = self.stack.agent_command(self.name, *arguments, "--tcti", self.tcti, "--event-log", h["log"],
                                        "--ima-log", h["ima"], "--os-log", self.folder / "none",
                                        *self.options)
        return subprocess.run([*before, *line], input=given, capture_output=True, text=True, check=False,
                              timeout=120)

    def bind(self, *options):
        """Formats and binds the volume, and returns its recovery key."""
        self.disk.touch()
        os.truncate(self.disk, 20 << 20)
        cryptsetup("luksFormat", "--type", "luks2", "--pbkdf", "pbkdf2", "--pbkdf-force-iterations", 1000,
                   "--luks2-keyslots-size", "2M", "--key-file", "-", self.disk, given=PASSPHRASE)
        (self.folder / "by-uuid").mkdir()
        (self.folder / "by-uuid" / cryptsetup("luksUUID", self.disk).strip()).symlink_to(self.disk)
        done = self.command("bind-root", self.disk, *self.places[:2], "--password-file", "-",
                            "--boot-wait-seconds", 0, *options, given=PASSPHRASE)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def refresh(self, before=()):
        return self.command("refresh-root", *self.places, before=before)

    def token(self):
        return json.loads(cryptsetup("token", "export", "--token-id", 0, self.disk))

    def set_token(self, token, number=0):
        cryptsetup("token", "import", "--token-id", number, "--token-replace", self.disk,
                   given=json.dumps(token))

    def run_initramfs(self, before=()):
        """Restarts the TPM, and returns the result of unlock-root. Raises if its key is wrong."""
        shutil.rmtree(self.memory, ignore_errors=True)
        self.stack.boot(self.name, KERNEL)
        done = self.command("unlock-root", *self.places, before=before)
        left = self.command("leave-initramfs")
        assert left.returncode == 0, left.stderr
        if done.returncode == 0:
            key, = self.memory.glob("keys/*")
            cryptsetup("open", "--test-passphrase", "--key-file", key, self.disk)
        return done

    def reboot(self, before=()):
        """Stops the agent, and runs the initramfs."""
        if self.name in self.stack.children:
            self.stack.stop(self.name)
        return self.run_initramfs(before)

    def start_system(self, state="attested", before=()):
        self.stack.before[self.name] = before
        self.stack.start_host(self.name)
        return self.stack.wait_state(self.name, state)
