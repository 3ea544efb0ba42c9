"""Lists and runs the tests of a build through CTest."""

import dataclasses
import json
import os
import pathlib
import re
import subprocess
import tempfile
from xml.etree import ElementTree

# System tests often wait for timers and other processes, so two extra tests keep the cores busy.
JOBS = len(os.sched_getaffinity(0)) + 2
FAILURE_LINES_MAX = 40
# unittest and GoogleTest exit with 0 after they have skipped cases, so their summaries are read.
SKIPPED_CASES = re.compile(r"^OK \(.*skipped=|^\[  SKIPPED \]", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    subject: str = ""
    is_long: bool = True
    is_alone: bool = False
    needs_packages: bool = False
    limit_s: float = 0
    script: str = ""


@dataclasses.dataclass
class Run:
    exit_code: int
    seconds: dict[str, float] = dataclasses.field(default_factory=dict)  # The tests that passed.
    failed: list[str] = dataclasses.field(default_factory=list)
    skipped: list[str] = dataclasses.field(default_factory=list)
    partly_skipped: list[str] = dataclasses.field(default_factory=list)


def list_tests(build: str) -> list[Test]:
    tests = []
    for one in json.loads(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=build))["tests"]:
        about = {entry["name"]: entry["value"] for entry in one.get("properties", [])}
        labels = about.get("LABELS", [])
        subject = next((label.removeprefix("system_") for label in labels if label.startswith("system_")), "")
        script = next((os.path.relpath(word) for word in one.get("command", []) if word.endswith(".py")), "")
        tests.append(Test(one["name"], subject, "long" in labels, about.get("RUN_SERIAL", False),
                          "FIXTURES_REQUIRED" in about, about.get("TIMEOUT", 0), script))
    return tests


def run_tests(build: str, *options: str) -> Run:
    """Runs CTest, and then repeats the end of each failed test's output, because it has scrolled far away."""
    with tempfile.TemporaryDirectory() as folder:
        report = pathlib.Path(folder, "report.xml")
        if "--output-junit" in options[:-1]:
            report = pathlib.Path(build, options[options.index("--output-junit") + 1]).resolve()
        run = Run(subprocess.call(["ctest", "--test-dir", build, "-j", str(JOBS), "--output-on-failure",
                                   "--no-tests=error", "--test-output-truncation", "head",
                                   "--output-junit", report, *options]))
        for case in ElementTree.parse(report).iter("testcase") if report.exists() else ():
            name, output = case.attrib["name"], case.findtext("system-out", "")
            if case.attrib["status"] == "run":
                run.seconds[name] = float(case.attrib["time"])
                if SKIPPED_CASES.search(output):
                    run.partly_skipped.append(name)
            elif case.attrib["status"] == "fail":
                run.failed.append(name)
                print(f"== {name} failed", *output.splitlines()[-FAILURE_LINES_MAX:], sep="\n", flush=True)
            else:
                run.skipped.append(name)
    return run
