#!/usr/bin/env python3
"""Compares the processor time that a node spends on `generate` and `decrypt` with that of another build.
Both nodes are under load at the same time, so that changes in the machine's speed affect both alike."""

import argparse
import concurrent.futures
import pathlib
import statistics
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from comparison.keys import CALLS, CONNECTIONS
from comparison.site import open_site
from key_cluster import KeyCluster
from load_client import LoadClient, Result, median, server_us


def measure(client: LoadClient, node: KeyCluster, call: str, seconds: float) -> Result:
    return client.run("get", seconds, closed=True, connections=CONNECTIONS, **node.request(call))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--earlier", type=pathlib.Path, required=True,
                        help="folder with the optimised programs of the other build")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--seconds", type=float, default=2)
    a = parser.parse_args()
    with open_site(a.binaries) as site, concurrent.futures.ThreadPoolExecutor(2) as pool:
        other = site.part("the other build", lambda folder: KeyCluster(folder, a.earlier.resolve()))
        nodes = (site.node(), other)
        for call in CALLS:
            now: list[Result] = []
            earlier: list[Result] = []
            for _ in range(a.rounds):
                runs = [pool.submit(measure, LoadClient(site.binaries, node.folder), node, call, a.seconds)
                        for node in nodes]
                now.append(runs[0].result())
                earlier.append(runs[1].result())
            ratios = statistics.quantiles(server_us(x) / server_us(y) for x, y in zip(now, earlier))
            print(f"{call}: {ratios[1]:.3f} of the other build "
                  f"(quartiles {ratios[0]:.3f} and {ratios[2]:.3f}); {median(now, server_us):.1f} and "
                  f"{median(earlier, server_us):.1f} µs per call", flush=True)


if __name__ == "__main__":
    main()
