#!/usr/bin/env python3
"""A cluster of an earlier release is upgraded node by node while hosts ask for keys and an administrator
changes things: nothing is lost, no request to the agent fails, and no call waits longer than a change of the
leader takes. The cluster's version rises only after the last node. The earlier coordinator and agent keep
working until they are upgraded, too. The register of keys and the audit logs stay complete.

--earlier is the folder with that release's programs; `./dev upgrade` builds them from its commit. Without
them the test is skipped."""

import copy
import itertools
import pathlib
import shutil
import sys
import tempfile
import threading
import time
import unittest

from administrator import make_native_provider
from foreign_host import ForeignHost, b64
from interface import help_of
from stack import Failed, Stack, test_arguments, wait_for

BINARIES = None
EARLIER = None
SKIPPED = 77
NODES = ("n1", "n2", "n3")
# A leader is missed after half a second to a second, and an election is one or two round trips.
LEADER_CHANGE_SECONDS = 5
AGENT = "web-1"
CONTEXT = b64(b"volume")
# A cluster of version 1 cannot read this.
NEWS = {"allow_unextended_banks": True}
# Releases with this cluster version or a later one have a register of keys.
REGISTER_VERSION = 8
SETTINGS = "/config/v1/settings/settings"


class Worker:
    """Does one thing after another until it is stopped, at the next node where one does not answer."""

    def __init__(self, work):
        self.work = work  # (number, node) to whether it was done
        self.done = 0
        self.longest = 0.0  # seconds from the first try of a thing to its success
        self.failure = None
        self.ends = threading.Event()
        self.thread = threading.Thread(target=self._run)
        self.thread.start()

    def _run(self):
        nodes = itertools.cycle(NODES)
        try:
            while not self.ends.is_set():
                began = time.monotonic()
                while not self.work(self.done, next(nodes)):
                    if time.monotonic() - began > 10 * LEADER_CHANGE_SECONDS:
                        raise TimeoutError(f"number {self.done} was never done")
                self.longest = max(self.longest, time.monotonic() - began)
                self.done += 1
        except Exception as e:  # pylint: disable=broad-except  # told by stop(), in the test's thread
            self.failure = e

    def goes_on(self):
        before = self.done
        wait_for("it goes on", lambda: self.failure or self.done > before + 2)

    def stop(self):
        self.ends.set()
        self.thread.join()
        if self.failure:
            raise self.failure


class MixedStack(Stack):
    """Runs the earlier programs until `upgrade` replaces one."""

    def start(self, name, *command, env=None):
        if "--os-log" in command and "--os-log" not in help_of(self.binaries, "custos-host"):
            at = command.index("--os-log")  # The first release does not have this option.
            command = command[:at] + command[at + 2:]
        super().start(name, *command, env=env)

    def upgrade(self, name):
        """Restarts a node, the coordinator or a host with the new program."""
        if code := self.stop(name):
            raise Failed(f"{name} stopped with exit code {code}")
        # A copy shares the processes, and leaves other threads their programs.
        new = copy.copy(self)
        new.binaries = BINARIES
        if name in self.nodes:
            new.start_node(name)
        elif name in self.hosts:
            new.start_host(name)
        else:
            new.start_coordinator()


class RollingUpgrade(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-upgrade-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.stack = MixedStack(self.folder, BINARIES)
        self.addCleanup(self.stack.close)
        self.made = {}  # The agent's keys, by the file of their ciphertext.
        self.earlier_version = None

    def start_earlier(self):
        """Starts the earlier nodes, coordinator and agent with a provider. A foreign host gets a token."""
        s = self.stack
        for name in ("foreign", AGENT):
            s.add_host(name, "kernel 6.1.0-28")
        s.binaries = EARLIER
        s.init_cluster("n1")
        for name in NODES[1:]:
            s.join(name, "n1")
        s.wait_voters(NODES)
        s.start_coordinator()
        s.custos("inventory", "add-cluster", "demo", "--type", "trust-authority")
        s.custos("inventory", "add-member", "demo", "n1", "--url", s.nodes["n1"]["url"],
                 "--certificate", s.admin / "ca.crt")
        s.trust_and_image("foreign")
        make_native_provider(s, "lab")
        machine = s.hosts["foreign"]
        self.host = ForeignHost(self.folder / "host", machine["tcti"], "foreign", machine["log"],
                                s.admin / "ca.crt")
        self.host.make_keys()
        s.wait_agreed()
        self.host.enrol(s.nodes["n1"]["url"])
        self.token = self.host.attest(s.nodes["n1"]["url"], s.nodes["n2"]["url"])
        s.start_host(AGENT)
        s.connect_hosts([AGENT])
        s.wait_state(AGENT, "attested")
        s.wait_agreed()

    def ask_key(self, node, what, **body):
        return self.host.ask_key(self.stack.nodes[node]["url"], f"/keys/v1/providers/lab/{what}",
                                 {"context": CONTEXT, **body}, self.token)

    def change(self, number, node):
        try:
            status, _ = self.stack.put_json(node, f"/config/v1/principals/p{number}", {"role": "auditor"})
        except OSError:
            return False
        return status in (200, 201)

    def versions(self, node):
        """Returns the cluster's version and the newest that the node can read. The first release has 1."""
        status = self.stack.node_json(node, "/cluster/v1/status")
        own = next(member for member in status["members"] if member["node"] == node)
        return status.get("common_version", 1), own.get("common_version_newest", 1)

    def wait_for_newest_version(self):
        wait_for("all nodes have their newest version", lambda: all(
            common == newest for common, newest in map(self.versions, NODES)))
        return self.versions("n1")[0]

    def agent_opens(self, file):
        opened = self.stack.agent(AGENT, "get-key", "--ciphertext", file, "--format", "hex")
        self.assertEqual(opened.stdout, self.made[file], file)

    def agent_makes_and_opens(self, provider):
        """Makes a key, and opens it and the very first one. No request is tried twice."""
        file = self.folder / f"{len(self.made)}.ckek"
        self.made[file] = self.stack.agent(AGENT, "get-key", "--provider", provider, "--ciphertext-out", file,
                                           "--format", "hex").stdout
        self.assertRegex(self.made[file], "^[0-9a-f]{64}$")
        self.agent_opens(file)
        self.agent_opens(next(iter(self.made)))
        return True

    def check_mixed_cluster(self, upgraded, earlier_version):
        s = self.stack
        self.assertEqual(self.versions(upgraded)[0], earlier_version)
        self.earlier_version = earlier_version
        if earlier_version == 1:
            status, answer = s.put_json(upgraded, SETTINGS, NEWS)
            self.assertGreaterEqual(status, 400, "another node would refuse it")
            self.assertEqual(answer["field"], "/allow_unextended_banks")

    def test_node_by_node_under_load(self):
        self.start_earlier()
        self.agent_makes_and_opens("lab")
        self.nodes_are_upgraded_without_a_failed_key_request()
        if self.earlier_version >= REGISTER_VERSION:
            self.every_node_has_registered_every_key()
        self.earlier_agent_works_with_new_providers()
        self.upgraded_agent_opens_the_earlier_keys()
        self.audit_logs_match_their_copies()

    def every_node_has_registered_every_key(self):
        """This must run before the agent opens its keys again, which would restore missing entries."""
        def count(node):
            return self.stack.node_json(node, f"/keys/v1/admin/register?host={AGENT}")["total"]
        # A request that the agent repeated at another node may have left an additional entry.
        wait_for(f"every node has registered the agent's {len(self.made)} keys",
                 lambda: min(map(count, NODES)) >= len(self.made))

    def audit_logs_match_their_copies(self):
        wait_for("the coordinator knows all nodes",
                 lambda: set(self.stack.custos_json("cluster", "status")) == set(NODES))
        verified = self.stack.custos_json("audit", "verify", "--site")
        self.assertEqual(verified["gaps"], [])
        self.assertEqual([(one["log"], one["first"]) for one in verified["logs"]],
                         [(name, 1) for name in ("coordinator", *NODES)])

    def earlier_agent_works_with_new_providers(self):
        s = self.stack
        if self.earlier_version >= 3:  # The first release cannot read the backups of later ones.
            make_native_provider(s, "by-earlier-command")
        s.binaries = BINARIES
        make_native_provider(s, "by-earlier-coordinator")
        s.upgrade("coordinator")
        make_native_provider(s, "by-new-coordinator")
        s.binaries = EARLIER
        s.wait_agreed()
        for provider in ("lab", "by-earlier-coordinator", "by-new-coordinator"):
            self.agent_makes_and_opens(provider)

    def upgraded_agent_opens_the_earlier_keys(self):
        self.stack.upgrade(AGENT)
        self.stack.binaries = BINARIES
        self.stack.wait_state(AGENT, "attested")
        for file in self.made:
            self.agent_opens(file)

    def nodes_are_upgraded_without_a_failed_key_request(self):
        earlier_version = self.wait_for_newest_version()
        first = self.ask_key("n1", "generate")
        self.assertEqual(first.status, 200, first.body)
        ciphertext, key = first.json()["ciphertext"], self.host.open_jwe(first.json()["jwe"])

        def opens(_, node):
            answer = self.ask_key(node, "decrypt", ciphertext=ciphertext)
            return answer.status == 200 and self.host.open_jwe(answer.json()["jwe"]) == key

        workers = [Worker(opens), Worker(self.change), Worker(lambda *_: self.agent_makes_and_opens("lab"))]
        try:
            for name in NODES:
                self.stack.upgrade(name)
                # The earlier agent attests again, and the earlier coordinator changes something.
                self.stack.agent(AGENT, "attest")
                for worker in workers:
                    worker.goes_on()
                self.stack.custos("host-group", "create", f"after-{name}", "--hosts", "web-*")
                if name != NODES[-1]:
                    self.check_mixed_cluster(name, earlier_version)
            self.assertGreaterEqual(self.wait_for_newest_version(), earlier_version)
            for worker in workers:
                worker.goes_on()
        finally:
            for worker in workers:
                worker.ends.set()
        for worker in workers:
            worker.stop()
        keys, changes, agent = workers
        self.assertLess(max(keys.longest, changes.longest), LEADER_CHANGE_SECONDS)
        print(f"{keys.done} keys, the longest after {keys.longest:.1f} s; "
              f"{changes.done} changes, the longest after {changes.longest:.1f} s; "
              f"{3 * agent.done} requests to the agent, none failed")
        self.stack.wait_agreed()
        for node in NODES:
            held = {o["name"] for o in self.stack.node_json(node, "/config/v1/principals")["objects"]}
            self.assertEqual({f"p{n}" for n in range(changes.done)} - held, set())
            self.assertTrue(opens(0, node))
        self.assertIn(self.stack.put_json("n1", SETTINGS, NEWS)[0], (200, 201))
        self.stack.wait_agreed()


if __name__ == "__main__":
    arguments = test_arguments(earlier=pathlib.Path())
    BINARIES = arguments.binaries
    EARLIER = arguments.earlier.resolve()
    if not (EARLIER / "custos-node").exists():
        print("there are no programs of an earlier release: ./dev upgrade builds them")
        sys.exit(SKIPPED)
    unittest.main()
