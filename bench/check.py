#!/usr/bin/env python3
"""Fails if a hot path is more than 20 % slower than in a build of the baseline commit. Both builds run
alternately on this machine. The speed of a shared machine can halve within a minute, so each process
measures its paths as multiples of a fixed yardstick (bench/yardstick.cpp). Several processes are needed
because memory layout affects speed too. A suspected loss is measured for longer before it is reported."""

import argparse
import json
import pathlib
import statistics
import subprocess
import typing

BASELINE = pathlib.Path(__file__).resolve().parent / "baseline.json"
LOSS_MAX = 0.20
SUSPECT = 0.12  # from here on a path is measured again
ROUNDS = 3      # processes; their median counts
ROUNDS_OF_SUSPECT = 21
PIECES = 15     # of one path in a round
PIECE_SECONDS = 0.005
# A piece of this program starts with a new verifier, whose first turn costs as much as several others.
# In a short piece, the result would depend on how many turns Google Benchmark happens to choose.
LONGER_PIECE_SECONDS = {"appraisal_bench": 0.05}
# Of the pieces' times. The shortest is not always possible again; the middle is that of a busy
# machine.
QUANTILE = 0.25

Guards = dict[str, str]  # maps the name of a path to the name of its yardstick


def times_of(program: pathlib.Path, names: set[str]) -> dict[str, float]:
    """Processor time of each benchmark, by name."""
    seconds = LONGER_PIECE_SECONDS.get(program.name, PIECE_SECONDS)
    done = subprocess.run(
        [program, f"--benchmark_filter=^({'|'.join(sorted(names))})$", "--benchmark_format=json",
         "--benchmark_enable_random_interleaving=true", f"--benchmark_repetitions={PIECES}",
         f"--benchmark_min_time={seconds}"], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"{program.name}: {done.stderr[-2000:]}")
    pieces: dict[str, list[float]] = {}
    for one in json.loads(done.stdout or "{}").get("benchmarks", []):
        if one.get("error_occurred"):
            raise SystemExit(f"{program.name}: {one['run_name']}: {one['error_message']}")
        if one["run_type"] == "iteration":
            pieces.setdefault(one["run_name"], []).append(one["cpu_time"])
    if missing := sorted(names - set(pieces)):
        raise SystemExit(f"{program} has no benchmark {', '.join(missing)}: expected those that "
                         f"{BASELINE.name} names")
    return {name: statistics.quantiles(found, n=round(1 / QUANTILE))[0]
            for name, found in pieces.items()}


def ratios(program: pathlib.Path, guards: Guards) -> dict[str, float]:
    """Runs one round, and returns each path's time as a multiple of its yardstick's."""
    times = times_of(program, {*guards, *guards.values()})
    return {name: times[name] / times[yardstick] for name, yardstick in guards.items()}


def judge(earlier: pathlib.Path, program: pathlib.Path, guards: Guards) -> dict[str, float]:
    """Returns the change of each path from `earlier` to `program`: 0.1 is 10 % slower."""
    then: dict[str, list[float]] = {name: [] for name in guards}
    now: dict[str, list[float]] = {name: [] for name in guards}

    def measure(names: typing.Collection[str], rounds: int) -> None:
        for _ in range(rounds):
            for build, found in ((earlier, then), (program, now)):
                for name, ratio in ratios(build, {name: guards[name] for name in names}).items():
                    found[name].append(ratio)

    def change(name: str) -> float:
        return statistics.median(now[name]) / statistics.median(then[name]) - 1

    measure(guards, ROUNDS)
    if suspects := [name for name in guards if change(name) > SUSPECT]:
        measure(suspects, ROUNDS_OF_SUSPECT - ROUNDS)
    for name, yardstick in guards.items():
        verdict = "LOSS" if change(name) > LOSS_MAX else ""
        print(f"{name:<24} {statistics.median(then[name]):>10.3f} {statistics.median(now[name]):>10.3f} "
              f"{100 * change(name):>+7.0f} %  {yardstick:<20} {verdict}", flush=True)
    return {name: change(name) for name in guards}


def check(earlier: pathlib.Path, binaries: pathlib.Path, programs: dict[str, Guards]) -> None:
    print(f"{'path':<24} {'then':>10} {'now':>10} {'change':>9}  times the yardstick")
    changes = {}
    for program, guards in programs.items():
        changes.update(judge(earlier / program, binaries / program, guards))
    losses = [name for name, change in changes.items() if change > LOSS_MAX]
    if losses:
        raise SystemExit(f"slower than allowed ({100 * LOSS_MAX:.0f} %): {', '.join(losses)}")
    gains = [name for name, change in changes.items() if change < -LOSS_MAX]
    if gains:
        print(f"faster by more than {100 * LOSS_MAX:.0f} %: {', '.join(gains)}. "
              f"To guard the gain, name a newer commit in {BASELINE.name}.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    mode = parser.add_mutually_exclusive_group(required=True)
    mode.add_argument("--plan", action="store_true",
                      help="only print the baseline commit and the programs to build")
    mode.add_argument("--earlier", type=pathlib.Path, metavar="FOLDER", help="the baseline's programs")
    parser.add_argument("--binaries", type=pathlib.Path,
                        default=BASELINE.parent.parent / "build/release/bin")
    a = parser.parse_args()
    baseline = json.loads(BASELINE.read_text(encoding="utf-8"))
    if a.plan:
        print(baseline["commit"], *baseline["guards"])
    else:
        check(a.earlier.resolve(), a.binaries.resolve(), baseline["guards"])


if __name__ == "__main__":
    main()
