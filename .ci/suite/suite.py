"""Runs a selection of the tests for `./dev test`, which has built them, and reports what it left out."""

import argparse
import pathlib
import subprocess
import sys
import textwrap
import time

import schedule
from ctest import Run, Test, list_tests, run_tests
from subjects import subjects_of

QUICK_BUILD, RELEASE_BUILD = "build/demo", "build/release"
COLUMNS = 100


def show(text: str) -> None:
    print(textwrap.fill(text, COLUMNS, subsequent_indent="   ", break_on_hyphens=False), flush=True)


def show_skipped(run: Run) -> None:
    if run.skipped:
        show(f"== Could not run here: {', '.join(run.skipped)}")
    if run.partly_skipped:
        # This stays on one line, because the release check records it.
        print(f"== Skipped some of their cases: {', '.join(run.partly_skipped)}", flush=True)
    if not pathlib.Path("../shared/data").is_dir():
        show("== ../shared/data is missing, so cases that need it did not run (see tests/data/README.md).")


def run_quick() -> int:
    tests = list_tests(QUICK_BUILD)
    # The times also name the tests that only the release build has.
    left_out = {*schedule.read_times(), *(test.name for test in tests)}
    left_out -= {test.name for test in tests if not test.is_long}
    run = run_tests(QUICK_BUILD, "-LE", "^long$")
    show_skipped(run)
    show(f"== Left out: {len(left_out)} long tests, including those of the packages, other libraries, "
         "Kubernetes, Vault and most faults. ./dev test --all runs them with optimised programs, and "
         "./dev release-check adds virtual machines, rolling upgrades and sanitizers.")
    return run.exit_code


def run_labelled(label: str) -> int:
    run = run_tests(QUICK_BUILD, "-L", f"^{label}$")
    show_skipped(run)
    return run.exit_code


def run_all(options: list[str]) -> int:
    names = {test.name for test in list_tests(RELEASE_BUILD) if test.subject}
    run = run_tests(RELEASE_BUILD, *options)
    schedule.record_runs(run)
    times = schedule.read_times() | run.seconds
    schedule.write_times(pathlib.Path(RELEASE_BUILD, schedule.TIMES.name),
                         {name: times[name] for name in names & set(times)})
    show_skipped(run)
    return run.exit_code


def run_until(deadline: float, kind: str, waiting: list[Test]) -> int:
    """Runs batches of these tests until one fails or no other fits, and returns CTest's exit code."""
    show(f"== {len(waiting)} {kind}")
    while batch := schedule.fitting(waiting, schedule.read_times(), deadline - time.time()):
        run = run_tests(RELEASE_BUILD, "-R", f"^({'|'.join(test.name for test in batch)})$")
        show_skipped(run)
        schedule.record_runs(run)
        if run.exit_code != 0:
            return run.exit_code
        waiting = [test for test in waiting if test not in batch]
    if waiting:
        show(f"== No time was left for {len(waiting)} {kind}: {', '.join(test.name for test in waiting)}")
    return 0


def run_due(changed_until: float, overdue_until: float, files: list[str]) -> int:
    every = list_tests(RELEASE_BUILD)
    known = {test.subject for test in every if test.subject}
    subjects = {subject for file in files for subject in subjects_of(file, known)}
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], text=True)
    # CTest builds the packages for the tests that need them.
    long = (test for test in every if test.is_long and test.name != "packages")
    tests = schedule.most_overdue_first(long, commit)
    changed = [test for test in tests if test.subject in subjects or test.script in files]
    changed.sort(key=lambda test: test.script not in files)
    return (run_until(changed_until, "long tests of changed subjects", changed) or
            run_until(overdue_until, "other long tests", [test for test in tests if test not in changed]))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--label", help="the tests with this label, instead of all quick ones")
    parser.add_argument("--all", nargs=argparse.REMAINDER, help="all tests, with further options for CTest")
    parser.add_argument("--due", nargs=2, type=float, metavar="UNIX_TIME",
                        help="the long tests for the files on standard input, and then overdue ones, "
                             "each until its deadline")
    given = parser.parse_args()
    if given.due:
        return run_due(given.due[0], given.due[1], sys.stdin.read().splitlines())
    if given.all is not None:
        return run_all(given.all)
    return run_labelled(given.label) if given.label else run_quick()


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
