"""The commands of a section of docs/host-keys.md, as they stand there."""

import pathlib
import re

from stack import Failed

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/host-keys.md"


def blocks_of(heading):
    """(where it is run, commands) of each block, in order."""
    section = PAGE.read_text(encoding="utf-8").partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    found = re.findall(r"^```sh\n# on (.+?)\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)
    if not found:
        raise Failed(f"{PAGE.name} has no commands under {heading}")
    return found


def as_administrator(stack, commands):
    """A block for "your machine"."""
    env = {**stack.administrator_environment(), "PATH": f"{stack.binaries}:/usr/bin:/bin"}
    return stack.run("bash", "-ec", commands, env=env).stdout
