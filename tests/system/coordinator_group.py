"""More coordinators for a stack that has one. They are named c2, c3 and so on, and the stack's own is c1."""

import json
import ssl
import urllib.error
import urllib.request

from ports import free_ports
from stack import wait_for


class CoordinatorGroup:
    """Takes the running coordinator of the stack over, and restarts it with `options` as c1."""

    def __init__(self, stack, options=()):
        self.stack = stack
        self.options = options
        stack.stop("coordinator")
        self.members = {"c1": {"dir": stack.folder / "coordinator/data", "port": stack.coordinator_port,
                               "ops": stack.coordinator_ops, "link": free_ports(1)}}
        self.start("c1")

    def url(self, name):
        return f"https://127.0.0.1:{self.members[name]['port']}"

    def command(self, name):
        member = self.members.setdefault(name, {"dir": self.stack.folder / name, "port": free_ports(1),
                                                "ops": free_ports(1), "link": free_ports(1)})
        client = self.stack.folder / "coordinator/coordinator-client"
        return [self.stack.binaries / "custos-coordinator", "--data-dir", member["dir"],
                "--member-name", name,
                "--listen", f"127.0.0.1:{member['port']}", "--cluster-listen", f"127.0.0.1:{member['link']}",
                "--ops-listen", f"127.0.0.1:{member['ops']}", "--addresses", "127.0.0.1",
                "--client-ca", self.stack.admin / "ca.crt", "--client-certificate", f"{client}.crt",
                "--client-key", f"{client}.key", "--log-format", "json", *self.options]

    def start(self, name, ready=True):
        self.stack.start(name, *self.command(name))
        if ready:
            self.stack.ready(name, self.members[name]["ops"])

    def join(self, name, through="c1"):
        self.stack.run(*self.command(name), "join", self.url(through))
        self.start(name)

    def status(self, name):
        """Returns the group as the API at this coordinator's address shows it, or None if it is silent."""
        context = ssl.create_default_context(cafile=self.stack.admin / "trusted.pem")
        context.load_cert_chain(self.stack.admin / "admin.crt", self.stack.admin / "admin.key")
        try:
            with urllib.request.urlopen(f"{self.url(name)}/api/custos/v1/coordinators", timeout=1,
                                        context=context) as answer:
                return json.load(answer)
        except (urllib.error.URLError, OSError):
            return None

    def active(self, ask):
        status = self.status(ask) or {"coordinators": []}
        return next((one["name"] for one in status["coordinators"] if one["active"]), None)

    def wait_voters(self, names):
        """Waits until exactly these coordinators vote and answer. Returns the active one."""
        def all_vote():
            rows = (self.status(names[0]) or {"coordinators": []})["coordinators"]
            return (sorted((r["name"], r["answers"]) for r in rows if r["votes"]) ==
                    [(name, True) for name in sorted(names)] and self.active(names[0]))
        return wait_for(f"{', '.join(names)} vote", all_vote)
