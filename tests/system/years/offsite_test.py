#!/usr/bin/env python3
"""Each change is in a backup elsewhere within a minute, and the site comes back from there alone. Run by
ctest; --binaries is the folder of the programs."""

import json
import re
import time

import stores
from aging_site import main
from bound_site import GET_KEY, BoundSiteTest
from machines import TREE
from release.released_site import HOST, LAPTOP, SERVERS, SPARE

SECRET = "secret"
PROMISED_SECONDS = 60


class Offsite(BoundSiteTest):
    def hand_over(self, name, files):
        for file, text in files.items():
            (self.site.machines[name].home / file).write_text(text)
            (self.site.machines[name].home / file).chmod(0o600)

    def start_watching(self):
        """Runs the command of custos-backup-watch.service, which the service manager does not start."""
        unit = (TREE / "packaging/systemd/custos-backup-watch.service").read_text()
        command = re.search("(?m)^ExecStart=(.*)", unit)[1]
        for name in SERVERS:
            self.run_on(name, f"setsid {command} > /var/log/custos-watch.log 2>&1 &")

    def codes(self):
        status = json.loads(self.run_on(LAPTOP, "custos --json status", False).stdout)
        return {one["code"] for one in status["findings"]}

    def test_the_site_comes_back_from_the_object_store(self):
        self.set_up_new_site()
        other_key = self.add_second_host()
        store = stores.Bucket(self, self._folder())
        files = {**store.files, "secret": self.run_on("n1", f"cat {SECRET}; rm {SECRET}").stdout}
        self.hand_over(LAPTOP, files)
        self.start_watching()
        self.assertIn("backup-not-copied-yet", self.codes())
        self.run_on(LAPTOP, f"custos backup destination set {store.url} {store.options}")
        self.site.wait_answer("backup destination show", lambda answer: answer["last_copy"])
        self.assertNotIn("backup-not-copied-yet", self.codes())
        self.assertEqual(
            self.run_on("n2", "grep -rl adds-but-never /var/lib /etc/custos /var/log", False).stdout, "")

        self.run_on(LAPTOP, f"""custos provider rotate disk; custos backup create
custos host quarantine {HOST} on --reason stolen""")
        destroyed_at = time.monotonic() + PROMISED_SECONDS
        self.run_on(SPARE, "custos-host rewrap")
        time.sleep(max(0, destroyed_at - time.monotonic()))  # The time itself is the promise.
        made = sum(self.run_on(name, "cat /var/log/custos-watch.log").stdout.count("Backed up")
                   for name in SERVERS)
        self.assertLessEqual(made, 4, "a backup must not cause another")
        self.site.renew(*SERVERS)
        self.hand_over("n1", files)
        self.run_on("n1", f"custos restore {store.url} {store.options} --passphrase-file secret "
                          "--take-over --node-key file")
        self.assertEqual(self.wait_success(SPARE, f"custos-host attest >&2; {GET_KEY}"), other_key)
        self.wait_result(HOST, "custos-host attest", lambda done: "is quarantined" in done.stdout)

        # The restored site goes on copying, and a failure shows.
        self.run_on("n1", "custos backup daily")
        rehearsed = self.run_on("n1", "custos backup rehearse --passphrase-file secret").stdout
        self.assertIn("opened: 2\n", rehearsed)
        self.assertIn("failed: none\n", rehearsed)
        store.server.kill()
        self.assert_fails("n1", "custos backup daily", "rclone failed")
        self.assertIn("night-incomplete", self.codes())

    def test_backups_go_to_an_ssh_server(self):
        self.set_up_new_site()
        self.site.wait_answer("key list", bool)
        store = stores.SshServer(self, self._folder())
        self.hand_over(LAPTOP, {**store.files, "secret": self.run_on("n1", f"cat {SECRET}").stdout})
        setting = f"custos backup destination set {store.url}"
        self.assert_fails(LAPTOP, f"{setting} --credentials key", "ssh-keyscan")
        self.assert_fails(LAPTOP, f"{setting} --credentials key --known-hosts wrong-hosts", "key mismatch")
        self.run_on(LAPTOP, f"{setting} {store.options}; custos cluster rekey --yes")
        self.wait_success("n2", "custos backup daily")
        self.run_on("n3", "custos backup daily")
        self.assertTrue(self.site.custos(f"backup destination set {store.url} {store.options}")["last_copy"])
        self.copy(HOST, "/etc/custos/keys/data.ckek", LAPTOP, "data.ckek")
        opening = f"{store.url} {store.options} --passphrase-file secret"
        opened = self.run_on(LAPTOP, f"custos backup open-key {opening} data.ckek | od -An -v -tx1").stdout
        self.assertEqual("".join(opened.split()), self.key.strip())
        self.assertEqual(self.site.custos(f"backup rehearse {opening}")["opened"], 1)

        newest = max(store.folder.glob("prod/*-cluster.custos-backup"))
        named = f"backup rehearse {store.url}/{newest.name} {store.options} --passphrase-file"
        self.assertEqual(self.site.custos(f"{named} secret")["backup"], f"{store.url}/{newest.name}")
        self.site.renew(SPARE)
        self.hand_over(SPARE, {**store.files, "secret": self.run_on(LAPTOP, "cat secret").stdout,
                               "wrong": "x" * 20})
        self.assertNotIn("Log in", self.run_on(SPARE, f"custos {named} wrong", check=False).stderr)
        restore = "restore --trial --node-key file"
        for command in restore, "backup rehearse", "backup open-key":
            name, key = (SPARE, "") if command == restore else (LAPTOP, "data.ckek" * ("key" in command))
            refused = self.run_on(name, f"custos {command} {store.url} {key} --credentials key "
                                        "--passphrase-file secret", check=False)
            self.assertEqual((refused.returncode, "ssh-keyscan" in refused.stderr), (64, True))
        self.assertNotIn("rehearsal-failed", self.codes())
        self.assertIn("writes no backups to", self.run_on(SPARE, f"custos {restore} {opening}").stderr)
        self.run_on(SPARE, "custos backup daily")
        self.assertEqual(max(store.folder.glob("prod/*-cluster.custos-backup")), newest)
        newest.write_bytes(newest.read_bytes()[:-10])
        done = self.run_on(LAPTOP, f"custos backup rehearse {opening}", check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"passed over the newer backup {store.url}/{newest.name}", done.stderr)
        newest.unlink()
        self.assert_fails(LAPTOP, f"custos backup rehearse {opening}", "the cluster's file is not beside it")
        self.run_on(LAPTOP, "custos backup destination remove; custos backup destination remove")
        self.assertIn("backup-not-copied-yet", self.codes())

    def test_backups_work_with_protected_keys_and_open_with_the_secret(self):
        self.set_up_new_site()
        self.run_on("n2", """systemctl stop custos-coordinator;
(umask 077; echo 'words that protect keys' > /etc/custos/phrase)
echo 'node-key-passphrase-file = "/etc/custos/phrase"' >> /etc/custos/coordinator.toml
custos-coordinator --config /etc/custos/coordinator.toml protect-keys passphrase
chown custos-coordinator /etc/custos/phrase; systemctl start custos-coordinator""")
        self.wait_success("n2", "custos backup daily")
        credentials = "/run/credentials/custos-coordinator.service"
        self.run_on("n3", f"""systemctl stop custos-coordinator; mkdir -p {credentials}
(umask 077; head -c 32 /dev/urandom > {credentials}/key)
CREDENTIALS_DIRECTORY={credentials} custos-coordinator --config /etc/custos/coordinator.toml protect-keys credential:key
chown custos-coordinator {credentials}/key
printf '[Service]\\nEnvironment=CREDENTIALS_DIRECTORY={credentials}\\n' > /etc/systemd/system/custos-coordinator.service.d/key.conf
systemctl start custos-coordinator""")
        self.wait_success("n3", "custos backup daily")

        self.run_on("n1", f"""
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 | openssl pkey -pubout > own.pub
custos backup create --out made --recipient own.pub; echo 'twelve or more letters' > phrase
custos backup create --node n2 --out made/one --passphrase-file phrase
cd .config/custos/context; for path in backup trust-authority-clusters/prod/backup; do
  jq -n --rawfile recipient ~/own.pub '$ARGS.named' | curl --silent --fail --cacert ca.crt --cert admin.crt --key admin.key \\
    --json @- "$(cat coordinator)/api/custos/v1/$path?with-recovery=1" > ~/made/console-${{#path}}
done; cd; [ $(ls made | wc -l) = 5 ]
for file in made/*; do custos backup verify $file --passphrase-file {SECRET}; done""")


if __name__ == "__main__":
    stores.programs()
    main()
