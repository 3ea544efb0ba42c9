"""Names of virtual machines stay text in the output of `custos-host vm`. Uses libvirt's in-memory driver."""

import contextlib
import io
import os
import pathlib
import runpy
import subprocess
import sys
import unittest

import libvirt

VM = pathlib.Path(__file__).resolve().parents[3] / "vm"
sys.dont_write_bytecode = True
sys.path.insert(0, str(VM))
PROGRAM = runpy.run_path(str(VM / "custos-vm"))
DISPLAY = runpy.run_path(str(VM / "display.py"))


class Display(unittest.TestCase):
    def test_the_list_escapes_names_and_stays_aligned(self):
        connection = libvirt.open("test:///default")
        self.addCleanup(connection.close)
        connection.defineXML("<domain type='test'><name>a&#9;&#x9b;2J&#x202e;</name><memory>1024</memory>"
                             "<os><type>hvm</type></os></domain>")
        with contextlib.redirect_stdout(io.StringIO()) as shown:
            PROGRAM["show_machines"](connection)
        heading, row, *_ = shown.getvalue().split("\n")
        self.assertEqual(row[:heading.index("STATE")], r"a\x09\u009b2J\u202e  ")

    def test_messages_are_escaped_and_keep_their_lines(self):
        with contextlib.redirect_stderr(io.StringIO()) as shown:
            DISPLAY["log"]("ë\x1b\x7f\n" + os.fsdecode(b"\xff"))
        self.assertEqual(shown.getvalue(), "ë\\x1b\\x7f\n\\xff\n")

    def test_shells_read_quoted_words_back(self):
        plain = ["db-1", "", "a b", "a'b\\", "$HOME `id`;*", "=ls", "~", "ë"]
        for shell, words in (("sh", plain), ("bash", [*plain, "a'\n1\x1b\x9b\u202e$HOME"])):
            quoted = " ".join(map(DISPLAY["shell_word"], words))
            self.assertEqual(DISPLAY["printable"](quoted), quoted)
            read = subprocess.check_output([shell, "-c", rf"printf '%s\0' {quoted}"], text=True)
            self.assertEqual(read.split("\0")[:-1], words)

    def test_a_name_is_not_read_as_an_option(self):
        self.assertEqual(DISPLAY["shell_operand"]("--all"), "-- --all")


if __name__ == "__main__":
    unittest.main()
