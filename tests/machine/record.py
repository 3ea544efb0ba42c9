#!/usr/bin/env python3
"""Boots a machine and keeps what it measured, as data for other tests.

    record.py --disk grub|uki [--before SCRIPT] [--no-secure-boot]
              [--ovmf FOLDER] [--generation-id UUID] FOLDER

`--before`: run as root in a first boot; the next one is recorded. FOLDER gets the boot log
(boot.bin) and those of IMA (ima.bin) and systemd (tpm2-measure.log) as far as there are any, the PCRs
that the TPM had when they were read (pcrs.json), and the kernel's command line."""

import argparse
import json
import pathlib
import shutil
import subprocess
import tempfile

from disks import disk
from machine import OVMF, Machine

BANKS = "sha256,sha384"
# systemd measures phases until the boot is done; then logs and PCRs belong together.
READ = """systemctl is-system-running --wait || true
mkdir -p /run/record
cd /run/record
cp /run/log/systemd/tpm2-measure.log . 2>/dev/null || true
cat /sys/kernel/security/tpm0/binary_bios_measurements >boot.bin || true
cat /sys/kernel/security/ima/binary_runtime_measurements >ima.bin
cat /proc/cmdline >cmdline
"""


def record(given):
    kind, before, target = given.disk, given.before, given.folder
    firmware = OVMF / "OVMF_VARS_4M.fd" if given.no_secure_boot else None
    folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-record-"))
    tpm = folder / "tpm"
    tpm.mkdir()
    subprocess.run(["swtpm_setup", "--tpm2", "--tpmstate", tpm, "--pcr-banks", BANKS], check=True,
                   capture_output=True)
    machine = Machine(folder / "machine", disk(kind, print), tpm, firmware=firmware)
    machine.ovmf = given.ovmf
    if given.generation_id:
        machine.options += ["-device", f"vmgenid,guid={given.generation_id}"]
    try:
        machine.on()
        if before:
            machine.run(before)
            machine.reboot()
        machine.run(READ)
        banks = machine.pcrs()
        target.mkdir(parents=True, exist_ok=True)
        for name in machine.run("ls /run/record").split():
            (target / name).write_bytes(machine.get(f"/run/record/{name}"))
        (target / "pcrs.json").write_text(json.dumps({
            "log": "boot.bin", "source": "tests/machine/record.py",
            "banks": banks}, indent=1) + "\n")
    finally:
        machine.close()
        shutil.rmtree(folder)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--disk", choices=("grub", "uki"), default="grub")
    parser.add_argument("--before")
    parser.add_argument("--no-secure-boot", action="store_true")
    parser.add_argument("--ovmf", type=pathlib.Path, default=OVMF, help="folder of another release of OVMF")
    parser.add_argument("--generation-id", help="the machine's VM generation ID")
    parser.add_argument("folder", type=pathlib.Path)
    record(parser.parse_args())


if __name__ == "__main__":
    main()
