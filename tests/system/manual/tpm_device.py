#!/usr/bin/env python3
"""The TPM of a test machine, where the kernel has no driver for one: /dev/tpmrm0 is a
terminal, behind which swtpm answers. Run on that machine; FOLDER has the TPM's state. Whoever ends swtpm
takes the power away; the next command to the TPM finds it started anew."""

import fcntl
import grp
import os
import pathlib
import socket
import subprocess
import sys
import termios
import time
import tty

DEVICE = pathlib.Path("/dev/tpmrm0")
HEADER_BYTES = 10
START_SECONDS_MAX = 60


def message(read):
    """One command or response: octets 2 to 5 are its length (TPM 2.0 Library, Part 1, 18)."""
    data = b""
    while len(data) < HEADER_BYTES or len(data) < int.from_bytes(data[2:6], "big"):
        more = read(4096)
        if not more:
            raise ConnectionError("swtpm has ended")
        data += more
    return data


def start_tpm(folder):
    path = folder / "tpm.sock"
    path.unlink(missing_ok=True)
    subprocess.Popen(  # pylint: disable=consider-using-with  # it runs for as long as the machine
        ["swtpm", "socket", "--tpm2", "--tpmstate", f"dir={folder}/state",
         "--flags", "not-need-init,startup-clear", "--server", f"type=unixio,path={path}",
         "--pid", f"file={folder}/pid"])
    deadline = time.monotonic() + START_SECONDS_MAX
    tpm = socket.socket(socket.AF_UNIX)
    while True:
        try:
            tpm.connect(str(path))
            return tpm
        except OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.02)


def make_device():
    """What programs write into the device is read from the descriptor that is returned, and the reverse."""
    if not pathlib.Path("/dev/ptmx").exists():
        pathlib.Path("/dev/pts").mkdir()
        subprocess.run(["mount", "-t", "devpts", "-o", "newinstance,ptmxmode=0666", "devpts", "/dev/pts"],
                       check=True)
        pathlib.Path("/dev/ptmx").symlink_to("pts/ptmx")
    near, far = os.openpty()
    tty.setraw(far)
    # Else it would become the terminal of the first service that opens it, and end with that.
    fcntl.ioctl(far, termios.TIOCSCTTY, 0)
    name = os.ttyname(far)
    os.chown(name, 0, grp.getgrnam("tss").gr_gid)
    os.chmod(name, 0o660)
    DEVICE.symlink_to(name)
    return near, far


def main():
    folder = pathlib.Path(sys.argv[1])
    tpm = start_tpm(folder)
    near, _far = make_device()  # the other end stays open between two programs
    while True:
        command = message(lambda size: os.read(near, size))
        try:
            tpm.sendall(command)
            answer = message(tpm.recv)
        except ConnectionError:
            tpm = start_tpm(folder)
            tpm.sendall(command)
            answer = message(tpm.recv)
        os.write(near, answer)


if __name__ == "__main__":
    main()
