"""Runs `vm encrypt` inside the test's process, on libvirt's in-memory driver with real qemu-img and swtpm.
The keys come from a stand-in for the agent: libvirt_test.py covers the real one."""

import contextlib
import dataclasses
import io
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import libvirt

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "vm"))
import encryption
import tpm_state
from definition import Machine

REAL_RUN = subprocess.run
CONTENT = b"what the disk holds".ljust(1 << 16, b"\0")
CONVERTED = {}


class Agent:
    """Its ciphertexts are `SEED.NUMBER.PRIMARY-KEY`, and the same seed gives the same keys."""

    def __init__(self, seed="first"):
        self.seed, self.count, self.primary_key = seed, 0, 1

    @staticmethod
    def key_of(ciphertext):
        return ciphertext.rpartition(".")[0].encode().hex()

    def generate(self, into, _provider, _context):
        self.count += 1
        ciphertext = f"{self.seed}.{self.count}.{self.primary_key}"
        os.write(into.descriptor, self.key_of(ciphertext).encode())
        return ciphertext

    def open(self, into, key, _device=""):
        os.write(into.descriptor, self.key_of(key.ciphertext).encode())

    def rewrap(self, key):
        return dataclasses.replace(key, ciphertext=f"{key.ciphertext.rpartition('.')[0]}.{self.primary_key}")


def run_and_remember(command, **options):
    """qemu spends seconds on timing its key derivation, so each format and key is converted only once. All
    disks have the same content, and `vm encrypt` still compares each copy with its original."""
    if command[:2] != ["qemu-img", "convert"]:
        return REAL_RUN(command, **options)  # pylint: disable=subprocess-run-check
    key = pathlib.Path(re.search(r"file=(\S+)", " ".join(command))[1]).read_bytes()
    target, name = pathlib.Path(command[-1]), (command[command.index("-O") + 1], key)
    if name in CONVERTED:
        target.write_bytes(CONVERTED[name])
        return subprocess.CompletedProcess(command, 0, "", "")
    done = REAL_RUN(command, **options)  # pylint: disable=subprocess-run-check
    if done.returncode == 0:
        CONVERTED[name] = target.read_bytes()
    return done


def qemu_img(*arguments):
    return REAL_RUN(["qemu-img", *map(str, arguments)], check=True, capture_output=True, text=True).stdout


def disk_xml(path, more="", image_format="qcow2", target="vda"):
    return (f"<disk type='file' device='disk'><driver name='qemu' type='{image_format}'/>"
            f"<source file='{path}'/><target dev='{target}'/>{more}</disk>")


@dataclasses.dataclass
class Outcome:
    messages: str
    to_shred: list


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-vm-")).resolve()
        self.addCleanup(shutil.rmtree, self.folder)
        libvirt.registerErrorHandler(lambda *_: None, None)
        (self.folder / "node.xml").write_text("<node/>")
        self.connection = libvirt.open(f"test://{self.folder}/node.xml")
        self.addCleanup(self.connection.close)
        # python_3_9_test.py runs this too, and that version has no enterContext.
        for patch in (mock.patch.object(subprocess, "run", run_and_remember),
                      mock.patch.object(tpm_state, "STATES", self.folder / "swtpm"),
                      mock.patch.object(encryption, "DEFINITIONS", self.folder)):
            patch.start()
            self.addCleanup(patch.stop)
        self.content = self.folder / "content"
        self.content.write_bytes(CONTENT)

    def image(self, name, backing=None):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        if backing:
            qemu_img("create", "-f", "qcow2", "-F", "qcow2", "-b", backing, path)
        else:
            qemu_img("convert", "-O", "qcow2", self.content, path)
        return path

    def define(self, name, devices, more=""):
        return self.connection.defineXML(f"<domain type='test'><name>{name}</name><memory>1024</memory>{more}"
                                         f"<os><type>hvm</type></os><devices>{devices}</devices></domain>")

    def machine(self, name="db-1"):
        return Machine(self.connection.lookupByName(name).XMLDesc())

    def encrypt(self, agent=None):
        with contextlib.redirect_stdout(io.StringIO()) as output, \
                contextlib.redirect_stderr(io.StringIO()) as messages:
            encryption.encrypt(self.connection, agent or Agent(), "db-1", "machines")
        return Outcome(messages.getvalue(), list(map(pathlib.Path, shlex.split(output.getvalue())[2:])))

    def key_for(self, secret):
        return Agent.key_of(next(key for key in self.machine().keys() if key.secret == secret).ciphertext)

    def assert_disk_is_encrypted(self):
        disk = self.machine().root.find("devices/disk/source")
        key = self.key_for(disk.find("encryption/secret").get("uuid"))
        qemu_img("compare", "--object", f"secret,id=key,data={key}", "--image-opts",
                 f"driver=raw,file.filename={self.content}",
                 f"driver=qcow2,encrypt.key-secret=key,file.filename={disk.get('file')}")
