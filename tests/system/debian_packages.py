"""Programs out of Debian's packages, without installing them."""

import fcntl
import hashlib
import os
import pathlib
import subprocess
import tempfile

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "custos-unpacked")
DOWNLOAD_SECONDS_MAX = 120


class Absent(Exception):
    """Something to compare with cannot be had on this machine; the message says what and why."""


def _apt_get(folder: pathlib.Path, *command: str) -> tuple[bool, str]:
    done = subprocess.run(["apt-get", "-q", *command], cwd=folder, capture_output=True, text=True,
                          check=False, timeout=DOWNLOAD_SECONDS_MAX)
    return done.returncode == 0, done.stderr.strip()


def unpack(folder: pathlib.Path, *packages: str) -> pathlib.Path:
    """The folder that has the files of these packages as the root of a system would."""
    downloads = folder / "packages"
    downloads.mkdir()
    try:
        got, complaint = _apt_get(downloads, "download", *packages)
        if not got:
            # A machine that never asked for Debian's lists has none. They are fetched for this one
            # use, so nobody has to be root.
            own = ("-o", f"Dir::State::Lists={downloads}/lists", "-o", f"Dir::Cache={downloads}")
            (downloads / "lists" / "partial").mkdir(parents=True)
            _apt_get(downloads, *own, "update")
            got, _ = _apt_get(downloads, *own, "download", *packages)
            if not got:
                raise Absent(f"Debian's {', '.join(packages)} cannot be downloaded: "
                             f"{(complaint.splitlines() or ['no reason given'])[-1]}")
        for package in downloads.glob("*.deb"):
            subprocess.run(["dpkg", "-x", package, folder / "root"], check=True)
    except (FileNotFoundError, subprocess.TimeoutExpired) as e:
        raise Absent(f"Debian's {', '.join(packages)} cannot be downloaded: {e}") from e
    return folder / "root"


def cached(*packages: str) -> pathlib.Path:
    """Like unpack(), but keeps the files in CACHE until apt offers other versions. Tests share the returned
    folder, so they must not change it. CACHE may be deleted while no test runs."""
    names = sorted(set(packages))
    # Old packages may contain setuid programs, which other users must not reach.
    CACHE.mkdir(mode=0o700, parents=True, exist_ok=True)
    # This prints nothing on a machine without Debian's lists, where only the names count.
    versions = subprocess.run(["apt-get", "download", "--print-uris", *names], cwd=CACHE, check=False,
                              capture_output=True, text=True).stdout
    root = CACHE / hashlib.sha256(repr((names, versions)).encode()).hexdigest()[:16]
    with open(f"{root}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
                unpack(pathlib.Path(scratch), *names).rename(root)
    return root
