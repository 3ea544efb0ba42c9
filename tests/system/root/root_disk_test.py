#!/usr/bin/env python3
"""Volumes that an initramfs opens, recovery keys, and keys that are kept in the TPM: real nodes, a software
TPM that is rebooted, and LUKS2 volumes in files. tests/machine/root_test.py boots a real initramfs. Run by
ctest; --binaries says where the programs are."""

import base64
import hashlib
import json
import pathlib
import shutil
import struct
import subprocess
import tempfile
import unittest

from administrator import confirm_primary_key, make_native_provider
from stack import Stack, test_arguments, wait_for

BINARIES = None
HOST, KERNEL = "web-1", "6.1.0-1"
PASSPHRASE = b"typed by a person"
DENIED, UNAVAILABLE, USAGE = 77, 69, 64
REPLACE = ("--replace", "--yes")


def cryptsetup(*arguments, given=b""):
    return subprocess.run(["/sbin/cryptsetup", "--batch-mode", *map(str, arguments)], input=given,
                          capture_output=True, check=False)


class Volume:
    def __init__(self, folder, *options):
        with tempfile.NamedTemporaryFile(dir=folder, delete=False) as new:
            new.truncate(20 << 20)
        made = cryptsetup("luksFormat", "--type", "luks2", "--pbkdf", "pbkdf2", "--pbkdf-force-iterations",
                          1000, "--luks2-keyslots-size", "2M", "--key-file", "-", *options, new.name,
                          given=PASSPHRASE)
        assert made.returncode == 0, made.stderr
        self.uuid = cryptsetup("luksUUID", new.name).stdout.decode().strip()
        self.file = pathlib.Path(new.name).rename(folder / self.uuid)

    def opens_with(self, key):
        return cryptsetup("open", "--test-passphrase", "--key-file", "-", self.file,
                          given=key).returncode == 0

    def slots(self):
        return json.loads(cryptsetup("luksDump", "--dump-json-metadata", self.file).stdout)["keyslots"]

    def token(self):
        return json.loads(cryptsetup("token", "export", "--token-id", 0, self.file).stdout)

    def set_token(self, token):
        done = cryptsetup("token", "import", "--token-id", 0, "--token-replace", self.file,
                          given=json.dumps(token).encode())
        assert done.returncode == 0, done.stderr

    def rewrite_metadata(self, change):
        """Changes the JSON in both copies of the header, which takes no key."""
        image = bytearray(self.file.read_bytes()[:1 << 20])
        size, = struct.unpack_from(">Q", image, 8)
        metadata = json.loads(image[4096:size].rstrip(b"\0"))
        change(metadata)
        for start in (0, size):
            checksum = slice(start + 448, start + 480)
            image[start + 4096:start + size] = json.dumps(metadata).encode().ljust(size - 4096, b"\0")
            image[checksum] = bytes(32)
            image[checksum] = hashlib.sha256(image[start:start + size]).digest()
        with open(self.file, "r+b") as file:
            file.write(image)
        assert cryptsetup("luksDump", self.file).returncode == 0, "cryptsetup accepts the header"


def segment_with(**members):
    return lambda metadata: metadata["segments"]["0"].update(members)


def with_plain_segment(metadata):
    """The first MiB of the data is read from the disk as it is."""
    data = metadata["segments"]["0"]
    metadata["segments"] = {"0": {"type": "linear", "offset": data["offset"], "size": str(1 << 20)},
                            "1": {**data, "offset": str(int(data["offset"]) + (1 << 20))}}
    metadata["digests"]["0"]["segments"] = ["1"]


def with_other_data_key(metadata):
    """The slot of Custos still holds the bound key, but the data belongs to the key of slot 0."""
    bound = metadata["digests"]["0"]
    metadata["digests"]["1"] = {**bound, "keyslots": ["0"], "digest": base64.b64encode(bytes(32)).decode()}
    bound.update(segments=[], keyslots=[slot for slot in bound["keyslots"] if slot != "0"])


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-root-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.stack = s = Stack(folder, BINARIES)
        cls.addClassCleanup(s.close)
        s.add_host(HOST, KERNEL)
        s.start_cluster(("n1",))
        s.trust_and_image(HOST)
        make_native_provider(s, "root")
        s.start_host(HOST)
        s.connect_hosts()

    def setUp(self):
        s = self.stack
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=s.folder))
        self.volumes, self.memory = self.folder / "by-uuid", self.folder / "run"
        self.volumes.mkdir()
        if "n1" not in s.children:
            s.start_node("n1")
        self.set_provider("--claim", "none", "--days-without-node", 0)
        self.reboot()
        self.start_system()

    def set_provider(self, *options):
        self.stack.custos("provider", "set", "root", *options, "--yes")

    def reboot(self, kernel=KERNEL):
        if HOST in self.stack.children:
            self.stack.stop(HOST)
        shutil.rmtree(self.memory, ignore_errors=True)
        self.stack.boot(HOST, kernel)

    def start_system(self, state="attested"):
        self.stack.start_host(HOST)
        self.stack.wait_state(HOST, state)

    def command_line(self, name, *arguments):
        h = self.stack.hosts[HOST]
        folders = {"bind-root": 2, "unbind-root": 1, "refresh-root": 3, "unlock-root": 3,
                   "prepare-initramfs": 3}.get(name, 0)
        places = (f"--settings-dir={self.folder}/etc", f"--run-dir={self.memory}",
                  f"--volumes-dir={self.volumes}")[:folders]
        return self.stack.agent_command(HOST, name, *places, *arguments, "--tcti", h["tcti"], "--event-log",
                                        h["log"], "--ima-log", h["ima"], "--os-log", h["dir"] / "none")

    def command(self, *arguments, given="", before=()):
        return subprocess.run([*before, *self.command_line(*arguments)], input=given, capture_output=True,
                              text=True, check=False, timeout=120)

    def good(self, done):
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def refused(self, done, code, why):
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(why, done.stderr)

    def reported(self, action):
        return sum(1 for record in self.stack.audit_records("n1") if record.get("action") == action)

    def quarantine(self):
        self.stack.custos("host", "quarantine", HOST, "on")
        self.addCleanup(self.stack.custos, "host", "quarantine", HOST, "off", "--yes")


class RootDisk(Site):
    def bind(self, volume, *options, wait=0):
        return self.command("bind-root", volume.file, "--password-file", "-", "--boot-wait-seconds", wait,
                            *options, given=PASSPHRASE.decode())

    def bound(self, *options, wait=0):
        volume = Volume(self.volumes)
        return volume, self.good(self.bind(volume, *options, wait=wait)).stdout.strip().encode()

    def initramfs(self, kernel=KERNEL, before=()):
        self.reboot(kernel)
        done = self.command("unlock-root", before=before)
        self.good(self.command("leave-initramfs"))
        return done

    def keys(self):
        return {file.name: file.read_bytes() for file in self.memory.glob("keys/*")}

    def opens(self, volume):
        done = self.good(self.initramfs())
        self.assertTrue(volume.opens_with(self.keys()[volume.uuid]))
        return done.stderr

    def test_the_initramfs_gets_the_key_and_the_system_does_not(self):
        volume, recovery_key = self.bound()
        self.assertRegex(recovery_key, rb"^([cbdefghijklnrtuv]{8}-){7}[cbdefghijklnrtuv]{8}$")
        self.assertTrue(volume.opens_with(recovery_key) and volume.opens_with(PASSPHRASE))
        enrolments = self.reported("attest.key")
        self.opens(volume)
        self.assertEqual(self.reported("attest.key"), enrolments, "the certificate is in the header")
        shutil.rmtree(self.memory)
        # Root does once more what the initramfs did.
        self.refused(self.command("unlock-root"), DENIED, "only in an initramfs")
        self.assertEqual(self.keys(), {})
        self.start_system()
        ciphertext = self.folder / "root.ckek"
        ciphertext.write_bytes(base64.urlsafe_b64decode(volume.token()["key"]["ciphertext"] + "=="))
        asked = ("get-key", "--ciphertext", ciphertext, "--context", f"root:{volume.uuid}", "--format", "hex")
        self.refused(self.command(*asked), DENIED, "only in an initramfs")
        self.set_provider("--claim", "phase=system")
        self.assertEqual(self.command(*asked).returncode, DENIED)
        self.refused(self.initramfs(), DENIED, "no keys in an initramfs")

    def test_a_boot_uses_a_quick_digest_and_replaces_a_wrong_one(self):
        volume = self.bound()[0]
        copy, right = self.memory / "headers" / volume.uuid, volume.token()["digest"]

        def digest_of(file):
            return json.loads(cryptsetup("luksDump", "--dump-json-metadata", file).stdout)["digests"]["0"]

        def opens_quickly():
            self.opens(volume)
            self.assertEqual(cryptsetup("open", "--test-passphrase", "--key-file", "-", "--header", copy,
                                        volume.file, given=self.keys()[volume.uuid]).returncode, 0)
            self.assertEqual((digest_of(volume.file), volume.token()["digest"]), (own, right))
            return digest_of(copy) != own
        own = digest_of(volume.file)
        self.assertTrue(opens_quickly())
        for wrong in "A" * len(right), "", "?", 7:
            volume.set_token({**volume.token(), "digest": wrong})
            self.assertFalse(opens_quickly())
        self.assertTrue(opens_quickly())

    def test_another_kernel_and_no_node_are_explained(self):
        self.bound()
        done = self.initramfs("6.1.0-2")
        self.refused(done, DENIED, "kernel 6.1.0-1 -> 6.1.0-2")
        self.assertIn(f"custos host approve {HOST}", done.stderr)
        self.stack.stop("n1")
        self.refused(self.initramfs(), UNAVAILABLE, "Connection refused")
        self.assertEqual(self.keys(), {})

    def test_the_initramfs_waits_for_a_node_that_starts_later(self):
        volume, _ = self.bound(wait=100)
        self.stack.stop("n1")
        self.reboot()
        self.stack.start("unlock", *self.command_line("unlock-root"))
        self.stack.wait_logged("unlock", "trying for")
        self.stack.start_node("n1")
        self.assertEqual(self.stack.wait_end("unlock"), 0, self.stack.log_of("unlock"))
        self.assertTrue(volume.opens_with(self.keys()[volume.uuid]))

    def test_a_volume_in_the_place_of_another_opens_none(self):
        first, second = sorted((self.bound()[0], self.bound()[0]), key=lambda volume: volume.uuid)
        self.set_provider("--days-without-node", 7)
        self.opens(first)
        token, key = second.token(), self.keys()[second.uuid]
        other = Volume(self.volumes, "--uuid", second.uuid)
        (self.folder / "key").write_bytes(key)
        cryptsetup("luksAddKey", "--pbkdf", "pbkdf2", "--pbkdf-force-iterations", 1000, "--key-file", "-",
                   other.file, self.folder / "key", given=PASSPHRASE)
        other.set_token(token)
        self.refused(self.initramfs(), DENIED, "not the volume that was bound")
        self.assertEqual((self.keys(), list(self.memory.glob("*.lease"))), ({}, []))

    def refuses_header(self, volume, change, why):
        original = volume.file.read_bytes()
        volume.rewrite_metadata(change)
        self.refused(self.initramfs(), DENIED, why)
        self.assertEqual((self.keys(), list(self.memory.glob("headers/*"))), ({}, []))
        volume.file.write_bytes(original)

    def test_a_header_that_would_show_other_data_gets_no_key(self):
        volume, _ = self.bound()
        for change, why in (
                (segment_with(encryption="cipher_null-ecb"), "not encrypted"),
                (segment_with(encryption="serpent-xts-plain64"), "layout has changed"),
                (segment_with(offset=str(8 << 20)), "layout has changed"),
                (segment_with(iv_tweak="8"), "layout has changed"),
                (with_plain_segment, "not one segment"),
                (with_other_data_key, "does not take the key")):
            with self.subTest(why):
                self.refuses_header(volume, change, why)
        self.opens(volume)

    def test_a_binding_without_a_recorded_layout_is_protected(self):
        volume, _ = self.bound()
        file = self.folder / "etc/initramfs.json"
        recorded = file.read_bytes()
        settings = json.loads(recorded)
        del settings["volumes"][volume.uuid]["layout"]
        file.write_text(json.dumps(settings))
        self.opens(volume)
        self.refuses_header(volume, segment_with(encryption="cipher_null-ecb"), "not encrypted")
        self.refuses_header(volume, segment_with(encryption="des:8-ecb"), "not a standard one")
        self.assertNotIn("unusual layout", self.command("prepare-initramfs").stderr)
        self.assertEqual(file.read_bytes(), recorded)
        volume.rewrite_metadata(segment_with(offset=str(8 << 20)))
        self.good(self.command("prepare-initramfs"))
        self.refused(self.initramfs(), DENIED, "layout has changed")
        file.write_text(json.dumps(settings))
        volume.rewrite_metadata(segment_with(encryption="aes-ecb"))
        self.assertIn("unusual layout", self.command("prepare-initramfs").stderr)

    def test_text_of_a_header_cannot_control_the_screen(self):
        volume, _ = self.bound()
        token, hostile = volume.token(), "\x1b[2J\x9b\nType the recovery key"
        nowhere = [{**token["kms"][0], "group": hostile}]
        for change in ({"provider": hostile}, {"attestation": nowhere, "kms": nowhere},
                       {"attestation": [{**token["attestation"][0], "hostname": hostile}]}):
            volume.set_token({**token, **change})
            done = self.initramfs()
            self.assertIn("no key for the disk", done.stderr)
            self.assertNotRegex(done.stdout + done.stderr, "[\x1b\x9b]|\nType")
        volume.set_token(token)
        self.refuses_header(volume, segment_with(encryption="aes-\x9b2J"), r"aes-\u009b2J")

    def test_binding_warns_of_a_boot_that_marks_no_phase(self):
        volume = Volume(self.volumes)
        warnings = self.good(self.bind(volume)).stderr
        self.assertRegex(warnings, r"the image \S+ accepts the current boot.*provider set root --images")
        self.opens(volume)
        self.start_system()
        self.assertNotIn("provider set", self.good(self.bind(volume)).stderr)

    def test_the_initramfs_proves_its_phase_whatever_pcrs_are_configured(self):
        volume, _ = self.bound()
        self.reboot()
        self.good(self.command("unlock-root", "--pcrs", *map(str, range(15))))
        self.assertTrue(volume.opens_with(self.keys()[volume.uuid]))

    def test_replace_ends_the_old_keys_and_unbinding_removes(self):
        volume, first = self.bound()
        second = self.good(self.bind(volume, *REPLACE)).stdout.strip().encode()
        self.assertEqual((volume.opens_with(first), volume.opens_with(second)), (False, True))
        self.assertEqual(len(volume.slots()), 3)
        self.opens(volume)
        key = self.keys()[volume.uuid]
        self.good(self.command("unbind-root", volume.file, "--yes"))
        self.assertEqual([volume.opens_with(one) for one in (key, second, PASSPHRASE)], [False, True, True])
        self.assertEqual([file.name for file in (self.folder / "etc").iterdir()], ["given-up.json"])

    def test_what_cannot_be_bound_stays_as_it_is(self):
        volume = Volume(self.volumes)
        before = volume.file.read_bytes()
        self.refused(self.command("bind-root", volume.file, "--password-file", "-", given="wrong"), DENIED,
                     "no key slot takes this passphrase")
        self.refused(self.bind(volume, "--provider", "other"), DENIED, "no provider of that name")
        self.refused(self.bind(volume, "--recovery-recipient", __file__), 65, "public key on P-256")
        self.assertEqual(volume.file.read_bytes(), before)
        self.refused(self.command("bind-root", __file__), 65, "expected a LUKS volume")
        self.refused(self.command("bind-root", self.folder / "none"), 66, "cannot be read")
        self.refused(self.command("unbind-root", volume.file), 0, "is not bound")

    def test_a_token_that_cannot_be_read_is_not_overwritten(self):
        volume, _ = self.bound()
        volume.set_token({**volume.token(), "format": 2})
        before = volume.file.read_bytes()
        done = self.bind(volume)
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(done.stderr, "later release.*remove that token")
        self.assertEqual(volume.file.read_bytes(), before)

    def test_the_header_follows_and_the_initramfs_stays(self):
        s = self.stack
        volume, _ = self.bound()
        settings, token = (self.folder / "etc/initramfs.json").read_bytes(), volume.token()
        volume.set_token({**token, "attestation": [], "ak_certificate": ""})
        s.custos("provider", "rotate", "root")
        confirm_primary_key(s, "root")
        self.good(self.command("refresh-root"))
        self.assertNotEqual(volume.token()["key"], token["key"])
        self.assertEqual({**volume.token(), "key": token["key"]}, token)
        self.assertEqual((self.folder / "etc/initramfs.json").read_bytes(), settings)
        volume.set_token({**volume.token(), "ak_certificate": ""})
        self.opens(volume)  # and enrols

    def test_a_sealed_recovery_key_is_reported_and_replaced_when_shown(self):
        private, public, other = (self.folder / name for name in ("r.key", "r.pub", "other.key"))
        for key in (private, other):
            self.stack.run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256",
                           "-out", key)
        self.stack.run("openssl", "pkey", "-in", private, "-pubout", "-out", public)
        volume, printed = self.bound("--recovery-recipient", public)
        self.assertEqual(printed, b"")
        self.refused(self.command("unbind-root", volume.file), DENIED, "show-recovery-key")
        self.refused(self.command("show-recovery-key", volume.file, "--recipient-key", other), DENIED,
                     "sealed to another key")

        def show():
            done = self.good(self.command("show-recovery-key", volume.file, "--recipient-key", private))
            self.assertTrue(volume.opens_with(done.stdout.strip().encode()))
            return done.stdout.strip().encode()
        shown = show()
        self.assertIn("at the next boot", self.good(self.command("refresh-root")).stderr)
        self.assertEqual(self.reported("key.recovery-key-shown"), 1)
        self.assertIn("is replaced", self.opens(volume))
        self.assertFalse(volume.opens_with(shown))
        self.start_system()
        shown = show()
        self.good(self.command("refresh-root"))
        self.opens(volume)
        self.assertFalse(volume.opens_with(shown))
        self.assertEqual((self.reported("key.recovery-key-shown"), len(volume.slots())), (2, 3))

    def test_a_kept_key_ends_when_no_initramfs_may_open_it(self):
        volume, _ = self.bound()
        self.set_provider("--days-without-node", 7)
        self.opens(volume)
        self.start_system()
        self.good(self.command("refresh-root"))
        self.assertIn("kept", volume.token())
        self.set_provider("--claim", "phase=system")
        self.assertIn("no longer kept", self.good(self.command("refresh-root")).stderr)
        self.assertNotIn("kept", volume.token())

    def test_a_kept_key_survives_the_hourly_refresh_during_an_outage(self):
        volume, _ = self.bound()
        self.set_provider("--days-without-node", 7)
        self.opens(volume)
        self.start_system()
        self.stack.stop("n1")
        for _ in ("while the token is valid", "without a token"):
            self.assertEqual(self.command("refresh-root").returncode, UNAVAILABLE)
            self.assertIn("kept", volume.token())
            self.assertIn("from the TPM", self.opens(volume))
            self.start_system("failed")

    def test_a_kept_key_ends_if_an_outage_follows_a_refusal(self):
        volume, _ = self.bound()
        self.set_provider("--days-without-node", 7)
        self.opens(volume)
        self.start_system()
        self.quarantine()
        self.assertIn("quarantined", self.command("attest").stdout)
        self.stack.stop("n1")
        self.addCleanup(self.stack.start_node, "n1")
        self.assertNotIn("quarantined", self.command("attest").stdout)
        self.stack.stop(HOST)
        self.start_system("failed")
        self.assertIn("no longer kept", self.command("refresh-root").stderr)
        self.assertNotIn("kept", volume.token())

    def test_a_kept_key_is_sealed_once_and_used_when_all_connections_are_refused(self):
        volume, _ = self.bound("--kept-key-wait-seconds", 3600, wait=3600)
        self.set_provider("--days-without-node", 7)
        self.opens(volume)
        sealed = volume.token()["kept"]["private"]
        self.opens(volume)
        self.assertEqual(volume.token()["kept"]["private"], sealed)
        self.stack.stop("n1")
        self.addCleanup(self.stack.start_node, "n1")
        self.assertIn("from the TPM", self.opens(volume))

    def test_a_kept_key_ends_on_every_volume_of_a_refused_boot(self):
        volumes = [self.bound()[0], self.bound()[0]]
        self.set_provider("--days-without-node", 7)
        self.good(self.initramfs())
        self.assertEqual(["kept" in one.token() for one in volumes], [True, True])
        self.quarantine()
        self.refused(self.initramfs(), DENIED, "quarantined")
        self.assertEqual(["kept" in one.token() for one in volumes], [False, False])

    def test_a_kept_key_opens_this_boot_for_its_days(self):
        s = self.stack
        volume, _ = self.bound()
        self.set_provider("--days-without-node", 7)
        self.opens(volume)
        s.stop("n1")
        self.assertIn("from the TPM", self.opens(volume))
        shutil.rmtree(self.memory)
        self.refused(self.command("unlock-root"), DENIED, "the PCRs it was sealed to")
        self.refused(self.initramfs("6.1.0-2"), DENIED, "the PCRs it was sealed to")
        self.refused(self.initramfs(before=clock_at("+8d")), DENIED, "expired")
        token = volume.token()
        volume.set_token({**token, "kept": {**token["kept"], "until": token["kept"]["until"] + 1}})
        self.refused(self.initramfs(), DENIED, "tampered with")
        volume.set_token(token)
        self.opens(volume)

        s.start_node("n1")
        self.start_system()
        self.set_provider("--days-without-node", 30)
        self.good(self.command("refresh-root"))
        self.assertEqual(self.reported("key.opened-without-node"), 2)
        s.stop("n1")
        self.good(self.initramfs(before=clock_at("+8d")))
        s.start_node("n1")
        self.start_system()
        self.quarantine()
        self.refused(self.command("refresh-root"), DENIED, "no longer kept")
        self.assertNotIn("kept", volume.token())


def clock_at(offset):
    library = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    return ("env", f"LD_PRELOAD={library}", f"FAKETIME={offset}", "FAKETIME_DONT_FAKE_MONOTONIC=1")


class KeptKeys(Site):
    def key(self, *options):
        return self.command("get-key", "--ciphertext", self.folder / "data.ckek", "--format", "hex", *options)

    def kept(self):
        self.set_provider("--days-without-node", 7)
        before = self.stack.log_of(HOST).count("host.key_kept")
        key = self.good(self.key("--create", "--provider", "root")).stdout
        self.good(self.key())
        wait_for("the key is kept", lambda: self.stack.log_of(HOST).count("host.key_kept") > before)
        return key

    def power_cut(self, kernel=KERNEL):
        if "n1" in self.stack.children:
            self.stack.stop("n1")
        self.reboot(kernel)
        self.start_system("failed")

    def test_no_key_is_kept_by_default(self):
        self.good(self.key("--create", "--provider", "root"))
        self.good(self.key())
        self.power_cut()
        self.refused(self.key(), UNAVAILABLE, "not attested")

    def test_a_kept_key_opens_after_a_power_cut_and_that_is_reported(self):
        key, before = self.kept(), self.reported("key.opened-without-node")
        self.power_cut("6.1.0-2")
        self.refused(self.key(), UNAVAILABLE, "the PCRs it was sealed to")
        self.power_cut()
        self.assertEqual(self.good(self.key()).stdout, key)
        for file in self.stack.hosts[HOST]["dir"].glob("data/**/*"):
            self.assertFalse(file.is_file() and bytes.fromhex(key) in file.read_bytes(), file)
        self.reboot()
        self.stack.start_node("n1")
        self.start_system()
        wait_for("the use is reported", lambda: self.reported("key.opened-without-node") == before + 1)

    def test_a_quarantine_ends_it(self):
        self.kept()
        self.quarantine()
        self.reboot()
        self.start_system("failed")
        self.refused(self.key(), DENIED, "quarantined")
        self.power_cut()
        self.refused(self.key(), UNAVAILABLE, "not attested")
        self.stack.start_node("n1")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
