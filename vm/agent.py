"""Keys from the host's agent. Python cannot wipe what it has read, so a key never becomes a Python
object: custos-host writes it into a file in memory, and the program that needs it reads that."""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import json
import os
import pathlib
import socket
import subprocess
import tempfile
import typing

from definition import Key

EXIT_FAILURE, EXIT_BAD_DATA, EXIT_NO_INPUT, EXIT_UNAVAILABLE, EXIT_CANNOT_CREATE = 1, 65, 66, 69, 73
WAIT_SECONDS = 10  # libvirt holds the machine's lock meanwhile
KEY_BYTES_MAX = 128
ANSWER_SECONDS_MAX = 110


class Refused(Exception):
    """Its text is for the person; `exit_code` is one of docs/reference/troubleshooting.md."""

    def __init__(self, why: str, exit_code: int = EXIT_FAILURE, is_lasting: bool = False) -> None:
        super().__init__(why)
        self.exit_code, self.is_lasting = exit_code, is_lasting


@dataclasses.dataclass(frozen=True)
class KeyFile:
    """In memory, with the key in hexadecimal: qemu takes only text as a passphrase."""
    descriptor: int

    @property
    def path(self) -> str:
        return f"/proc/self/fd/{self.descriptor}"

    def copy(self) -> int:
        """Returns the descriptor of a copy that the kernel has made. Its last user must wipe it."""
        descriptor = os.memfd_create("custos-key")
        os.sendfile(descriptor, self.descriptor, 0, KEY_BYTES_MAX)
        return descriptor


def run(*command: object, key: KeyFile | None = None, output: int | None = subprocess.PIPE) -> str:
    """Runs a program that inherits the key's file, and returns its output. Raises Refused if it fails."""
    done = subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=output,
                          stderr=subprocess.PIPE, text=True, errors="replace", check=False,
                          pass_fds=(key.descriptor,) if key else ())
    if done.returncode != 0:
        said = (done.stderr or done.stdout or f"{command[0]} failed").strip()
        raise Refused(said.removeprefix("custos-host: "), max(done.returncode, EXIT_FAILURE))
    return done.stdout or ""


@contextlib.contextmanager
def key_file(received: int | None = None) -> typing.Iterator[KeyFile]:
    """Yields a new file, or the received one, and wipes it afterwards."""
    descriptor = os.memfd_create("custos-key") if received is None else received
    try:
        yield KeyFile(descriptor)
    finally:
        os.pwrite(descriptor, bytes(os.fstat(descriptor).st_size), 0)
        os.close(descriptor)


def to_text(octets: bytes) -> str:
    return base64.urlsafe_b64encode(octets).decode().rstrip("=")


def to_octets(text: str) -> bytes:
    try:
        return base64.urlsafe_b64decode(text + "==")
    except ValueError as e:
        raise Refused("a ciphertext in the machine's definition is damaged", EXIT_BAD_DATA) from e


@dataclasses.dataclass(frozen=True)
class Agent:
    program: pathlib.Path
    socket: pathlib.Path
    wait_seconds: int = WAIT_SECONDS

    def _get_key(self, into: KeyFile, context: str, *options: object) -> None:
        run(self.program, "--socket", self.socket, "get-key", "--format", "hex", f"--context={context}",
            "--wait-seconds", self.wait_seconds, *options, output=into.descriptor)

    def generate(self, into: KeyFile, provider: str, context: str) -> str:
        """The new key's ciphertext."""
        with tempfile.TemporaryDirectory() as folder:
            ciphertext = pathlib.Path(folder, "new.ckek")
            self._get_key(into, context, f"--provider={provider}", "--ciphertext-out", ciphertext)
            return to_text(ciphertext.read_bytes())

    def open(self, into: KeyFile, key: Key, device: str = "") -> None:
        """Fetches the key. The register of keys records `device`, unless it is empty."""
        with tempfile.NamedTemporaryFile(suffix=".ckek") as ciphertext:
            ciphertext.write(to_octets(key.ciphertext))
            ciphertext.flush()
            self._get_key(into, key.context, "--ciphertext", ciphertext.name,
                          *([f"--disk={device}"] if device else []))

    def _ask_about(self, key: Key, operation: str) -> dict[str, typing.Any]:
        """Returns the agent's answer. Raises Refused if that is an error."""
        question = {"op": operation, "provider": key.provider, "ciphertext": key.ciphertext,
                    "context": to_text(key.context.encode())}
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(ANSWER_SECONDS_MAX)
            connection.connect(str(self.socket))
            connection.sendall(json.dumps(question).encode() + b"\n")
            with connection.makefile("rb") as lines:
                answer = json.loads(lines.readline() or '{"message": "the agent did not answer"}')
        if "message" in answer:
            raise Refused(answer["message"], is_lasting=answer.get("check") == "key-unusable")
        return dict(answer)

    def rewrap(self, key: Key) -> Key:
        """The same key under the present primary key."""
        return dataclasses.replace(key, ciphertext=self._ask_about(key, "rewrap-key")["ciphertext"])

    def give_up(self, key: Key) -> None:
        """Reports to the register of keys that this host no longer uses the key."""
        self._ask_about(key, "give-up-key")
