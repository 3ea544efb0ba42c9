#!/usr/bin/env python3
"""--yes approves ordinary boots only, an id approves only what was reviewed, and a repetition is harmless."""

import json
import re

from servers import FleetTest, with_card

from joined_site import main, named

CONFIRMED = {"Custos-Confirm": "yes"}


class Site(FleetTest):
    def setUp(self):
        super().setUp()
        self.first, self.second = self.add("dell", 1), self.add("dell", 2)
        self.approve("dell-1", "--as-image", "web", "--like")

    def boot_into(self, server, *software):
        server.install(*software)
        self.assertFalse(self.comes_back(server))

    def versions(self):
        return [one["version"] for one in self.stack.custos_json("image", "list")]


class Approvals(Site):
    def test_a_root_shell_is_approved_only_by_its_host_and_id(self):
        self.boot_into(self.first, "6.1.0-2")
        self.boot_into(self.second, "6.1.0-2", "init=/bin/sh")
        change, (_, boot) = self.last_change(), named(self.stack, "dell-2")
        self.assertIn(f"{boot}  dell-2", self.question())
        self.assertIn("--yes", self.script("host", "approve", "dell-1", code=64).stderr)
        self.assertIn("--boot", self.approve("dell-1", "dell-2", code=64).stderr)
        path = "/attestation/hosts/dell-2/approve"
        for query, body, headers in (("", {"boot": boot}, CONFIRMED), ("?unusual=true", {}, CONFIRMED),
                                     ("?unusual=true", {"boot": boot}, {})):
            self.assertEqual(self.api("POST", path + query, body, headers)[0], 400, (query, body))
        self.assertEqual(self.api("POST", "/attestation/hosts/dell-1/approve", {})[0], 400)
        self.assertEqual(self.last_change(), change)

        self.approve("--all", "--boot", boot, code=75)
        self.assertEqual(self.last_change(), change)
        advice = re.search(r"dell-2 is left out.*\+init=/bin/sh.*`custos (.+)`",
                           self.approve("--all", code=75).stderr)[1]
        self.assertEqual([self.attests(self.first), self.attests(self.second)], [True, False])
        self.assertIn("UNUSUAL: other kernel arguments",
                      self.person(b"no", "host", "approve", "dell-2").stderr)
        self.assertFalse(self.attests(self.second))
        self.script(*advice.split())
        self.assertTrue(self.attests(self.second))

    def test_an_id_approves_nothing_else_and_a_repetition_changes_nothing(self):
        self.second.install("6.1.0-2")
        self.announce(self.second)
        reviewed = named(self.stack, "dell-2")
        self.second.install("6.1.0-3")
        self.announce(self.second)
        change = self.last_change()
        self.assertIn("another boot", self.approve("dell-2", *reviewed, code=1).stderr)
        self.approve("--all", *reviewed, code=75)
        self.assertEqual(self.last_change(), change)

        reviewed = named(self.stack, "dell-2")
        self.assertIn("may reboot", self.approve("dell-2", "dell-1", *reviewed).stdout)
        change = self.last_change()
        for options in (), reviewed, ("--like",):
            self.assertIn("Nothing has changed", self.script("host", "approve", "dell-2", *options).stdout)
        self.assertTrue(self.stack.custos_json("host", "approve", "dell-2")["unchanged"])
        self.assertTrue(self.api("POST", "/attestation/hosts/dell-2/approve", {})[1]["unchanged"])
        self.assertIn("did you mean dell-2", self.approve("dlel-2", code=1).stderr)
        self.assertEqual(self.last_change(), change)

    def test_like_extends_a_named_boot_and_the_id_of_a_new_host_covers_its_tpm(self):
        for server in self.first, self.second:
            self.boot_into(server, "6.1.0-2", "apparmor=0")
        self.approve("dell-1", "--like", code=64)
        self.approve_unusual("dell-1", "--like")
        self.assertTrue(self.attests(self.second))

        new = self.add("dell", 3, prepare=lambda one: one.changes.append(with_card))
        self.approve("--all", "--trust-tpm", code=75)
        reviewed = named(self.stack, new.name)
        self.power_off(new)
        self.new_tpm(new)
        self.assertFalse(self.comes_back(new))
        trusted = self.custos("trust", "list")
        self.approve(new.name, "--trust-tpm", *reviewed, code=1)
        self.assertEqual(self.custos("trust", "list"), trusted)
        self.approve_unusual(new.name, "--trust-tpm")
        self.assertTrue(self.attests(new))

    def test_a_withdrawal_is_judged_as_a_whole_and_no_option_is_ignored(self):
        self.boot_into(self.second, "6.1.0-2")
        self.approve("dell-2")
        boots = self.stored("host-boots/dell-2")["boots"]
        self.assertEqual(len(boots), 2)
        self.script("host", "approve", "dell-2", "--withdraw", code=64)
        for options in (("dell-2", "--withdraw", "--trust-tpm"), ("--trust-tpm",), ("--all", "--rollback"),
                        ("--all", "--unchecked-kernel"), ("dell-2", "--boot", "aa,bb"),
                        ("dell-2", "--image-version", "2")):
            self.approve(*options, code=64)
        self.assertEqual(self.stored("host-boots/dell-2")["boots"], boots)
        self.approve("dell-2", "--withdraw")
        self.assertIn("nothing has changed", self.script("host", "approve", "dell-2", "--withdraw").stderr)
        self.approve("dlel-2", "--withdraw", code=1)


class Images(Site):
    def test_a_version_is_made_from_an_attested_host_and_once(self):
        self.boot_into(self.first, "6.1.0-2")
        self.approve("dell-1")
        self.assertIn("the image web accepts", self.approve("dell-1", "--as-image", "db", code=1).stderr)
        make = ("host", "approve", "dell-1", "--as-image", "web", "--image-version", "2")
        self.script(*make, code=64)
        self.assertEqual(self.versions(), ["1"])
        self.script(*make, "--yes")
        change = self.last_change()
        self.script(*make)
        self.assertEqual((self.versions(), self.last_change()), (["1", "2"], change))

        self.boot_into(self.first, "6.1.0-2", "init=/bin/sh")
        self.assertIn("UNUSUAL", self.script(*make[:-1], "3", "--yes", code=64).stderr)
        self.assertIn("has another boot", self.script(*make, "--yes", code=1).stderr)
        self.first.install("6.1.0-2")
        self.assertTrue(self.comes_back(self.first))
        self.custos("image", "delete", "web", "1", "--yes")
        self.assertTrue(self.attests(self.first))
        self.assertIn("no image web 1", self.script("image", "delete", "web", "1").stderr)

    def test_all_versions_change_together_and_only_once(self):
        self.first.firmware = 2
        self.boot_into(self.first, "6.1.0-2")
        self.approve("dell-1", "--as-image", "web", "--image-version", "2")
        [old] = [one for one in self.stack.custos_json("image", "firmware", "web")
                 if one["golden_versions"] == ["1"]]
        certificate = self.stack.admin / "ca.crt"
        for words in (("firmware", "web", "--withdraw", old["id"]),
                      ("firmware", "web", "--approve", old["id"]),
                      ("updates", "web", "on", "--signer", certificate),
                      ("secure-boot", "web", "--certificate", certificate, "--revocations")):
            change = self.last_change()
            self.script("image", *words, code=64)
            self.assertEqual(self.last_change(), change, words)
            self.script("image", *words, "--yes")
            revisions = [self.revision_of(one) for one in ("web", "web-2")]
            self.script("image", *words)
            self.assertEqual([self.revision_of(one) for one in ("web", "web-2")], revisions, words)

    def revision_of(self, image):
        return self.stack.node_json("n1", f"/config/v1/base-images/{image}", linearizable=True)["revision"]

    def test_the_claim_secure_boot_follows_the_proven_fact(self):
        self.assertNotIn("secure_boot", self.stored("base-images/web"))
        key = self.create_key("dell-2")
        self.custos("provider", "set", "disk", "--claim", "secure_boot=true")
        self.assertTrue(self.opens("dell-2", key))
        self.assertEqual(json.loads(self.script("--json", "provider", "why", "disk", "dell-2").stdout)
                         ["gets_keys"], True)
        self.add("dell", 3)
        self.assertIn("the keys of disk", self.question("dell-3"))
        self.assertIn("dell-2", self.script("provider", "set", "disk", "--claim", "secure_boot=false",
                                            code=64).stderr)


class Extensions(FleetTest):
    def test_new_images_check_pcr_13_if_the_host_quotes_it(self):
        without, usual = self.add("hpe", 1), self.add("dell", 1)
        self.start_agent(without.name, options=("--pcrs", *map(str, (*range(10), 11, 12, 14, 15))))
        self.assertFalse(self.attests(without))
        self.wait_connected(without.name)
        self.assertIn("does not quote PCR 13", self.approve(without.name, "--as-image", "hpe").stderr)
        self.approve(usual.name, "--as-image", "dell")
        self.assertEqual([self.attests(without), self.attests(usual)], [True, True])
        self.assertFalse(self.comes_back(usual, unlogged=[13]))


if __name__ == "__main__":
    main()
