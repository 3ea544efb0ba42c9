"""Runs the program behind `./dev test` on a small CTest project, and checks the real build's selection.
The first argument is the folder of that build."""

import os
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest

TREE = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TREE / ".ci/suite"))

import ctest
import schedule
import subjects

BUILD = None


class Selections(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("tests", "build/demo", "build/release"):
            (self.tree / folder).mkdir(parents=True)
        subprocess.run("git init -q && git -c user.name=Test -c user.email=t@example.org commit -q "
                       "--no-gpg-sign --allow-empty -m First", shell=True, cwd=self.tree, check=True)
        (self.tree / "tests/times.tsv").write_text("vm\t100\nkeys\t100\nyears\t1000\n")
        self.add("logic", "unit")
        self.add("short", "system_vm")
        for name in ("vm", "keys", "years"):
            self.add(name, f"system_{name};long")

    def add(self, name, labels, command="true"):
        for build in ("demo", "release"):
            with open(self.tree / "build" / build / "CTestTestfile.cmake", "a", encoding="ascii") as file:
                file.write(f'add_test({name} sh -c "echo {name} >>../../ran && {command}")\n'
                           f'set_tests_properties({name} PROPERTIES LABELS "{labels}" RUN_SERIAL ON '
                           "SKIP_RETURN_CODE 77)\n")

    def suite(self, *arguments, changed="", code=0):
        """Returns the names of the tests that ran, in their order."""
        (self.tree / "ran").write_text("")
        done = subprocess.run([sys.executable, TREE / ".ci/suite/suite.py", *map(str, arguments)], text=True,
                              cwd=self.tree, input=changed, capture_output=True, check=False,
                              env={**os.environ, "XDG_CACHE_HOME": str(self.tree)})
        self.output = done.stdout
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return (self.tree / "ran").read_text().split()

    def due(self, changed_s, overdue_s, **more):
        return self.suite("--due", time.time() + changed_s, time.time() + overdue_s, **more)

    def test_the_quick_run_ends_with_what_it_left_out(self):
        self.add("needs_root", "system_vm", "exit 77")
        self.add("needs_data", "unit", "seq 9999 && echo 'OK (skipped=1)'")
        self.assertCountEqual(self.suite(), ["logic", "short", "needs_root", "needs_data"])
        self.assertRegex(self.output, r"(?s)run here: needs_root\n.*cases: needs_data\n.*Left out: 3 long")

    def test_a_failure_is_repeated_and_fails_each_selection(self):
        for name, labels in (("bad", "unit"), ("bad_long", "system_vm;long")):
            self.add(name, labels, "echo the reason && false")
        for arguments in ((), ("--all",), ("--label", "unit"), ("--due", 0, time.time() + 300)):
            self.suite(*arguments, code=8)
            self.assertRegex(self.output, r"== bad\w* failed\nthe reason\n")

    def test_a_selection_without_tests_fails(self):
        self.suite("--all", "-R", "typo", code=8)

    def test_all_runs_everything_once_and_measures_it(self):
        self.assertCountEqual(self.suite("--all"), ["logic", "short", "vm", "keys", "years"])
        self.assertRegex((self.tree / "build/release/times.tsv").read_text(), r"years\t\d\d?\n")

    def test_all_takes_options_for_ctest_and_needs_no_cache(self):
        self.add("needs_data", "unit", "echo 'OK (skipped=1)'")
        (self.tree / "custos-tests").touch()
        self.assertCountEqual(self.suite("--all", "-LE", "long", "--output-junit", "own.xml"),
                              ["logic", "short", "needs_data"])
        self.assertIn("cases: needs_data", self.output)

    def test_changed_subjects_come_first_and_the_rest_is_named(self):
        self.assertEqual(self.due(300, 300, changed="vm/disks.py"), ["vm", "keys"])
        self.assertIn("No time was left for 1 other long tests: years", self.output)
        self.assertEqual(self.due(300, 0, changed="tests/system/keys/gate_test.py\nREADME.md"), ["keys"])
        self.assertEqual(self.due(0, 0, changed="new/file.cpp"), [])
        self.assertIn("No time was left for 3 long tests of changed subjects", self.output)

    def test_the_most_overdue_test_comes_first(self):
        for older, newer in (("vm", "keys"), ("keys", "vm")):
            self.suite("--all", "-R", newer)
            self.assertEqual(self.due(0, 300), [older, newer])

    def test_a_failed_test_is_the_most_overdue(self):
        self.add("once", "system_vm;long", "mkdir once")
        (self.tree / "tests/times.tsv").write_text("vm\t100\nkeys\t100\nyears\t100\nonce\t100\n")
        for code in (0, 8):
            self.suite("--all", "-R", "once", code=code)
        self.assertEqual(self.due(0, 300, code=8), ["once"])

    def test_the_estimate_counts_tests_that_wait_for_each_other(self):
        times = {"a": 100, "b": 60, "packages": 30}
        for kind, seconds in (({}, 100), ({"is_alone": True}, 160), ({"needs_packages": True}, 190)):
            tests = [ctest.Test(name, **kind) for name in "ab"]
            self.assertEqual(schedule.expected_seconds(tests, times), seconds)


class RealBuild(unittest.TestCase):
    def setUp(self):
        # In the build's own folder, CTest would replace the log of the run that this test is part of.
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "CTestTestfile.cmake").write_text(f'subdirs("{BUILD}")\n', encoding="utf-8")
            self.tests = ctest.list_tests(folder)

    def test_every_subject_has_a_quick_test(self):
        folders = {file.parent.name for file in TREE.glob("tests/system/*/*_test.py")}
        every = {"console", *folders, *(test.subject for test in self.tests)}
        self.assertEqual({test.subject for test in self.tests if not test.is_long}, every)

    def test_the_table_names_only_existing_folders_and_subjects(self):
        for prefix, names in subjects.SUBJECTS_BY_PREFIX.items():
            self.assertTrue((TREE / prefix).exists(), prefix)
            self.assertLessEqual(set(names.split()), {test.subject for test in self.tests})


if __name__ == "__main__":
    BUILD = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
