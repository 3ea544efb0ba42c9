"""Encrypts the state of a machine's emulated TPM.

The encrypted state is staged in a folder that is named after its secret, so only the definition with that
secret can use it. After the definition has changed, one rename replaces the state's file. The folder tpm2
exists throughout, because libvirt manufactures a new TPM if it is missing."""

from __future__ import annotations

import contextlib
import filecmp
import pathlib
import shutil
import socket
import subprocess
import tempfile
import typing

import files
from agent import EXIT_BAD_DATA, KeyFile, Refused, run
from definition import Machine

STATES = pathlib.Path("/var/lib/libvirt/swtpm")
PERMANENT = "tpm2-00.permall"
STAGED_PREFIX = "tpm2.custos-"
STAGED_BY_EARLIER_RELEASES = "tpm2.encrypted"
PLAIN = "tpm2.plain"
# The header of swtpm's files has 16 bits of flags at offset 4, in network byte order.
FLAGS_OFFSET, FLAG_ENCRYPTED = 4, 0x01


def state_file(machine: Machine) -> pathlib.Path:
    """Returns the path of the state, which does not exist before the machine's first start."""
    return STATES / machine.uuid / "tpm2" / PERMANENT


def is_encrypted(state: pathlib.Path) -> bool:
    with open(state, "rb") as file:
        header = file.read(FLAGS_OFFSET + 2)
    return bool(int.from_bytes(header[FLAGS_OFFSET:], "big") & FLAG_ENCRYPTED)


def check_encryptable(machine: Machine) -> None:
    tpm, state = machine.plain_tpm(), state_file(machine)
    if tpm is None:
        return
    if tpm.get("version", "2.0") != "2.0":
        raise Refused("expected a TPM of version 2.0", EXIT_BAD_DATA)
    if tpm.find("source") is not None:
        raise Refused(f"the TPM has a <source> of its own: expected its state in {state.parent}",
                      EXIT_BAD_DATA)
    if state.exists() and is_encrypted(state):
        raise Refused(f"{state} is encrypted, but the definition has no key for it: restore the definition "
                      "that has", EXIT_BAD_DATA)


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


def stage(machine: Machine, key: KeyFile) -> None:
    """Writes and syncs an encrypted copy of the state for the machine's new secret. swtpm does not read a
    state in clear once it has a key, so the state moves as in a migration."""
    state = state_file(machine)
    staged = state.parent.with_name(STAGED_PREFIX + machine.tpm_secret())
    staged.mkdir(mode=0o700)
    with tempfile.TemporaryDirectory(dir="/run") as name:
        memory = pathlib.Path(name)
        shutil.copytree(state.parent, memory / "plain")
        with software_tpm(memory / "plain", memory / "from"):
            run("swtpm_ioctl", "--unix", memory / "from", "-i")
            run("swtpm_ioctl", "--unix", memory / "from", "--save", "permanent", memory / "state")
        with software_tpm(staged, memory / "to", key):
            run("swtpm_ioctl", "--unix", memory / "to", "--load", "permanent", memory / "state")
            run("swtpm_ioctl", "--unix", memory / "to", "-i")
        # Without a file swtpm would make a new TPM below, and succeed.
        if not is_encrypted(staged / PERMANENT):
            raise Refused(f"swtpm did not encrypt {staged / PERMANENT}")
        with software_tpm(staged, memory / "check", key):
            run("swtpm_ioctl", "--unix", memory / "check", "-i")
    files.copy_access(state, staged / PERMANENT)
    files.sync(staged / PERMANENT, staged, staged.parent)


def discard_staged(machine: Machine) -> None:
    """Removes the copies that failed attempts have staged. `machine` must be the current definition."""
    state = state_file(machine)
    if machine.plain_tpm() is not None and state.exists() and not is_encrypted(state):
        for staged in state.parents[1].glob(STAGED_PREFIX + "*"):
            shutil.rmtree(staged)


def keep_plain(state: pathlib.Path) -> None:
    """Gives the plain state a second name, so that `shred` later overwrites the blocks that it had."""
    for name in files.numbered(PLAIN):
        kept = state.parent.with_name(name)
        if not (kept / PERMANENT).exists() or filecmp.cmp(state, kept / PERMANENT, shallow=False):
            break
    kept.mkdir(mode=0o700, exist_ok=True)
    if not (kept / PERMANENT).exists() and not files.link(state, kept / PERMANENT):
        shutil.copy(state, kept / "partial")
        files.sync(kept / "partial")
        (kept / "partial").rename(kept / PERMANENT)
    for other in state.parent.glob("tpm2-*"):
        if other != state:
            other.replace(kept / other.name)
    files.sync(kept, kept.parent)


def finish(machine: Machine) -> None:
    """Puts the staged state in place if the definition has its key and the state is still in clear. It can
    be repeated after an interruption at any point, and never replaces an encrypted state."""
    state = state_file(machine)
    if not machine.tpm_secret():
        return
    own = state.parent.with_name(STAGED_PREFIX + machine.tpm_secret())
    staged = own if own.exists() else state.parent.with_name(STAGED_BY_EARLIER_RELEASES)
    if (staged / PERMANENT).exists():
        if state.exists() and is_encrypted(state):
            return
        if state.exists():
            keep_plain(state)
        # Earlier releases renamed the folder, and could be interrupted while it was missing.
        state.parent.mkdir(mode=0o700, exist_ok=True)
        (staged / PERMANENT).replace(state)
    if staged.exists():
        files.sync(state.parent, state.parents[1])
        shutil.rmtree(staged)


def plain_copies(machine: Machine) -> list[pathlib.Path]:
    """Returns the files of the former state, once an encrypted one has replaced it."""
    state = state_file(machine)
    if not machine.tpm_secret() or not state.exists() or not is_encrypted(state):
        return []
    return sorted(file for file in state.parents[1].glob(f"{PLAIN}*/tpm2-*") if not is_encrypted(file))


def unused_copy(machine: Machine) -> pathlib.Path | None:
    """Returns the folder that an interrupted earlier release has staged, if it was never put in place."""
    staged = state_file(machine).parent.with_name(STAGED_BY_EARLIER_RELEASES)
    return staged if (staged / PERMANENT).exists() else None
