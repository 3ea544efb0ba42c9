"""Serves one file through FUSE, in the way that a driver serves a device: each open has its own state. It
speaks the kernel's protocol (linux/fuse.h) itself, so that test machines need no further packages."""

import contextlib
import errno
import itertools
import os
import stat
import struct
import subprocess

FORGET, GETATTR, OPEN, READ, WRITE, RELEASE, INIT, INTERRUPT, BATCH_FORGET = 2, 3, 14, 15, 16, 18, 26, 36, 42
PROTOCOL = (7, 22)
DIRECT_IO, NONSEEKABLE, STREAM = 1, 4, 16
REQUEST_HEADER_BYTES, WRITE_HEADER_BYTES = 40, 40
WRITE_BYTES_MAX, REQUEST_BYTES_MAX = 8192, 65536


class FuseFile:
    """A file at `path` that root and `group` may use. `driver` has the methods write(client, data),
    read(client, size) and close(client), where `client` numbers the opens."""

    def __init__(self, path, group, driver):
        self.group, self.driver, self.clients = group, driver, itertools.count(1)
        self.kernel = os.open("/dev/fuse", os.O_RDWR)
        path.touch()
        options = f"fd={self.kernel},rootmode={stat.S_IFREG:o},user_id=0,group_id=0"
        subprocess.run(["mount", "--internal-only", "--no-canonicalize", "--no-mtab", "-t", "fuse", "-o",
                        options + ",allow_other,default_permissions", "test-device", path],
                       check=True, pass_fds=[self.kernel])

    def answer(self, operation, body):
        """Returns the body of the reply, or None for an operation that this file does not have."""
        if operation == INIT:
            return struct.pack("<IIIIHHI", *PROTOCOL, 0, 0, 0, 0, WRITE_BYTES_MAX)
        if operation == GETATTR:
            return struct.pack("<16xQ52xIIII12x", 1, stat.S_IFREG | 0o660, 1, 0, self.group)
        if operation == OPEN:
            return struct.pack("<QI4x", next(self.clients), DIRECT_IO | NONSEEKABLE | STREAM)
        if operation == RELEASE:
            self.driver.close(*struct.unpack_from("<Q", body))
            return b""
        if operation == READ:
            return self.driver.read(*struct.unpack_from("<Q8xI", body))
        if operation == WRITE:
            client, size = struct.unpack_from("<Q8xI", body)
            self.driver.write(client, body[WRITE_HEADER_BYTES:])
            return struct.pack("<I4x", size)
        return None

    def serve(self):
        """Answers the kernel's requests one at a time, until the file is unmounted."""
        while True:
            request = os.read(self.kernel, REQUEST_BYTES_MAX)
            operation, number = struct.unpack_from("<4xIQ", request)
            if operation in (FORGET, INTERRUPT, BATCH_FORGET):
                continue
            body = self.answer(operation, request[REQUEST_HEADER_BYTES:])
            error, body = (-errno.ENOSYS, b"") if body is None else (0, body)
            with contextlib.suppress(FileNotFoundError):  # The caller has been killed.
                os.write(self.kernel, struct.pack("<IiQ", 16 + len(body), error, number) + body)
