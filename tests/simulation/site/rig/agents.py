"""The hardware of the hosts: mainboards with software TPMs, and machines that run the real agent."""

import base64
import hashlib
import json
import os
import pathlib
import shutil
import socket
import struct
import subprocess
import sysconfig

from hosts.recorded_log import EV_NO_ACTION, Boot
from ports import free_ports
from stack import HERE, Failed, Stack, wait_for

BOARDS = tuple(f"t{number}" for number in range(1, 9))
KERNELS, FIRMWARE = ("k1", "k2", "k3"), ("f1", "f2")
SWTPM_INIT, RSA_EK = 2, "0x81010001"
TPM_STARTUP, TPM_SHUTDOWN, TPM_PCR_EXTEND = 0x144, 0x145, 0x182
PLUG_IN_FOLDER = pathlib.Path("usr/lib", sysconfig.get_config_var("MULTIARCH"), "cryptsetup")
# libfaketime needs /dev/shm, which the overlay would hide.
MOUNTS = """set -e; mount --bind "$0/disk/etc" /etc/custos; mount --bind /dev/shm "$0/shm"
for top in usr dev; do mount -t overlay -o "lowerdir=$0/$top:/$top" overlay /$top; done
mount --bind "$0/shm" /dev/shm; exec env "$@"
"""
EMPTY_PASSWORD = struct.pack(">IIHBH", 9, 0x40000009, 0, 0, 0)


def manufacture(stock, binaries):
    """Fills a folder with TPMs and boot logs. That takes seconds, so all histories copy from one stock."""
    factory = Stack(stock, binaries)
    try:
        for board in BOARDS:
            factory.add_host(board, "6.1.0-1")
            factory.run("tpm2_readpublic", "-T", factory.hosts[board]["tcti"], "-c", RSA_EK, "-f", "pem",
                        "-o",
                        stock / f"{board}.pem")
        for kernel in KERNELS:
            factory.boot(BOARDS[0], f"6.1.0-{kernel[1:]}")
            for firmware in FIRMWARE:
                boot = Boot(factory.hosts[BOARDS[0]]["log"])
                [e for e in boot.events if e.pcr == 0][-2].measure(firmware.encode())
                (stock / f"{firmware}-{kernel}.log").write_bytes(boot.log())
    finally:
        factory.close()
    (stock / "maker.pem").write_text("".join(
        (factory.maker / name).read_text() for name in ("swtpm-localca-rootca-cert.pem", "issuercert.pem")))


def _exchange(port, request):
    with socket.create_connection(("127.0.0.1", port), 60) as connection:
        connection.sendall(request)
        return connection.recv(4096)


def read_volume(file):
    """Returns the ciphertext and the context in the header of a bound volume."""
    with open(file, "rb") as image:
        [token] = [one["key"] for one in json.loads(image.read(16384)[4096:].rstrip(b"\0"))["tokens"].values()
                   if "key" in one]
    return tuple(base64.urlsafe_b64decode(token[member] + "==") for member in ("ciphertext", "context"))


class Board:
    def __init__(self, stock, name):
        self.port = free_ports(2)
        endorsement_key = base64.b64decode((stock / f"{name}.pem").read_text().split("-----")[2])
        self.digest = hashlib.sha256(endorsement_key).hexdigest()
        shutil.copytree(stock / f"tpm-{name}/state", f"{name}/state")
        subprocess.run([HERE / "start_swtpm.sh", name, str(self.port)], check=True, stdout=subprocess.DEVNULL)

    def _command(self, code, body, tag=0x8001):
        answer = _exchange(self.port, struct.pack(">HII", tag, 10 + len(body), code) + body)
        if answer[6:10] != bytes(4):
            raise Failed(f"the TPM answered {answer.hex()} to the command {code:#x}")

    def boot(self, log):
        """Resets the TPM, and measures the events of a log."""
        self._command(TPM_SHUTDOWN, bytes(2))
        _exchange(self.port + 1, struct.pack(">II", SWTPM_INIT, 0))
        self._command(TPM_STARTUP, bytes(2))
        for event in (e for e in Boot(log).events if e.kind != EV_NO_ACTION):
            digests = b"".join(struct.pack(">H", bank) + digest for bank, digest in event.digests.items())
            self._command(TPM_PCR_EXTEND, struct.pack(">I", event.pcr) + EMPTY_PASSWORD +
                          struct.pack(">I", len(event.digests)) + digests, tag=0x8002)


class Agent:
    """The agent of one machine. It sees `disk`/etc as /etc/custos, its volumes by their UUIDs, and
    cryptsetup's plug-in."""

    def __init__(self, folder, plug_in):
        self.folder, self.disk, self.process = folder, folder / "disk", None
        self.keys, self.socket = self.disk / "etc/keys", folder / "agent.sock"
        self.volumes = self.disk / "etc/images"
        for below in PLUG_IN_FOLDER, "usr/bin", "dev/disk", "shm":
            (folder / below).mkdir(parents=True)
        shutil.copy(plug_in, folder / PLUG_IN_FOLDER)
        (folder / "dev/disk/by-uuid").symlink_to("/etc/custos/images")
        (folder / "usr/bin/custos-host").write_text(
            f'#!/bin/sh\nexec {folder}/program --socket {self.socket} "$@"\n')
        (folder / "usr/bin/custos-host").chmod(0o755)
        self.erase()

    def erase(self):
        if self.disk.exists():
            shutil.rmtree(self.disk)
        self.keys.mkdir(parents=True)
        self.volumes.mkdir()
        (self.disk / "etc/host.toml").touch()

    def start(self, program, environment, name, board, log):
        for stale in self.socket, self.folder / "program":
            stale.unlink(missing_ok=True)
        (self.folder / "program").symlink_to(program)
        with open(self.folder / "agent.log", "ab") as output:
            self.process = subprocess.Popen(
                ["unshare", "--mount", "sh", "-c", MOUNTS, self.folder,
                 *(f"{key}={value}" for key, value in environment.items()), program,
                 "--name", name, "--data-dir", self.disk / "data", "--socket", self.socket,
                 "--tcti", f"swtpm:host=127.0.0.1,port={board.port}", "--event-log", log,
                 "--ima-log", "", "--os-log", "", "--ops-listen", "off"],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        wait_for(f"the agent of {name} listens", lambda: self.process.poll() is not None or self._listens())
        if self.process.poll() is not None:
            raise Failed(f"the agent of {name} ended: {self.log()}")

    def log(self):
        file = self.folder / "agent.log"
        return f"\n{self.folder.name}: {file.read_text()[-2000:]}" if file.exists() else ""

    def _listens(self):
        with socket.socket(socket.AF_UNIX) as connection:
            return connection.connect_ex(os.fspath(self.socket)) == 0

    def cut_power(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None

    def ask_all(self, requests):
        """Sends the requests to the agent's socket at once, and returns the responses in the same order."""
        connections = []
        for request in requests:
            connections.append(socket.socket(socket.AF_UNIX))
            connections[-1].connect(os.fspath(self.socket))
            connections[-1].sendall(json.dumps(request).encode() + b"\n")
        responses = []
        for connection in connections:
            with connection, connection.makefile("rb") as lines:
                responses.append(json.loads(lines.readline()))
        return responses

    def ask(self, operation):
        return self.ask_all([{"op": operation}])[0]

    def command(self, *words):
        return ["nsenter", f"--target={self.process.pid}", "--mount", "--wd", *words]
