#!/usr/bin/env python3
"""What `custos status`, the metrics and the report answer after something has gone wrong on a site from
`custos init`. Run by ctest; --binaries is the folder of the programs."""

import json
import re

from aging_site import DATE_FILE, main
from bound_site import BIND, BUILD_INITRAMFS, GET_KEY, HOURLY_TIMERS, BoundSiteTest
from release.released_site import HOST, LAPTOP, SERVERS

WARNING, CRITICAL, UNKNOWN = 1, 2, 3
SECRET = "secret"
STORED_SECRET = ".config/custos/backup-passphrase"  # A script of 0.3.0 left it there.
METRICS = "curl --silent http://127.0.0.1:7441/metrics"


def codes_in(done):
    """Returns the codes that count in the output of `status --check`."""
    return set(re.findall(r"^(?:critical|warning|unknown) ([a-z-]+): ", done.stdout, re.MULTILINE))


def codes_named_by(done):
    """Returns the codes with which plain `status` has failed."""
    return set(re.findall(r"[a-z-]+", done.stderr.partition("needs attention: ")[2]))


class Findings(BoundSiteTest):

    def wait_check(self, exit_code, *codes, options=""):
        """Waits until both forms of `status` give this verdict, and returns the result of --check."""
        checked = self.wait_result(LAPTOP, f"custos status --check {options}",
                                   lambda done: (done.returncode, codes_in(done)) == (exit_code, set(codes)))
        if exit_code == 0 or codes:
            self.wait_result(LAPTOP, f"custos status {options}", lambda done: (
                done.returncode == min(exit_code, 1) and codes_named_by(done) == set(codes)))
        return checked

    def test_a_site_is_healthy_right_after_the_six_steps(self):
        self.set_up_new_site()
        for name in LAPTOP, "n1":
            self.run_on(name, "custos status")

    def test_only_a_stored_backup_counts_and_every_view_shows_a_failed_night(self):
        self.set_up_new_site()
        self.assertTrue(self.wait_check(0).stdout.startswith("CUSTOS OK - "))

        def last_backup():
            status = json.loads(self.run_on(LAPTOP, "custos --json status", check=False).stdout)
            return status["trust_authority"][0]["last_backup"]
        self.run_on("n2", "printf '#!/bin/sh\\nexit 1\\n' > /etc/custos/backup-hook; "
                          "chmod +x /etc/custos/backup-hook")
        self.assert_fails("n2", "custos backup daily", "Fix the hook")
        stored = last_backup()
        # The coordinator's file fits into the one page, and the cluster's does not.
        self.run_on("n1", "mkdir /srv/full; mount -t tmpfs -o size=8k full /srv/full")
        self.wait_result(LAPTOP, "date +%s", lambda done: int(done.stdout) > stored)
        self.assert_fails("n1", "custos backup daily --out /srv/full", "disk full")
        self.assertEqual(last_backup(), stored)

        expected = {"night-failed", "night-incomplete"}
        self.assertIn("The automatic backup on n1 failed", self.wait_check(WARNING, *expected).stdout)
        self.assertIn("backup-hook: it failed", self.run_on(LAPTOP, "custos status", check=False).stdout)
        self.assertEqual({one["code"] for one in self.report()["findings"] if one["severity"] != "notice"},
                         expected)
        exported = r'^custos_findings\{code="([a-z-]+)",severity="(?:critical|warning|unknown)"\} [1-9]'
        self.wait_result("n1", METRICS,
                         lambda done: set(re.findall(exported, done.stdout, re.MULTILINE)) == expected)
        self.wait_check(WARNING, "night-failed", options="--ignore night-incomplete")
        self.wait_check(0, options="--ignore night-failed,night-incomplete")

        self.run_on("n2", "rm /etc/custos/backup-hook; custos backup daily")
        self.run_on("n1", "custos backup daily")
        self.wait_check(0)

        self.run_on("n3", "systemctl stop custos-coordinator; ! custos backup daily || exit 1; "
                          "systemctl start custos-coordinator")
        self.assertIn("The automatic backup on n3 failed", self.wait_check(WARNING, "night-failed").stdout)
        self.run_on("n3", "printf '#!/bin/sh\\nkill -KILL $PPID\\n' > /etc/custos/backup-hook; "
                          "chmod +x /etc/custos/backup-hook; ! custos backup daily || exit 1")
        self.wait_check(UNKNOWN, "night-running")
        self.run_on("n3", "rm /etc/custos/backup-hook; custos backup daily")
        self.wait_check(0)
        self.assertEqual(self.run_on(LAPTOP, "custos status --check --typo", check=False).returncode, UNKNOWN)

        (self.site.machines["n3"].root / DATE_FILE).write_text("-40\n")
        self.assertRegex(self.wait_check(WARNING, "clock-off").stdout, r"clock of n3 is \d+ s behind")
        self.site.set_year(0)
        self.site.systemctl("stop", SERVERS)
        self.assertTrue(self.wait_check(UNKNOWN).stdout.startswith("CUSTOS UNKNOWN - "))

    def test_backups_must_leave_the_servers_within_a_day_of_the_first_key(self):
        self.set_up_new_site()
        self.assertIn("notice backup-not-copied-yet: ", self.wait_check(0).stdout)
        self.site.set_year(25 / 24 / 365)
        self.wait_success(HOST, "custos-host attest")
        self.wait_check(WARNING, "backup-not-copied")
        self.run_on("n1", "printf '#!/bin/sh\\n' > /etc/custos/backup-hook; "
                          "chmod +x /etc/custos/backup-hook; custos backup daily")
        self.assertNotIn("backup-not-copied", self.wait_check(0).stdout)

    def test_a_key_that_a_restored_site_refuses_is_found_until_it_opens_again(self):
        self.set_up_new_site()
        self.run_on("n1", "custos backup daily")
        self.copy("n1", "/var/backups/custos", LAPTOP, "backups")
        self.copy("n1", SECRET, LAPTOP, "secret")
        self.run_on(LAPTOP, "custos provider rotate disk; custos backup create --out later")
        self.wait_success(HOST, "custos-host rewrap")
        self.site.renew(*SERVERS)
        for path in ("backups", "secret"):
            self.copy(LAPTOP, path, "n1")
        self.run_on("n1", "custos restore backups --passphrase-file secret --address n1.example.org "
                          "--take-over --node-key file")
        self.wait_success(HOST, "custos-host attest")
        self.wait_result(HOST, GET_KEY, lambda done: "primary key" in done.stderr)

        def is_found(done):
            return done.returncode == CRITICAL and "primary-key-missing" in codes_in(done)
        self.wait_result(LAPTOP, "custos status --check", is_found)
        self.assert_fails(LAPTOP, "custos status", f"1 host ({HOST}) CANNOT OPEN KEYS of disk")
        self.assertIn("cannot open a key that it has",
                      self.run_on(LAPTOP, f"custos provider why disk {HOST}").stdout)
        self.run_on("n1", "systemctl restart custos-node")
        self.wait_result(LAPTOP, "custos status --check", is_found)

        self.run_on(LAPTOP, "custos backup restore-object later/*-cluster.* provider/disk "
                            "--passphrase-file secret; custos backup create")
        self.run_on("n1", "custos backup daily")
        self.assertEqual(self.wait_success(HOST, GET_KEY), self.key)
        self.wait_check(0)
        self.assertEqual(self.site.custos(f"provider why disk {HOST}")["opens_its_keys"], "yes")

    def test_provider_why_gives_no_yes_for_a_revoked_key_or_a_provider_that_makes_none(self):
        self.set_up_new_site()
        self.run_on(LAPTOP, "custos provider create fresh --native")
        self.assertIn("gets no new keys", self.run_on(LAPTOP, f"custos provider why fresh {HOST}").stdout)
        self.run_on(LAPTOP, "custos backup create")
        self.wait_result(LAPTOP, f"custos provider why fresh {HOST}",
                         lambda done: done.stdout == f"{HOST} gets keys of fresh.\n")
        [key] = self.site.custos("key list")
        self.run_on(LAPTOP, f"custos key revoke {key['id']} --yes")
        self.assertEqual(self.site.custos(f"provider why disk {HOST}")["opens_its_keys"], "no")
        self.wait_result(HOST, GET_KEY, lambda done: "is revoked" in done.stderr)
        self.wait_check(WARNING, "key-refused")
        self.run_on(LAPTOP, f"custos key unrevoke {key['id']} --yes")
        self.wait_success(HOST, GET_KEY)
        self.wait_check(0)
        self.run_on(LAPTOP, "custos host-group create db --hosts other")
        self.run_on(LAPTOP, "custos provider set fresh --owner group:db --yes")
        why = self.run_on(LAPTOP, f"custos provider why fresh {HOST}")
        self.assertIn("is not in the host group db", why.stdout)

    def test_a_host_with_only_a_data_volume_reports_its_next_boot(self):
        self.set_up_new_site()
        self.run_on(HOST, "\n".join(line for line in BIND.splitlines() if "bind-root" not in line))
        self.run_on(HOST, 'echo "data UUID=$(cryptsetup luksUUID data) none luks,_netdev" > /etc/crypttab')
        self.run_on(HOST, "echo '# a change' >> /etc/custos/host.toml")
        self.assert_fails(HOST, "custos-host check-boot", "host.toml has changed since the agent started")
        self.run_on(HOST, "cryptsetup luksKillSlot data 1 --key-file phrase --disable-external-tokens; "
                          "custos-host refresh-volumes")
        self.wait_check(CRITICAL, "boot-fails")
        self.run_on(HOST, "custos-host unbind data --key-file phrase; custos-host refresh-volumes")
        self.wait_check(0)

    def test_retire_check_gives_no_yes_for_an_id_that_names_no_key(self):
        self.set_up_new_site()
        [key] = self.site.custos("key list")
        self.run_on(HOST, "systemctl stop custos-host")
        self.run_on(LAPTOP, "custos provider rotate disk; custos backup create")
        self.assert_fails(LAPTOP, f"custos provider retire-check disk --key {key['primary_key'][:8]}",
                          "the register has 1 key under it")
        self.assert_fails(LAPTOP, "custos provider retire-check disk --key mistyped", "has no primary key")

    def test_retire_check_counts_no_file_of_a_dead_key_and_takes_a_retired_id(self):
        self.set_up_new_site()
        [key] = self.site.custos("key list")
        self.run_on(LAPTOP, f"custos key revoke {key['id']} --yes; custos key forget {key['id']} --yes")
        self.run_on(LAPTOP, "custos provider rotate disk; custos backup create")
        self.wait_result(HOST, "custos-host rewrap", lambda done: '"pending":1' in done.stdout)
        check = f"custos provider retire-check disk --key {key['primary_key']}"
        self.assertNotIn("has files", self.run_on(LAPTOP, check, check=False).stdout)
        self.run_on(LAPTOP, "custos provider rotate disk; custos backup create")
        unused = self.site.custos("provider show disk")["custos"]["primary_keys"][1]["id"]
        self.run_on(LAPTOP, f"custos provider retire disk --key {unused} --force --yes")
        done = self.run_on(LAPTOP, f"custos provider retire-check disk --key {unused}", check=False)
        self.assertIn("may have been retired already", done.stderr)
        self.assertEqual(done.returncode, 75, "the nodes have not counted for 30 days")

    def test_a_damaged_key_file_is_a_finding(self):
        self.set_up_new_site()
        self.run_on(HOST, "cd /etc/custos/keys; cp -p data.ckek whole; truncate --size 40 data.ckek")
        self.assertIn(HOST, self.wait_check(WARNING, "key-files-unreadable").stdout)
        self.assertIn("data.ckek", self.run_on(HOST, "custos-host rewrap", check=False).stdout)
        self.assertEqual(self.site.custos(f"provider why disk {HOST}")["opens_its_keys"], "unknown")
        self.run_on(HOST, "cd /etc/custos/keys; mv whole data.ckek")
        self.wait_check(0)
        self.assertEqual(self.site.custos(f"provider why disk {HOST}")["opens_its_keys"], "yes")
        self.run_on(HOST, "systemctl stop custos-host")
        self.assertIn("as far as is known", self.run_on(LAPTOP, f"custos provider why disk {HOST}").stdout)

    def test_a_failed_rehearsal_is_a_finding_until_one_passes(self):
        self.set_up_new_site()
        self.run_on("n1", "custos backup daily; (umask 077; echo not the secret of this site > wrong)")
        self.assert_fails("n1", "custos backup rehearse --passphrase-file wrong", "secret")
        self.wait_check(WARNING, "rehearsal-failed")
        self.run_on("n1", f"custos backup rehearse --passphrase-file {SECRET}")
        self.wait_check(0)

    def test_a_secret_on_a_server_is_found_until_it_is_replaced_and_moved(self):
        def secrets_seen_on(name):
            status = json.loads(self.run_on(name, "custos --json status", check=False).stdout)
            return [one["code"] for one in status["findings"] if one["topic"] == "Backup secret"]

        def assert_secrets(*codes):
            self.assertEqual(secrets_seen_on("n1"), list(codes))
            self.run_on("n1", "custos backup daily")
            self.assertEqual(secrets_seen_on(LAPTOP), list(codes))

        self.set_up_new_site()
        assert_secrets()
        self.run_on("n1", f"cp -p {SECRET} {STORED_SECRET}")
        assert_secrets("secret-on-server")
        self.run_on(LAPTOP, "custos backup enable --replace --secret-file new-secret --yes")
        self.wait_check(WARNING, "secret-on-server")  # It still opens the earlier backups.
        assert_secrets("secret-on-server")
        self.run_on("n1", f"rm {STORED_SECRET}")
        assert_secrets()

    def test_retire_check_sees_a_copy_that_the_agent_cannot_rewrap(self):
        self.set_up_new_site()
        self.run_on(HOST, "cd /etc/custos; mkdir -p credentials/app.service; "
                          "cp -p keys/data.ckek credentials/app.service")
        self.run_on(LAPTOP, "custos provider rotate disk; custos backup create")
        self.wait_result(HOST, "custos-host rewrap", lambda done: '"pending":1' in done.stdout)
        self.assert_fails(LAPTOP, "custos provider retire-check disk", f"{HOST} has files that it has not")

    def test_the_report_has_no_probes_and_only_bound_volumes(self):
        self.set_up_new_site()
        self.run_on(HOST, f"{BIND}; {BUILD_INITRAMFS}; printf wrong > typo")
        self.run_on(HOST, "custos-host check-boot", check=False)
        self.assert_fails(HOST, "custos-host bind data --key-file typo", "passphrase")
        self.run_on(HOST, f"custos-host bind data --key-file phrase; {HOURLY_TIMERS}")

        def volumes():
            return sorted(one.split()[0] for one in self.report()["hosts"][0]["volumes"].split(", "))
        self.assertEqual(volumes(), ["disk", "root"])
        self.assertEqual([one for one in self.report()["openings"] if "refused" in one["outcome"]], [])
        [bound] = [one for one in self.site.custos("key list --kind disk") if "given_up" not in one]
        self.run_on(LAPTOP, f"custos key revoke {bound['id']} --yes")
        self.wait_result(LAPTOP, "custos status --check", lambda done: "key-refused" in codes_in(done))
        self.run_on(HOST, "custos-host unbind data --key-file phrase")
        self.run_on(LAPTOP, f"custos key unrevoke {bound['id']} --yes")
        self.assertEqual(volumes(), ["root"])
        keys = self.site.custos("key list --kind disk")
        self.assertEqual(["given_up" in one for one in keys], [True, True], json.dumps(keys))
        # A host cannot destroy the register's copy.
        self.run_on(LAPTOP, f"custos key recover {keys[0]['id']} --out copy.ckek")

        self.run_on(LAPTOP, "custos provider rotate disk; custos provider rotate root; custos backup create")
        self.wait_result(HOST, f"custos-host rewrap; {GET_KEY}; {HOURLY_TIMERS}", lambda _: not any(
            one["code"] == "rotation-unfinished" for one in json.loads(
                self.run_on(LAPTOP, "custos --json status", check=False).stdout)["findings"]))


if __name__ == "__main__":
    main()
