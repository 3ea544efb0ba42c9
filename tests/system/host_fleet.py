"""Simulated hosts (host-fleet) and a coordinator that has nothing but them: no nodes, no key
server, no TPMs. For tests and benchmarks of what the coordinator does with many hosts."""

import http.client
import json
import pathlib
import ssl
import time

from line_console import Console
from stack import HERE, Failed, Stack, wait_for

CLUSTERS = "/api/custos/v1/clusters"
INFRASTRUCTURE = "/api/vcenter/trusted-infrastructure"
CLUSTER = "fleet"
TRUSTED = f"{INFRASTRUCTURE}/trusted-clusters/{CLUSTER}"
ANSWER_SECONDS_MAX = 120


def ranges(numbers):
    """As the fleet's console takes them."""
    return numbers if isinstance(numbers, str) else ",".join(str(n) for n in numbers)


class HostFleet(Console):
    """One process with many hosts, each named host-NNNN. `behave` and the others take "all", a text
    as "3,10-19", or numbers."""

    def __init__(self, binaries, folder, management_ca, hosts, outbound=False):
        members = pathlib.Path(folder) / "members.json"
        super().__init__([pathlib.Path(binaries) / "host-fleet", "--hosts", hosts,
                          "--management-ca", management_ca, "--members", members,
                          *(["--outbound"] if outbound else [])])
        self.members = json.loads(members.read_text())

    def behave(self, hosts, *how):
        self.tell("behave", ranges(hosts), *how)

    def report(self, hosts="all"):
        """By name: revision, fingerprint, "applied" (every change in its order), "requests"."""
        return {h["host"]: h for h in json.loads(self.tell("report", ranges(hosts)))}

    def forget(self, hosts="all"):
        self.tell("forget", ranges(hosts))

    def wipe(self, hosts):
        self.tell("wipe", ranges(hosts))


class FleetStack(Stack):
    """A coordinator, its administrator, and a fleet that is the trusted cluster `fleet`."""

    def __init__(self, folder, binaries, hosts, coordinator_options=(), before=None, outbound=False):
        super().__init__(folder, binaries, before=before)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.admin.mkdir()
        self.coordinator_options = coordinator_options
        self.connection = None
        self.fleet = None
        self.outbound = outbound
        self.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                 "-nodes", "-days", "30", "-subj", "/CN=Management CA", "-keyout",
                 self.admin / "ca.key", "-out", self.admin / "ca.crt")
        self.run(HERE / "make_client_cert.sh", self.admin, "admin")
        try:
            self.fleet = HostFleet(binaries, self.folder, self.admin / "ca.crt", hosts, outbound)
            self.start_coordinator(*coordinator_options)
        except BaseException:
            self.close()
            raise

    def make_coordinator_certificate(self, folder):
        self.run(HERE / "make_client_cert.sh", self.admin, "coordinator")
        for kind in ("crt", "key"):
            (self.admin / f"coordinator.{kind}").rename(folder / f"coordinator-client.{kind}")

    def close(self):
        if self.connection:
            self.connection.close()
        if self.fleet:
            self.fleet.close()
        super().close()

    # ---- calls --------------------------------------------------------------------------------

    def _connect(self):
        context = ssl.create_default_context(cafile=self.admin / "trusted.pem")
        context.load_cert_chain(self.admin / "admin.crt", self.admin / "admin.key")
        self.connection = http.client.HTTPSConnection("127.0.0.1", self.coordinator_port,
                                                      timeout=ANSWER_SECONDS_MAX, context=context)

    def ask(self, method, path, body=None):
        """Status and JSON (None: there is none) of an answer to the administrator."""
        if self.connection is None:
            self._connect()
        try:
            self.connection.request(method, path, None if body is None else json.dumps(body),
                                    {"Content-Type": "application/json"})
            answer = self.connection.getresponse()
            text = answer.read()
        except (OSError, http.client.HTTPException):
            self.connection.close()
            self.connection = None
            raise
        return answer.status, json.loads(text or "null")

    def good(self, method, path, body=None):
        status, answer = self.ask(method, path, body)
        if status >= 300:
            raise Failed(f"{method} {path}: {status} {answer}")
        return answer

    def start_task(self, method, path, body=None):
        """The id of the task that the call became."""
        return self.good(method, path + ("&" if "?" in path else "?") + "vmw-task=true", body)

    def task(self, task_id):
        return self.good("GET", f"/api/cis/tasks/{task_id}")

    def ended(self, task_id, seconds=60):
        """The task when it has ended, and after how many seconds that was seen."""
        began = time.monotonic()
        while True:
            now = self.task(task_id)
            if now["status"] in ("SUCCEEDED", "FAILED"):
                return now, time.monotonic() - began
            if time.monotonic() > began + seconds:
                raise Failed(f"not ended within {seconds} s: {str(now)[:2000]}")
            time.sleep(0.05)

    # ---- the cluster --------------------------------------------------------------------------

    def add_hosts(self):
        self.good("POST", CLUSTERS, {"id": CLUSTER, "type": "trusted"})
        if not self.outbound:
            self.good("POST", f"{CLUSTERS}/{CLUSTER}/members", {"members": self.fleet.members})
            return
        # The coordinator refuses the connections of hosts that are no members yet.
        task = self.start_task("POST", f"{CLUSTERS}/{CLUSTER}/members", {"members": self.fleet.members})
        wait_for("the hosts are members", lambda: self.good("GET", f"{CLUSTERS}/{CLUSTER}/members"))
        self.fleet.tell("connect", self.coordinator_port)
        if (added := self.ended(task)[0])["status"] != "SUCCEEDED":
            raise Failed(f"adding the hosts: {added.get('error')}")

    def register_services(self):
        """Two that hosts can be told to use; the first is used from now on."""
        first, self.second = (
            self.good("POST", f"{INFRASTRUCTURE}/attestation/services",
                      {"address": {"hostname": f"{name}.example", "port": 443},
                       "trusted_CA": {"cert_chain": [(self.admin / "ca.crt").read_text()]},
                       "group": "group", "trust_authority_cluster": "authority"})
            for name in ("first", "second"))
        self.second_is_used = False
        task, _ = self.ended(self._use(first))
        if task["status"] != "SUCCEEDED":
            raise Failed(f"the first service: {task.get('error')}")

    def _use(self, service):
        return self.start_task("POST", f"{TRUSTED}/attestation/services",
                               {"type": "SERVICE", "service": service})

    def change(self):
        """Starts a configuration call that changes what every host uses; its task."""
        self.second_is_used = not self.second_is_used
        if self.second_is_used:
            return self._use(self.second)
        return self.start_task("DELETE", f"{TRUSTED}/attestation/services/{self.second}")

    def remediate(self):
        return self.start_task("PATCH", f"{TRUSTED}/services-applied-config")


def resident_kib(pid):
    for line in pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines():
        if line.startswith("VmRSS:"):
            return int(line.split()[1])
    raise Failed(f"no VmRSS of {pid}")
