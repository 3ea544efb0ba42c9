#!/usr/bin/env python3
"""Compares the processor time that a node spends on `generate` and `decrypt` with that of another build.
Both nodes run at once and are measured in short turns, so that changes in the machine's speed affect both."""

import argparse
import pathlib
import statistics
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from comparison.keys import CALLS, CONNECTIONS, in_turns
from comparison.site import open_site
from key_cluster import KeyCluster
from load_client import median, server_us


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--earlier", type=pathlib.Path, required=True,
                        help="folder with the optimised programs of the other build")
    parser.add_argument("--rounds", type=int, default=21)
    parser.add_argument("--seconds", type=float, default=1)
    a = parser.parse_args()
    with open_site(a.binaries) as site:
        site.rounds, site.seconds = a.rounds, a.seconds
        other = site.part("the other build", lambda folder: KeyCluster(folder, a.earlier.resolve()))
        nodes = (site.node(), other)
        for call in CALLS:
            now, earlier = in_turns(site, CONNECTIONS, *(node.request(call) for node in nodes))
            ratios = statistics.quantiles(server_us(x) / server_us(y) for x, y in zip(now, earlier))
            print(f"{call}: {ratios[1]:.3f} of the other build "
                  f"(quartiles {ratios[0]:.3f} and {ratios[2]:.3f}); {median(now, server_us):.1f} and "
                  f"{median(earlier, server_us):.1f} µs per call", flush=True)


if __name__ == "__main__":
    main()
