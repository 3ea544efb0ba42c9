#!/usr/bin/env python3
"""Administrators and servers that were removed lose their access for good. Run by ctest; --binaries is the
folder of the programs."""

import shutil

from aging_site import SiteTest, main
from release.released_site import CURL, HOST, LAPTOP, SERVERS, node_url

AS_COORDINATOR = "--cert /etc/custos/coordinator.crt --key /etc/custos/coordinator.key"
NODE_STATUS = f"cluster status --node {node_url('n1')}"
CALL_NODE = f"custos --ca /etc/custos/ca.crt {AS_COORDINATOR} {NODE_STATUS}"
INVITE_ADMIN = "custos admin token admin --role administrator --yes"


class Withdrawal(SiteTest):

    def upgrade(self):
        self.upgrade_recorded_site()
        self.site.wait_answer(NODE_STATUS, lambda status: status["common_version"] >= 10)
        self.wait_result(LAPTOP, "custos status", lambda done: "3 of 3 nodes" in done.stdout)

    def test_a_name_that_is_used_again_revives_nothing(self):
        self.upgrade()
        self.run_on("n1", "cp -a .config/custos/context dated")
        known = {token["id"] for token in self.site.custos("join-token list")}
        login_token = self.run_on("n1", "custos admin token friend --role administrator").stdout.strip()
        node_token = self.run_on("n1", f"custos cluster token --node {node_url('n2')}").stdout.strip()
        self.run_on("n1", "custos host join-token")

        self.run_on(LAPTOP, "custos admin remove admin --yes; custos admin token fay --role administrator; "
                            "custos admin remove fay --yes")
        self.assert_denied("n3", f"custos login {login_token}", "revoked")
        self.assert_denied(HOST, f"echo {node_token} > token; custos cluster join --data-dir new "
                                 "--token-file token --node-key file", "join token")
        self.assertLessEqual({token["id"] for token in self.site.custos("join-token list")}, known)

        self.run_on("n2", "custos login " + self.run_on(LAPTOP, INVITE_ADMIN).stdout)
        for has_restarted in (False, True):
            if has_restarted:
                self.site.systemctl("stop", SERVERS)
                self.site.systemctl("start", SERVERS)
            for words in ("admin list", NODE_STATUS):
                self.wait_success("n2", f"custos {words}")
                for identity in ("", "--cert dated/admin.crt --key dated/admin.key"):
                    self.assert_denied("n1", f"custos {identity} {words}", "withdrawn")
        self.assert_denied("n1", f"custos --cert dated/admin.crt --key dated/admin.key cluster status "
                                 f"--node {node_url('n3')}", "withdrawn")
        listed = self.site.ask_node("n3", "/config/v1/certificates")["certificates"]
        self.assertNotIn("admin", [one["name"] for one in listed])

    def test_a_removed_server_loses_its_rights(self):
        self.upgrade()
        self.run_on(HOST, """echo 'listen = "[::]:443"' >> /etc/custos/host.toml
systemctl restart custos-host""")
        call_host = f"{CURL} --insecure {AS_COORDINATOR} {node_url(HOST)}/host/v1/status"
        self.run_on("n3", f"custos login --local; custos {NODE_STATUS}; {CALL_NODE}; {call_host}")

        self.site.systemctl("stop", ["n3"])
        self.wait_success(LAPTOP, f"custos cluster remove n3 --node {node_url('n1')} --yes")
        self.site.wait_answer("cluster status", lambda nodes: "n3" not in nodes)
        self.assertEqual(self.run_on(LAPTOP, "custos coordinator remove n3", check=False).returncode, 64)
        self.assertNotIn("warning", self.run_on(LAPTOP, "custos coordinator remove n3 --yes").stderr)
        self.assertIn("nothing has changed", self.run_on(LAPTOP, "custos coordinator remove n3").stderr)

        self.assert_denied("n3", CALL_NODE, "withdrawn")
        self.assert_denied("n3", f"custos {NODE_STATUS}", "its name has no access")
        self.assert_denied("n3", f"rm -r .config; custos --coordinator {node_url('n1')}:8443 login --local",
                           "no coordinator of the site")
        joined = self.run_on("n3", "custos-coordinator --config /etc/custos/coordinator.toml "
                                   f"--data-dir again join {node_url('n1')}:8443", check=False)
        self.assertIn("withdrawn", joined.stderr)
        self.wait_result("n3", call_host, lambda done: "was removed" in done.stdout)
        self.run_on("n2", f"{CALL_NODE}; {call_host}")
        self.site.systemctl("stop", ["n1", "n2"])
        self.run_on(HOST, "systemctl restart custos-host")
        self.assertIn("was removed", self.run_on("n3", call_host, check=False).stdout)

    def test_a_server_that_was_lost_before_the_upgrade_loses_its_rights(self):
        self.upgrade_recorded_site(servers=("n1", "n2"))
        self.wait_success(LAPTOP, "custos admin add ann --role administrator")
        self.assertIn("do not add ann again", self.run_on(LAPTOP, "custos admin remove ann --yes").stderr)
        self.wait_success(LAPTOP, f"custos cluster remove n3 --node {node_url('n1')} --yes")
        self.site.wait_answer(NODE_STATUS, lambda status: status["common_version"] >= 10)
        removed = self.wait_result(LAPTOP, "custos coordinator remove n3 --yes",
                                   lambda done: done.returncode == 0)
        self.assertIn("withdraw-old-keys", removed.stderr)
        self.run_on("n3", CALL_NODE)
        self.wait_success(LAPTOP, "custos coordinator withdraw-old-keys --yes")
        self.run_on(LAPTOP, "custos coordinator withdraw-old-keys")
        self.assert_denied("n3", CALL_NODE, "withdrawn")
        for server in ("n1", "n2"):
            self.run_on(server, CALL_NODE)

    def test_an_upgraded_site_collects_its_keys_and_closes_the_list(self):
        self.upgrade_recorded_site(servers=("n1", "n2"))
        self.wait_success(LAPTOP, f"custos cluster remove n3 --node {node_url('n1')} --yes")
        self.wait_success(LAPTOP, "custos coordinator remove n3 --yes")
        self.wait_result(LAPTOP, "custos status", lambda done: "custos admin close-list" in done.stdout)
        self.assertIn("no key of admin", self.run_on(LAPTOP, "custos admin close-list --yes").stderr)
        self.assertNotIn("close-list", self.run_on(LAPTOP, "custos status", check=False).stdout)
        keys = {one["name"]: one["keys"] for one in self.site.custos("admin list")}
        self.assertEqual(sorted(key["server"] for key in keys["coordinator"]), ["n1", "n2"])
        self.assert_denied("n3", CALL_NODE, "not on the site's list")
        for words in ("admin list", NODE_STATUS):
            self.assert_denied("n1", f"custos {words}", "not on the site's list")
        self.run_on("n1", f"{CALL_NODE}; mv .config old; custos login "
                          f"{self.run_on(LAPTOP, INVITE_ADMIN).stdout}")
        self.run_on("n1", f"custos admin list; custos {NODE_STATUS}")

    def test_a_recovery_ends_the_keys_of_the_lost_servers(self):
        self.set_up_new_site()
        self.run_on("n3", "custos login --local; custos admin add spare --role administrator")
        self.site.systemctl("stop", ["n1", "n3"])
        warnings = self.run_on("n2", "custos recover --yes").stderr
        self.assertRegex(warnings, "the login of admin that was stored on n1 has ended")
        self.assertIn("custos admin remove spare --key-id", warnings)
        self.run_on("n2", "custos admin remove spare --yes")
        survivor = f"cluster status --node {node_url('n2')}"
        self.assert_denied("n3", f"custos {survivor}", "no access")
        self.assert_denied("n1", f"custos {survivor}", "withdrawn")
        self.assertEqual({one["name"]: [key.get("server") for key in one["keys"]]
                          for one in self.site.custos("admin list", "n2")},
                         {"admin": [], "coordinator": ["n2"], "operator": [None], "root-on-n2": ["n2"]})

    def test_a_restore_repeats_a_removal_that_the_nodes_have_missed(self):
        self.set_up_new_site()
        self.run_on("n1", "for name in gus hal ivy; do custos admin add $name --role administrator; done; "
                          "custos backup daily --out backups; custos admin remove hal --yes")
        [key] = (one["keys"][0]["id"] for one in self.site.custos("admin list") if one["name"] == "ivy")
        for name in SERVERS:
            self.run_on(name, "systemctl stop custos-node")
        self.assertIn("refuses gus", self.run_on("n1", "custos admin remove gus --yes", check=False).stderr)
        self.assertIn("Administrators.delete gus",
                      self.run_on("n1", "custos audit changes", check=False).stdout)
        self.run_on("n1", f"custos admin remove ivy --key-id {key} --yes; "
                          "custos audit export --log coordinator > records")
        self.site.systemctl("stop", SERVERS)
        # First there is only the coordinator's log, and then only the logs of the restored site.
        for _ in range(2):
            done = self.run_on("n1", "custos server set-aside --yes; custos restore backups --take-over "
                                     "--node-key file --passphrase-file secret --audit records")
            self.assertEqual(done.stderr.count("Repeated:"), 3, done.stderr)
            for name, reason in ("gus", "has no access"), ("hal", "has no access"), ("ivy", "withdrawn"):
                self.assert_denied("n1", f"custos --cert {name}.crt --key {name}.key host list", reason)
            self.assertIn("cluster.repeat", self.run_on("n1", "custos audit changes --all").stdout)
            self.run_on("n1", "custos audit export > records")
        self.run_on("n1", "custos cluster rekey --yes")
        self.run_on("n1", "custos backup daily --out later")
        verified = self.run_on("n1", "custos backup verify later/*-cluster.* --passphrase-file secret",
                               check=False)
        self.assertIn("passphrase", verified.stderr)

    def test_metrics_follow_the_list_on_a_standby_and_through_a_rekey(self):
        self.set_up_new_site()
        for program in ("node", "coordinator"):
            self.run_on("n3", f"""
printf 'ops-client-ca = "/etc/custos/ca.crt"\\n' >> /etc/custos/{program}.toml
systemctl restart custos-{program}""")
        self.wait_success("n1", "[ -e gone.key ] || custos admin add gone --role administrator")
        self.run_on("n1", "custos admin add reader --read-only; custos admin remove gone --yes")

        def scrape(person, port):
            files = (self.site.machines["n1"].home / f"{person}.{end}" for end in ("crt", "key"))
            for file in files:
                shutil.copy(file, self.site.machines["n3"].home / f"scraper{file.suffix}")
            return f"{CURL} --insecure --cert scraper.crt --key scraper.key https://127.0.0.1:{port}/metrics"
        self.wait_success("n3", scrape("reader", 7441))
        self.site.wait_answer("admin list", lambda people: any(
            "last_used" in key for one in people if one["name"] == "reader" for key in one["keys"]))
        self.run_on("n1", "custos cluster rekey --yes")
        for port in (7440, 7441):
            self.wait_success("n3", scrape(".config/custos/context/admin", port))
            self.assertIn("401", self.run_on("n3", scrape("gone", port), check=False).stderr)

    def test_root_logs_in_after_every_administrator_is_gone(self):
        self.upgrade()
        self.run_on("n2", "custos login --local; mv .config first")
        for one in self.site.custos("admin list"):
            if one["name"] not in ("coordinator", "admin", "root-on-n2"):
                self.run_on("n1", f"custos admin remove {one['name']} --yes")
        self.run_on("n1", "custos admin remove admin --force --yes")
        self.run_on("n2", "custos login --local; custos admin add ann --role administrator; "
                          f"custos {NODE_STATUS}")
        self.assert_denied("n2", "XDG_CONFIG_HOME=~/first custos admin list", "withdrawn")
        self.assert_denied("n3", "runuser -u nobody -- env HOME=/dev/shm custos login --local", "as root")


if __name__ == "__main__":
    main()
