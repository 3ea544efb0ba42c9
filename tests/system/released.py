"""What tests/data/released/ has of one release: a copy of it, opened by today's programs.

Time passes, and certificates and tokens in the data end. So every program that a test starts here has
the time at which the data was left (libfaketime), which goes on from there; the test itself has today's.
The data names ports. `enter_own_network` gives a test a loopback of its own, where all are free."""

from __future__ import annotations

import datetime
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time
from typing import Any

from ports import free_ports
from replayed_boot import replay_boot
from stack import HERE, Failed, Stack, whole_lines

RELEASED = HERE.parent / "data" / "released"
NODE, HOST = "n1", "host-a"
# The parts of "held" in a manifest, and which command says them.
HELD = {"status": ("cluster", "status"), "images": ("image", "list"), "trust": ("trust", "list"),
        "providers": ("provider", "list"), "groups": ("host-group", "list"),
        "inventory": ("inventory", "list"), "services": ("services", "list"),
        "tasks": ("task", "list"), "users": ("user", "list"), "verdicts": ("host", "verdicts")}
INSIDE = "CUSTOS_TEST_OWN_NETWORK"
# jemalloc's background thread can read the clock while libfaketime is still starting. The whole process then
# has a date in 1969, so the thread is switched off.
FAKETIME_SETTINGS = {"FAKETIME_DONT_FAKE_MONOTONIC": "1", "MALLOC_CONF": "background_thread:false"}
BEFORE_FAKETIME = HERE / "before_faketime.c"


def preloaded(library: pathlib.Path, root: pathlib.Path = pathlib.Path("/")) -> str:
    """Compiles BEFORE_FAKETIME into `library`, and returns the value of LD_PRELOAD that loads it and
    libfaketime into a program whose root folder is `root`."""
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, BEFORE_FAKETIME], check=True)
    return f"/{library.absolute().relative_to(root)}:/usr/$LIB/faketime/libfaketime.so.1"


def last_record_time(audit_log: pathlib.Path) -> datetime.datetime:
    return datetime.datetime.fromisoformat(json.loads(whole_lines(audit_log)[-1])["time"])


def clock_after(audit_log: pathlib.Path, library: pathlib.Path,
                root: pathlib.Path = pathlib.Path("/")) -> dict[str, str]:
    """Returns the environment variables that set a program's clock to a minute after the log's last record.
    `library` and `root` are passed to preloaded()."""
    begin = int(last_record_time(audit_log).timestamp()) + 60
    return {"LD_PRELOAD": preloaded(library, root), "FAKETIME": f"{begin - int(time.time()):+d}",
            **FAKETIME_SETTINGS}


def enter_own_network() -> None:
    """Starts this program again in a network namespace. Where that is not allowed, the ports that the
    data names have to be free."""
    if INSIDE in os.environ:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return
    unshare = ["unshare", "--net", *(["--map-root-user"] if os.geteuid() != 0 else [])]
    if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode == 0:
        os.execvpe("unshare", [*unshare, sys.executable, "-W", "ignore", *sys.argv],
                   {**os.environ, INSIDE: "1"})


def recorded_with(member: str, folder: pathlib.Path = RELEASED) -> list[pathlib.Path]:
    """Returns the recorded folders whose manifest has this member."""
    return sorted(path.parent for path in folder.glob("*/manifest.json")
                  if member in json.loads(path.read_text()))


def releases(folder: pathlib.Path = RELEASED) -> list[pathlib.Path]:
    """Returns the main folder of each release, which ReleasedStack opens."""
    return recorded_with("held", folder)


class RecordedStack(Stack):
    """A copy of a recorded folder. Programs that it starts run at the time of the recording."""

    def __init__(self, data: pathlib.Path, folder: pathlib.Path, binaries: pathlib.Path) -> None:
        shutil.copytree(data, folder)
        for path in (folder, *folder.rglob("*")):  # Git keeps no modes, and keys are for their owner
            path.chmod(0o700 if path.is_dir() else 0o600)
        super().__init__(folder, binaries)
        self.manifest = json.loads((folder / "manifest.json").read_text())

    def place(self, node_ports: dict[str, Any], host: str, host_ports: dict[str, Any]) -> None:
        """Registers the recorded node and host under their ports, and sets the clock."""
        self.nodes[NODE] = {**node_ports, "dir": self.folder / "node"}
        own = self.folder / "host"
        own.mkdir(exist_ok=True)
        self.hosts[host] = {**host_ports, "dir": own, "tpm_dir": self.folder / "tpm",
                            "log": own / "binary_bios_measurements",
                            "ima": own / "binary_runtime_measurements",
                            "reporting": own / "reporting.jwt", "socket": own / "agent.sock",
                            "options": ()}
        self._set_clock()

    def _set_clock(self) -> None:
        """Sets the clock of all programs that start from now on, and fails if that has no effect."""
        os.environ.update(clock_after(self.nodes[NODE]["dir"] / "audit" / "audit.jsonl",
                                      self.folder / "before_faketime.so"))
        begin = int(time.time()) + int(os.environ["FAKETIME"])
        told = int(self.run("date", "+%s").stdout)
        if not begin <= told < begin + 60:
            raise Failed(f"programs have the time {told}, not {begin}: is libfaketime installed?")

    def close(self) -> None:
        try:
            super().close()
        finally:
            for name in ("LD_PRELOAD", "FAKETIME", *FAKETIME_SETTINGS):
                os.environ.pop(name, None)


class ReleasedStack(RecordedStack):
    """Node, coordinator, TPM and host as they were stopped; none is started yet."""

    def __init__(self, data: pathlib.Path, folder: pathlib.Path, binaries: pathlib.Path) -> None:
        super().__init__(data, folder, binaries)
        ports = self.manifest["ports"]
        self.coordinator_port = ports["coordinator"]
        self.coordinator_ops = free_ports(1)
        self.place(ports[NODE], HOST, ports[HOST])

    def start_servers(self) -> None:
        self.start_node(NODE)
        self.start_coordinator()

    def start_machine(self) -> None:
        """It boots what it booted then."""
        self.start_tpm(HOST)
        replay_boot(self, HOST)
        self.start_host(HOST)
