"""What others can write against: commands with their flags, HTTP routes, and the members of JSON answers.
The programs are asked for all of it, so that no list has to be kept."""

from __future__ import annotations

import json
import pathlib
import re
import subprocess
import urllib.parse
from collections.abc import Iterable
from typing import Any

from released import HOST, NODE
from stack import Stack

PROGRAMS = ("custos", "custos-coordinator", "custos-host", "custos-node")
# What is read in scripts, by the names that the data of a release has. A word in braces is an address.
ANSWERS = (
    "audit tail", "audit verify",
    "audit verify --node {node}", "backup inspect {folder}/cluster.custos-backup", "cluster status",
    "cluster status --node {node}", "eventlog show {folder}/host/binary_bios_measurements",
    "host status", "host verdict host-a", "host verdicts", "host-group get web",
    "host-group list", "image explain host-a", "image list", "image show web", "inventory list",
    "provider list", "provider show lab", "provider status lab",
    "role list", "services drift", "services list", "task list",
    "token inspect {folder}/host/reporting.jwt", "token keys", "trust list", "trust settings",
    "trust show tpm-maker", "user list")
NAMES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "integer",
         float: "number", type(None): "null"}


def help_of(binaries: pathlib.Path, command: str) -> str:
    """Nothing if there is no such command: a program shows the help of what it understood."""
    program, *words = command.split()
    said = subprocess.run([binaries / program, *words, "--help"], capture_output=True, text=True,
                          check=True).stdout
    return said if re.search(rf"^Usage: {command}( [\[A-Za-z]|$)", said, re.MULTILINE) else ""


def flags(binaries: pathlib.Path, programs: Iterable[str] = PROGRAMS) -> dict[str, list[str]]:
    """Every command with the flags that its help shows."""
    found: dict[str, list[str]] = {}
    left = list(programs)
    while left:
        command = left.pop()
        said = help_of(binaries, command)
        names = re.findall(r"^  (-[\w,-]+)", said, re.MULTILINE) # an option may have several
        found[command] = sorted({n for all in names for n in all.split(",") if n.startswith("--")})
        below = said.partition("\nSubcommands:\n")[2].partition("\n\n")[0]
        left += [f"{command} {name}" for name in re.findall(r"^  ([\w-]+)", below, re.MULTILINE)]
    return dict(sorted(found.items()))


def takes(binaries: pathlib.Path, command: str, flag: str) -> bool:
    """Whether a flag that no help shows is understood: without its value, or with one where there is
    none, it is named for that. Nothing is done, since there is another flag that does not exist."""
    program, *words = command.split()
    for argument in (flag, f"{flag}=?"):
        said = subprocess.run([binaries / program, *words, "--no-such-flag", argument], text=True,
                              capture_output=True, check=False).stderr
        if f"{flag}: " in said or f"convert: {flag} " in said:
            return True
    return False


def routes(stack: Stack) -> dict[str, list[str]]:
    """Of coordinator and node, as in "GET /api/custos/v1/users/{user}"."""
    out = {}
    for server, url in (("coordinator", f"https://127.0.0.1:{stack.coordinator_port}"),
                        ("node", stack.nodes[NODE]["url"])):
        done = stack.run("curl", "--silent", "--show-error", "--fail", "--cacert",
                         stack.admin / "trusted.pem", "--cert", stack.admin / "admin.crt", "--key",
                         stack.admin / "admin.key", urllib.parse.urljoin(url, "/openapi.json"))
        out[server] = sorted(f"{method.upper()} {path}"
                             for path, methods in json.loads(done.stdout)["paths"].items()
                             for method in methods if method != "parameters")
    return out


def members(value: Any, at: str = "") -> dict[str, set[str]]:
    """Every member below a JSON value, with the types that it has. Ids that programs make are one."""
    out = {at or "/": {NAMES[type(value)]}}
    below = ([(re.sub(r"^[0-9a-f]{32}.*", "*", name), one) for name, one in value.items()]
             if isinstance(value, dict) else
             [("*", one) for one in value] if isinstance(value, list) else [])
    for name, one in below:
        for path, types in members(one, f"{at}/{name}").items():
            out.setdefault(path, set()).update(types)
    return out


def answers(stack: Stack, commands: Iterable[str] = ANSWERS) -> dict[str, dict[str, str]]:
    """Of each reading command its members, as in {"/*/name": "string"}."""
    stack.wait_state(HOST, "attested")
    out = {}
    for command in commands:
        words = [word.format(folder=stack.folder, node=stack.nodes[NODE]["url"])
                 for word in command.split()]
        said = stack.custos("--output", "json", *words)
        # Records of a log are a line each.
        lines = said.splitlines() if command == "audit tail" else [said]
        found: dict[str, set[str]] = {}
        for line in lines:
            for path, types in members(json.loads(line)).items():
                found.setdefault(path, set()).update(types)
        out[command] = {path: "|".join(sorted(types)) for path, types in sorted(found.items())}
    return out
