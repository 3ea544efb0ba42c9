#!/usr/bin/env python3
"""Tests data volumes with the real cryptsetup, Clevis and Tang. The test has its own /etc, /usr and /dev, so
the manual's commands run as printed, with a file as /dev/vdb. tests/machine/volume_test.py mounts a volume.
Run by ctest; --binaries is the folder of the programs."""

import json
import os
import pathlib
import shutil
import socketserver
import subprocess
import sysconfig
import threading
import unittest

import root_disk_test
from administrator import confirm_primary_key, make_native_provider
from header_interruption_test import states_after_power_loss
from header_site import QUICK, Header, HeaderSite, SmallVolume, printed_key
from manual_blocks import DOCS, blocks_of
from root_disk_test import (HOST, KERNEL, PASSPHRASE, cryptsetup, segment_with, with_other_data_key,
                            with_plain_segment)
from sandbox import enter_sandbox
from stack import test_arguments, wait_for

BIND, ADD_LINES, TAKE_OVER, REFRESH, RESTORE, UNBIND = (
    commands for _, commands in blocks_of("Unlock a LUKS volume", "hosts/keys-for-programs.md"))
ASKED_TAKE_OVER, ASKED_UNBIND = TAKE_OVER, UNBIND
TAKE_OVER, UNBIND = (f"{command.strip()} --yes\n" for command in (TAKE_OVER, UNBIND))
TYPE = "custos-volume"
DEVICE, BY_UUID = pathlib.Path("/dev/vdb"), pathlib.Path("/dev/disk/by-uuid")
SETTINGS, CRYPTTAB = pathlib.Path("/etc/custos/volumes/volumes.json"), pathlib.Path("/etc/crypttab")
PLUG_IN = pathlib.Path("/usr/lib", sysconfig.get_config_var("MULTIARCH"), "cryptsetup",
                       f"libcryptsetup-token-{TYPE}.so")
OPEN = "cryptsetup open --test-passphrase /dev/vdb"


class Tang(socketserver.BaseRequestHandler):
    def handle(self):
        subprocess.run(["/usr/libexec/tangd", self.server.keys], stdin=self.request, stdout=self.request,
                       stderr=subprocess.DEVNULL, check=False)


def token_with(**members):
    return lambda metadata: metadata["tokens"]["0"].update(members)


def with_second_token(metadata):
    metadata["tokens"]["5"] = metadata["tokens"]["0"]
    metadata["tokens"]["0"] = {**metadata["tokens"]["0"], "keyslots": []}


class DataVolumes(HeaderSite):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        s = cls.stack
        make_native_provider(s, "disk")
        s.run("ln", "-sf", s.binaries.resolve() / "custos-host", "/usr/bin")
        cls.tang = cls.enterClassContext(socketserver.TCPServer(("127.0.0.1", 0), Tang))
        cls.tang.keys = s.folder / "tang"
        cls.tang.keys.mkdir()
        s.run("/usr/libexec/tangd-keygen", cls.tang.keys)
        threading.Thread(target=cls.tang.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.tang.shutdown)

    def setUp(self):
        super().setUp()
        shutil.copy(self.stack.binaries / "../lib" / PLUG_IN.name, PLUG_IN)
        SETTINGS.unlink(missing_ok=True)
        CRYPTTAB.write_bytes(b"")
        self.use_agent(HOST)
        self.volume = SmallVolume(BY_UUID)
        self.volume.file = self.volume.file.rename(DEVICE)
        (BY_UUID / self.volume.uuid).symlink_to(DEVICE)

    def use_agent(self, host):
        self.socket = self.stack.hosts[host]["socket"]
        pathlib.Path("/etc/custos/host.toml").write_text(f'socket = "{self.socket}"\n', encoding="utf-8")

    def environment(self):
        return {"PATH": "/usr/sbin:/usr/bin", "CUSTOS_HOST_SOCKET": str(self.socket)}

    def shell(self, commands, given=b"", before=()):
        return subprocess.run([*before, "sh", "-ec", commands], input=given.decode(), capture_output=True,
                              text=True, check=False, cwd=self.folder, env=self.environment(), timeout=100)

    def at_terminal(self, commands):
        """Types the passphrase at the first prompt, and returns everything that was shown."""
        with subprocess.Popen(["script", "-qec", f"set -e\n{commands}", os.devnull], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, bufsize=0, env=self.environment()) as terminal:
            shown = b""
            while not shown.endswith(b"vdb: ") and (more := terminal.stdout.read(1)):
                shown += more
            shown += terminal.communicate(PASSPHRASE + b"\n", timeout=100)[0]
        self.assertEqual(terminal.returncode, 0, shown)
        return shown

    def bind_data(self, options="", key=PASSPHRASE):
        return self.shell(f"custos-host bind /dev/vdb --password-file - {options}", key)

    def bind_clevis(self, slot=1):
        """Returns the passphrase that Clevis has made."""
        pin = json.dumps({"url": f"http://127.0.0.1:{self.tang.server_address[1]}"})
        self.good(self.shell(f"clevis luks bind -y -k - -d /dev/vdb -s {slot} tang '{pin}'", PASSPHRASE))
        return self.good(self.shell(f"clevis luks pass -d /dev/vdb -s {slot}")).stdout.encode()

    def stays_closed(self, why):
        done = self.shell(OPEN)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(why, done.stderr)
        self.assertNotIn("waiting", done.stderr)

    def register_entry(self):
        (entry,) = self.stack.custos_json("key", "list", "--kind", "disk", "--search", self.volume.uuid)
        return entry

    def rotate(self):
        s = self.stack
        s.custos("provider", "rotate", "disk")
        confirm_primary_key(s, "disk")

    def test_the_manual_binds_rewraps_restores_and_unbinds(self):
        (recovery_key,) = (word for word in self.at_terminal(BIND).split() if word.count(b"-") == 7)
        entry = self.register_entry()
        self.assertEqual((entry["host"], entry["name"]), (HOST, f"UUID={self.volume.uuid}"))
        self.rotate()
        self.good(self.shell(REFRESH))
        self.assertNotEqual(self.register_entry()["primary_key"], entry["primary_key"])
        self.stack.custos("provider", "retire", "disk", "--key", entry["primary_key"], "--force", "--yes")
        self.good(self.shell(OPEN))

        self.volume.remove_tokens(TYPE)
        self.stack.custos("key", "recover", entry["id"], "--out", self.folder / "data.ckek")
        self.good(self.shell(RESTORE + OPEN))
        header = DEVICE.read_bytes()
        self.assertEqual(self.good(self.shell(RESTORE + BIND)).stdout, "")
        self.refused(self.shell(ASKED_UNBIND), 64, "--yes")
        self.assertTrue(DEVICE.read_bytes() == header)

        self.good(self.shell(UNBIND + ASKED_UNBIND))
        self.assertEqual((self.volume.metadata()["tokens"], SETTINGS.exists()), ({}, False))
        self.assertEqual({str(self.volume.slot_of(key)) for key in (PASSPHRASE, recovery_key)},
                         set(self.volume.slots()))

    def test_systemd_starts_the_agent_only_before_bound_volumes(self):
        self.assertIn(f"UUID={self.volume.uuid} none luks,_netdev", self.good(self.bind_data()).stderr)
        CRYPTTAB.write_text(f"#old UUID={self.volume.uuid} none _netdev\nearly UUID={self.volume.uuid}\n\n"
                            "var UUID=0-1-2-3-4 none _netdev\n", encoding="utf-8")
        self.good(self.shell(f"{ADD_LINES}{DOCS.parent}/packaging/systemd/custos-volumes-generator units"))
        self.assertEqual({file.parent.name for file in self.folder.glob("units/*/*")},
                         {"systemd-cryptsetup@data.service.d", "multi-user.target.d"})

    def test_systemd_also_opens_a_volume_that_is_named_by_its_path(self):
        self.good(self.bind_data())
        CRYPTTAB.write_bytes(b"data /dev/vdb none luks,_netdev\n")
        self.good(self.shell(f"{DOCS.parent}/packaging/systemd/custos-volumes-generator units\n"
                             "grep remote-cryptsetup units/multi-user.target.d/custos.conf"))

    def test_unbind_needs_the_recovery_key_if_no_passphrase_is_left(self):
        recovery_key = printed_key(self.good(self.bind_data()))
        self.assertTrue(self.volume.run("luksRemoveKey"))
        self.refused(self.shell(UNBIND), 77, "only the recovery key")
        self.good(self.shell(OPEN))
        self.good(self.shell("custos-host unbind /dev/vdb --password-file -", recovery_key))
        self.assertEqual([str(self.volume.slot_of(recovery_key))], list(self.volume.slots()))

    def test_unbinding_a_copy_leaves_the_original_bound(self):
        self.good(self.bind_data())
        self.good(self.shell(f"cp /dev/vdb copy; custos-host unbind copy --yes; {OPEN}"))

    def test_another_host_needs_the_recovery_key(self):
        recovery_key = printed_key(self.good(self.bind_data()))
        s = self.stack
        s.add_host("web-2", KERNEL)
        s.start_host("web-2", managed=False)
        s.agent("web-2", "join", s.custos("host", "join-token").strip(), "--wait-seconds", 60)
        self.use_agent("web-2")
        self.stays_closed("gets no key")
        SETTINGS.unlink()
        self.stays_closed("is not bound on this host")
        self.refused(self.bind_data(key=recovery_key), 64, "its key does not work")
        self.good(self.bind_data("--yes", recovery_key))
        self.good(self.shell(OPEN))

        self.use_agent(HOST)
        SETTINGS.unlink()
        self.refused(self.shell("custos-host bind --moved /dev/vdb"), 77, "give-keys")
        advice = s.custos("host", "give-keys", "web-2", HOST, check=False).stderr
        self.good(self.shell(f"{advice.split('`')[1]}; {OPEN}"))
        self.assertEqual((len(self.volume.slots()), self.volume.opens_with(recovery_key)), (3, True))
        self.refused(self.shell("custos-host bind --moved /dev/vdb"), 0, "is already bound")

    def test_a_quarantined_host_needs_the_recovery_key(self):
        recovery_key = printed_key(self.good(self.bind_data()))
        self.addCleanup(wait_for, "the host is attested",
                        lambda: self.stack.agent(HOST, "attest", check=False).returncode == 0)
        self.quarantine()
        self.stays_closed("gets no key")
        self.stack.stop(HOST)
        self.start_system("failed")
        self.stays_closed("gets no key")
        self.good(self.shell(OPEN, recovery_key))

    def test_the_plug_in_waits_for_the_agent_within_a_limit(self):
        self.good(self.bind_data())
        self.stack.stop(HOST)
        with subprocess.Popen(OPEN.split(), stdin=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              env=self.environment()) as opening:
            line = opening.stderr.readline()
            self.start_system()
            self.assertIn(b"waiting up to 300 s", line)
            self.assertEqual(opening.wait(), 0)
        self.good(self.bind_data("--boot-wait-seconds 0"))
        self.stack.stop(HOST)
        self.addCleanup(self.start_system)
        self.stays_closed("cannot be reached")

    def test_the_tpm_keeps_the_key_after_a_rewrap(self):
        s = self.stack
        self.good(self.bind_data("--boot-wait-seconds 0"))
        s.custos("provider", "set", "disk", "--days-without-node", 7, "--yes")
        self.addCleanup(s.custos, "provider", "set", "disk", "--days-without-node", 0)
        self.rotate()
        self.good(self.shell(REFRESH))
        s.wait_logged(HOST, "host.key_kept")
        s.stop("n1")
        self.addCleanup(s.start_node, "n1")
        self.good(self.shell(OPEN))

    def test_forged_headers_get_no_key(self):
        other = SmallVolume(self.volumes)
        self.good(self.shell(f"custos-host bind {other.file} --key-file -", PASSPHRASE))
        self.good(self.bind_data())
        image, token = DEVICE.read_bytes(), self.volume.token(TYPE)
        for change, why in ((segment_with(encryption="cipher_null-ecb"), "not encrypted"),
                            (segment_with(iv_tweak="8"), "layout has changed"),
                            (with_plain_segment, ""), (with_other_data_key, ""),
                            (token_with(key=other.token(TYPE)["key"]), "does not belong to the volume"),
                            (token_with(key={**token["key"], "context": "G1sySg"}), r"\x1b[2J"),
                            (token_with(keyslots=["0", "1"]), "instead of only slot 1"),
                            (token_with(format=2), "later release"),
                            (token_with(provider=[]), "/provider"),
                            (with_second_token, "token 5 is ignored")):
            with self.subTest(why):
                self.volume.rewrite_metadata(change)
                self.stays_closed(why)
            DEVICE.write_bytes(image)
        self.refused(self.shell("custos-host unlock-volume --device /dev/vdb --token-id 0", b"{}"), 77,
                     "its header has changed")

    def test_a_volume_with_another_volume_key_is_refused(self):
        self.good(self.bind_data())
        settings = SETTINGS.read_bytes()
        SmallVolume(DEVICE.parent, "--uuid", self.volume.uuid).file.rename(DEVICE)
        self.refused(self.bind_data(), 64, "may be a forgery")
        self.good(self.bind_data("--yes"))
        SETTINGS.write_bytes(settings)
        self.stays_closed("it is not the volume that was bound")

    def test_a_volume_is_bound_in_only_one_way(self):
        self.good(self.bind_data())
        self.refused(self.bind(self.volume), 73, "custos-host unbind /dev/vdb")
        self.refused(self.command("unbind-root", DEVICE), 73, "custos-host unbind /dev/vdb")
        self.good(self.shell(UNBIND))
        self.good(self.bind(self.volume))
        self.refused(self.bind_data(), 73, "custos-host unbind-root /dev/vdb")
        self.refused(self.shell(UNBIND), 73, "custos-host unbind-root /dev/vdb")

    def test_bind_is_still_a_valid_argument_of_other_commands(self):
        done = self.shell("mkdir -p /etc/custos/keys; custos-host get-key bind >/dev/null\n"
                          "custos-host exec --key k=/etc/custos/keys/bind.ckek echo unbind")
        self.assertEqual(self.good(done).stdout, "unbind\n")
        self.good(self.shell("custos-host --print-config join token"))
        self.assertIn('"bind"', self.good(self.shell("custos-host --print-config --managers a bind")).stdout)

    def test_a_sealed_recovery_key_is_replaced_after_it_was_shown(self):
        self.good(self.bind_data(f"--recovery-recipient {self.public}"))
        shown = printed_key(self.good(self.show(DEVICE)))
        self.assertTrue(self.volume.opens_with(shown))
        self.good(self.shell(REFRESH + OPEN))
        self.assertFalse(self.volume.opens_with(shown))
        self.assertTrue(self.volume.opens_with(printed_key(self.good(self.show(DEVICE)))))

    def test_clevis_stays_unless_the_volume_would_open_without_it(self):
        self.refused(self.shell(TAKE_OVER), 66, "Clevis cannot unlock")
        clevis_key = self.bind_clevis()
        CRYPTTAB.write_bytes(b"data /dev/vdb none luks\n")
        self.refused(self.shell(TAKE_OVER), 65, "lacks the option _netdev")
        CRYPTTAB.write_bytes(b"data /dev/vdb none luks,_netdev\n")
        for mount, why in (("/srv ext4 defaults", "option _netdev"), ("/var ext4 _netdev", "bind-root")):
            self.refused(self.shell(f"echo /dev/mapper/data {mount} >/etc/fstab\n{TAKE_OVER}"), 65, why)
        self.refused(self.shell(f"echo /dev/vg/lv /srv ext4 defaults >/etc/fstab\n{TAKE_OVER}"), 65, "inside")
        self.good(self.shell("echo /dev/mapper/data /srv ext4 _netdev >/etc/fstab"))
        before = self.volume.metadata()
        self.refused(self.shell(ASKED_TAKE_OVER), 64, "Clevis will lose its key slots")
        self.assertEqual(self.volume.metadata(), before)
        for room in (0, 600, 1100):
            self.volume.leave_room(room)
            before = self.volume.metadata()
            self.refused(self.shell(TAKE_OVER), 73, "header")
            self.assertEqual(self.volume.metadata(), before)
        self.volume.remove_tokens("other")
        PLUG_IN.unlink()
        self.refused(self.shell(TAKE_OVER), 69, f"{PLUG_IN.name} is missing")
        self.assertTrue(self.volume.opens_with(clevis_key))

    def test_a_root_volume_leaves_clevis_only_after_a_boot_with_custos(self):
        clevis_key = self.bind_clevis()
        self.good(self.shell("cryptsetup token import /dev/vdb", b'{"type":"luks2-keyring",'
                             b'"keyslots":["0"],"key_description":"disk"}'))
        self.assertIn("luks2-keyring can still", self.good(self.command("bind-root", DEVICE,
                                                                        "--from-clevis")).stderr)
        token = self.volume.token()
        self.assertIn("Clevis can still",
                      self.good(self.command("bind-root", DEVICE, "--from-clevis")).stderr)
        self.assertTrue(self.volume.opens_with(clevis_key))
        (self.memory / "opened").mkdir(parents=True)
        (self.memory / "opened/root").write_text(self.volume.uuid + "\n")
        self.refused(self.command("bind-root", DEVICE, "--from-clevis"), 64, "--yes")
        self.good(self.command("bind-root", DEVICE, "--from-clevis", "--yes"))
        self.assertNotIn("Clevis", self.good(self.command("bind-root", DEVICE, "--from-clevis")).stderr)
        self.assertEqual((self.volume.opens_with(clevis_key), self.volume.token()), (False, token))

    def test_check_boot_opens_the_volume_as_the_boot_would(self):
        def results(options):
            CRYPTTAB.write_text(f"data UUID={self.volume.uuid} none {options}\n", encoding="utf-8")
            checks = json.loads(self.shell("custos-host check-boot --output json").stdout)["checks"]
            return [one["result"] for one in checks if one["check"].endswith("volumes")]
        pathlib.Path("/etc/fstab").write_bytes(b"")
        self.good(self.bind_data())
        self.assertEqual([results(one) for one in ("_netdev", "luks", "noauto")], [["ok"], ["failed"], []])
        self.assertEqual(results("plain,_netdev"), ["failed"])
        pathlib.Path("/etc/fstab").write_bytes(b"/dev/mapper/data /srv ext4 defaults\n")
        self.assertEqual([results(one) for one in ("noauto", "_netdev,nofail")], [["failed"]] * 2)
        CRYPTTAB.write_bytes(b"")
        self.assertIn("no entry", " ".join(self.shell("custos-host check-boot").stdout.split()))
        pathlib.Path("/etc/fstab").write_bytes(b"")
        self.good(self.shell("install -D /dev/null /etc/cryptsetup-keys.d/data.key"))
        self.assertEqual(results("_netdev"), ["unknown"])
        self.assertIn("luksRemoveKey",
                      self.shell("custos-host check-boot || rm /etc/cryptsetup-keys.d/*").stdout)
        PLUG_IN.unlink()
        self.assertEqual([results(one) for one in ("_netdev", "_netdev,nofail")], [["failed"], ["warning"]])
        self.assertTrue(self.volume.run("luksKillSlot", then=(2,)))
        self.assertIn("no longer has its recovery key",
                      self.shell("custos-host check-boot --output json").stdout)

    def test_a_zfs_pool_is_imported_after_its_volumes_and_before_guests(self):
        """systemd finds a cycle exactly if an added ordering contradicts the existing ones."""
        pool, units = "custos-zfs-import@tank.service", self.folder / "units"
        self.good(self.bind_data())
        self.good(self.shell(f"""{ADD_LINES}cp -r {DOCS.parent}/packaging/systemd units
units/custos-volumes-generator units
/lib/systemd/system-generators/systemd-cryptsetup-generator {units} {units} {units}"""))
        # These have the ordering of the real units. ZFS is not in Debian's main archive.
        others = {"libvirtd.service": "", "pve-guests.service": "", "zfs-import-cache.service":
                  "DefaultDependencies=no\nAfter=cryptsetup.target\nBefore=local-fs.target zfs.target"}
        for name, order in others.items():
            (units / name).write_text(f"[Unit]\n{order}\n[Service]\nExecStart=/bin/true\n")

        def has_cycle(first, then):
            (units / "probe.target").write_text(f"[Unit]\nDefaultDependencies=no\nAfter={first}\n"
                                                f"Before={then}\nWants={pool} {' '.join(others)}\n")
            return "ordering cycle" in self.shell(
                f"SYSTEMD_UNIT_PATH={units}: systemd-analyze verify --man=no probe.target").stderr
        volume = "systemd-cryptsetup@data.service"
        self.assertFalse(has_cycle(volume, pool))
        for wrong in ((pool, volume), ("libvirtd.service", pool), ("pve-guests.service", pool),
                      (volume, "zfs-import-cache.service")):
            self.assertTrue(has_cycle(*wrong), wrong)

    def test_a_passphrase_in_a_slot_of_clevis_stays(self):
        first, second = self.bind_clevis(1), self.bind_clevis(2)
        (self.folder / "new").write_bytes(b"mine")
        self.assertEqual(cryptsetup("luksChangeKey", *QUICK, "--key-slot", 2, "--key-file", "-", DEVICE,
                                    self.folder / "new", given=second).returncode, 0)
        for _ in range(2):
            self.refused(self.shell(TAKE_OVER), 1, "key slot 2 of /dev/vdb stays")
            self.assertEqual([self.volume.slot_of(key) for key in (first, b"mine")], [None, 2])

    def power_losses(self, commands):
        """Runs the commands. Then it puts the volume into each state in which a power loss could have left
        it. It yields the output so far, and whether the metadata or the settings have changed."""
        def state():
            return DEVICE.read_bytes(), SETTINGS.read_bytes() if SETTINGS.exists() else None
        start, previous = state(), None
        self.good(self.shell(f"exec {commands}", before=(
            "strace", "-qq", "-o", self.trace, "-xx", "-y", "-s", "4000000", "-e",
            "trace=write,lseek,rename,unlink")))
        # The replay expects a process ID at the start of each line.
        trace = "".join(f"1 {line}\n" for line in self.trace.read_text().splitlines())
        for (image, settings), output in states_after_power_loss(trace, DEVICE, SETTINGS, start, state()):
            DEVICE.write_bytes(image)
            SETTINGS.unlink(missing_ok=True)
            if settings:
                SETTINGS.write_bytes(settings)
            with Header(DEVICE) as header:
                current = header.metadata(), settings
            yield output.strip(), current != previous
            previous = current

    def test_a_takeover_survives_a_power_loss_at_each_write(self):
        clevis_key = self.bind_clevis()
        self.assertTrue(self.volume.run("luksRemoveKey"))
        repeats = 0
        for recovery_key, is_new in self.power_losses(TAKE_OVER):
            if not (self.volume.token("clevis") and self.volume.opens_with(clevis_key)):
                self.good(self.shell(OPEN))
                self.assertTrue(self.volume.opens_with(recovery_key))
            if is_new:
                repeats += 1
                again = self.shell(TAKE_OVER + OPEN)
                if "an interrupted run may have printed it" in again.stderr:
                    again = self.shell(f"{TAKE_OVER.strip()} --replace\n{OPEN}")
                self.good(again)
                self.assertTrue(self.volume.opens_with(printed_key(again) or recovery_key))
                self.assertEqual(len(self.volume.slots()), 2)
        self.assertGreater(repeats, 6)
        self.assertIsNone(self.volume.token("clevis"))

    def test_a_rewrap_and_an_unbind_survive_a_power_loss_at_each_write(self):
        recovery_key = printed_key(self.good(self.bind_data()))
        self.rotate()
        self.assertEqual({self.shell(OPEN).returncode for _ in self.power_losses(REFRESH)}, {0})
        for _, is_new in self.power_losses(UNBIND):
            if is_new and self.volume.token(TYPE):
                self.good(self.shell(UNBIND))
                self.assertEqual((len(self.volume.slots()), self.volume.metadata()["tokens"]), (2, {}))
            self.assertTrue(self.volume.opens_with(PASSPHRASE) and self.volume.opens_with(recovery_key))


if __name__ == "__main__":
    enter_sandbox()
    PLUG_IN.parent.mkdir(exist_ok=True)
    root_disk_test.BINARIES = test_arguments().binaries
    unittest.main()
