#!/usr/bin/env python3
"""Runs the procedures of docs/authority/lost.md as they are printed. Run by ctest; --binaries is the folder
of the programs."""

import re
import shutil

import independent_reader
from aging_site import main, three_servers
from bound_site import BIND, BUILD_INITRAMFS, GET_KEY, HOURLY_TIMERS, BoundSiteTest
from etcd_cluster import EtcdCluster
from machines import NETWORK
from manual.new_machines import BOOT, POWER_OFF, TPM_FOLDER
from manual_blocks import blocks_of
from release.released_site import ADDRESSES, HOST, LAPTOP, SERVERS, node_url
from stack import Failed

NODE_DATA = "/var/lib/custos-node"
BIND_DEVICES = f"{BIND}; {BUILD_INITRAMFS}; ln -s ~/root /dev/vda2; ln -s ~/data /dev/vdb"


def fill(etcd):
    for number in range(100):
        try:
            etcd.put(f"/filler/{number}", bytes(500_000))
        except Failed as refusal:
            if "space exceeded" in str(refusal):
                return
            raise
    raise Failed("etcd does not fill up")


class Lost(BoundSiteTest):

    def setUp(self):
        self.tokens = []
        self.set_up_new_site()
        self.run_on(HOST, BIND_DEVICES)
        self.keys = self.site.wait_answer("key list", lambda keys: len(keys) == 3)
        self.copy("n1", "secret", LAPTOP)
        self.run_on("n1", "rm secret; custos backup daily")
        self.wait_success(LAPTOP, "custos status")

    def follow(self, heading, block=0):
        """Runs one block of a procedure, and returns what it printed last."""
        blocks = blocks_of(heading, "authority/lost.md")
        self.assertLessEqual(sum(text.count("\n") for _, text in blocks if "custos join" not in text), 3)
        place, commands = blocks[block]
        for name in place.replace("the administrator's machine", LAPTOP).split(" and "):
            typed = re.sub("custos (join|restore)", rf"\g<0> {three_servers.node_key_option(name)}", commands)
            done = self.run_on(name, re.sub("SERVER-TOKEN", lambda _: self.tokens.pop(), typed))
            self.tokens += re.findall(r"custos join (\S+)$", done.stdout, re.MULTILINE)
        return done.stdout + done.stderr

    def take_last_nights_backup(self):
        self.run_on("n3", "custos backup daily")
        self.copy("n3", "/var/backups/custos", LAPTOP, "backups")

    def bring_backups(self, name):
        for path in ("backups", "secret"):
            self.copy(LAPTOP, path, name)

    def check_host(self):
        self.reboot_host()
        self.run_on(HOST, "cryptsetup open --test-passphrase --token-only data")

    def check_site(self):
        self.wait_result(LAPTOP, "custos status",
                         lambda done: done.returncode == 0 and "3 of 3 nodes" in done.stdout)
        self.wait_success(LAPTOP, f"custos host attest {HOST}")
        self.check_host()

    def check_register(self, on=LAPTOP):
        self.assertLessEqual({key["id"] for key in self.keys},
                             {key["id"] for key in self.site.custos("key list", on)})

    def check_audit_trail(self):
        self.run_on("n1", "systemctl stop custos-coordinator")
        self.site.wait_answer("coordinator list")
        self.run_on("n1", "systemctl start custos-coordinator")
        self.site.wait_answer("audit verify", lambda verdict: not verdict["gaps"])
        self.run_on(LAPTOP, f"custos --coordinator {node_url('n1')}:8443 host join-token")
        self.assertIn(f"{NETWORK}.{ADDRESSES[LAPTOP]}:",
                      self.run_on(LAPTOP, "custos --json audit tail --actor operator").stdout)
        self.assertTrue(self.report()["complete"])
        self.run_on("n2", f"printf 1 | dd of={NODE_DATA}/audit-copies/n1/1/audit.jsonl bs=1 seek=22 "
                          "conv=notrunc")  # This changes the year of the first record.
        self.assert_fails(LAPTOP, "custos audit verify", "the copy on n2")

    def test_two_of_three_servers(self):
        self.check_audit_trail()
        self.site.systemctl("stop", [HOST])
        self.site.renew("n1", "n2")
        log = self.run_on("n3", f"cat {NODE_DATA}/audit/audit.jsonl").stdout
        self.assert_fails(LAPTOP, f"custos host quarantine {HOST}-2", "custos recover")
        self.assert_fails("n3", "custos recover", "--yes")
        self.follow("Two of three servers")
        self.check_register()
        self.assertIn(log, self.run_on("n3", f"cat {NODE_DATA}/audit/audit.jsonl").stdout)
        self.check_host()
        self.follow("Two of three servers", 1)
        self.check_site()
        gaps = self.site.wait_answer("audit verify")["gaps"]
        self.assertEqual([gap["log"] for gap in gaps if "went on alone" in gap["message"]], ["n1"], gaps)
        self.assertIn("The log of n1 has a gap: n3 went on alone", str(self.report()["notes"]))

    def configure_etcd(self, etcd):
        settings = f'etcd = ["{etcd.options()[1]}"]\n'
        for option, file in (("ca", "ca.crt"), ("certificate", "custos.crt"), ("key", "custos.key")):
            settings += f'etcd-{option} = "/etc/custos/$part-etcd-{file}"\n'
            for server in SERVERS:
                shutil.copy(etcd.folder / file, self.site.machines[server].home / f"etcd-{file}")
        for server in SERVERS:
            self.run_on(server, f"""for part in node coordinator; do
for file in etcd-*; do install -m 600 -o custos-$part $file /etc/custos/$part-$file; done
cat >> /etc/custos/$part.toml <<END\n{settings}END\ndone""")
        self.site.systemctl("restart", SERVERS)

    def test_etcd(self):
        etcd = EtcdCluster(self.site.folder / "etcd", 1, address=f"{NETWORK}.1", days=365,
                           options=("--quota-backend-bytes", str(4 << 20)))
        self.addCleanup(etcd.close)
        self.configure_etcd(etcd)

        def fill_unnoticed():
            fill(etcd)
            self.wait_result(LAPTOP, "custos status --check", lambda done: all(
                f"critical {code}" in done.stdout for code in ("server-problem", "coordinator-log-fails")))

        for fail in (etcd.close, fill_unnoticed):
            self.wait_success(LAPTOP, "custos cluster use-log etcd --node n1")
            self.wait_success(LAPTOP, "custos coordinator use-log etcd")
            fail()
            self.follow("etcd")
            etcd.close()
            self.wait_success(LAPTOP, f"custos host quarantine {HOST} on; "
                                      f"custos host quarantine {HOST} off --yes")
            self.check_site()
            etcd.start_all()

    def test_a_recovery_from_etcd_names_the_server_whose_changes_it_may_lose(self):
        etcd = EtcdCluster(self.site.folder / "etcd", 1, address=f"{NETWORK}.1", days=365)
        self.addCleanup(etcd.close)
        self.configure_etcd(etcd)
        self.wait_success(LAPTOP, "custos cluster use-log etcd --node n1")
        self.site.systemctl("stop", ["n3"])
        etcd.close()
        self.assertRegex(self.follow("etcd"), "warning: n3 does not answer.* are lost")

    def test_all_servers(self):
        self.run_on(HOST, "custos-host get-key sold --format hex")
        [sold] = self.site.wait_answer("key list --search sold.ckek", bool)
        self.run_on(LAPTOP, "custos admin add gone --role administrator")
        for user in ("left", "stays"):
            self.run_on(LAPTOP, f"echo a long password | custos user add {user} --roles TrustedAdmin "
                                "--password-file -")
        self.take_last_nights_backup()
        self.run_on(LAPTOP, f"""CUSTOS_YES=1 custos key revoke {sold['id']} --reason sold
custos admin remove gone --yes; custos host-group create later --hosts {HOST}
custos host quarantine {HOST} on; custos user remove left --yes; custos user roles stays --set Auditor --yes
custos audit export > audit-records""")
        self.site.renew(*SERVERS, "m1")
        self.bring_backups("m1")
        self.copy(LAPTOP, "audit-records", "m1")
        restored = self.follow("All servers")
        for line in ("Lost: .*later", "Repeated: .*removed user left", "Lost: .*user stays.*Auditor"):
            self.assertRegex(restored, line)
        self.assertEqual(re.findall("left|stays", self.run_on("m1", "custos user list").stdout), ["stays"])
        self.check_register("m1")
        self.assertNotIn("gone", self.run_on("m1", "custos admin list").stdout)
        for name in (HOST, LAPTOP):
            self.run_on(name, "sed -i '/ n1$/d; s/ m1$/ m1 n1.example.org/' /etc/hosts")
        self.wait_result(HOST, GET_KEY, lambda done: "quarantine" in done.stderr)
        self.wait_success(LAPTOP, f"custos host quarantine {HOST} off --yes")
        self.check_host()
        self.assert_fails(HOST, "custos-host get-key sold --format hex", "revoked")
        self.run_on(HOST, "custos-host get-key new --format hex")
        self.assertFalse(self.report()["complete"])
        self.wait_success(HOST, f"{HOURLY_TIMERS}; cryptsetup luksDump --dump-json-metadata root | "
                                "grep m1.example.org")
        self.run_on(HOST, "sed -i 's/ n1.example.org//' /etc/hosts")
        self.check_host()
        self.follow("All servers", 1)
        self.check_site()

    def lose_power(self):
        for server in SERVERS:
            for unit in ("custos-node", "custos-coordinator"):
                self.site.machines[server].kill(unit)
        self.run_on("n3", f"cd {TPM_FOLDER}{POWER_OFF}{BOOT.format(kernel=2)}")
        self.site.systemctl("restart", SERVERS)
        self.check_site()
        self.follow("All servers have lost power")

    def fill_a_disk(self):
        self.run_on("n2", f"""systemctl stop custos-node; mv {NODE_DATA} moved; mkdir {NODE_DATA}
mount -t tmpfs -o size=400M disk {NODE_DATA}; cp -a moved/. {NODE_DATA}; systemctl start custos-node
! cat /dev/zero > {NODE_DATA}/filler""")

        def fails_or_fill_again(done):
            """The node may free some space after its start. If it wrote before the disk was full, RocksDB
            has also reserved room beyond the end of its log, in which writes would still succeed."""
            self.run_on("n2", f"""for log in $(find {NODE_DATA} -name '[0-9]*.log'); do
fallocate --punch-hole --offset $(($(stat -c %s "$log") + 4096)) --length 400M "$log"; done
! cat /dev/zero >> {NODE_DATA}/filler""")
            return done.returncode != 0
        self.wait_result(LAPTOP, "custos status", lambda done: fails_or_fill_again(done) and
                         done.returncode == 1 and "2 of 3 nodes" in done.stdout)
        self.wait_result(LAPTOP, f"custos cluster token --node {node_url('n2')}", fails_or_fill_again)
        self.check_host()
        self.assertIn("filler", self.follow("A server's disk is full"))
        self.run_on("n2", f"rm {NODE_DATA}/filler")
        self.check_site()

    def roll_a_server_back(self):
        self.run_on("n1", f"systemctl stop custos-node; cp -a {NODE_DATA} old; systemctl start custos-node")
        self.wait_success(LAPTOP, f"custos host-group create later --hosts {HOST}")
        self.run_on("n1", f"systemctl stop custos-node; rm -r {NODE_DATA}; mv old {NODE_DATA}\n"
                          "systemctl start custos-node")
        self.follow("A server has returned to a snapshot")
        self.assertIn("later", str(self.site.ask_node("n1", "/config/v1/host-groups")))

    def cut_a_node_off(self):
        routes = "; ".join(f"ip route %s blackhole {NETWORK}.{ADDRESSES[name]}" for name in ("n1", "n3"))
        self.run_on("n2", routes % ("add", "add"))
        self.wait_result(LAPTOP, f"custos host quarantine {HOST} on",
                         lambda done: "n2 has not confirmed" in done.stderr)
        self.follow("A quarantine does not reach a node")
        self.assert_fails(HOST, GET_KEY, "quarantine")
        self.run_on("n2", routes % ("del", "del") + "; systemctl start custos-node")
        self.wait_success(LAPTOP, f"custos host quarantine {HOST} off --yes")
        self.check_site()

    def test_what_needs_no_backup(self):
        self.lose_power()
        self.roll_a_server_back()
        self.fill_a_disk()
        self.cut_a_node_off()

    def test_a_laptop_and_then_a_server_are_stolen(self):
        token = max(self.follow("The administrator's machine is lost").split(), key=len)
        self.assert_fails(LAPTOP, "custos host list", "client certificate")
        self.run_on(LAPTOP, f"rm -r .config; custos login {token}")
        self.site.renew("n1")
        self.site.wait_answer("coordinator list")
        self.follow("A server or a backup was stolen")
        self.check_host()
        self.take_last_nights_backup()
        self.assert_fails(LAPTOP, "custos backup verify backups/*-cluster.* --passphrase-file secret",
                          "recovery secret")
        self.run_on(LAPTOP, "custos backup verify backups/*-cluster.* --passphrase-file new-secret")

    def bind_the_servers(self):
        self.site.install_services(self.site.machines["n3"], ["host"])
        token = self.run_on(LAPTOP, "custos host join-token").stdout.strip()
        self.run_on("n3", f"custos-host join {token} || [ $? = 1 ]")
        self.run_on(LAPTOP, "custos host approve n3 --as-image server --yes")
        self.assertNotIn("power cut", self.run_on("n3", BIND_DEVICES).stderr)
        for other in ("n1", "n2"):  # They have no TPM, so they only get the settings of a bound machine.
            self.copy("n3", "/etc/custos/root", other)
        self.assertIn("power cut", self.run_on("n3", "custos-host check-boot", check=False).stdout)
        self.run_on("n3", "cryptsetup open --test-passphrase root < root.recovery")
        self.follow("The servers cannot unlock their own disks")
        self.assertFalse(self.site.ask_node("n3", "/cluster/v1/machine")["has_bound_root"])

    def test_nothing_depends_on_a_server_in_the_end(self):
        self.bind_the_servers()
        self.run_on(HOST, "sed -i /example.org/d /etc/hosts")
        self.boot_host()  # The header has the addresses.
        self.take_last_nights_backup()
        self.site.systemctl("stop", SERVERS)
        home = self.site.machines[LAPTOP].home
        [backup] = home.glob("backups/*-cluster.*")
        sections = independent_reader.sections_of(backup.read_bytes(), (home / "secret").read_bytes())
        for disk in ("root", "data"):
            self.copy(HOST, disk, LAPTOP)
            self.run_on(LAPTOP, f"rm -f disk.key; ln -sf ~/{disk} /dev/sdb2")
            self.follow("Only a disk and a backup are left")
            self.assertEqual(independent_reader.open_volume(sections, (home / disk).read_bytes()),
                             (home / "disk.key").read_bytes())
        self.bring_backups(HOST)
        self.follow("Leaving Custos")
        host = self.site.machines[HOST]
        ciphertext = (host.root / "etc/custos/keys/data.ckek").read_bytes()
        self.assertEqual(independent_reader.open_ciphertext(sections, ciphertext).hex(), self.key.strip())
        self.assertEqual((host.home / "data.key").read_bytes().hex(), self.key.strip())
        self.run_on(HOST, "for disk in root data; do cryptsetup open --test-passphrase $disk < phrase; done")


if __name__ == "__main__":
    main()
