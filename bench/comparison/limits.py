"""What becomes of the calls a second when there are more nodes on the machine, or more callers than a node
can serve."""

import functools
import operator

from key_cluster import KeyCluster
from load_client import Result, alternate, calls_of, errors_of, median, per_second, said_of

from .keys import CONNECTIONS, said
from .measurement import Figures, Measurement
from .site import Site
from .table import at_least

THREE = "`generate` from three nodes on this machine beside one node"
OVERLOAD = "`generate` at three times what the node can do beside the most it does"
OVERLOAD_TIMES = 3
CALLERS = 2000  # a caller waits for its answer: few of them could not ask for too much


def counted(site: Site, cluster: KeyCluster) -> tuple[Result, dict[str, float]]:
    """A round of calls, and by how much the nodes' counters went up for a thousand of them."""
    before = cluster.counters()
    found = site.load.run("get", site.seconds, closed=True, connections=CONNECTIONS, warm_up=0,
                          **cluster.request("generate"))
    return found, {name: (value - before[name]) * 1000 / calls_of(found)
                   for name, value in cluster.counters().items()}


def three(site: Site) -> Figures:
    """One cluster rests while the other works."""
    rates, words = [], []
    for rounds in alternate(site.rounds, *(functools.partial(counted, site, cluster)
                                           for cluster in (site.three_nodes(), site.node()))):
        results, counters = (list(part) for part in zip(*rounds))
        rates.append(median(results, per_second))
        words.append(f"{said(results)}; for 1,000 calls " + ", ".join(
            f"{median(counters, operator.itemgetter(name)):.0f} {name}" for name in counters[0]))
    yield THREE, rates[0] / rates[1], words[0], f"one node: {words[1]}"


def overload(site: Site) -> Figures:
    """To refuse early is right; to serve less than before is what must not happen."""
    request = site.node().request("generate")

    def most() -> Result:
        return site.load.run("get", site.seconds, closed=True, connections=CONNECTIONS, **request)

    rate = OVERLOAD_TIMES * per_second(most())
    at_its_best, found = alternate(site.rounds, most, lambda: site.load.run(
        "get", site.seconds, rate=f"{rate:.0f}", connections=CALLERS, errors=True, **request))
    yield (OVERLOAD, median(found, per_second) / median(at_its_best, per_second),
           f"{rate:,.0f}/s asked for, {said(found)}; not served: "
           f"{said_of(errors_of(found[-1])) or 'none'}",
           f"the most: {said(at_its_best)}")


MEASUREMENTS = (
    Measurement("three-nodes", {THREE: at_least(0.85)}, three),
    Measurement("overload", {OVERLOAD: at_least(0.85)}, overload),
)
