"""Tests the waits of tests/machine without qemu. A file stands in for the console, and a shell for SSH."""

import contextlib
import io
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "machine"))

import waiting
from boot_test import Boots
from machine import Failed, Machine

LOGIN = "\r\nmachine login: "


class Clock:
    now = 0

    def monotonic(self):
        return self.now

    def sleep(self, seconds):
        self.now += seconds


class FakeMachine(Machine):
    screen = ""

    def _power_on(self):
        self.qemu = mock.Mock(**{"poll.return_value": None})
        (self.folder / "console.in").write_text("")
        (self.folder / "console.out").write_text(self.screen)
        (self.folder / "qemu.log").write_text("out of memory")

    def _ssh_command(self, script, *flags):
        return ["env", "-C", self.folder, "sh", "-ec", f"systemctl() {{ :; }}\n{script}"]


class Wait(unittest.TestCase):
    def setUp(self):
        self.printed = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.clock = Clock()

    def wait(self, condition):
        return waiting.wait("the prompt", condition, 70, lambda: None, lambda: "Loading Linux", self.clock)

    def test_reports_progress_until_the_deadline(self):
        with self.assertRaisesRegex(Failed, "the prompt after 70 s: the limit is 70 s"):
            self.wait(lambda: False)
        self.assertEqual(self.printed.getvalue().splitlines(),
                         [f"    waiting for the prompt ({at} of 70 s): Loading Linux" for at in (30, 60)])

    def test_tries_again_after_an_attempt_that_outlasts_the_deadline(self):
        self.assertEqual(self.wait(lambda: "up" if self.clock.now else self.clock.sleep(100)), "up")


class MachineWait(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.enterContext(mock.patch("waiting.POLL_SECONDS", 0.01))
        self.enterContext(mock.patch("machine.BOOT_SECONDS_MAX", 5))
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("disk.img", "ssh.key", "vars.fd"):
            (folder / name).touch()
        self.machine = FakeMachine(folder / "machine", folder, folder)

    def boot(self, screen=LOGIN, passphrase=None):
        self.machine.screen = screen
        self.machine.on(passphrase)

    def test_names_a_boot_that_has_plainly_failed(self):
        for screen, reason in (
                ("[ TIME ] Timed out waiting for device \x1b[0;1;39mdev-ttyS0.device\x1b[0m - /dev/ttyS0.",
                 r"serial console \(Timed out waiting for device dev-ttyS0.device - "),
                ("[ 3.1] Kernel panic - not syncing: VFS", "panicked"),
                ("You are in emergency mode. After logging in", "is in emergency mode"),
                ("Dropping to a shell!\r\n\x1b[6n(initramfs) ", "its shell"),
                ("Please unlock disk root: ", "asks for a passphrase")):
            with self.subTest(reason), self.assertRaisesRegex(Failed, f"the login prompt.*{reason}"):
                self.boot(screen)

    def test_a_missing_disk_is_no_failure(self):
        self.assertIsNone(waiting.failure_in("Timed out waiting for device /dev/vdd.\nFound /dev/ttyS0.",
                                             waiting.BOOT_FAILURES))

    def test_types_the_passphrase(self):
        self.boot(f"Please unlock disk root: {LOGIN}", "secret")
        self.assertEqual((self.machine.folder / "console.in").read_text(), "secret\n")

    def test_an_expected_restart_is_no_failure_but_a_complete_boot_is(self):
        self.machine.screen = "reboot: Restarting system"
        self.assertEqual(self.machine.on_until("Restarting"), self.machine.screen)
        self.machine.screen = LOGIN
        with self.assertRaisesRegex(Failed, "booted to the end"):
            self.machine.on_until("Restarting")

    def test_a_crash_ends_a_command(self):
        self.boot()
        with self.assertRaisesRegex(Failed, "ends with `exec sleep 600`.*panicked"):
            self.machine.run("echo Kernel panic - not syncing >>console.out\nexec sleep 600")

    def test_tells_a_shutdown_from_a_failure_of_qemu(self):
        self.boot()
        self.machine.qemu.poll.return_value = 0
        self.machine.off()
        self.boot()
        self.machine.qemu.poll.return_value = 1
        with self.assertRaisesRegex(Failed, "qemu has ended: out of memory"):
            self.machine.off()

    def test_returns_the_output_of_commands(self):
        self.boot()
        done = self.machine.run(r"printf '\377\r' >file; echo out; echo err >&2; exit 3", check=False)
        self.assertEqual((done.returncode, done.stdout, done.stderr), (3, "out\n", "err\n"))
        self.assertEqual(self.machine.get("file"), b"\xff\r")

    def test_answers_each_question_at_a_terminal(self):
        self.boot()
        script = r"for i in 1 2; do printf 'Word: '; read -r word; printf '%s\r\n' $word; done"
        self.assertEqual(self.machine.run_at_terminal(script, "Word: ", "x"), "Word: x\nWord: x\n")

    def test_waits_through_timeouts_but_not_through_the_wrong_verdict(self):
        timeout, refused = {"state": "failed", "error": "timeout"}, {"state": "failed", "check": "base-image"}
        self.boot()
        self.machine.run = mock.Mock()
        boots = mock.Mock(machine=self.machine)
        boots.status.side_effect = [timeout, refused, timeout, refused]
        self.assertEqual(Boots.wait_state(boots, "failed"), refused)
        with self.assertRaisesRegex(Failed, "expected the agent's state 'attested'.*base-image"):
            Boots.wait_state(boots, "attested")


if __name__ == "__main__":
    unittest.main()
