"""The containers of packaging/Containerfile, made and started without a container engine: each in a copy
of a fresh Debian, with systemd-nspawn(1). For formats_test.py."""

import json
import os
import pathlib
import re
import shutil
import signal
import string
import subprocess
import tempfile

import debian_root
from package_machine import architecture
from stack import STOP_SECONDS_MAX, Failed, wait_for

RECIPE = pathlib.Path(__file__).resolve().parents[3] / "packaging" / "Containerfile"
BASE = "debian:trixie-slim"
COMMAND_SECONDS_MAX = 300
OPS = "127.0.0.1:9100"
# What engines do for a program that starts, with the options that the recipe gives them: it is its
# user's, has no capabilities, may listen on port 443, and has no service manager to tell.
AS_USER = """unset NOTIFY_SOCKET
echo 443 >/proc/sys/net/ipv4/ip_unprivileged_port_start
exec setpriv --reuid "$0" --regid "$(id -g "$0")" --init-groups --bounding-set=-all --inh-caps=-all "$@"
"""


def targets():
    """The instructions for each target of the recipe, as (word, rest of the line)."""
    text = re.sub(r"^\s*#.*\n", "", RECIPE.read_text(), flags=re.MULTILINE).replace("\\\n", " ")
    found = {}
    for line in filter(str.strip, text.splitlines()):
        word, rest = line.split(maxsplit=1)
        if word == "FROM":
            base, _, name = rest.split()
            if base != BASE:
                raise Failed(f"{RECIPE.name}: {name} is made from {base}, expected {BASE}")
            found[name] = []
        else:
            found[name].append((word, rest))
    return found


class Container:
    """`folder`: a new one for it. `instructions`: what the recipe says for its target."""

    def __init__(self, folder, debian, packages, instructions):
        folder.mkdir()
        self.root = folder / "root"
        self.log = folder / "log"
        self.packages = packages
        self.arguments = {}
        self.user = "root"
        self.volume = ""
        self.entrypoint = []
        self.process = None
        self.pid = 0  # of the program
        debian_root.copy(debian, self.root)
        # The base image has no systemd.
        debian_root.run(self.root, "apt-get autopurge --yes --allow-remove-essential systemd-sysv dbus")
        for word, rest in instructions:
            self._follow(word, rest)

    def _follow(self, word, rest):
        match word:
            case "ARG" if rest == "TARGETARCH":
                self.arguments[rest] = architecture()  # Engines set it, and name ours as Debian does.
            case "COPY":
                self._copy(*string.Template(rest).substitute(self.arguments).split())
            case "RUN":
                self._finish(self._begin("sh", "-c", rest), rest)
            case "VOLUME":
                self.volume = rest
            case "EXPOSE":
                pass  # it tells readers only
            case "USER":
                self.user = rest
            case "ENTRYPOINT":
                self.entrypoint = json.loads(rest)
            case _:
                raise Failed(f"{RECIPE.name}: this test does not know {word}")

    def _copy(self, *names):
        target = self.path(names[-1])
        target.mkdir(parents=True, exist_ok=True)
        for pattern in names[:-1]:
            files = list(self.packages.glob(pattern))
            if not files:
                raise Failed(f"{RECIPE.name}: nothing in {self.packages} is named {pattern}")
            for file in files:
                shutil.copy(file, target)

    def path(self, inside):
        """Where a file of the container is on this machine."""
        return self.root / inside.lstrip("/")

    def _begin(self, *command, options=()):
        with self.log.open("ab") as log:
            return subprocess.Popen(
                ["systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--pipe",
                 f"--directory={self.root}", f"--machine=custos-container-{os.getpid()}", *options, *command],
                # A container keeps its /tmp, which systemd-nspawn would have in memory.
                env={**os.environ, "SYSTEMD_NSPAWN_TMPFS_TMP": "0"},
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _begin_as_user(self, *command, environment=()):
        return self._begin("sh", "-ec", AS_USER, self.user, *command, options=(
            "--private-network", "--system-call-filter=@memlock", "--rlimit=MEMLOCK=8M",
            *(f"--setenv={one}" for one in environment)))

    def _finish(self, process, what):
        try:
            code = process.wait(COMMAND_SECONDS_MAX)
        except subprocess.TimeoutExpired:
            self._kill(process)
            raise Failed(f"not within {COMMAND_SECONDS_MAX} s: {what}") from None
        if code != 0:
            raise Failed(f"exit {code}: {what}\n{self.said()}")

    @staticmethod
    def _kill(process):
        process.terminate()  # systemd-nspawn takes all that runs there along
        process.wait(STOP_SECONDS_MAX)

    def said(self):
        return self.log.read_text(errors="replace")[-3000:]

    def run(self, *command):
        """Instead of the program, as its user."""
        self._finish(self._begin_as_user(*command), " ".join(command))

    def start(self):
        """The program, until it is ready."""
        name = self.entrypoint[0].upper().replace("-", "_")
        self.process = self._begin_as_user(*self.entrypoint, environment=[f"{name}_OPS_LISTEN={OPS}"])
        wait_for(f"{self.entrypoint[0]} is ready", self._ready)

    def _ready(self):
        if self.process.poll() is not None:
            raise Failed(f"{self.entrypoint[0]} ended with {self.process.returncode}\n{self.said()}")
        self.pid = self.pid or self._find()
        return self.pid and self.beside("--net", "curl", "--silent", "--fail", f"http://{OPS}/readyz") == 0

    def _find(self):
        """The process that systemd-nspawn's own have become; 0 until then."""
        nspawn = self.process.pid
        try:
            children = pathlib.Path(f"/proc/{nspawn}/task/{nspawn}/children").read_text("ascii")
            for pid in map(int, children.split()):
                name = pathlib.Path(f"/proc/{pid}/comm").read_text("ascii").strip()
                if self.entrypoint[0].startswith(name):  # the kernel keeps 15 letters
                    return pid
        except OSError:
            pass  # it has ended meanwhile
        return 0

    def beside(self, *command):
        """The exit code of a command in namespaces of the program's."""
        with self.log.open("ab") as log:
            return subprocess.run(["nsenter", "--target", str(self.pid), *command], check=False,
                                  stdin=subprocess.DEVNULL, stdout=log, stderr=log).returncode

    def stop(self):
        os.kill(self.pid, signal.SIGTERM)
        self._finish(self.process, self.entrypoint[0])
        if not any(self.path(self.volume).iterdir()):
            raise Failed(f"{self.entrypoint[0]} left nothing in its volume {self.volume}")

    def end(self):
        if self.process and self.process.poll() is None:
            self._kill(self.process)


def check(root: pathlib.Path, packages: pathlib.Path) -> None:
    """`root`: a fresh Debian, which is left as it is. `packages`: the folder with the .deb files."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-containers-"))
    containers = {}
    try:
        for name, instructions in targets().items():
            containers[name] = Container(folder / name, root, packages, instructions)
        node, coordinator = containers["node"], containers["coordinator"]
        node.run("custos", "cluster", "init", "--name", "prod", "--node-name", "n1",
                 "--addresses", "127.0.0.1", "--admin-dir", "/tmp/custos", "--node-key", "file")
        node.start()
        make_certificate(node, coordinator)
        node.stop()
        coordinator.start()
        coordinator.stop()
    finally:
        for one in containers.values():
            one.end()
        shutil.rmtree(folder)


def make_certificate(node, coordinator):
    """What the coordinator needs of the cluster, in its /etc/custos."""
    admin = "/tmp/custos"
    if node.beside("--all", "custos", "--ca", f"{admin}/ca.crt", "--cert", f"{admin}/admin.crt",
                   "--key", f"{admin}/admin.key", "cluster", "certificate", "--name", "coordinator",
                   "--node", "https://127.0.0.1", "--out-dir", admin) != 0:
        raise Failed(f"no certificate for the coordinator\n{node.said()}")
    for name in ("ca.crt", "coordinator.crt", "coordinator.key"):
        there = coordinator.path(f"/etc/custos/{name}")
        shutil.copy(node.path(f"{admin}/{name}"), there)
        owner = coordinator.path(coordinator.volume).stat()
        os.chown(there, owner.st_uid, owner.st_gid)
