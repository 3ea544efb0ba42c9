#!/usr/bin/env python3
"""Interrupts `vm encrypt` and the hourly rewrap at each write, program, request for a key and call to
libvirt. Nothing may be lost at that point, and repeating the operation must finish it. Needs root."""

import contextlib
import errno
import functools
import io
import itertools
import os
import pathlib
import re
import shutil
import sys
import unittest
from unittest import mock

import libvirt

from libvirt_in_memory import REAL_RUN, Agent, Case, disk_xml, tpm_state
from stack import test_arguments

# pylint: disable=wrong-import-order
import agent
import definition
import service

UUID = "c0570500-0000-4000-8000-0000000000db"
TPM = "<tpm><backend type='emulator' version='2.0'/></tpm>"
WRITES = ("os.chmod", "os.chown", "os.link", "os.mkdir", "os.remove", "os.rename", "os.rmdir")
CHANGING_CALLS = ("defineXML", "setMetadata", "snapshotCreateXML")
READING_CALLS = ("XMLDesc", "getXMLDesc", "hasManagedSaveImage", "isActive", "isCurrent", "isPersistent",
                 "listAllCheckpoints", "listAllDomains", "listAllSnapshots", "listAllStoragePools",
                 "lookupByName", "snapshotNum")


class PowerLoss(BaseException):
    pass


class Interrupter:
    """Counts the steps of an operation, and fails the one with the number `at`. After a power loss all later
    steps fail, too; otherwise later ones of the same kind: the disk stays full, a peer stays away."""

    current = None

    def __init__(self, folder, at=None, power_loss=False):
        self.folder, self.at, self.power_loss = folder, at, power_loss
        self.steps = []  # (kind, name)
        self.synced = self.contents()
        self.on_define = lambda _machine: None

    def contents(self):
        """Returns the data of each file and the names in each folder, by inode."""
        return {path.stat().st_ino: set(os.listdir(path)) if path.is_dir() else path.read_bytes()
                for path in self.folder.rglob("*")}

    def is_synced(self, path):
        return (self.synced.get(path.stat().st_ino) == path.read_bytes() and
                path.name in self.synced.get(path.parent.stat().st_ino, ()))

    def lose_unsynced_data(self):
        for path in self.folder.rglob("*"):
            if path.is_file() and self.synced.get(path.stat().st_ino) != path.read_bytes():
                path.write_bytes(b"")

    def step(self, kind, name):
        self.steps.append((kind, name))
        if self.at is None or len(self.steps) <= self.at:
            return
        if self.power_loss:
            raise PowerLoss()
        if kind == self.steps[self.at][0]:
            raise {"write": OSError(errno.ENOSPC, "No space left on device"),
                   "program": agent.Refused("the program has failed"),
                   "node": agent.Refused("no node answers", 69),
                   "libvirt": libvirt.libvirtError("the connection is closed")}[kind]

    def audit(self, event, arguments):
        if event in WRITES or (event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR)):
            path = str(arguments[0])
            if event in ("os.remove", "os.rmdir") and arguments[1] not in (None, -1):
                path = os.readlink(f"/proc/self/fd/{arguments[1]}")
            if path.startswith(str(self.folder)):
                self.step("write", event)
        elif event == "subprocess.Popen":
            self.step("program", " ".join(arguments[1][:2]))

    def wrap(self, kind, name, function):
        def wrapped(*arguments, **options):
            self.step(kind, name)
            if name == "defineXML":
                self.on_define(definition.Machine(arguments[1]))
            result = function(*arguments, **options)
            if name in CHANGING_CALLS:
                self.step(kind, f"the reply to {name}")
            elif name == "sync":
                self.synced = self.contents()
            elif name == "fsync" and (inode := os.fstat(arguments[0]).st_ino) in self.contents():
                self.synced[inode] = self.contents()[inode]
            return result
        return wrapped

    @contextlib.contextmanager
    def installed(self):
        owners = [("write", os, ("fsync", "sync")), ("node", Agent, ("generate", "open", "rewrap"))]
        owners += [("libvirt", owner, CHANGING_CALLS + READING_CALLS)
                   for owner in (libvirt.virConnect, libvirt.virDomain, libvirt.virDomainSnapshot)]
        with contextlib.ExitStack() as stack:
            for kind, owner, names in owners:
                for name in filter(functools.partial(hasattr, owner), names):
                    # The test keeps track of what was synced, so the real disk need not.
                    function = (lambda *_: None) if owner is os else getattr(owner, name)
                    stack.enter_context(mock.patch.object(owner, name, self.wrap(kind, name, function)))
            stack.enter_context(mock.patch.object(Interrupter, "current", self))
            if self.at is not None:
                stack.enter_context(contextlib.suppress(PowerLoss, agent.Refused, libvirt.libvirtError,
                                                        OSError))
            yield self


sys.addaudithook(lambda event, arguments: Interrupter.current and Interrupter.current.audit(event, arguments))


class Encrypt(Case):
    def setUp(self):
        super().setUp()
        self.disk, self.state = self.folder / "images/db-1.qcow2", self.folder / "swtpm" / UUID / "tpm2"
        self.state.mkdir(parents=True)
        self.in_the_tpm = self.read_tpm(self.state)
        self.originals = {path: path.read_bytes() for path in
                          (self.image("images/db-1.qcow2"), self.state / "tpm2-00.permall")}

    def read_tpm(self, folder, key=""):
        """Returns the TPM's permanent state in clear; swtpm makes one if the folder has none."""
        control, saved = self.folder / "control", self.folder / "saved"
        with agent.key_file() as value:
            os.write(value.descriptor, key.encode())
            with tpm_state.software_tpm(folder, control, value if key else None):
                for command in (["-i"], ["--save", "permanent", saved]):
                    REAL_RUN(["swtpm_ioctl", "--unix", control, *command], check=True)
        state = saved.read_bytes()
        control.unlink()
        saved.unlink()
        return state

    def reset(self):
        for path, content in self.originals.items():
            shutil.rmtree(path.parent if path == self.disk else self.state.parent)
            path.parent.mkdir(parents=True)
            path.write_bytes(content)
        self.define("db-1", disk_xml(self.disk) + TPM, f"<uuid>{UUID}</uuid>")

    def files(self):
        return sorted(str(path.relative_to(self.folder)) for top in ("images", "swtpm")
                      for path in (self.folder / top).rglob("*") if path.is_file() and path.name != ".lock")

    def assert_nothing_is_lost(self):
        self.assertEqual(self.disk.read_bytes(), self.originals[self.disk])
        self.assertTrue((self.state / "tpm2-00.permall").exists(), "libvirt would make a new TPM")
        plain = self.originals[self.state / "tpm2-00.permall"]
        if self.machine().keys():
            self.assert_disk_is_encrypted()
            self.assertIn(plain, [path.read_bytes() for path in self.state.parent.glob("*/tpm2-00.permall")])
        else:
            self.assertEqual((self.state / "tpm2-00.permall").read_bytes(), plain)

    def assert_repeating_finishes(self):
        outcome = self.encrypt(Agent("second"))
        self.assertEqual(outcome.to_shred, [self.disk, self.state.parent / "tpm2.plain/tpm2-00.permall"])
        self.assertEqual(self.files(), ["images/db-1.encrypted.qcow2", "images/db-1.qcow2",
                                        f"swtpm/{UUID}/tpm2.plain/tpm2-00.permall",
                                        f"swtpm/{UUID}/tpm2/tpm2-00.permall"])
        self.assert_disk_is_encrypted()
        key = self.key_for(self.machine().root.find("devices/tpm/backend/encryption").get("secret"))
        self.assertEqual(self.read_tpm(self.state, key), self.in_the_tpm)

    def steps(self):
        self.reset()
        with Interrupter(self.folder).installed() as interrupter:
            self.encrypt()
        return interrupter.steps

    def interrupt_each(self, steps, power_loss):
        """Interruptions that leave the same files and definition are repeated only once."""
        seen = set()
        for at, name in steps:
            with self.subTest(at=at, step=name):
                self.reset()
                with Interrupter(self.folder, at, power_loss).installed() as interrupter:
                    self.encrypt()
                self.assertGreater(len(interrupter.steps), at)
                if power_loss:
                    interrupter.lose_unsynced_data()
                self.assert_nothing_is_lost()
                left = (bool(self.machine().keys()),
                        *sorted((re.sub(r"[-0-9a-f]{36}", "", file), (self.folder / file).stat().st_size)
                                for file in self.files()))
                if left not in seen:
                    self.assert_repeating_finishes()
                    seen.add(left)

    def test_the_copies_are_synced_before_the_definition_names_them(self):
        def check(machine):
            staged = self.state.parent.glob("tpm2.*/tpm2-00.permall")
            for path in (pathlib.Path(machine.root.find("devices/disk/source").get("file")), *staged):
                checked.append(interrupter.is_synced(path))
        self.reset()
        checked = []
        with Interrupter(self.folder).installed() as interrupter:
            interrupter.on_define = check
            self.encrypt()
        self.assertEqual(checked, [True, True])

    def test_a_power_loss_at_each_step(self):
        """A power loss before a step that only reads leaves the same as one before the next step."""
        self.interrupt_each([(at, name) for at, (kind, name) in enumerate(self.steps())
                             if kind != "node" and name not in READING_CALLS], power_loss=True)

    def test_a_full_disk_or_a_lost_peer_at_each_step(self):
        self.interrupt_each([(at, name) for at, (_, name) in enumerate(self.steps())], power_loss=False)

    def test_a_copy_that_was_written_to_is_not_removed(self):
        at = self.steps().index(("libvirt", "the reply to defineXML"))
        self.reset()
        with Interrupter(self.folder, at, power_loss=True).installed():
            self.encrypt()
        copy = self.disk.with_name("db-1.encrypted.qcow2")
        copy.write_bytes(b"what the machine wrote")
        self.define("db-1", disk_xml(self.disk) + TPM, f"<uuid>{UUID}</uuid>")
        self.encrypt()
        self.assertEqual(copy.read_bytes(), b"what the machine wrote")
        self.assert_disk_is_encrypted()

    def test_it_finishes_what_an_earlier_release_left(self):
        """Those staged the state in tpm2.encrypted, and then renamed tpm2 and that folder."""
        plain = self.state.with_name("tpm2.plain")
        for first_rename_done in (False, True):
            self.reset()
            self.encrypt()
            self.state.rename(self.state.with_name("tpm2.encrypted"))
            if not first_rename_done:
                plain.rename(self.state)
            self.assert_repeating_finishes()

    def test_a_file_system_without_hard_links(self):
        self.reset()
        with mock.patch.object(os, "link", side_effect=OSError(errno.EPERM, "Operation not permitted")):
            self.assert_repeating_finishes()
        self.assert_nothing_is_lost()


class Rewrap(Case):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.object(service, "RUN", self.folder))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        self.domain = self.define("db-1", disk_xml(self.image("db-1.qcow2")) + TPM)
        self.agent = Agent()
        self.encrypt(self.agent)
        for name in ("monday", "tuesday"):
            self.domain.snapshotCreateXML(f"<domainsnapshot><name>{name}</name></domainsnapshot>")
            if not self.domain.isActive():
                self.domain.create()
        self.service = service.Service(self.connection, self.agent)

    def ciphertexts(self):
        documents = [self.domain.XMLDesc(), self.domain.XMLDesc(libvirt.VIR_DOMAIN_XML_INACTIVE),
                     *(snapshot.getXMLDesc() for snapshot in self.domain.listAllSnapshots())]
        return [re.findall(r">first\.(\d+)\.(\d+)<", xml) for xml in documents]

    def test_a_failure_at_each_step(self):
        self.agent.primary_key += 1
        with Interrupter(self.folder).installed() as whole:
            self.service.rewrap_all()
        for at, power_loss in itertools.product(range(len(whole.steps)), (False, True)):
            with self.subTest(at=at, step=whole.steps[at], power_loss=power_loss):
                self.agent.primary_key += 1
                with Interrupter(self.folder, at, power_loss).installed():
                    self.service.rewrap_all()
                self.assertEqual([[key for key, _ in keys] for keys in self.ciphertexts()], [["1", "2"]] * 4)
                self.service.rewrap_all()
                current = str(self.agent.primary_key)
                self.assertEqual(self.ciphertexts(), [[("1", current), ("2", current)]] * 4)
                self.assertEqual(self.domain.snapshotCurrent().getName(), "tuesday")

    def test_a_definition_that_libvirt_cannot_save_keeps_its_primary_key_in_use(self):
        def only_in_memory(*arguments):
            set_metadata(*arguments)
            raise libvirt.libvirtError("No space left on device")
        set_metadata, before = libvirt.virDomain.setMetadata, self.ciphertexts()
        self.agent.primary_key += 1
        with mock.patch.object(libvirt.virDomain, "setMetadata", only_in_memory):
            self.service.rewrap_all()
        self.assertEqual(self.ciphertexts(), before)


if __name__ == "__main__":
    test_arguments()
    if not os.access("/run", os.W_OK):
        print("skipped: encrypting a TPM's state needs a folder in /run")
        sys.exit(77)
    libvirt.virEventRegisterDefaultImpl()
    unittest.main()
