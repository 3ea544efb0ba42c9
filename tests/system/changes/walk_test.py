#!/usr/bin/env python3
"""Runs every command that changes something, once from a script and once at a terminal. Both must come to
the same decision, change nothing without consent, and change nothing the second time. The commands are in
walk_steps.py. Run by ctest; --binaries is the folder of the programs."""

import difflib
import json
import pathlib
import sys
import tempfile
import unittest

import machines
from release.interface import flags
from stack import test_arguments, wait_for
from walk_site import WalkedSite
from walk_steps import ELSEWHERE, STEPS, STORE_NOTHING, Kind, Step
from years.guide_machines import type_at_terminal

BINARIES = pathlib.Path()
USAGE, CANNOT_CREATE, SKIPPED = 64, 73, 77
QUESTION = "Type yes to continue"
PROGRAMS = ("custos", "custos-coordinator", "custos-host", "custos-transit")


def differences(before, after):
    texts = (json.dumps(one, indent=1, sort_keys=True).splitlines() for one in (before, after))
    return "\n".join(line[:160] for line in difflib.unified_diff(*texts, lineterm="", n=2))[:3000]


class Table(unittest.TestCase):
    def test_every_command_has_an_entry(self):
        names = [name for name in flags(BINARIES, PROGRAMS) if " " in name]
        commands = {name for name in names if not any(other.startswith(f"{name} ") for other in names)}
        walked = {name for name in commands for step in STEPS
                  if isinstance(step, Step) and f"{step.line} ".startswith(f"{name} ")}
        self.assertSetEqual(commands - walked, STORE_NOTHING | set(ELSEWHERE),
                            "Give each command of the first set a step in walk_steps.py, or list it there if "
                            "it stores nothing. Delete those of the second set from the lists.")

    def test_the_tests_for_the_other_commands_exist(self):
        for _, (file, case) in ELSEWHERE.items():
            self.assertIn(f"def {case}(", (machines.HERE / file).read_text())


class Walk(unittest.TestCase):
    site: WalkedSite

    def from_script(self, step, agrees):
        done = self.site.machines[step.on].run(f"{step.typed} {step.consent if agrees else ''}", check=False)
        return done.returncode, done.stdout + done.stderr, done.returncode == USAGE

    def at_terminal(self, step, agrees):
        code, screen = type_at_terminal(self.site.machines[step.on], step.typed, "",
                                        "yes" if agrees else "no")
        return code, screen, QUESTION in screen

    def state(self, step):
        shown = self.site.machines[step.on].run(step.shows, check=False).stdout if step.shows else ""
        return {**self.site.state(step.on, step.compares_site), "shown": shown.splitlines()}

    def assert_same(self, step, before, when):
        after = self.state(step)
        self.assertTrue(before == after, f"{when}, it changed this:\n{differences(before, after)}")

    def take(self, step, run):
        before = self.state(step)
        code, text, wants_consent = run(step, False)
        self.assertEqual(wants_consent, bool(step.consent), f"Does it need consent? Exit {code}: {text}")
        if step.consent:
            self.assertEqual(code, USAGE, text)
            self.assert_same(step, before, "Without consent")
            code, text, _ = run(step, True)
        self.assertEqual(code, step.code, text)
        if step.until:
            wait_for(step.until, lambda: self.site.machines[step.on].run(step.until,
                                                                         check=False).returncode == 0)
        after = self.state(step)
        if step.kind is not Kind.ACTS:
            self.assertTrue(before != after, f"The test sees no change: {text}")
        if step.kind is Kind.MAKES_ONCE:
            code, text, _ = run(step, True)
            self.assertEqual(code, CANNOT_CREATE, f"The second time: {text}")
            self.assert_same(step, after, "The second time")
        elif step.kind is not Kind.MAKES_NEW:
            code, text, wants_consent = run(step, False)
            self.assertEqual((code, wants_consent), (step.code, False), f"The second time: {text}")
            self.assert_same(step, after, "The second time")

    def walk(self, run):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-walk-")))
        self.site = self.enterContext(WalkedSite(folder, BINARIES, self))
        for step in STEPS:
            if isinstance(step, Step):
                with self.subTest(step.line):
                    self.take(step, run)
            else:
                step(self.site)

    def test_from_a_script(self):
        self.walk(self.from_script)

    def test_at_a_terminal(self):
        self.walk(self.at_terminal)


if __name__ == "__main__":
    if "Table" not in sys.argv and not machines.inside():
        if reason := machines.why_not():
            print(f"skipped: {reason}")
            sys.exit(SKIPPED)
        machines.enter()
    BINARIES = test_arguments().binaries
    unittest.main()
