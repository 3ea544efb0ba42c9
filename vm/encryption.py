"""Encrypts a machine that exists. Copies are made beside the originals, compared with them and synced; the
new definition is the one step that changes the machine. Nothing in clear is deleted, and repeating the
command finishes an attempt that was interrupted."""

from __future__ import annotations

import contextlib
import errno
import os
import pathlib
import socket
import typing
import uuid
from xml.etree.ElementTree import SubElement

import libvirt

import disk_copy
import files
import leftovers
import tpm_state
from agent import EXIT_NO_INPUT, Agent, KeyFile, Refused, key_file
from definition import Key, Machine
from display import say, shell_operand, shell_word

DEFINITIONS = pathlib.Path("/etc/libvirt/qemu")
WHOLE_DEFINITION = libvirt.VIR_DOMAIN_XML_INACTIVE | libvirt.VIR_DOMAIN_XML_SECURE


@contextlib.contextmanager
def only_attempt(domain: libvirt.virDomain) -> typing.Iterator[None]:
    """Raises Refused if another process encrypts the machine. The lock is an abstract socket, which needs
    no folder and ends with its process."""
    with socket.socket(socket.AF_UNIX) as lock:
        try:
            lock.bind(f"\0custos-vm-encrypt-{domain.UUIDString()}")
        except OSError as e:
            if e.errno != errno.EADDRINUSE:
                raise
            raise Refused(f"another process is encrypting {domain.name()}: wait until it has ended") from e
        yield


def check_encryptable(domain: libvirt.virDomain, machine: Machine) -> None:
    name, operand = shell_word(machine.name), shell_operand(machine.name)
    if domain.isActive():
        raise Refused(f"{name} is running: `virsh shutdown {operand}` first")
    if domain.hasManagedSaveImage():
        raise Refused(f"{name} has a managed save image: start it, and shut it down")
    if domain.snapshotNum() > 0:
        raise Refused(f"{name} has snapshots, which would be lost: `virsh snapshot-list {operand}`")
    tpm_state.check_encryptable(machine)


def add_key(agent: Agent, machine: Machine, provider: str, device: str, into: KeyFile) -> str:
    """A new key whose ciphertext was seen to open; the UUID of its secret."""
    context = f"machine:{machine.name}"
    usage = "vtpm" if device == "TPM" else "volume"
    with key_file() as generated:
        key = Key(str(uuid.uuid4()), usage, provider, context, agent.generate(generated, provider, context))
    agent.open(into, key, device)
    machine.add_key(key)
    return key.secret


def volumes_of(connection: libvirt.virConnect, pool_name: str) -> list[str]:
    """Refreshes a pool and returns the names of its volumes, or none if libvirt cannot do that now."""
    try:
        pool = connection.storagePoolLookupByName(pool_name)
        pool.refresh()
        return list(pool.listVolumes())
    except libvirt.libvirtError as e:
        say(f"pool {pool_name} could not be refreshed: {e}")
        return []


def copy_devices(connection: libvirt.virConnect, agent: Agent, machine: Machine, provider: str) \
        -> dict[str, str]:
    """Makes the encrypted copies and points `machine` at them. Returns the stamps that the copied files had
    before, by path."""
    disks = [(disk, disk_copy.originals_of(connection, disk)) for disk in machine.plain_disks()]
    stamps = {original.path: original.stamp for _, originals in disks for original in originals}
    for disk, originals in disks:
        with key_file() as key:
            secret = add_key(agent, machine, provider, disk.target, key)
            copy = disk_copy.make(machine, disk, pathlib.Path(originals[0].path), secret, key)
        in_pool = "pool" in disk.source and copy.name in volumes_of(connection, disk.source["pool"])
        disk.use_encrypted(str(copy), secret, copy.name if in_pool else "")
        for original in originals:
            machine.add_original(original)
    tpm, state = machine.plain_tpm(), tpm_state.state_file(machine)
    if tpm is not None:
        stamps[str(state)] = files.stamp(state)
        with key_file() as key:
            SubElement(tpm, "encryption", secret=add_key(agent, machine, provider, "TPM", key))
            if state.exists():
                say("TPM: encrypting its state")
                tpm_state.stage(machine, key)
    machine.keep_tpm_state()
    return stamps


def switch(connection: libvirt.virConnect, domain: libvirt.virDomain, before: str, machine: Machine,
           stamps: dict[str, str]) -> None:
    """Defines `machine`, unless the copies are out of date. libvirt has no lock that we could hold, so the
    check is repeated afterwards."""
    def outdated() -> bool:
        runs_in_clear = domain.isActive() and Machine(domain.XMLDesc()).plain_devices()
        return bool(runs_in_clear) or any(files.stamp(path) != stamp for path, stamp in stamps.items())

    refusal = Refused(f"{machine.name} was started or changed meanwhile, and stays as it is")
    if outdated() or domain.XMLDesc(WHOLE_DEFINITION) != before:
        raise refusal
    connection.defineXML(machine.xml())
    # If the machine has started with the new definition, the hook has replaced the TPM's state.
    state = tpm_state.state_file(machine)
    if str(state) in stamps and state.exists() and tpm_state.is_encrypted(state):
        return
    if outdated():
        connection.defineXML(before)
        raise refusal


def clean_up(connection: libvirt.virConnect, domain: libvirt.virDomain) -> Machine:
    """Completes or undoes an attempt, as the current definition requires, and returns that definition."""
    machine = Machine(domain.XMLDesc(WHOLE_DEFINITION))
    # libvirt syncs a definition's file, but not the rename that makes it current.
    if os.access(DEFINITIONS, os.R_OK):
        files.sync(DEFINITIONS)
    else:
        os.sync()
    tpm_state.finish(machine)
    tpm_state.discard_staged(machine)
    disk_copy.clean_up(connection, machine)
    return machine


def encrypt_devices(connection: libvirt.virConnect, agent: Agent, domain: libvirt.virDomain,
                    provider: str) -> None:
    before = domain.XMLDesc(WHOLE_DEFINITION)
    machine = Machine(before)
    check_encryptable(domain, machine)
    pools = {disk.source["pool"] for disk in machine.plain_disks() if "pool" in disk.source}
    if machine.plain_disks() and domain.listAllCheckpoints():
        say("the copies will lack the bitmaps of the machine's checkpoints: make its next backup a full one")
    try:
        switch(connection, domain, before, machine, copy_devices(connection, agent, machine, provider))
    except BaseException:
        try:
            clean_up(connection, domain)
        except (Refused, libvirt.libvirtError, OSError) as e:
            say(f"could not clean up ({e}): repeat the command")
        raise
    clean_up(connection, domain)
    for pool in sorted(pools):
        volumes_of(connection, pool)  # The pool still lists our temporary files.


def encrypt(connection: libvirt.virConnect, agent: Agent, name: str, provider: str) -> None:
    if name not in (domain.name() for domain in connection.listAllDomains()):
        raise Refused(f"there is no machine {name}: `virsh list --all` shows them", EXIT_NO_INPUT)
    domain = connection.lookupByName(name)
    with only_attempt(domain):
        machine = clean_up(connection, domain)
        if devices := machine.plain_devices():
            encrypt_devices(connection, agent, domain, provider)
            say(f"{name} is encrypted: {', '.join(devices)}")
            if any(disk.format == "qcow2" for disk in machine.plain_disks()):
                say("make no internal snapshots of it: qemu 7.2 crashes when it saves a running machine "
                    "into an encrypted qcow2 file")
            say("its definition has the ciphertexts of its keys: back it up with the disks")
        else:
            say(f"{name} has nothing left to encrypt")
            if domain.isPersistent() and machine.keep_tpm_state():
                connection.defineXML(machine.xml())
                say("from its next start, libvirt keeps the TPM's state when the definition is removed")
        leftovers.report(connection, Machine(domain.XMLDesc(WHOLE_DEFINITION)))
