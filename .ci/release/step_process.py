"""Runs a command so that none of its processes outlives it."""

import contextlib
import ctypes
import os
import pathlib
import signal
import time

PR_SET_CHILD_SUBREAPER = 36
POLL_S = 0.05
CLEANUP_S = 30


def children() -> list[int]:
    """Returns the ids of this program's child processes."""
    listing = pathlib.Path(f"/proc/self/task/{os.getpid()}/children")
    return [int(pid) for pid in listing.read_text(encoding="ascii").split()]


class StepProcess:
    """Until end() returns, every child of this program is taken to be part of the command."""

    def __init__(self, command: str, log: pathlib.Path) -> None:
        # Servers such as swtpm leave the process group. As a subreaper, this program inherits them.
        if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
            raise OSError(ctypes.get_errno(), "cannot become a subreaper")
        self.exit_code: int | None = None
        with open(os.devnull, "rb") as empty, open(log, "wb") as output:
            streams = [(os.POSIX_SPAWN_DUP2, file.fileno(), number)
                       for number, file in enumerate((empty, output, output))]
            # Python ignores SIGPIPE and SIGXFSZ, and the command must not inherit that.
            self.pid = os.posix_spawn("/bin/bash", ["bash", "-c", command],
                                      {**os.environ, "PYTHONUNBUFFERED": "1"}, file_actions=streams,
                                      setsid=True, setsigdef=(signal.SIGPIPE, signal.SIGXFSZ))

    def is_running(self) -> bool:
        """Returns whether the command still runs. It also reaps orphans, because tests wait for them."""
        for pid in children():
            ended, status = os.waitpid(pid, os.WNOHANG)
            if ended == self.pid:
                self.exit_code = os.waitstatus_to_exitcode(status)
        return self.exit_code is None

    def end(self) -> None:
        """Interrupts the command so that it can remove its files, and then kills whatever is left."""
        if self.is_running():
            os.killpg(self.pid, signal.SIGINT)
        deadline = time.monotonic() + CLEANUP_S
        while self.is_running() and time.monotonic() < deadline:
            time.sleep(POLL_S)
        # Each round turns the children of the killed processes into children of this program.
        killed = True
        while killed:
            killed = False
            for pid in children():
                # An ordinary user cannot kill a process that was started through sudo.
                with contextlib.suppress(PermissionError):
                    os.kill(pid, signal.SIGKILL)
                    os.waitpid(pid, 0)
                    killed = True
