"""Many hosts of custos-load at a real node: attestations, the morning after a power cut, and connections
that rest."""

import os
import pathlib
import typing

from key_cluster import PROVIDER
from load_client import (LoadFailed, Result, alternate, errors_of, median, p99_ms, per_second, said_of,
                         server_us)
from yardsticks import openssl
from yardsticks.nginx import REQUESTS_OF_A_BOOT

from .keys import CONNECTIONS, said
from .measurement import Figures, Measurement
from .site import Site
from .table import at_least, at_most

HOSTS = 10_000
HOSTS_QUICK = 500
ANSWER_OCTETS = 1000  # about those of a token

RENEWAL_COST = "a renewal over kept HTTPS with an RSA-2048 attestation key: processors"
RENEWAL_RATE = "renewals with P-256 attestation keys"
STORM_RATE = f"{HOSTS:,} hosts boot at once: hosts that get their keys"
STORM_COST = "the same: processors for each"
STORM = "the same: time, beside as many at the sustained rate"
STORM_ERRORS = "the same: attempts that failed"
IDLE = f"memory of the node for each of {HOSTS:,} idle TLS connections"
STORM_PATIENCE_SECONDS = 60
STORM_SECONDS_MAX = 180


class Fleet:
    """A folder of hosts that a cluster trusts. They enrol when they first attest."""

    def __init__(self, site: Site, folder: pathlib.Path, name: str, hosts: int,
                 attestation_keys: str) -> None:
        self.site, self.folder, self.hosts = site, folder, hosts
        self.cluster = site.node()
        site.load.prepare(folder, name, hosts, attestation_keys)
        self.cluster.trust(name, folder)

    def run(self, mix: str, **more: typing.Any) -> Result:
        asked: dict[str, typing.Any] = {"seconds": self.site.seconds, "fleet": self.folder,
                                        **self.cluster.servers(), **more}
        return self.site.load.run(mix, **asked)

    def alive(self) -> bool:
        return self.cluster.alive()

    def close(self) -> None:
        """It is only a folder."""


def many_hosts(site: Site) -> Fleet:
    hosts = HOSTS_QUICK if site.quick else HOSTS
    return site.part(f"a fleet of {hosts:,} hosts",
                     lambda folder: Fleet(site, folder, "many", hosts, "p256"))


def floor_of(site: Site, at_nginx: str, nginx_us: float, calls: tuple[str, ...]) -> str:
    """What cannot be done without, added up: TLS and HTTP as nginx does them, and these calls of OpenSSL."""
    us = openssl.calls_us(site.seconds_of_openssl, calls)
    parts = [(f"{at_nginx} at nginx", nginx_us), *((call, us[call]) for call in calls)]
    return (f"floor {sum(one for _, one in parts):,.0f} µs: " +
            ", ".join(f"{name} {one:,.0f}" for name, one in parts))


def renewals(site: Site, keys: str, verify: str) -> tuple[list[Result], str]:
    """What the node did, and in words what it could do at best."""
    fleet = site.part(f"hosts with {keys} keys", lambda folder: Fleet(site, folder, keys, CONNECTIONS, keys))
    static = site.nginx().request(ANSWER_OCTETS, site.node().identity())
    other = site.bare(keys).servers()
    found, bare, nginx = alternate(
        site.rounds, lambda: fleet.run("attest", closed=True, ca=other["ca"]),
        lambda: fleet.run("attest", closed=True, **other),
        lambda: site.load.run("get", site.seconds, closed=True, connections=CONNECTIONS, **static))
    floor = floor_of(site, "two requests", 2 * median(nginx, server_us), (verify, "P-256 sign"))
    return found, f"the bare server: {said(bare)}; {floor}"


def attest(site: Site) -> Figures:
    found, beside = renewals(site, "rsa2048", "RSA-2048 verify")
    yield RENEWAL_COST, median(found, server_us), said(found), beside
    found, beside = renewals(site, "p256", "P-256 verify")
    yield RENEWAL_RATE, median(found, per_second), said(found), beside


def storm(site: Site) -> Figures:
    """The same hosts boot again and again, as many at a time as keep the node busy: that is the rate it
    can sustain. Then all of them at once."""
    fleet = many_hosts(site)
    steps = {"provider": PROVIDER, "threads": os.cpu_count()}
    sustained = per_second(fleet.run("reboot-storm", again=True, hosts=CONNECTIONS,
                                     seconds=2 * site.seconds, **steps))
    # Patient ones: whoever gives up and comes again costs the node a handshake more.
    came = fleet.run("reboot-storm", seconds=STORM_SECONDS_MAX, timeout=STORM_PATIENCE_SECONDS,
                     errors=True, **steps)
    served = came["operations"]["boot"]["count"]
    if served != fleet.hosts:
        raise LoadFailed(f"{served:,} of {fleet.hosts:,} hosts got their key within "
                         f"{STORM_SECONDS_MAX} s: {said_of(errors_of(came))}")
    nginx = site.load.run("get", 2 * site.seconds, closed=True, connections=CONNECTIONS,
                          threads=os.cpu_count(), **site.nginx().boots(ANSWER_OCTETS, site.node().identity()))
    yield (STORM_RATE, fleet.hosts / came["seconds"], f"{came['seconds']:.1f} s for {fleet.hosts:,}",
           f"nginx: {per_second(nginx) / REQUESTS_OF_A_BOOT:,.0f}/s connections with {REQUESTS_OF_A_BOOT} "
           "requests each")
    # The quote; the token; the key for the JWE, which costs what a signature does, and its use.
    yield (STORM_COST, server_us(came), "",
           floor_of(site, "such a connection", REQUESTS_OF_A_BOOT * server_us(nginx),
                    ("P-256 verify", "P-256 sign", "P-256 sign", "P-256 ECDH")))
    yield (STORM, came["seconds"] * sustained / fleet.hosts, f"p99 {p99_ms(came) / 1e3:.1f} s",
           f"{sustained:,.0f} hosts/s, {CONNECTIONS} at a time")
    yield STORM_ERRORS, sum(errors_of(came).values()), said_of(errors_of(came)) or "none", ""


def idle(site: Site) -> Figures:
    fleet = many_hosts(site)
    memory = fleet.run("idle")["servers"][0]["resident_kib"]
    yield (IDLE, (memory["end"] - memory["begin"]) / fleet.hosts,
           f"{memory['begin'] / 1024:.0f} MiB without them, {memory['end'] / 1024:.0f} MiB with "
           f"{fleet.hosts:,}", "")


# Idle connections first: a node that was busy before has memory to reuse, and would look better.
MEASUREMENTS = (
    Measurement("idle", {IDLE: at_most(48, " KiB")}, idle),
    Measurement("attest", {RENEWAL_COST: at_most(150, " µs"), RENEWAL_RATE: at_least(5000, "/s")}, attest),
    Measurement("storm", {STORM_RATE: at_least(1000, "/s"), STORM_COST: at_most(900, " µs"),
                          STORM: at_most(1.3), STORM_ERRORS: at_most(0)}, storm),
)
