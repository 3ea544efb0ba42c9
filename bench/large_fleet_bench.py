#!/usr/bin/env python3
"""Measures a fleet of 100,000 known hosts: a node's memory, the worst morning, and how soon `custos status`
and `custos host list` answer. As many hosts as one node has connections for are those of custos-load. The
others are bindings, copies of a real host's record, and members of the trusted cluster that are offline."""

import argparse
import collections
import concurrent.futures
import datetime
import functools
import hashlib
import http.client
import json
import pathlib
import re
import resource
import shutil
import signal
import statistics
import sys
import time
import typing

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from comparison.fleet import Fleet
from comparison.site import Site, open_site
from config_writes import Custos, put_all
from host_fleet import resident_kib
from key_cluster import PROVIDER
from load_client import LoadClient, Result, errors_of, said_of
from processor_time import cpu_seconds
from stack import Failed, Stack, wait_for

NODES = ("n1", "n2", "n3", "n4", "n5")
# A tenth as many hosts as are known enrol in the morning, and these known ones fill the node's connections.
BOOTING_PER_100 = 6
MEMBERS_PER_CALL = 5000
PATIENCE_SECONDS = 900
ROUNDS = 5


def name_of_copy(number: int) -> str:
    """Returns the name that copy-host-records uses."""
    return f"host-{number}.fleet.example.org"


def boot_all(fleet: Fleet) -> Result:
    """Boots every host at once. Each load client has its own folder, so that several can run."""
    came = LoadClient(fleet.site.binaries, fleet.folder).run(
        "reboot-storm", PATIENCE_SECONDS, errors=True, cold=True, fleet=fleet.folder, provider=PROVIDER,
        timeout=60, target=fleet.cluster.urls, ca=fleet.cluster.ca)
    if (served := came["operations"]["boot"]["count"]) != fleet.hosts:
        raise Failed(f"{served:,} of {fleet.hosts:,} hosts got a key: {said_of(errors_of(came))}")
    return came


def measure_boots(what: str, stack: Stack, *fleets: Fleet) -> None:
    pid = stack.children["n1"].pid
    before = cpu_seconds(pid)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = list(pool.map(boot_all, fleets))
    used, hosts = cpu_seconds(pid) - before, sum(fleet.hosts for fleet in fleets)
    print(f"{what}: {used:.1f} s of the node's processor time for {hosts:,} hosts, "
          f"{used / hosts * 1e6:,.0f} µs each; {resident_kib(pid) / 1024:.0f} MiB afterwards", flush=True)
    for fleet, came in zip(fleets, results):
        print(f"  {fleet.hosts:,} hosts had their keys after {came['seconds']:.0f} s; failed attempts: "
              f"{said_of(errors_of(came)) or 'none'}", flush=True)


def start_first_node(stack: Stack) -> None:
    began = time.monotonic()
    stack.start_node("n1")
    pid = stack.children["n1"].pid
    print(f"a node starts in {time.monotonic() - began:.1f} s ({cpu_seconds(pid):.1f} s of processor time), "
          f"and has {resident_kib(pid) / 1024:.0f} MiB before connections", flush=True)


def add_copies(site: Site, count: int, *provider: str) -> None:
    """Makes the first node know `count` more hosts, and leaves it stopped."""
    stack = site.node().stack
    target = Custos(stack)
    target.use_leader()

    def binding(number: int) -> bytes:
        digest = hashlib.sha256(str(number).encode()).hexdigest()
        return json.dumps({"ek_spki_sha256": digest, "ak_name": "000b" + digest}).encode()
    put_all(target, (("PUT", f"/config/v1/hosts/{name_of_copy(i)}", binding(i)) for i in range(count)), count)
    stack.stop("n1")
    stack.run(site.binaries / "copy-host-records", stack.nodes["n1"]["dir"] / "hosts", count, *provider)


def add_nodes(stack: Stack, names: tuple[str, ...] = NODES) -> None:
    """Adds nodes that have the first one's records, because knowing every host is the worst case."""
    records = stack.folder / "records"
    stack.stop("n1")
    shutil.copytree(stack.nodes["n1"]["dir"] / "hosts", records)
    stack.start_node("n1")
    for name in names[1:]:
        node = stack.new_node(name)
        stack.make_member(name, "n1")
        shutil.copytree(records, node["dir"] / "hosts")
        stack.start_node(name)
    stack.wait_voters(names)
    wait_for("the coordinator knows all nodes",
             lambda: set(stack.custos_json("cluster", "status")) == set(names))


def add_members(stack: Stack, count: int) -> None:
    """Adds the copies to a trusted cluster, as hosts that would connect to the coordinator themselves."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.datetime.now()
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "host")])
    template = x509.CertificateBuilder(subject, subject, key.public_key(), None, now,
                                       now + datetime.timedelta(days=365))

    def member(number: int) -> dict[str, str]:
        certificate = template.serial_number(number + 1).sign(key, hashes.SHA256())
        return {"id": name_of_copy(number), "url": "outbound",
                "certificate": certificate.public_bytes(serialization.Encoding.PEM).decode()}
    stack.stop("coordinator")
    stack.start_coordinator("--fan-out-seconds", "1")  # It would wait for these hosts to connect.
    stack.custos("inventory", "add-cluster", "fleet", "--type", "trusted")
    context = Custos(stack).context()
    context.load_verify_locations(stack.admin / "trusted.pem")
    for first in range(0, count, MEMBERS_PER_CALL):
        members = [member(i) for i in range(first, min(count, first + MEMBERS_PER_CALL))]
        connection = http.client.HTTPSConnection("127.0.0.1", stack.coordinator_port, context=context,
                                                 timeout=PATIENCE_SECONDS)
        connection.request("POST", "/api/custos/v1/clusters/fleet/members", json.dumps({"members": members}),
                           {"Content-Type": "application/json"})
        answer = connection.getresponse()
        if answer.status != 201:
            raise Failed(f"adding members: {answer.status} {answer.read()[:500]!r}")
        connection.close()
    stack.stop("coordinator")
    stack.start_coordinator()


def measure_command(stack: Stack, *words: str, rounds: int = ROUNDS) -> str:
    """Returns what the command printed in its last round."""
    def used(names: tuple[str, ...]) -> float:
        return sum(cpu_seconds(stack.children[name].pid) for name in names if name in stack.children)
    times, at_nodes, at_coordinator = [], used(NODES), used(("coordinator",))
    for _ in range(rounds):
        began = time.monotonic()
        done = stack.custos(*words, check=False)
        times.append(time.monotonic() - began)
        if done.returncode not in (0, 1):  # The status may need attention.
            raise Failed(f"custos {' '.join(words)}: {done.stderr}")
    print(f"custos {' '.join(words)}: median {statistics.median(times):.2f} s, worst {max(times):.2f} s, "
          f"{len(done.stdout.splitlines()):,} lines; processor time "
          f"{(used(NODES) - at_nodes) / rounds / len(NODES):.2f} s at each node and "
          f"{(used(('coordinator',)) - at_coordinator) / rounds:.2f} s at the coordinator", flush=True)
    print(done.stderr, end="", file=sys.stderr)
    return str(done.stdout)


def measure_commands(stack: Stack, hosts: int) -> None:
    print(measure_command(stack, "status"), end="", flush=True)
    measure_command(stack, "host", "list", "--limit", "100")
    if (listed := len(measure_command(stack, "host", "list", rounds=1).splitlines()) - 1) != hosts:
        raise Failed(f"`custos host list` shows {listed:,} of {hosts:,} hosts")
    print(f"the coordinator has {resident_kib(stack.children['coordinator'].pid) / 1024:.0f} MiB", flush=True)
    stack.stop("coordinator")
    measure_command(stack, "--nodes", stack.nodes["n1"]["url"], "status", rounds=1)


def measure(site: Site, hosts: int) -> None:
    booting, enrolling = hosts * BOOTING_PER_100 // 100, hosts // 10
    stack = site.node().stack
    known = Fleet(site, site.folder_for("known"), "known", booting, "p256")
    new = Fleet(site, site.folder_for("new"), "new", enrolling, "p256")
    # By default a node keeps the evidence of a tenth of 100,000 hosts.
    stack.custos("trust", "settings", "--evidence-hosts-max", max(1, booting // 10))
    measure_boots("first enrolment, with an empty node", stack, known)
    site.say("adding the other known hosts")
    add_copies(site, hosts - booting)
    start_first_node(stack)
    measure_boots("known hosts boot with the node", stack, known)
    measure_boots("known hosts boot again", stack, known)
    stack.stop("n1")
    start_first_node(stack)
    measure_boots("the worst morning", stack, known, new)
    site.say("adding four nodes")
    add_nodes(stack)
    site.say("adding the hosts to a trusted cluster")
    add_members(stack, hosts - booting)
    measure_commands(stack, hosts + enrolling + 1)  # The cluster's first host has a software TPM.


def measure_guard(site: Site, hosts: int) -> None:
    """Times changes on three nodes, of which each knows every host and three keys for each."""
    stack = site.node().stack
    boot_all(Fleet(site, site.folder_for("known"), "known", 1, "p256"))
    add_copies(site, hosts, PROVIDER)
    start_first_node(stack)
    add_nodes(stack, NODES[:3])
    for change in (f"provider set {PROVIDER} --burst 70", "host-group create few --hosts " + name_of_copy(1),
                   "host quarantine " + name_of_copy(1), f"provider set {PROVIDER} --host-pattern *",
                   "trust deny none --model none", f"provider set {PROVIDER} --hosts " + name_of_copy(1)):
        times = []
        for _ in range(ROUNDS):
            began = time.monotonic()
            done = stack.custos(*change.split(), "--yes", check=False)
            times.append(time.monotonic() - began)
            if done.returncode != 0 or "may be affected" in done.stderr:
                raise Failed(f"custos {change}: {done.stderr}")
            stack.custos("undo", stack.custos_json("undo")[0]["number"], "--yes")
        losing = re.search(r"(\d+) hosts? .* will lose the", done.stderr)
        print(f"custos {change}: median {statistics.median(times):.2f} s, worst {max(times):.2f} s; "
              f"hosts that lose keys: {losing[1] if losing else 0}", flush=True)


def costs_per_host(site: Site, hosts: int, sample: int) -> typing.Iterator[tuple[str, float]]:
    """Sets up a node and a coordinator that know so many hosts. Then it yields one measurement at a time,
    with its name and the servers' processor time for each host."""
    stack = site.node().stack
    known, *new = (Fleet(site, site.folder_for("fleet"), f"fleet{i}", sample, "p256")
                   for i in range(1 + ROUNDS))
    boot_all(known)
    add_copies(site, hosts - sample)
    start_first_node(stack)
    add_members(stack, hosts - sample)
    boot_all(known)

    def used(work: typing.Callable[[], object], *servers: str) -> float:
        before = sum(cpu_seconds(stack.children[name].pid) for name in servers)
        work()
        return sum(cpu_seconds(stack.children[name].pid) for name in servers) - before
    for _ in range(ROUNDS):
        yield "`status`", used(lambda: measure_command(stack, "status", rounds=1), "n1",
                               "coordinator") / hosts
    for fleet in new:
        yield "a boot", used(lambda: boot_all(known), "n1") / sample
        yield "an enrolment", used(functools.partial(boot_all, fleet), "n1") / sample


def measure_growth(site: Site, hosts: int) -> None:
    """Compares the costs for each host with those of a site that has a tenth as many, in turns."""
    rounds, sample = collections.defaultdict(list), max(1, hosts // 200)
    with open_site(site.binaries, folder=str(site.folder)) as small:
        for (what, few), (_, many) in zip(costs_per_host(small, hosts // 10, sample),
                                          costs_per_host(site, hosts, sample)):
            rounds[what].append((few, many))
    for what, pairs in rounds.items():
        few, many = (statistics.median(side) * 1e6 for side in zip(*pairs))
        print(f"{what}: {few:,.1f} µs for each of {hosts // 10:,} hosts, {many:,.1f} µs with {hosts:,}; " +
              (f"ratio {many / few:.2f} (goal: 1.1)" if few else "too short for a ratio"), flush=True)


def cost_of_list(stack: Stack, *options: str) -> tuple[float, float, int]:
    """Returns the seconds that `custos host list` takes, the processor time of all programs, and the
    number of hosts that it lists."""
    def used() -> float:
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        servers = (stack.children[name].pid for name in (*NODES[:3], "coordinator"))
        return float(ended.ru_utime + ended.ru_stime + sum(map(cpu_seconds, servers)))
    before, began = used(), time.monotonic()
    done = stack.custos("host", "list", *options, check=False)
    if done.returncode != 0 or "verdicts of a node are missing" in done.stderr:
        raise Failed(f"custos host list {' '.join(options)}: {done.stderr}")
    return time.monotonic() - began, used() - before, len(done.stdout.splitlines()) - 1


def fleet_to_list(site: Site, hosts: int) -> Stack:
    """Sets up three nodes, of which each knows every host."""
    stack = site.node().stack
    boot_all(Fleet(site, site.folder_for("known"), "known", 1, "p256"))
    add_copies(site, hosts)
    start_first_node(stack)
    add_nodes(stack, NODES[:3])
    add_members(stack, hosts)
    cost_of_list(stack, "--limit", "1")
    return stack


def measure_filters(site: Site, hosts: int, earlier: pathlib.Path) -> None:
    """Compares lists with a filter, in turns, with those of an earlier build without one."""
    page = ("--limit", "100")
    cases = ((page, ("--with", "kernel=6.1.0-40"), 100), (page, ("--with", "argument=apparmor=0"), 100),
             ((), ("--with", "kernel=6.1.0-40"), hosts // 4), ((), ("--without", "argument=single"), hosts))
    with open_site(earlier, folder=str(site.folder)) as other:
        before, now = fleet_to_list(other, hosts), fleet_to_list(site, hosts)
        worst = 0.0
        for limit, condition, least in cases:
            rounds = [(cost_of_list(before, *limit), cost_of_list(now, *limit, *condition))
                      for _ in range(ROUNDS)]
            old, new = ([statistics.median(column) for column in zip(*side)] for side in zip(*rounds))
            if new[2] < min(least, hosts // 100 if limit else hosts):
                raise Failed(f"{' '.join(condition)} lists only {new[2]:,} hosts")
            worst = max(worst, new[0] / old[0], new[1] / old[1])
            print(f"host list {' '.join(limit + condition)}: {new[2]:,} hosts in {new[0]:.2f} s with "
                  f"{new[1]:.2f} s of processor time; earlier: {old[0]:.2f} s and {old[1]:.2f} s; "
                  f"ratios {new[0] / old[0]:.2f} and {new[1] / old[1]:.2f}", flush=True)
    print(f"the worst ratio is {worst:.2f} (goal: 1.3)")


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench large-fleet", description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin",
                        help=argparse.SUPPRESS)
    parser.add_argument("--hosts", type=int, default=100_000, help="known hosts, 100 to 100,000")
    parser.add_argument("--dir", help="folder for the data, on a disk; default: the temporary folder")
    parser.add_argument("--guard", action="store_true", help="measure changes to the configuration instead")
    parser.add_argument("--growth", action="store_true",
                        help="instead, compare the cost for each host with that in a tenth of the fleet")
    parser.add_argument("--filters", type=pathlib.Path, metavar="FOLDER",
                        help="instead, compare filtered lists with the list of the programs in this folder")
    a = parser.parse_args()
    if not 100 <= a.hosts <= 100_000:
        parser.error("--hosts: expected 100 to 100,000")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # This also ends the servers.
    with open_site(a.binaries, folder=a.dir) as site:
        if a.filters:
            measure_filters(site, a.hosts, a.filters)
        else:
            (measure_guard if a.guard else measure_growth if a.growth else measure)(site, a.hosts)


if __name__ == "__main__":
    main()
