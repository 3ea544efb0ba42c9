"""The repository holds no copy of other people's data from ../shared/data."""

import os
import pathlib
import re
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tests" / "system"))
from outside_data import outside_data

# The folder also holds licence texts, and data that we made or recorded.
MAY_BE_COPIED = re.compile(r"^released/|^kmip/(malformed/|[^/]+-(capture|client)/|(tags|enums)\.tsv$)"
                           r"|LICENSE|/licences/")
# A shorter file can be equal to one of ours by chance.
FILE_BYTES_MIN = 48
COMPARED_BYTES_MAX = 1024
PREFIX_BYTES_MAX = 16


def start_of(path, size):
    with path.open("rb") as file:
        return file.read(size)


class OutsideData(unittest.TestCase):
    def setUp(self):
        folder = outside_data(".")
        self.starts = {}
        for path in folder.rglob("*"):
            name = str(path.relative_to(folder))
            if path.is_file() and path.stat().st_size >= FILE_BYTES_MIN and not MAY_BE_COPIED.search(name):
                start = start_of(path, COMPARED_BYTES_MAX)
                self.starts.setdefault(start[:FILE_BYTES_MIN], []).append((start, name))

    def source_of(self, content):
        """Returns the outside file that starts like this content, apart from a short prefix, or None."""
        for at in range(PREFIX_BYTES_MAX + 1):
            for start, name in self.starts.get(content[at:at + FILE_BYTES_MIN], ()):
                if content.startswith(start, at):
                    return name
        return None

    def test_whole_prefixed_and_truncated_copies_are_recognised(self):
        name = "attestation/certs/keylime-ek/iak.der"
        content = outside_data(name).read_bytes()
        for copy in (content, b"\1" + content, content[:-7]):
            self.assertEqual(self.source_of(copy), name)

    @unittest.skipUnless((ROOT / ".git").exists(), "the sources are not a Git clone")
    def test_no_copy_is_committed(self):
        tracked = os.fsdecode(subprocess.check_output(["git", "ls-files", "-z"], cwd=ROOT)).split("\0")
        size = PREFIX_BYTES_MAX + COMPARED_BYTES_MAX
        copies = [f"{name} is a copy of {source}" for name in tracked if (ROOT / name).is_file()
                  and (source := self.source_of(start_of(ROOT / name, size)))]
        if copies:
            self.fail("delete these files, and read them from ../shared/data:\n" + "\n".join(copies))


if __name__ == "__main__":
    unittest.main(verbosity=2)
