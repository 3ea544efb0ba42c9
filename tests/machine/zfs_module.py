"""Debian's ZFS module for the machine's kernel, and the firmware variable that lets Secure Boot load it."""

import fcntl
import hashlib
import os
import pathlib
import shutil
import struct
import subprocess
import tempfile
import uuid

from disks import KEPT
from machine import HERE

BUILD = HERE / "zfs/build-module.sh"
SHIM = uuid.UUID("605dab50-e046-4300-abb6-3dd810dd8b23").bytes_le
X509 = uuid.UUID("a5c059a1-94e4-4aa7-87b5-ab155c2bf072").bytes_le
FIRST_VARIABLE_AT, VARIABLE_MARK = 100, b"\xaa\x55"


def module_for(kernel, say):
    """Returns the folder of build-module.sh, which is made once for each kernel."""
    target = KEPT / f"zfs-{kernel}-{hashlib.sha256(BUILD.read_bytes()).hexdigest()[:12]}"
    with open(KEPT / "zfs.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not target.exists():
            say(f"compiling ZFS for {kernel}, once; it takes about ten minutes")
            new = pathlib.Path(tempfile.mkdtemp(prefix="new-zfs-", dir=KEPT))
            done = subprocess.run([BUILD, kernel, new], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True, check=False)
            if done.returncode != 0:
                shutil.rmtree(new)
                raise SystemExit(f"{done.stdout[-3000:]}\nZFS was not compiled. If the mirror no longer has "
                                 f"this kernel's headers, delete {KEPT}")
            new.rename(target)
    os.utime(target)
    return target


def enrol_owner_key(variables, certificate):
    """Appends MokList to OVMF's variables, as a person does in shim's MokManager."""
    store, at = bytearray(variables.read_bytes()), FIRST_VARIABLE_AT
    while store[at:at + 2] == VARIABLE_MARK:
        at = (at + 60 + sum(struct.unpack_from("<II", store, at + 36)) + 3) // 4 * 4
    name = "MokList\0".encode("utf-16-le")
    value = X509 + struct.pack("<III", 44 + len(certificate), 0, 16 + len(certificate)) + SHIM + certificate
    entry = struct.pack("<2sBxI28xII", VARIABLE_MARK, 0x3F, 3, len(name), len(value)) + SHIM + name + value
    store[at:at + len(entry)] = entry
    variables.write_bytes(store)
