"""A port in front of a software TPM that makes it as slow as a real chip. It delays only the commands that
make a key pair or use a private key, and it runs one command at a time."""

import dataclasses
import socket
import struct
import threading
import time

from ports import free_ports

# The codes and the layouts of the commands are in the TPM 2.0 Library, Parts 2 and 3.
CREATE_PRIMARY, CREATE, QUOTE, START_AUTH_SESSION, CREATE_LOADED = 0x131, 0x153, 0x158, 0x176, 0x191
RSA, ECDSA, ECC = 0x01, 0x18, 0x23
HEADER_BYTES, MESSAGE_BYTES_MAX = 10, 8192


@dataclasses.dataclass(frozen=True)
class Chip:
    """The seconds that a chip needs for each operation."""
    name: str
    make_ecc: float = 0
    sign_ecc: float = 0
    agree_ecc: float = 0
    make_rsa: float = 0
    use_rsa: float = 0
    make_long_rsa: float = 0  # This is for more than 2048 bits.


def number(data: bytes, at: int, size: int = 2) -> int:
    return int.from_bytes(data[at:at + size], "big")


def after_field(data: bytes, at: int) -> int:
    """Returns the offset that follows a field which begins with its size."""
    return at + 2 + number(data, at)


def making_seconds(chip: Chip, command: bytes) -> float:
    sensitive = HEADER_BYTES + 8 + number(command, HEADER_BYTES + 4, 4)
    template = after_field(command, sensitive) + 2
    if (kind := number(command, template)) != RSA:
        return chip.make_ecc if kind == ECC else 0
    # The size of the key follows the symmetric algorithm and the scheme, which have no details if null.
    null = 0x10
    at = after_field(command, template + 8)
    at += 2 if number(command, at) == null else 6
    at += 2 if number(command, at) == null else 4
    return chip.make_rsa if number(command, at) <= 2048 else chip.make_long_rsa


def seconds_of(chip: Chip, command: bytes, response: bytes) -> float:
    code, = struct.unpack_from(">I", command, 6)
    if number(response, 6, 4) != 0:
        return 0
    if code in (CREATE_PRIMARY, CREATE, CREATE_LOADED):
        return making_seconds(chip, command)
    if code == QUOTE:
        is_ecc = number(response, after_field(response, HEADER_BYTES + 4)) == ECDSA
        return chip.sign_ecc if is_ecc else chip.use_rsa
    if code == START_AUTH_SESSION and (salt_bytes := number(command, after_field(command, HEADER_BYTES + 8))):
        return chip.use_rsa if salt_bytes >= 256 else chip.agree_ecc
    return 0


class DelayedTpm:
    def __init__(self, port: int, chip: Chip) -> None:
        self.chip = chip
        self.delays: list[float] = []
        self._busy = threading.Lock()
        own = free_ports(2)
        self.tcti = f"swtpm:host=127.0.0.1,port={own}"
        self._listeners = [socket.create_server(("127.0.0.1", own + offset)) for offset in (0, 1)]
        for offset, listener in enumerate(self._listeners):
            threading.Thread(target=self._accept, args=(listener, port + offset, offset == 0),
                             daemon=True).start()

    def close(self) -> None:
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)  # Closing alone does not end accept().
            listener.close()

    def _accept(self, listener: socket.socket, port: int, has_commands: bool) -> None:
        while True:
            try:
                near, _ = listener.accept()
            except OSError:
                return  # It was closed.
            threading.Thread(target=self._serve, args=(near, port, has_commands), daemon=True).start()

    def _serve(self, near: socket.socket, port: int, has_commands: bool) -> None:
        with near:
            while command := near.recv(MESSAGE_BYTES_MAX):
                with self._busy, socket.create_connection(("127.0.0.1", port)) as far:
                    began = time.monotonic()
                    far.sendall(command)
                    response = far.recv(MESSAGE_BYTES_MAX)
                    if has_commands and (seconds := seconds_of(self.chip, command, response)):
                        self.delays.append(seconds)
                        time.sleep(max(0, began + seconds - time.monotonic()))
                    near.sendall(response)
