#!/usr/bin/env python3
"""clang-tidy over the files that are named, except those that were clean before as they are. The key
of a verdict is the file with all that it includes, its compiler options, the checks and the tool, so
that a kept verdict is as good as a new one. Exit 1 and the findings if there are any.

It needs the target lint_tools of the preset lint."""

import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

BUILD = pathlib.Path("build/lint")
TOOLS = BUILD / ".ci/lint"
CLEAN = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache"), "custos-lint")
COMPILER_OPTIONS = ("-include-pch", str(TOOLS.resolve() / "libraries.pch"), "-fPIC")
TIDY = ("clang-tidy-22", "--quiet", "-p", str(BUILD),
        *(f"--extra-arg={option}" for option in COMPILER_OPTIONS))
SETTINGS = (".clang-tidy", ".ci/lint/libraries.hpp")
FILES_BETWEEN_REPORTS = 50


def output_of(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


@functools.cache
def digest_of(file: str) -> str:
    return hashlib.sha256(pathlib.Path(file).read_bytes()).hexdigest()


def includes_of(entries: list[dict[str, str]]) -> dict[str, list[str]]:
    """For each file of these compile commands: itself, and all that it includes."""
    with tempfile.NamedTemporaryFile("w", suffix=".json") as database:
        json.dump(entries, database)
        database.flush()
        rules = output_of("clang-scan-deps-22", "--compilation-database", database.name)
    # Rules of make: the object, a colon, the source, its headers.
    read = (shlex.split(rule)[1:] for rule in re.sub(r"\\\n", " ", rules).splitlines())
    return {files[0]: files for files in read}


def verdicts_of(files: list[str]) -> dict[str, pathlib.Path]:
    """For each file: the one that exists if it was clean."""
    database = {entry["file"]: entry for entry in json.loads((BUILD / "compile_commands.json").read_text())}
    entries = [database[os.path.abspath(file)] for file in files]
    includes = includes_of(entries)
    common = [output_of(TIDY[0], "--version").splitlines()[0], *TIDY, *map(digest_of, SETTINGS)]
    verdicts = {}
    for file, entry in zip(files, entries):
        key = "\n".join([*common, entry["command"], *map(digest_of, includes[entry["file"]])])
        # Without the folder of this clone, so that the verdict of another one counts.
        verdicts[file] = CLEAN / hashlib.sha256(key.replace(os.getcwd(), ".").encode()).hexdigest()
    return verdicts


def is_clean(file: str, verdict: pathlib.Path) -> bool:
    # clang-tidy counts on standard error what it left out; that is shown only beside a finding.
    done = subprocess.run([*TIDY, file], check=False, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    if done.returncode != 0:
        print(f"{done.stdout}{file}: exit {done.returncode}", flush=True)
        return False
    verdict.touch()
    return True


def main() -> int:
    CLEAN.mkdir(parents=True, exist_ok=True)
    due = {file: verdict for file, verdict in verdicts_of(sys.argv[1:]).items() if not verdict.exists()}
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for number, clean in enumerate(pool.map(is_clean, due, due.values()), 1):
            failed += not clean
            if number % FILES_BETWEEN_REPORTS == 0:
                print(f"lint: {number} of {len(due)} files", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
