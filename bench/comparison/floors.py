"""The throughput of three nodes that copy their audit logs and their register. Many hosts ask, so that the
register's limit for one host hides no work. Simulated hosts check their keys, so the bare server can serve
only their renewals."""

import functools
import typing

from bare_node import BareNode
from key_cluster import PROVIDER
from load_client import alternate, server_us

from .fleet import HOSTS, HOSTS_QUICK, Fleet, boot_at_once
from .keys import CONNECTIONS, cost_beside_bare, said
from .measurement import Figures, Measurement
from .site import Site

ROWS = {"renewal": "three nodes, a renewal: processor time beside the floor",
        "decrypt": "three nodes, `decrypt`", "generate": "three nodes, `generate`",
        "storm": "three nodes, a boot storm"}


def bare_servers(site: Site) -> dict[str, typing.Any]:
    """Starts one for each node, and returns the options with which custos-load calls them all."""
    nodes = site.three_nodes()
    servers = [site.part(f"a bare server beside {name}",
                         lambda folder: BareNode(folder, site.binaries, nodes, "p256")).servers()
               for name in nodes.stack.nodes]
    ca = site.folder_for("anchors")
    ca.write_text("".join(one["ca"].read_text() for one in servers))
    return {"ca": ca, **{option: [one[option] for one in servers] for option in ("target", "server_pid")}}


def calls(site: Site) -> Figures:
    nodes, bare = site.three_nodes(), bare_servers(site)
    fleet = Fleet(site, site.folder_for("callers"), "callers", CONNECTIONS, "p256", nodes)
    run = functools.partial(fleet.run, closed=True, ca=bare["ca"])
    yield ROWS["renewal"], *cost_beside_bare(*alternate(site.rounds, lambda: run("attest"),
                                                        lambda: run("attest", **bare)))
    for call, percent in ("decrypt", 100), ("generate", 0):
        yield ROWS[call], None, said([run("keys", provider=PROVIDER, decrypt=percent)
                                      for _ in range(site.rounds)]), ""


def storm(site: Site) -> Figures:
    fleet = Fleet(site, site.folder_for("booting"), "booting", HOSTS_QUICK if site.quick else HOSTS, "p256",
                  site.three_nodes())
    came = boot_at_once(fleet)
    yield (ROWS["storm"], None,
           f"{server_us(came):,.0f} µs each, {came['seconds']:.1f} s for {fleet.hosts:,}", "")


MEASUREMENTS = (
    Measurement("site-calls", {ROWS[name]: None for name in ("renewal", "decrypt", "generate")}, calls),
    Measurement("site-storm", {ROWS["storm"]: None}, storm),
)
