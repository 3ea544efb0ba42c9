"""Encrypts a machine that exists. Copies are made beside the originals and compared with them; the new
definition is the one step that changes the machine. Nothing in clear is deleted."""

import contextlib
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import typing
import uuid
from xml.etree.ElementTree import SubElement

import libvirt

from agent import EXIT_BAD_DATA, EXIT_CANNOT_CREATE, EXIT_NO_INPUT, Agent, KeyFile, Refused, key_file, run
from definition import Disk, Key, Machine
from display import log, shell_operand, shell_word

TPM_STATES = pathlib.Path("/var/lib/libvirt/swtpm")
# The keys are random, so a slow derivation would add nothing.
CREATE_OPTIONS = {"qcow2": ("qcow2", "encrypt.format=luks,encrypt.key-secret=key,encrypt.iter-time=10"),
                  "raw": ("luks", "key-secret=key,iter-time=10")}
OPEN_OPTIONS = {"qcow2": "driver=qcow2,encrypt.key-secret=key", "raw": "driver=luks,key-secret=key"}
CONVERSIONS_MAX = 20


def say(text: str) -> None:
    log(f"custos-host: {text}")


def check_encryptable(domain: libvirt.virDomain, machine: Machine) -> None:
    name, operand = shell_word(machine.name), shell_operand(machine.name)
    if domain.isActive():
        raise Refused(f"{name} is running: `virsh shutdown {operand}` first")
    if domain.hasManagedSaveImage():
        raise Refused(f"{name} has saved its memory: start it, and shut it down")
    if domain.snapshotNum() > 0:
        raise Refused(f"{name} has snapshots, which would be lost: `virsh snapshot-list {operand}`")
    for disk in machine.plain_disks():
        if not disk.file or disk.format not in CREATE_OPTIONS:
            raise Refused(f"disk {disk.target}: expected a file in the format qcow2 or raw", EXIT_BAD_DATA)
        if not os.path.isfile(disk.file):
            raise Refused(f"disk {disk.target}: {disk.file} does not exist", EXIT_NO_INPUT)
        if encrypted_file(disk).exists():
            raise Refused(f"{encrypted_file(disk)} exists: delete it if an earlier attempt left it",
                          EXIT_CANNOT_CREATE)
    tpm = machine.plain_tpm()
    if tpm is not None and tpm.get("version", "2.0") != "2.0":
        raise Refused("expected a TPM of version 2.0", EXIT_BAD_DATA)


def encrypted_file(disk: Disk) -> pathlib.Path:
    plain = pathlib.Path(disk.file)
    return plain.with_name(f"{plain.stem}.encrypted{plain.suffix}")


def copy_access(source: pathlib.Path, target: pathlib.Path) -> None:
    shutil.copymode(source, target)
    os.chown(target, source.stat().st_uid, source.stat().st_gid)


def encrypt_disk(disk: Disk, target: pathlib.Path, key: KeyFile) -> None:
    secret = ("--object", f"secret,id=key,file={key.path}")
    progress = ("-p",) if sys.stderr.isatty() else ()
    output = sys.stderr.fileno() if progress else subprocess.PIPE
    driver, options = CREATE_OPTIONS[disk.format]
    for attempt in range(1, CONVERSIONS_MAX + 1):
        try:
            run("qemu-img", "convert", *progress, *secret, "-t", "writeback", "-f", disk.format,
                "-O", driver, "-o", options, disk.file, target, key=key, output=output)
            break
        except Refused as e:
            # Before it copies anything, qemu times its derivation by a clock too coarse for quick processors.
            if "accurate CPU usage" not in str(e) or attempt == CONVERSIONS_MAX:
                raise
    copy_access(pathlib.Path(disk.file), target)
    say(f"disk {disk.target}: comparing")
    plain, encrypted = (str(path).replace(",", ",,") for path in (disk.file, target))
    run("qemu-img", "compare", *progress, *secret, "--image-opts",
        f"driver={disk.format},file.filename={plain}",
        f"{OPEN_OPTIONS[disk.format]},file.filename={encrypted}", key=key, output=output)


@contextlib.contextmanager
def software_tpm(state: pathlib.Path, control: pathlib.Path, key: KeyFile | None = None) \
        -> typing.Iterator[None]:
    """swtpm on that state, with its key as libvirt gives it."""
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(control))
        listener.listen()
        command = ["swtpm", "socket", "--tpm2", "--tpmstate", f"dir={state},mode=0600",
                   "--ctrl", f"type=unixio,fd={listener.fileno()}"]
        if key:
            command += ["--key", f"pwdfile={key.path},mode=aes-256-cbc"]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL,
                                   pass_fds=(listener.fileno(), *((key.descriptor,) if key else ())))
    try:
        yield
        run("swtpm_ioctl", "--unix", control, "-s")
        process.wait()
    finally:
        process.kill()
        process.wait()


def encrypt_tpm(state: pathlib.Path, target: pathlib.Path, key: KeyFile) -> None:
    """swtpm does not read a state in clear once it has a key, so the state moves as in a migration."""
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir(mode=0o700)
    with tempfile.TemporaryDirectory(dir="/run") as name:
        memory = pathlib.Path(name)
        shutil.copytree(state, memory / "plain")
        with software_tpm(memory / "plain", memory / "from"):
            run("swtpm_ioctl", "--unix", memory / "from", "-i")
            run("swtpm_ioctl", "--unix", memory / "from", "--save", "permanent", memory / "state")
        with software_tpm(target, memory / "to", key):
            run("swtpm_ioctl", "--unix", memory / "to", "--load", "permanent", memory / "state")
            run("swtpm_ioctl", "--unix", memory / "to", "-i")
    copy_access(state, target)
    for file in target.iterdir():
        os.chown(file, state.stat().st_uid, state.stat().st_gid)


def take_encrypted_tpm(state: pathlib.Path) -> list[str]:
    """After the new definition; also at the next attempt, if that was the last step before a crash.
    The files that are left in clear."""
    if not state.with_suffix(".encrypted").exists():
        return []
    if state.exists():
        state.rename(state.with_suffix(".plain"))
    state.with_suffix(".encrypted").rename(state)
    return [str(file) for file in state.with_suffix(".plain").glob("tpm2-*")]


def add_key(agent: Agent, machine: Machine, provider: str, usage: str, into: KeyFile) -> str:
    """A new key whose ciphertext was seen to open; the UUID of its secret."""
    context = f"machine:{machine.name}"
    with key_file() as generated:
        key = Key(str(uuid.uuid4()), usage, provider, context, agent.generate(generated, provider, context))
    agent.open(into, key)
    machine.add_key(key)
    return key.secret


def encrypt_devices(agent: Agent, machine: Machine, provider: str, made: list[pathlib.Path]) -> None:
    """`made` gets the files as they are begun."""
    for disk in machine.plain_disks():
        with key_file() as key:
            secret = add_key(agent, machine, provider, "volume", key)
            target = encrypted_file(disk)
            say(f"disk {disk.target}: encrypting {disk.file} into {target.name}")
            made.append(target)
            encrypt_disk(disk, target, key)
            disk.use_encrypted(str(target), secret)
    tpm, state = machine.plain_tpm(), TPM_STATES / machine.uuid / "tpm2"
    if tpm is None:
        return
    with key_file() as key:
        SubElement(tpm, "encryption", secret=add_key(agent, machine, provider, "vtpm", key))
        if any(state.glob("*.permall")):  # not before the machine's first start
            say("TPM: encrypting its state")
            encrypt_tpm(state, state.with_suffix(".encrypted"), key)


def encrypt(connection: libvirt.virConnect, agent: Agent, name: str, provider: str) -> None:
    if name not in (domain.name() for domain in connection.listAllDomains()):
        raise Refused(f"there is no machine {name}: `virsh list --all` shows them", EXIT_NO_INPUT)
    domain = connection.lookupByName(name)
    flags = libvirt.VIR_DOMAIN_XML_INACTIVE | libvirt.VIR_DOMAIN_XML_SECURE
    original = domain.XMLDesc(flags)
    machine = Machine(original)
    devices, plain = machine.plain_devices(), [disk.file for disk in machine.plain_disks()]
    if devices:
        check_encryptable(domain, machine)
        made: list[pathlib.Path] = []
        try:
            encrypt_devices(agent, machine, provider, made)
            os.sync()
            if domain.isActive() or domain.XMLDesc(flags) != original:
                raise Refused(f"{name} was started or changed meanwhile, and stays as it is")
        except BaseException:
            for file in made:
                file.unlink(missing_ok=True)
            if "TPM" in devices:
                shutil.rmtree(TPM_STATES / machine.uuid / "tpm2.encrypted", ignore_errors=True)
            raise
        connection.defineXML(machine.xml())
    plain += take_encrypted_tpm(TPM_STATES / machine.uuid / "tpm2")
    say(f"{name} is encrypted: {', '.join(devices)}" if devices else f"{name} has nothing left to encrypt")
    if plain:
        say("its definition has the only ciphertexts of its keys: back it up with the disks")
        say("when it has started well, delete what is left in clear:")
        print("shred --remove", *map(shell_word, plain))
