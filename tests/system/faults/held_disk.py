"""A disk that takes nothing until it is let go, for one process of a test."""

import pathlib
import subprocess

from stack import wait_for

SOURCE = pathlib.Path(__file__).resolve().parent / "held_disk.c"


class HeldDisk:
    """`before` is what the process is started with (Stack.before). While the disk is held, no sync ends of
    a file whose path has `file` in it."""

    def __init__(self, folder, file=""):
        library = folder / "held_disk.so"
        if not library.exists():
            subprocess.run(["cc", "-shared", "-fPIC", "-o", library, SOURCE, "-ldl"], check=True)
        self.gate = folder / f"held-{file or 'all'}"
        self.waiting = self.gate.with_name(self.gate.name + ".waiting")
        self.before = ("env", f"LD_PRELOAD={library}", f"HELD_DISK_GATE={self.gate}",
                       f"HELD_DISK_FILE={file}")

    def hold(self):
        self.waiting.unlink(missing_ok=True)
        self.gate.touch()

    def wait_until_waited_for(self):
        wait_for("somebody waits for the disk", self.waiting.exists)

    def let_go(self):
        self.gate.unlink(missing_ok=True)
