#!/usr/bin/env python3
"""Compares the time that a coordinator takes for a fan-out, and for hosts that join, with that of
another build. The two builds take turns, so that changes in the machine's speed affect both alike."""

import argparse
import base64
import contextlib
import datetime
import http.client
import json
import pathlib
import resource
import ssl
import statistics
import sys
import tempfile
import time

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from host_fleet import CLUSTER, CLUSTERS, TRUSTED, FleetStack

JOINS_AT_ONCE = 200  # A coordinator lets 256 changes wait.
SECRET_BYTES = 32


def host_context(folder: pathlib.Path, name: str) -> ssl.SSLContext:
    """Returns a TLS context with a new, self-signed certificate of a host."""
    key = ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    now, day = datetime.datetime.now(datetime.timezone.utc), datetime.timedelta(days=1)
    certificate = x509.CertificateBuilder(subject, subject, key.public_key(), x509.random_serial_number(),
                                          now - day, now + day).sign(key, hashes.SHA256())
    file = folder / "host.pem"
    file.write_bytes(certificate.public_bytes(serialization.Encoding.PEM) + key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # The two coordinators have certificates with one subject, which OpenSSL cannot keep apart.
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_ecdh_curve("prime256v1")
    context.load_cert_chain(file)
    return context


def join(stack: FleetStack, hosts: dict[str, ssl.SSLContext]) -> float:
    """Lets the hosts join at the same moment, and returns the seconds until all have their answer.
    They connect beforehand, because Python's handshakes would hide the coordinator's work."""
    token = stack.good("POST", f"{CLUSTERS}/{CLUSTER}/join-tokens",
                       {"url": "https://coordinator.example.org", "uses": len(hosts)})["token"]
    secret = base64.urlsafe_b64encode(base64.urlsafe_b64decode(token + "==")[-SECRET_BYTES:]).decode()
    connections = {name: http.client.HTTPSConnection("127.0.0.1", stack.coordinator_port, context=context)
                   for name, context in hosts.items()}
    for connection in connections.values():
        connection.connect()
    began = time.monotonic()
    for name, connection in connections.items():
        body = {"secret": secret.rstrip("="), "host": name, "url": "outbound"}
        connection.request("POST", "/api/custos/v1/hosts", json.dumps(body),
                           {"Content-Type": "application/json"})
    for name, connection in connections.items():
        if (answer := connection.getresponse()).status != 201:
            raise SystemExit(f"{name} could not join: {answer.status} {answer.read().decode()}")
    seconds = time.monotonic() - began
    for connection in connections.values():
        connection.close()
    return seconds


def fan_out(stack: FleetStack) -> float:
    """Changes the services of all hosts twice, and returns the seconds for one change."""
    services = f"{TRUSTED}/attestation/services"
    stack.fleet.forget()
    began = time.monotonic()
    stack.good("POST", services, {"type": "SERVICE", "service": stack.second})
    stack.good("DELETE", f"{services}/{stack.second}")
    return (time.monotonic() - began) / 2


def in_turns(stacks: list[FleetStack], turn: int) -> list[FleetStack]:
    return stacks[::-1] if turn % 2 else stacks


def compare_fan_outs(stacks: list[FleetStack], hosts: int, rounds: int) -> None:
    for stack in stacks:
        stack.add_hosts()
        stack.register_services()
    times: dict[FleetStack, list[float]] = {stack: [] for stack in stacks}
    for turn in range(rounds):
        for stack in in_turns(stacks, turn):
            times[stack].append(fan_out(stack))
    now, earlier = times.values()
    ratios = statistics.quantiles(x / y for x, y in zip(now, earlier))
    print(f"fan-out to {hosts} hosts: {ratios[1]:.3f} of the other build (quartiles {ratios[0]:.3f} and "
          f"{ratios[2]:.3f}); {statistics.median(now):.3f} and {statistics.median(earlier):.3f} s",
          flush=True)


def compare_joins(stacks: list[FleetStack], folder: pathlib.Path, joins: int) -> None:
    totals = dict.fromkeys(stacks, 0.0)
    for turn, first in enumerate(range(0, joins, JOINS_AT_ONCE)):
        names = (f"joining-{n}" for n in range(first, min(first + JOINS_AT_ONCE, joins)))
        hosts = {name: host_context(folder, name) for name in names}
        for stack in in_turns(stacks, turn):
            totals[stack] += join(stack, hosts)
    now, earlier = totals[stacks[0]], totals[stacks[1]]
    print(f"{joins} joins, {JOINS_AT_ONCE} at once: {now / earlier:.3f} of the other build; "
          f"{now:.2f} and {earlier:.2f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--earlier", type=pathlib.Path, required=True,
                        help="folder with the optimised programs of the other build")
    parser.add_argument("--hosts", type=int, default=2000, help="hosts of the fan-out")
    parser.add_argument("--rounds", type=int, default=21, help="rounds of the fan-out")
    parser.add_argument("--joins", type=int, default=10000, help="at most 20,000")
    a = parser.parse_args()
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with tempfile.TemporaryDirectory(prefix="custos-coordinator-") as name, contextlib.ExitStack() as end:
        folder = pathlib.Path(name)
        stacks = []
        for which, binaries in (("this", a.binaries), ("other", a.earlier)):
            stacks.append(FleetStack(folder / which, binaries.resolve(), a.hosts))
            end.callback(stacks[-1].close)
        compare_fan_outs(stacks, a.hosts, a.rounds)
        compare_joins(stacks, folder, a.joins)


if __name__ == "__main__":
    main()
