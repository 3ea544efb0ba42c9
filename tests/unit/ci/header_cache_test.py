"""Checks that a fresh tree finds a precompiled header that another tree has rebuilt."""

import os
import pathlib
import subprocess
import tempfile
import unittest

LAUNCHER = pathlib.Path(__file__).resolve().parents[3] / "cmake/without_old_header.sh"


class HeaderCache(unittest.TestCase):
    def test_the_old_header_is_not_part_of_the_key(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "a.hxx").write_text("int a();\n")
        (folder / "a.cxx").touch()
        environment = {**os.environ, "CCACHE_DIR": str(folder / "cache"), "CCACHE_STATSLOG": "log",
                       "CCACHE_SLOPPINESS": "pch_defines,time_macros,include_file_mtime,include_file_ctime"}

        def precompile(option):
            subprocess.run([LAUNCHER, "ccache", "g++", option, "-x", "c++-header", "-include", "a.hxx",
                            "-o", "a.hxx.gch", "-c", "a.cxx"], cwd=folder, env=environment, check=True)
        precompile("-O1")
        precompile("-O2")
        for name in ("a.hxx.gch", "log"):
            (folder / name).unlink()
        precompile("-O2")
        self.assertIn("direct_cache_hit", (folder / "log").read_text())


if __name__ == "__main__":
    unittest.main()
