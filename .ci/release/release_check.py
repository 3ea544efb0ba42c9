"""Runs the checks that take too long for CI, and ends with a table of the results. Most steps need root, and
the sanitizers need ../shared/data. A step that has passed is not run again until a file changes. Results and
logs are in build/release-check. The exit code is 0 only if every selected step has passed."""

import argparse
import dataclasses
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

from release_steps import HOUR_S, Step, missing_needs, steps_of
from step_process import POLL_S, StepProcess
from tree_lock import TreeLock
from tree_state import current_tree, git

FOLDER = pathlib.Path("build/release-check")
PROGRESS_S = 60
FAILURE_LINES_MAX = 25
PROGRESS_COLUMNS_MAX = 200
EXIT_BUSY, EXIT_SKIPPED = 75, 77
PASSED, UNFINISHED, TIMED_OUT, FAILED = "passed", "unfinished", "timed out", "failed"
# CTest, unittest and GoogleTest exit with 0 after they have skipped tests, so their summaries are read.
SKIP_REPORT = re.compile(r"The following tests did not run:|No tests were found|OK \(.*skipped=|Ran 0 tests"
                         r"|\[  SKIPPED \]|skipped: ")


@dataclasses.dataclass
class Result:
    outcome: str
    seconds: float
    commit: str
    tree: str  # This is empty if files changed while the step ran.


def show(line: str = "") -> None:
    """Prints a line. If the reader has ended, as tee does on Ctrl-C, output goes to standard error from then
    on, or nowhere if that is closed too."""
    try:
        print(line, flush=True)
    except OSError:
        try:
            os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
            sys.stdout.flush()
        except OSError:
            with open(os.devnull, "wb") as nowhere:
                os.dup2(nowhere.fileno(), sys.stdout.fileno())


def log_of(step: Step) -> pathlib.Path:
    return FOLDER / f"{step.name}.log"


def keep_failed_log(step: Step) -> None:
    """Renames the log of a failed run, because it may be the only trace of a rare fault."""
    names = (FOLDER / f"{step.name}.failed-{number}.log" for number in itertools.count(1))
    if log_of(step).exists():
        log_of(step).rename(next(name for name in names if not name.exists()))


def logged_lines(step: Step) -> list[str]:
    """Returns the lines of a step's log, without colours and empty lines."""
    text = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", log_of(step).read_text(encoding="utf-8", errors="replace"))
    return [line for line in text.splitlines() if line.strip()]


def duration(seconds: float) -> str:
    whole = int(seconds)
    return f"{whole // HOUR_S}:{whole // 60 % 60:02}:{whole % 60:02}"


def print_table(rows: list[tuple[str, ...]]) -> None:
    widths = [max(map(len, column)) for column in zip(*rows)]
    for row in rows:
        show("  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip())


class ReleaseCheck:
    def __init__(self, keep_passes: bool, lock: TreeLock) -> None:
        self.keep_passes = keep_passes
        self.lock = lock
        self.stop_signal = 0
        self.file = FOLDER / "results.json"
        self.results: dict[str, Result] = {}
        try:
            stored = json.loads(self.file.read_bytes())
            self.results = {name: Result(**members) for name, members in stored.items()}
        except FileNotFoundError:
            pass
        except (ValueError, TypeError, AttributeError) as error:
            sys.exit(f"release-check: {self.file} is damaged ({error}). Delete it to start again.")

    def record(self, step: Step, result: Result) -> None:
        self.results[step.name] = result
        new = self.file.with_suffix(".new")
        stored = {name: dataclasses.asdict(one) for name, one in self.results.items()}
        with open(new, "w", encoding="utf-8") as file:
            file.write(json.dumps(stored, indent=1) + "\n")
            file.flush()
            os.fsync(file.fileno())
        new.replace(self.file)

    def has_passed(self, step: Step, tree: str) -> bool:
        result = self.results.get(step.name)
        return result is not None and result.outcome == PASSED and (self.keep_passes or result.tree == tree)

    def stop(self, number: int, _frame: object) -> None:
        self.stop_signal = number

    def execute(self, step: Step, label: str) -> str:
        """Runs the step's command, and returns its outcome."""
        began = reported = time.monotonic()
        process = StepProcess(step.command, log_of(step))
        try:
            self.lock.name_step(process.pid)
            while process.is_running():
                now = time.monotonic()
                if self.stop_signal:
                    return "interrupted"
                if now - began > step.limit_s:
                    return TIMED_OUT
                if now - reported >= PROGRESS_S:
                    reported = now
                    last = "".join(logged_lines(step)[-1:]).strip()[:PROGRESS_COLUMNS_MAX]
                    show(f"{label} {duration(now - began)} {last}")
                time.sleep(POLL_S)
        finally:
            process.end()
        if process.exit_code not in (0, EXIT_SKIPPED):
            return f"{FAILED} (exit {process.exit_code})"
        if process.exit_code == EXIT_SKIPPED or any(map(SKIP_REPORT.match, logged_lines(step))):
            return "skipped tests"
        return PASSED

    def run_step(self, step: Step, label: str, tree: str) -> None:
        show(f"{label} running {step.command} (log: {log_of(step)})")
        commit = git("rev-parse", "--short", "HEAD")
        if tree != git("rev-parse", "HEAD^{tree}"):
            commit += "+changes"
        if step.name in self.results and self.results[step.name].outcome.startswith((FAILED, TIMED_OUT)):
            keep_failed_log(step)
        self.record(step, Result(UNFINISHED, 0, commit, tree))
        began = time.monotonic()
        outcome = self.execute(step, label)
        seconds = time.monotonic() - began
        self.record(step, Result(outcome, seconds, commit, tree if tree == current_tree() else ""))
        if outcome != PASSED and not self.stop_signal:
            for line in logged_lines(step)[-FAILURE_LINES_MAX:]:
                show(f"    {line}")
        show(f"{label} {outcome} after {duration(seconds)}")

    def run(self, steps: list[Step], again: bool) -> None:
        signal.signal(signal.SIGINT, self.stop)
        signal.signal(signal.SIGTERM, self.stop)
        # Under nohup, the check must survive the loss of its terminal.
        if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
            signal.signal(signal.SIGHUP, self.stop)
        tree = current_tree()
        for warning in missing_needs([step for step in steps if again or not self.has_passed(step, tree)]):
            show(f"Warning: {warning}")
        for number, step in enumerate(steps, 1):
            label, tree = f"[{number}/{len(steps)}] {step.name}:", current_tree()
            if self.stop_signal:
                break
            if self.has_passed(step, tree) and not again:
                show(f"{label} already passed at {self.results[step.name].commit}")
            else:
                self.run_step(step, label, tree)
        show()

    def report(self, steps: list[Step], selected: list[Step]) -> int:
        """Prints the results of all steps, and returns the exit code for the selected ones."""
        tree = current_tree()
        rows: list[tuple[str, ...]] = [("STEP", "RESULT", "TIME", "COMMIT", "LOG")]
        for step in steps:
            result = self.results.get(step.name)
            if result is None:
                rows.append((step.name, "not run", "-", "-", "-"))
                continue
            outcome = result.outcome
            if outcome == PASSED and result.tree != tree:
                outcome = "passed earlier" if self.keep_passes else "outdated pass"
            rows.append((step.name, outcome, duration(result.seconds), result.commit, str(log_of(step))))
        print_table(rows)
        show(f"{sum(self.has_passed(step, tree) for step in steps)} of {len(steps)} steps have passed.")
        if any(row[1] == "outdated pass" for row in rows):
            show("Files have changed since some steps passed. Use --keep-passes to count those passes.")
        if failures := sorted(map(str, FOLDER.glob("*.failed-*.log"))):
            show(f"Logs of earlier failures: {' '.join(failures)}")
        if holder := self.lock.other_holder():
            show(holder)
        if self.stop_signal:
            return 128 + self.stop_signal
        return 0 if all(self.has_passed(step, tree) for step in selected) else 1


def check_tree(steps: list[Step]) -> int:
    """Does what the command line asks for, and returns the exit code."""
    parser = argparse.ArgumentParser(prog="./dev release-check", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="STEP",
                        help="a step, or the first words of several, such as 'machine'; default: all")
    parser.add_argument("--list", action="store_true", help="list the steps, and run nothing")
    parser.add_argument("--status", action="store_true", help="print the results so far, and run nothing")
    parser.add_argument("--keep-passes", action="store_true",
                        help="count passes from earlier states of the tree, for example after a fix")
    parser.add_argument("--again", action="store_true", help="run the steps even if they have passed")
    given = parser.parse_intermixed_args()
    selected = [] if given.names else steps
    for name in given.names:
        matches = [step for step in steps if f"{step.name}-".startswith(f"{name}-")]
        if not matches:
            parser.error(f"there is no step '{name}'. Choose from: {' '.join(step.name for step in steps)}")
        selected += [step for step in matches if step not in selected]

    if given.list:
        print_table([("STEP", "LIMIT", "COMMAND"),
                     *((step.name, duration(step.limit_s), step.command) for step in selected)])
        return 0
    lock = TreeLock(FOLDER / "lock")
    if not given.status and not lock.take():
        print(f"release-check: cannot start. {lock.other_holder()}", file=sys.stderr)
        return EXIT_BUSY
    check = ReleaseCheck(given.keep_passes, lock)
    if not given.status:
        check.run(selected, given.again)
    return check.report(steps, selected)


def main(steps: list[Step]) -> int:
    """Checks the tree in the working directory, and returns the exit code."""
    try:
        return check_tree(steps)
    except PermissionError as error:
        sys.exit(f"release-check: cannot use {error.filename}: {error.strerror}. Run it with sudo.")
    except subprocess.CalledProcessError as error:
        sys.exit(f"release-check: '{' '.join(error.cmd)}' failed with exit code {error.returncode}. "
                 "Run the check in a git clone, as its owner or with sudo.")


if __name__ == "__main__":
    os.chdir(pathlib.Path(__file__).resolve().parents[2])
    sys.exit(main(steps_of(pathlib.Path.cwd())))
