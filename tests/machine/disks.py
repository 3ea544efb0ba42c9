"""The disks that machines start from. One takes minutes to make, so it is kept outside of the tree,
where every clone finds it, under a name that says what it was made of."""

import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import time

import waiting
from machine import HERE, OVMF, Machine, text_of

KEPT = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache",
                    "custos-machines")
UNUSED_DAYS_MAX = 14
PASSPHRASE = "typed by a person"  # of the disk "luks"
# What the Debian installer does last, on the running machine.
INSTALL_GRUB = """mount /boot/efi
grub-install --target=x86_64-efi --uefi-secure-boot
update-grub
umount /boot/efi
"""


def made_of():
    digest = hashlib.sha256(INSTALL_GRUB.encode())
    for path in sorted([*HERE.glob("*.sh"), *(HERE / "guest").rglob("*")]):
        if path.is_file():
            digest.update(f"{path.relative_to(HERE)}\0".encode() + path.read_bytes())
    return digest.hexdigest()[:12]


def disk(kind, say, release=None):
    """The folder of a disk of build-disk.sh; made if it is not there yet."""
    release = release or ("trixie" if kind == "uki" else "bookworm")
    KEPT.mkdir(parents=True, exist_ok=True)
    target = KEPT / f"{kind}-{release}-{made_of()}"
    with open(KEPT / f"{kind}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another clone may be making the same
        if not target.exists():
            drop_unused()
            make(kind, release, target, say)
    os.utime(target)
    return target


def make(kind, release, target, say):
    say(f"making {target}, once; it takes up to 2 GB")
    began = time.monotonic()
    new = pathlib.Path(tempfile.mkdtemp(prefix=f"new-{kind}-", dir=KEPT))
    try:
        log = new / "build.log"
        with open(log, "wb") as out, subprocess.Popen([HERE / "build-disk.sh", kind, new, release],
                                                      stdout=out, stderr=out,
                                                      stdin=subprocess.DEVNULL) as build:
            while build.returncode is None:
                try:
                    build.wait(waiting.REPORT_SECONDS)
                except subprocess.TimeoutExpired:
                    print(f"    waiting for build-disk.sh: {waiting.last_line(text_of(log))}", flush=True)
        if build.returncode != 0:
            raise SystemExit(f"{log.read_text(errors='replace')[-3000:]}\nno disk was made")
        if kind != "uki":
            say(f"packages are installed after {time.monotonic() - began:.0f} s; GRUB is next")
            first_boot(new, release)
        new.chmod(0o700)
        new.rename(target)
    finally:
        shutil.rmtree(new, ignore_errors=True)
    say(f"disk made in {time.monotonic() - began:.0f} s")


def first_boot(folder, release):
    """On Debian 12, GRUB's own tools find its place in firmware and disk. Debian 13 has GRUB already, and
    runs only until firmware and shim have written their variables, which later boots measure."""
    tpm = folder / "tpm"
    tpm.mkdir()
    subprocess.run(["swtpm_setup", "--tpm2", "--tpmstate", tpm], check=True, capture_output=True)
    machine = Machine(folder / "first", folder, tpm, firmware=OVMF / "OVMF_VARS_4M.ms.fd")
    try:
        if release == "bookworm":
            machine.on(PASSPHRASE)
            machine.run(INSTALL_GRUB)
            machine.off()
        else:
            machine.on_until("Loading Linux")
        for name in ("disk.img", "vars.fd"):
            (machine.folder / name).rename(folder / name)
    finally:
        machine.close()
    shutil.rmtree(machine.folder)
    shutil.rmtree(tpm)


def drop_unused():
    for folder in KEPT.iterdir():
        if folder.is_dir() and folder.stat().st_mtime < time.time() - UNUSED_DAYS_MAX * 86400:
            shutil.rmtree(folder)
