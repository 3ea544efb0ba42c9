#!/usr/bin/env python3
"""Takes 40 servers of three models from the first steps through a kernel update and a firmware update, with
the commands of docs/hosts/firmware.md. Half of the TPMs have no certificate."""

from servers import MODELS, FleetTest, with_card

from joined_site import main

SERVERS = 40


class FortyHosts(FleetTest):
    def refused(self):
        return {host for host, state in self.states().items() if state != "attested"}

    def agree_once(self, *arguments):
        done = self.person(b"yes", "host", "approve", *arguments)
        self.assertEqual((done.returncode, done.stderr.count("Type yes")), (0, 1), done.stdout + done.stderr)
        return done

    def test_each_model_takes_one_approval_and_each_update_one_command(self):
        token, models = self.token("--uses", SERVERS + 2), list(MODELS)
        fleet = [self.add(models[n % 3], n + 1, has_certificate=n % 2, token=token) for n in range(SERVERS)]
        odd = [self.add("hpe", 50, token=token, prepare=lambda one: one.install("6.1.0-1", "apparmor=0")),
               self.add("dell", 51, token=token, prepare=lambda one: one.changes.append(with_card))]
        for first in fleet[:3]:
            done = self.agree_once(first.name, "--as-image", first.model, "--like")
            self.assertIn(f"custos image updates {first.model} on", done.stderr)
            self.assertRegex(done.stderr, r"the TPMs and boots of all 1\d hosts")
        self.assertEqual(self.refused(), {one.name for one in odd})

        for server in fleet:
            server.install("6.1.0-2")
            self.assertIn("Before the reboot", self.announce(server).stdout)
        first_groups = [line for line in self.question().splitlines()
                        if not line.startswith(("  against:", "  gains:"))][:6]
        self.assertCountEqual(first_groups[::3], ["hpe-50 (UNUSUAL: other kernel arguments)",
                                                  "dell-51 (UNUSUAL: other code on a card)"])
        self.assertIn("+apparmor=0", str(first_groups))
        for server in odd:
            self.custos("host", "quarantine", server.name)
        shown = self.agree_once("--all").stdout
        self.assertEqual(shown.count("changed:   kernel 6.1.0-1 -> 6.1.0-2, a different initrd\r"), 3, shown)
        self.assertNotIn("UNUSUAL", shown)
        self.assertEqual([one.name for one in fleet if not self.comes_back(one)], [])

        for server in fleet:
            server.firmware = 2
        for server in fleet[-3:]:
            self.assertFalse(self.comes_back(server))
            # The new firmware has another SMBIOS table, which is measured with the settings.
            self.assertRegex(self.agree_once(server.name, "--like").stdout,
                             r"changed: +firmware [^,\n]*(, firmware settings)?\r\n")
        self.assertEqual(self.refused(), {one.name for one in odd})
        self.assertEqual(self.custos("host", "list", "--firmware").count(": 1 host\n"), 3)
        self.assertEqual([one.name for one in fleet if not self.comes_back(one)], [])

        fleet[0].changes.append(with_card)
        fleet[1].install("6.1.0-2", "init=/bin/sh")
        self.assertEqual([self.comes_back(one) for one in fleet[:2]], [False, False])
        self.assertRegex(self.question(), r"(?s)UNUSUAL.*changed: +command line: \+init=/bin/sh\n.*"
                                          r"UNUSUAL.*changed: +option ROMs\n")


if __name__ == "__main__":
    main()
