"""Chooses the long tests that fit into the time that is left, by their measured times and last runs."""

import hashlib
import os
import pathlib
from collections.abc import Iterable

from ctest import JOBS, Run, Test

TIMES = pathlib.Path("tests/times.tsv")
LAST_RUNS = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "custos-tests")
# A plan must also hold on a machine that is this much slower than the one that measured TIMES.
SLOWNESS_MAX = 1.6


def read_times() -> dict[str, float]:
    rows = (line.split() for line in TIMES.read_text(encoding="utf-8").splitlines())
    return {name: float(seconds) for name, seconds in rows}


def write_times(file: pathlib.Path, seconds: dict[str, float]) -> None:
    file.write_text("".join(f"{name}\t{seconds[name]:.0f}\n" for name in sorted(seconds)), encoding="utf-8")


def record_runs(run: Run) -> None:
    """Marks the tests that passed as recent, and those that failed as the most overdue."""
    try:
        LAST_RUNS.mkdir(parents=True, exist_ok=True)
        for name in (*run.seconds, *run.failed):
            mark = LAST_RUNS / name.replace("/", "_")
            mark.touch()
            if name in run.failed:
                os.utime(mark, (0, 0))
    except OSError as error:
        print(f"== These tests stay overdue, because their run cannot be recorded: {error}", flush=True)


def most_overdue_first(tests: Iterable[Test], commit: str) -> list[Test]:
    """Sorts tests by their last pass on this machine. Failed ones come first. Those that never ran follow, in
    an order that differs for each commit, so that fresh machines choose different ones."""
    def rank(test: Test) -> tuple[float, bytes]:
        mark = LAST_RUNS / test.name
        last_run = mark.stat().st_mtime if mark.exists() else 1
        return last_run, hashlib.sha256((commit + test.name).encode()).digest()
    return sorted(tests, key=rank)


def expected_seconds(tests: list[Test], times: dict[str, float]) -> float:
    """Returns how long CTest needs for these tests. An unmeasured test counts with a quarter of its limit."""
    def seconds(test: Test) -> float:
        return times.get(test.name, test.limit_s / 4)
    # The tests of the packages wait for them, and then for each other.
    packaged = [seconds(test) for test in tests if test.needs_packages]
    chains = [seconds(test) for test in tests if not test.is_alone and not test.needs_packages]
    chains.append(sum(packaged) + times["packages"] if packaged else 0)
    return max(*chains, sum(chains) / JOBS) + sum(seconds(test) for test in tests if test.is_alone)


def fitting(tests: list[Test], times: dict[str, float], seconds_left: float) -> list[Test]:
    """Returns as many tests as fit into the time, and prefers those that come first."""
    chosen: list[Test] = []
    for test in tests:
        if SLOWNESS_MAX * expected_seconds([*chosen, test], times) < seconds_left:
            chosen.append(test)
    return chosen
