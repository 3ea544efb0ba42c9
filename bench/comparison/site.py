"""What a comparison runs against. Each part starts when it is first asked for, serves every row that
needs it, and is started anew if it has ended meanwhile: one row's trouble is not the next one's."""

import contextlib
import os
import pathlib
import shutil
import sys
import tempfile
import time
import typing

from bare_node import BareNode
from debian_packages import Absent
from key_cluster import KeyCluster
from load_client import LoadClient
from yardsticks.nginx import Nginx


class Part(typing.Protocol):
    """What runs for some rows."""

    def alive(self) -> bool:
        """Whether it can go on serving."""

    def close(self) -> None:
        """Ends it."""


SomePart = typing.TypeVar("SomePart", bound=Part)


class Progress:
    """On standard error, with the time since the beginning."""

    def __init__(self) -> None:
        self.began = time.monotonic()

    def minutes(self) -> float:
        return (time.monotonic() - self.began) / 60

    def say(self, text: str) -> None:
        seconds = int(time.monotonic() - self.began)
        print(f"[{seconds // 60}:{seconds % 60:02}] {text}", file=sys.stderr, flush=True)


@contextlib.contextmanager
def open_site(binaries: pathlib.Path, quick: bool = False,
              folder: str | None = None) -> typing.Iterator["Site"]:
    """All that it started has ended afterwards, and its files are gone. `folder`: where these are; not
    in memory, where a sync costs nothing."""
    progress = Progress()
    inside = pathlib.Path(tempfile.mkdtemp(prefix="custos-bench-", dir=folder))
    os.chmod(inside, 0o755)  # nginx reads its pages as another user
    site = Site(inside, binaries.resolve(), quick, progress)
    try:
        yield site
    finally:
        for failure in site.close():
            progress.say(failure)
        shutil.rmtree(inside, ignore_errors=True)


class Site:
    """`quick`: less time and fewer hosts; for trying, not for figures."""

    def __init__(self, folder: pathlib.Path, binaries: pathlib.Path, quick: bool,
                 progress: Progress) -> None:
        self.folder = folder
        self.binaries = binaries
        self.quick = quick
        self.progress = progress
        self.say = progress.say
        self.rounds = 1 if quick else 3
        self.seconds: float = 1 if quick else 4  # of a round
        self.seconds_of_openssl = 1 if quick else 2  # of each algorithm
        self.load = LoadClient(binaries, folder)
        self.parts: dict[str, typing.Any] = {}
        self.absent: dict[str, Absent] = {}
        self.made = 0

    def folder_for(self, name: str) -> pathlib.Path:
        """One that does not exist yet."""
        self.made += 1
        return self.folder / f"{name}-{self.made}"

    def part(self, name: str, make: typing.Callable[[pathlib.Path], SomePart]) -> SomePart:
        """The part of that name; `make` gets the folder for it. What this machine does not have is
        not sought twice."""
        if name in self.absent:
            raise self.absent[name]
        part: SomePart | None = self.parts.get(name)
        if part and not part.alive():
            self.say(f"{name} has ended; it is started anew")
            for failure in self.close(name):
                self.say(failure)
            part = None
        if not part:
            self.say(f"starting {name}")
            try:
                part = self.parts[name] = make(self.folder_for(name))
            except Absent as e:
                self.absent[name] = e
                raise
        return part

    def node(self) -> KeyCluster:
        return self.part("one node", lambda folder: KeyCluster(folder, self.binaries))

    def three_nodes(self) -> KeyCluster:
        return self.part("three nodes",
                         lambda folder: KeyCluster(folder, self.binaries, ("n1", "n2", "n3")))

    def bare(self, attestation_keys: str = "p256") -> BareNode:
        real = self.node()
        return self.part(f"the bare server for {attestation_keys} keys",
                         lambda folder: BareNode(folder, self.binaries, real, attestation_keys))

    def nginx(self) -> Nginx:
        return self.part("nginx", Nginx)

    def close(self, *names: str) -> list[str]:
        """Ends these parts, or all; what went wrong with that."""
        failures = []
        for name in names or list(self.parts):
            try:
                self.parts.pop(name).close()
            except Exception as e:  # pylint: disable=broad-except  # the others end, too
                failures.append(f"{name} did not end well: {e}")
        return failures
