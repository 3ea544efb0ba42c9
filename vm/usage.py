"""Finds out what on this host needs a file. Files are compared by device and inode, so links do not hide
one."""

from __future__ import annotations

import collections
import contextlib
import os
import pathlib
import re
import stat
import typing
from xml.etree import ElementTree

import libvirt

import files
from agent import Refused
from definition import Disk
from images import LAYERED_FORMATS, Image, Images, path_of

FOLDER_POOLS = ("dir", "fs", "netfs", "vstorage")
WORK_PREFIX = ".custos-"  # begins the names of the temporary files of `vm encrypt`


def identity(path: str) -> tuple[int, int] | None:
    """Returns None if there is no such file, and raises OSError if that cannot be determined."""
    try:
        status = os.stat(path)
    except (FileNotFoundError, NotADirectoryError):
        return None
    return status.st_dev, status.st_ino


def entry(path: str) -> str:
    """Resolves the links in a path, except in its last part."""
    return os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path))


class Usage:
    """Searches all definitions, snapshots, managed saves and pools, and the folders of `subjects`, which
    maps the paths of interest to their formats."""

    def __init__(self, connection: libvirt.virConnect, subjects: dict[str, str]) -> None:
        self.connection, self.images = connection, Images()
        self.gaps: list[str] = []  # the places that could not be searched, each with the reason
        self._formats = {entry(path): image_format for path, image_format in subjects.items()}
        self._defined: set[str] = set()
        self._users: dict[object, set[str]] = collections.defaultdict(set)
        self._overlays: dict[object, set[str]] = collections.defaultdict(set)
        self._names: dict[object, set[str]] = collections.defaultdict(set)
        for domain in connection.listAllDomains():
            with self._searching(f"machine {domain.name()}"):
                self._add_machine(domain)
        with self._searching("the pools"):  # libvirt's storage driver is optional.
            for pool in connection.listAllStoragePools():
                with self._searching(f"pool {pool.name()}"):
                    self._add_pool(pool)
        for folder in sorted({os.path.dirname(path) for path in self._formats}):
            with self._searching(folder):
                self._add_folder(folder)

    def users(self, path: str, ignored_images: typing.Collection[str] = ()) -> list[str]:
        """Returns the machines, snapshots and images that need the file."""
        overlays = self._overlays[identity(path)] - set(map(entry, ignored_images))
        return sorted(self._users[identity(path)]) + [f"the image {image}" for image in sorted(overlays)]

    def other_names(self, path: str) -> list[str]:
        """Returns the hard and symbolic links to the file that are in the searched folders."""
        return sorted(self._names[identity(path)] - {entry(path)})

    @contextlib.contextmanager
    def _searching(self, place: str) -> typing.Iterator[None]:
        try:
            yield
        except (Refused, libvirt.libvirtError, OSError, ValueError) as e:
            if f"{place}: {e}" not in self.gaps:
                self.gaps.append(f"{place}: {e}")

    def _add_machine(self, domain: libvirt.virDomain) -> None:
        user = f"machine {domain.name()}"
        for flags in (0, libvirt.VIR_DOMAIN_XML_INACTIVE):
            self._add_document(domain.XMLDesc(flags), user, must_exist=True)
        # Snapshots often name files that were merged and deleted since.
        for snapshot in domain.listAllSnapshots():
            self._add_document(snapshot.getXMLDesc(), f"snapshot {snapshot.getName()} of {domain.name()}")
        if domain.hasManagedSaveImage():
            self._add_document(domain.managedSaveGetXMLDesc(), user)

    def _add_document(self, xml: str, user: str, must_exist: bool = False) -> None:
        root = ElementTree.fromstring(xml)
        for parent in root.findall(".//metadata/.."):
            parent.remove(parent.findall("metadata")[0])
        for element in root.iter():
            if element.tag in ("disk", "backingStore", "mirror", "dataStore"):
                with self._searching(user):
                    self._add_disk(Disk(element), user, must_exist)
            # A file can also be a kernel, a firmware, or a part of an argument for qemu.
            for value in ((element.text or "").strip(), *element.attrib.values()):
                for path in (value, *re.findall(r'(?<=[="])/[^,"]+', value)):
                    if path.startswith("/") and os.path.exists(path):
                        self._users[identity(path)].add(user)

    def _add_disk(self, disk: Disk, user: str, must_exist: bool) -> None:
        path = path_of(self.connection, disk)
        if not path:
            return
        self._users[identity(path)].add(user)
        self._defined.add(entry(path))
        for layer in self.images.chain(path, disk.format):
            for file in local_files(layer):
                self._users[identity(file)].add(user)
            if must_exist and not layer.exists and (layer.format in LAYERED_FORMATS or not layer.format):
                raise Refused(f"{layer.path} does not exist, so its backing file is unknown")

    def _add_pool(self, pool: libvirt.virStoragePool) -> None:
        description = ElementTree.fromstring(pool.XMLDesc())
        if not pool.isActive() and description.get("type") != "dir":
            raise Refused("it is not active")
        if description.get("type") in FOLDER_POOLS:
            # libvirt's list of volumes is as old as the pool's last refresh.
            self._add_folder(description.findtext("target/path", ""))
        else:
            for volume in pool.listAllVolumes():
                self._add_image(volume.path())

    def _add_folder(self, folder: str) -> None:
        for path in files.entries(pathlib.Path(folder)):
            if not path.name.startswith(WORK_PREFIX):
                self._add_image(str(path))

    def _add_image(self, path: str) -> None:
        with self._searching(path):
            if not path.startswith("/") or identity(path) is None:
                return
            if stat.S_IFMT(os.stat(path).st_mode) not in (stat.S_IFREG, stat.S_IFBLK):
                return
            path = entry(path)
            self._names[identity(path)].add(path)
            if path not in self._defined:
                for layer in self.images.chain(path, self._formats.get(path, "")):
                    for file in set(local_files(layer)) - {path}:
                        self._overlays[identity(file)].add(path)


def local_files(layer: Image) -> list[str]:
    return [path for path in (layer.path, layer.data_file) if path.startswith("/")]
