"""Servers with the recorded firmware of real models. Each has its own boot options, SMBIOS table, partition
table, UUIDs and initrd."""

import pathlib
import struct
import tempfile
import uuid

from hosts.recorded_log import EV_NO_ACTION, Boot
from joined_site import JoinedSiteTest, named
from outside_data import outside_data
from root.boot_folder import BootFolder
from stack import Stack, wait_for

MODELS = {"hpe": "hpe-dl160-gen10", "dell": "dell-poweredge-r340", "smc": "supermicro-h12ssl"}
FIRMWARE_PCRS = (0, 1, 2, 3, 5, 6)
EV_SEPARATOR, EV_TABLE_OF_DEVICES = 0x4, 0xB
EV_VARIABLE, EV_BOOT_VARIABLE, EV_GPT, EV_ACTION = 0x80000001, 0x80000002, 0x80000006, 0x80000007
SHA256 = 11


def recorded(name):
    return Boot(outside_data(f"servers-and-tpms/firmware/{name}.bin"))


def value_of(event):
    return event.data[32 + 2 * struct.unpack_from("<Q", event.data, 16)[0]:]


def variable(name, value):
    guid = uuid.UUID("8be4df61-93ca-11d2-aa0d-00e098032b8c").bytes_le
    return guid + struct.pack("<QQ", len(name), len(value)) + name.encode("utf-16-le") + value


def first_in(boot, pcr):
    return next(e for e in boot.events if e.pcr == pcr and e.kind != EV_SEPARATOR)


def with_card(boot):
    first_in(boot, 2).measure(b"a foreign option ROM")


class Server:
    def __init__(self, folder, model, serial):
        self.model, self.serial, self.name = model, serial, f"{model}-{serial}"
        self.files = BootFolder(folder / f"files-{self.name}")
        self.firmware, self.changes = 1, []
        self.install("6.1.0-1")

    def install(self, kernel, arguments=""):
        self.files.install(kernel, f"{kernel} on {self.name}".encode(), text=kernel.encode())
        self.files.choose(kernel, f"root=UUID={uuid.UUID(int=self.serial)} ro {arguments}".strip())

    def make_own(self, event):
        if event.kind == EV_BOOT_VARIABLE and b"O\0r\0d\0e\0r" not in event.data[:50]:
            start = len(event.data) - len(value_of(event)) + 6  # The option's description begins here.
            event.data = event.data[:start] + bytes([64 + self.serial]) + event.data[start + 1:]
            event.measure(event.data if self.model == "smc" else value_of(event))
        elif event.kind == EV_GPT:
            event.data = event.data[:56] + bytes([self.serial]) + event.data[57:]
            event.measure(event.data)
        elif event.kind == EV_TABLE_OF_DEVICES:
            event.measure(f"{self.name} {self.firmware}".encode())

    def boot(self):
        """Returns the model's firmware, followed by shim, GRUB and the installed kernel."""
        out = recorded(MODELS["dell"])  # Its header names only SHA-256.
        out.events = [e for e in recorded(MODELS[self.model]).events
                      if e.pcr in FIRMWARE_PCRS and e.kind != EV_NO_ACTION]
        for event in out.events:
            self.make_own(event)
        code = [e for e in out.events if e.pcr == 0][-2]
        code.measure(f"{self.model} {self.firmware}".encode())
        out.events += [e for e in self.files.measured().events if e.pcr not in FIRMWARE_PCRS]
        for event in out.events:
            event.digests = {SHA256: event.digests[SHA256]}
        for change in self.changes:
            change(out)
        return out


class FleetTest(JoinedSiteTest):
    """Each test gets a site as after `custos init`: enrolment is closed, and no TPM or image is trusted."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-fleet-")))
        self.start_site(Stack(self.folder, self.binaries))

    def add(self, model, serial, *, has_certificate=False, token=None, prepare=None):
        s, server = self.stack, Server(self.folder, model, serial)
        if not has_certificate:
            self.new_tpm(server)
        s.add_host(server.name, "6.1.0-1")
        if prepare:
            prepare(server)
        self.power_on(server)
        s.agent(server.name, "join", token or self.token(), check=False)
        return server

    def new_tpm(self, server):
        state = self.folder / f"tpm-{server.name}/state"
        state.mkdir(parents=True, exist_ok=True)
        self.stack.run("swtpm_setup", "--tpm2", "--overwrite", "--tpmstate", state, "--pcr-banks",
                       "sha256,sha384")

    def power_off(self, server):
        for process in server.name, f"tpm-{server.name}":
            if process in self.stack.children or process in self.stack.pids:
                self.stack.stop(process)

    def power_on(self, server, unlogged=(), has_log=True):
        s, boot = self.stack, server.boot()
        self.power_off(server)
        s.start_tpm(server.name)
        s.hosts[server.name]["log"].write_bytes(boot.log() if has_log else b"")
        other_bank = [] if has_log else [f"{pcr}:sha384={'5a' * 48}" for pcr in range(8)]
        s.run("tpm2_pcrextend", "-T", s.hosts[server.name]["tcti"], *other_bank,
              *(f"{pcr}:sha256={'5a' * 32}" for pcr in unlogged), *boot.extensions())
        self.start_agent(server.name)

    def comes_back(self, server, **how):
        """Reboots a server, and returns whether it is attested."""
        self.power_on(server, **how)
        verdict = wait_for(f"{server.name} has a verdict", lambda: (
            now := self.stack.status_of(server.name))["state"] in ("attested", "failed") and now)
        self.wait_connected(server.name)
        return verdict["state"] == "attested"

    def attests(self, server):
        return self.stack.agent(server.name, "attest", check=False).returncode == 0

    def announce(self, server):
        return self.stack.agent(server.name, "--event-log", self.stack.hosts[server.name]["log"], "announce",
                                "--boot", server.files.boot, "--esp", server.files.esp, check=False)

    def question(self, *arguments):
        return self.custos("host", "approve", *(arguments or ["--all"]), "--dry-run")

    def approve(self, *arguments, code=0):
        return self.script("host", "approve", *arguments, "--yes", code=code)

    def approve_unusual(self, host, *options, code=0):
        return self.approve(host, *options, *named(self.stack, host, *options), code=code)
