#!/usr/bin/env python3
"""Compares the time of a change on three servers with that of another build. The two builds take turns,
so that changes in the machine's speed affect both alike."""

import argparse
import contextlib
import http.client
import pathlib
import ssl
import statistics
import sys
import tempfile
import time
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from small_site import send
from stack import Stack

GROUPS = "/api/custos/v1/trust-authority-clusters/demo/kms/host-groups"
Change = Callable[[str], object]


def caller(stack: Stack, port: int, request: Callable[[str], tuple[str, dict[str, object]]]) -> Change:
    """Returns a function that sends the request for a name over one open connection."""
    context = ssl.create_default_context(cafile=stack.admin / "trusted.pem")
    context.load_cert_chain(stack.admin / "admin.crt", stack.admin / "admin.key")
    connection = http.client.HTTPSConnection("127.0.0.1", port, context=context)

    def change(name: str) -> None:
        status, text = send(connection, *request(name))
        if status >= 300:
            raise SystemExit(f"the change {name} has failed: {status} {text}")
    return change


WAYS: dict[str, Callable[[Stack], Change]] = {
    "a command": lambda s: lambda name: s.custos("host-group", "create", name, "--hosts", "a"),
    "the coordinator's API": lambda s: caller(s, s.coordinator_port, lambda name: (
        f"POST {GROUPS}", {"name": name, "hosts": ["a"]})),
    "a node's API": lambda s: caller(s, s.nodes["n1"]["port"], lambda name: (
        f"PUT /config/v1/host-groups/{name}", {"hosts": ["a"]})),
}


def compare(way: str, changes: list[Change], prefix: str, rounds: int) -> None:
    times: list[list[float]] = [[], []]
    for turn in range(rounds):
        for which in (0, 1) if turn % 2 else (1, 0):
            began = time.monotonic()
            changes[which](f"{prefix}-{turn}")
            times[which].append(time.monotonic() - began)
    now, earlier = (statistics.median(one) for one in times)
    print(f"a change through {way}: {now / earlier:.2f} of the other build; {now * 1000:.2f} and "
          f"{earlier * 1000:.2f} ms", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--earlier", type=pathlib.Path, required=True,
                        help="folder with the optimised programs of the other build")
    parser.add_argument("--rounds", type=int, default=400)
    a = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="custos-changes-") as name, contextlib.ExitStack() as end:
        stacks = []
        for which, binaries in (("this", a.binaries), ("other", a.earlier)):
            stacks.append(stack := Stack(pathlib.Path(name, which), binaries.resolve()))
            end.callback(stack.close)
            stack.node_log_level = "info"
            stack.start_cluster()
        for number, (way, connect) in enumerate(WAYS.items()):
            compare(way, [connect(stack) for stack in stacks], f"way-{number}", a.rounds)


if __name__ == "__main__":
    main()
