"""The socket between the hook and the service. Each message is a JSON object, and has one reply:

    {"op": "give", "key": KEY, "early": BOOL}, with the key's file attached  ->  {} or {"error": TEXT}
    {"op": "current", "key": KEY}  ->  {"key": KEY}, as a definition on this host has it

Only root can reach the socket's folder."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import pathlib
import socket
import threading
import typing

from agent import EXIT_UNAVAILABLE, KeyFile, Refused, key_file
from definition import Key
from display import log

SOCKET = pathlib.Path("/run/custos-vm/hook.sock")
HANDOVER_SECONDS_MAX = 10
MESSAGE_BYTES_MAX = 65536


class Receiver(typing.Protocol):
    def accept(self, key: Key, value: KeyFile, early: bool) -> None:
        """Makes sure that libvirt has the secret, or raises Refused."""

    def current(self, key: Key) -> Key:
        """Returns the newest known ciphertext of the same secret."""


class Client:
    """The hook's end. Its calls raise Refused if the service does not run, fails or is too slow."""

    def __init__(self) -> None:
        self.connection = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.connection.settimeout(HANDOVER_SECONDS_MAX)

    def __enter__(self) -> Client:
        try:
            self.connection.connect(str(SOCKET))
        except OSError as e:
            self.connection.close()
            raise Refused("custos-vm.service is not running yet", EXIT_UNAVAILABLE) from e
        return self

    def __exit__(self, *_: object) -> None:
        self.connection.close()

    def give(self, key: Key, value: KeyFile, early: bool) -> None:
        # The service gets a copy, or it could load a key that we have wiped after our time limit.
        copy = value.copy()
        try:
            self._ask({"op": "give", "key": dataclasses.asdict(key), "early": early}, [copy])
        finally:
            os.close(copy)

    def current(self, key: Key) -> Key:
        return Key(**self._ask({"op": "current", "key": dataclasses.asdict(key)}, [])["key"])

    def _ask(self, request: dict[str, object], descriptors: list[int]) -> dict[str, typing.Any]:
        try:
            socket.send_fds(self.connection, [json.dumps(request).encode()], descriptors)
            message = self.connection.recv(MESSAGE_BYTES_MAX)
        except OSError as e:
            raise Refused(f"custos-vm.service did not confirm the key ({e}): try again",
                          EXIT_UNAVAILABLE) from e
        reply: dict[str, typing.Any] = json.loads(message or '{"error": "custos-vm.service has ended"}')
        if "error" in reply:
            raise Refused(reply["error"], EXIT_UNAVAILABLE)
        return reply


def reply_to(receiver: Receiver, message: bytes, values: list[KeyFile]) -> dict[str, object]:
    try:
        request = json.loads(message)
        key = Key(**request["key"])
        if request["op"] == "current":
            return {"key": dataclasses.asdict(receiver.current(key))}
        receiver.accept(key, values[0], request["early"])
        return {}
    except Refused as e:
        return {"error": str(e)}
    except (ValueError, LookupError, TypeError) as e:
        return {"error": f"custos-vm.service cannot read the hook's request ({e!r}): restart the service"}


def serve_hook(receiver: Receiver, connection: socket.socket) -> None:
    try:
        while True:
            message, descriptors, _, _ = socket.recv_fds(connection, MESSAGE_BYTES_MAX, 1)
            with contextlib.ExitStack() as stack:
                values = [stack.enter_context(key_file(descriptor)) for descriptor in descriptors]
                if not message:
                    return
                connection.send(json.dumps(reply_to(receiver, message, values)).encode())
    except OSError as e:
        log(f"a request of the hook failed: {e}")
    finally:
        connection.close()


def listen(receiver: Receiver) -> threading.Thread:
    """Answers each hook on a thread of its own, so that none waits for another or for the service's loop.
    Returns the accepting thread, which ends only after an error."""
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    SOCKET.unlink(missing_ok=True)
    listener.bind(str(SOCKET))
    SOCKET.chmod(0o600)
    listener.listen(socket.SOMAXCONN)

    def accept() -> None:
        while True:
            threading.Thread(target=serve_hook, args=(receiver, listener.accept()[0]), daemon=True).start()

    thread = threading.Thread(target=accept, daemon=True)
    thread.start()
    return thread
