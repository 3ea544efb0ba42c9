#!/usr/bin/env python3
"""Runs seeded histories of a whole site against its model, and shrinks the first failure. It needs root.
`./dev simulate site` builds the programs and starts it."""

import argparse
import collections
import concurrent.futures
import functools
import itertools
import math
import os
import pathlib
import random
import sys
import threading
import time

import machines
from history import STEPS
from runner import Runner, read_history, shrink
from stack import Failed

UPGRADE_EVERY = 8  # With --earlier, the seeds that are multiples of this have an upgrade.
SHRINKING_PATIENCE_S = 10
API_FUNCTION = """api() { c=~/.config/custos/context; curl --cacert $c/ca.crt --cert $c/admin.crt \\
  --key $c/admin.key --request "$1" "$(cat $c/coordinator)$2" "${@:3}"; }"""


def positive(kind):
    def number(text):
        if not 0 < kind(text) < math.inf:
            raise argparse.ArgumentTypeError(f"expected a number above 0, found {text}")
        return kind(text)
    return number


def programs(text):
    if not pathlib.Path(text, "custos-node").exists():
        raise argparse.ArgumentTypeError(f"{text} has no custos-node. Name the folder bin of a build")
    return pathlib.Path(text).resolve()


def parse_arguments():
    parser = argparse.ArgumentParser(prog="./dev simulate site", description=__doc__)
    add = parser.add_argument
    add("--binaries", type=programs, required=True, help=argparse.SUPPRESS)
    add("--minutes", type=positive(float), help="how long to run; default: 5, unless a seed is given")
    add("--seed", type=int, help="the first seed; without --minutes or --histories, the only one")
    add("--histories", type=positive(int), help="how many seeds to run")
    add("--steps", type=positive(int), default=500, help="the steps of a history; default: 500")
    add("--jobs", type=positive(int), default=2 * os.cpu_count(), help="how many histories run at once")
    add("--replay", type=pathlib.Path, metavar="FILE", help="run the steps in this file instead")
    add("--without", nargs="+", default=(), choices=sorted(STEPS), metavar="STEP", help="steps to leave out")
    add("--patience", type=positive(int), default=Runner.patience, metavar="SECONDS",
        help="how long a host or a list may lag; default: %(default)s")
    add("--keep-going", action="store_true", help="list all failures, and shrink none")
    add("--earlier", type=programs, metavar="FOLDER",
        help="the programs of a release, from which some histories upgrade. --release COMMIT builds them")
    add("--only-earlier", action="store_true", help="test that release instead of today's programs")
    asked = parser.parse_args()
    if asked.only_earlier and not asked.earlier:
        parser.error("--only-earlier needs --release COMMIT or --earlier FOLDER")
    if not asked.minutes and not asked.histories:
        asked.minutes, asked.histories = (5, None) if asked.seed is None else (None, 1)
    if asked.seed is None:
        asked.seed = random.randrange(10**9)
    return asked


def search(runner, asked):
    """Runs histories until the time or the seeds are used up, or one fails. Returns the failures by seed."""
    began, lock, failures, lengths = time.time(), threading.Lock(), {}, []
    effects = collections.Counter()
    deadline = began + 60 * (asked.minutes or math.inf)
    seeds = itertools.islice(itertools.count(asked.seed), asked.histories)

    def work(_):
        while time.time() < deadline and (asked.keep_going or not failures):
            with lock:
                if (seed := next(seeds, None)) is None:
                    return
            outcome = runner.run(seed=seed, steps=asked.steps, deadline=deadline, without=asked.without,
                                 upgrades=asked.earlier and not asked.only_earlier and
                                 seed % UPGRADE_EVERY == 0)
            with lock:
                lengths.append(len(outcome["lines"]))
                effects.update(outcome["effects"])
                print(f"seed {seed}: {lengths[-1]} steps", *(
                    f"  FAILED at step {len(one['lines'])}, {''.join(one['lines'][-1:])}: {one['kind']}: "
                    f"{' '.join(one['detail'].split())[:300]}" for one in outcome["findings"]), sep="\n",
                    flush=True)
                if outcome["findings"]:
                    failures[seed] = outcome["findings"][0]
                    save(runner, f"seed-{seed}", outcome["findings"][-1], outcome["logs"])

    print(f"running from seed {asked.seed}, {asked.jobs} histories at once", flush=True)
    with concurrent.futures.ThreadPoolExecutor(asked.jobs) as threads:
        list(threads.map(work, range(asked.jobs)))
    print(f"{sum(lengths)} steps of {len(lengths)} seeds in {time.time() - began:.0f} s; "
          f"{len(failures)} failed")
    print(f"checked a yes of status {effects['check_status']} times, of provider why "
          f"{effects['believe_why']} times, and of retire-check {effects['believe_retire_check']} times")
    return failures


def save(runner, name, finding, logs=""):
    """Writes the steps of a failure, and its details beside them. Returns the file with the steps."""
    file = runner.binaries.parent / "site-failures" / f"{name}.txt"
    file.parent.mkdir(exist_ok=True)
    file.write_text("\n".join((f"# {finding['kind']}", *finding["lines"], "")))
    file.with_suffix(".log").write_text("\n".join((*finding["transcript"], finding["detail"],
                                                   finding["model"], logs)))
    return os.path.relpath(file)


def show(finding):
    uses_api = any(line.startswith("api ") for line in finding["transcript"])
    print(f"\nFAILED: {finding['kind']}: {finding['detail']}\n", *[API_FUNCTION] * uses_api,
          *finding["transcript"], sep="\n")


def replay(runner, file):
    lines = read_history(file)
    if unknown := [line for line in lines if line.split()[0] not in STEPS]:
        raise Failed(f"{file} has the unknown step `{unknown[0]}`. See the functions in steps/")
    outcome = runner.run(lines)
    for finding in outcome["findings"]:
        show(finding)
    for line in outcome["skipped"]:
        print(f"skipped, because it was not possible then: {line}")
    print(f"{len(outcome['lines'])} of {len(lines)} steps; {len(outcome['findings'])} failures")
    return bool(outcome["findings"] or outcome["skipped"])


def main():
    asked = parse_arguments()
    if reason := machines.why_not():
        raise Failed(f"{reason}. Run it with sudo")
    runner = Runner(asked.binaries, asked.earlier)
    runner.only_earlier, runner.patience = asked.only_earlier, asked.patience
    if asked.replay:
        return replay(runner, asked.replay)
    failures = search(runner, asked)
    if failures and not asked.keep_going:
        seed, first = min(failures.items(), key=lambda one: len(one[1]["lines"]))
        print(f"shrinking the {len(first['lines'])} steps of seed {seed}", flush=True)
        short = shrink(first, functools.partial(runner.fails_alike, patience=SHRINKING_PATIENCE_S),
                       asked.jobs,
                       lambda one: print(f"  {len(one['lines'])} steps", flush=True))
        short = runner.fails_alike(short["lines"], short["kind"]) or first
        show(short)
        file = save(runner, f"seed-{seed}-short", short)
        print(f"\nRepeat it with `./dev simulate site --replay {file}`.\n"
              "To make it a test, copy that file to tests/simulation/site/histories/.")
    return bool(failures)


if __name__ == "__main__":
    try:
        sys.exit(int(main()))
    except (Failed, OSError, UnicodeError) as failure:
        print(f"simulate: {failure}", file=sys.stderr)
        sys.exit(os.EX_UNAVAILABLE)
