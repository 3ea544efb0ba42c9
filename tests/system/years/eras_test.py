#!/usr/bin/env python3
"""A site only goes forward: servers from before a restore or a recovery stop when they return, and the newest
backup is found without a clock (docs/decisions/0066). Run by ctest; --binaries is the folder of
the programs."""

import json
import re

from aging_site import main
from bound_site import BIND, BUILD_INITRAMFS, GET_KEY, HOURLY_TIMERS, BoundSiteTest
from guide_machines import type_at_terminal
from release.released_site import HOST, LAPTOP, SERVERS, SPARE, node_url

UNDECIDED = "custos restore backups --passphrase-file secret --node-key file"
RESTORE = f"{UNDECIDED} --take-over"
REHEARSE = "custos backup rehearse backups --passphrase-file secret"
HEALTH = "curl --silent --insecure --dump-header - {}/healthz"
ENDED = "belongs to an ended era"
USAGE = 64


class Eras(BoundSiteTest):
    def bring_backups(self):
        self.site.renew(SPARE)
        for path in ("backups", "secret"):
            self.copy("n1", path, SPARE)

    def back_up(self):
        self.run_on("n1", "custos backup daily --out backups")

    def serves(self, name):
        return " 200 " in self.run_on(LAPTOP, HEALTH.format(node_url(name)), check=False).stdout

    def wait_stopped(self, name):
        self.wait_result(LAPTOP, HEALTH.format(node_url(name)), lambda done: " 503 " in done.stdout)
        self.assertIn(ENDED, self.run_on(name, "cat /var/log/custos-node.log").stdout)

    def show(self, source, target):
        """Passes the proof of one server's era to another, as a host or a login does."""
        proof = re.search(r"(?im)^custos-era: (\S+)",
                          self.run_on(LAPTOP, HEALTH.format(node_url(source))).stdout)
        self.run_on(LAPTOP, f"{HEALTH.format(node_url(target))} --header 'Custos-Era: {proof[1]}'")

    def test_lost_servers_that_return_take_nobody_back(self):
        self.set_up_new_site()
        self.run_on(HOST, f"{BIND}\n{BUILD_INITRAMFS}")
        self.site.systemctl("stop", ["n1", "n2"])
        self.run_on("n3", "custos recover --yes")
        self.wait_success(LAPTOP, f"custos host attest {HOST}")
        self.run_on(HOST, HOURLY_TIMERS)
        self.assertRegex(self.run_on(HOST, "cryptsetup luksDump --dump-json-metadata root").stdout, '"eras"')

        # The old servers cannot reach the new one, so only the login and the host know of it.
        self.site.systemctl("stop", ["n3"])
        self.site.systemctl("start", ["n1", "n2"])
        self.wait_result(LAPTOP, HEALTH.format(node_url("n1")), lambda done: " 200 " in done.stdout)
        self.assert_fails(LAPTOP, f"custos host quarantine {HOST} on", ENDED)
        for name in ("n1", "n2"):
            self.wait_stopped(name)
        self.site.systemctl("stop", ["n1", "n2"])
        self.site.systemctl("start", SERVERS)
        self.wait_stopped("n1")
        self.reboot_host()
        self.wait_success(LAPTOP, f"custos host quarantine {HOST} on")
        self.wait_result(HOST, GET_KEY, lambda done: "quarantine" in done.stderr)

        self.assert_fails("n1", "custos recover --yes", "--take-over")
        token = self.run_on(LAPTOP, "custos cluster token").stdout.strip()
        self.assert_fails("n1", f"custos join {token}", "custos server set-aside")
        self.assert_fails("n1", "custos server set-aside", "--yes")
        moved = self.site.custos("server set-aside --yes", "n1")["moved"]
        self.run_on("n1", f"test -d {moved['/var/lib/custos-node']}/audit")
        self.assertTrue(self.site.custos(f"join {token} --node-key file", "n1")["has_coordinator"])
        self.wait_success(LAPTOP,
                          f"custos --json cluster status --node {node_url('n1')} | grep '\"era\": *1'")

    def test_a_host_stops_a_server_of_an_earlier_era(self):
        self.set_up_new_site()
        self.back_up()
        self.site.systemctl("stop", SERVERS)
        self.run_on("n1", f"custos server set-aside --yes; {RESTORE}")
        self.assertEqual(self.wait_success(HOST, f"custos-host attest >&2; {GET_KEY}"), self.key)
        self.site.systemctl("stop", ["n1", HOST])
        self.run_on("n1", "mv /var/lib/custos-node restored; "
                          "mv /var/lib/custos-node.aside-* /var/lib/custos-node; systemctl start custos-node")
        self.assertTrue(self.serves("n1"))
        self.run_on(HOST, "systemctl start custos-host")
        self.assert_fails(HOST, "custos-host attest", ENDED)
        self.wait_stopped("n1")

    def test_a_restore_notices_the_servers_that_still_answer(self):
        self.set_up_new_site()
        self.back_up()
        self.bring_backups()
        for command in UNDECIDED, f"{UNDECIDED} --yes":
            refused = self.run_on(SPARE, command, check=False)
            self.assertEqual(refused.returncode, USAGE, refused.stderr)
            self.assertRegex(refused.stderr, "still answers.*--take-over.*--trial")
        self.run_on(SPARE, "test ! -e /var/lib/custos-node/node; test ! -e /etc/custos/restored-from")
        self.assertIn("is a trial", self.run_on(SPARE, f"{UNDECIDED} --trial").stderr)
        self.assertIn(HOST, self.run_on(SPARE, "custos host list").stdout)
        self.show(SPARE, "n1")
        self.assert_fails(LAPTOP, f"custos cluster status --node {node_url(SPARE)}", "certificate")
        self.assertNotIn("rival", self.run_on(LAPTOP, "custos --json status", check=False).stdout)

        # This is the state after an interruption between the node and the coordinator.
        self.run_on(SPARE, f"""systemctl stop custos-coordinator custos-node
rm -r /var/lib/custos-coordinator .config/custos/context; chown -R root /var/lib/custos-node
{UNDECIDED} --trial""")
        self.assertIn(HOST, self.run_on(SPARE, "custos host list").stdout)

        self.run_on(SPARE, "custos server set-aside --yes")
        code, screen = type_at_terminal(self.site.machines[SPARE], UNDECIDED, "")
        self.assertEqual(code, 0, screen)
        self.assertRegex(str(screen), "still answers.*stops those servers")
        for name in SERVERS:
            self.wait_stopped(name)
        self.assertTrue(self.serves(SPARE))

    def test_two_restores_that_do_not_know_of_each_other_are_rivals(self):
        self.set_up_new_site()
        self.back_up()
        self.bring_backups()
        self.site.systemctl("stop", SERVERS)
        self.run_on(SPARE, RESTORE)
        self.run_on("n1", f"custos server set-aside --yes; {RESTORE}")
        self.show(SPARE, "n1")
        self.assertTrue(all(map(self.serves, ("n1", SPARE))))
        self.run_on("n1", "custos backup daily --out backups")
        self.run_on(SPARE, "custos backup daily --out rival")
        self.copy(SPARE, "rival", "n1", "backups/rival")
        self.assert_fails("n1", REHEARSE, "none has ended the others")

        def rivals():
            status = json.loads(self.run_on("n1", "custos --json status", check=False).stdout)
            return [one for one in status["findings"] if one["code"] == "rival-era"]
        [rival] = rivals()
        self.assert_fails("n1", rival["remedy"], "--yes")
        self.assertTrue(rivals())
        self.run_on("n1", f"{rival['remedy']} --yes; {rival['remedy']}")
        # The rival has the latest date, but the site has ended it.
        self.wait_result("n1", f"custos backup daily --out backups >&2; {REHEARSE}",
                         lambda done: not done.returncode)
        self.run_on(SPARE, "custos backup daily --out later")
        self.copy(SPARE, "later", "n1", "backups/later")
        self.assertIn("backup: backups/daily-", self.run_on("n1", REHEARSE).stdout)
        self.run_on("n1", f"custos cluster status --node {node_url(SPARE)}", check=False)
        self.wait_stopped(SPARE)
        self.assertEqual(rivals(), [])

    def test_after_a_rekey_an_old_backup_stops_nothing(self):
        self.set_up_new_site()
        self.back_up()
        self.run_on(LAPTOP, "custos cluster rekey --yes")
        self.bring_backups()
        self.assertIn("have not stopped", self.run_on(SPARE, RESTORE).stderr)
        self.show(SPARE, "n1")
        self.assertTrue(all(map(self.serves, SERVERS)))
        self.assertEqual(self.wait_success(HOST, f"custos-host attest >&2; {GET_KEY}"), self.key)

        self.wait_success("n1", "custos backup daily --out backups")
        self.run_on("n1", REHEARSE)
        self.run_on(SPARE, "custos cluster rekey --yes; custos cluster rekey --yes")
        self.wait_success(SPARE, "custos backup daily --out stolen")
        self.copy(SPARE, "stolen", "n1", "backups/stolen")
        self.assert_fails("n1", REHEARSE, "ONE MAY BE A THIEF'S")

    def test_a_restore_asks_the_servers_of_the_backups_beside_its_own(self):
        self.set_up_new_site()
        self.back_up()
        self.bring_backups()
        self.site.renew(*SERVERS)
        self.run_on(SPARE, f"{RESTORE}; cp -a backups all; custos backup daily --out later; cp later/* all")
        for path in ("all", "secret", "backups"):
            self.copy(SPARE, path, "n3")
        older = "custos restore all/$(cd backups; ls *-cluster.*) --passphrase-file secret --node-key file"
        self.assert_fails("n3", older, f"still answers at {node_url(SPARE)}")
        self.assertTrue(self.serves(SPARE))

        self.run_on(SPARE, "rm later/*-cluster.*; mv later backups")
        self.assert_fails(SPARE, REHEARSE, "the cluster's file is not beside it")

        self.run_on("n3", f"{older} --take-over")
        self.wait_stopped(SPARE)

    def test_the_newest_backup_is_chosen_without_a_clock(self):
        self.set_up_new_site()
        self.site.set_year(1)
        self.run_on("n1", "for i in 1 2 3; do custos host-group create g$i; done")
        self.back_up()
        self.site.set_year(0)
        self.site.systemctl("stop", ["n2", "n3"])
        self.run_on("n1", f"""custos recover --yes; custos host quarantine {HOST} on
custos backup daily --out backups/a/b; custos host quarantine {HOST} off --yes
custos backup daily --out backups/c
rm backups/c/*-coordinator.*; echo junk > backups/junk.custos-backup; custos server set-aside --yes""")
        printed = self.run_on("n1", RESTORE).stderr
        for pattern in ("the newest that is complete is backups/a/b/",
                        "passed over the newer backup backups/c/",
                        "junk.custos-backup is skipped", "passed over backups/daily.*earlier in the site's"):
            self.assertRegex(printed, pattern)
        self.wait_result(HOST, "custos-host attest", lambda done: "is quarantined" in done.stdout)
        self.assertNotIn("secret", self.run_on("n1", "custos status", check=False).stdout)

        # The wrong backup is no dead end, and the era that it began ends too.
        self.run_on("n1", "custos server set-aside --yes; custos restore backups/daily-*-cluster.* "
                          "--passphrase-file secret --take-over --node-key file")
        self.assertEqual(self.wait_success(HOST, f"custos-host attest >&2; {GET_KEY}"), self.key)
        status = self.site.custos(f"cluster status --node {node_url('n1')}", "n1")
        self.assertEqual((status["era"], status.get("rival_eras")), (3, None))

    def test_the_last_server_makes_a_backup_that_restores(self):
        self.set_up_new_site()
        self.back_up()
        self.run_on("n1", f"custos host quarantine {HOST} on")
        self.site.systemctl("stop", ["n2", "n3"])
        self.wait_result("n1", HEALTH.format(f"{node_url('n1')}:8443"),
                         lambda done: " 200 " not in done.stdout)
        self.assertIn("no coordinator answered",
                      self.run_on("n1", "custos --timeout-seconds 3 backup daily --out backups").stderr)
        self.run_on("n1", f"custos server set-aside --yes; {RESTORE}")
        self.wait_result(HOST, "custos-host attest", lambda done: "is quarantined" in done.stdout)


if __name__ == "__main__":
    main()
