#!/usr/bin/env python3
"""Compares the processor time that nodes spend on new keys, existing keys, renewals and boots with that of
another build. Both builds are under load at the same time, so that changes in the machine's speed affect both
alike. Many hosts ask, so that the register records every key."""

import argparse
import concurrent.futures
import pathlib
import statistics
import sys
import typing

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from comparison.keys import CONNECTIONS
from comparison.site import open_site
from key_cluster import PROVIDER, KeyCluster
from load_client import LoadClient, Result, median, server_us
from yardsticks.etcd import Etcd

# Each has a mix of custos-load, and its options.
CALLS: dict[str, tuple[str, dict[str, typing.Any]]] = {
    "renewal": ("attest", {}),
    "boot": ("reboot-storm", {"again": True, "provider": PROVIDER}),
    "decrypt": ("keys", {"decrypt": 100, "provider": PROVIDER}),
    "generate": ("keys", {"decrypt": 0, "provider": PROVIDER})}


def measure(client: LoadClient, nodes: KeyCluster, call: str, seconds: float) -> Result:
    mix, options = CALLS[call]
    return client.run(mix, seconds, closed=True, fleet=nodes.folder / "fleet", **nodes.servers(), **options)


def move_to_etcd(nodes: KeyCluster, etcd: Etcd) -> None:
    stack = nodes.stack
    stack.node_options = etcd.cluster.options()
    for name in stack.nodes:
        stack.stop(name)
        stack.start_node(name)
    stack.use_log("etcd")
    nodes.pids = [stack.children[name].pid for name in stack.nodes]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--earlier", type=pathlib.Path, required=True,
                        help="folder with the optimised programs of the other build")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1,
                        help="only three nodes copy their audit logs")
    parser.add_argument("--etcd", action="store_true", help="this build's nodes keep their log in etcd")
    parser.add_argument("--only", nargs="+", choices=CALLS)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--seconds", type=float, default=2)
    a = parser.parse_args()
    names = tuple(f"n{i + 1}" for i in range(a.nodes))
    with open_site(a.binaries) as site, concurrent.futures.ThreadPoolExecutor(2) as pool:
        clusters = (site.part("this build", lambda folder: KeyCluster(folder, site.binaries, names)),
                    site.part("the other build",
                              lambda folder: KeyCluster(folder, a.earlier.resolve(), names)))
        if a.etcd:
            move_to_etcd(clusters[0], site.part("etcd", Etcd))
        for nodes in clusters:
            site.load.prepare(nodes.folder / "fleet", "renewing", CONNECTIONS, "p256")
            nodes.trust("renewing", nodes.folder / "fleet")
        for call in a.only or CALLS:
            now: list[Result] = []
            earlier: list[Result] = []
            for _ in range(a.rounds):
                runs = [pool.submit(measure, LoadClient(site.binaries, nodes.folder), nodes, call, a.seconds)
                        for nodes in clusters]
                now.append(runs[0].result())
                earlier.append(runs[1].result())
            ratios = statistics.quantiles(server_us(x) / server_us(y) for x, y in zip(now, earlier))
            print(f"{call}: {ratios[1]:.3f} of the other build "
                  f"(quartiles {ratios[0]:.3f} and {ratios[2]:.3f}); {median(now, server_us):.1f} and "
                  f"{median(earlier, server_us):.1f} µs per call", flush=True)


if __name__ == "__main__":
    main()
