"""The server of bare/, with the answers of a real node: what a node could do at best on this machine."""

import json
import pathlib
import socket
import subprocess
import typing

from key_cluster import KeyCluster
from ports import free_ports
from stack import wait_for
from yardsticks.certificate import make_certificate


class BareNode:
    """`attestation_keys`: p256 or rsa2048."""

    def __init__(self, folder: pathlib.Path, binaries: pathlib.Path, real: KeyCluster,
                 attestation_keys: str) -> None:
        folder.mkdir()
        # Of both: simulated hosts stay enrolled only as long as they are given the same file.
        self.ca = folder / "ca.crt"
        self.ca.write_text(make_certificate(folder).read_text() + real.ca.read_text())
        self.port = free_ports(1)
        challenge = real.host.post(real.urls[0], "/attestation/v1/challenges", {})
        (folder / "challenges").write_text(challenge.body)
        (folder / "token").write_text(json.dumps(
            {"token": real.token, "expires": 1 << 40, "image": {"name": "bare", "version": "1"}}))
        for call in "generate", "decrypt":
            (folder / call).write_text(real.ask(call))
        self.child = subprocess.Popen([binaries / "bare-server", str(self.port), attestation_keys, folder])
        try:
            wait_for("the bare server listens", self._listens)
        except BaseException:
            self.close()
            raise

    def _listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def servers(self) -> dict[str, typing.Any]:
        """What custos-load has to be told to call it in the place of a node."""
        return {"target": f"https://127.0.0.1:{self.port}", "ca": self.ca, "server_pid": self.child.pid}

    def alive(self) -> bool:
        return self.child.poll() is None

    def close(self) -> None:
        self.child.kill()
        self.child.wait()
