#!/usr/bin/env python3
"""A node that was rolled back, is cut off or has a full disk does not pretend that all is well. Run by ctest;
--binaries is the folder of the programs."""

from aging_site import SiteTest, main
from guide_machines import type_at_terminal
from machines import NETWORK
from release.released_site import ADDRESSES, HOST, LAPTOP, SERVERS, node_url

DATA = "/var/lib/custos-node"
GET_KEY = "custos-host get-key data --format hex"
UNAVAILABLE = 69


class StaleNode(SiteTest):

    def setUp(self):
        self.upgrade_recorded_site()
        self.wait_result(LAPTOP, "custos status", lambda done: "3 of 3 nodes" in done.stdout)
        self.leader = self.status_of("n1", lambda status: status["leader"])["leader"]
        self.follower, self.other = (name for name in SERVERS if name != self.leader)

    def status_of(self, server, condition=bool):
        return self.site.wait_answer(f"cluster status --node {node_url(server)}", condition)

    def send_host_to_follower(self):
        for name in (self.leader, self.other):
            self.run_on(HOST, f"ip route add unreachable {NETWORK}.{ADDRESSES[name]}")
        self.run_on(HOST, "systemctl restart custos-host")
        self.wait_success(HOST, GET_KEY)

    def while_stopped(self, script):
        self.run_on(self.follower, f"systemctl stop custos-node; {script}; systemctl start custos-node")

    def test_a_node_from_a_snapshot_catches_up_before_it_serves(self):
        self.send_host_to_follower()
        self.while_stopped(f"cp -a {DATA} snapshot")
        self.wait_success(LAPTOP, f"custos host quarantine {HOST} on")
        revision = self.status_of(self.leader)["revision"]
        self.status_of(self.follower, lambda status: status["revision"] >= revision)
        self.while_stopped(f"rm -r {DATA}; mv snapshot {DATA}")
        self.status_of(self.follower, lambda status: status["revision"] >= revision)
        self.assertEqual(self.run_on(HOST, GET_KEY, check=False).stdout, "")

    def test_a_node_that_is_cut_off_marks_its_refusal_and_the_host_asks_the_others(self):
        self.run_on(self.follower, "systemctl stop custos-node")
        self.wait_success(LAPTOP, "custos provider rotate disk; custos backup create")
        key = self.wait_success(HOST, "custos-host get-key later --format hex")
        for name in (self.leader, self.other):
            self.run_on(self.follower, f"ip route add blackhole {NETWORK}.{ADDRESSES[name]}")
        self.run_on(self.follower, "systemctl start custos-node", check=False)
        for name in (self.leader, self.other):
            self.run_on(HOST, f"ip route add unreachable {NETWORK}.{ADDRESSES[name]}")
        self.run_on(HOST, "systemctl restart custos-host")
        get_later = "custos-host get-key later --format hex"
        self.wait_result(HOST, get_later, lambda done: "primary key" in done.stderr)
        for name in (self.leader, self.other):
            self.run_on(HOST, f"ip route del unreachable {NETWORK}.{ADDRESSES[name]}")
        self.assertEqual(self.run_on(HOST, get_later).stdout, key)

    def test_commands_name_a_node_that_is_away(self):
        self.run_on(self.follower, "systemctl stop custos-node")
        for words in (f"host quarantine {HOST} on", "admin remove admin --yes"):
            self.assertIn(f"the node {self.follower} has not confirmed",
                          self.run_on(LAPTOP, f"custos {words}").stderr)
        self.status_of(self.leader, lambda status: any(
            one.get("heard_ms_ago", 0) > 2000 for one in status["members"]))
        done = self.run_on(LAPTOP, f"custos cluster leave --node {node_url(self.other)} --yes", check=False)
        self.assertIn(f"Start or remove {self.follower} first", done.stderr)
        self.run_on(LAPTOP, f"custos host quarantine {HOST} off --yes")

    def test_a_leave_at_a_terminal_prints_the_next_step(self):
        code, screen = type_at_terminal(self.site.machines[LAPTOP],
                                        f"custos cluster leave --node {node_url(self.follower)}", "")
        self.assertEqual(code, 0, screen)
        self.assertIn("The node has left", screen)
        self.status_of(self.follower, lambda status: "removed" in status.get("problem", ""))
        self.run_on(LAPTOP, f"custos cluster leave --node {node_url(self.follower)}")

    def test_status_reports_a_filling_disk_and_a_full_one(self):
        self.while_stopped(f"mv {DATA} moved; mkdir {DATA}; mount -t tmpfs -o size=400M disk {DATA}; "
                           f"cp -a moved/. {DATA}")
        self.send_host_to_follower()
        self.run_on(self.follower,
                    f"fallocate -l $(($(df --output=avail {DATA} | tail -1) - 20000))K {DATA}/x")
        filling = self.wait_result(LAPTOP, "custos status", lambda done: "disk-low" in done.stderr)
        self.assertRegex(filling.stdout, f"{self.follower} has only . % free")
        self.run_on(self.follower, f"! cat /dev/zero >> {DATA}/x")
        self.wait_result(HOST, GET_KEY, lambda done: done.returncode != 0)
        self.wait_result(LAPTOP, "custos status",
                         lambda done: done.returncode == 1 and "cannot write its audit log" in done.stdout)

    def test_a_node_whose_tpm_is_late_is_started_again(self):
        done = self.run_on("n3", "systemctl stop custos-node; mv /dev/tpmrm0 /dev/later\n"
                                 "runuser -u custos-node -- custos-node --config /etc/custos/node.toml",
                           check=False)
        self.assertEqual(done.returncode, UNAVAILABLE, done.stderr)
        self.assertIn("opening the TPM", done.stderr)


if __name__ == "__main__":
    main()
