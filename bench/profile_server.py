#!/usr/bin/env python3
"""A flame graph of a real server under load: where its processor time goes. The stacks come from
`perf` (events of the processor clock, which virtual machines have, too), unwound from copies of the
stack by the tables that every program has: that leads through OpenSSL, which keeps no frame
pointers. Times are processor time, so other work on the machine hardly changes them. Where perf is
absent or may not sample, valgrind counts the server's instructions instead."""

import argparse
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import typing

import flame_graph
from callgrind import Callgrind

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from host_fleet import FleetStack
from key_cluster import PROVIDER, KeyCluster
from load_client import LoadClient, LoadFailed, calls_of, server_us
from processor_time import cpu_seconds
from stack import Failed

STACK_BYTES = 32768  # of each sample; a multiple of 8
SAMPLES_PER_SECOND = 499
# A process that is closed to others of its user (PR_SET_DUMPABLE), as every server of ours is.
CLOSED = "import ctypes, sys; ctypes.CDLL(None).prctl(4, 0, 0, 0, 0); print(flush=True); sys.stdin.read()"


class Perf:
    """Samples a process from begin() to end()."""
    counted = "samples"
    unit = "us a call"
    connections, hosts = 64, 200
    answer_seconds_max = 10
    before: tuple[str, ...] = ()  # it needs nothing in front of the server's command

    def __init__(self, folder: pathlib.Path) -> None:
        self.data = folder / "perf.data"
        self.log = folder / "perf.log"

    @staticmethod
    def refused(folder: pathlib.Path) -> str:
        """Why it cannot sample here; empty: it can."""
        if shutil.which("perf") is None:
            return "there is no program perf (Debian: linux-perf)"
        with subprocess.Popen([sys.executable, "-c", CLOSED], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as server:
            assert server.stdout
            server.stdout.readline()
            done = subprocess.run(["perf", "record", "--event=cpu-clock", f"--pid={server.pid}",
                                   f"--output={folder / 'try'}", "true"],
                                  capture_output=True, text=True, check=False)
        said = [line.strip() for line in done.stderr.splitlines() if line.strip(" \t:")]
        return f"perf may not sample: {' '.join(said[:2])}" if done.returncode != 0 else ""

    def begin(self, pid: int) -> None:
        tell, self.control = os.pipe()
        self.answers, answer = os.pipe()
        with open(self.log, "wb") as log:
            self.child = subprocess.Popen(
                ["perf", "record", "--event=cpu-clock", f"--freq={SAMPLES_PER_SECOND}",
                 f"--call-graph=dwarf,{STACK_BYTES}", "--delay=-1", f"--control=fd:{tell},{answer}",
                 f"--output={self.data}", f"--pid={pid}"],
                pass_fds=(tell, answer), stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        os.close(tell)
        os.close(answer)
        self._tell("enable")

    def _tell(self, command: str) -> None:
        """Waits until perf has done it."""
        try:
            os.write(self.control, f"{command}\n".encode())
            if os.read(self.answers, 16):
                return
        except BrokenPipeError:
            pass  # it has ended: its log says why
        raise SystemExit(f"perf: {self.log.read_text()}")

    def end(self) -> None:
        self._tell("stop")
        self.child.wait()

    def stacks(self) -> flame_graph.Stacks:
        with subprocess.Popen(["perf", "script", "--no-inline", "--fields=comm,ip,sym,dso",
                               f"--input={self.data}"], stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, text=True) as script:
            assert script.stdout
            found = flame_graph.parse_script(script.stdout)
        if script.returncode != 0 or not found:
            raise SystemExit(f"perf script: no samples\n{self.log.read_text()}")
        return found

    @staticmethod
    def each(_stacks: flame_graph.Stacks, _calls: int, us: float) -> float:
        """What a call costs, in `unit`."""
        return us


Profiler = Perf | Callgrind


@contextlib.contextmanager
def profiled(profiler: Profiler, pid: int) -> typing.Iterator[None]:
    """What the process does within is counted."""
    profiler.begin(pid)
    yield
    profiler.end()


# Each puts load on a server and gives the number of calls, and the processor time of one.

def profile_fleet(mix: str, folder: pathlib.Path, a: argparse.Namespace, profiler: Profiler,
                  **how: typing.Any) -> tuple[int, float]:
    """Nodes know the hosts, which repeat that mix of custos-load. The first node is profiled."""
    names = tuple(f"n{i + 1}" for i in range(a.nodes))
    with contextlib.closing(KeyCluster(folder / "custos", a.binaries, names,
                                       before={"n1": profiler.before})) as node:
        client = LoadClient(a.binaries, folder)
        fleet = folder / "fleet"
        client.prepare(fleet, fleet.name, a.connections, a.ak)
        node.trust(fleet.name, fleet)
        more: dict[str, typing.Any] = {"fleet": fleet, "timeout": profiler.answer_seconds_max,
                                       **node.servers()}
        client.run("enrol", 1, **more)
        with profiled(profiler, node.pids[0]):
            found = client.run(mix, a.seconds, closed=True, **more, **how)
        return calls_of(found), server_us(found)


def profile_keys(folder: pathlib.Path, a: argparse.Namespace, profiler: Profiler) -> tuple[int, float]:
    """Hosts request keys, each over the connection that it keeps."""
    return profile_fleet("keys", folder, a, profiler, provider=PROVIDER,
                         decrypt=100 if a.call == "decrypt" else 0)


def profile_attest(folder: pathlib.Path, a: argparse.Namespace, profiler: Profiler) -> tuple[int, float]:
    """Hosts renew their tokens, each over the connection that it keeps."""
    return profile_fleet("attest", folder, a, profiler)


def profile_storm(folder: pathlib.Path, a: argparse.Namespace, profiler: Profiler) -> tuple[int, float]:
    """Hosts boot: each connects, attests and gets the key of its disk."""
    return profile_fleet("reboot-storm", folder, a, profiler, again=True, provider=PROVIDER)


def profile_fanout(folder: pathlib.Path, a: argparse.Namespace, profiler: Profiler) -> tuple[int, float]:
    """A coordinator that changes the configuration of all its hosts, again and again. Its part of one
    host's call is what counts."""
    with contextlib.closing(FleetStack(folder / "custos", a.binaries, a.hosts,
                                       before={"coordinator": profiler.before})) as stack:
        stack.add_hosts()
        stack.register_services()
        pid = stack.children["coordinator"].pid
        with profiled(profiler, pid):
            before, calls, end = cpu_seconds(pid), 0, time.monotonic() + a.seconds
            while time.monotonic() < end:
                task, _ = stack.ended(stack.change(), profiler.answer_seconds_max)
                if task["status"] != "SUCCEEDED":
                    raise SystemExit(f"not every host was configured: {str(task)[:1000]}")
                calls += a.hosts
            took = cpu_seconds(pid) - before
        return calls, took * 1e6 / calls


TARGETS = {"keys": profile_keys, "attest": profile_attest, "reboot-storm": profile_storm,
           "fanout": profile_fanout}
PROFILERS: dict[str, type[Profiler]] = {"perf": Perf, "callgrind": Callgrind}


def chosen(name: str | None, folder: pathlib.Path) -> Profiler:
    """The profiler of that name; without one, perf where it works, else callgrind."""
    refused = Perf.refused(folder) if name != "callgrind" else ""
    if name == "perf" and refused:
        raise SystemExit(f"--with perf: {refused}")
    if name is None and refused:
        print(f"{refused}; counting instructions with callgrind", file=sys.stderr)
    profiler = PROFILERS["callgrind" if refused else name or "perf"]
    if profiler is Callgrind and shutil.which("valgrind") is None:
        raise SystemExit("expected the program valgrind (Debian: valgrind)")
    return profiler(folder)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev profile", description=__doc__)
    parser.add_argument("target", choices=TARGETS, help="keys, attestations or boots of hosts at a node, "
                        "or a coordinator's calls to its hosts")
    parser.add_argument("--with", dest="profiler", choices=PROFILERS,
                        help="default: perf if it may take samples, otherwise callgrind")
    parser.add_argument("--out", type=pathlib.Path, help="file for the flame graph (SVG)")
    parser.add_argument("--call", choices=("generate", "decrypt"), default="generate",
                        help="with keys: the kind of call")
    parser.add_argument("--ak", choices=("rsa2048", "p256"), default="rsa2048",
                        help="the algorithm of the hosts' attestation keys")
    parser.add_argument("--connections", type=int, help="connections to a node; default: "
                        f"{Perf.connections}, with callgrind {Callgrind.connections}")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1,
                        help="only three nodes copy their audit logs and their register")
    parser.add_argument("--hosts", type=int, help="hosts for fanout; default: "
                        f"{Perf.hosts}, with callgrind {Callgrind.hosts}")
    parser.add_argument("--seconds", type=float, default=8, help="length of the load")
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin",
                        help=argparse.SUPPRESS)
    a = parser.parse_args()
    a.binaries = a.binaries.resolve()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-profile-"))
    try:
        profiler = chosen(a.profiler, folder)
        a.connections = a.connections or profiler.connections
        a.hosts = a.hosts or profiler.hosts
        calls, us = TARGETS[a.target](folder, a, profiler)
        stacks = profiler.stacks()
    except (Failed, LoadFailed) as e:
        raise SystemExit(f"profile {a.target}: {e}") from None
    finally:
        shutil.rmtree(folder)
    each = profiler.each(stacks, calls, us)
    print(flame_graph.summary(stacks, each, profiler.unit, counted=profiler.counted))
    if a.out:
        title = f"{a.target}: {each:.0f} {profiler.unit} ({profiler.counted})"
        a.out.write_text(flame_graph.svg(stacks, title, each, profiler.unit), encoding="utf-8")
        print(f"\nflame graph: {a.out}")


if __name__ == "__main__":
    main()
