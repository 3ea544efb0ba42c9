"""The processor time of three nodes that copy their audit logs and their register, beside that of three bare
servers. Many hosts ask, so that the register's limit for one host hides no work."""

import functools
import typing

from bare_node import BareNode
from key_cluster import PROVIDER
from load_client import alternate

from .fleet import HOSTS, HOSTS_QUICK, Fleet, boot_at_once, cost_of_boot
from .keys import CONNECTIONS, NEAR_FLOOR, cost_beside_bare
from .measurement import Figures, Measurement
from .site import Site

ROWS = {name: f"three nodes, {what}: processor time beside the floor"
        for name, what in (("renewal", "a renewal"), ("decrypt", "`decrypt`"), ("generate", "`generate`"),
                           ("storm", "a host in the boot storm"))}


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
        yield ROWS[call], *cost_beside_bare(*alternate(
            site.rounds, functools.partial(run, "keys", provider=PROVIDER, decrypt=percent),
            functools.partial(site.load.run, "get", site.seconds, closed=True, connections=CONNECTIONS,
                              **{**nodes.request(call), **bare})))


def storm(site: Site) -> Figures:
    fleet = Fleet(site, site.folder_for("booting"), "booting", HOSTS_QUICK if site.quick else HOSTS, "p256",
                  site.three_nodes())
    yield ROWS["storm"], *cost_of_boot(fleet, boot_at_once(fleet))


MEASUREMENTS = (
    Measurement("site-calls", {ROWS[name]: NEAR_FLOOR for name in ("renewal", "decrypt", "generate")}, calls),
    Measurement("site-storm", {ROWS["storm"]: NEAR_FLOOR}, storm),
)
