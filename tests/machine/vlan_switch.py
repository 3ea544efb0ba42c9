"""A switch between a machine's network card and qemu's user network, which knows no VLAN tags. The card
is on a trunk port: only frames with the VLAN's tag pass, and all others are dropped."""

import pathlib
import socket
import struct
import threading
from typing import Callable, Optional

ADDRESSES_BYTES = 12
TAG_TYPE = b"\x81\x00"  # IEEE 802.1Q
TAG_BYTES = 4
VLAN_ID_MASK = 0xFFF


class VlanSwitch:
    """Serves one run of qemu. Give qemu `options`, and plug the card into the netdev `trunk`."""
    trunk = "trunk"

    def __init__(self, folder: pathlib.Path, vlan: int, user_network: str) -> None:
        self.vlan = vlan
        self.passed = 0
        self.options = ["-netdev", f"hubport,id=hub-user,hubid=0,netdev={user_network}"]
        listeners = []
        for port in (self.trunk, "access"):
            path = folder / f"{port}.sock"
            path.unlink(missing_ok=True)
            listeners.append(socket.create_server(str(path), family=socket.AF_UNIX))
            self.options += ["-netdev", f"stream,id={port},server=off,addr.type=unix,addr.path={path}"]
        self.options += ["-netdev", "hubport,id=hub-access,hubid=0,netdev=access"]
        threading.Thread(target=self._serve, args=listeners, daemon=True).start()

    def _serve(self, trunk_listener: socket.socket, access_listener: socket.socket) -> None:
        with trunk_listener, access_listener:
            trunk, access = trunk_listener.accept()[0], access_listener.accept()[0]
        with trunk, access:
            inward = threading.Thread(target=self._forward, args=(access, trunk, self._add_tag), daemon=True)
            inward.start()
            self._forward(trunk, access, self._strip_tag)
            inward.join()

    def _add_tag(self, frame: bytes) -> bytes:
        return frame[:ADDRESSES_BYTES] + TAG_TYPE + struct.pack("!H", self.vlan) + frame[ADDRESSES_BYTES:]

    def _strip_tag(self, frame: bytes) -> Optional[bytes]:
        kind, control = struct.unpack_from("!2sH", frame, ADDRESSES_BYTES)
        if kind != TAG_TYPE or control & VLAN_ID_MASK != self.vlan:
            return None
        self.passed += 1
        return frame[:ADDRESSES_BYTES] + frame[ADDRESSES_BYTES + TAG_BYTES:]

    @staticmethod
    def _forward(source: socket.socket, target: socket.socket,
                 change: Callable[[bytes], Optional[bytes]]) -> None:
        """Copies frames, each of which follows its length, until qemu ends."""
        with source.makefile("rb") as frames:
            try:
                while len(length := frames.read(4)) == 4:
                    if frame := change(frames.read(int.from_bytes(length, "big"))):
                        target.sendall(struct.pack("!I", len(frame)) + frame)
            except ConnectionError:
                return  # qemu has ended while frames were in flight.
