"""Nodes that give keys, for measurements: real ones of this machine, a native provider, and a host with
a software TPM that was attested."""

import collections
import json
import os
import pathlib
import re
import typing
import urllib.request

from administrator import make_native_provider
from foreign_host import ForeignHost
from stack import Stack

PROVIDER = "disk"
CALLS_PER_SECOND, BURST = 100_000, 1_000_000  # the highest: one host may ask for all of them here


class KeyCluster:
    """The primary key is in the memory of the nodes that were asked before."""

    def __init__(self, folder: pathlib.Path, binaries: pathlib.Path,
                 names: tuple[str, ...] = ("n1",),
                 before: dict[str, tuple[str, ...]] | None = None) -> None:
        folder.mkdir()
        self.folder = folder
        self.stack = Stack(folder, binaries, before=before)
        self.stack.node_log_level = "info"  # as a node is started by its unit
        try:
            self._start(names)
        except BaseException:
            self.stack.close()
            raise

    def _start(self, names: tuple[str, ...]) -> None:
        s = self.stack
        s.add_host("foreign", "kernel 6.1.0-28")
        s.start_cluster(names)
        s.trust_and_image("foreign")
        make_native_provider(s, PROVIDER)
        s.custos("provider", "set", PROVIDER, "--calls-per-second", CALLS_PER_SECOND, "--burst",
                 BURST)
        self.urls = [node["url"] for node in s.nodes.values()]
        self.pids = [s.children[name].pid for name in names]
        self.ca = s.admin / "ca.crt"
        machine = s.hosts["foreign"]
        self.host = ForeignHost(self.folder / "host", machine["tcti"], "foreign", machine["log"],
                                self.ca)
        self.host.make_keys()
        self.host.enrol(self.urls[0])
        self.token = self.host.attest(self.urls[0], self.urls[0])
        (self.folder / "generate").write_text("{}")
        for url in self.urls:
            made = json.loads(self.ask("generate", url))
        (self.folder / "decrypt").write_text(json.dumps({"ciphertext": made["ciphertext"]}))

    @staticmethod
    def path(call: str) -> str:
        return f"/keys/v1/providers/{PROVIDER}/{call}"

    def ask(self, call: str, url: str | None = None) -> str:
        """The answer to one call: `call` is generate or decrypt."""
        answer = self.host.ask_key(url or self.urls[0], self.path(call),
                                   (self.folder / call).read_text(), self.token)
        if answer.status != 200:
            raise RuntimeError(f"{call}: {answer.status} {answer.body}")
        return str(answer.body)

    def request(self, call: str) -> dict[str, typing.Any]:
        """What custos-load has to be told to make the same call again and again, to all nodes."""
        return {"target": self.urls, "path": self.path(call), "method": "POST",
                "body_file": self.folder / call, "header": f"Authorization: Bearer {self.token}",
                "ca": self.ca, "server_pid": self.pids, **self.identity()}

    def identity(self) -> dict[str, pathlib.Path]:
        """What the host proves with who it is."""
        return {"certificate": self.host.folder / "tls.crt", "key": self.host.folder / "tls.key"}

    def trust(self, name: str, fleet: pathlib.Path) -> None:
        """Accepts the hosts of a fleet: `fleet` is the folder that custos-load made."""
        s = self.stack
        s.custos("trust", "add-ca", name, "--file", fleet / "ek-ca.pem")
        image = self.folder / f"{name}.json"
        s.custos("image", "export", "--event-log", fleet / "event-log.bin", "--name", name,
                 "--image-version", "1", "--out", image)
        s.custos("image", "import", image)

    def servers(self) -> dict[str, typing.Any]:
        """What custos-load has to be told to send hosts there."""
        return {"target": self.urls, "ca": self.ca, "server_pid": self.pids}

    def health(self) -> dict[str, typing.Any]:
        """The same for /healthz, which is plain HTTP."""
        port = next(iter(self.stack.nodes.values()))["ops"]
        return {"target": f"http://127.0.0.1:{port}", "path": "/healthz",
                "server_pid": self.pids}

    def counters(self) -> dict[str, float]:
        """Of all nodes since their start, by what they count."""
        out: dict[str, float] = collections.defaultdict(float)
        tick_ms = 1000 / os.sysconf("SC_CLK_TCK")
        for pid, node in zip(self.pids, self.stack.nodes.values()):
            process = pathlib.Path(f"/proc/{pid}")
            user, system = (process / "stat").read_text().rsplit(")", 1)[1].split()[11:13]
            out["ms in the program"] += int(user) * tick_ms
            out["ms in the kernel"] += int(system) * tick_ms
            for thread in process.glob("task/*/status"):
                out["switches of threads"] += sum(
                    map(int, re.findall(r"ctxt_switches:\s*(\d+)", thread.read_text())))
            with urllib.request.urlopen(f"http://127.0.0.1:{node['ops']}/metrics", timeout=20) as metrics:
                out["syncs"] += sum(
                    map(float, re.findall(r"(?m)^custos_audit_syncs_total (.+)$", metrics.read().decode())))
        return out

    def alive(self) -> bool:
        return all(child.poll() is None for child in self.stack.children.values())

    def close(self) -> None:
        self.stack.close()
