"""File operations whose results survive a power loss."""

from __future__ import annotations

import contextlib
import errno
import itertools
import os
import pathlib
import shutil
import typing

NO_HARD_LINKS = (errno.EPERM, errno.EOPNOTSUPP, errno.ENOSYS, errno.EXDEV)


def sync(*paths: pathlib.Path) -> None:
    """Writes files or folders to their disk. Unlike sync(2), it raises OSError if a write has failed."""
    for path in paths:
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        except OSError as e:
            if e.errno != errno.EINVAL or not path.is_dir():  # Some network file systems sync no folders.
                raise
        finally:
            os.close(descriptor)


def stamp(path: str | pathlib.Path) -> str:
    """Returns a text that changes when the file is written or replaced, or "" if the file does not exist.
    It leaves out the device's number, which differs between boots and hosts."""
    try:
        status = os.stat(path)
    except (FileNotFoundError, NotADirectoryError):
        return ""
    return f"{status.st_ino}:{status.st_size}:{status.st_mtime_ns}"


def copy_access(source: pathlib.Path, target: pathlib.Path) -> None:
    status = source.stat()
    os.chown(target, status.st_uid, status.st_gid)
    shutil.copymode(source, target)


def link(source: pathlib.Path, target: pathlib.Path) -> bool:
    """Makes a hard link, and returns False if the file system has none. Raises if `target` exists."""
    try:
        os.link(source, target)
    except OSError as e:
        if e.errno not in NO_HARD_LINKS:
            raise
        return False
    return True


def rename_to_new(source: pathlib.Path, target: pathlib.Path) -> None:
    """Renames a file, and raises FileExistsError instead of replacing another."""
    if link(source, target):
        source.unlink()
    elif os.path.lexists(target):
        raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST), str(target))
    else:
        source.rename(target)


def numbered(name: str) -> typing.Iterator[str]:
    """Yields NAME, NAME-2, NAME-3 and so on."""
    return itertools.chain([name], (f"{name}-{number}" for number in itertools.count(2)))


def entries(folder: pathlib.Path) -> list[pathlib.Path]:
    """Lists a folder, which need not exist."""
    with contextlib.suppress(FileNotFoundError, NotADirectoryError):
        return sorted(folder.iterdir())
    return []
