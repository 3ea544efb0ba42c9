"""The machines of the demo. Each is a folder, an address on loopback and a software TPM, which the
programs use in place of the real ones (runtime/program/demo_machine.hpp)."""

from __future__ import annotations

import json
import os
import shlex
import socket

from processes import Failed, Processes
from software_tpm import SoftwareTpm

# Offsets from a machine's first port. The programs know the first four, and the TPM uses two ports.
NODE, LINK, COORDINATOR, TPM, GROUP = 0, 1, 2, 3, 5

# Settings for the user's own site must not reach this one.
RUN = """for name in $(env | sed -n 's/^\\(CUSTOS_[A-Z0-9_]*\\)=.*/\\1/p'); do unset "$name"; done
unset XDG_CONFIG_HOME CREDENTIALS_DIRECTORY
export {variables}
cd "$CUSTOS_DEMO_MACHINE" && exec "$@"
"""
# `custos init` and `custos join` run this instead of systemctl. The demo starts the service, so
# that it can also end it, and then removes the request.
SYSTEMCTL = """case "$*" in
  daemon-reload) ;;
  "enable --now custos-node --quiet" | "enable --now custos-coordinator --quiet")
    request=$CUSTOS_DEMO_MACHINE/start-${3#custos-}
    : >"$request"
    while [ -e "$request" ] && kill -0 "$CUSTOS_DEMO_PID"; do sleep 0.05; done
    [ ! -e "$request" ] ;;
  *) echo "The demo cannot run systemctl $*. Try this on a real server." >&2; exit 1 ;;
esac
"""


class Machine:
    def __init__(self, processes: Processes, name: str, address: str, first_port: int) -> None:
        self.processes = processes
        self.name = name
        self.address = address
        self.first_port = first_port
        self.folder = processes.folder / name
        self.tpm = SoftwareTpm(processes, name, address, first_port + TPM)
        (self.folder / "etc/custos").mkdir(parents=True)
        variables = {"PATH": processes.environment["PATH"], "HOME": self.folder,
                     "CUSTOS_DEMO_MACHINE": self.folder, "CUSTOS_DEMO_ADDRESS": address,
                     "CUSTOS_DEMO_PORT": first_port, "CUSTOS_DEMO_PID": os.getpid(),
                     "CUSTOS_HOST_SOCKET": "agent.sock"}
        (self.folder / "run").write_text(
            RUN.format(variables=shlex.join(f"{key}={value}" for key, value in variables.items())))

    def endpoint(self, offset: int) -> str:
        return f"{self.address}:{self.first_port + offset}"

    def shell(self, command: str) -> str:
        """Returns a command line that runs `command` on this machine. A pipeline fails if any part does."""
        return f"exec sh {self.name}/run bash -o pipefail -c {shlex.quote(command)}"

    def configure(self, service: str, **settings: str) -> None:
        """Adds settings to the configuration file of a service."""
        with open(self.folder / f"etc/custos/{service}.toml", "a", encoding="utf-8") as file:
            for key, value in settings.items():
                file.write(f"{key.replace('_', '-')} = {json.dumps(value)}\n")

    def install(self, service: str, **settings: str) -> None:
        """Writes the configuration that a package would bring. Paths start at the machine's folder."""
        self.configure(service, data_dir=f"var/lib/custos-{service}", tcti=self.tpm.tcti,
                       ops_listen=f"{self.address}:0", **settings)

    def start(self, service: str) -> None:
        """Starts a service, and returns when it reports that it is ready, as systemd does."""
        name = f"{self.name}-{service}"
        address = f"{self.processes.folder.name}-{name}"
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as reports:
            reports.bind(f"\0{address}")
            reports.setblocking(False)

            def is_ready() -> bool:
                try:
                    return b"READY=1" in reports.recv(4096)
                except BlockingIOError:
                    return False
            self.processes.start(name, f"env NOTIFY_SOCKET=@{address} sh {self.name}/run custos-{service} "
                                       f"--config etc/custos/{service}.toml 2>>{name}.log")
            self.processes.wait(name, f"{name} is ready", is_ready)


class Server(Machine):
    SERVICES = ("node", "coordinator")

    def prepare(self) -> None:
        """Brings the server to the state after `apt install custos-server`."""
        (self.folder / "systemctl").write_text(SYSTEMCTL)
        self.install("node", listen=self.endpoint(NODE), cluster_listen=self.endpoint(LINK))
        self.install("coordinator", listen=self.endpoint(COORDINATOR), cluster_listen=self.endpoint(GROUP),
                     client_ca="etc/custos/ca.crt", client_certificate="etc/custos/coordinator.crt",
                     client_key="etc/custos/coordinator.key")
        self.tpm.switch_on()

    def start_requested(self) -> None:
        """Starts the services that a command has asked SYSTEMCTL for."""
        for service in self.SERVICES:
            request = self.folder / f"start-{service}"
            if request.exists():
                self.start(service)
                request.unlink()

    def kill(self) -> None:
        for service in self.SERVICES:
            self.processes.kill(f"{self.name}-{service}")


class Host(Machine):
    def prepare(self) -> None:
        """Brings the host to the state after `apt install custos-host`."""
        # The logs of the real kernel and of systemd belong to another boot.
        self.install("host", event_log="boot.bin", ima_log="", os_log="",
                     credentials="etc/custos/credentials")
        self.tpm.certify()

    def boot(self, kernel: str) -> None:
        """Measures a boot of this kernel into the TPM, and starts the agent."""
        self.tpm.switch_on()
        done = self.processes.run(
            self.shell(f"measured-boot --like-grub --tcti {self.tpm.tcti} --log boot.bin --kernel {kernel}"))
        if done.returncode != 0:
            raise Failed(f"{self.name} did not boot: {done.stderr}")
        self.start("host")

    def switch_off(self) -> None:
        self.processes.stop(f"{self.name}-host")
        self.tpm.switch_off()
