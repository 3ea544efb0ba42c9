"""Makes the encrypted copy of a disk next to its original.

A copy is written under a temporary name that contains the UUIDs of its machine and its secret. It gets its
final name when it has been compared and synced, and never replaces a file. A receipt, written before that,
proves to a later attempt that the file is ours and that nothing has written to it since."""

from __future__ import annotations

import json
import os
import pathlib
import subprocess
import sys

import libvirt

import files
from agent import EXIT_BAD_DATA, EXIT_NO_INPUT, KeyFile, Refused, run
from definition import Disk, Machine, Original
from display import say
from images import Image, Images, path_of
from usage import WORK_PREFIX, Usage, identity

# The keys are random, so a slow derivation would add nothing.
CREATE_OPTIONS = {"qcow2": ("qcow2", "encrypt.format=luks,encrypt.key-secret=key,encrypt.iter-time=10"),
                  "raw": ("luks", "key-secret=key,iter-time=10")}
OPEN_OPTIONS = {"qcow2": "driver=qcow2,encrypt.key-secret=key", "raw": "driver=luks,key-secret=key"}
CONVERSIONS_MAX = 20


def check_declared_chain(connection: libvirt.virConnect, disk: Disk, layers: list[Image]) -> None:
    """Refuses a <backingStore> that differs from the headers: the guest reads the one, qemu-img the other."""
    declared = disk.backing
    for above, below in zip(layers, [*layers[1:], None]):
        if declared is None:
            return
        path = path_of(connection, declared)
        if below is None or not declared.source:
            same = below is None and not declared.source
        elif path:
            same = identity(path) == identity(below.path) and declared.format == below.format
        else:
            same = not below.path.startswith("/")
        if not same:
            raise Refused(f"disk {disk.target}: the header of {above.path} names "
                          f"{above.backing or 'no backing file'}, but its <backingStore> differs: correct "
                          "the definition, or the header with `qemu-img rebase -u`", EXIT_BAD_DATA)
        declared = declared.backing


def originals_of(connection: libvirt.virConnect, disk: Disk) -> list[Original]:
    """Returns the files that the disk consists of, its own first. Raises Refused if it cannot be copied."""
    path = path_of(connection, disk)
    if path and "dev" not in disk.source and not os.path.exists(path):
        raise Refused(f"disk {disk.target}: {path} does not exist", EXIT_NO_INPUT)
    if "dev" in disk.source or not os.path.isfile(path) or disk.format not in CREATE_OPTIONS:
        raise Refused(f"disk {disk.target}: expected a file in the format qcow2 or raw", EXIT_BAD_DATA)
    for tag in ("slices", "dataStore"):
        if disk.element.find(f".//source/{tag}") is not None:
            raise Refused(f"disk {disk.target}: expected a whole image, found <{tag}>", EXIT_BAD_DATA)
    layers = Images().chain(path, disk.format)
    check_declared_chain(connection, disk, layers)
    parts = [(layer.path, layer.format) for layer in layers[1:]]
    parts += [(layer.data_file, "raw") for layer in layers if layer.data_file]
    return [Original(path, disk.format, "shared" if disk.shares_backing else "disk", files.stamp(path)),
            *(Original(part, part_format, "backing", files.stamp(part)) for part, part_format in parts)]


def convert(disk: Disk, plain: pathlib.Path, target: pathlib.Path, key: KeyFile) -> None:
    secret = ("--object", f"secret,id=key,file={key.path}")
    progress = ("-p",) if sys.stderr.isatty() else ()
    output = sys.stderr.fileno() if progress else subprocess.PIPE
    driver, options = CREATE_OPTIONS[disk.format]
    for attempt in range(1, CONVERSIONS_MAX + 1):
        try:
            run("qemu-img", "convert", *progress, *secret, "-t", "writeback", "-f", disk.format,
                "-O", driver, "-o", options, plain, target, key=key, output=output)
            break
        except Refused as e:
            # Before it copies anything, qemu times its derivation by a clock too coarse for quick processors.
            if "accurate CPU usage" not in str(e) or attempt == CONVERSIONS_MAX:
                raise
    files.copy_access(plain, target)
    files.sync(target)
    say(f"disk {disk.target}: comparing")
    plain_name, encrypted_name = (str(path).replace(",", ",,") for path in (plain, target))
    run("qemu-img", "compare", *progress, *secret, "--image-opts",
        f"driver={disk.format},file.filename={plain_name}",
        f"{OPEN_OPTIONS[disk.format]},file.filename={encrypted_name}", key=key, output=output)


def free_name(plain: pathlib.Path) -> pathlib.Path:
    for word in files.numbered("encrypted"):
        target = plain.with_name(f"{plain.stem}.{word}{plain.suffix}")
        if not os.path.lexists(target):
            break
        say(f"{target} exists and is left alone: delete it if an earlier attempt left it")
    return target


def make(machine: Machine, disk: Disk, plain: pathlib.Path, secret: str, key: KeyFile) -> pathlib.Path:
    """Returns the path of the copy, which is on its disk by then. After a failure, call clean_up()."""
    partial = plain.with_name(f"{WORK_PREFIX}{machine.uuid}.{secret}.partial")
    receipt, target = partial.with_suffix(".receipt"), free_name(plain)
    say(f"disk {disk.target}: encrypting {plain} into {target.name}")
    partial.touch(mode=0o600, exist_ok=False)
    convert(disk, plain, partial, key)
    receipt.touch(mode=0o600, exist_ok=False)
    receipt.write_text(json.dumps({"copy": target.name, "stamp": files.stamp(partial), "of": plain.name}))
    files.sync(receipt, plain.parent)
    files.rename_to_new(partial, target)
    files.sync(plain.parent)
    return target


def unused_copy(connection: libvirt.virConnect, receipt: pathlib.Path, plain: list[str]) \
        -> pathlib.Path | None:
    """Returns the receipt's copy if it is unchanged and unused, and its original is still in `plain`."""
    try:
        record = json.loads(receipt.read_bytes())
        copy, original = receipt.with_name(record["copy"]), receipt.with_name(record["of"])
        unchanged = record["stamp"] and files.stamp(copy) == record["stamp"]
    except (ValueError, KeyError, TypeError):
        return None  # The attempt ended while it wrote the receipt, before the copy had its name.
    if unchanged and original.exists() and original in map(pathlib.Path, plain):
        return None if Usage(connection, {str(copy): ""}).users(str(copy)) else copy
    return None


def clean_up(connection: libvirt.virConnect, machine: Machine) -> None:
    """Removes our temporary files, and the copies that failed attempts have left. `machine` must be the
    current definition."""
    plain = [path_of(connection, disk) for disk in machine.plain_disks()]
    paths = plain + [original.path for original in machine.originals() if original.role != "backing"]
    for folder in sorted({pathlib.Path(path).parent for path in paths if path}):
        for partial in folder.glob(f"{WORK_PREFIX}{machine.uuid}.*.partial"):
            partial.unlink()
        for receipt in folder.glob(f"{WORK_PREFIX}{machine.uuid}.*.receipt"):
            if copy := unused_copy(connection, receipt, plain):
                copy.unlink()
                files.sync(folder)
            receipt.unlink()
