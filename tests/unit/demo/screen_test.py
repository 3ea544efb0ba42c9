"""Checks that the demo shortens a command's output without misrepresenting it."""

import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "demo"))

from screen import excerpt


class Excerpt(unittest.TestCase):
    def test_marks_each_gap(self):
        self.assertEqual(excerpt("a\nb\n\nc\nd\ne\nf\n", "[bce]"), ["[...] b", "c", "[...] e [...]"])
        self.assertEqual(excerpt("a\n", "b"), ["[...]"])
        self.assertEqual(excerpt("a\nb\n", ""), ["a", "b"])

    def test_never_omits_a_warning(self):
        self.assertEqual(excerpt("warning: no TPM\ndone\n", "done"), ["warning: no TPM", "done"])


if __name__ == "__main__":
    unittest.main()
