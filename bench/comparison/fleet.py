"""Many hosts of custos-load at a real node: attestations, the morning after a power cut, and connections
that rest."""

import os
import pathlib
import typing

from key_cluster import PROVIDER, KeyCluster
from load_client import LoadFailed, Result, alternate, errors_of, p99_ms, per_second, said_of, server_us
from yardsticks import openssl
from yardsticks.nginx import REQUESTS_OF_A_BOOT

from .keys import CONNECTIONS, cost_beside_bare
from .measurement import Figures, Measurement
from .site import Site
from .table import at_most

HOSTS = 10_000
HOSTS_QUICK = 500
ANSWER_OCTETS = 1000  # about those of a token

RENEWALS = {keys: f"a renewal with {name} attestation key: processor time beside the bare server"
            for keys, name in (("rsa2048", "an RSA-2048"), ("p256", "a P-256"))}
STORM_COST = f"{HOSTS:,} hosts boot at once: processor time beside the floor"
STORM = "the same: time, beside as many at the sustained rate"
STORM_ERRORS = "the same: attempts that failed"
IDLE = f"memory of the node for each of {HOSTS:,} idle TLS connections"
STORM_PATIENCE_SECONDS = 60
STORM_SECONDS_MAX = 180


class Fleet:
    """A folder of hosts that a cluster trusts. They enrol when they first attest."""

    def __init__(self, site: Site, folder: pathlib.Path, name: str, hosts: int,
                 attestation_keys: str, cluster: KeyCluster | None = None) -> None:
        self.site, self.folder, self.hosts = site, folder, hosts
        self.cluster = cluster or site.node()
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


def floor_of_boot(site: Site) -> tuple[float, str]:
    """Returns the µs that nginx needs for a boot's connection plus those of the unavoidable calls of OpenSSL,
    and the same in words."""
    nginx = site.load.run("get", 2 * site.seconds, closed=True, connections=CONNECTIONS,
                          threads=os.cpu_count(), **site.nginx().boots(ANSWER_OCTETS, site.node().identity()))
    # The quote; the token; the key for the JWE, which costs what a signature does, and its use.
    calls = ("P-256 verify", "P-256 sign", "P-256 sign", "P-256 ECDH")
    us = openssl.calls_us(site.seconds_of_openssl, calls)
    parts = [("such a connection at nginx", REQUESTS_OF_A_BOOT * server_us(nginx)),
             *((call, us[call]) for call in calls)]
    total = sum(one for _, one in parts)
    return total, f"floor {total:,.0f} µs: " + ", ".join(f"{name} {one:,.0f}" for name, one in parts)


def renewals(site: Site, keys: str) -> tuple[float, str, str]:
    fleet = site.part(f"hosts with {keys} keys", lambda folder: Fleet(site, folder, keys, CONNECTIONS, keys))
    bare = site.bare(keys).servers()
    return cost_beside_bare(*alternate(site.rounds, lambda: fleet.run("attest", closed=True, ca=bare["ca"]),
                                       lambda: fleet.run("attest", closed=True, **bare)))


def attest(site: Site) -> Figures:
    for keys, what in RENEWALS.items():
        yield what, *renewals(site, keys)


def boot_at_once(fleet: Fleet) -> Result:
    """Raises LoadFailed unless every host gets its key."""
    # The hosts are patient, because one that gives up and returns costs the node another handshake.
    came = fleet.run("reboot-storm", seconds=STORM_SECONDS_MAX, timeout=STORM_PATIENCE_SECONDS,
                     errors=True, provider=PROVIDER, threads=os.cpu_count())
    if (served := came["operations"]["boot"]["count"]) != fleet.hosts:
        raise LoadFailed(f"{served:,} of {fleet.hosts:,} hosts got their key within "
                         f"{STORM_SECONDS_MAX} s: {said_of(errors_of(came))}")
    return came


def cost_of_boot(fleet: Fleet, came: Result) -> tuple[float, str, str]:
    floor, parts = floor_of_boot(fleet.site)
    return (server_us(came) / floor,
            f"{server_us(came):,.0f} µs each, {came['seconds']:.1f} s for {fleet.hosts:,}", parts)


def storm(site: Site) -> Figures:
    """The same hosts boot again and again, as many at a time as keep the node busy: that is the rate it
    can sustain. Then all of them at once."""
    fleet = many_hosts(site)
    steps = {"provider": PROVIDER, "threads": os.cpu_count()}
    sustained = per_second(fleet.run("reboot-storm", again=True, hosts=CONNECTIONS,
                                     seconds=2 * site.seconds, **steps))
    came = boot_at_once(fleet)
    yield STORM_COST, *cost_of_boot(fleet, came)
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
    Measurement("attest", dict.fromkeys(RENEWALS.values()), attest),
    Measurement("storm", {STORM_COST: None, STORM: at_most(1.3), STORM_ERRORS: at_most(0)}, storm),
)
