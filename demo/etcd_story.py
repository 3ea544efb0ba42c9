"""The demonstration with the nodes' log in etcd."""

from __future__ import annotations

import pathlib

from processes import Failed, Processes
from screen import Screen
from story import Story

NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"


class EtcdStory(Story):
    def __init__(self, screen: Screen, processes: Processes, programs: pathlib.Path) -> None:
        super().__init__(screen, processes, programs)
        self.etcd = f"https://127.0.0.1:{self.ports.take()}"
        self.etcd_peer = f"http://127.0.0.1:{self.ports.take()}"

    def authority(self) -> None:
        self.screen.step("An etcd, which a large site already has")
        self.do(f"openssl req -x509 {NEW_KEY} -subj /CN=etcd",
                "-addext subjectAltName=IP:127.0.0.1 -keyout etcd.key -out etcd.crt 2>/dev/null")
        self.start_etcd()
        self.export(CUSTOS_NODE_ETCD=self.etcd, CUSTOS_NODE_ETCD_CA="etcd.crt",
                    CUSTOS_NODE_ETCD_CERTIFICATE="etcd.crt", CUSTOS_NODE_ETCD_KEY="etcd.key")
        super().authority()
        self.screen.step("The nodes move their log to etcd")
        self.processes.wait("n1", "the nodes know each other's URL", lambda: all(
            "url" in member for member in self.cluster_status("n1").get("members", [{}])))
        self.do(f"custos cluster use-log etcd --node {self.node}")
        self.screen.means("etcd now orders all changes. It sees only encrypted entries.")

    def start_etcd(self) -> None:
        self.serve("etcd", f"etcd --data-dir etcd --listen-client-urls {self.etcd}",
                   f"--advertise-client-urls {self.etcd} --listen-peer-urls {self.etcd_peer}",
                   "--cert-file etcd.crt --key-file etcd.key",
                   "--client-cert-auth --trusted-ca-file etcd.crt")

    def lost_nodes(self) -> None:
        super().lost_nodes()
        self.screen.step("etcd fails")
        key = self.key_in_hex()
        self.processes.kill("etcd")
        self.do("custos-host attest")
        if self.key_in_hex() != key:
            raise Failed("the host did not get the same key without etcd")
        self.screen.means("etcd is killed. The host still attests and gets the same key, because "
                          "each node has its own copy of the configuration.")
        self.start_etcd()
        self.wait_for_voters()
