"""Waits for a virtual machine. The limits must be long because emulation is slow, so a wait reports its
progress, and ends at once if the machine has plainly failed."""

import pathlib
import re
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

from stack import Failed

POLL_SECONDS = 0.5
REPORT_SECONDS = 30
LINE_COLUMNS_MAX = 140
# Both tables map a pattern on the console to its meaning. Timeouts of devices other than the serial port are
# not listed, because some tests remove a disk on purpose.
CRASHES = {
    "Kernel panic - not syncing": "the kernel has panicked",
    r"Freezing execution\.": "systemd has crashed",
    "reboot: Restarting system": "the machine has restarted",
}
BOOT_FAILURES = {
    "No bootable option or device|UEFI Interactive Shell": "the firmware has found nothing to boot",
    "grub rescue>|grub>|Failed to boot both default and fallback": "GRUB cannot start a kernel",
    r"^\(initramfs\)": "the initramfs has opened its shell",
    "(You are in|Entering) emergency mode": "the machine is in emergency mode",
    "cryptsetup failed, bad password": "the passphrase does not open the disk",
    "(Timed out waiting|Dependency failed) for.*ttyS0": "systemd has given up on the serial console",
    "Failed to start.*Secure Shell": "sshd has failed",
}


def plain(console):
    """Returns console output without escape sequences, which systemd puts in the middle of its messages."""
    text = re.sub(r"\x1b(\[[0-?]*[ -/]*[@-~]|[A-Za-z0-9])?", "", console)
    return re.sub(r"[\r\n]+", "\n", text)


def last_line(text):
    return text.strip().rpartition("\n")[2][:LINE_COLUMNS_MAX]


def failure_in(console, failures):
    """Returns the meaning and the text of a failure that the console shows, or None."""
    for pattern, meaning in failures.items():
        if found := re.search(f"(?m)(?:{pattern}).*", console):
            return f"{meaning} ({found[0].strip()})"
    return None


def wait(what, condition, seconds, failure, progress, clock=time):
    """Polls `condition`, and returns its first true value. Raises Failed if `failure` returns a reason, or if
    an attempt that began after the deadline fails. The text from `progress` is printed at intervals."""
    began = reported = clock.monotonic()
    while True:
        # The failure is read first but raised last, because it may be the very event that the caller awaits.
        reason, is_late = failure(), clock.monotonic() - began > seconds
        if value := condition():
            return value
        now = clock.monotonic()
        if reason or is_late:
            raise Failed(f"gave up waiting for {what} after {now - began:.0f} s: "
                         f"{reason or f'the limit is {seconds} s'}")
        if now - reported >= REPORT_SECONDS:
            reported = now
            print(f"    waiting for {what} ({now - began:.0f} of {seconds} s): {progress()}", flush=True)
        clock.sleep(POLL_SECONDS)
