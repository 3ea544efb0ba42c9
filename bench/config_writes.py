"""Changes of the configuration as load, over HTTPS with client certificates: for clusters that answer
a change when a majority has synced it."""

import hashlib
import json
import multiprocessing
import pathlib
import re
import selectors
import socket
import ssl
import statistics
import sys
import time
import typing

from stack import Failed, Stack

NODES = ("n1", "n2", "n3")
CLIENT_PROCESSES = 2
CHANGES_AT_ONCE = 32
START_SECONDS_MAX = 60  # of those, with their connections

Request = tuple[str, str, bytes]  # method, path, body
Answer = tuple[int, bytes]  # status, body


class Target(typing.Protocol):
    """A cluster that takes changes. They go to `port`."""
    name: str
    port: int

    def use_leader(self) -> object:
        """From now on changes go to the member that leads."""

    def context(self) -> ssl.SSLContext:
        """With the certificate of a client."""

    def change(self, name: str, number: int) -> Request:
        """Of the object with that name; another number is another value."""


class Connection:
    """HTTP/1.1 over TLS, one request at a time, kept open."""

    def __init__(self, port: int, context: ssl.SSLContext) -> None:
        raw = socket.create_connection(("127.0.0.1", port), 20)
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = context.wrap_socket(raw, server_hostname="127.0.0.1")
        self.received = b""

    def send(self, method: str, path: str, body: bytes) -> None:
        self.received = b""
        self.socket.sendall(f"{method} {path} HTTP/1.1\r\nHost: localhost\r\n"
                            f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
                            .encode() + body)

    def answer(self) -> Answer | None:
        """Once all of it is there; until then None, if the socket does not block."""
        while True:
            try:
                part = self.socket.recv(65536)
            except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
                return None
            if not part:
                raise Failed(f"the server closed a connection after {self.received[:200]!r}")
            self.received += part
            head, end, body = self.received.partition(b"\r\n\r\n")
            length = re.search(rb"(?i)content-length: (\d+)", head) if end else None
            if length and len(body) >= int(length.group(1)):
                return int(head.split()[1]), body

    def ask(self, method: str, path: str, body: bytes) -> Answer:
        self.send(method, path, body)
        answer = self.answer()
        assert answer is not None, "asked over a socket that does not block"
        return answer


class Load:
    """Writes over some connections of one process for some seconds."""

    def __init__(self, target: Target, connections: int, seconds: float, lane: str) -> None:
        self.target, self.count, self.seconds, self.lane = target, connections, seconds, lane
        self.sent = 0
        self.latencies: list[float] = []
        self.refused: list[Answer] = []

    def send_next(self, connection: Connection) -> float:
        self.sent += 1
        connection.send(*self.target.change(f"{self.lane}-{self.sent % 1000}", self.sent))
        return time.monotonic()

    def run(self) -> tuple[list[float], list[Answer]]:
        context = self.target.context()
        ready = selectors.DefaultSelector()
        connections = [Connection(self.target.port, context) for _ in range(self.count)]
        end = time.monotonic() + self.seconds
        for connection in connections:
            connection.socket.setblocking(False)
            ready.register(connection.socket, selectors.EVENT_READ,
                           [connection, self.send_next(connection)])
        while (now := time.monotonic()) < end:
            for key, _ in ready.select(end - now):
                connection, began = key.data
                answer = connection.answer()
                if answer is None:
                    continue
                if answer[0] in (200, 201):
                    self.latencies.append(time.monotonic() - began)
                else:
                    self.refused.append(answer)
                key.data[1] = self.send_next(connection)
        for connection in connections:
            connection.socket.close()
        return self.latencies, self.refused[:3]


def run_load(target: Target, connections: int, seconds: float) -> tuple[float, list[float]]:
    """Changes a second, latencies."""
    processes = min(CLIENT_PROCESSES, connections)
    loads = [Load(target, connections // processes, seconds, f"c{connections}-{i}")
             for i in range(processes)]
    # Not forked: the child would get every lock that another thread of this process holds just then.
    with multiprocessing.get_context("spawn").Pool(processes) as pool:
        done = pool.map_async(Load.run, loads).get(seconds + START_SECONDS_MAX)
    refused = [r for _, rs in done for r in rs]
    if refused:
        raise Failed(f"{target.name} refused: {refused[0]}")
    latencies = sorted(t for ts, _ in done for t in ts)
    return len(latencies) / seconds, latencies


def quantile(ordered: list[float], q: float) -> float:
    return ordered[min(len(ordered) - 1, int(len(ordered) * q))]


def alternate(targets: typing.Iterable[Target], connections: int, seconds: float,
              rounds: int) -> list[tuple[float, float, float]]:
    """For each target the median of changes a second, and p50 and p99 in ms of all changes."""
    found: dict[Target, list[tuple[float, list[float]]]] = {target: [] for target in targets}
    for _ in range(rounds):
        for target, results in found.items():
            target.use_leader()
            results.append(run_load(target, connections, seconds))
    out = []
    for results in found.values():
        latencies = sorted(t for _, ts in results for t in ts)
        out.append((statistics.median(r for r, _ in results), quantile(latencies, 0.5) * 1e3,
                    quantile(latencies, 0.99) * 1e3))
    return out


def three_nodes(folder: pathlib.Path, binaries: pathlib.Path, etcd_options: tuple[object, ...] = ()) -> Stack:
    """A stack of real nodes that vote. With `etcd_options`, they keep their log in that etcd."""
    folder.mkdir()
    stack = Stack(folder, binaries)
    stack.node_log_level = "warning"
    stack.node_options = etcd_options
    try:
        stack.init_cluster(NODES[0])
        for name in NODES[1:]:
            stack.join(name, NODES[0])
        stack.wait_voters(NODES)
        if etcd_options:
            stack.use_log("etcd")
    except BaseException:
        stack.close()
        raise
    return stack


class Custos:
    """The three nodes of a stack as the target of changes."""
    name = "Custos"

    def __init__(self, stack: Stack) -> None:
        self.stack = stack

    def use_leader(self) -> None:
        self.port = self.stack.nodes[self.stack.leader(NODES[0])]["port"]

    def context(self) -> ssl.SSLContext:
        made = ssl.create_default_context(cafile=self.stack.admin / "ca.crt")
        made.load_cert_chain(self.stack.admin / "admin.crt", self.stack.admin / "admin.key")
        return made

    @staticmethod
    def change(name: str, number: int) -> Request:
        digest = hashlib.sha256(f"{name}/{number}".encode()).hexdigest()
        return "PUT", f"/config/v1/endorsement-keys/{name}", json.dumps(
            {"spki_sha256": digest}).encode()

    def __getstate__(self) -> dict[str, typing.Any]:
        return {"port": self.port, "admin": self.stack.admin}

    def __setstate__(self, state: dict[str, typing.Any]) -> None:
        self.port = state["port"]
        self.stack = Stack(state["admin"].parent, ".")

    def close(self) -> None:
        self.stack.close()


def put_all(target: Target, changes: typing.Iterator[Request], total: int) -> None:
    """Makes `total` changes, over as many connections as a node takes changes at a time."""
    context = target.context()
    ready = selectors.DefaultSelector()
    sent, done = min(total, CHANGES_AT_ONCE), 0
    for _ in range(sent):
        connection = Connection(target.port, context)
        connection.socket.setblocking(False)
        connection.send(*next(changes))
        ready.register(connection.socket, selectors.EVENT_READ, connection)
    while done < total:
        for key, _ in ready.select():
            answer = key.data.answer()
            if answer is None:
                continue
            if answer[0] not in (200, 201):
                raise Failed(f"refused: {answer}")
            done += 1
            if done % 1000 == 0:
                print(f"\r{done} of {total} objects", end="", file=sys.stderr, flush=True)
            if sent < total:
                sent += 1
                key.data.send(*next(changes))
    print(file=sys.stderr)
