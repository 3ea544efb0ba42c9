"""./dev bench --check compares two builds that it measures in the same run."""

import pathlib
import sys
import unittest
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "bench"))
import check


def compare(**times):
    """Takes the times of the path and its yardstick in each build, and returns the builds as they ran."""
    order = []

    def times_of(program, _):
        order.append(program.parent.name)
        return dict(zip(("path", "yardstick"), times[program.parent.name]))

    with mock.patch.object(check, "times_of", times_of):
        check.check(pathlib.Path("then"), pathlib.Path("now"), {"some_bench": {"path": "yardstick"}})
    return order


class Check(unittest.TestCase):
    def test_a_slower_path_fails(self):
        with self.assertRaisesRegex(SystemExit, "slower than allowed.*path"):
            compare(then=(100, 10), now=(125, 10))

    def test_a_busier_machine_is_no_loss(self):
        self.assertEqual(compare(then=(100, 10), now=(200, 20)), ["then", "now"] * check.ROUNDS)

    def test_a_suspect_is_measured_again_in_both_builds(self):
        self.assertEqual(compare(then=(100, 10), now=(115, 10)), ["then", "now"] * check.ROUNDS_OF_SUSPECT)


if __name__ == "__main__":
    unittest.main()
