"""Runs a command at a terminal, where the programs write for people and ask their questions."""

from __future__ import annotations

import errno
import os
import pty
import select
from collections.abc import Callable

from processes import POLL_SECONDS, Processes

QUESTION = b"Type yes to continue:\r\n"


def run_at_terminal(processes: Processes, command: str, meanwhile: Callable[[], None]) -> tuple[int, str]:
    """Returns the command's exit code and the text on its terminal. It types yes at each question,
    and calls `meanwhile` until the command ends."""
    ours, theirs = pty.openpty()
    shown, answers = b"", 0
    with open(ours, "r+b", buffering=0) as terminal, \
            processes.running(command, theirs, theirs) as (child, check):
        os.close(theirs)
        while True:
            check()
            meanwhile()
            if not select.select([terminal], [], [], POLL_SECONDS)[0]:
                continue
            try:
                shown += terminal.read(4096)
            except OSError as error:
                if error.errno != errno.EIO:  # Linux reports in this way that the other side is closed.
                    raise
                return child.wait(), shown.decode(errors="replace").replace("\r\n", "\n")
            if shown.count(QUESTION) > answers:
                answers += 1
                terminal.write(b"yes\n")
