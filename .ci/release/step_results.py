"""Keeps the results of the release check: passes in a file to commit, and all others in the build folder."""

import dataclasses
import json
import os
import pathlib
import sys

from step_inputs import PASSES

FOLDER = pathlib.Path("build/release-check")
ATTEMPTS = FOLDER / "attempts.json"
FAILURES = FOLDER / "failures.json"
PASSED, UNFINISHED, TIMED_OUT, FAILED = "passed", "unfinished", "timed out", "failed"


@dataclasses.dataclass
class Result:
    outcome: str
    seconds: int
    commit: str
    digest: str  # The step's command and inputs.
    partly_skipped: str = ""  # The tests that passed without some of their cases.
    accepted_for: str = ""  # The digest of a later state, for which this pass was accepted.
    reason: str = ""  # Why the changes up to that state do not concern the step.

    def is_failure(self) -> bool:
        return self.outcome.startswith((FAILED, TIMED_OUT))


def read_results(file: pathlib.Path, advice: str) -> dict[str, Result]:
    """Returns the results in a file, or none if it is missing. Exits with `advice` if it is damaged."""
    try:
        results = {name: Result(**members) for name, members in json.loads(file.read_bytes()).items()}
        if not all(isinstance(getattr(one, member.name), member.type)
                   for one in results.values() for member in dataclasses.fields(Result)):
            raise TypeError("a member has the wrong type")
        return results
    except FileNotFoundError:
        return {}
    except (ValueError, TypeError, AttributeError) as error:
        sys.exit(f"release-check: {file} is damaged ({error}). {advice}")


def write_results(file: pathlib.Path, results: dict[str, Result]) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    new = file.with_suffix(".new")
    stored = {name: dataclasses.asdict(results[name]) for name in sorted(results)}
    with open(new, "w", encoding="utf-8") as out:
        out.write(json.dumps(stored, indent=1) + "\n")
        out.flush()
        if os.geteuid() == 0:  # After sudo, the file must still belong to the clone's owner.
            os.fchown(out.fileno(), file.parent.stat().st_uid, file.parent.stat().st_gid)
        os.fsync(out.fileno())
    new.replace(file)


class Results:
    def __init__(self) -> None:
        self.read()

    def read(self) -> None:
        self.passes = read_results(PASSES, f"Restore it with: git checkout HEAD -- {PASSES}")
        self.attempts = read_results(ATTEMPTS, "Delete it to start again.")
        # A failure counts until the step passes here, even if git brings an earlier pass back.
        self.failures = read_results(FAILURES, "Delete it to start again.")

    def record(self, name: str, result: Result) -> None:
        """Stores a step's result. A failure also removes its earlier pass from the file to commit."""
        self.read()  # Passes from another machine may have been pulled while the step ran.
        if result.outcome == PASSED:
            self.attempts.pop(name, None)
            self.failures.pop(name, None)
            self.passes[name] = result
            write_results(PASSES, self.passes)
        else:
            self.attempts[name] = result
        if result.is_failure():
            self.failures[name] = result
            if self.passes.pop(name, None):
                write_results(PASSES, self.passes)
        write_results(FAILURES, self.failures)
        write_results(ATTEMPTS, self.attempts)
