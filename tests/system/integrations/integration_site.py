"""A site on which the blocks of docs/hosts/integrations.md run as printed. Each host has its own files and
processes, and all of them share one private network with the node n1.example.org."""

import os
import pathlib
import random
import shutil
import sys
import tempfile
import unittest

import machines
from administrator import confirm_primary_key, make_native_provider
from manual_blocks import as_administrator, blocks_of
from stack import Stack, test_arguments, wait_for

SKIPPED = 77
ISSUER = "https://n1.example.org"
PACKAGING = machines.TREE / "packaging"


def blocks(heading):
    return [commands for _, commands in blocks_of(heading, "hosts/integrations.md")]


def rotate(stack, provider):
    """Gives a provider of make_native_provider() a new primary key, and returns the ID of the old one."""
    old = stack.node_json("n1", f"/keys/v1/admin/providers/{provider}/uses")["primary_key_id"]
    stack.custos("provider", "rotate", provider)
    confirm_primary_key(stack, provider)
    return old


def attest_all(stack, provider):
    """Starts one node with this provider, and the agents of the stack's hosts."""
    stack.start_cluster(("n1",))
    make_native_provider(stack, provider)
    stack.trust_and_image(next(iter(stack.hosts)))
    for name in stack.hosts:
        stack.start_host(name)
    stack.connect_hosts()
    for name in stack.hosts:
        stack.wait_state(name, "attested")


class NamedStack(Stack):
    def init_cluster(self, name):
        n = self.new_node(name)
        n.update(port=443, seen=443, url=ISSUER)
        self.custos("cluster", "init", "--data-dir", n["dir"], "--name", "demo", "--node-name", name,
                    "--addresses", "n1.example.org,127.0.0.1", "--cluster-address", f"127.0.0.1:{n['link']}",
                    "--admin-dir", self.admin, "--node-key", "file")
        self.start_node(name)


class Site(unittest.TestCase):
    binaries = None

    @classmethod
    def set_up_site(cls, provider, hosts):
        """`hosts` has the paths of the other programs to install, by the name of each host."""
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-site-")))
        (cls.folder / "machines").mkdir()
        network = machines.Network(cls.folder / "machines", None, {})
        network.up()
        network.hosts.write_text(f"127.0.0.1 localhost n1.example.org {' '.join(hosts)}\n")
        cls.addClassCleanup(network.close)
        cls.stack = NamedStack(cls.folder, cls.binaries)
        cls.addClassCleanup(cls.stack.close)
        cls.on = network.machines
        for name, programs in hosts.items():
            cls.on[name] = machine = machines.Machine(network, name)
            cls.install(machine, programs)
            cls.stack.add_host(name, "6.1.0-1")
            uid = machine.run("id -u custos-host").stdout.strip()
            cls.stack.hosts[name].update(socket=machine.root / "run/custos-host/agent.sock",
                                         options=("--allowed-uids", uid))
        attest_all(cls.stack, provider)
        for machine in cls.on.values():
            shutil.copy(cls.stack.admin / "ca.crt", machine.home)

    @classmethod
    def install(cls, machine, programs):
        machine.run("mkdir -p /etc/custos /run/custos-host /usr/lib/systemd/system /usr/lib/sysusers.d")
        for name in ("host", "kubernetes", "transit"):
            shutil.copy(cls.binaries / f"custos-{name}", machine.root / "usr/bin")
            shutil.copy(PACKAGING / f"systemd/custos-{name}.service", machine.root / "usr/lib/systemd/system")
            shutil.copy(PACKAGING / f"config/custos-{name}.toml", machine.root / f"etc/custos/{name}.toml")
        for program in programs:
            shutil.copy(program, machine.root / "usr/local/bin")
        shutil.copy(PACKAGING / "systemd/custos-host.sysusers",
                    machine.root / "usr/lib/sysusers.d/custos-host.conf")
        machine.run("systemd-sysusers")

    def administer(self, commands):
        return as_administrator(self.stack, commands)

    def boot_another_kernel(self, host):
        self.stack.stop(host)
        self.stack.boot(host, "6.6.6-1")
        self.stack.start_host(host)
        self.stack.wait_state(host, "failed")

    def live_through(self, provider, restart_service, restart_program, reencrypt, write_and_read):
        """Runs a history of the manual's procedures. CUSTOS_SEED chooses another one."""
        s = self.stack

        def keys():
            return [one for one in s.custos_json("key", "list", "--kind", provider) if not one.get("revoked")]

        def replace_keys():
            old = {one["id"] for one in keys()}
            restart_service()
            reencrypt()
            for key in old:
                s.custos("key", "revoke", key, "--yes")

        def retire_primary_key():
            old = rotate(s, provider)
            wait_for("the service has a new key", lambda: write_and_read() or any(
                one["current"] for one in keys()))
            reencrypt()
            s.custos("provider", "retire", provider, "--key", old, "--force", "--yes")

        seed = int(os.environ.get("CUSTOS_SEED", "1"))
        steps = [restart_service, restart_program, replace_keys, replace_keys, retire_primary_key]
        random.Random(seed).shuffle(steps)
        for step in *steps, restart_service, restart_program:  # The last two empty all caches.
            print(f"seed {seed}: {step.__name__}", flush=True)
            step()
            write_and_read()

    def assert_fails(self, machine, commands, text):
        done = machine.run(commands, check=False)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(text, done.stderr)


def main(download):
    """Runs the tests in a private network. `download` is called first, while there is still a real one."""
    if not machines.inside():
        if reason := machines.why_not():
            print(f"skipped: {reason}")
            sys.exit(SKIPPED)
        download()
        machines.enter()
    Site.binaries = test_arguments().binaries
    unittest.main(failfast=True)
