#!/usr/bin/env python3
"""Root disks on hosts whose clock is wrong, whose TPM has an endorsement password, or that hibernate. Run by
ctest; --binaries says where the programs are."""

import base64
import json
import pathlib
import re
import shutil
import signal
import ssl
import tempfile
import time
import unittest

from administrator import make_native_provider
from booting_host import BootingHost, cryptsetup
from stack import Stack, test_arguments

BINARIES = None
DAY_S = 86400
HEADER_JSON_BYTES = 12 << 10
DEAD_BATTERY = "@1970-01-01 00:00:03"


def faked(*settings):
    library = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    return ("env", f"LD_PRELOAD={library}", "FAKETIME_DONT_FAKE_MONOTONIC=1", *settings)


def clock_at(when):
    return faked(f"FAKETIME={when}")


def with_refused_certificate(token):
    """Nodes refuse a certificate with a wrong signature by the same check as one that has expired."""
    der = bytearray(base64.urlsafe_b64decode(token["ak_certificate"] + "=="))
    der[-1] ^= 1
    return {**token, "ak_certificate": base64.urlsafe_b64encode(der).decode().rstrip("=")}


class Boots(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-clock-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.stack = s = Stack(folder, BINARIES)
        cls.addClassCleanup(s.close)
        cls.host, cls.locked = BootingHost(s, "web-1"), BootingHost(s, "web-2")
        cls.lock_tpm(cls.locked)
        s.start_cluster(("n1",))
        s.trust_and_image("web-1")
        make_native_provider(s, "root", "--claim", "phase=initramfs")
        make_native_provider(s, "data")
        for name in s.hosts:
            s.start_host(name)
        s.connect_hosts()
        for host in (cls.host, cls.locked):
            s.wait_state(host.name, "attested")
            host.bind()

    @classmethod
    def lock_tpm(cls, host):
        """Stores the maker's intermediate certificate in the TPM, and sets an endorsement password."""
        s, chain, password = cls.stack, host.folder / "chain", host.folder / "password"
        chain.write_bytes(ssl.PEM_cert_to_DER_cert((s.maker / "issuercert.pem").read_text()))
        s.run("tpm2_nvdefine", "-T", host.tcti, "-C", "o", "-s", chain.stat().st_size,
              "-a", "ownerwrite|ownerread|authread|no_da", "0x01C00100")
        s.run("tpm2_nvwrite", "-T", host.tcti, "-C", "o", "-i", chain, "0x01C00100")
        s.run("tpm2_changeauth", "-T", host.tcti, "-c", "endorsement", "secret")
        password.touch(0o600)
        password.write_text("secret\n")
        s.hosts[host.name]["options"] = ("--tpm-endorsement-password-file", password)

    def setUp(self):
        if "n1" not in self.stack.children:
            self.stack.start_node("n1")
        for host in (self.host, self.locked):
            self.addCleanup(host.set_token, host.token())

    def good(self, done):
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def refused(self, done, why):
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(why, done.stderr)

    def assert_is_now(self, unix_seconds):
        self.assertAlmostEqual(unix_seconds, time.time(), delta=600)

    def keep_keys(self, provider):
        self.stack.custos("provider", "set", provider, "--days-without-node", 7, "--yes")
        self.addCleanup(self.stop_keeping_keys, provider)

    def stop_keeping_keys(self, provider):
        if "n1" not in self.stack.children:
            self.stack.start_node("n1")
        self.stack.custos("provider", "set", provider, "--days-without-node", 0)

    def data_key(self, name, *options):
        return self.host.command("get-key", "--ciphertext", self.host.folder / name, "--format", "hex",
                                 *options)

    def advance_tpm_clock(self, days):
        shown = self.stack.run("tpm2_readclock", "-T", self.host.tcti).stdout
        now_ms = int(re.search(r"^ +clock: (\d+)", shown, re.MULTILINE)[1])
        self.stack.run("tpm2_setclock", "-T", self.host.tcti, now_ms + days * DAY_S * 1000)
        self.stack.run("tpm2_shutdown", "-T", self.host.tcti, "--clear")  # swtpm saves its clock only then

    def test_the_disk_opens_whatever_the_clock_shows(self):
        self.keep_keys("root")
        for when in (DEAD_BATTERY, "-10y", "-12h", "+14h", "+10y", "@2150-01-01 00:00:00"):
            with self.subTest(when):
                self.assertIn("attested", self.good(self.host.reboot(clock_at(when))).stderr)
                self.assert_is_now(self.host.token()["kept"]["until"] - 7 * DAY_S)

    def test_the_initramfs_still_verifies_the_nodes_certificate(self):
        s, file = self.stack, self.host.folder / "etc/initramfs.json"
        settings = file.read_text()
        self.addCleanup(file.write_text, settings)
        ours = json.dumps((s.admin / "ca.crt").read_text())
        other = json.dumps((s.maker / "issuercert.pem").read_text())
        file.write_text(settings.replace(ours, other))
        self.refused(self.host.reboot(clock_at("-10y")), "is not trusted")

    def test_a_kept_key_goes_by_the_tpm_when_the_clock_is_behind(self):
        self.keep_keys("root")
        self.good(self.host.reboot(clock_at("+10y")))
        self.stack.stop("n1")
        self.refused(self.host.reboot(clock_at("+10y")), "expired")
        self.assertIn("from the TPM", self.good(self.host.reboot(clock_at(DEAD_BATTERY))).stderr)
        self.assert_is_now(self.host.token()["key"]["events"][-1]["at"])
        self.advance_tpm_clock(6)
        self.good(self.host.reboot(clock_at("-10y")))
        self.advance_tpm_clock(2)
        self.refused(self.host.reboot(clock_at("-10y")), "the TPM's clock shows")

        self.good(self.host.reboot())
        self.stack.start_node("n1")
        self.host.start_system(before=clock_at("+20d"))
        self.good(self.host.refresh(clock_at("+20d")))
        self.assert_is_now(self.host.token()["kept"]["since"])
        self.stack.stop("n1")
        self.good(self.host.reboot(clock_at("-10y")))

    def test_the_agent_uses_a_kept_key_when_the_clock_is_behind(self):
        self.keep_keys("data")
        self.good(self.host.reboot())
        self.host.start_system()
        key = self.good(self.data_key("kept.ckek", "--create", "--provider", "data")).stdout
        self.good(self.data_key("kept.ckek"))
        self.stack.wait_logged(self.host.name, "host.key_kept")
        self.stack.stop("n1")
        self.host.reboot()
        self.host.start_system("failed", clock_at("-10y"))
        self.assertEqual(self.good(self.data_key("kept.ckek")).stdout, key)
        self.advance_tpm_clock(8)
        self.refused(self.data_key("kept.ckek"), "the TPM's clock shows")

    def test_the_agent_works_before_and_after_its_clock_is_set(self):
        clock = self.host.folder / "clock"

        def step_to(offset):
            clock.with_suffix(".new").write_text(offset)
            clock.with_suffix(".new").rename(clock)
        step_to("-10y")
        settable = faked(f"FAKETIME_TIMESTAMP_FILE={clock}", "FAKETIME_NO_CACHE=1")
        self.good(self.host.reboot(settable))
        self.host.start_system("attested", settable)
        step_to("+14h")
        self.stack.wait_state(self.host.name, "attested")
        key = self.good(self.data_key("stepped.ckek", "--create", "--provider", "data")).stdout
        step_to("+0")
        self.assertEqual(self.good(self.data_key("stepped.ckek")).stdout, key)

    def test_a_refused_certificate_is_replaced_in_the_initramfs(self):
        self.host.set_token(with_refused_certificate(self.host.token()))
        self.good(self.host.reboot())

    def test_a_tpm_with_an_endorsement_password_boots_until_nodes_refuse_its_certificate(self):
        for when in ("+25d", "+10y", "-10y"):
            with self.subTest(when):
                self.good(self.locked.reboot(clock_at(when)))
        self.locked.set_token(with_refused_certificate(self.locked.token()))
        self.refused(self.locked.reboot(), "no valid certificate of the attestation key")

    def test_a_tpm_with_an_endorsement_password_boots_from_a_header_without_room_for_its_chain(self):
        host = self.locked
        self.good(host.reboot())
        host.start_system()
        whole = host.token()["ak_certificate"]
        host.set_token({**host.token(), "ak_certificate": ""})  # as earlier releases leave such a header
        metadata = json.loads(cryptsetup("luksDump", "--dump-json-metadata", host.disk))
        free = HEADER_JSON_BYTES - len(json.dumps(metadata, separators=(",", ":")).replace("/", r"\/"))
        host.set_token({"type": "other", "keyslots": [], "data": "x" * (free - len(whole) // 2)}, 1)
        self.addCleanup(cryptsetup, "token", "remove", "--token-id", 1, host.disk)
        self.good(host.refresh())
        self.assertLess(len(host.token()["ak_certificate"]), len(whole) // 2)
        self.good(host.reboot())

    def test_the_first_key_request_after_hibernation_succeeds_as_the_system(self):
        s, host = self.stack, self.host
        self.good(host.reboot())
        before = host.start_system()["boot"]
        # The agent now unseals the key that an earlier test has kept, and a quote waits for that. swtpm
        # serves one connection at a time, so an agent that is stopped during a command would block it.
        s.agent(host.name, "attest")
        key = self.good(self.data_key("resumed.ckek", "--create", "--provider", "data")).stdout
        agent = s.children[host.name]
        agent.send_signal(signal.SIGSTOP)
        try:
            s.run("tpm2_shutdown", "-T", host.tcti)
            self.good(host.run_initramfs())
        finally:
            agent.send_signal(signal.SIGCONT)
        self.assertEqual(self.good(self.data_key("resumed.ckek")).stdout, key)
        self.assertNotEqual(s.status_of(host.name)["boot"], before)
        root = host.token()["key"]
        (host.folder / "root.ckek").write_bytes(base64.urlsafe_b64decode(root["ciphertext"] + "=="))
        context = base64.urlsafe_b64decode(root["context"] + "==").decode()
        self.refused(self.data_key("root.ckek", "--context", context), "only in an initramfs")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
