"""The steps of the demo, which use the commands of docs/start/first-steps.md."""

from __future__ import annotations

import json
import pathlib
import re
import secrets
import shlex
from typing import Any

from folder_machine import COORDINATOR, GROUP, NODE, Host, Machine, Server
from loopback import Ports
from processes import Failed, Processes, Stopped
from screen import Screen
from terminal import run_at_terminal

GET_KEY = "custos-host get-key data | sha256sum"
KEY_FILE = "etc/custos/keys/data.ckek"
KERNELS = ("6.1.0-1", "6.1.0-2", "6.1.0-3")
# The exit codes of custos-host (docs/reference/troubleshooting.md).
NOT_APPROVED, NOT_ATTESTED, FORBIDDEN = 1, 69, 77


class Story:
    def __init__(self, screen: Screen, processes: Processes) -> None:
        self.screen = screen
        self.processes = processes
        self.ports = Ports()
        port = self.ports.take(GROUP + 1)
        self.servers = [Server(processes, f"n{i}", f"127.0.0.{i}", port) for i in (1, 2, 3)]
        self.admin = self.servers[0]  # `custos init` leaves a login there.
        self.first, self.second = (Host(processes, f"web-{i}", f"127.0.0.1{i}", port) for i in (1, 2))
        self.invitations = ""  # The output of `custos init`.
        self.key_digest = ""

    def do(self, machine: Machine, command: str, shown: str = "", code: int = 0) -> str:
        """Shows and runs a command, and returns its output. Only the lines that match `shown` appear.
        Raises Failed, after showing all lines, unless the command exits with `code`."""
        self.screen.command(machine.name, command)
        status, output = run_at_terminal(self.processes, machine.shell(command), self.start_services)
        self.screen.output(output.replace(f"{machine.folder}/", "/"), shown if status == code else "")
        if status != code:
            raise Failed(f"the last command exited with {status} instead of {code}")
        return output

    def start_services(self) -> None:
        for server in self.servers:
            server.start_requested()

    def ask(self, machine: Machine, command: str) -> Any:
        """Runs a command that only reads, without showing it. Returns its JSON, or {} if it has none."""
        return json.loads(self.processes.run(machine.shell(command)).stdout or "{}")

    def node_status(self, server: Server) -> Any:
        return self.ask(self.admin, f"custos cluster status --json --node https://{server.endpoint(NODE)}")

    def wait_for_servers(self) -> None:
        """Waits until all servers vote and agree, and the hosts have been sent all their addresses."""
        def agree() -> bool:
            statuses = [self.node_status(server) for server in self.servers]
            roles = sorted(member["role"] for member in statuses[0].get("members", []))
            states = {(one.get("leader"), one.get("state_hash")) for one in statuses}
            return roles == ["leader", "voter", "voter"] and len(states) == 1

        def are_known() -> bool:
            kinds = sorted(one["kind"] for one in self.ask(self.admin, "custos services list --json"))
            return (kinds == sorted(["attestation", "kms"] * len(self.servers)) and
                    self.ask(self.admin, "custos services drift --json").get("health") == "OK")
        self.processes.wait("n1-node", "all servers have the same configuration", agree)
        self.processes.wait("n1-coordinator", "the hosts know all servers", are_known)

    def expect_same_key(self) -> None:
        if self.do(self.first, GET_KEY).split()[-2] != self.key_digest:
            raise Failed("web-1 got another key than before")

    def run(self) -> None:
        self.screen.say("Custos gives keys only to hosts that prove what they booted. These are the real "
                        "programs. Each machine is a temporary folder with a software TPM, and the demo "
                        "stands in for its firmware and systemd. It hides tokens, and marks omitted output "
                        "with [...].")
        self.create_site()
        self.add_host()
        self.lose_servers()
        self.refuse_other_host()
        self.change_kernel()

    def create_site(self) -> None:
        self.screen.step("Create a site of three servers")
        for server in self.servers:
            server.prepare()
        self.invitations = self.do(self.admin, "custos init demo", shown="is running")
        for server, command in zip(self.servers[1:], re.findall(r"custos join \S+", self.invitations)):
            self.do(server, command, shown="joined the site")

    def join(self, host: Host, invitation: str, shown: str) -> None:
        host.prepare()
        host.boot(KERNELS[0])
        token = re.findall(r"custos_host_\S+", invitation)[0]
        self.do(host, f"custos-host join {token}", shown, NOT_APPROVED)

    def add_host(self) -> None:
        self.screen.step("A host joins, you approve its boot, and it gets a key")
        self.join(self.first, self.invitations, shown="has joined|is not attested")
        self.do(self.admin, "custos host approve web-1 --as-image web", shown="Type yes|is attested")
        self.key_digest = self.do(self.first, GET_KEY).split()[-2]

    def lose_servers(self) -> None:
        self.screen.step("Two servers die, and the same key still comes")
        self.wait_for_servers()
        lost = self.servers[:2]
        for server in lost:
            server.kill()
        self.reboot(KERNELS[0])
        self.screen.event("n1 and n2 are killed, and web-1 reboots")
        self.expect_same_key()
        for service in Server.SERVICES:
            for server in lost:
                server.start(service)
        self.screen.event("n1 and n2 start again")
        self.wait_for_servers()

    def refuse_other_host(self) -> None:
        self.screen.step("Another host is refused that key, even after you approve it")
        self.join(self.second, self.do(self.admin, "custos host join-token"), shown="has joined")
        self.do(self.admin, "custos host approve web-2", shown="Type yes|is attested")
        (self.second.folder / "copy.ckek").write_bytes((self.first.folder / KEY_FILE).read_bytes())
        self.screen.event("web-2 gets a copy of web-1's data.ckek")
        self.do(self.second, "custos-host get-key --ciphertext copy.ckek >/dev/null", code=FORBIDDEN)

    def reboot(self, kernel: str) -> Any:
        """Reboots web-1, and returns its status once a server has judged the boot."""
        def judged() -> Any:
            status = self.ask(self.first, "custos-host status")
            return status if status.get("state") == "attested" or status.get("check") else None
        self.first.switch_off()
        self.first.boot(kernel)
        return self.processes.wait("web-1-host", "a server has judged web-1", judged)

    def boot_refused(self, kernel: str) -> None:
        if self.reboot(kernel).get("check") != "base-image":
            raise Failed(f"web-1 was not refused for booting the kernel {kernel}")

    def change_kernel(self) -> None:
        self.screen.step("A changed kernel is refused until you approve it")
        self.boot_refused(KERNELS[1])
        self.screen.event("web-1 reboots with another kernel")
        self.do(self.first, "custos-host get-key data >/dev/null", code=NOT_ATTESTED)
        self.do(self.admin, "custos host approve web-1", shown="changed: |Type yes")
        self.expect_same_key()

    def point_to_guide(self, guide: pathlib.Path) -> None:
        self.screen.say(f"To set up a real site, begin with `custos init prod`, and follow {guide}")

    def keep(self, has_console: bool) -> None:
        """Leaves the site running until a signal arrives, with a refused boot to approve."""
        self.screen.step("Try it yourself")
        password = secrets.token_urlsafe(12)
        (self.admin.folder / "password").write_text(password)
        self.do(self.admin, "custos password --password-file password")
        self.boot_refused(KERNELS[2])
        self.screen.event("web-1 reboots with a third kernel")
        self.screen.say("The site runs until you press Control-C here. In another terminal:")
        self.screen.to_type(f"cd {shlex.quote(str(self.processes.folder))}",
                            "sh n1/run custos host list", "sh n1/run custos host approve web-1",
                            f"sh web-1/run {GET_KEY}")
        self.screen.say("Or use the console, whose certificate your browser does not know yet:" if has_console
                        else "This build has no console; `./dev demo --keep` builds it. The API is at:")
        self.screen.to_type(f"https://{self.admin.endpoint(COORDINATOR)}/   user: admin   "
                            f"password: {password}")
        try:
            while True:
                self.screen.event(f"{self.processes.next_to_end()} has ended")
        except Stopped:
            pass  # This is the normal end.
