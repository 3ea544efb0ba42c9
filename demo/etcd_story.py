"""The demonstration with the nodes' log in etcd."""

from __future__ import annotations

from folder_machine import NODE
from processes import Failed, Processes
from screen import Screen
from story import KERNELS, Story

NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"


class EtcdStory(Story):
    def __init__(self, screen: Screen, processes: Processes) -> None:
        super().__init__(screen, processes)
        self.etcd = f"https://127.0.0.1:{self.ports.take()}"
        self.etcd_peer = f"http://127.0.0.1:{self.ports.take()}"

    def create_site(self) -> None:
        made = self.processes.run(f"openssl req -x509 {NEW_KEY} -subj /CN=etcd "
                                  "-addext subjectAltName=IP:127.0.0.1 -keyout etcd.key -out etcd.crt")
        if made.returncode != 0:
            raise Failed(f"openssl made no certificate for etcd: {made.stderr}")
        self.start_etcd()
        for server in self.servers:
            server.configure("node", etcd=self.etcd, etcd_ca="../etcd.crt", etcd_certificate="../etcd.crt",
                             etcd_key="../etcd.key")
        super().create_site()
        self.screen.step("The servers move their log to etcd")
        self.screen.event("etcd is running, and is named in each server's node.toml")
        self.wait_for_servers()
        self.do(self.admin, f"custos cluster use-log etcd --node https://{self.admin.endpoint(NODE)}")

    def start_etcd(self) -> None:
        self.processes.start("etcd", f"etcd --data-dir etcd --listen-client-urls {self.etcd} "
                             f"--advertise-client-urls {self.etcd} --listen-peer-urls {self.etcd_peer} "
                             "--cert-file etcd.crt --key-file etcd.key "
                             "--client-cert-auth --trusted-ca-file etcd.crt 2>>etcd.log")

    def lose_servers(self) -> None:
        super().lose_servers()
        self.screen.step("etcd dies, and the same key still comes")
        self.processes.kill("etcd")
        self.reboot(KERNELS[0])
        self.screen.event("etcd is killed, and web-1 reboots")
        self.expect_same_key()
        self.start_etcd()
        self.screen.event("etcd starts again")
        self.processes.wait("n1-node", "the servers reach etcd", lambda: all(
            self.node_status(server).get("log_problem") == "" for server in self.servers))
        self.wait_for_servers()
