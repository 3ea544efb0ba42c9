#!/usr/bin/env python3
"""Measures the time from a working network to an open root volume, for Custos, Clevis and
systemd-cryptenroll on one volume, and for Custos with faulty servers. It needs root, and lists the goals that
were missed."""

import argparse
import pathlib
import statistics
import sys
import typing

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from comparison.site import open_site
from delayed_tpm import Chip
from root.boot_site import SERVERS, BootSite
from root.installed_volume import Volume
from unlock import peers
from yardsticks.tang import Tang

# These are the times in the README of wolfTPM, for its fastest and its slowest chip at signing with P-256.
CHIPS = (Chip("Nations Z32H330", make_ecc=0.052, sign_ecc=0.023, agree_ecc=0.039, make_rsa=2.184,
              use_rsa=0.133),
         Chip("Nuvoton NPCT650", make_ecc=0.148, sign_ecc=0.190, agree_ecc=0.176, make_rsa=4.479,
              use_rsa=0.541))
CUSTOS, TANG, CLEVIS_TPM, SYSTEMD = "Custos", "Clevis with Tang", "Clevis with a TPM", "systemd-cryptenroll"
FAULTS = {f"Custos, one server {fault.__name__}": fault
          for fault in (BootSite.dead, BootSite.frozen, BootSite.stale)}
KEEPING, KEPT = "Custos, if it keeps keys", "Custos, all connections refused"

Unlock = typing.Callable[[], float]
Seconds = dict[str, dict[Chip, float]]


def boot(site: BootSite, chip: Chip, unlock: Unlock) -> float:
    site.reboot()
    site.tpm.chip = chip
    return unlock()


def medians(site: BootSite, programs: dict[str, Unlock], rounds: int) -> Seconds:
    """The programs take turns, so that changes in the machine's speed affect them alike."""
    runs = [{(name, chip): boot(site, chip, unlock) for chip in CHIPS for name, unlock in programs.items()}
            for _ in range(rounds)]
    return {name: {chip: statistics.median(run[name, chip] for run in runs) for chip in CHIPS}
            for name in programs}


def worst_with_faults(site: BootSite) -> Seconds:
    """Gives each server each fault, and returns the longest of the boots that follow it at once."""
    out: Seconds = {name: dict.fromkeys(CHIPS, 0.0) for name in FAULTS}
    for name, fault in FAULTS.items():
        for server in SERVERS:
            with fault(site, server):
                for chip in CHIPS:
                    out[name][chip] = max(out[name][chip], boot(site, chip, site.unlock))
    return out


def missed_goals(seconds: Seconds) -> list[str]:
    missed = []
    for chip in CHIPS:
        of = {name: times[chip] for name, times in seconds.items()}
        goals = [(CUSTOS, of[TANG]), (CUSTOS, of[CLEVIS_TPM]), (CUSTOS, 1.3 * of[SYSTEMD]), (KEPT, 3.0),
                 *((name, of[CUSTOS] + 1) for name in FAULTS)]
        missed += [f"{name} took {of[name]:.2f} s with the {chip.name}, and the goal is {limit:.2f} s"
                   for name, limit in goals if of[name] > limit]
    return missed


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench unlock", description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--rounds", type=int, default=7)
    a = parser.parse_args()
    with open_site(a.binaries) as parts:
        volume = Volume(parts.folder_for("by-uuid"))
        site = parts.part("three servers", lambda folder: BootSite(folder, parts.binaries, volume))
        tcti, tang = site.tpm.tcti, parts.part("Tang", Tang)
        parts.say("binding the volume to the other programs")
        programs = {CUSTOS: site.unlock, TANG: peers.clevis_with_tang(volume, tcti, tang.port).unlock,
                    CLEVIS_TPM: peers.clevis_with_tpm(volume, tcti).unlock,
                    SYSTEMD: peers.Cryptenroll(volume, tcti).unlock}
        parts.say("booting with all servers up")
        seconds = medians(site, programs, a.rounds)
        parts.say("booting with one faulty server")
        seconds |= worst_with_faults(site)
        parts.say("booting with a kept key")
        site.keep_key()
        seconds |= medians(site, {KEEPING: site.unlock}, a.rounds)
        site.stop_servers()
        seconds |= medians(site, {KEPT: site.unlock}, a.rounds)
    print("| seconds to open the volume | " + " | ".join(chip.name for chip in CHIPS) + " |")
    print("| --- " * (1 + len(CHIPS)) + "|")
    for name, times in seconds.items():
        print(f"| {name} | " + " | ".join(f"{times[chip]:.2f}" for chip in CHIPS) + " |")
    for goal in missed_goals(seconds):
        print(f"missed: {goal}")


if __name__ == "__main__":
    main()
