#!/usr/bin/env python3
"""Provides /dev/tpmrm0 on a test machine whose kernel has no TPM driver. Run it on that machine with the
folder of the TPM's state. As with the kernel's resource manager, several programs can use the TPM at once.
Ending swtpm cuts the power, and the next command starts it again."""

import grp
import pathlib
import socket
import struct
import subprocess
import sys
import time

from fuse_file import FuseFile

DEVICE, MOUNTED = pathlib.Path("/dev/tpmrm0"), pathlib.Path("/dev/test-tpm")
HEADER_BYTES = 10
START_SECONDS_MAX = 60
# These codes are in the TPM 2.0 Library, Part 2.
NO_SESSIONS, CONTEXT_LOAD, CONTEXT_SAVE, FLUSH_CONTEXT, GET_CAPABILITY = 0x8001, 0x161, 0x162, 0x165, 0x17a
HANDLES, FIRST_SESSION, FIRST_OBJECT, HANDLES_MAX = 1, 0x02000000, 0x80000000, 64


class Chip:
    """A running swtpm."""

    def __init__(self, folder):
        self.folder = folder
        self.starts = 0
        self.connection = self.start()

    def start(self):
        path = self.folder / "tpm.sock"
        path.unlink(missing_ok=True)
        subprocess.Popen(  # pylint: disable=consider-using-with  # it runs for as long as the machine
            ["swtpm", "socket", "--tpm2", "--tpmstate", f"dir={self.folder}/state",
             "--flags", "not-need-init,startup-clear", "--server", f"type=unixio,path={path}",
             "--pid", f"file={self.folder}/pid"])
        self.starts += 1
        deadline = time.monotonic() + START_SECONDS_MAX
        connection = socket.socket(socket.AF_UNIX)
        while True:
            try:
                connection.connect(str(path))
                return connection
            except OSError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.02)

    def exchange(self, command):
        """Returns the response, whose bytes 2 to 5 are its length. Fails if swtpm has ended."""
        self.connection.sendall(command)
        response = b""
        while len(response) < HEADER_BYTES or len(response) < int.from_bytes(response[2:6], "big"):
            more = self.connection.recv(4096)
            if not more:
                raise ConnectionError("swtpm has ended")
            response += more
        return response

    def transmit(self, command):
        try:
            return self.exchange(command)
        except ConnectionError:
            self.connection = self.start()
            return self.exchange(command)

    def call(self, code, parameters):
        """Returns the parameters of the response, which an error does not have."""
        header = struct.pack(">HII", NO_SESSIONS, HEADER_BYTES + len(parameters), code)
        return self.transmit(header + parameters)[HEADER_BYTES:]

    def loaded(self, first):
        """Returns the handles of the loaded objects or sessions, as four bytes each."""
        listed = self.call(GET_CAPABILITY, struct.pack(">III", HANDLES, first, HANDLES_MAX))[9:]
        return [listed[at:at + 4] for at in range(0, len(listed), 4)]


class ResourceManager:
    """Keeps only the objects and sessions of the latest client in the TPM, and saves those of the others."""

    def __init__(self, chip):
        self.chip = chip
        self.latest = None
        self.responses = {}  # The unread bytes of each open client that has sent a command.
        self.saved = {}  # For each client, the chip's number of starts and the context of each handle.

    def write(self, client, command):
        if client != self.latest:
            self.unload()
            self.load(client)
        self.responses[client] = self.chip.transmit(command)

    def read(self, client, size):
        response = self.responses.get(client, b"")
        self.responses[client] = response[size:]
        return response[:size]

    def close(self, client):
        """Leaves the flushing to the next client, because a command would start a TPM that is off."""
        self.responses.pop(client, None)

    def unload(self):
        objects, sessions = self.chip.loaded(FIRST_OBJECT), self.chip.loaded(FIRST_SESSION)
        contexts = {one: self.chip.call(CONTEXT_SAVE, one) for one in objects + sessions}
        self.saved[self.latest] = self.chip.starts, contexts
        for one in objects:
            self.chip.call(FLUSH_CONTEXT, one)
        for closed in self.saved.keys() - self.responses.keys():
            for one in self.take_contexts(closed):
                self.chip.call(FLUSH_CONTEXT, one)

    def take_contexts(self, client):
        """Returns what was saved for a client, or nothing if the power has been cut since."""
        starts, contexts = self.saved.pop(client, (0, {}))
        return contexts if starts == self.chip.starts else {}

    def load(self, client):
        """Restores the client's handles. An object gets the lowest free one, so copies fill the gaps."""
        self.latest, copies = client, []
        for handle, context in self.take_contexts(client).items():
            while (given := self.chip.call(CONTEXT_LOAD, context)) and given < handle:
                copies.append(given)
        for one in copies:
            self.chip.call(FLUSH_CONTEXT, one)


def main():
    manager = ResourceManager(Chip(pathlib.Path(sys.argv[1])))
    device = FuseFile(MOUNTED, grp.getgrnam("tss").gr_gid, manager)
    DEVICE.symlink_to(MOUNTED)
    device.serve()


if __name__ == "__main__":
    main()
