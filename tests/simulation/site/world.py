"""One running site beside its model. Steps act on both through this class, which records what they do."""

import base64
import collections
import dataclasses
import itertools
import json
import pathlib
import re
import shlex
import subprocess

from machines import PATH
from model import Machine, Model, Provider
from rig.callers import API, AUTHORITY, NODE_PORT, Answer, Caller
from rig.agents import Agent, Board, read_volume
from rig.backups import SECRET_FILE, Backups
from rig.servers import Servers
from stack import Failed, wait_for

MACHINES = ("m1", "m2", "m3", "m4")
OPERATOR = "operator"
WRONG_OPTIONS, BAD_INPUT, INTERNAL_ERROR, UNFINISHED = 64, 65, 70, 75
CONSENT = re.compile(r"--yes|Custos-Confirm: yes")
TOKEN = re.compile(r"[\w-]{90,}")
UNKNOWN_WORDS = re.compile(r"--help` for more information|is not a command|no command")


class Violation(Exception):
    """The site has broken a promise. `kind` is the same for all failures that shrinking treats as equal."""

    def __init__(self, kind, detail):
        super().__init__(f"{kind}: {detail}")
        self.kind, self.detail = kind, detail


class Unsupported(Exception):
    """An earlier release lacks the command or the option."""


@dataclasses.dataclass
class KeyFile:
    """What the operator knows of a key besides the model."""
    secret: bytes
    machine: str  # The machine and the disk that have its file.
    disk: int
    ciphertext: bytes = b""
    id: str = ""
    was_erased: bool = False  # Its disk can come back only as a copy, which may be older than the key.
    was_forgotten: bool = False  # The register may lack it.
    is_abandoned: bool = False  # The operator has removed it from the register.


@dataclasses.dataclass
class Kept:
    """What the operator keeps for later steps."""
    export: object = None  # The configuration in site.yaml.
    exported_labels: dict = None  # Its images, by their stored names.
    backup: object = None
    earlier_backups: list = dataclasses.field(default_factory=list)  # Those since the last rekey.
    failed_nights: set = dataclasses.field(default_factory=set)  # The servers whose last night has failed.
    unbound: dict = dataclasses.field(default_factory=dict)  # A volume's UUID -> its machine.
    token: dict = None  # A join token that was not used at once.
    lost_disks: dict = dataclasses.field(default_factory=dict)  # Of the last recovery or restore, by name.
    snapshot: str = None  # The server that has one.
    renewed: set = dataclasses.field(default_factory=set)  # The nodes with a newer key than any snapshot.
    refusal: str = ""  # The text with which the last step has failed.
    last_change: int = 0
    rekeys: int = 0
    restored: bool = False
    has_open_list: bool = False  # Keys that the site does not know may get in.
    has_stored_secret: bool = False  # A server may have the recovery secret, which a rekey then replaces.
    lost_records: bool = False  # An audit log was lost or rolled back, which the report may show.
    needs_a_backup: bool = False  # Restored primary keys are not confirmed.
    stolen_primaries: set = dataclasses.field(default_factory=set)  # Those that a rekey has yet to delete.
    dated: set = dataclasses.field(default_factory=set)  # Certificates from an earlier release expire.
    key_names: set = dataclasses.field(default_factory=set)
    other_names: set = dataclasses.field(default_factory=set)  # Names that may have keys despite a rename.
    tried_advice: set = dataclasses.field(default_factory=set)
    quarantine_names: dict = dataclasses.field(default_factory=dict)  # The model's name -> the site's.


class World:
    def __init__(self, stock, binaries, upgrade, plug_in, is_earlier, patience):
        self.patience = patience  # The seconds for which a list may lag, or a host may wait for its key.
        self.folder, self.stock = pathlib.Path.cwd(), stock
        self.upgrade, self.is_earlier = upgrade, is_earlier  # Newer programs, and whether these are old.
        self.numbers = itertools.count(1)
        self.model = Model(machines={name: Machine(f"t{name[1:]}", next(self.numbers)) for name in MACHINES})
        self.servers = Servers(self.folder, binaries)
        self.agents = {name: Agent(self.folder / name, plug_in) for name in MACHINES}
        self.boards, self.files, self.backups = {}, {}, Backups(self.folder)
        self.callers = {OPERATOR: Caller(home=self.folder / ".config")}
        self.actor, self.uses_api = OPERATOR, False
        self.is_choosing = False  # A replay may also take steps that a seed would not choose.
        self.kept = Kept(has_open_list=is_earlier, has_stored_secret=is_earlier)
        self.changes = {}  # The number of a change -> the configuration before and after it, and its right.
        self.transcript, self.commands = [], set()
        self.answers = []  # The commands of the current step, with their answers.
        self.releases = collections.Counter()  # Releases of keys that the audit logs have not shown yet.
        self.node_records = []  # The lines that the last step has added to the logs of nodes.
        self.unread_records = []  # Those that the current step has added so far.
        self.check_refusal = lambda records: None  # This is called after a refusal for lack of consent.
        self.findings = []

    @property
    def config(self):
        return self.model.config

    @property
    def server(self):
        """The name of a healthy server."""
        return next(name for name in self.model.servers if name not in self.model.fault)

    def set_up(self):
        self.servers.up()
        self.servers.add("n1")
        made = self.on_server("n1", f"custos --json init prod --node-key file {self.new_secret_option()}")
        self.custos("login " + made.json["login_token"], must=True)
        [primary] = self.primary_keys("disk")
        self.config.providers["disk"] = Provider((primary,), primary)
        self.custos("provider set disk --calls-per-second 100000", must=True)
        self.backups.collect(self.servers)

    def new_secret_option(self):
        """Names a file for a new recovery secret. An earlier release chooses the file itself."""
        return "" if self.is_earlier else f"--secret-file {SECRET_FILE}-{next(self.numbers)}"

    def role_of(self, credential):
        return "administrator" if credential == OPERATOR else self.config.people[credential.split("#")[0]]

    def note(self, text):
        self.transcript.append(f"# {text}")

    def complain(self, kind, detail):
        """Records a failure after which the model is still right, so that the history can go on."""
        self.findings.append(Violation(kind, detail))

    def _record(self, line, answer):
        shown = TOKEN.sub("$TOKEN", line)
        if TOKEN.fullmatch(answer.out.strip()):
            shown = re.sub(r"^[^#]*[^# ]", r"TOKEN=$(\g<0>)", shown)
        reason = " ".join((answer.err or answer.out).split())[:200]
        self.transcript.append(shown + ("" if answer else f"  # fails with {answer.code}: {reason}"))
        self.answers.append((line, answer))
        if self.is_earlier and "expected no such member" in answer.out:
            raise Unsupported(line)
        if answer.code == WRONG_OPTIONS and UNKNOWN_WORDS.search(answer.err):
            raise (Unsupported if self.is_earlier else Failed)(f"{line}: {answer.err}")
        if answer.code == INTERNAL_ERROR or answer.code < 0 or "INTERNAL_SERVER_ERROR" in answer.out:
            raise Violation("internal error", f"{shown}: {answer.text}")
        if answer:
            self.commands.add(" ".join(line[max(line.find("custos "), line.find("custos-host "),
                                                0):].replace(" --json", "").split()[:3]))
        return answer

    def run(self, command, caller=OPERATOR, settings=None):
        trusted = self.folder / ".config/custos/context/ca.crt"
        done = subprocess.run(command, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL,
                              env={
            "PATH": PATH, "HOME": self.folder, **self.servers.environment(), **(settings or {}),
            **self.callers[caller].environment(self.server, trusted)})
        return Answer(done.returncode, done.stdout, done.stderr)

    def require(self, answer, must=True):
        """Fails if an administrator's valid command was refused although all servers are healthy."""
        if must and not answer and self.role_of(self.actor) == "administrator" and not self.model.fault:
            raise Violation("a valid command is refused", f"{self.answers[-1][0][:80]}: {answer.text}")
        return answer

    def custos(self, words, must=False):
        """Runs `custos` as the current actor. If it asks for --yes, runs it again with that."""
        command = [self.servers.binaries / "custos", *shlex.split(words)]
        if self.model.fault[:1] == ("cut_off",):
            # Its coordinator soon drops the calls that it forwards, and their outcome would be unknown.
            self.eventually("a cut-off coordinator stays healthy", lambda: bool(
                self.callers[OPERATOR].call(self.model.fault[1], "GET", "/healthz")) and self.model.fault[1])
        actor = "" if self.actor == OPERATOR else f"  # as {self.actor}"
        self.read_records()
        answer = self._record(f"custos {words}{actor}", self.run(command, self.actor))
        if answer.code in (WRONG_OPTIONS, BAD_INPUT) and "--yes" in answer.err:
            self.check_refusal(self.read_records())
            options, separator, operands = words.partition(" -- ")
            words = f"{options} --yes{separator}{operands}"
            answer = self._record(f"custos {words}{actor}",
                                  self.run([command[0], *shlex.split(words)], self.actor))
        return self.require(answer, must)

    def was_confirmed(self):
        return bool(CONSENT.search(self.answers[-1][0]))

    def read_records(self):
        """Returns the lines that the logs of the nodes have gained since the last call."""
        lines = self.servers.new_records()
        self.unread_records += lines
        return lines

    def look(self, words):
        """Runs a command that only reads, as the operator and without a record."""
        return self.run([self.servers.binaries / "custos", *shlex.split(words)])

    def call(self, method, path, body=None, must=False):
        """Calls the API as the current actor, and confirms the change if the site asks for that."""
        self.read_records()
        for headers in {}, {"Custos-Confirm": "yes"}:
            if headers:
                self.check_refusal(self.read_records())
            answer = self.callers[self.actor].call(self.server, method, path, body, headers=headers)
            options = [f"--header '{name}: {value}'" for name, value in headers.items()]
            options += [] if body is None else [f"--json '{json.dumps(body)}'"]
            if "unconfirmed" not in self._record(f"api {method} {path} {' '.join(options)}", answer).out:
                break
        return self.require(answer, must)

    def change(self, words, method, path, body=None, must=False):
        """Makes a change with the command or with the call, whichever this step has chosen."""
        return self.call(method, path, body, must) if self.uses_api else self.custos(words, must)

    def get(self, path):
        answers = []
        self.eventually("the coordinator does not answer", lambda: (
            answers.append(self.callers[OPERATOR].call(self.server, "GET", path)) or
            (not answers[-1] and f"GET {path}: {answers[-1].code} {answers[-1].text}")))
        return answers[-1].json

    def stored(self, kind):
        return {one["name"]: one["object"] for one in self.get(f"{AUTHORITY}/configuration/{kind}")}

    def primary_keys(self, provider):
        return tuple(one["id"] for one in self.stored("key-providers")[provider]["primary_keys"])

    def on_server(self, name, script, must=True):
        done = self.servers.machines[name].run(script, check=False)
        return self.require(self._record(f"ssh {name} {script}", Answer(done.returncode, done.stdout,
                                                                        done.stderr)), must)

    def on_host(self, machine, words):
        command = self.agents[machine].command(self.servers.binaries / "custos-host", "--socket",
                                               self.agents[machine].socket, *shlex.split(words))
        return self._record(f"ssh {machine} custos-host {words}", self.run(command))

    def eventually(self, kind, problem):
        """Waits until `problem` returns nothing. Fails with its last text if that takes too long."""
        seen = []
        try:
            wait_for(kind, lambda: seen.append(problem()) or not seen[-1], self.patience)
        except Failed:
            raise Violation(kind, seen[-1]) from None

    def expect(self, kind, problem):
        """Works like eventually(), but lets the history go on. It does not wait for the same kind again."""
        if all(one.kind != kind for one in self.findings):
            try:
                self.eventually(kind, problem)
            except Violation as wrong:
                self.findings.append(wrong)

    def power_off(self, name):
        self.agents[name].cut_power()
        self.model.machines[name].runs = False

    def power_on(self, name, called=None):
        """Boots or reboots a machine. A member's agent uses the member's name, as the manual advises."""
        self.power_off(name)
        machine = self.model.machines[name]
        machine.called, machine.runs = called or self.model.member_name(machine) or machine.called, True
        self.note(f"{name} boots {machine.firmware} and {machine.kernel} with the TPM {machine.tpm} and the "
                  f"disk {machine.disk}, as {machine.called}")
        if machine.tpm not in self.boards:
            self.boards[machine.tpm] = Board(self.stock, machine.tpm)
        log = self.stock / f"{machine.firmware}-{machine.kernel}.log"
        self.boards[machine.tpm].boot(log)
        self.agents[name].start(self.servers.binaries / "custos-host", self.servers.environment(),
                                machine.called, self.boards[machine.tpm], log)

    def running(self):
        return [name for name, machine in self.model.machines.items() if machine.runs]

    def file_of(self, key):
        """Returns the path of a key's ciphertext, or None if its disk was erased."""
        file = self.files[key]
        is_there = self.model.machines[file.machine].disk == file.disk
        return self.agents[file.machine].keys / f"{key}.ckek" if is_there else None

    def copy_ciphertexts(self):
        """Copies the hosts' files, which they may have rewrapped. See docs/reference/formats.md."""
        for name, file in self.files.items():
            if (path := self.file_of(name)) and path.exists():
                file.ciphertext = path.read_bytes()
            _read_primary(self.model.keys[name], file.ciphertext)

    def ciphertext_of(self, name, machine):
        """Returns the ciphertext and the context of a key, or of a volume on that machine's disk."""
        if name in self.files:
            return self.files[name].ciphertext, b""
        found = read_volume(self.agents[machine].volumes / name)
        _read_primary(self.model.volumes[name], found[0])
        return found

    def volumes_of(self, machine):
        """Yields the bound volumes on a machine's disk, after giving the model that copy of their header."""
        for name in self.model.volumes:
            if (self.agents[machine].volumes / name).exists():
                self.ciphertext_of(name, machine)
                yield name

    def settle(self, restarted=None):
        """Waits until the healthy servers agree, have an active coordinator, and count on each other. The
        programs of the server `restarted` are started again if they end meanwhile, as systemd does."""
        healthy = [name for name in self.model.servers if name not in self.model.fault]

        def problem():
            if restarted and self.servers.ended_units(restarted):
                self.servers.systemctl("start", [restarted])
            states = set()
            for name in healthy:
                node = self.callers[OPERATOR].call(name, "GET", "/cluster/v1/status", port=NODE_PORT)
                group = self.callers[OPERATOR].call(name, "GET", f"{API}/coordinators")
                if not node or not group:
                    return node.text + group.text
                states.add((node.json["state_hash"], node.json["applied_index"]))
                possible = self.model.servers if "fill_disk" in self.model.fault else healthy
                coordinators = group.json["coordinators"]
                if node.json.get("leader") not in possible or not any(
                        one["active"] and one["name"] in possible for one in coordinators):
                    return node.text + group.text
                # Two servers need each other until one has given up its vote.
                if len(self.model.servers) == len(healthy) == 2 and group.json["log"] == "embedded" and (
                        all(one["votes"] for one in coordinators) or
                        all(one["role"] != "standby" for one in node.json["members"])):
                    return node.text + group.text
                if len(healthy) == 3 and (sum(one["votes"] and one["answers"] for one in coordinators) < 3 or
                                          any(one["role"] == "standby" for one in node.json["members"])):
                    return node.text + group.text
            members = self.get(f"{API}/clusters/prod/status")
            if set(members) != set(self.model.servers) or not all(members[name]["reachable"]
                                                                  for name in healthy):
                return str(members)
            return len(states) > 1 and str(states)
        self.eventually("the servers do not come back", problem)


def _read_primary(key, ciphertext):
    at = 9 + ciphertext[6]
    key.primary, key.is_local = ciphertext[at:at + ciphertext[at - 1]].decode(), ciphertext[5] == 1


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()
