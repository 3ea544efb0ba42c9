"""Runs a command so that none of its processes outlives it. Each command gets its own instance of this
program, so that ending one step leaves the processes of another alone."""

import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess
import sys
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

    def __init__(self, command: str) -> None:
        # Servers such as swtpm leave the process group. As a subreaper, this program inherits them.
        if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
            raise OSError(ctypes.get_errno(), "cannot become a subreaper")
        self.exit_code: int | None = None
        # Python ignores SIGPIPE and SIGXFSZ, and the command must not inherit that.
        self.pid = os.posix_spawn("/bin/bash", ["bash", "-c", command],
                                  {**os.environ, "PYTHONUNBUFFERED": "1"},
                                  setsid=True, setsigdef=(signal.SIGPIPE, signal.SIGXFSZ))

    def is_running(self) -> bool:
        """Returns whether the command still runs. It also reaps orphans, because tests wait for them."""
        for pid in children():
            ended, status = os.waitpid(pid, os.WNOHANG)
            if ended == self.pid:
                self.exit_code = os.waitstatus_to_exitcode(status)
        return self.exit_code is None

    def end(self, cleanup_s: float) -> None:
        """Interrupts the command so that it can remove its files, and then kills whatever is left."""
        if self.is_running():
            os.killpg(self.pid, signal.SIGINT)
        deadline = time.monotonic() + cleanup_s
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


def start_step(command: str, log: pathlib.Path) -> subprocess.Popen[bytes]:
    """Starts the command under a supervisor, which inherits the tree's lock. Terminating the supervisor ends
    all processes of the command."""
    with open(log, "wb") as output:
        return subprocess.Popen([sys.executable, __file__, command, str(CLEANUP_S)], stdin=subprocess.DEVNULL,
                                stdout=output, stderr=output, start_new_session=True, close_fds=False)


def supervise(command: str, cleanup_s: float) -> int:
    """Runs the command until it ends or a signal arrives, and returns an exit code as a shell would."""
    signals: list[int] = []
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda received, _frame: signals.append(received))
    process = StepProcess(command)
    while not signals and process.is_running():
        time.sleep(POLL_S)
    code = -signals[0] if process.exit_code is None else process.exit_code
    process.end(cleanup_s)
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(supervise(sys.argv[1], float(sys.argv[2])))
