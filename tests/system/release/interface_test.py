#!/usr/bin/env python3
"""Programs for an earlier release keep working, unless the changelog says otherwise: every command and flag
is taken, every route is served, and JSON answers have the members they had, of the same types. The records
are in tests/data/released/: interface-COMMIT.json and answers-COMMIT.json. Run by ctest; --binaries says
where the programs are, --released another folder with releases."""

from __future__ import annotations

import json
import pathlib
import re
import shutil
import tempfile
import unittest
from typing import Any

import interface
from released import RELEASED, ReleasedStack, enter_own_network, releases
from stack import HERE, test_arguments

BINARIES = pathlib.Path()
FOLDER = RELEASED
# These have changed because users gain by it. The changelog must have an upgrade step that names each.
REMOVED_FLAGS = {"custos trust settings --strict-changes"}
CHANGED_ANSWERS = {"audit verify"}


def records(kind: str) -> list[tuple[str, dict[str, Any]]]:
    found = [(path.name, json.loads(path.read_text())) for path in sorted(FOLDER.glob(f"{kind}-*.json"))]
    if not found:
        raise FileNotFoundError(f"{FOLDER}: no {kind}-*.json")
    return found


def without_names(route: str) -> str:
    """What a part of a path is called is nothing that a caller says."""
    return re.sub(r"{\w+}", "{}", route)


class Interface(unittest.TestCase):
    maxDiff = None

    def opened(self, data: pathlib.Path) -> ReleasedStack:
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-interface-"))
        self.addCleanup(shutil.rmtree, folder)
        stack = ReleasedStack(data, folder / "stack", BINARIES)
        self.addCleanup(stack.close)
        stack.start_servers()
        return stack

    def test_commands_and_flags_are_taken(self) -> None:
        shown = interface.flags(BINARIES)
        for name, then in records("interface"):
            with self.subTest(name):
                gone = [command for command in then["flags"]
                        if command not in shown and not interface.help_of(BINARIES, command)]
                gone += [f"{command} {flag}" for command, flags in then["flags"].items()
                         if command not in gone for flag in flags
                         if flag not in shown.get(command, []) and
                         not interface.takes(BINARIES, command, flag)]
                self.assertEqual(set(gone) - REMOVED_FLAGS, set())

    def test_the_changelog_names_what_has_changed(self) -> None:
        changelog = " ".join((HERE.parents[1] / "CHANGELOG.md").read_text().split())
        steps = "".join(re.findall(r"### When you upgrade(.*?)(?= ##|$)", changelog))
        self.assertEqual([one for one in REMOVED_FLAGS | CHANGED_ANSWERS if f"{one}`" not in steps], [])

    def test_routes_are_served(self) -> None:
        now = interface.routes(self.opened(releases(FOLDER)[-1]))
        for name, then in records("interface"):
            for server, routes in then["routes"].items():
                with self.subTest(name, server=server):
                    served = {without_names(route) for route in now[server]}
                    self.assertEqual([r for r in routes if without_names(r) not in served], [])

    def test_answers_have_the_members_they_had(self) -> None:
        for name, then in records("answers"):
            with self.subTest(name):
                stack = self.opened(FOLDER / then["data"])
                stack.start_machine()
                now = interface.answers(stack, then["answers"])
                self.assertEqual(
                    [f"{command}: {path} was {types}, is {now[command].get(path, 'gone')}"
                     for command, members in then["answers"].items() if command not in CHANGED_ANSWERS
                     for path, types in members.items()
                     if path not in now[command] or
                     not set(now[command][path].split("|")) <= set(types.split("|"))], [])

    def test_exit_codes_are_those_they_were(self) -> None:
        """Of commit 93fd6dd; `custos --help` lists what they mean."""
        stack = self.opened(releases(FOLDER)[-1])
        wrong = stack.folder / "wrong.yaml"
        wrong.write_text("denials: 7\n")
        cases = {
            "host verdicts": (0, {}), "host verdict nobody": (1, {}), "host-group get nothing": (1, {}),
            "host verdicts --no-such-flag": (64, {}), "host": (64, {}),
            "--output xml host verdicts": (64, {}),
            f"apply --file {wrong} --dry-run": (65, {}),
            "host verdicts ": (77, {"CUSTOS_CERT": "", "CUSTOS_KEY": ""}),
            "host  verdicts": (69, {"CUSTOS_COORDINATOR": "https://127.0.0.1:1"})}
        for command, (code, environment) in cases.items():
            with self.subTest(command, environment=environment):
                done = stack.custos(*command.split(), check=False, environment=environment)
                self.assertEqual(done.returncode, code, done.stderr)


if __name__ == "__main__":
    enter_own_network()
    ARGUMENTS = test_arguments(released=RELEASED)
    BINARIES, FOLDER = ARGUMENTS.binaries, ARGUMENTS.released
    unittest.main()
