#!/usr/bin/env python3
"""Measures the transit API's `decrypt` in custos-transit and in Vault, in alternating rounds. Vault runs in
development mode, in memory, with and without an audit log. The goal is that Custos without its cache reaches
the rate of Vault with its log over 16 connections."""

import argparse
import base64
import contextlib
import functools
import http.client
import json
import pathlib
import sys
import tempfile
import typing

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
import conda_forge
from integrations.integration_site import attest_all
from load_client import LoadClient, alternate, median, per_second
from ports import free_ports
from stack import Failed, Stack


def post(port: int, token: str, path: str, body: dict[str, typing.Any]) -> typing.Any:
    """Returns the response's JSON, or None if it has none. Raises Failed if the call is refused."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request("POST", f"/v1/{path}", json.dumps(body), {"X-Vault-Token": token})
        response = connection.getresponse()
        if response.status >= 300:
            raise Failed(f"{path}: {response.status} {response.read()!r}")
        return json.loads(response.read() or "null")


def start_vault(stack: Stack, name: str, audits: bool) -> tuple[int, str]:
    """Returns the port and the token."""
    port, token = free_ports(2), "bench"
    stack.start(name, conda_forge.environment("vault=2.0.1", dependencies=False) / "bin/vault", "server",
                "-dev", f"-dev-listen-address=127.0.0.1:{port}", f"-dev-root-token-id={token}",
                "-dev-no-store-token")
    stack.wait_logged(name, "Root Token")
    post(port, token, "sys/mounts/transit", {"type": "transit"})
    if audits:
        post(port, token, "sys/audit/file",
             {"type": "file", "options": {"file_path": str(stack.folder / "vault-audit.log")}})
    return port, token


def start_custos(stack: Stack, name: str, *options: str) -> tuple[int, str]:
    """Returns the port and the token."""
    port = free_ports(1)
    command = (stack.binaries / "custos-transit", "--programs", stack.folder / "programs")
    stack.start(name, *command, "--agent-socket", stack.hosts["web-1"]["socket"], "--listen",
                f"127.0.0.1:{port}", *options)
    stack.wait_logged(name, "service.listening")
    return port, stack.run(*command, "add", name).stdout.strip()


def decrypt_request(stack: Stack, port: int, token: str) -> dict[str, typing.Any]:
    """Returns the options with which custos-load decrypts a value of 32 bytes."""
    made = post(port, token, "transit/encrypt/k", {"plaintext": base64.b64encode(bytes(32)).decode()})
    body = stack.folder / f"{port}.json"
    body.write_text(json.dumps({"ciphertext": made["data"]["ciphertext"]}))
    return {"target": f"http://127.0.0.1:{port}", "path": "/v1/transit/decrypt/k", "method": "POST",
            "body_file": body, "header": f"X-Vault-Token: {token}"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2)
    a = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="custos-bench-") as folder, \
            contextlib.closing(Stack(folder, a.binaries.resolve())) as stack:
        stack.add_host("web-1", "6.1.0-1")
        attest_all(stack, "transit")
        stack.custos("provider", "set", "transit", "--calls-per-second", 100000, "--burst", 100000)
        servers = {"Vault with its audit log": start_vault(stack, "vault-audited", True),
                   "Vault without it": start_vault(stack, "vault", False),
                   "Custos": start_custos(stack, "cached"),
                   "Custos without its cache": start_custos(stack, "uncached", "--cache-seconds", "0")}
        requests = [decrypt_request(stack, *server) for server in servers.values()]
        load = LoadClient(stack.binaries, stack.folder)
        for connections in (1, 16):
            sides = (functools.partial(load.run, "get", a.seconds, closed=True, connections=connections,
                                       **one) for one in requests)
            rates = [median(results, per_second) for results in alternate(a.rounds, *sides)]
            for name, rate in zip(servers, rates):
                print(f"connections: {connections}, {name}: {rate:,.0f}/s, "
                      f"{rate / rates[0]:.2f} of the first", flush=True)


if __name__ == "__main__":
    main()
