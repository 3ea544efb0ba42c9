#!/usr/bin/env python3
"""The programs of 0.3.0 make a site with root disks, keys without owners, and keys of virtual machines that
another hypervisor opens. Every host opens everything after each step of the upgrade: one node, all servers,
the agents, and at last the initramfs. What stays open for that is a finding, and then closes.

--earlier is the folder with that release's programs; `./dev upgrade` builds them from its commit. Without
them the test is skipped."""

import base64
import contextlib
import json
import pathlib
import sys
import tempfile
import unittest

from administrator import confirm_primary_key, make_native_provider
from root.booting_host import KERNEL, PASSPHRASE, BootingHost, cryptsetup
from stack import Stack, test_arguments, wait_for

SKIPPED, DENIED = 77, 77
NODES, HYPERVISORS = ("n1", "n2", "n3"), ("hv-1", "hv-2")
# Each host's provider, and the options of its initramfs. Without PCR 15, that cannot prove its phase.
ROOT_DISKS = {"on-root": ("root", ()), "on-disk": ("disk", ()), "on-unowned": ("unowned", ()),
              "no-phase": ("disk", ("--pcrs", *map(str, range(15))))}


class UpgradedStack(Stack):
    @contextlib.contextmanager
    def running(self, binaries):
        """Within this, commands and newly started programs are those of that folder."""
        before, self.binaries = self.binaries, binaries
        try:
            yield
        finally:
            self.binaries = before

    def boot(self, host, kernel, *options):
        with self.running(ARGUMENTS.binaries):  # A release does not include measured-boot.
            super().boot(host, kernel, *options)


class UpgradedKeys(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-upgraded-")))
        self.stack = UpgradedStack(self.folder, ARGUMENTS.earlier)
        self.addCleanup(self.stack.close)
        self.agents = self.initramfs = ARGUMENTS.earlier
        self.roots, self.recovery_keys = {}, {}
        self.keys = []  # The ciphertext file, the key, and the hosts that open it.

    def make_earlier_site(self):
        s = self.stack
        self.roots = {name: BootingHost(s, name, *options) for name, (_, options) in ROOT_DISKS.items()}
        for name in HYPERVISORS:
            s.add_host(name, KERNEL)
        s.start_cluster(NODES)
        s.trust_and_image(HYPERVISORS[0])
        make_native_provider(s, "root", "--claim", "phase=initramfs")
        for provider in ("disk", "machines", "unowned"):
            make_native_provider(s, provider)
        document = s.node_json("n1", "/config/v1/key-providers/unowned", linearizable=True)["object"]
        del document["owners"]  # The API of 0.3.0 stores a provider like this.
        self.assertEqual(s.put_json("n1", "/config/v1/key-providers/unowned", document)[0], 200)
        for name in s.hosts:
            s.start_host(name)
        s.connect_hosts()
        s.wait_agreed()
        for name in s.hosts:
            s.wait_state(name, "attested")
        for name, host in self.roots.items():
            self.recovery_keys[name] = host.bind("--provider", ROOT_DISKS[name][0])
            self.make_key(name, "disk", f"data of {name}", [name])
        self.make_key("hv-1", "unowned", "a file on both hosts", HYPERVISORS)
        self.make_key("hv-2", "unowned", "a file on one host", ["hv-2"])
        self.make_key("hv-1", "machines", "machine:db-1", HYPERVISORS)
        self.make_key("hv-1", "unowned", "machine:db-2", HYPERVISORS)
        # This machine has never run on hv-2, which opens its key only after the upgrade.
        return self.make_key("hv-1", "machines", "machine:db-3", ["hv-1"])

    def make_key(self, host, provider, context, users):
        file = self.folder / f"{len(self.keys)}.ckek"
        key = self.stack.agent(host, "get-key", "--provider", provider, "--context", context,
                               "--ciphertext-out", file, "--format", "hex").stdout
        self.keys.append((file, key, list(users)))
        return self.keys[-1][2]

    def rewrap(self, host, file, provider):
        """Does what the service for virtual machines does every hour."""
        def encoded(path):
            return base64.urlsafe_b64encode(path.read_bytes()).rstrip(b"=").decode()
        answer = self.stack.ask_agent(host, op="rewrap-key", provider=provider, ciphertext=encoded(file),
                                      context=encoded(file.with_suffix(".ckek.context")))
        file.write_bytes(base64.urlsafe_b64decode(answer["ciphertext"] + "=="))

    def every_host_opens_everything(self, when):
        s = self.stack
        for name, host in self.roots.items():
            with s.running(self.initramfs):
                done = host.reboot()
            self.assertEqual(done.returncode, 0, f"{name}, {when}: {done.stderr}")
            with s.running(self.agents):
                host.start_system()
                done = host.refresh()
            self.assertEqual(done.returncode, 0, f"{name}, {when}: {done.stderr}")
            cryptsetup("open", "--test-passphrase", "--key-file", "-", host.disk,
                       given=self.recovery_keys[name])
        with s.running(self.agents):
            for name in HYPERVISORS:
                s.agent(name, "attest")
            for file, key, users in self.keys:
                for name in users:
                    opened = s.agent(name, "get-key", "--ciphertext", file, "--format", "hex").stdout
                    self.assertEqual(opened, key, f"{name}, {when}")

    def system_gets_root_key(self, name):
        host, file = self.roots[name], self.folder / "root.ckek"
        file.write_bytes(base64.urlsafe_b64decode(host.token()["key"]["ciphertext"] + "=="))
        done = self.stack.agent(name, "get-key", "--ciphertext", file, "--format", "hex", "--context",
                                "root:" + cryptsetup("luksUUID", host.disk).strip(), check=False)
        self.assertIn(done.returncode, (0, DENIED), done.stderr)
        return done.returncode == 0

    def wait_open_root_keys(self, *names):
        wait_for(f"only {names} get their root keys in the running system",
                 lambda: tuple(filter(self.system_gets_root_key, self.roots)) == names)

    def findings(self):
        status = json.loads(self.stack.custos("--json", "status", check=False).stdout)
        return {finding["code"] for finding in status["findings"]}

    def upgrade(self, name, start):
        self.assertEqual(self.stack.stop(name), 0)
        with self.stack.running(ARGUMENTS.binaries):
            start()

    def test_every_host_opens_everything_at_each_step(self):
        s = self.stack
        idle_machine = self.make_earlier_site()
        self.every_host_opens_everything("before the upgrade")
        self.wait_open_root_keys("on-disk", "on-unowned", "no-phase")

        self.upgrade("n1", lambda: s.start_node("n1"))
        s.wait_voters(NODES)
        self.every_host_opens_everything("with one new node")

        for name in NODES[1:]:
            self.upgrade(name, lambda name=name: s.start_node(name))
            s.wait_voters(NODES)
        self.upgrade("coordinator", s.start_coordinator)
        s.binaries = ARGUMENTS.binaries
        idle_machine.append("hv-2")
        self.every_host_opens_everything("with new servers")
        self.wait_open_root_keys("no-phase")
        wait_for("all that is still open is a finding",
                 lambda: self.findings() >= {"root-keys-open", "machine-keys-shared", "keys-shared"})

        self.agents = ARGUMENTS.binaries
        for name in s.hosts:
            self.upgrade(name, lambda name=name: s.start_host(name))
            s.wait_state(name, "attested")
        for name, host in self.roots.items():  # The play that has bound the disks runs again.
            header = host.disk.read_bytes()
            done = host.command("bind-root", host.disk, *host.places[:2], "--password-file", "-",
                                "--provider", ROOT_DISKS[name][0], given=PASSPHRASE)
            self.assertEqual((done.returncode, done.stdout), (0, ""), done.stderr)
            self.assertTrue(host.disk.read_bytes() == header, done.stderr)
        self.every_host_opens_everything("with new agents and the old initramfs")

        for provider in ("root", "disk", "machines", "unowned"):
            s.custos("provider", "rotate", provider)
            confirm_primary_key(s, provider)
        s.wait_agreed()
        for file, _, users in self.keys:
            if users == list(HYPERVISORS):
                self.rewrap("hv-1", file, "machines" if b"machines" in file.read_bytes() else "unowned")
        for host in self.roots.values():
            self.assertEqual(host.refresh().returncode, 0)
        self.every_host_opens_everything("under new primary keys")

        self.initramfs = ARGUMENTS.binaries
        self.every_host_opens_everything("with the new initramfs")
        self.wait_open_root_keys()
        wait_for("the finding about root keys has ended", lambda: "root-keys-open" not in self.findings())


if __name__ == "__main__":
    ARGUMENTS = test_arguments(earlier=pathlib.Path())
    ARGUMENTS.earlier = ARGUMENTS.earlier.resolve()
    if not (ARGUMENTS.earlier / "custos-node").exists():
        print("there are no programs of an earlier release: ./dev upgrade builds them")
        sys.exit(SKIPPED)
    unittest.main()
