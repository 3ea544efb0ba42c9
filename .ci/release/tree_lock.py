"""Keeps two release checks from running in one tree."""

import fcntl
import os
import pathlib


class TreeLock:
    """Steps inherit the lock, so it is still held if a step outlives a check that was killed."""

    def __init__(self, file: pathlib.Path) -> None:
        self.file = file
        self.held = False

    def take(self) -> bool:
        """Takes the lock until this program ends. Returns false if another program has it."""
        self.file.parent.mkdir(parents=True, exist_ok=True)
        descriptor = os.open(self.file, os.O_WRONLY | os.O_CREAT, 0o644)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            os.close(descriptor)
            return False
        os.set_inheritable(descriptor, True)
        os.ftruncate(descriptor, 0)
        self.held = True
        return True

    def name_steps(self, process_groups: list[int]) -> None:
        """Records the running steps, so that other_holder() can name them."""
        self.file.write_text(" ".join(f"-{group}" for group in process_groups), encoding="ascii")

    def other_holder(self) -> str:
        """Returns a message about another program that has the lock, or nothing if there is none."""
        if self.held or not self.file.exists():
            return ""
        with open(self.file, encoding="ascii") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
                return ""
            except BlockingIOError:
                groups = file.read()
        advice = f" Wait for it, or end its steps with: kill -- {groups}" if groups else ""
        return f"A check is running in this tree.{advice}"
