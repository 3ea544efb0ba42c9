"""What the demonstration says, in 80 columns."""

from __future__ import annotations

import os
import re
import signal
import sys
import textwrap

from processes import Stopped

WIDTH = 80
GAP = "[...]"
INDENT = "  "


def without_tokens(text: str) -> str:
    """Replaces each token with the guide's word for it, such as HOST-TOKEN."""
    return re.sub(r"custos_(server|host|login)_\S+", lambda token: f"{token[1].upper()}-TOKEN", text)


def excerpt(text: str, shown: str) -> list[str]:
    """Returns the warnings and the lines that match `shown`, with GAP where others are omitted."""
    lines: list[str] = []
    gap = ""
    for line in text.replace(":\nyes\n", ": yes\n").splitlines():
        if re.search(f"{shown}|[Ww]arning", line):
            lines.append(gap + line.strip())
            gap = ""
        elif line:
            gap = f"{GAP} "
    if gap:
        lines[-1:] = [" ".join([*lines[-1:], GAP])]
    return lines


class Screen:
    def __init__(self) -> None:
        self._colours = sys.stdout.isatty() and "NO_COLOR" not in os.environ
        self._steps = 0

    def _print(self, text: str, colour: str = "") -> None:
        try:
            print(f"\033[{colour}m{text}\033[0m" if colour and self._colours else text, flush=True)
        except BrokenPipeError:  # as in `custos demo | head`; the rest of it can go nowhere
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
            raise Stopped(signal.SIGPIPE) from None

    def _wrapped(self, text: str, first: str, others: str) -> str:
        return textwrap.fill(text, WIDTH - 1, initial_indent=first, subsequent_indent=others,
                             break_on_hyphens=False)

    def say(self, text: str) -> None:
        self._print("\n" + self._wrapped(text, "", ""))

    def to_type(self, *commands: str) -> None:
        """For the user to copy."""
        self._print("\n" + textwrap.indent("\n".join(commands), INDENT))

    def step(self, text: str) -> None:
        self._steps += 1
        self._print("\n" + self._wrapped(text, f"{self._steps}. ", "   "), "1;4")

    def command(self, machine: str, text: str) -> None:
        self._print(self._wrapped(f"{machine}$ {without_tokens(text)}", INDENT, 4 * INDENT), "1")

    def output(self, text: str, shown: str) -> None:
        for line in excerpt(without_tokens(text), shown):
            self._print(self._wrapped(line, 2 * INDENT, 2 * INDENT))

    def event(self, text: str) -> None:
        """Reports something that the demo has done to the machines."""
        self._print(self._wrapped(f"({text})", INDENT, INDENT), "32")
