#!/usr/bin/env python3
"""Daily backups, interrupted restores and recoveries, and the backups of earlier releases. Run by ctest;
--binaries is the folder of the programs."""

import itertools
import json
import re
import shutil
import time

from aging_site import main
from bound_site import GET_KEY, BoundSiteTest
from manual.new_machines import BOOT, POWER_OFF, TPM_FOLDER
from release.released_site import HOST, LAPTOP, SERVERS, SPARE
from released import RELEASED
from small_site import code_of
from stack import wait_for

TAKE_OVER = "--take-over --node-key file"
RESTORE = f"custos restore backups --recipient-key secret {TAKE_OVER}"
STOP = "systemctl stop custos-coordinator custos-node"
STATE = "/etc/custos /etc/systemd/system /var/lib/custos-* /root/.config"
KILLED = 137


class Comeback(BoundSiteTest):

    def interrupt_each_write(self, name, command, check):
        """Kills the command before each of its flushes in turn, from the same state, and repeats it. Every
        write is followed by a flush."""
        self.run_on(name, f"{STOP}; tar --create --absolute-names --ignore-failed-read --file start {STATE}")
        kills = 0
        for call in ("fsync", "fdatasync"):
            for number in itertools.count(1):
                self.run_on(name, f"{STOP}; rm -rf {STATE}; tar --extract --absolute-names --file start")
                done = self.run_on(name, f"strace -o /dev/null -e trace={call} "
                                         f"-e inject={call}:signal=KILL:when={number} {command}", check=False)
                self.assertIn(done.returncode, (0, KILLED), done.stderr)
                with self.subTest(call=call, number=number):
                    self.run_on(name, command)
                    check()
                if done.returncode == 0:
                    break
                kills += 1
        print(f"{command}: killed {kills} times")
        self.assertGreater(kills, 5)

    def check_server(self, name):
        self.assertEqual(len(self.site.custos("key list", name)), 1)
        self.assertEqual(self.wait_success(HOST, f"custos-host attest >&2; {GET_KEY}"), self.key)

    def test_a_restore_can_be_killed_at_any_write(self):
        self.set_up_new_site()
        self.site.wait_answer("key list", bool)
        # A passphrase would cost four runs of scrypt for each kill, all before the first write.
        self.run_on("n1", """openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out secret
openssl pkey -in secret -pubout -out backup.pub; custos backup create --recipient backup.pub --out backups""")
        self.assert_fails("n1", RESTORE, "custos recover")
        self.site.renew("n2", "n3")
        for path in ("backups", "secret"):
            self.copy("n1", path, "n2")
        self.site.renew("n1")
        self.interrupt_each_write("n2", RESTORE, lambda: self.check_server("n2"))

    def test_a_recovery_can_be_killed_at_any_write(self):
        self.set_up_new_site()
        self.site.wait_answer("key list", lambda _: self.site.register_of("n1"))
        self.site.renew("n2", "n3")
        self.interrupt_each_write("n1", "custos recover --yes", lambda: self.check_server("n1"))

    def restore_on_new(self, name, source, options=""):
        self.site.renew(name)
        for path in ("backups", "secret", "records"):
            self.copy(source, path, name)
        self.site.renew(*{*SERVERS, source} - {name})
        return self.site.custos(f"restore backups --passphrase-file secret {TAKE_OVER} {options}", name)

    def test_a_restore_keeps_out_who_was_shut_out_later(self):
        self.set_up_new_site()
        self.site.systemctl("stop", ["n3"])
        self.run_on("n1", f"""custos backup daily --out backups; mkdir records
custos host rename {HOST} db-1; custos host quarantine db-1 on; custos server remove n3 --yes
custos admin add eve --role administrator; custos admin remove eve --yes
custos provider rotate disk; custos backup create --out later
custos audit export | sed 's/^/logs: /; s/$/\\r/' > records/custos.log.1; mv eve.* later""")
        self.copy("n1", "later", LAPTOP)
        self.copy("n1", "secret", LAPTOP)
        token = self.restore_on_new("n2", "n1", "--audit records")["second_node_token"]
        self.assertTrue(self.site.custos(f"join {token} --node-key file", "n1")["has_coordinator"])
        self.wait_result(HOST, GET_KEY, lambda done: "quarantine" in done.stderr)
        self.wait_success(LAPTOP, f"custos host quarantine {HOST} off --yes; custos host attest {HOST}")
        self.run_on(LAPTOP, "custos admin add eve --role administrator --yes; "
                            "custos --cert eve.crt --key eve.key host list")
        self.assert_fails(LAPTOP, "custos --cert later/eve.crt --key later/eve.key host list", "withdrawn")
        self.run_on(LAPTOP, "custos backup restore-object later/*-cluster.* provider/disk "
                            "--passphrase-file secret --yes")
        self.run_on("n2", "custos backup daily --out backups")
        self.assertIn("n3.example.org", self.restore_on_new(SPARE, "n2")["old_names"])

    def test_a_hand_over_on_a_restored_site_warns_if_the_host_has_not_listed_all_keys(self):
        self.set_up_new_site()
        self.add_second_host()
        self.run_on("n1", "custos backup daily --out backups; mkdir records")
        self.restore_on_new("n2", "n1")
        self.run_on(HOST, f"""systemctl stop custos-host; cd {TPM_FOLDER}{POWER_OFF}
rm -r state; mkdir state
swtpm_setup --tpm2 --tpmstate state --config setup.conf --create-ek-cert --pcr-banks sha256
{BOOT.format(kernel=1)}
cd /etc/custos/keys; cp -p data.ckek cut.ckek; truncate --size 40 cut.ckek; systemctl start custos-host""")
        self.assertIn("may be left out", self.wait_result(
            LAPTOP, f"custos host replace-tpm {HOST} --yes", lambda done: done.returncode == 0).stderr)
        giving = f"custos host give-keys {HOST} {SPARE} --yes"
        self.assertIn("may be left out", self.run_on(LAPTOP, giving).stderr)
        self.run_on(HOST, "rm /etc/custos/keys/cut.ckek")
        self.wait_result(LAPTOP, giving, lambda done: done.returncode == 0 and "left out" not in done.stderr)

    def test_a_host_that_was_removed_after_the_backup_is_not_missed(self):
        self.set_up_new_site()
        self.run_on("n1", f"""custos backup daily --out backups; mkdir records
custos host remove {HOST} --yes; custos audit export > records/site.log""")
        self.assertEqual(self.restore_on_new("n2", "n1", "--audit records")["lost"], [])
        self.assertEqual(self.site.custos("host list", "n2"), [])
        self.assertNotIn("hosts-", self.run_on("n2", "custos status --check", check=False).stdout)

    def accept_invitation(self, name):
        token = self.run_on("n1", f"custos admin token {name} --role operator --yes").stdout.strip()
        body = json.dumps({"token": token, "password": "twelve bytes and more", "secret": "A" * 32,
                           "code": code_of("A" * 32, int(time.time()) // 30)})
        self.run_on("n1", f"curl --fail-with-body --cacert .config/custos/context/ca.crt --data '{body}' "
                          "https://n1.example.org:8443/api/custos/v1/invitations")

    def test_a_restore_revives_no_password_that_an_invitation_has_replaced(self):
        self.set_up_new_site()
        for name in "ann", "bob", "eve":
            self.accept_invitation(name)
        self.run_on("n1", "custos backup daily --out backups; mkdir records")
        made = time.time()
        wait_for("the next second", lambda: time.time() >= made + 1)
        self.accept_invitation("eve")
        self.run_on("n1", "custos admin remove bob --yes; custos audit export > records/custos.log")
        restored = self.restore_on_new("n2", "n1", "--audit records")
        self.assertIn("accepted the invitation of eve", json.dumps(restored))
        self.assertEqual([one["name"] for one in self.site.custos("user list", "n2")], ["ann"])

    def test_an_older_file_of_the_coordinator_admits_nobody_who_was_removed(self):
        self.set_up_new_site()
        for name in "ann", "bob":
            self.accept_invitation(name)
        self.run_on("n1", """custos user add eve --roles Auditor --password-file secret
custos backup daily --out old; mkdir records""")
        made = time.time()
        wait_for("the next second", lambda: time.time() >= made + 1)
        self.run_on("n1", "custos admin remove bob --yes; custos user remove eve --yes")
        removed = time.time()
        wait_for("the next second", lambda: time.time() >= removed + 1)
        self.run_on("n1", """custos audit export > records/custos.log
custos backup daily --out backups; cp old/*-coordinator.* backups/*-coordinator.*""")
        self.assertIn("the access of bob", json.dumps(self.restore_on_new("n2", "n1", "--audit records")))
        self.assertEqual([one["name"] for one in self.site.custos("user list", "n2")], ["ann"])
        self.assertNotIn("bob", self.run_on("n2", "custos admin list").stdout)

    def test_a_second_restore_removes_a_user_whom_the_first_has_brought_back(self):
        self.set_up_new_site()
        self.run_on("n1", """custos user add ann --roles Auditor --password-file secret
custos user add eve --roles Auditor --password-file secret
custos backup daily --out backups; mkdir records""")
        made = time.time()
        wait_for("the next second", lambda: time.time() >= made + 1)
        self.run_on("n1", """custos user remove ann --yes; custos user remove eve --yes
custos audit export > records/before.log""")
        self.restore_on_new("n2", "n1")
        self.run_on("n2", """custos user remove ann --yes
custos user add ann --roles Auditor --password-file secret""")
        added = time.time()
        wait_for("the next second", lambda: time.time() >= added + 1)
        self.run_on("n2", "rm -r backups; custos backup daily --out backups")
        self.assertIn("removed user eve", json.dumps(self.restore_on_new(SPARE, "n2", "--audit records")))
        self.assertEqual([one["name"] for one in self.site.custos("user list", SPARE)], ["ann"])

    def test_the_backups_of_all_releases_restore(self):
        self.set_up_machines()
        backups = sorted(RELEASED.glob("*/cluster.custos-backup"))
        self.assertGreaterEqual(len(backups), 3)
        for backup in backups:
            self.site.renew(SPARE)
            home = self.site.machines[SPARE].home
            for file in backup.parent.glob("*.custos-backup"):
                shutil.copy(file, home)
            manifest = json.loads((backup.parent / "manifest.json").read_text())
            (home / "secret").write_text(manifest["backup_passphrase"])
            self.run_on(SPARE, f"chmod 600 secret; custos restore cluster.custos-backup {TAKE_OVER} "
                               "--passphrase-file secret --coordinator-backup coordinator.custos-backup")
            self.assertIn("web", self.run_on(SPARE, "custos image list").stdout)

    def test_an_older_site_turns_daily_backups_on(self):
        self.upgrade_recorded_site()
        self.assertIn("custos backup enable", self.wait_result(
            LAPTOP, "custos status", lambda done: "3 of 3 nodes" in done.stdout).stdout)
        self.assertIn("are off", self.run_on("n2", "custos backup daily").stdout)
        shown = self.run_on(LAPTOP, """mkdir -p /dev/pts; mount -t devpts pts /dev/pts; ln -s pts/ptmx /dev
script --quiet --return --command 'custos backup enable' /dev/null""").stdout
        [secret] = re.findall(r"^    (\S{32})\s*$", shown, re.MULTILINE)
        self.assertEqual(self.run_on(LAPTOP, f"grep -rlF -e {secret} .", check=False).stdout, "")
        self.run_on("n2", """printf '#!/bin/sh\\ncp "$@" /root/away' > /etc/custos/backup-hook
chmod +x /etc/custos/backup-hook; mkdir -p away kept; touch kept/mine.custos-backup
for day in 1 2 3; do custos backup daily --keep 2 --out kept; done
[ $(ls kept | wc -l) = 5 ]; [ $(ls away | wc -l) = 6 ]; mv away backups""")
        self.assert_fails("n2", "custos backup daily", "Fix the hook")
        self.site.systemctl("stop", SERVERS)
        self.site.renew("n1")
        self.copy("n2", "backups", "n1")
        self.run_on("n1", f"custos restore backups --passphrase-file <(printf %s {secret}) {TAKE_OVER}")
        self.wait_success(LAPTOP, f"custos host attest {HOST}")
        self.assertEqual(self.run_on(HOST, GET_KEY).stdout, self.key)


if __name__ == "__main__":
    main()
