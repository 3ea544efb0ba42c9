#!/usr/bin/env python3
"""The steps of docs/authority/theft.md, and what a server's disk is worth. Run by ctest; --binaries is the
folder of the programs."""

import json

from aging_site import LEFT_BY_UPGRADE, main
from bound_site import BIND, BUILD_INITRAMFS, GET_KEY, HOURLY_TIMERS, NOT_YET, BoundSiteTest
from release.released_site import CURL, HOST, LAPTOP, SERVERS, VOLUME, node_url

AS_OLD_COORDINATOR = "--cert /etc/custos/coordinator.crt --key /etc/custos/coordinator.key"
RESTORE = "custos restore --take-over --node-key file"
STORED_SECRET = ".config/custos/backup-passphrase"
# The recorded site has no recovery secret.
REKEY_UPGRADED = "custos cluster rekey --yes --secret-file secret"
STATUS_UPGRADED = f"custos status --ignore {LEFT_BY_UPGRADE}"
AS_OLD_ROOT = "--cert .config/custos/context/admin.crt --key .config/custos/context/admin.key"


class Theft(BoundSiteTest):

    def wait_left(self, text):
        self.wait_result(LAPTOP, "custos cluster rekey --show", lambda done: text in done.stdout)

    def upgrade(self):
        self.upgrade_recorded_site()
        self.site.wait_answer(f"cluster status --node {node_url('n1')}",
                              lambda status: status["common_version"] >= 11)
        self.wait_success(LAPTOP, STATUS_UPGRADED)

    def move_the_disks(self):
        self.reboot_host()  # The old initramfs and the old header still work.
        self.wait_left("checks its volumes")
        self.run_on(HOST, HOURLY_TIMERS)
        self.wait_left("initramfs must be rebuilt")
        self.wait_result(LAPTOP, "custos status", lambda done: f"host {HOST}" in done.stdout)
        self.run_on(HOST, f"{BUILD_INITRAMFS}; {HOURLY_TIMERS}")
        self.wait_left("Reboot the host")
        self.run_on(LAPTOP, f"custos cluster rekey --finish --now --yes && exit 1; [ $? = {NOT_YET} ]")
        self.reboot_host()
        self.run_on(HOST, HOURLY_TIMERS)
        self.wait_left("everything has moved")

    def check_that_old_credentials_call_nothing(self):
        for thief, identity in (("n1", AS_OLD_ROOT), ("n1", AS_OLD_COORDINATOR), ("n2", AS_OLD_COORDINATOR)):
            for url in (f"{node_url('n2')}/cluster/v1/status", f"{node_url('n3')}/config/v1/principals",
                        f"{node_url('n2')}:8443/api/custos/v1/clusters", f"{node_url(HOST)}/host/v1/status"):
                self.assert_fails(thief, f"{CURL} --insecure {identity} {url}", "error: 40")
        self.assert_fails("n2", "custos-coordinator --config /etc/custos/coordinator.toml --data-dir again "
                                f"join {node_url('n3')}:8443", "same name and issuer")

    def check_the_thiefs_own_node(self):
        """Points a copy of the agent from before the rekey at the stolen node, which still runs."""
        self.run_on("n1", "systemctl start custos-node")
        self.run_on(HOST, "systemctl stop custos-host; rm -r /var/lib/custos-host\n"
                          "cp -a old-agent /var/lib/custos-host")
        self.run_on("n2", "systemctl stop custos-coordinator")
        self.run_on("n3", "systemctl stop custos-coordinator")
        self.run_on(HOST, "systemctl start custos-host")
        call = f"{CURL} --insecure {AS_OLD_COORDINATOR} {node_url(HOST)}/host/v1/services"
        services = json.loads(self.run_on("n1", call).stdout)

        def use_key_service(server):
            services["revision"] += 1
            wanted = {name: services[name] for name in ("coordinator", "revision")}
            for kind, name in (("attestation", "n1"), ("kms", server)):
                wanted[kind] = [one for one in services[kind] if f"{name}.example" in json.dumps(one)]
            self.run_on("n1", f"{call} --request PUT --json '{json.dumps(wanted)}'")
            self.wait_success(HOST, "custos-host attest")

        use_key_service("n1")
        self.assertEqual(self.wait_success(HOST, "custos-host get-key --ciphertext old.ckek --format hex"),
                         self.key)
        self.assert_fails(HOST, GET_KEY, "has no primary key")
        use_key_service("n2")
        self.assert_fails(HOST, f"{GET_KEY} --wait-seconds 0", "jws-kid")

    def test_a_stolen_server_is_worthless_after_a_rekey(self):
        self.set_up_new_site()
        self.run_on(HOST, f"""{BIND}; {BUILD_INITRAMFS}; cp /etc/custos/keys/data.ckek old.ckek
echo 'listen = "[::]:443"' >> /etc/custos/host.toml
systemctl stop custos-host; cp -a /var/lib/custos-host old-agent""")
        self.reboot_host()
        self.run_on(HOST, "cp root.key stolen.key; cryptsetup luksHeaderBackup data --header-backup-file old")
        self.run_on(LAPTOP, "custos token rotate --algorithm ES384 --signs-in-seconds 0")
        node_token = self.run_on(LAPTOP, f"custos cluster token --node {node_url('n2')}").stdout
        self.run_on("n1", f"cp secret {STORED_SECRET}; custos backup daily")
        self.site.systemctl("stop", ["n1"])

        self.wait_result(LAPTOP, "custos cluster rekey", lambda done: "server remove n1" in done.stderr)
        self.wait_success(LAPTOP, "custos server remove n1 --yes")
        self.assertIn("secret-on-server",
                      self.run_on(LAPTOP, "custos status --check", check=False).stdout)
        self.assert_fails(LAPTOP, "custos cluster rekey --secret-file secret", "--yes")
        self.assert_fails(LAPTOP, "custos cluster rekey --yes", "--secret-file")
        self.run_on(LAPTOP, "custos cluster rekey --yes --out rekeyed --secret-file secret")
        self.copy("n1", "secret", LAPTOP, "stolen-secret")
        verify = "custos backup verify rekeyed/*-cluster.* --passphrase-file"
        self.assert_fails(LAPTOP, f"{verify} stolen-secret", "recovery secret")
        self.run_on(LAPTOP, f"{verify} secret")
        self.assertEqual(self.run_on(HOST, GET_KEY).stdout, self.key)
        self.assertEqual(self.site.custos("join-token list"), [], node_token)
        self.assertEqual([key["algorithm"] for key in self.site.custos("token keys")], ["ES384"])
        self.move_the_disks()
        self.check_that_old_credentials_call_nothing()
        self.assert_fails(LAPTOP, "custos cluster rekey --finish --yes", "counts only since")
        self.assertTrue(self.site.custos("cluster rekey --finish --now --yes")["finished"])

        self.reboot_host()
        self.run_on(HOST, """cryptsetup open --test-passphrase --token-only data
for disk in root data; do
  cryptsetup open --test-passphrase --key-file phrase $disk
  cryptsetup open --test-passphrase $disk < $disk.recovery
  [ $(cryptsetup luksDump $disk | grep -c ': luks2$') = 3 ]
done
[ "$(cryptsetup luksDump old | grep Salt:)" != "$(cryptsetup luksDump data | grep Salt:)" ]""")
        self.assert_fails(HOST, "cryptsetup open --test-passphrase --key-file stolen.key root", "No key")
        self.assertEqual(len(self.site.ask_node("n2", "/cluster/v1/status")["data_keys"]), 1)
        self.run_on("n3", "custos login --local")
        for login in (LAPTOP, "n3"):
            self.wait_success(login, "custos status; custos audit verify --site")
        self.assertTrue(self.report()["logs_verified"])
        self.check_the_thiefs_own_node()

    def test_a_secret_that_an_earlier_release_stored_is_reported_and_replaced(self):
        def warnings_on(name):
            status = json.loads(self.run_on(name, "custos --json status", check=False).stdout)
            return [(one["code"], one["severity"], one["subjects"]) for one in status["findings"]
                    if one["topic"] == "Backup secret"]

        stored = [("secret-on-server", "warning", ["n1"])]
        verify = "custos backup verify {}/*-cluster.* --passphrase-file {}"
        self.upgrade_recorded_site(release="6f32e537")
        self.wait_result(LAPTOP, "custos status", lambda done: "3 of 3" in done.stdout)
        self.assertEqual(warnings_on(LAPTOP), stored)
        self.wait_result(LAPTOP, "custos cluster rekey --yes", lambda done: "stored on n1" in done.stderr)
        self.copy("n1", STORED_SECRET, LAPTOP, "old")
        self.assert_fails(LAPTOP, "custos cluster rekey --yes --secret-file old", "Name a new file")
        self.assertEqual(self.site.custos("cluster rekey --show")["number"], 0)

        # The command dies after it has replaced the secret, and is repeated as it was.
        rekey = "custos cluster rekey --yes --out rekeyed --secret-file new"
        self.run_on(LAPTOP, f"mkfifo said; {rekey} 2> said &\n"
                            "grep --max-count 1 Preparing said; kill -KILL $!")
        self.wait_success(LAPTOP, rekey)
        self.run_on(LAPTOP, verify.format("rekeyed", "new"))
        self.assert_fails(LAPTOP, verify.format("rekeyed", "old"), "does not open")
        self.assert_fails(LAPTOP, rekey, "Name a new file")
        self.run_on("n1", verify.format("custos-backups", STORED_SECRET))

        for change, expected in (("true", stored),
                                 (f"mv {STORED_SECRET} .config/custos/manual-backup-passphrase", stored),
                                 ("rm .config/custos/manual-backup-passphrase", [])):
            self.run_on("n1", change)
            self.wait_success("n1", "custos backup daily")
            self.assertEqual(warnings_on(LAPTOP), expected, change)

    def test_a_rekey_of_an_upgraded_site_lists_no_former_key_again(self):
        def keys_once_all_servers_have_one():
            def keys_in(people):
                return [key for one in people for key in one.get("keys", ())]
            return keys_in(self.site.wait_answer("admin list --keys", lambda people: {
                key.get("server") for key in keys_in(people)} >= {*SERVERS}))

        self.upgrade()
        former = {key["id"] for key in keys_once_all_servers_have_one()}
        self.wait_success(LAPTOP, REKEY_UPGRADED)
        self.assertEqual([key for key in keys_once_all_servers_have_one() if key["id"] in former], [])

    def test_an_upgraded_site_ends_the_login_of_init_when_its_server_leaves(self):
        use_stolen_key = (f"{CURL} --insecure --cert stolen/admin.crt --key stolen/admin.key "
                          f"{node_url('n2')}/cluster/v1/status")
        self.upgrade()
        self.wait_success("n1", STATUS_UPGRADED)
        self.wait_result(LAPTOP, "custos admin list --keys", lambda done: "\nadmin " in done.stdout)
        self.run_on("n1", f"custos backup create --out backups --passphrase-file {STORED_SECRET}; "
                          f"cp {STORED_SECRET} backups/secret")
        self.copy("n1", "backups", LAPTOP)
        self.copy("n1", ".config/custos/context", LAPTOP, "stolen")
        self.run_on(LAPTOP, use_stolen_key)
        self.site.systemctl("stop", ["n1"])
        self.wait_success(LAPTOP, "custos server remove n1 --yes")
        self.assert_fails(LAPTOP, use_stolen_key, "error: 40")
        self.site.renew(*SERVERS)
        self.copy(LAPTOP, "backups", "n2")
        self.run_on("n2", f"{RESTORE} backups --passphrase-file backups/secret")
        self.assert_fails(LAPTOP, use_stolen_key, "error: 40")

    def test_a_lost_servers_key_that_an_open_list_has_collected_ends_with_the_next_restore(self):
        use_stolen_key = (f"{CURL} --insecure --cert stolen/coordinator.crt --key stolen/coordinator.key "
                          f"{node_url('n1')}/cluster/v1/status")

        def restore_on_new_servers():
            self.copy("n1", "custos-backups", LAPTOP)
            self.site.renew(*SERVERS)
            for folder in ("custos-backups", "stolen"):
                self.copy(LAPTOP, folder, "n1")
            return self.run_on("n1", f"{RESTORE} custos-backups {secret}")

        secret = "--passphrase-file stolen/backup-passphrase"
        self.upgrade()
        self.run_on("n1", "mkdir stolen; cp /etc/custos/coordinator.* .config/custos/*-passphrase stolen")
        self.copy("n1", "stolen", LAPTOP)
        self.assertIn("custos admin close-list", restore_on_new_servers().stderr)
        self.run_on(LAPTOP, use_stolen_key)
        self.wait_result("n1", "custos admin list --keys",
                         lambda done: done.stdout.count("\ncoordinator ") == 2)
        self.assertIn("custos admin remove coordinator --key-id",
                      self.run_on("n1", "custos admin close-list --yes").stderr)
        self.run_on("n1", f"rm -r custos-backups; custos backup create {secret}")
        self.run_on(LAPTOP, f"rm -r custos-backups; {use_stolen_key}")
        warnings = restore_on_new_servers().stderr
        self.assert_fails(LAPTOP, use_stolen_key, "error: 403")
        self.assertEqual(warnings.count("of `coordinator` no longer works"), 1, warnings)

    def test_an_upgraded_site_rekeys_twice_while_its_host_is_off(self):
        self.upgrade()
        self.site.systemctl("stop", ["n2", HOST])
        self.run_on("n2", "cp -a /var/lib/custos-node snapshot")
        self.site.systemctl("start", ["n2"])
        self.wait_success(LAPTOP, REKEY_UPGRADED)
        self.assertIn("does not answer", self.run_on(LAPTOP, "custos cluster rekey --yes").stdout)
        self.site.systemctl("start", [HOST])
        self.assertEqual(self.wait_success(HOST, GET_KEY), self.key)
        self.wait_result(HOST, "custos-host status", lambda done: json.loads(
            done.stdout).get("rekey", {}).get("number") == 2)
        self.wait_success(HOST, f"cryptsetup open --test-passphrase --token-only /{VOLUME}")
        self.assert_fails(HOST, "custos-host get-key revoked --format hex", "revoked")
        self.wait_success(LAPTOP, f"custos host attest {HOST}")

        # A copy of a server that is still a member gets no further either.
        self.run_on("n2", "systemctl stop custos-node; rm -r /var/lib/custos-node\n"
                          "cp -a snapshot /var/lib/custos-node; systemctl start custos-node")
        self.wait_left("node n2: it does not answer")
        self.run_on("n2", f"{CURL} --insecure {node_url('n2')}/cluster/v1/ca.pem | cmp - /etc/custos/ca.crt")
        self.site.systemctl("stop", ["n2"])
        self.run_on("n2", "rm -r /var/lib/custos-* /etc/custos/coordinator.{crt,key}")
        self.wait_success(LAPTOP, "custos server remove n2 --yes")
        token = self.wait_success(LAPTOP, "custos cluster token")
        self.assertTrue(self.site.custos(f"join {token} --node-key file", on="n2")["has_coordinator"])
        self.wait_result(LAPTOP, "custos status", lambda done: "3 of 3 nodes" in done.stdout)

    def test_a_rekey_survives_a_power_cut_at_each_step(self):
        self.set_up_new_site()
        for step in ("Preparing", "node n2", "data key", "the CA", "Waiting", "provider root", "backup"):
            print(step, flush=True)
            self.wait_success(LAPTOP, f"""rm -f said; mkfifo said; custos cluster rekey --yes 2> said &
grep --max-count 1 '{step}' said; kill -KILL $! || true""")
            for server in SERVERS:
                for unit in ("custos-node", "custos-coordinator"):
                    self.site.machines[server].kill(unit)
            self.site.systemctl("restart", SERVERS)
            self.assertEqual(self.wait_success(HOST, f"custos-host attest >&2; {GET_KEY}"), self.key)
        self.wait_success(LAPTOP, "custos cluster rekey --yes")
        self.assertIn("is finished", self.wait_success(LAPTOP, "custos cluster rekey --finish --now --yes"))
        self.assertEqual(self.wait_success(HOST, GET_KEY), self.key)

    def test_a_restore_after_a_rekey_trusts_no_old_key(self):
        self.set_up_new_site()
        self.run_on(LAPTOP, "custos cluster rekey --yes")
        current = self.site.ask_node("n1", "/keys/v1/admin/providers/disk/uses")["primary_key_id"]
        self.copy("n1", "secret", LAPTOP)
        saved = self.run_on(LAPTOP, "custos backup show custos-backups/*-cluster.* provider/disk "
                                    "--passphrase-file secret").stdout
        self.assertRegex(saved, f"primary.key.id.*{current}")
        self.site.systemctl("stop", SERVERS)
        self.site.renew("n3")
        for name in ("n2", "n3"):
            self.copy(LAPTOP, "custos-backups", name)
            self.copy("n1", "secret", name)
        self.assert_fails("n2", """rm -r /var/lib/custos-coordinator
custos backup restore custos-backups/*-coord* --passphrase-file secret --data-dir /var/lib/custos-coordinator
systemctl start custos-coordinator || { tail /var/log/custos-coordinator.log; exit 1; }""", "before rekey 1")
        self.run_on("n3", f"{RESTORE} custos-backups --passphrase-file secret")
        self.wait_success(LAPTOP, f"custos host attest {HOST}")
        self.assertEqual(self.run_on(HOST, GET_KEY).stdout, self.key)
        self.assert_fails("n1", f"{CURL} --insecure {AS_OLD_ROOT} "
                                f"{node_url('n3')}:8443/api/custos/v1/clusters", "error: 40")

    def test_the_tpm_protects_a_coordinators_keys(self):
        self.upgrade()
        keys = "/etc/custos/coordinator.key /var/lib/custos-coordinator/*.key"
        protect = "custos-coordinator --config /etc/custos/coordinator.toml protect-keys"
        self.assert_fails("n3", f"{protect} tpm", "Stop it first")
        self.run_on("n3", f"""systemctl stop custos-coordinator; {protect} tpm
cd /etc/systemd/system; cp custos-node.service.d/setup.conf custos-coordinator.service.d/tpm.conf
for key in {keys}; do if openssl pkey -noout -in $key; then exit 1; fi; done
systemctl start custos-coordinator""")
        self.wait_success("n3", "custos login --local")
        self.wait_success(LAPTOP, REKEY_UPGRADED)
        self.run_on("n3", f"""for key in {keys}; do grep -q '^custos protected key' $key; done
systemctl stop custos-coordinator; {protect} file
for key in {keys}; do openssl pkey -noout -in $key; done
systemctl start custos-coordinator""")
        self.wait_success(LAPTOP, f"{STATUS_UPGRADED},rekey-unfinished")


if __name__ == "__main__":
    main()
