"""Runs the checks that take too long for CI, and ends with a table of the results. Most steps need root, and
some need ../shared/data. Passes are recorded in .ci/release/passes.json, which you commit, and stay valid
until a file that the step depends on changes. Logs are in build/release-check. The exit code is 0 only if
every selected step has passed."""

import argparse
import dataclasses
import itertools
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

from release_steps import HOUR_S, MERGED_STEPS, PART_S_MAX, Step, missing_needs, steps_of
from step_inputs import PASSES, digest_of, is_input
from step_process import POLL_S, start_step
from step_results import FAILED, FOLDER, PASSED, TIMED_OUT, UNFINISHED, Result, Results
from tree_lock import TreeLock
from tree_state import committed_files, current_files, git

MACHINES_MAX = 2
PROGRESS_S = 60
FAILURE_LINES_MAX = 25
PROGRESS_COLUMNS_MAX = 200
EXIT_BUSY, EXIT_SKIPPED = 75, 77
PASSED_EARLIER, ACCEPTED, OUTDATED = "passed earlier", "accepted", "outdated pass"
# CTest, unittest and GoogleTest exit with 0 after they have skipped tests, so their summaries are read.
SKIP_REPORT = re.compile(r"The following tests did not run:|No tests were found|OK \(.*skipped=|Ran 0 tests"
                         r"|\[  SKIPPED \]|skipped: ")
# No run of the suite has every case, because some need root and others need to run without it.
PARTLY_SKIPPED = re.compile("== Skipped some of their cases: (.*)")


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
    """Renames the log of a run that did not pass, because it may be the only trace of a rare fault."""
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


class RunningStep:
    def __init__(self, step: Step, label: str, started: Result) -> None:
        self.step, self.label, self.started = step, label, started
        self.began = self.reported = time.monotonic()
        self.ended_as = ""  # The outcome, if the check has ended the step.
        self.process = start_step(step.command, log_of(step))

    def poll(self, is_interrupted: bool) -> str:
        """Returns the outcome, or nothing while the step runs. It also reports progress, and ends the step
        at its limit or after an interruption."""
        now, code = time.monotonic(), self.process.poll()
        if code is None:
            if not self.ended_as and (is_interrupted or now - self.began > self.step.limit_s):
                self.ended_as = "interrupted" if is_interrupted else TIMED_OUT
                self.process.terminate()
            if now - self.reported >= PROGRESS_S:
                self.reported = now
                last = "".join(logged_lines(self.step)[-1:]).strip()[:PROGRESS_COLUMNS_MAX]
                show(f"{self.label} {duration(now - self.began)} {last}")
            return ""
        if self.ended_as:
            return self.ended_as
        if code not in (0, EXIT_SKIPPED):
            return f"{FAILED} (exit {code})"
        if code == EXIT_SKIPPED or any(map(SKIP_REPORT.match, logged_lines(self.step))):
            return "skipped tests"
        if self.started.digest != digest_of(current_files(), self.step.command, self.step.uses):
            return "changed while it ran"
        return PASSED


class ReleaseCheck:
    def __init__(self, keep_passes: bool, lock: TreeLock) -> None:
        self.keep_passes = keep_passes
        self.lock = lock
        self.stop_signal = 0
        self.outcomes: set[str] = set()  # Those of the steps that have run just now.
        self.results = Results()
        self.running: list[RunningStep] = []

    def state_of(self, step: Step, files: dict[str, str]) -> tuple[str, Result | None]:
        """Returns the word for the table, and the result that it describes."""
        passed, attempt = self.results.passes.get(step.name), self.results.attempts.get(step.name)
        digest = digest_of(files, step.command, step.uses)
        failure = self.results.failures.get(step.name)
        # A repeated run that did not finish may have met a failure too.
        if passed and any(one and one.digest in (digest, passed.digest) for one in (failure, attempt)):
            passed = None
        if passed and passed.outcome == PASSED:
            if passed.digest == digest:
                return PASSED, passed
            if passed.accepted_for == digest and not attempt:
                return ACCEPTED, passed
            if self.keep_passes and not attempt:
                return PASSED_EARLIER, passed
            if not attempt:
                return OUTDATED, passed
        return attempt.outcome if attempt else "not run", attempt

    def has_passed(self, step: Step, files: dict[str, str]) -> bool:
        return self.state_of(step, files)[0] in (PASSED, PASSED_EARLIER, ACCEPTED)

    def accept(self, steps: list[Step], reason: str) -> None:
        """Records that the earlier passes of these steps count for the current files. Exits without a
        change if one of the steps has no such pass."""
        files = current_files()
        for step in steps:
            if not self.has_passed(step, files) and (state := self.state_of(step, files)[0]) != OUTDATED:
                sys.exit(f"release-check: {step.name} has no pass to accept ({state}). "
                         f"Run ./dev release-check {step.name}")
        for step in steps:
            if self.state_of(step, files)[0] != PASSED:
                self.results.record(step.name, dataclasses.replace(
                    self.results.passes[step.name], reason=reason,
                    accepted_for=digest_of(files, step.command, step.uses)))

    def stop(self, number: int, _frame: object) -> None:
        self.stop_signal = number

    def start(self, step: Step, label: str, files: dict[str, str]) -> None:
        show(f"{label} running {step.command} (log: {log_of(step)})")
        commit = git("rev-parse", "--short", "HEAD")
        if any(is_input(name, step.uses) for name, _ in files.items() ^ committed_files().items()):
            commit += "+changes"
        if step.name in self.results.attempts:
            keep_failed_log(step)
        started = Result(UNFINISHED, 0, commit, digest_of(files, step.command, step.uses))
        self.results.record(step.name, started)
        self.running.append(RunningStep(step, label, started))
        self.lock.name_steps([one.process.pid for one in self.running])

    def finish(self, run: RunningStep, outcome: str) -> None:
        self.running.remove(run)
        self.outcomes.add(outcome)
        self.lock.name_steps([one.process.pid for one in self.running])
        seconds = int(time.monotonic() - run.began)
        skips = ", ".join(match[1] for match in map(PARTLY_SKIPPED.match, logged_lines(run.step)) if match)
        self.results.record(run.step.name, dataclasses.replace(run.started, outcome=outcome, seconds=seconds,
                                                               partly_skipped=skips))
        if outcome != PASSED and not self.stop_signal:
            for line in logged_lines(run.step)[-FAILURE_LINES_MAX:]:
                show(f"    {line}")
        show(f"{run.label} {outcome} after {duration(seconds)}")

    def wait_until_running(self, count_max: int) -> None:
        while len(self.running) > count_max:
            time.sleep(POLL_S)
            for run in list(self.running):
                if outcome := run.poll(bool(self.stop_signal)):
                    self.finish(run, outcome)

    def run_part(self, part: str, labels: dict[Step, str], again: bool) -> None:
        began, count = time.monotonic(), 0
        for step, label in labels.items():
            if not step.is_machine:
                self.wait_until_running(0)
            if self.stop_signal:
                break
            files = current_files()
            if self.has_passed(step, files) and not again:
                show(f"{label} already passed at {self.results.passes[step.name].commit}")
                continue
            self.start(step, label, files)
            count += 1
            self.wait_until_running(MACHINES_MAX - 1 if step.is_machine else 0)
        self.wait_until_running(0)
        if count:
            show(f"The part {part} ran {count} of its steps in {duration(time.monotonic() - began)}. "
                 f"A whole part should take at most {duration(PART_S_MAX)}.")

    def run(self, steps: list[Step], again: bool) -> None:
        signal.signal(signal.SIGINT, self.stop)
        signal.signal(signal.SIGTERM, self.stop)
        # Under nohup, the check must survive the loss of its terminal.
        if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
            signal.signal(signal.SIGHUP, self.stop)
        files = current_files()
        for warning in missing_needs([step for step in steps if again or not self.has_passed(step, files)]):
            show(f"Warning: {warning}")
        try:
            for part, numbered in itertools.groupby(enumerate(steps, 1), lambda one: one[1].part):
                self.run_part(part, {step: f"[{i}/{len(steps)}] {step.name}:" for i, step in numbered}, again)
        finally:
            for run in self.running:
                run.process.terminate()
                run.process.wait()
        show()

    def report(self, steps: list[Step], selected: list[Step]) -> int:
        """Prints the results of all steps, and returns the exit code for the selected ones."""
        files = current_files()
        rows: list[tuple[str, ...]] = [("STEP", "RESULT", "TIME", "COMMIT", "LOG", "PART")]
        for step in steps:
            state, result = self.state_of(step, files)
            when = (duration(result.seconds), result.commit) if result else ("-", "-")
            log = str(log_of(step)) if log_of(step).exists() else "-"
            rows.append((step.name, state, *when, log, step.part))
        print_table(rows)
        show(f"{sum(self.has_passed(step, files) for step in steps)} of {len(steps)} steps have passed.")
        for step in steps:
            state, result = self.state_of(step, files)
            if result and state == ACCEPTED:
                show(f"{step.name} was accepted from {result.commit}: {result.reason}")
            if self.has_passed(step, files) and (skips := self.results.passes[step.name].partly_skipped):
                show(f"{step.name} passed without some cases of {skips}.")
        if any(row[1] == OUTDATED for row in rows):
            show("Files have changed since some steps passed. Run them again, or use --accept REASON STEP.")
        if files.get(str(PASSES)) != committed_files().get(str(PASSES)):
            show(f"Commit {PASSES}, so that other clones have these results.")
        if failures := sorted(map(str, FOLDER.glob("*.failed-*.log"))):
            show(f"Logs of earlier failures: {' '.join(failures)}")
        if holder := self.lock.other_holder():
            show(holder)
        if self.stop_signal:
            return 128 + self.stop_signal
        if self.outcomes - {PASSED}:
            return 1
        return 0 if all(self.has_passed(step, files) for step in selected) else 1


def check_tree(steps: list[Step]) -> int:
    """Does what the command line asks for, and returns the exit code."""
    parser = argparse.ArgumentParser(prog="./dev release-check", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="PART|STEP",
                        help="a part, a step, or the first words of steps, such as 'machine'; default: all")
    parser.add_argument("--list", action="store_true", help="list the steps, and run nothing")
    parser.add_argument("--status", action="store_true", help="print the results so far, and run nothing")
    parser.add_argument("--keep-passes", action="store_true",
                        help="count passes from earlier states of the tree, for example after a fix")
    parser.add_argument("--accept", metavar="REASON",
                        help="record why the outdated passes of the named steps still count, and run nothing")
    parser.add_argument("--again", action="store_true", help="run the steps even if they have passed")
    given = parser.parse_intermixed_args()
    if given.accept is not None and not (given.accept.strip() and given.names):
        parser.error("--accept needs a reason, and the steps to which it applies")
    selected = [] if given.names else steps
    for name in given.names:
        name = MERGED_STEPS.get(name, name)
        matches = [step for step in steps if step.part == name or f"{step.name}-".startswith(f"{name}-")]
        if not matches:
            parser.error(f"there is no part or step '{name}'. Use --list to see them")
        selected += [step for step in matches if step not in selected]

    if given.list:
        print_table([("STEP", "LIMIT", "COMMAND", "PART"),
                     *((step.name, duration(step.limit_s), step.command, step.part) for step in selected)])
        return 0
    lock = TreeLock(FOLDER / "lock")
    if (given.accept or not given.status) and not lock.take():
        print(f"release-check: cannot start. {lock.other_holder()}", file=sys.stderr)
        return EXIT_BUSY
    check = ReleaseCheck(given.keep_passes, lock)
    if given.accept:
        check.accept(selected, given.accept)
    elif not given.status:
        check.run(selected, given.again)
    return check.report(steps, selected)


def main(steps: list[Step]) -> int:
    """Checks the tree in the working directory, and returns the exit code."""
    try:
        return check_tree(steps)
    except PermissionError as error:
        sys.exit(f"release-check: cannot use {error.filename}: {error.strerror}. Run it with sudo.")
    except OSError as error:
        sys.exit(f"release-check: {error}. Correct that, and run the check again.")
    except subprocess.CalledProcessError as error:
        sys.exit(f"release-check: '{' '.join(error.cmd)}' failed with exit code {error.returncode}. "
                 "Run the check in a git clone, as its owner or with sudo.")


if __name__ == "__main__":
    os.chdir(pathlib.Path(__file__).resolve().parents[2])
    sys.exit(main(steps_of(pathlib.Path.cwd())))
