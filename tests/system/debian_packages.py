"""Programs out of Debian's packages, without installing them."""

import pathlib
import subprocess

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
