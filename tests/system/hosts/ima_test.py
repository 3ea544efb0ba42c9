#!/usr/bin/env python3
"""A host whose IMA list is longer than a piece of evidence: it attests, and goes on attesting when its
node, its agent or the image's policy changes."""

import hashlib
import pathlib
import shutil
import tempfile
import unittest

from ima_lists import entry, files, measure
from stack import Stack, test_arguments, wait_for

BINARIES = None
FILES = 3300  # with names of 3000 octets: 10 MB, three parts


class LongImaLists(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-ima-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.stack = s = Stack(self.folder, BINARIES)
        self.addCleanup(s.close)
        s.add_host("host-a", "6.1.0-1")
        measure(s.hosts["host-a"], files(FILES, name_bytes=3000), begin=True)
        s.start_cluster(("n1",))
        s.trust_and_image("host-a")
        self.use_image("ima-1", "web")

    def use_image(self, name, instead_of):
        """The next is imported, the last deleted; each has a policy of its own."""
        s = self.stack
        s.custos("image", "export", "--event-log", s.hosts["host-a"]["log"], "--name", name, "--out",
                 self.folder / f"{name}.json", "--ima-ignore", "/data", "--ima-ignore", f"/{name}")
        s.custos("image", "import", self.folder / f"{name}.json")
        s.custos("image", "delete", instead_of, "--force")

    def parts_sent(self):
        """Parts that were judged before the last of a list."""
        return self.stack.log_of("host-a").count("entries have been judged so far")

    def assert_parts_sent(self, count, why=None):
        """The agent writes its log on another thread, so the last part may be logged after the verdict."""
        wait_for(f"{count} parts are logged", lambda: self.parts_sent() >= count)
        self.assertEqual(self.parts_sent(), count, why)

    def attested(self):
        self.stack.agent("host-a", "attest")
        self.assertEqual(self.stack.status_of("host-a")["state"], "attested")

    def test_whatever_starts_anew_the_host_attests(self):
        s = self.stack
        s.start_host("host-a")
        s.connect_hosts()
        s.wait_state("host-a", "attested")
        self.assert_parts_sent(2)

        s.stop("n1")
        s.start_node("n1")
        self.attested()
        self.assert_parts_sent(2, "the receipt counts at a node that remembers nothing")

        s.stop("host-a")
        measure(s.hosts["host-a"], files(10, FILES))
        s.start_host("host-a")
        s.wait_state("host-a", "attested")
        self.attested()
        self.assert_parts_sent(2, "the agent kept it")

        self.use_image("ima-2", "ima-1")
        self.attested()
        self.assert_parts_sent(4, "another policy judges all of it")

        s.stop("host-a")
        measure(s.hosts["host-a"], [entry("/tmp/evil", hashlib.sha256(b"evil").digest())])
        s.start_host("host-a")
        refused = s.wait_state("host-a", "failed")
        self.assertEqual((refused["check"], refused["event"]), ("ima-log", FILES + 11), refused)

    def test_any_matching_image_may_allow_a_file_and_parts_fit_lower_limits(self):
        s, host = self.stack, self.stack.hosts["host-a"]
        s.custos("trust", "settings", "--ima-log-bytes-max", 1 << 20)
        s.start_host("host-a")
        s.connect_hosts()
        s.wait_state("host-a", "attested")
        s.custos("image", "export", "--event-log", host["log"], "--name", "wider", "--out",
                 self.folder / "wider.json", "--ima-ignore", "/data", "--ima-ignore", "/opt")
        s.custos("image", "import", self.folder / "wider.json")
        measure(host, [entry("/opt/tool", hashlib.sha256(b"tool").digest())])
        self.attested()
        self.assertEqual(s.status_of("host-a")["image"]["name"], "wider")
        measure(host, [entry("/ima-1/tool", hashlib.sha256(b"other").digest())])
        s.agent("host-a", "attest", check=False)
        self.assertIn("/ima-1/tool", s.wait_state("host-a", "failed")["error"])


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
