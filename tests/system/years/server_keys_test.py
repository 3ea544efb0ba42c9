#!/usr/bin/env python3
"""No server keeps its node key or the login of `custos init` in plaintext unasked, and that login ends with
its server. Run by ctest; --binaries is the folder of the programs."""

import json

from aging_site import main
from bound_site import BoundSiteTest
from release.released_site import LAPTOP, SPARE, node_url

USAGE = 64
CONTEXT = ".config/custos/context"


class ServerKeys(BoundSiteTest):

    def assert_needs(self, name, command, option):
        done = self.run_on(name, command, check=False)
        self.assertEqual(done.returncode, USAGE, done.stdout + done.stderr)
        self.assertIn(option, done.stderr)

    def servers_with_key_in_file(self, on):
        """Waits until all servers answer, and returns those that the finding names."""
        def findings(done):
            return json.loads(done.stdout or "{}").get("findings", [{"code": "server-away"}])
        done = self.wait_result(on, "custos --json status",
                                lambda done: all(one["code"] != "server-away" for one in findings(done)))
        return {name for one in findings(done) if one["code"] == "node-key-in-file"
                for name in one["subjects"]}

    def copy_login(self, source, target):
        self.run_on(target, "rm -rf .config; mkdir -p .config/custos")
        self.copy(source, CONTEXT, target)

    def test_a_server_uses_its_tpm_or_is_told_not_to(self):
        self.set_up_machines()
        for command in "init prod --secret-file secret", "cluster init --name prod":
            self.assert_needs("n1", f"custos {command}", "--node-key file")
        self.run_on("n1", "for path in secret admin.key .config /var/lib/custos-node; do "
                          "test ! -e $path; done")

        tokens = self.site.custos("init prod --secret-file secret", "n3")
        self.run_on("n3", "test ! -e /var/lib/custos-node/node/node.key; custos admin list\n"
                          f"grep --text 'custos protected key' {CONTEXT}/admin.key")
        self.copy_login("n3", LAPTOP)
        self.assert_fails(LAPTOP, "custos admin list", "only with the TPM of the server")

        join = f"custos join {tokens['second_node_token']}"
        self.assert_needs("n1", join, "--node-key file")
        self.run_on("n1", f"{join} --node-key file")
        self.wait_success("n1", join)
        self.assertEqual(self.servers_with_key_in_file("n3"), set())

        self.run_on("n3", "mv .config first; custos login --local; custos admin list\n"
                          f"grep --text 'custos protected key' {CONTEXT}/admin.key")

    def test_a_restore_ends_the_login_of_init(self):
        self.set_up_machines()
        self.run_on("n1", "custos init prod --secret-file secret --node-key file; "
                          "custos backup daily --out backups")
        self.site.renew(SPARE)
        for path in "backups", "secret":
            self.copy("n1", path, SPARE)
        for name in LAPTOP, SPARE:
            self.copy_login("n1", name)
        self.site.systemctl("stop", ["n1"])
        restore = "custos restore backups --passphrase-file secret"
        self.assert_needs(SPARE, f"{restore} --take-over", "--node-key file")
        self.assert_needs(SPARE, f"{restore} --node-key file --yes", "--take-over")
        self.run_on(SPARE, f"{restore} --node-key file --take-over; custos admin list; {restore}")
        self.assert_denied(LAPTOP, f"custos cluster status --node {node_url(SPARE)}", "withdrawn")
        self.assert_denied(LAPTOP, f"custos --coordinator {node_url(SPARE)}:8443 admin list", "withdrawn")

    def test_an_upgraded_site_reports_key_files_and_ends_the_login_of_init(self):
        self.upgrade_recorded_site()
        self.assertEqual(self.servers_with_key_in_file(LAPTOP), {"n1", "n2"})
        self.assert_needs("n2", "mkdir -p /run/systemd/system; runuser -u custos-node -- custos cluster "
                          "rotate-node-key --data-dir /var/lib/custos-node --node-key tpm", "systemctl edit")
        self.run_on("n2", """rmdir /run/systemd/system; systemctl stop custos-node
runuser -u custos-node -- custos cluster rotate-node-key --data-dir /var/lib/custos-node --node-key file
systemctl start custos-node""")
        self.assertEqual(self.servers_with_key_in_file(LAPTOP), {"n1"})

        self.wait_success("n1", f"custos admin list; test -e {CONTEXT}/registered-key")
        self.copy_login("n1", "n3")
        self.run_on("n3", "custos admin list")
        self.site.systemctl("stop", ["n1"])
        self.site.wait_answer("coordinator list")
        self.assert_needs(LAPTOP, "custos server remove n1", "--yes")
        removed = self.wait_result(LAPTOP, "custos server remove n1 --yes", lambda done: not done.returncode)
        self.assertIn("the login of admin that was stored on n1 has ended", removed.stderr)
        self.assertIn("nothing has changed", self.run_on(LAPTOP, "custos server remove n1").stderr)
        for group in "server", "cluster", "coordinator":
            self.assertEqual(self.run_on(LAPTOP, f"custos {group} remove n11 --yes", False).returncode, 66)
        for words in "admin list", f"cluster status --node {node_url('n2')}":
            self.assert_denied("n3", f"custos {words}", "withdrawn")
        self.run_on("n3", "rm -r .config; custos login --local; custos admin list")


if __name__ == "__main__":
    main()
