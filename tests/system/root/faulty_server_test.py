#!/usr/bin/env python3
"""One faulty server neither keeps a root volume shut, nor makes the host discard its kept key. Run by ctest;
--binaries is the folder of the programs."""

import hashlib
import json
import os
import pathlib
import sys
import tempfile
import unittest

from administrator import make_native_provider
from key_servers import KeyServer, make_certificates
from released import FAKETIME_SETTINGS, preloaded
from root.boot_site import HOST, PROVIDER, SERVERS, BootSite
from root.installed_volume import PASSPHRASE, Volume, run
from stack import Failed, test_arguments, wait_for

SKIPPED = 77


class FaultyServer(unittest.TestCase):
    binaries = None

    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-faulty-")))
        volume = Volume(folder / "by-uuid", "--pbkdf", "pbkdf2", "--pbkdf-force-iterations", 1000)
        self.site = BootSite(folder / "site", self.binaries, volume)
        self.addCleanup(self.site.close)
        self.stack = self.site.stack
        self.site.keep_key()
        self.first = min(SERVERS, key=lambda name: hashlib.sha256(
            f"{HOST} {self.stack.nodes[name]['url']}".encode()).digest())
        self.assertIn("key.decrypt", [one["action"] for one in self.stack.audit_records(self.first)])

    def keeps_key(self):
        return "kept" in json.loads(run("/sbin/cryptsetup", "token", "export", "--token-id", 0,
                                        self.site.volume.file))

    def stop_waiting(self):
        settings = self.site.folder / "etc/initramfs.json"
        settings.write_text(json.dumps({**json.loads(settings.read_text()), "wait_s": 0}))

    def assert_boots(self):
        """The boot has no time to try again, and a kept key does not count."""
        self.site.reboot()
        self.stop_waiting()
        self.assertIn("attested;", self.stack.run(*self.site.command("unlock-root")).stderr)
        self.stack.run(*self.site.command("leave-initramfs"))
        self.assertTrue(self.keeps_key())

    def refresh(self):
        self.stack.start_host(HOST)
        self.stack.agent(HOST, "attest", check=False)
        done = self.stack.run(*self.site.command("refresh-root"), check=False)
        self.stack.stop(HOST)
        return done.stderr

    def set_clock(self, server, offset):
        self.stack.stop(server)
        self.stack.launch_node(server, "env", f"LD_PRELOAD={preloaded(self.site.folder / 'before.so')}",
                               f"FAKETIME={offset}", *map("=".join, FAKETIME_SETTINGS.items()))
        wait_for(f"{server} answers", lambda: self.stack.cluster_status(server))

    def test_a_server_that_misses_a_kernel_as_follower_or_leader(self):
        for leader in min(set(SERVERS) - {self.first}), self.first:
            self.stack.custos("cluster", "transfer", leader, check=False)
            wait_for(f"{leader} leads", lambda leader=leader: self.stack.leader(self.first) == leader)
            with self.site.stale(self.first):
                self.assert_boots()

    def test_a_server_that_misses_the_days(self):
        self.stack.custos("provider", "set", PROVIDER, "--days-without-node", 0)
        with self.site.cut_off(self.first):
            self.stack.custos("provider", "set", PROVIDER, "--days-without-node", 7, "--yes")
            self.assert_boots()
            for other in set(SERVERS) - {self.first}:
                self.stack.stop(other)
            self.refresh()
            self.assertTrue(self.keeps_key())
            for other in set(SERVERS) - {self.first}:
                self.stack.launch_node(other)

    def test_a_quarantine_ends_all_kept_keys_and_a_stale_server_brings_none_back(self):
        s = self.stack
        make_native_provider(s, "files")
        s.custos("provider", "set", "files", "--days-without-node", 7, "--yes")
        s.start_host(HOST)
        s.wait_state(HOST, "attested")
        get_key = ("get-key", "--provider", "files", "--create", "--ciphertext", self.site.folder / "key",
                   "--format", "hex")
        for _ in "created", "opened":
            s.agent(HOST, *get_key)
        s.wait_logged(HOST, "host.key_kept")
        s.stop(HOST)
        with self.site.cut_off(self.first):
            self.assertEqual(s.custos("host", "quarantine", HOST, check=False).returncode, 75)
            self.site.reboot()
            with self.site.paused(self.first):
                self.assertRaisesRegex(Failed, "quarantine", self.site.unlock)
            self.site.reboot()
            self.site.unlock()
            self.assertFalse(self.keeps_key())
        self.site.stop_servers()
        s.start_host(HOST)
        s.wait_state(HOST, "failed")
        self.assertEqual(s.agent(HOST, *get_key, check=False).stdout, "")

    def test_a_server_without_a_leader_asks_for_longer_evidence_as_usual(self):
        """If it marked that answer, the host would wait for a frozen leader."""
        with self.site.cut_off(self.first):
            wait_for("it has no leader", lambda: not self.stack.cluster_status(self.first)["leader"])
            before = len(self.stack.audit_records(self.first))
            self.stack.stop(self.first)
            self.stack.launch_node(self.first)  # It forgets the host's log.
            wait_for("it answers", lambda: self.stack.cluster_status(self.first))
            self.assert_boots()
            self.assertIn("key.decrypt", [one["action"] for one in
                                          self.stack.audit_records(self.first)[before:]])

    def test_a_server_with_a_wrong_clock(self):
        for offset in "-2m", "-10m", "-400d", "+40d":
            with self.subTest(offset):
                self.set_clock(self.first, offset)
                self.assert_boots()
                self.refresh()
                self.assertTrue(self.keeps_key())

    def test_a_wrong_clock_on_all_servers(self):
        for server in SERVERS:
            self.set_clock(server, "-2m")
        self.site.reboot()
        self.assertRaisesRegex(Failed, "not yet valid", self.site.unlock)
        self.assertIn("not yet valid", self.refresh())
        self.assertTrue(self.keeps_key())

    def test_servers_that_are_days_behind_leave_a_kept_key_its_days(self):
        # The servers' certificates are new, so the test goes forward in time and then sets the servers back.
        def boot(offset):
            self.site.reboot()
            return self.stack.run("env", f"LD_PRELOAD={preloaded(self.site.folder / 'before.so')}",
                                  f"FAKETIME={offset}", *map("=".join, FAKETIME_SETTINGS.items()),
                                  *self.site.command("unlock-root")).stderr
        for offset in "+10d", "+0d":
            for server in SERVERS:
                self.set_clock(server, offset)
            self.stack.wait_voters(SERVERS)
            self.assertIn("attested;", boot("+10d"))
        self.site.stop_servers()
        self.stop_waiting()
        self.assertIn("keeps it until", boot("+16d"))
        self.assertIn("for 167 more hours with power", boot("+0d"))
        self.assertRaisesRegex(Failed, "expired", boot, "+18d")

    def test_a_failing_key_server(self):
        s = self.stack
        make_certificates(s.kmip)
        server = KeyServer(self.binaries, s.kmip)
        self.addCleanup(server.process.wait)
        self.addCleanup(server.process.kill)
        s.create_provider("kms", ports=[server.port])
        s.custos("provider", "set", "kms", "--days-without-node", 7, "--yes")
        s.start_host(HOST)
        s.wait_state(HOST, "attested")
        run(*self.site.command("bind-root", self.site.volume.file, "--password-file", "-", "--provider",
                               "kms"), given=PASSPHRASE)
        s.stop(HOST)
        self.assert_boots()
        for fault in "pending", "denied", "failing":
            server.fault(fault, "on=decrypt")
            self.assertIn("could not open the key", self.refresh())
            self.assertTrue(self.keeps_key(), fault)
            server.healthy()


if __name__ == "__main__":
    FaultyServer.binaries = test_arguments().binaries
    if os.geteuid() != 0:
        print("skipped: only root can see which server has made a connection")
        sys.exit(SKIPPED)
    unittest.main()
