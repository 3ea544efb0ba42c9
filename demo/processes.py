"""Commands and servers of one folder, which all end when the demonstration does."""

from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from types import FrameType
from typing import TypeVar

COMMAND_SECONDS_MAX = 300  # `custos init` must also fit under an emulator.
WAIT_SECONDS_MAX = 60
STOP_SECONDS_MAX = 15
POLL_SECONDS = 0.05
PAUSE_SECONDS_MAX = 1

T = TypeVar("T")


class Failed(Exception):
    """A program did not do what it had to."""


class Stopped(Exception):
    """Somebody wants the demonstration to end."""

    def __init__(self, number: int) -> None:
        super().__init__(signal.Signals(number).name)
        self.number = number


class Processes:
    """Runs what a user would type, by a shell, in the folder. Each command is a session of its own,
    so that Control-C reaches the demonstration alone, which then ends them in order."""

    def __init__(self, path: str) -> None:
        """`path`: where programs are looked for, as in PATH."""
        self.environment = {**os.environ, "PATH": path, "NO_COLOR": "1", "LC_ALL": "C"}
        self._servers: dict[str, subprocess.Popen[str]] = {}
        self._signal = 0
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            if signal.getsignal(number) != signal.SIG_IGN:  # as nohup leaves it
                signal.signal(number, self._note)
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-demo-"))
        self.environment["TMPDIR"] = str(self.folder)  # what a killed command leaves goes with it

    def _note(self, number: int, _: FrameType | None) -> None:
        """Only noted, for `check` to find: an exception from here could lose a process that was
        just started."""
        self._signal = number

    def _open(self, command: str, given: int, out: int) -> subprocess.Popen[str]:
        return subprocess.Popen(["/bin/sh", "-c", command], cwd=self.folder, env=self.environment,
                                stdin=given, stdout=out, stderr=out, text=True,
                                start_new_session=True)

    def check(self) -> None:
        """Raises if the demonstration cannot go on."""
        if self._signal:
            raise Stopped(self._signal)
        for name, server in self._servers.items():
            if server.poll() is not None:
                raise Failed(f"{name} ended by itself; its log: {self.log(name)}")

    def log(self, server: str) -> pathlib.Path:
        return self.folder / f"{server}.log"

    @contextlib.contextmanager
    def running(self, command: str, given: int,
                out: int) -> Iterator[tuple[subprocess.Popen[str], Callable[[], None]]]:
        """Yields the command's process, and a function that raises if it must end. It is killed if
        it still runs at the end of the block."""
        self.check()
        child = self._open(command, given, out)
        deadline = time.monotonic() + COMMAND_SECONDS_MAX

        def check() -> None:
            self.check()
            if time.monotonic() > deadline:
                raise Failed(f"a command did not end within {COMMAND_SECONDS_MAX} s")
        try:
            yield child, check
            self.check()  # a signal may have ended it before it was a session of its own
        finally:
            if child.returncode is None:
                with contextlib.suppress(ProcessLookupError):  # Control-C ended it before it had a session.
                    os.killpg(child.pid, signal.SIGKILL)  # the shell, and what it runs
                child.communicate()

    def run(self, command: str) -> subprocess.CompletedProcess[str]:
        """Runs a command to its end."""
        with self.running(command, subprocess.DEVNULL, subprocess.PIPE) as (child, check):
            while True:
                try:
                    out, err = child.communicate(timeout=POLL_SECONDS)
                    return subprocess.CompletedProcess(command, child.returncode, out, err)
                except subprocess.TimeoutExpired:
                    check()

    def start(self, name: str, command: str) -> None:
        """Starts a server, which writes its log itself. It ends even if the demo is killed."""
        self._servers[name] = self._open(f"exec setpriv --pdeathsig TERM {command}",
                                         subprocess.DEVNULL, subprocess.DEVNULL)

    def wait(self, server: str, what: str, condition: Callable[[], T | None]) -> T:
        """Polls until the condition gives something true, which is returned."""
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        pause = POLL_SECONDS
        while not (value := condition()):
            self.check()
            if time.monotonic() > deadline:
                raise Failed(f"not within {WAIT_SECONDS_MAX} s: {what}; see {self.log(server)}")
            time.sleep(pause)
            pause = min(1.5 * pause, PAUSE_SECONDS_MAX)
        return value

    def next_to_end(self) -> str:
        """Waits until a server ends, and returns its name. Raises Stopped when a signal arrives."""
        while not self._signal:
            ended = next((name for name, server in self._servers.items() if server.poll() is not None), "")
            if ended:
                self.stop(ended)
                return ended
            time.sleep(POLL_SECONDS)
        raise Stopped(self._signal)

    def kill(self, name: str) -> None:
        """Ends a server at once, as a power cut would."""
        self._servers[name].kill()
        self.stop(name)

    def stop(self, *names: str) -> None:
        """Ends these servers, or all."""
        ending = {name: self._servers.pop(name) for name in names or tuple(self._servers)}
        for server in ending.values():
            server.terminate()
        deadline = time.monotonic() + STOP_SECONDS_MAX
        for server in ending.values():
            try:
                server.wait(max(0, deadline - time.monotonic()))
            except subprocess.TimeoutExpired:
                server.kill()
                server.wait()

    def end(self, keep_logs: bool) -> None:
        """Ends every server and removes the folder, or what is no log in it."""
        self.stop()
        if not keep_logs:
            shutil.rmtree(self.folder)
            return
        for entry in self.folder.iterdir():
            if entry.is_dir():
                shutil.rmtree(entry)
            elif entry.suffix != ".log":
                entry.unlink()
