"""Checks how the demo ends a command that it runs at a terminal."""

import functools
import os
import pathlib
import signal
import subprocess
import sys
import unittest
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "demo"))

from processes import Processes, Stopped
from terminal import run_at_terminal


def interrupted_before_its_session(start, *arguments, **options):
    signal.raise_signal(signal.SIGTERM)
    return start(*arguments, **{**options, "start_new_session": False})


class Interruption(unittest.TestCase):
    def test_a_command_that_ends_before_it_has_a_session_is_no_failure(self):
        processes = Processes(os.defpath)
        self.addCleanup(processes.end, keep_logs=False)
        start = functools.partial(interrupted_before_its_session, subprocess.Popen)
        with mock.patch("subprocess.Popen", start), self.assertRaises(Stopped):
            run_at_terminal(processes, "true", lambda: None)


if __name__ == "__main__":
    unittest.main()
