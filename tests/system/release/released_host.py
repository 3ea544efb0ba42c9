"""The host of a recorded site with a root volume. tests/released/host_keys.py records such a site, and
released_host_keys_test.py opens it."""

from __future__ import annotations

import pathlib
import shutil
import subprocess

from replayed_boot import replay_boot
from stack import Stack

HOST = "web-1"
MACHINE = "db-1"
VOLUME_BYTES = 20 << 20


class RootHost:
    """Boots the host and runs the commands of its initramfs. Its files are in the stack's folder."""

    def __init__(self, stack: Stack) -> None:
        self.stack = stack
        self.settings, self.memory, self.volumes = (stack.folder / name for name in ("etc", "run", "by-uuid"))
        self.volumes.mkdir()

    def boot(self, log: pathlib.Path) -> None:
        """Restarts the machine, and measures the events of this log."""
        s = self.stack
        for name in (HOST, f"tpm-{HOST}"):
            if name in s.children or name in s.pids:
                s.stop(name)
        shutil.rmtree(self.memory, ignore_errors=True)
        shutil.copyfile(log, s.hosts[HOST]["log"])
        s.start_tpm(HOST)
        replay_boot(s, HOST)

    def command(self, *arguments: object, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Runs a command of custos-host that uses the TPM itself."""
        h = self.stack.hosts[HOST]
        return self.stack.agent(HOST, *arguments, "--tcti", h["tcti"], "--event-log", h["log"],
                                "--ima-log", h["ima"], "--os-log", h["dir"] / "none", check=check)

    def root_command(self, name: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Runs unlock-root or refresh-root."""
        return self.command(name, f"--settings-dir={self.settings}", f"--run-dir={self.memory}",
                            f"--volumes-dir={self.volumes}", check=check)

    def initramfs(self, log: pathlib.Path, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Boots to the end of the initramfs, and returns the result of unlock-root."""
        self.boot(log)
        done = self.root_command("unlock-root", check=check)
        self.command("leave-initramfs")
        return done

    def keys(self) -> dict[str, bytes]:
        """Returns the keys that the initramfs got, by the UUID of their volume."""
        return {file.name: file.read_bytes() for file in self.memory.glob("keys/*")}
