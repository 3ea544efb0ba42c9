#!/usr/bin/env python3
"""An update of hosts, from the administrator's side: the next version of an image stands beside the
present one, a provider limited to the image opens for both, and the old version goes when no host runs
it."""

import json
import pathlib
import shutil
import tempfile
import unittest

from stack import Stack, test_arguments

BINARIES = None
OLD, NEW = "6.1.0-1", "6.1.0-2"


class ImageVersions(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-versions-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.stack = s = Stack(self.folder, BINARIES)
        self.addCleanup(s.close)
        for name in ("web-1", "web-2"):
            s.add_host(name, OLD)
        s.start_kmip()
        s.start_cluster(("n1",))
        s.trust_and_image("web-1")
        s.create_provider("disk", "--images", "web")
        for name in s.hosts:
            s.start_host(name)
        s.connect_hosts()
        for name in s.hosts:
            s.wait_state(name, "attested")

    def reboot(self, host, state):
        s = self.stack
        s.stop(host)
        s.boot(host, NEW)
        s.start_host(host)
        s.wait_state(host, state)

    def file_of(self, host, version):
        file = self.folder / f"web-{version}.custos-image.tgz"
        self.stack.custos("image", "export", "--event-log", self.stack.hosts[host]["log"], "--name",
                          "web", "--image-version", version, "--out", file)
        return file

    def gets_key(self, host):
        ciphertext = self.folder / f"{host}.kek"
        ciphertext.unlink(missing_ok=True)  # it is never written over
        done = self.stack.agent(host, "get-key", "--provider", "disk", "--format", "hex",
                                "--ciphertext-out", ciphertext, check=False)
        return done.returncode == 0

    def refused(self, *command):
        done = self.stack.custos("image", *command, check=False)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def objects(self):
        return [one["name"] for one in self.stack.custos_json("image", "list")]

    def simulated(self, *changes):
        """Hosts that would fail."""
        done = self.stack.custos("--json", "image", "simulate", *changes, check=False)
        return json.loads(done.stdout)["would_fail"]

    def test_an_update_from_the_first_host_to_the_last(self):
        s = self.stack
        self.reboot("web-2", "failed")
        new = self.file_of("web-2", "12.9")
        self.assertEqual(self.simulated("--add", new), 0)
        self.assertEqual(self.simulated("--add", new, "--remove", "web"), 1, "web-1 has not moved")
        self.assertIn("same: false", s.custos("image", "diff", "web", new))
        self.assertEqual(s.custos("image", "import", new),
                         "web 12.9 is accepted beside web 12.8.\n")
        self.assertIn("nothing has changed", s.custos("image", "import", new))
        s.agent("web-2", "attest")
        self.assertEqual(s.status_of("web-2")["image"], {"name": "web-12.9", "version": "12.9"})
        self.assertTrue(self.gets_key("web-1"))
        self.assertTrue(self.gets_key("web-2"), "a rule that names web admits each version")

        self.assertEqual(self.objects(), ["web", "web-12.9"])
        for words, version in ((("web",), "12.9"), (("web", "12.8"), "12.8"),
                               (("web-12.8",), "12.8"), (("web-12.9",), "12.9")):
            self.assertEqual(s.custos_json("image", "show", *words)["version"], version, words)
        self.assertIn("image delete web-12.8", self.refused("delete", "web"))
        self.assertIn("12.9, 12.8", s.custos("image", "delete", "web", "12.7", check=False).stderr)
        self.assertIn("1 host (web-1) would fail attestation", self.refused("delete", "web", "12.8"))
        self.assertEqual(self.simulated("--remove", "web-12.8"), 1)

        self.reboot("web-1", "attested")
        s.custos("image", "delete", "web", "12.8")
        self.assertEqual(self.objects(), ["web-12.9"])
        self.assertTrue(self.gets_key("web-1"))

    def test_old_versions_go_by_themselves_when_no_host_runs_them(self):
        s = self.stack
        self.reboot("web-2", "failed")
        for version in ("12.9", "12.10"):  # of one boot: the agent's next attestation names either
            s.custos("image", "import", self.file_of("web-2", version))
        s.agent("web-2", "attest")
        runs = s.status_of("web-2")["image"]["name"]
        s.custos("image", "import", self.file_of("web-2", "12.11"), "--keep", "1")
        self.assertEqual(self.objects(), ["web", runs, "web-12.11"])
        s.custos("image", "delete", "web", "12.8", "--force")
        s.agent("web-1", "attest", check=False)
        s.wait_state("web-1", "failed")
        self.assertFalse(self.gets_key("web-1"))


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
