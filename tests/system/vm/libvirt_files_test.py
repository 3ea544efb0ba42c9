#!/usr/bin/env python3
"""`vm encrypt` names every file that stays in clear, and suggests deleting only those that nothing needs."""

import importlib
import os
import signal
import types
import unittest
import unittest.mock

from libvirt_in_memory import CONVERTED, Agent, Case, disk_xml, encryption, qemu_img
from stack import test_arguments


class Files(Case):
    def setUp(self):
        super().setUp()
        self.disk = self.image("images/db-1.qcow2")

    def pool(self, folder, pool_type="dir", more=""):
        return self.connection.storagePoolDefineXML(f"<pool type='{pool_type}'><name>images</name>{more}"
                                                    f"<target><path>{folder}</path></target></pool>")

    def assert_kept(self, *reasons, devices=None):
        """Encrypts db-1 twice. Each time, its original must be named with these reasons."""
        self.define("db-1", devices or disk_xml(self.disk))
        for outcome in (self.encrypt(), self.encrypt()):
            self.assertEqual(outcome.to_shred, [])
            for part in (f"{self.disk} stays in clear", *reasons):
                self.assertIn(part, outcome.messages)
        self.assert_disk_is_encrypted()

    def assert_refused(self, why, agent=None):
        before = self.machine().xml(), sorted(self.disk.parent.iterdir())
        with self.assertRaisesRegex(encryption.Refused, why):
            self.encrypt(agent)
        self.assertEqual((self.machine().xml(), sorted(self.disk.parent.iterdir())), before)

    def test_an_original_that_nothing_needs_is_suggested_until_it_is_gone(self):
        self.define("web-1", disk_xml(self.image("images/web-1.qcow2")))
        self.define("db-1", disk_xml(self.disk))
        for outcome in (self.encrypt(), self.encrypt()):
            self.assertEqual(outcome.to_shred, [self.disk])
            self.assertIn("other hosts and backups were not searched", outcome.messages)
        self.disk.unlink()
        self.assertEqual(self.encrypt().to_shred, [])
        self.image("images/db-1.qcow2")
        self.assertEqual(self.encrypt().to_shred, [], "another file has taken the name")

    def test_a_linked_clone_of_a_clone_keeps_it_until_the_clones_are_gone(self):
        middle = self.image("elsewhere/middle.qcow2", "../images/db-1.qcow2")
        clone = self.define("web-1", disk_xml(self.image("elsewhere/web-1.qcow2", middle)))
        self.assert_kept("needed by machine web-1")
        clone.undefine()
        self.assertEqual(self.encrypt().to_shred, [self.disk])

    def test_a_clone_without_a_machine_keeps_it(self):
        in_pool = self.image("pool/clone", f'json:{{"driver":"qcow2","file":{{"driver":"file",'
                                           f'"filename":"{self.disk}"}}}}')
        self.pool(in_pool.parent)
        self.assert_kept(f"the image {in_pool}", f"the image {self.image('images/clone', self.disk)}")

    def test_another_definition_keeps_it_under_any_name(self):
        (self.folder / "symbolic").symlink_to(self.disk)
        os.link(self.disk, self.folder / "hard")
        for name in ("symbolic", "hard"):
            self.define(name, disk_xml(self.folder / name))
        self.define("declared", disk_xml(self.image("top.qcow2"), f"<backingStore type='file'><format "
                                         f"type='qcow2'/><source file='{self.disk}'/></backingStore>"))
        self.define("memory", f"<serial type='file'><source path='{self.disk}'/></serial>")
        self.assert_kept("machine declared, machine hard, machine memory, machine symbolic")

    def test_a_snapshot_of_another_machine_keeps_it(self):
        other = self.define("web-1", disk_xml(self.disk))
        other.snapshotCreateXML("<domainsnapshot><name>monday</name></domainsnapshot>")
        self.define("web-1", "", f"<uuid>{other.UUIDString()}</uuid>")
        self.assert_kept("needed by snapshot monday of web-1")

    def test_a_link_in_a_pool_keeps_it(self):
        (self.folder / "pool").mkdir()
        (self.folder / "pool/template").symlink_to(self.disk)
        self.pool(self.folder / "pool").create()
        self.assert_kept(f"the same file as {self.folder}/pool/template")

    def test_a_hard_link_anywhere_keeps_it(self):
        os.link(self.disk, self.folder / "backup")
        self.assert_kept("another hard link")

    def test_the_target_of_a_symbolic_link_is_named(self):
        target = self.disk.rename(self.folder / "target")
        self.disk.symlink_to(target)
        self.assert_kept(f"symbolic link to {target}")

    def test_snapshots_in_the_file_keep_it(self):
        qemu_img("snapshot", "-c", "before-upgrade", self.disk)
        self.assert_kept("snapshots that the encrypted copy lacks: before-upgrade")

    def test_share_backing_keeps_it(self):
        self.assert_kept("shareBacking", devices=disk_xml(self.disk, "<transient shareBacking='yes'/>"))

    def test_an_incomplete_search_is_reported_and_keeps_it(self):
        self.pool("/nonexistent", "netfs", "<source><host name='example.org'/><dir path='/x'/></source>")
        self.define("web-1", disk_xml(self.folder / "not-mounted.qcow2"))
        self.define("web-2", disk_xml(self.content))
        self.assert_kept("could not search pool images: it is not active", "not-mounted.qcow2 does not exist",
                         "could not search machine web-2")

    def test_a_chain_becomes_one_file_and_its_lower_files_are_named(self):
        data = self.folder / "data.raw"
        qemu_img("convert", "-O", "qcow2", "-o", f"data_file={data}", self.content, self.disk)
        middle = self.image("images/middle.qcow2", self.disk)
        top = self.image("images/top.qcow2", middle)
        self.define("db-1", disk_xml(top, f"<backingStore type='file'><format type='qcow2'/>"
                                          f"<source file='{middle}'/></backingStore>"))
        CONVERTED.clear()
        outcome = self.encrypt()
        self.assertEqual(outcome.to_shred, [top])
        top.unlink()
        for path in (middle, self.disk, data):
            self.assertIn(f"{path} stays in clear", outcome.messages)
            self.assertIn(f"{path} stays in clear", self.encrypt().messages)
            path.unlink()
        self.assert_disk_is_encrypted()

    def test_devices_that_are_not_encrypted_are_named(self):
        base = self.image("base.qcow2")
        tools = self.image("tools.qcow2", base)
        self.define("db-1", disk_xml(self.disk) + disk_xml(tools, "<readonly/>", target="vdb") +
                    disk_xml(self.content, "<shareable/>", "raw", "vdc"))
        outcome = self.encrypt()
        self.assertEqual(outcome.to_shred, [self.disk])
        for path in (tools, base, self.content):
            self.assertIn(f"{path} stays in clear", outcome.messages)

    def test_a_definition_that_overrides_the_header_is_refused(self):
        self.define("db-1", disk_xml(self.image("images/top.qcow2", self.disk), "<backingStore/>"))
        self.assert_refused("its <backingStore> differs")

    def test_a_file_with_the_name_of_the_copy_is_left_alone(self):
        taken = self.disk.with_name("db-1.encrypted.qcow2")
        taken.symlink_to("nowhere")
        self.define("db-1", disk_xml(self.disk))
        self.assertIn(f"{taken} exists and is left alone", self.encrypt().messages)
        self.assertEqual(os.readlink(taken), "nowhere")
        self.assertFalse(taken.exists())
        self.assert_disk_is_encrypted()

    def test_a_machine_that_ran_during_the_copy_stays_as_it_is(self):
        self.define("db-1", disk_xml(self.disk) + "<tpm><backend type='emulator' version='2.0'/></tpm>")
        disk = self.disk

        class RunsTheMachine(Agent):
            def open(self, into, key, _device=""):
                super().open(into, key)
                if key.usage == "vtpm":
                    os.utime(disk, (0, 0))
        self.assert_refused("started or changed meanwhile", RunsTheMachine())

    def test_the_hook_has_its_whole_time_limit_for_each_key(self):
        hook, handover = importlib.import_module("hook"), importlib.import_module("handover")
        self.define("db-1", disk_xml(self.disk) + "<tpm><backend type='emulator' version='2.0'/></tpm>")
        self.encrypt()
        limits = []

        class CancelsTheLimit(Agent):
            def open(self, into, key, _device=""):
                limits.append(signal.alarm(0))
                super().open(into, key)
        with unittest.mock.patch.object(handover, "SOCKET", self.disk.parent / "hook.sock"):
            handover.listen(types.SimpleNamespace(accept=lambda *_: None))
            hook.give_keys(CancelsTheLimit(), self.machine(), "prepare")
        self.assertEqual([limit > 0 for limit in limits], [True, True])

    def test_a_second_process_is_refused(self):
        with encryption.only_attempt(self.define("db-1", disk_xml(self.disk))):
            self.assert_refused("another process is encrypting db-1")


if __name__ == "__main__":
    test_arguments()
    unittest.main()
