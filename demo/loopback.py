"""Ports of 127.0.0.1 for one demonstration."""

from __future__ import annotations

import socket

from processes import Failed

# Below those that connections get by themselves (ip_local_port_range).
FIRST, END, BLOCK = 10000, 15000, 20


class Ports:
    """A block of neighbouring free ports. A name in the kernel keeps it from other demonstrations,
    from before its ports are listened on until this process ends."""

    def __init__(self) -> None:
        for first in range(FIRST, END, BLOCK):
            self._name = socket.socket(socket.AF_UNIX)
            try:
                self._name.bind(f"\0custos-demo-{first}")
                for port in range(first, first + BLOCK):
                    with socket.socket() as tried:
                        tried.bind(("127.0.0.1", port))
            except OSError:  # somebody has the block, or one of its ports
                self._name.close()
                continue
            self._next = first
            return
        raise Failed(f"no {BLOCK} free ports side by side from {FIRST} to {END} on 127.0.0.1")

    def take(self, count: int = 1) -> int:
        """The first of so many neighbours."""
        port = self._next
        self._next += count
        return port
