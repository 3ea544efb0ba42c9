"""The limit of each part of ./dev bench --compare."""

import pathlib
import signal
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "bench"))
from comparison.time_limit import Overdue, time_limit


class TimeLimit(unittest.TestCase):
    def test_ends_the_wait_for_a_program_that_hangs(self):
        with self.assertRaisesRegex(Overdue, "not done after 0.05 s"), time_limit(0.05):
            subprocess.run(["sleep", "infinity"], check=False)

    def test_holds_no_longer_than_the_work(self):
        with time_limit(1000):
            self.assertGreater(signal.getitimer(signal.ITIMER_REAL)[0], 0)
        self.assertEqual(signal.getitimer(signal.ITIMER_REAL)[0], 0)


if __name__ == "__main__":
    unittest.main()
