#!/usr/bin/env python3
"""Custos beside other programs on this machine, in one run, as a table of ratios with the figures they
are made of. A whole run writes the table into bench/results.md. What fails is shown as failed and
the rest goes on; the exit code is 1 then. A goal that is not reached is no failure."""

import argparse
import os
import pathlib
import re
import signal
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from comparison import appraisal, coordinator, fleet, floors, keys, limits, others, table
from comparison.site import Progress, Site, open_site

SUBJECTS = (fleet, appraisal, keys, limits, coordinator, others, floors)
MEASUREMENTS = {m.name: m for subject in SUBJECTS for m in subject.MEASUREMENTS}
PAGE = ROOT / "bench" / "results.md"


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench --compare", description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin",
                        help=argparse.SUPPRESS)
    parser.add_argument("--only", metavar="ROWS", default=",".join(MEASUREMENTS),
                        help=f"some of {','.join(MEASUREMENTS)}")
    parser.add_argument("--quick", action="store_true",
                        help="run one short round of each, as a test and not for figures")
    parser.add_argument("--write", action="store_true",
                        help="also write the rows of --only to bench/results.md")
    parser.add_argument("--dir", help="folder for the data, on a disk, since syncs in memory cost nothing; "
                        "default: the temporary folder")
    found = parser.parse_args()
    found.chosen = found.only.split(",")
    unknown = [name for name in found.chosen if name not in MEASUREMENTS]
    if unknown:
        parser.error(f"--only: expected some of {','.join(MEASUREMENTS)}, not {unknown[0]}")
    found.whole = set(found.chosen) == set(MEASUREMENTS)
    if found.quick and found.write:
        parser.error("--write: expected a run without --quick")
    return found


def machine() -> str:
    info = pathlib.Path("/proc/cpuinfo").read_text(encoding="utf-8")
    model = re.search(r"(?m)^model name\s*: (.*)$", info)
    # Virtual machines give processors of very different age the same name.
    family = re.search(r"(?m)^cpu family\s*: (.*)$", info)
    return (f"{os.cpu_count()} cores of {model[1] if model else os.uname().machine}" +
            (f" (family {family[1]})" if family else ""))


def measure(site: Site, chosen: list[str]) -> list[table.Row]:
    rows = []
    for number, name in enumerate(chosen):
        site.say(f"{name} ({number + 1} of {len(chosen)})")
        for row in MEASUREMENTS[name].measure(site):
            rows.append(row)
            site.say("  " + ": ".join(filter(None, (row.what, row.verdict(), row.ours or
                                                    row.failed or row.skipped, row.beside))))
    return rows


def write(rows: list[table.Row], a: argparse.Namespace, progress: Progress) -> None:
    """Into the documentation; what it still lacks is said."""
    command = "./dev bench --compare" + ("" if a.whole else f" --only {','.join(a.chosen)}")
    run = (f"`{command}`, {machine()}, {progress.minutes():.0f} minutes; "
           f"load of the last quarter of an hour {os.getloadavg()[2]:.1f}.")
    page = PAGE.read_text(encoding="utf-8")
    PAGE.write_text(table.written(page, rows, run, a.whole), encoding="utf-8")
    progress.say(f"written into {PAGE.relative_to(ROOT)}")
    for what in table.unexplained(page, rows):
        progress.say(f"falls short, and the page does not say why: {what}")


def main() -> int:
    a = arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # what was started is ended, too
    with open_site(a.binaries, a.quick, a.dir) as site:
        rows = measure(site, a.chosen)
    print(table.as_text(rows), flush=True)
    if a.quick:
        print("\nOne short round with a twentieth of the hosts: this shows that it works, not whether a "
              "goal is reached.", flush=True)
    if a.write or (a.whole and not a.quick):
        write(rows, a, site.progress)
    return 1 if any(row.failed for row in rows) else 0


if __name__ == "__main__":
    sys.exit(main())
