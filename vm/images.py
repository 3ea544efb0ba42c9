"""Finds the files that make up a disk. The header of an image names its backing file, whether or not a
definition does."""

from __future__ import annotations

import dataclasses
import json
import os
import re

import libvirt

from agent import EXIT_BAD_DATA, EXIT_NO_INPUT, Refused, run
from definition import Disk
from display import shell_operand

# These formats can have a backing file. A qcow file of version 1 must be tested before qcow2.
MAGIC = {b"QFI\xfb\0\0\0\1": "qcow", b"QFI\xfb": "qcow2", b"QED\0": "qed", b"KDMV": "vmdk",
         b"# Disk Descriptor": "vmdk"}
LAYERED_FORMATS = frozenset(MAGIC.values())
LAYERS_MAX = 200  # as in libvirt


@dataclasses.dataclass(frozen=True)
class Image:
    path: str  # not absolute if the image is on a server
    format: str
    exists: bool = True
    encrypted: bool = False
    snapshots: tuple[str, ...] = ()
    data_file: str = ""
    backing: str = ""
    backing_format: str = ""


def path_of(connection: libvirt.virConnect, disk: Disk) -> str:
    """Returns the disk's file or device, or "" if it has none on this host. Raises Refused if libvirt
    cannot find the volume that the disk names."""
    source = disk.source
    if "pool" not in source:
        path = source.get("file", source.get("dev", ""))
    else:
        pool, volume = source["pool"], source.get("volume", "")
        try:
            path = connection.storagePoolLookupByName(pool).storageVolLookupByName(volume).path()
        except libvirt.libvirtError as e:
            raise Refused(f"volume {volume} of pool {pool} cannot be found ({e}): check "
                          f"`virsh vol-list {shell_operand(pool)}`", EXIT_NO_INPUT) from e
    return path if path.startswith("/") else ""


def guess_format(path: str) -> str:
    with open(path, "rb") as file:
        start = file.read(max(map(len, MAGIC)))
    return next((name for magic, name in MAGIC.items() if start.startswith(magic)), "raw")


def local_name(name: str, image: str) -> str:
    """Returns the path for a name in the header of `image`, or the name itself if it is not a file's."""
    if name.startswith("json:"):
        found = re.search(r'"filename"\s*:\s*("(?:[^"\\]|\\.)*")', name)
        name = json.loads(found[1]) if found else name
    name = name.removeprefix("file:")
    return name if not name or re.match(r"[^/]*:", name) else os.path.join(os.path.dirname(image), name)


class Images:
    """Reads each image once. It opens local files only, and follows no name in a header to a server."""

    def __init__(self) -> None:
        self.known: dict[tuple[str, str], Image] = {}

    def read(self, path: str, image_format: str) -> Image:
        if not path.startswith("/"):
            return Image(path, image_format)
        try:
            os.stat(path)
        except (FileNotFoundError, NotADirectoryError):
            return Image(path, image_format, exists=False)
        image_format = image_format or guess_format(path)
        if image_format not in LAYERED_FORMATS:
            return Image(path, image_format)
        if (path, image_format) not in self.known:
            info = json.loads(run("qemu-img", "info", "--force-share", "--output=json", "-f", image_format,
                                  path))
            self.known[path, image_format] = Image(
                path, image_format, encrypted=info.get("encrypted", False),
                snapshots=tuple(snapshot["name"] for snapshot in info.get("snapshots", [])),
                data_file=local_name(info.get("format-specific", {}).get("data", {}).get("data-file", ""),
                                     path),
                backing=local_name(info.get("backing-filename", ""), path),
                backing_format=info.get("backing-filename-format", ""))
        return self.known[path, image_format]

    def chain(self, path: str, image_format: str = "") -> list[Image]:
        """Returns the image and those below it; it guesses a format that is not given. Raises Refused or
        OSError if a header cannot be read."""
        layers = [self.read(path, image_format)]
        while layers[-1].backing:
            if len(layers) == LAYERS_MAX:
                raise Refused(f"{path} has a loop of backing files, or more than {LAYERS_MAX}", EXIT_BAD_DATA)
            layers.append(self.read(layers[-1].backing, layers[-1].backing_format))
        return layers
