#!/usr/bin/env python3
"""Runs a few seeds and the recorded histories, and checks that the steps use every command and route. Run by
ctest; --binaries is the folder of the programs."""

import concurrent.futures
import os
import sys
import tempfile
import unittest

import machines
from history import STEPS
from planted import planted_sources
from recorded import NO_CHANGE
from release.interface import flags
from runner import HERE, Runner, read_history, shrink
from stack import test_arguments

SEEDS, STEPS_OF_A_SEED = (1, 2, 3), 70
SKIPPED = 77


class SiteTest(unittest.TestCase):
    runner: Runner

    def assert_passed(self, name, outcome):
        with self.subTest(name):
            for one in outcome["findings"]:
                self.fail("\n".join((outcome["logs"], *one["transcript"], f"{one['kind']}: {one['detail']}")))
            self.assertEqual(outcome["skipped"], [])


class Seeds(SiteTest):
    def test_seeds_keep_all_promises(self):
        with concurrent.futures.ThreadPoolExecutor() as threads:
            for seed, outcome in zip(SEEDS, threads.map(
                    lambda seed: self.runner.run(seed=seed, steps=STEPS_OF_A_SEED), SEEDS)):
                self.assert_passed(f"seed {seed}", outcome)
                self.assertGreater(sum(outcome["effects"].values()), STEPS_OF_A_SEED / 2)

    def test_shrinking_keeps_only_the_steps_that_matter(self):
        def fails_alike(lines, kind):
            return {"lines": lines[:lines.index(90) + 1], "kind": kind} if {3, 41, 42,
                                                                            90} <= set(lines) else None
        for jobs in 1, 4:
            self.assertEqual(shrink(fails_alike(list(range(100)), ""), fails_alike, jobs)["lines"],
                             [3, 41, 42, 90])

    def test_the_planted_faults_fit_the_product(self):
        self.assertEqual(sum(text.count("PLANTED_") for text in planted_sources().values()), 10)


class Histories(SiteTest):
    @classmethod
    def setUpClass(cls):
        files = sorted(HERE.glob("histories/*.txt"), key=lambda file: -file.stat().st_size)
        with tempfile.TemporaryDirectory() as checked, concurrent.futures.ThreadPoolExecutor(3) as threads:
            cls.outcomes = dict(zip(files, threads.map(
                lambda file: cls.runner.run(read_history(file), lists_routes=True, checked=checked), files)))
            cls.checked = set(os.listdir(checked))

    def used(self, what):
        return {one for outcome in self.outcomes.values() for one in outcome[what]}

    def assert_listed(self, unused, file):
        self.assertSetEqual(unused, set(read_history(HERE / file)),
                            f"Add a step for those of the first set, or list them with a reason in {file}. "
                            "Delete those of the second set there.")

    def test_histories_keep_all_promises(self):
        for file, outcome in self.outcomes.items():
            self.assert_passed(file.name, outcome)

    def test_every_step_has_an_effect_in_some_history(self):
        effective = {name for one in self.outcomes.values() for name, count in one["effects"].items()
                     if count}
        # An upgrade needs the build of a release, which release-check makes.
        self.assertSetEqual(set(STEPS) - effective, {"upgrade"})

    def test_every_kind_of_change_was_found_in_the_changes_and_the_report(self):
        self.assertSetEqual({one for one in self.used("actions") if not NO_CHANGE.match(one)} - self.checked,
                            set())

    def test_every_command_is_used_or_listed(self):
        commands = [name for name in flags(self.runner.binaries) if " " in name]
        leaves = [name for name in commands if not any(other.startswith(f"{name} ") for other in commands)]
        used = self.used("commands")
        self.assert_listed({name for name in leaves
                            if not any(f"{one} ".startswith(f"{name} ") for one in used)},
                           "unused-commands.txt")

    def test_every_route_that_changes_something_is_used_or_listed(self):
        """The audit log shows which of the coordinator's routes were used. Those of nodes are all listed."""
        used, unused = self.used("actions"), set()
        for path, methods in next(iter(self.outcomes.values()))["routes"].items():
            for method, about in methods.items():
                actions = {about.get("x-custos-audit-action"), *about.get("x-custos-operations", ())}
                if path.endswith("/linux/base-images"):  # The contract does not have this route's action.
                    actions.add("custos.attestation.linux:BaseImages.import")
                if method not in ("get", "head") and not actions & used:
                    unused.add(f"{method.upper()} {path}")
        self.assert_listed(unused, "unused-routes.txt")


if __name__ == "__main__":
    if reason := machines.why_not():
        print(f"skipped: {reason}")
        sys.exit(SKIPPED)
    SiteTest.runner = Runner(test_arguments().binaries)
    unittest.main()
