#!/usr/bin/env python3
"""The coordinator with many hosts: a configuration call when some are dead and some are slow, what
is known of all when nothing changed, memory for each, and a restart in the middle of a call. The
hosts are simulated, each behind a TLS socket of its own with a certificate of its own (host-fleet);
the coordinator is the real one. Both run on this machine and share its processors.

Everything is measured twice: with hosts that listen, and with hosts that connect to the coordinator.

Needs two open files for each host and some (ulimit -Hn); the programs raise their limits
themselves as far as they may."""

import argparse
import pathlib
import resource
import shutil
import signal
import statistics
import sys
import tempfile
import time
import typing

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from host_fleet import CLUSTERS, TRUSTED, FleetStack, resident_kib

FILES_BESIDES = 512
SLOW_MS = 2000
HOST_KIB_MAX = 64
HEALTH_S_MAX = 2
READY_S_MAX = 5
REPETITIONS = 15


Found = typing.TypeVar("Found")


def timed(what: typing.Callable[..., Found], *arguments: object) -> tuple[Found, float]:
    began = time.monotonic()
    found = what(*arguments)
    return found, time.monotonic() - began


class Bench:
    def __init__(self, stack: FleetStack, hosts: int, deadline_s: int) -> None:
        self.stack = stack
        self.hosts = hosts
        self.deadline_s = deadline_s
        self.good = True
        self.figures: dict[str, float] = {}
        # Every twentieth is dead, half of them with a closed port and half silent; another
        # twentieth is slow.
        self.closed = range(0, hosts, 40)
        self.silent = range(20, hosts, 40)
        self.slow = range(10, hosts, 20)

    def row(self, what: str, measured: str, goal: str = "", good: bool = True) -> None:
        self.good = self.good and good
        print(f"{what:<58} {measured:>16}  {goal:<14} {'' if good else 'NOT REACHED'}", flush=True)

    @property
    def pid(self) -> int:
        return int(self.stack.children["coordinator"].pid)

    def configure(self) -> tuple[dict[str, typing.Any], float]:
        """A call that changes what every host uses; task and seconds until it has ended."""
        self.stack.fleet.forget()
        task, seconds = self.stack.ended(self.stack.change(), self.deadline_s + 60)
        return task, seconds

    def add(self) -> None:
        self.stack.good("GET", CLUSTERS)  # what the first call makes it load and keep
        before = resident_kib(self.pid)
        _, seconds = timed(self.stack.add_hosts)
        self.row(f"{self.hosts} hosts added with one call", f"{seconds:.2f} s")
        self.figures["time to add and connect"] = seconds
        self.stack.register_services()
        task, seconds = self.configure()
        self.row("all healthy: configured", f"{seconds:.2f} s", "", task["status"] == "SUCCEEDED")
        each = (resident_kib(self.pid) - before) / self.hosts
        self.figures["memory"] = each
        self.figures["time to configure, median"] = statistics.median(
            self.configure()[1] for _ in range(REPETITIONS))
        self.row("memory of the coordinator for each host, connected", f"{each:.1f} KiB",
                 f"{HOST_KIB_MAX} KiB", each < HOST_KIB_MAX)

    def faults(self) -> None:
        fleet = self.stack.fleet
        fleet.behave(self.closed, "dead")
        fleet.behave(self.silent, "hang")
        fleet.behave(self.slow, "slow", SLOW_MS)
        task, seconds = self.configure()
        self.figures["time with dead and slow hosts"] = seconds
        dead = {fleet.members[n]["id"] for n in (*self.closed, *self.silent)}
        told = {t["target"] for t in task["custos_targets"] if not t["ok"]}
        reports = fleet.report()
        reached = {r["fingerprint"] for name, r in reports.items() if name not in dead}
        once = all(len(r["applied"]) == 1 for name, r in reports.items() if name not in dead)
        share = f"{len(dead)} dead, {len(self.slow)} slow ({SLOW_MS / 1000:.0f} s)"
        self.row(f"{share}: call ended", f"{seconds:.2f} s",
                 f"{self.deadline_s + 1} s", seconds < self.deadline_s + 1)
        self.row("  every reachable host configured, once; the dead reported",
                 f"{self.hosts - len(dead)}, {len(told)}", "", told == dead and once and
                 len(reached) == 1)
        fleet.behave("all", "ok")

    def health(self) -> None:
        """Of the contract: does every host have what is desired?"""
        self.stack.ended(self.stack.remediate())
        path = f"{TRUSTED}/services-applied-config"
        for what in ("health of all hosts", "again"):
            found, seconds = timed(self.stack.good, "GET", path)
            self.row(f"{what}, nothing changed", f"{seconds:.2f} s", f"{HEALTH_S_MAX} s",
                     seconds < HEALTH_S_MAX and found["health"] == "OK")

    def restart(self) -> None:
        """Killed while the slow hosts keep a task from ending."""
        fleet = self.stack.fleet
        fleet.behave(self.slow, "slow", SLOW_MS)
        fleet.forget()
        task = self.stack.change()
        while sum(len(r["applied"]) for r in fleet.report().values()) < self.hosts / 2:
            time.sleep(0.01)
        self.stack.stop("coordinator", signal.SIGKILL)
        self.stack.connection.close()
        _, seconds = timed(self.stack.start_coordinator, *self.stack.coordinator_options)
        self.row("killed in a call and started again: ready", f"{seconds:.2f} s",
                 f"{READY_S_MAX} s", seconds < READY_S_MAX)
        ended, seconds = self.stack.ended(task, self.deadline_s + 60)
        self.figures["time to finish after a restart"] = seconds
        states = {(r["revision"], r["fingerprint"]) for r in fleet.report().values()}
        self.row("  and the task ended, all hosts configured", f"{seconds:.2f} s", "",
                 ended["status"] == "SUCCEEDED" and len(states) == 1)
        fleet.behave("all", "ok")


def measure(a: argparse.Namespace, outbound: bool) -> Bench:
    print("\nOutbound hosts" if outbound else "Listening hosts")
    folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-fan-out-"))
    stack = None
    try:
        stack = FleetStack(folder, a.binaries.resolve(), a.hosts,
                           ("--fan-out-host-seconds", a.deadline_s), outbound=outbound)
        bench = Bench(stack, a.hosts, a.deadline_s)
        bench.row("fleet of hosts, resident",
                  f"{resident_kib(stack.fleet.process.pid) / 1024:.0f} MiB")
        bench.add()
        bench.faults()
        bench.health()
        bench.restart()
        return bench
    finally:
        if stack:
            stack.close()
        shutil.rmtree(folder)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--hosts", type=int, default=2000)
    parser.add_argument("--deadline-s", type=int, default=10, help="longest wait for one host's answer")
    a = parser.parse_args()
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = 2 * a.hosts + FILES_BESIDES
    if hard != resource.RLIM_INFINITY and hard < wanted:
        raise SystemExit(f"expected a limit of {wanted} open files (ulimit -Hn), it is {hard}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
    listening, outbound = measure(a, outbound=False), measure(a, outbound=True)
    print("\nOutbound hosts against listening hosts")
    for what, figure in listening.figures.items():
        outbound.row(what, f"{outbound.figures[what] / figure:.2f}")
    return 0 if listening.good and outbound.good else 1


if __name__ == "__main__":
    sys.exit(main())
