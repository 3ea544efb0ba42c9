#!/usr/bin/env python3
"""A site lives through 25 years and through wrong dates, and nobody maintains it. Run by ctest; --binaries is
the folder of the programs."""

from aging_site import LEFT_BY_UPGRADE, SiteTest, main
from release.released_site import CURL, HOST, LAPTOP, SERVERS, VOLUME, node_url

# The years after the set-up. The clocks are wrong at -3, 40 and the second 2.
YEARS = (2, -3, 6, 40, 11, 2, 25)
# Only the age of the last backup may need attention, and what nobody has done after an upgrade.
STATUS = f"custos status --ignore backup-old,backup-in-future,night-missed,{LEFT_BY_UPGRADE}"


class Decades(SiteTest):

    def check_that_everything_works(self, step):
        self.wait_success(HOST, "custos-host attest")
        self.assertEqual(self.wait_success(HOST, "custos-host get-key data --format hex"), self.key)
        if (self.site.machines[HOST].root / VOLUME).exists():  # Only the recorded site has one.
            self.wait_success(HOST, f"cryptsetup open --test-passphrase --token-only /{VOLUME}")
        self.wait_success(LAPTOP, f"custos trust settings --token-life-s {3600 + step}")
        self.wait_success(LAPTOP, f"custos host attest {HOST}")
        self.wait_result(LAPTOP, STATUS, lambda done: "3 of 3 nodes" in done.stdout and done.returncode == 0)

    def live(self, switches_off):
        for step, year in enumerate(YEARS):
            print(f"year {year}", flush=True)
            if switches_off:
                self.site.systemctl("stop", (*SERVERS, HOST))
            self.site.set_year(year)
            if switches_off:
                self.site.systemctl("start", (*SERVERS, HOST))
            self.check_that_everything_works(step)
        # Root's login has not been used since the set-up.
        self.wait_success("n1", "echo 'twelve or more letters' > phrase; "
                                "custos backup create --passphrase-file phrase")
        self.assertIn("ok; none expires", self.wait_success("n1", STATUS))
        self.wait_success(LAPTOP, "custos audit verify --site")
        self.run_on("n2", f"custos login --local; {STATUS}")
        self.run_on(LAPTOP, f"{CURL} --insecure {node_url('n1')}/cluster/v1/ca-undated.pem > ca-undated.crt\n"
                            "openssl verify -no_check_time -check_ss_sig -CAfile ca-undated.crt "
                            ".config/custos/context/admin.crt\n"
                            f"{CURL} --cacert ca-undated.crt {node_url('n2')}/healthz")

    def test_a_new_site_that_runs(self):
        self.set_up_new_site()
        self.live(switches_off=False)

    def test_a_new_site_that_is_off(self):
        self.set_up_new_site()
        self.live(switches_off=True)

    def test_an_upgraded_site_that_runs(self):
        self.upgrade_recorded_site()
        self.live(switches_off=False)

    def test_an_upgraded_site_that_is_off(self):
        self.upgrade_recorded_site()
        self.live(switches_off=True)

    def test_a_restored_cluster_still_replaces_dated_logins(self):
        self.upgrade_recorded_site()
        self.site.set_year(12)
        self.wait_success("n1", f"custos backup create --node {node_url('n1')} --out saved "
                                "--passphrase-file .config/custos/backup-passphrase")
        self.site.systemctl("stop", SERVERS)
        self.run_on("n1", """rm -r /var/lib/custos-node
custos backup restore saved --passphrase-file .config/custos/backup-passphrase \\
  --data-dir /var/lib/custos-node --node-name n1 --addresses n1.example.org --take-over --node-key file
chown -R custos-node: /var/lib/custos-node
systemctl start custos-node""")
        self.wait_success(LAPTOP, f"custos cluster status --node {node_url('n1')}")

    def test_an_upgraded_site_still_backs_up_and_recovers(self):
        self.upgrade_recorded_site()
        self.wait_success("n1", "custos backup enable --secret-file secret")
        for year in (2, 12):
            self.site.set_year(year)
            for server in SERVERS:
                self.assertIn(".custos-backup", self.wait_success(server, "custos backup daily"))
        self.site.renew("n1", "n3")
        self.site.set_year(12)
        self.assertIn("custos join", self.run_on("n2", "custos recover --yes").stdout)
        self.wait_success(HOST, "custos-host attest")
        self.assertEqual(self.wait_success(HOST, "custos-host get-key data --format hex"), self.key)

    def test_an_upgrade_revives_no_login_that_had_expired(self):
        self.upgrade_recorded_site(year=2)
        self.assertEqual(self.wait_success(HOST, "custos-host get-key data --format hex"), self.key)
        self.assert_denied(LAPTOP, f"custos cluster status --node {node_url('n1')}", "was not renewed")


if __name__ == "__main__":
    main()
