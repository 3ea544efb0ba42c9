"""What other programs do of the same work: openssl, tang, PyKMIP, etcd. They show what the
machine can do and what users have today."""

import functools
import json
import statistics
import subprocess

import config_writes
from load_client import LoadFailed, alternate, median, per_second
from yardsticks import openssl
from yardsticks.etcd import Etcd
from yardsticks.pykmip import KeyServers
from yardsticks.tang import Tang

from .keys import CONNECTIONS, said
from .measurement import Figures, Measurement
from .site import Site
from .table import at_least

CALLS = "`openssl speed` of the calls used, one core"
RECOVERY = "`decrypt` beside key recovery from tang, which has no TLS and asks for no proof"
GETS = {"PyKMIP": "KMIP Get from PyKMIP's server, one at a time, beside PyKMIP's client",
        "ours": "the same from our test server, which does not limit them"}
BENCHES = {"PyKMIP": "get_from_pykmip", "ours": "get_from_our_test_server"}
WRITES = "changes of the configuration, three nodes, beside puts of etcd 3.4 with fsync"
WRITERS = 8


def calls(site: Site) -> Figures:
    speed = [f"{name} {us:.1f} µs" for name, us in openssl.calls_us(site.seconds_of_openssl).items()]
    speed += [f"{name} {octets / 1e6:,.0f} MB/s"
              for name, octets in openssl.octets_per_second(site.seconds_of_openssl).items()]
    yield CALLS, None, "", ", ".join(speed)


def recovery(site: Site) -> Figures:
    tang = site.part("tang", Tang)
    found = alternate(site.rounds, *(
        lambda request=request: site.load.run("get", site.seconds, closed=True,
                                              connections=CONNECTIONS, **request)
        for request in (site.node().request("decrypt"), tang.request())))
    yield (RECOVERY, median(found[0], per_second) / median(found[1], per_second), said(found[0]),
           f"tang: {said(found[1])}")


def our_gets(site: Site, server: str) -> float:
    """A second, of our client: one Get at a time over one connection."""
    done = subprocess.run([site.binaries / "kmip_actor_bench", "--benchmark_format=json",
                           f"--benchmark_filter={BENCHES[server]}/asked:1/in_flight:1/batch:1/",
                           f"--benchmark_min_time={site.seconds / 2}"],
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise LoadFailed(f"kmip_actor_bench: {done.stderr.strip()}")
    return float(json.loads(done.stdout)["benchmarks"][0]["items_per_second"])


def gets(site: Site) -> Figures:
    servers = site.part("key servers", lambda folder: KeyServers(folder, site.binaries))
    for server, what in GETS.items():
        ours, theirs = (statistics.median(side) for side in alternate(
            site.rounds, functools.partial(our_gets, site, server),
            functools.partial(servers.gets_per_second, server, site.seconds / 2)))
        yield what, ours / theirs, f"{ours:,.0f}/s", f"PyKMIP: {theirs:,.0f}/s"


def writes(site: Site) -> Figures:
    custos = config_writes.Custos(site.three_nodes().stack)
    etcd = site.part("etcd", Etcd)
    ours, theirs = ((f"{rate:,.0f}/s, p99 {p99:.1f} ms", rate) for rate, _, p99 in
                    config_writes.alternate((custos, etcd), WRITERS, site.seconds, site.rounds))
    yield WRITES, ours[1] / theirs[1], ours[0], f"etcd: {theirs[0]}"


MEASUREMENTS = (
    Measurement("openssl", {CALLS: None}, calls),
    Measurement("tang", {RECOVERY: None}, recovery),
    Measurement("kmip", {what: None for what in GETS.values()}, gets),
    Measurement("etcd", {WRITES: at_least(1.2)}, writes),
)
