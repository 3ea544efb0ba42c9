"""Keys for a host over HTTPS, and /healthz, beside static answers of nginx of the same size. The same
client asks both over the same number of connections."""

import functools
import os
import pathlib
import statistics
import time
import typing
import urllib.request

from load_client import Result, alternate, median, p99_ms, per_second, server_us

from .measurement import Figures, Measurement
from .site import Site
from .table import at_least

CONNECTIONS = 64
CALLS = {call: f"`{call}` beside a static answer of nginx" for call in ("generate", "decrypt")}
FEW_CONNECTIONS = 16
SYNCS, RECORD_OCTETS = 500, 300
FEW = f"`generate` over {FEW_CONNECTIONS} connections, beside the same"
HALF_LOAD = "p99 of `generate` at half of what the node can do"
HEALTH = "`/healthz` beside a static answer of nginx, both without TLS"


def said(results: list[Result]) -> str:
    us = median(results, server_us)
    return ", ".join(filter(None, (f"{median(results, per_second):,.0f}/s",
                                   f"{us:.0f} µs of processors each" if us else "",
                                   f"p99 {median(results, p99_ms):.1f} ms")))


def cost_beside_bare(ours: list[Result], bare: list[Result]) -> tuple[float, str, str]:
    """Returns the ratio of processor time per call, and in words what each side did."""
    return median(ours, server_us) / median(bare, server_us), said(ours), f"bare: {said(bare)}"


def in_turns(site: Site, connections: int, *requests: dict[str, typing.Any]) -> list[list[Result]]:
    return alternate(site.rounds, *(
        functools.partial(site.load.run, "get", site.seconds, closed=True, connections=connections, **request)
        for request in requests))


def ratio_of(ours: list[Result], theirs: list[Result]) -> float:
    return median(ours, per_second) / median(theirs, per_second)


def beside_nginx(site: Site, ours: dict[str, typing.Any], octets: int,
                 identity: dict[str, pathlib.Path] | None = None,
                 connections: int = CONNECTIONS) -> tuple[float, str, str]:
    """Of calls a second: the ratio, and in words what each side did."""
    found, nginx = in_turns(site, connections, ours, site.nginx().request(octets, identity))
    return ratio_of(found, nginx), said(found), f"nginx, {octets} B: {said(nginx)}"


def generate(site: Site, connections: int) -> tuple[float, str, str]:
    """The same for `generate`, with what the bare server reaches."""
    node = site.node()
    request, octets = node.request("generate"), len(node.ask("generate"))
    found, nginx, bare = in_turns(site, connections, request, site.nginx().request(octets, node.identity()),
                                  {**request, **site.bare().servers()})
    return (ratio_of(found, nginx), said(found),
            f"nginx, {octets} B: {said(nginx)}; the bare server {ratio_of(bare, nginx):.2f}: {said(bare)}")


def keys(site: Site) -> Figures:
    node = site.node()
    yield CALLS["generate"], *generate(site, CONNECTIONS)
    yield CALLS["decrypt"], *beside_nginx(site, node.request("decrypt"), len(node.ask("decrypt")),
                                          node.identity())
    ratio, ours, theirs = generate(site, FEW_CONNECTIONS)
    yield FEW, ratio, ours, f"{theirs}; a write and its sync on this disk: {sync_us(site):.0f} µs"


def sync_us(site: Site) -> float:
    """No key leaves before its record is on the disk, so that each connection waits so long at least."""
    times = []
    with open(site.folder_for("syncs"), "wb", buffering=0) as log:
        for _ in range(SYNCS):
            began = time.monotonic()
            log.write(bytes(RECORD_OCTETS * FEW_CONNECTIONS))
            os.fdatasync(log.fileno())
            times.append(time.monotonic() - began)
    return statistics.median(times) * 1e6


def half_load(site: Site) -> Figures:
    request = site.node().request("generate")
    most = site.load.run("get", site.seconds, closed=True, connections=CONNECTIONS, **request)
    rate = per_second(most) / 2
    found = [site.load.run("get", site.seconds, rate=f"{rate:.0f}", connections=CONNECTIONS,
                           **request) for _ in range(site.rounds)]
    yield HALF_LOAD, None, f"{rate:,.0f}/s asked for, {said(found)}", ""


def health(site: Site) -> Figures:
    request = site.node().health()
    with urllib.request.urlopen(request["target"] + request["path"], timeout=20) as answer:
        octets = len(answer.read())
    yield HEALTH, *beside_nginx(site, request, octets)


MEASUREMENTS = (
    Measurement("keys", {CALLS["generate"]: at_least(0.7), CALLS["decrypt"]: at_least(0.5),
                         FEW: at_least(0.5)}, keys),
    Measurement("half-load", {HALF_LOAD: None}, half_load),
    Measurement("healthz", {HEALTH: at_least(1)}, health),
)
