"""etcd of Debian, three members on this machine."""

import json
import pathlib
import ssl
import typing

from config_writes import Custos, Request
from etcd_cluster import EtcdCluster, encoded
from stack import wait_for


class Etcd:
    name = "etcd"

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.cluster = EtcdCluster(folder)
        self.use_leader()

    def use_leader(self) -> None:
        self.port = self.cluster.members[wait_for("etcd has a leader", self.cluster.leader)]["client"]

    def context(self) -> ssl.SSLContext:
        made = ssl.create_default_context(cafile=self.folder / "ca.crt")
        made.load_cert_chain(self.folder / "etcd.crt", self.folder / "etcd.key")
        return made

    @staticmethod
    def change(name: str, number: int) -> Request:
        put = {"key": encoded(f"/config/v1/endorsement-keys/{name}"),
               "value": encoded(Custos.change(name, number)[2])}
        return "POST", "/v3/kv/put", json.dumps(put).encode()

    def __getstate__(self) -> dict[str, typing.Any]:
        return {"port": self.port, "folder": self.folder}

    def alive(self) -> bool:
        return all(child.poll() is None for child in self.cluster.children.values())

    def close(self) -> None:
        self.cluster.close()
