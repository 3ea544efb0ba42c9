#!/usr/bin/env python3
"""What `inspect`, the approval, the list, the token and an import do about a partly measured boot."""

import base64
import json
import re

from servers import FleetTest

from joined_site import main, named
from stack import wait_for

GAP = "does not check the kernel's arguments or the initrd"


def without_grub_measurements(boot):
    boot.events[:] = [event for event in boot.events if event.pcr not in (8, 9)]


class Coverage(FleetTest):
    def inspect(self, server):
        host = self.stack.hosts[server.name]
        self.stack.stop(server.name)
        return self.stack.run(self.binaries / "custos-host", "--tcti", host["tcti"], "--event-log",
                              host["log"], "inspect").stdout

    def covers_in_token(self, server):
        file = self.folder / "reporting.jwt"
        self.start_agent(server.name, options=("--reporting-token", file))
        wait_for("a reporting token", file.exists)
        claims = file.read_text().split(".")[1]
        file.unlink()
        return json.loads(re.search(rb'"covers":({.*?})', base64.urlsafe_b64decode(claims + "=="))[1])

    def test_every_view_names_what_an_image_does_not_check(self):
        whole = self.add("dell", 1)
        partial = self.add("dell", 2, prepare=lambda one: one.changes.append(without_grub_measurements))
        self.approve("dell-1", "--as-image", "web", "--trust-tpm")
        trusted = self.custos("trust", "list")
        self.assertIn("--unchecked-kernel", self.approve("dell-2", "--as-image", "bare", code=64).stderr)
        self.assertEqual(self.custos("trust", "list"), trusted)
        self.assertIn(GAP, self.approve("dell-2", "--as-image", "bare", "--unchecked-kernel").stderr)
        self.assertIn("image-unchecked", self.script("status", code=1).stderr)
        listed = {one["host"]: one.get("image_covers") for one in self.stack.custos_json("host", "list")}
        expected = {"kernel": "yes", "arguments": "no", "initrd": "no"}
        self.assertEqual(listed, {"dell-1": None, "dell-2": expected})
        self.assertRegex(self.custos("host", "list"), f"dell-2 .*its image {GAP}")
        self.assertEqual(self.covers_in_token(partial), expected)
        self.assertEqual(set(self.covers_in_token(whole).values()), {"yes"})
        self.assertRegex(self.inspect(partial), "^This machine can attest, but that does not cover")
        self.power_on(whole, has_log=False)
        self.assertRegex(self.inspect(whole), "^This machine can attest, but it is unknown")

    def test_such_an_image_is_refused_unless_it_is_named(self):
        server, file = self.add("dell", 1), self.folder / "bare.json"
        self.custos("image", "export", "--event-log", self.stack.hosts[server.name]["log"], "--pcrs", "0-7",
                    "--name", "bare", "--image-version", "1", "--out", file)
        self.assertIn(GAP, self.script("image", "import", file, "--yes", code=64).stderr)
        self.assertEqual(self.stack.custos_json("image", "list"), [])
        self.script("image", "import", file, "--unchecked-kernel")
        self.script("image", "import", file)

        self.custos("image", "audit", "bare", "on", "--yes")
        self.script("image", "audit", "bare", "off", "--yes", code=64)
        self.custos("image", "audit", "bare", "off", "--unchecked-kernel", "--yes")
        export = self.folder / "site.yaml"
        self.custos("export", "-o", export)
        self.custos("image", "delete", "bare", "--yes")
        deletion = self.last_change()
        self.assertIn("--unchecked-kernel", self.script("apply", "-f", export, "--yes", code=64).stderr)
        self.assertEqual(self.stack.custos_json("image", "list"), [])
        self.custos("undo", deletion, "--yes")
        self.custos("image", "delete", "bare", "--yes")
        self.custos("apply", "-f", export, "--unchecked-kernel")
        self.assertEqual(len(self.stack.custos_json("image", "list")), 1)

    def test_an_approval_for_one_host_cannot_pass_for_the_coverage_of_its_image(self):
        server = self.add("dell", 1)
        self.approve("dell-1", "--as-image", "web", "--trust-tpm")
        server.changes.append(without_grub_measurements)
        self.assertFalse(self.comes_back(server))
        self.assertIn(f"the approval {GAP}", self.question())
        self.approve("--all", code=75)
        self.assertIn(GAP, self.approve_unusual("dell-1", code=64).stderr)
        status, answer = self.api("POST", "/attestation/hosts/dell-1/approve?unusual=true",
                                  {"boot": named(self.stack, "dell-1")[1]}, {"Custos-Confirm": "yes"})
        self.assertEqual((status, GAP in str(answer)), (400, True))
        self.approve_unusual("dell-1", "--unchecked-kernel")
        self.assertIn(f"its approval {GAP}", self.custos("host", "list"))
        self.assertEqual(self.covers_in_token(server), {"kernel": "yes", "arguments": "no", "initrd": "no"})


if __name__ == "__main__":
    main()
