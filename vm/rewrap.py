"""Brings a machine's ciphertexts under the current primary key: in its definition, in that of the running
machine, and in its snapshots, because a revert makes theirs the machine's definition.

libvirt can only change a saved machine in place, which a power loss could ruin, so the hook replaces those
ciphertexts when the machine is restored. libvirt never starts a machine from a checkpoint's definition."""

from __future__ import annotations

import pathlib
import shutil
from xml.etree import ElementTree

import libvirt

import definition
from agent import Agent, Refused, key_file
from definition import Key, Machine
from display import log

SNAPSHOTS = pathlib.Path("/var/lib/libvirt/qemu/snapshot")
SNAPSHOTS_FREE_BYTES_MIN = 16 << 20


class Rewrap:
    """One pass over one machine. A failure is logged, and affects only its own key or snapshot."""

    def __init__(self, agent: Agent, domain: libvirt.virDomain) -> None:
        self.agent, self.domain = agent, domain
        self.asked: set[Key] = set()
        self.replacements: dict[Key, Key] = {}

    def run(self) -> None:
        is_complete = False
        try:
            is_complete = self.update_all()
        finally:
            if not is_complete:
                self.use_old_ciphertexts()

    def use_old_ciphertexts(self) -> None:
        """Opens them, so that the nodes do not report their primary key as safe to retire."""
        for key in self.replacements:
            try:
                with key_file() as value:
                    self.agent.open(value, key)
            except Refused as e:
                log(f"{self.domain.name()}: the old ciphertext of {key.secret} does not open: {e}")

    def update_all(self) -> bool:
        """Returns whether every snapshot was updated. Raises an error if a definition was not."""
        is_complete = True
        if self.domain.isPersistent():
            self.update_definition(libvirt.VIR_DOMAIN_XML_INACTIVE, libvirt.VIR_DOMAIN_AFFECT_CONFIG)
        if self.domain.isActive():
            self.update_definition(0, libvirt.VIR_DOMAIN_AFFECT_LIVE)
        for snapshot in self.domain.listAllSnapshots():
            try:
                self.update_snapshot(snapshot)
            except (Refused, libvirt.libvirtError, OSError) as e:
                log(f"{self.domain.name()}: snapshot {snapshot.getName()} stays under its primary key: {e}")
                is_complete = False
        return is_complete

    def find_replacements(self, xml: str) -> bool:
        """Asks a node about the document's ciphertexts, and returns whether any has a replacement."""
        keys = definition.keys_in(ElementTree.fromstring(xml))
        for key in keys:
            if key in self.asked:
                continue
            self.asked.add(key)
            try:
                current = self.agent.rewrap(key)
                if current != key:
                    # It replaces the only copy, and the agent may have to keep it in the TPM.
                    with key_file() as value:
                        self.agent.open(value, current)
                    self.replacements[key] = current
            except (Refused, OSError) as e:
                log(f"{self.domain.name()}: the key {key.secret} stays under its primary key: {e}")
        return any(key in self.replacements for key in keys)

    def update_definition(self, read_flags: int, write_flags: int) -> None:
        def write(keys: list[Key]) -> None:
            self.domain.setMetadata(libvirt.VIR_DOMAIN_METADATA_ELEMENT, definition.metadata_xml(keys),
                                    definition.PREFIX, definition.NAMESPACE, write_flags)

        if not self.find_replacements(self.domain.XMLDesc(read_flags)):
            return
        # A key may have been added while the node was answering.
        old = Machine(self.domain.XMLDesc(read_flags)).keys()
        try:
            write([self.replacements.get(key, key) for key in old])
        except libvirt.libvirtError:
            # If its disk is full, libvirt has changed only its memory. The next pass would then find nothing
            # to do, and the primary key that the file needs would look unused.
            write(old)
            raise
        log(f"{self.domain.name()}: its ciphertexts were re-encrypted under the current primary key")

    def update_snapshot(self, snapshot: libvirt.virDomainSnapshot) -> None:
        if not self.find_replacements(snapshot.getXMLDesc()):
            return
        # libvirt forgets a snapshot whose new description it cannot write, until it is restarted.
        if SNAPSHOTS.exists() and shutil.disk_usage(SNAPSHOTS).free < SNAPSHOTS_FREE_BYTES_MIN:
            raise Refused(f"{SNAPSHOTS} has less than {SNAPSHOTS_FREE_BYTES_MIN >> 20} MiB free")
        # This fails if the snapshot was deleted meanwhile, which the next call would undo.
        xml = snapshot.getXMLDesc(libvirt.VIR_DOMAIN_SNAPSHOT_XML_SECURE)
        flags = libvirt.VIR_DOMAIN_SNAPSHOT_CREATE_REDEFINE
        flags |= libvirt.VIR_DOMAIN_SNAPSHOT_CREATE_CURRENT if snapshot.isCurrent() else 0
        self.domain.snapshotCreateXML(definition.with_ciphertexts(xml, self.replacements), flags)
        log(f"{self.domain.name()}: snapshot {snapshot.getName()} is under the current primary key")
