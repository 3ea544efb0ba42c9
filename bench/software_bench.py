#!/usr/bin/env python3
"""Measures three servers with hosts that measure their software, and a large catalogue: memory as the
catalogue grows, a boot of all hosts at once, the reports, and an idle host's renewal beside that of a host
without IMA."""

import argparse
import base64
import functools
import hashlib
import pathlib
import re
import statistics
import sys
import time
import typing

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from comparison.keys import CONNECTIONS
from comparison.site import Site, open_site
from ima_lists import entry
from key_cluster import PROVIDER, KeyCluster
from load_client import alternate, calls_of, median, server_us

FILES_PER_PACKAGE = 250
# A small Debian server loads about so much.
LOADED_PACKAGES, LOADED_FILES_PER_PACKAGE = 125, 4
CALLS: list[tuple[str, str, dict[str, typing.Any]]] = [("an idle host's renewal", "attest", {}),
                                                       ("a boot", "reboot-storm", {"again": True})]


def digest_of(package: int, file: int) -> bytes:
    return hashlib.sha256(b"%d/%d" % (package, file)).digest()


def packed(digests: list[bytes]) -> str:
    return base64.urlsafe_b64encode(b"".join(sorted(digests))).rstrip(b"=").decode()


def resident_mib(nodes: KeyCluster) -> float:
    """Returns the mean of the nodes."""
    texts = [pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8") for pid in nodes.pids]
    return statistics.mean(int(re.findall(r"VmRSS:\s+(\d+)", text)[0]) for text in texts) / 1024


def fill_catalogue(nodes: KeyCluster, digests: int) -> None:
    packages = digests // FILES_PER_PACKAGE
    empty = resident_mib(nodes)
    for number in range(packages):
        files = [digest_of(number, i) for i in range(FILES_PER_PACKAGE)]
        nodes.stack.put_json("n1", f"/config/v1/software-packages/{digest_of(number, -1).hex()}", {
            "package": f"package-{number}", "version": "1", "architecture": "amd64",
            "files": packed(files), "paths": packed([one[-8:] for one in files])})
        if (number + 1) % (packages // 4) == 0:
            count, grown = (number + 1) * FILES_PER_PACKAGE, resident_mib(nodes) - empty
            print(f"{count} digests: {grown:.0f} MiB more on each node, "
                  f"{grown * 2**20 / count:.0f} bytes a digest", flush=True)
    began = time.monotonic()
    nodes.stack.stop("n3")
    nodes.stack.start_node("n3")
    nodes.pids[-1] = nodes.stack.children["n3"].pid
    print(f"a node restarts in {time.monotonic() - began:.1f} s", flush=True)


def make_fleet(site: Site, nodes: KeyCluster, name: str, hosts: int, is_measuring: bool) -> pathlib.Path:
    fleet = nodes.folder / name
    site.load.prepare(fleet, name, hosts, "p256")
    nodes.trust(name, fleet)
    if is_measuring:
        policy = hashlib.sha256((ROOT / "packaging/software/policy-1").read_bytes()).digest()
        loaded = [(f"/usr/lib/x86_64-linux-gnu/lib{package}-{file}.so.1", digest_of(package, file))
                  for package in range(LOADED_PACKAGES) for file in range(LOADED_FILES_PER_PACKAGE)]
        (fleet / "ima-log.bin").write_bytes(b"".join(
            entry(*one)[0] for one in [("boot_aggregate", policy), ("/policy-1", policy), *loaded]))
    return fleet


def compare(site: Site, nodes: KeyCluster) -> None:
    fleets = [make_fleet(site, nodes, name, CONNECTIONS, name == "with") for name in ("with", "without")]
    for what, mix, options in CALLS:
        now, plain = alternate(9, *(functools.partial(site.load.run, mix, 2, closed=True, fleet=fleet,
                                                      **nodes.servers(), **options) for fleet in fleets))
        ratios = statistics.quantiles(server_us(a) / server_us(b) for a, b in zip(now, plain))
        print(f"{what}: {ratios[1]:.2f} of that of a host without IMA (quartiles {ratios[0]:.2f} and "
              f"{ratios[2]:.2f}); {median(now, server_us):.0f} and {median(plain, server_us):.0f} µs",
              flush=True)


def boot_all(site: Site, nodes: KeyCluster, hosts: int) -> None:
    fleet = make_fleet(site, nodes, "many", hosts, True)
    nodes.stack.custos("provider", "set", PROVIDER, "--claim", "software=packaged", "--yes")
    before = resident_mib(nodes)
    for what in ("enrol, attest and get a key", "reboot and get a key"):
        storm = site.load.run("reboot-storm", 600, errors=True, cold=True, fleet=fleet, provider=PROVIDER,
                              **nodes.servers())
        print(f"{calls_of(storm)} of {hosts} hosts {what} in {storm['seconds']:.1f} s", flush=True)
    print(f"they take {resident_mib(nodes) - before:.0f} MiB more on each node")
    for command in (("software", "list"), ("software", "ban", "package-7", "--yes"), ("status",)):
        began = time.monotonic()
        said = nodes.stack.custos(*command, check=False).stdout.splitlines()
        print(f"custos {' '.join(command)}: {time.monotonic() - began:.1f} s, {len(said)} lines; "
              f"{next((line for line in said if re.search('trusted software|Foreign', line)), '')}",
              flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--hosts", type=int, default=10_000)
    parser.add_argument("--digests", type=int, default=1_000_000)
    a = parser.parse_args()
    with open_site(a.binaries) as site:
        nodes = site.part("three servers",
                          lambda folder: KeyCluster(folder, site.binaries, ("n1", "n2", "n3")))
        fill_catalogue(nodes, a.digests)
        compare(site, nodes)
        boot_all(site, nodes, a.hosts)


if __name__ == "__main__":
    main()
