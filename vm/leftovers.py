"""Reports what stays in clear after `vm encrypt`, and which of it is safe to delete."""

from __future__ import annotations

import os

import libvirt

import files
import tpm_state
from agent import Refused
from definition import Disk, Machine, Original
from display import say, shell_word
from images import path_of
from usage import Usage


def still_exists(original: Original) -> bool:
    """Returns False also if another file has taken the path. An image on a server is assumed to exist."""
    inode = files.stamp(original.path).partition(":")[0]
    return not original.path.startswith("/") or (bool(inode) and inode == original.stamp.partition(":")[0])


def reasons_to_keep(original: Original, originals: list[Original], usage: Usage) -> list[str]:
    """Returns why the file must not be suggested for deletion; the list is empty if it may be."""
    path, reasons = original.path, []
    if not path.startswith("/"):
        return ["it is a backing file on a server"]
    is_backing = original.role == "backing"
    if users := usage.users(path, [other.path for other in originals] if is_backing else []):
        reasons.append(f"it is needed by {', '.join(users)}")
    elif is_backing:
        reasons.append("it held a part of a disk as a backing or data file; no other user of it was found, "
                       "but other hosts may have clones of it")
    if original.role == "shared":
        reasons.append("shareBacking marks it as shared with other machines")
    if os.path.islink(path):
        reasons.append(f"it is a symbolic link to {os.path.realpath(path)}, which may have other users")
    elif names := usage.other_names(path):
        reasons.append(f"it is the same file as {', '.join(names)}")
    elif os.stat(path).st_nlink > 1:
        reasons.append("it has another hard link, whose users are unknown")
    if files.stamp(path) != original.stamp:
        reasons.append("it has changed since it was copied")
    try:
        if snapshots := usage.images.read(path, original.format).snapshots:
            reasons.append(f"it has snapshots that the encrypted copy lacks: {', '.join(snapshots)}")
    except (Refused, OSError) as e:
        reasons.append(f"its snapshots cannot be listed: {e}")
    if not reasons and usage.gaps:
        reasons.append("it is unknown whether something needs it, because the search was incomplete")
    return reasons


def plain_parts(disk: Disk, usage: Usage) -> list[str]:
    """Returns the names of the disk's layers that are in clear."""
    path = path_of(usage.connection, disk)
    if not path:
        name = disk.source.get("name") or disk.source.get("volume") or disk.source.get("dir", "")
        return [name] if name and not disk.is_encrypted else []
    parts, layer = [], disk
    while layer.backing is not None and layer.backing.source:
        parts += [] if layer.is_encrypted else [path]
        layer = layer.backing
        path = path_of(usage.connection, layer) or layer.source.get("name", "")
    top, *below = usage.images.chain(path, layer.format)
    parts += [] if layer.is_encrypted else [top.path]
    return parts + [image.path for image in below if layer.backing is None and not image.encrypted]


def report_devices(machine: Machine, usage: Usage) -> None:
    """Names what the machine continues to use in clear."""
    for disk in machine.disks():
        try:
            for part in plain_parts(disk, usage):
                say(f"{part} stays in clear: {disk.target} is read-only, shared or removable, or has it as "
                    "a backing file")
        except (Refused, OSError) as e:
            say(f"it is unknown what of {disk.target} is in clear: {e}")
    if nvram := machine.root.findtext("os/nvram", "").strip():
        say(f"{nvram} stays in clear: libvirt cannot encrypt UEFI variables")


def deletable_tpm_states(machine: Machine) -> list[str]:
    copies = [str(file) for file in tpm_state.plain_copies(machine)]
    unused = tpm_state.unused_copy(machine)
    if copies and unused:
        # An earlier release could be interrupted in a way that made libvirt manufacture a new TPM.
        say(f"{', '.join(copies)} stays in clear: an interrupted attempt left {unused}, so check that the "
            "machine's TPM still has its keys before you delete either")
        return []
    return copies


def report(connection: libvirt.virConnect, machine: Machine) -> None:
    """Writes the findings to standard error, and a `shred` command to standard output."""
    originals = [original for original in machine.originals() if still_exists(original)]
    # If a file has several roles, the one that keeps it from being suggested counts.
    by_path = {one.path: one for one in sorted(originals, key=lambda one: one.role != "disk")}
    usage = Usage(connection, {path: one.format for path, one in by_path.items() if path.startswith("/")})
    report_devices(machine, usage)
    deletable = []
    for path, original in by_path.items():
        if reasons := reasons_to_keep(original, originals, usage):
            say(f"{path} stays in clear: {'; '.join(reasons)}")
        else:
            deletable.append(path)
    if originals:
        for gap in usage.gaps:
            say(f"could not search {gap}")
    if deletable:
        say("nothing on this host needs the originals below; other hosts and backups were not searched")
    deletable += deletable_tpm_states(machine)
    if deletable:
        say("when the machine has started well, delete what is left in clear:")
        print("shred --remove", *map(shell_word, deletable))
