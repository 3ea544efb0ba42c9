"""Runs .ci/run with a small ./dev, whose test step is a real CTest with two tests."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

TREE = pathlib.Path(__file__).resolve().parents[3]
DEV = """#!/bin/sh
case "$*" in
  "fmt --check") mkfifo started ;;
  "build fuzz fuzzers") chrt --pid $$ > started; exec sleep 600 ;;
  test) cat started; exec ctest --test-dir build/demo --verbose ;;
esac
"""


class Report(unittest.TestCase):
    def start(self, second_test):
        tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in (".ci", "build/demo"):
            (tree / folder).mkdir(parents=True)
        shutil.copy(TREE / ".ci/run", tree / ".ci/run")
        (tree / "dev").write_text(DEV)
        (tree / "dev").chmod(0o755)
        (tree / "build/demo/CTestTestfile.cmake").write_text(
            f'add_test(first true)\nadd_test(second sh -c "{second_test}")\n')
        return self.enterContext(subprocess.Popen([tree / ".ci/run"], text=True, stdout=subprocess.PIPE,
                                                  stderr=subprocess.STDOUT, start_new_session=True))

    def report_of(self, process, code):
        output = process.stdout.read()
        self.assertEqual(process.wait(), code, output)
        report = output.partition("== steps")[2]
        self.assertRegex(report, r"\d+ +\d+  \./dev test\n")
        self.assertRegex(report, r"(?s)slowest tests.*\d+  first\n")
        return report

    def test_lists_every_step_of_a_run_that_passes(self):
        self.assertRegex(self.report_of(self.start("true"), 0), r"dev lint\n.*dev test --due 5\d\n")

    def test_ends_with_the_step_that_fails(self):
        self.assertNotIn("./dev lint", self.report_of(self.start("false"), 8))

    def test_builds_fuzzers_in_idle_time_and_leaves_no_build_running(self):
        for second_test, code in (("true", 0), ("false", 8)):
            process = self.start(second_test)
            [pid] = re.findall(r"(\d+).*SCHED_IDLE", process.stdout.readline())
            self.report_of(process, code)
            self.assertRaises(ProcessLookupError, os.kill, int(pid), 0)

    def test_includes_the_step_that_a_time_limit_ends(self):
        process = self.start("echo ready && sleep 600")
        self.assertTrue(any(line == "2: ready\n" for line in process.stdout))
        os.killpg(process.pid, signal.SIGTERM)
        self.assertNotIn("./dev lint", self.report_of(process, 143))


if __name__ == "__main__":
    unittest.main()
