#!/usr/bin/env python3
"""What a cluster of three real nodes does: changes acknowledged a second beside etcd of Debian, how soon
changes go on after the leader was killed, and a fleet of 100,000 endorsement keys and 1,000 images:
restart of a node, and a new node's way to everything.

Both clusters have their data on the same disk, TLS with client certificates, and answer a change when
a majority has synced it. Rounds of both alternate. etcd is taken from Debian's package into a folder
and not installed."""

import argparse
import contextlib
import hashlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import typing

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests" / "system"))
from config_writes import NODES, Connection, Custos, Request, alternate, put_all, quantile, three_nodes
from host_fleet import resident_kib
from stack import Failed, wait_for
from yardsticks.etcd import Etcd

CONNECTIONS = (1, 8, 32)  # a node takes so many changes at a time, and refuses more
KEYS_IN_FLEET = 100_000
IMAGES_IN_FLEET = 1_000
EVENTS_PER_IMAGE = 60
DIFFERENT_CERTIFICATES = 64


def writes(folder: pathlib.Path, options: argparse.Namespace) -> None:
    with contextlib.closing(Etcd(folder / "etcd")) as etcd, contextlib.closing(Custos(three_nodes(
            folder / "custos", options.binaries, etcd.cluster.options() if options.etcd else ()))) as custos:
        print(f"{'connections':>11}  {'Custos/s':>9} {'p50 ms':>7} {'p99 ms':>7}   "
              f"{'etcd/s':>9} {'p50 ms':>7} {'p99 ms':>7}   ratio (goal: {0.7 if options.etcd else 1.2})",
              flush=True)
        for connections in CONNECTIONS:
            row = alternate((custos, etcd), connections, options.seconds, options.rounds)
            print(f"{connections:>11}  {row[0][0]:>9.0f} {row[0][1]:>7.1f} {row[0][2]:>7.1f}   "
                  f"{row[1][0]:>9.0f} {row[1][1]:>7.1f} {row[1][2]:>7.1f}   "
                  f"{row[0][0] / row[1][0]:.2f}", flush=True)


def failover(folder: pathlib.Path, options: argparse.Namespace) -> None:
    """From the leader's SIGKILL to the next acknowledged change, through another node."""
    custos = Custos(three_nodes(folder / "custos", options.binaries))
    times = []
    with contextlib.closing(custos):
        s = custos.stack
        for i in range(options.kills):
            leader = s.leader(NODES[i % 3])
            other = next(n for n in NODES if n != leader)
            custos.port = s.nodes[other]["port"]
            connection = Connection(custos.port, custos.context())
            connection.ask(*custos.change("before", i))
            s.stop(leader, signal.SIGKILL)
            began = time.monotonic()
            wait_for("changes go on", lambda to=connection, change=custos.change("after", i):
                     to.ask(*change)[0] in (200, 201))
            times.append(time.monotonic() - began)
            s.start_node(leader)
            s.wait_voters(NODES)
            print(f"\r{i + 1} of {options.kills}", end="", file=sys.stderr, flush=True)
    times.sort()
    print(f"\nleader killed {len(times)} times, changes again after: p50 {quantile(times, 0.5):.2f} s, "
          f"p95 {quantile(times, 0.95):.2f} s, at most {times[-1]:.2f} s")


def certificates(folder: pathlib.Path) -> list[str]:
    """PEM of different ones, as makers of TPMs issue them: RSA-2048, about 1 KB."""
    out = []
    for i in range(DIFFERENT_CERTIFICATES):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "/dev/null",
                        "-out", folder / "ek.crt", "-subj", f"/CN=EK {i}", "-days", "3650", "-addext",
                        f"subjectAltName=DNS:{'tpm' * 50}.example.org"], check=True,
                       capture_output=True)
        out.append((folder / "ek.crt").read_text())
    return out


def image(i: int) -> dict[str, typing.Any]:
    pcrs = [{"form": "ordered", "pcr": pcr, "events": [
        {"type": 13, "hint": f"event {i}/{pcr}/{e}",
         "digest": hashlib.sha256(f"{i}/{pcr}/{e}".encode()).hexdigest()}
        for e in range(EVENTS_PER_IMAGE // 6)]} for pcr in range(6)]
    return {"version": "12.8", "pcrs": pcrs}


class Fleet:
    """Changes that put keys and images, one after another."""

    def __init__(self, custos: Custos, folder: pathlib.Path) -> None:
        self.custos = custos
        self.pems = certificates(folder)

    def changes(self) -> typing.Iterator[Request]:
        for i in range(KEYS_IN_FLEET):
            yield ("PUT", f"/config/v1/endorsement-keys/ek-{i}",
                   json.dumps({"certificate": self.pems[i % len(self.pems)]}).encode())
        for i in range(IMAGES_IN_FLEET):
            yield "PUT", f"/config/v1/base-images/image-{i}", json.dumps(image(i)).encode()

    def put_all(self) -> None:
        put_all(self.custos, self.changes(), KEYS_IN_FLEET + IMAGES_IN_FLEET)


def fleet(folder: pathlib.Path, options: argparse.Namespace) -> None:
    custos = Custos(three_nodes(folder / "custos", options.binaries))
    with contextlib.closing(custos):
        s = custos.stack
        custos.use_leader()
        began = time.monotonic()
        Fleet(custos, folder).put_all()
        took = time.monotonic() - began
        print(f"{KEYS_IN_FLEET} keys and {IMAGES_IN_FLEET} images put in {took:.0f} s "
              f"({(KEYS_IN_FLEET + IMAGES_IN_FLEET) / took:.0f}/s)", flush=True)
        s.wait_agreed()
        follower = next(n for n in NODES if n != s.leader("n1"))
        for how in (signal.SIGTERM, signal.SIGKILL):
            s.stop(follower, how)
            began = time.monotonic()
            s.launch_node(follower)
            s.ready(follower, s.nodes[follower]["ops"], 300)
            print(f"restart after {signal.Signals(how).name}: ready after {time.monotonic() - began:.1f} s",
                  flush=True)
            s.wait_voters(NODES)
        want = s.cluster_status("n1")["revision"]
        s.new_node("n4")
        s.make_member("n4", "n1")
        began = time.monotonic()
        s.launch_node("n4")
        s.ready("n4", s.nodes["n4"]["ops"], 300)
        took = time.monotonic() - began
        if (has := s.cluster_status("n4").get("revision")) != want:
            raise Failed(f"n4 is ready and has revision {has}, not {want}")
        print(f"a new node has everything {took:.1f} s after its start", flush=True)
        for name in s.nodes:
            child = s.children[name].pid
            print(f"{name}: {resident_kib(child) / 1024:.0f} MiB resident", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default="build/release/bin")
    parser.add_argument("--dir", help="folder for the data, on a disk, since syncs in memory cost "
                        "nothing; default: the temporary folder")
    parser.add_argument("--seconds", type=int, default=5, help="length of a round of writes")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--etcd", action="store_true",
                        help="for writes, the nodes keep their log in the etcd that they are compared with")
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("what", nargs="*", default=["writes", "failover", "fleet"],
                        help="writes, failover, fleet; default: all")
    options = parser.parse_args()
    options.binaries = options.binaries.resolve()
    for what in options.what:
        measure = {"writes": writes, "failover": failover, "fleet": fleet}.get(what)
        if measure is None:
            parser.error(f"what: expected writes, failover or fleet, not {what}")
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-bench-", dir=options.dir))
        on = subprocess.run(["findmnt", "-n", "-o", "FSTYPE", "-T", folder], capture_output=True,
                            text=True, check=True).stdout.strip()
        print(f"== {what} (data on {on}, {os.cpu_count()} cores)", flush=True)
        try:
            measure(folder, options)
        finally:
            shutil.rmtree(folder)


if __name__ == "__main__":
    main()
