#!/usr/bin/env python3
"""Random histories of boots and approvals, on three nodes with two images. Every difference between two
accepted boots of a host must have appeared in a question, and `host show` and the report must describe the
boot that ran. The oracle knows only what this test has put into each boot.

--seed chooses the history, and --steps its length."""

import dataclasses
import hashlib
import random
import re
import struct
import unittest
import uuid

from servers import EV_VARIABLE, FleetTest, first_in, value_of

from administrator import make_native_provider
from root.boot_folder import EV_APPLICATION
from stack import test_arguments

SHA256_LIST = uuid.UUID("c1c41626-504c-4092-aca9-41f936934328").bytes_le
CHOICES = {"kernel": ("6.1.0-1", "6.1.0-2", "5.10.0-9"), "arguments": ("", "apparmor=0", "quiet selinux=0"),
           "initrd": (0, 1), "loader": (0, 1), "firmware": (1, 2), "setting": (0, 1), "db": (0, 1),
           "dbx": (0, 1, 2)}
# For each part: the kind of its fact, and the words that a question must have if it differs.
PARTS = {"kernel": ("kernel", "kernel"), "arguments": ("command-line", "command line"),
         "initrd": ("initrd", "initrd"), "loader": ("boot-loader", "boot loader(?!')"),
         "firmware": ("firmware", "firmware(?! settings)"),
         "setting": ("firmware-settings", "firmware settings"), "db": ("signers", r"\bdb\b"),
         "dbx": ("revocations", r"\bdbx\b")}


@dataclasses.dataclass(frozen=True)
class Setup:
    """What a server boots."""
    kernel: str = "6.1.0-1"
    arguments: str = ""
    initrd: int = 0
    loader: int = 0
    firmware: int = 1
    setting: int = 0
    db: int = 0
    dbx: int = 0

    def parts(self, host):
        """Returns the value of each part. Each host builds its own initrd for each kernel."""
        return {**dataclasses.asdict(self), "initrd": (host, self.kernel, self.initrd)}


IMAGES = {"web": ("dell-1", Setup()), "lab": ("dell-2", Setup("5.10.0-9", "apparmor=0"))}


def add_hashes(boot, database, count):
    name = database.encode("utf-16-le")
    event = next(e for e in boot.events if (e.pcr, e.kind) == (7, EV_VARIABLE)
                 and e.data[32:len(e.data) - len(value_of(e))] == name)
    entries = b"".join(bytes(16) + hashlib.sha256(bytes([n])).digest() for n in range(count))
    value = value_of(event) + SHA256_LIST + struct.pack("<III", 28 + len(entries), 0, 48) + entries
    event.data = event.data[:24] + struct.pack("<Q", len(value)) + name + value
    event.measure(event.data)


def install(server, setup):
    def change(boot):
        if setup.loader:
            [e for e in boot.events if (e.pcr, e.kind) == (4, EV_APPLICATION)][1].measure(b"another GRUB")
        if setup.setting:
            first_in(boot, 1).measure(b"another setting")
        for database, count in ("db", setup.db), ("dbx", setup.dbx):
            if count:
                add_hashes(boot, database, count)

    server.install(setup.kernel, setup.arguments)
    server.files.install(setup.kernel, repr(setup.parts(server.name)["initrd"]).encode(),
                         text=setup.kernel.encode())
    server.firmware, server.changes = setup.firmware, [change]


class Host:
    """What the oracle knows of one host."""

    def __init__(self, server, image, setup):
        self.server, self.name, self.image = server, server.name, image
        self.running = self.accepted = setup
        self.history, self.approved = [setup], set()


class Histories(FleetTest):
    NODES = ("n1", "n2", "n3")
    seed, steps = 0, 0

    def setUp(self):
        super().setUp()
        self.random, self.hosts, self.questions = random.Random(self.seed), [], 0
        self.digests, self.values = {}, {}
        for serial, (image, (name, setup)) in enumerate(IMAGES.items(), 1):
            server = self.add("dell", serial, prepare=lambda one, setup=setup: install(one, setup))
            self.approve(name, "--as-image", image)
            self.hosts.append(Host(server, image, setup))
        make_native_provider(self.stack, "lab-keys", "--images", "lab", "--owner", "shared")
        self.lab_key = self.create_key("dell-2", provider="lab-keys")

    def next_setup(self, host):
        choice = self.random.random()
        if choice < 0.2:
            return self.random.choice(host.history)
        if choice < 0.4:
            other = IMAGES["lab" if host.image == "web" else "web"][1]
            return dataclasses.replace(other, initrd=self.random.choice(CHOICES["initrd"]))
        changed = self.random.sample(sorted(CHOICES), self.random.choice((1, 1, 2, 3)))
        return dataclasses.replace(host.running, **{
            part: self.random.choice([one for one in CHOICES[part] if one != getattr(host.running, part)])
            for part in changed})

    def verdict_of(self, host):
        return self.stack.custos_json("host", "verdict", host.name)

    def reboot_host(self, host, avoids_its_node):
        """Returns whether the host is attested. If it avoids its node, another one judges the boot."""
        install(host.server, host.running)
        if not avoids_its_node:
            return self.comes_back(host.server)
        node = self.verdict_of(host)["node"]
        self.stack.stop(node)
        is_attested = self.comes_back(host.server)
        self.stack.start_node(node)
        self.stack.wait_agreed()
        return is_attested

    def check_question(self, host, question):
        changed = re.search(r"changed: +(.*)", question)[1]
        before, after = host.accepted.parts(host.name), host.running.parts(host.name)
        for part, (_, words) in PARTS.items():
            if before[part] != after[part]:
                self.assertRegex(changed, words, f"the question hides the {part}")
        if before["kernel"] != after["kernel"]:
            self.assertIn(f"{before['kernel']} -> {after['kernel']}", changed)
        old, new = set(before["arguments"].split()), set(after["arguments"].split())
        for word in [f"+{one}" for one in new - old] + [f"-{one}" for one in old - new]:
            self.assertIn(word, changed)
        self.assertEqual("against:" in question, before == after)

    def approve_running(self, host):
        question = self.question(host.name)
        print(question, end="")
        self.check_question(host, question)
        printed = (self.approve_unusual if "UNUSUAL" in question else self.approve)(host.name).stdout
        self.assertIn(re.search(r"changed: +(.*)", question)[1], printed)
        self.assertIn("is attested", printed)
        image = self.verdict_of(host)["verdict"]["image"]
        self.assertEqual(f"UNUSUAL: it moves from the image {host.image} to {image}" in question,
                         image != host.image)
        self.assertEqual("gains:     the keys of lab-keys" in question,
                         host.image != "lab" and self.opens(host.name, self.lab_key))
        host.approved |= host.running.parts(host.name).items()
        host.accepted, host.image = host.running, image
        self.questions += 1

    def check_needed_no_approval(self, host):
        image = self.verdict_of(host)["verdict"]["image"]
        golden, setup = IMAGES[image]
        self.assertEqual(host.running.parts(host.name).items() - setup.parts(golden).items() - host.approved,
                         set(), "nobody was asked about these parts")
        host.accepted, host.image = host.running, image

    def check_descriptions(self, host):
        """Equal parts must have equal digests, different parts different ones, and labels must be right."""
        shown = {fact["kind"]: fact for fact in
                 self.stack.custos_json("host", "show", host.name)["boot"]["facts"]}
        [row] = [one for one in self.report_rows("boots") if one["host"] == host.name]
        for part, value in host.running.parts(host.name).items():
            kind = PARTS[part][0]
            if part == "arguments":  # The line also has the kernel's path and the host's root.
                value = (value, host.running.kernel, host.name)
            if part == "setting":  # This fact also has the host's boot options and SMBIOS table.
                value = (value, host.running.firmware, host.name)
            known = self.digests.setdefault(part, {})
            self.assertEqual(known.setdefault(value, shown[kind]["digest"]), shown[kind]["digest"], part)
            plain = value[0] if part in ("arguments", "setting") else value
            self.assertEqual(self.values.setdefault((part, shown[kind]["digest"]), plain), plain, part)
            self.assertIn(shown[kind]["digest"][:8], row[kind.replace("-", "_")])
        for kernel, line in ((shown["kernel"]["label"], shown["command-line"]["label"]),
                             (row["kernel"], row["command_line"])):
            self.assertIn(host.running.kernel, kernel)
            for arguments in filter(None, CHOICES["arguments"]):
                self.assertEqual(arguments in line, arguments == host.running.arguments, line)

    def report_rows(self, table):
        return self.stack.custos_json("report")[table]

    def take_step(self, number):
        host = self.random.choice(self.hosts)
        if host.approved and self.random.random() < 0.1:
            print(f"{number}: the approvals of {host.name} are withdrawn")
            self.custos("host", "approve", host.name, "--withdraw", "--yes")
            self.stack.wait_agreed()
            host.approved = set()
            is_attested = self.attests(host.server)
        else:
            host.running = self.next_setup(host)
            host.history.append(host.running)
            print(f"{number}: {host.name} boots {host.running}")
            is_attested = self.reboot_host(host, self.random.random() < 0.2)
        is_left_waiting = self.random.random() < 0.15
        if is_attested:
            self.check_needed_no_approval(host)
        elif not is_left_waiting:
            self.approve_running(host)
        self.check_descriptions(host)

    def test_every_difference_was_in_a_question_and_the_report_shows_what_ran(self):
        print(f"--seed {self.seed} --steps {self.steps}")
        for number in range(self.steps):
            self.take_step(number)
        self.assertGreaterEqual(self.questions, self.steps // 5, "this history shows too little")


if __name__ == "__main__":
    ARGUMENTS = test_arguments(seed=1, steps=16)
    Histories.binaries, Histories.seed, Histories.steps = ARGUMENTS.binaries, ARGUMENTS.seed, ARGUMENTS.steps
    unittest.main()
