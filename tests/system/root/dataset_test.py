#!/usr/bin/env python3
"""Tests bound ZFS datasets with a real site and an imitation of `zfs`. The test has its own /etc and /usr, so
the manual's commands run as printed. Run by ctest; --binaries is the folder of the programs."""

import contextlib
import itertools
import json
import pathlib
import re
import shutil
import subprocess
import unittest

import root_disk_test
from administrator import confirm_primary_key, make_native_provider
from header_site import HeaderSite
from imitated_zfs import STATE
from manual_blocks import DOCS, blocks_of
from root_disk_test import HOST
from sandbox import enter_sandbox
from stack import test_arguments, wait_for

BIND, REBIND, RESCUE = (blocks_of(heading, "hosts/zfs.md")[0][1]
                        for heading in ("Bind a dataset", "Change the key", "If the servers are lost"))
NAME, PROPERTY, OPEN = "tank/guests", "custos:binding", "custos-host open-datasets"
ASKED_REBIND, REBIND = REBIND, f"{REBIND.strip()} --yes"
UNBIND = f"echo a new passphrase | exec custos-host unbind {NAME} --password-file - --yes"
FIRST_BIND = f"echo a new passphrase | custos-host bind {NAME} --password-file - --yes"
HOOK = f"{DOCS.parent}/packaging/proxmox/custos-hook 100"
IMITATION = pathlib.Path(__file__).resolve().with_name("imitated_zfs.py")
SETTINGS = pathlib.Path("/etc/custos/volumes")


def printed_keys(done):
    return re.findall(r"(?m)^(?:[a-z]{8}-){6}[a-z]{8}$", done.stdout)


@contextlib.contextmanager
def zfs_state():
    state = json.loads(STATE.read_text(encoding="utf-8"))
    yield state
    STATE.with_suffix(".new").write_text(json.dumps(state), encoding="utf-8")
    STATE.with_suffix(".new").rename(STATE)


def dataset():
    return json.loads(STATE.read_text(encoding="utf-8"))["datasets"][NAME]


def change(**members):
    with zfs_state() as state:
        state["datasets"][NAME].update(members)


def current_key():
    return bytes.fromhex(dataset()["key"]).decode()


def lock():
    change(loaded=False, mounted=False)


class Datasets(HeaderSite):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        s = cls.stack
        make_native_provider(s, "disk")
        for program in ("custos", "custos-host"):
            s.run("ln", "-sf", s.binaries.resolve() / program, "/usr/bin")
        for program in ("zfs", "zpool"):
            s.run("ln", "-sf", IMITATION, f"/usr/sbin/{program}")
        host = s.hosts[HOST]
        pathlib.Path("/etc/custos/host.toml").write_text(f'socket = "{host["socket"]}"\n', encoding="utf-8")
        cls.environment = {"PATH": "/usr/sbin:/usr/bin", "CUSTOS_HOST_SOCKET": str(host["socket"]),
                           "CUSTOS_HOST_EVENT_LOG": str(host["log"])}

    def setUp(self):
        super().setUp()
        shutil.rmtree(SETTINGS, ignore_errors=True)
        STATE.write_text(json.dumps({"datasets": {"tank": {"guid": "1"}}}), encoding="utf-8")
        self.stack.agent(HOST, "attest")
        self.earlier_keys = {one["id"] for one in self.stack.custos_json("key", "list")}
        # A simulated boot cannot be predicted, so the last command, check-boot, would answer "unknown".
        bind = BIND.rpartition("custos-host check-boot")[0].strip() + " --yes\n"
        (self.recovery_key,) = printed_keys(self.good(self.shell(f"echo a first passphrase | {{ {bind} }}")))

    def shell(self, commands):
        return subprocess.run(["sh", "-ec", commands], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, check=False, cwd=self.folder, env=self.environment, timeout=100)

    def opens(self):
        lock()
        self.good(self.shell(OPEN))
        self.assertTrue(dataset()["loaded"] and dataset()["mounted"])

    def stays_locked(self, code, why):
        lock()
        self.refused(self.shell(OPEN), code, why)
        self.assertFalse(dataset()["loaded"])

    def finding(self):
        checks = json.loads(self.shell("custos-host check-boot --output json").stdout)["checks"]
        (found,) = (one for one in checks if one["check"] in ("datasets", "recovery-key"))
        return found["result"]

    def keys_in_use(self):
        listed = self.stack.custos_json("key", "list", "--kind", "disk")
        return [one for one in listed if one["id"] not in self.earlier_keys and "given_up" not in one]

    def interrupted(self, commands):
        """Runs the commands with each kind of fault at each call of ZFS, and yields their results."""
        for fault in ("kill", "fail", "fail-after"):
            for number in itertools.count(1):
                with zfs_state() as state:
                    state["fault"] = [number, fault]
                done = self.shell(commands)
                with zfs_state() as state:
                    was_reached = state.pop("fault", None) is None
                with self.subTest(fault=fault, call=number):
                    yield done
                if not was_reached:
                    self.assertGreater(number, 5)
                    break

    def test_it_opens_is_registered_and_follows_a_rotation(self):
        self.assertEqual((current_key(), self.finding()), (self.recovery_key, "ok"))
        (entry,) = self.keys_in_use()
        self.assertEqual(entry["name"], f"ZFS={NAME}")
        self.stack.custos("provider", "rotate", "disk")
        confirm_primary_key(self.stack, "disk")
        self.good(self.shell("custos-host refresh-volumes"))
        self.stack.custos("provider", "retire", "disk", "--key", entry["primary_key"], "--force", "--yes")
        self.opens()
        self.assertEqual(current_key(), self.recovery_key)

        change(**{PROPERTY: ""})
        self.stays_locked(66, "has lost its property")
        self.stack.custos("key", "recover", entry["id"], "--out", self.folder / "key.ckek")
        for _ in range(2):
            self.good(self.shell(f"custos-host restore-volume {NAME} --ciphertext key.ckek"))
        self.opens()

    def changes_nothing(self, commands, code, text):
        def state():
            return STATE.read_bytes(), [file.read_bytes() for file in sorted(SETTINGS.iterdir())]
        before, done = state(), self.shell(commands)
        self.refused(done, code, text)
        self.assertEqual((done.stdout, state()), ("", before))

    def test_only_replace_ends_the_recovery_key(self):
        bind = f"custos-host bind {NAME}"
        for commands in (bind, FIRST_BIND):
            self.changes_nothing(commands, 0, "keeps its key")
        self.changes_nothing(ASKED_REBIND, 64, "--yes")
        self.changes_nothing(UNBIND.removesuffix("--yes"), 64, "--yes")
        self.changes_nothing(f"{bind} --boot-wait-seconds 5", 64, "only to LUKS volumes")
        for option in ("--provider root", f"--recovery-recipient {self.public}"):
            self.changes_nothing(f"{bind} {option} --yes", 64, "--replace")
        (SETTINGS / "datasets.json").unlink()
        change(keylocation="file:///etc/hostname")
        self.good(self.shell(f"{bind}; {HOOK} pre-start"))
        self.opens()
        change(**{PROPERTY: ""})
        self.changes_nothing(f"{bind} --yes", 64, "--replace")
        lock()
        self.changes_nothing(FIRST_BIND.replace("a new passphrase", self.recovery_key), 64, "--replace")

    def test_a_first_binding_ends_the_passphrase_only_with_consent(self):
        self.good(self.shell(UNBIND))
        self.changes_nothing(UNBIND.removesuffix("--yes"), 0, "is not bound")
        lock()
        self.changes_nothing(FIRST_BIND.removesuffix("--yes"), 64, "will no longer open")

    def test_no_interruption_of_a_new_key_locks_anyone_out(self):
        for done in self.interrupted(f"exec {REBIND}"):
            self.assertIn(current_key(), [self.recovery_key, *printed_keys(done)])
            self.recovery_key = current_key()
            self.opens()
        self.good(self.shell("custos-host refresh-volumes"))
        self.assertEqual((len(json.loads(dataset()[PROPERTY])["keys"]), len(self.keys_in_use())), (1, 1))

    def test_an_interrupted_first_bind_is_repeated_with_the_passphrase(self):
        self.good(self.shell(UNBIND))
        for done in self.interrupted(f"exec custos-host bind {NAME} --yes"):
            self.assertIn(current_key(), ["a new passphrase", *printed_keys(done)])
            lock()
            again = self.good(self.shell(FIRST_BIND))
            self.assertEqual([current_key()], printed_keys(again) or printed_keys(done))
            self.opens()
            self.good(self.shell(UNBIND))

    def test_a_child_that_cannot_be_mounted_holds_back_no_guest(self):
        with zfs_state() as state:
            state["datasets"].update({f"{NAME}/a": {"guid": "8", "is_partial": True},
                                      f"{NAME}/b": {"guid": "9"}})
        self.opens()
        with zfs_state() as state:
            self.assertTrue(state["datasets"][f"{NAME}/b"]["mounted"])

    def test_a_copy_does_not_rename_the_key_of_its_original(self):
        with zfs_state() as state:
            state["datasets"]["tank/copy"] = {**dataset(), "guid": "8", "loaded": False}
        self.good(self.shell(UNBIND.replace(NAME, "tank/copy")))
        self.assertEqual([one["name"] for one in self.keys_in_use()], [f"ZFS={NAME}"])
        self.refused(self.shell("custos-host bind tank/typo"), 66, "no dataset of that name")

    def test_an_interrupted_unbind_is_repeated(self):
        for _ in self.interrupted(UNBIND):
            self.assertIn(current_key(), (self.recovery_key, "a new passphrase"))
            lock()
            if PROPERTY in dataset():
                self.good(self.shell(UNBIND))
            self.assertEqual((current_key(), PROPERTY in dataset()), ("a new passphrase", False))
            self.assertFalse((SETTINGS / "datasets.json").exists())
            (self.recovery_key,) = printed_keys(self.good(self.shell(FIRST_BIND)))

    def test_unbind_needs_a_new_passphrase(self):
        self.refused(self.shell(f"custos-host unbind {NAME} --yes"), 65, "--password-file")
        self.refused(self.shell(UNBIND.replace("a new passphrase", self.recovery_key)), 77, "Custos has, too")
        self.refused(self.shell(UNBIND.replace("a new passphrase", "short")), 65, "8 to 512")
        self.opens()
        self.good(self.shell(UNBIND))
        self.assertEqual(self.keys_in_use(), [])

    def test_a_key_that_cannot_be_printed_is_not_used(self):
        self.assertNotEqual(self.shell(f"{REBIND} >&-").returncode, 0)
        self.assertEqual(current_key(), self.recovery_key)

    def test_a_backup_finds_the_right_one_of_two_keys(self):
        before = dataset()
        self.good(self.shell(REBIND))
        keys = json.loads(dataset()[PROPERTY])["keys"] + json.loads(before[PROPERTY])["keys"]
        (self.folder / "backups").mkdir()
        (self.folder / "secret").write_text("a passphrase for the backup")
        self.stack.custos("backup", "create", "--node", self.stack.nodes["n1"]["url"], "--out",
                          self.folder / "backups/last.custos-backup",
                          "--passphrase-file", self.folder / "secret")
        change(key=before["key"], **{PROPERTY: json.dumps({"format": 1, "keys": keys})})
        lock()
        self.good(self.shell(RESCUE))
        self.assertTrue(dataset()["mounted"])

    def test_a_replacement_is_not_used(self):
        bound = dataset()
        for members, why in (({"key": ""}, "it is not encrypted"), ({"guid": "7"}, "its GUID is 7"),
                             ({"key": b"other words".hex()}, "does not open with the key from Custos")):
            change(**{**bound, **members})
            self.stays_locked(77, why)
            self.assertEqual(self.finding(), "failed")
            self.assertNotEqual(self.shell(f"{HOOK} pre-start").returncode, 0)
        change(loaded=True, mounted=True, keylocation="file:///etc/hostname")
        self.refused(self.shell(OPEN), 77, "does not open")
        self.refused(self.shell(f"{HOOK} pre-start"), 77, "from a file or a URL")

    def test_a_former_key_does_not_come_back_with_its_property(self):
        before = dataset()
        self.good(self.shell(REBIND))
        change(**before)
        self.stays_locked(77, "not the one that this host has bound")

    def test_an_unencrypted_child_is_not_used(self):
        with zfs_state() as state:
            state["datasets"][f"{NAME}/vm-100-disk-0"] = {"guid": "9", "key": ""}
        self.stays_locked(77, "vm-100-disk-0, which is not encrypted")
        self.refused(self.shell(REBIND), 77, "which is not encrypted")

    def test_guests_wait_for_a_refused_host_until_it_is_accepted(self):
        self.good(self.shell(f"{HOOK} pre-start"))
        self.quarantine()
        self.refused(self.shell(f"{HOOK} pre-start"), 77, "have refused this host")
        self.good(self.shell(f"{HOOK} post-stop"))
        self.assertEqual(self.finding(), "failed")
        lock()
        with subprocess.Popen([*OPEN.split(), "--until-open"], env=self.environment, text=True,
                              stderr=subprocess.PIPE) as unit:
            self.addCleanup(unit.kill)
            self.assertIn("gets no key", unit.stderr.readline())
            self.stack.custos("host", "quarantine", HOST, "off", "--yes")
            self.stack.agent(HOST, "attest")
            self.assertEqual(unit.wait(100), 0)
        self.good(self.shell(f"{HOOK} pre-start"))

    def test_a_kept_key_opens_it_without_a_server(self):
        s = self.stack
        s.custos("provider", "set", "disk", "--days-without-node", 7, "--yes")
        self.addCleanup(s.custos, "provider", "set", "disk", "--days-without-node", 0)
        self.good(self.shell(REBIND))
        s.stop("n1")
        try:
            self.opens()
            self.good(self.shell(f"{HOOK} pre-start"))
            self.assertEqual(self.finding(), "unknown")
        finally:
            s.start_node("n1")
            wait_for("the host attests", lambda: s.agent(HOST, "attest", check=False).returncode == 0)

    def test_a_sealed_key_is_replaced_after_it_was_shown(self):
        sealed = self.good(self.shell(f"{REBIND} --recovery-recipient {self.public}"))
        self.assertEqual(sealed.stdout, "")
        show = f"custos-host show-recovery-key {NAME} --recipient-key {self.private}"
        shown = printed_keys(self.good(self.shell(show)))
        self.assertEqual(shown, [current_key()])
        records = self.reported("key.recovery-key-shown")
        self.assertEqual(self.good(self.shell("custos-host refresh-volumes")).stdout, "")
        self.assertNotIn(current_key(), shown)
        self.assertEqual(printed_keys(self.good(self.shell(show))), [current_key()])
        wait_for("the audit log has it", lambda: self.reported("key.recovery-key-shown") > records)
        self.opens()

    def test_a_missing_dataset_is_unbound_by_name(self):
        self.good(self.shell(f"{DOCS.parent}/packaging/systemd/custos-volumes-generator units\n"
                             "grep Wants=custos-zfs.service units/multi-user.target.d/*"))
        with zfs_state() as state:
            del state["datasets"][NAME]
        self.refused(self.shell(OPEN), 66, "does not exist")
        self.changes_nothing(f"custos-host unbind {NAME}", 64, "--yes")
        self.refused(self.shell(f"custos-host unbind {NAME} --yes"), 0, "no dataset was changed")
        self.good(self.shell(OPEN))

    def test_check_boot_does_not_assume_that_the_pool_is_imported(self):
        self.good(self.shell("zpool set cachefile=none tank"))
        self.assertEqual(self.finding(), "unknown")


if __name__ == "__main__":
    enter_sandbox()
    root_disk_test.BINARIES = test_arguments().binaries
    unittest.main()
