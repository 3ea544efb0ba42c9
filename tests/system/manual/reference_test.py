#!/usr/bin/env python3
"""The reference is complete: its route tables are current, and it names every warning and error that a
program can log. Run by ctest; --binaries says where the programs are."""

import difflib
import pathlib
import re
import unittest

import route_tables
from stack import test_arguments

BINARIES = None
ROOT = pathlib.Path(__file__).resolve().parents[3]
EVENTS = ROOT / "docs/reference/log-events.md"
SOURCES = ("actors", "adapters", "cli", "cluster", "runtime")
EVENT = r'"([a-z_]+\.[a-z_]+)"'
# An event is logged directly, with a level that is chosen at run time, or through a callback or a limiter.
LOGGED = re.compile(r"(?:\b(?:log_warning|log_error|warn|say)\(|\blog_level::(?:warning|error)\b[^;\"]*"
                    r"|\brefusal_log \w+[({])\s*" + EVENT)
# The programs put these names together.
COMPOSED = {"node.start_failed", "coordinator.start_failed", "host.failed", "host.attested", "host.attesting"}


def sources():
    return "\n".join(file.read_text() for folder in SOURCES for file in (ROOT / folder).rglob("*.[ch]pp"))


def explained_events():
    return set(re.findall(r"`([a-z_]+\.[a-z_]+)`",
                          " ".join(re.findall(r"^\| (`.*?) \|", EVENTS.read_text(), re.MULTILINE))))


class Reference(unittest.TestCase):
    def test_the_route_tables_are_current(self):
        for file, text in route_tables.pages(BINARIES).items():
            changes = difflib.unified_diff(file.read_text().splitlines(), text.splitlines(), n=0, lineterm="")
            if shown := "\n".join(changes):
                self.fail(f"{file.relative_to(ROOT)} is out of date:\n{shown}\n"
                          f"Run: {route_tables.COMMAND} {BINARIES}")

    def test_each_way_to_log_is_recognised(self):
        source = """log_error(\n "a.b"); log(x ? log_level::warning : log_level::info, "a.c"); say("a.d", x);
                    refusal_log refusals{"a.e", pool}; log_info("a.f");"""
        self.assertEqual(LOGGED.findall(source), ["a.b", "a.c", "a.d", "a.e"])

    def test_every_warning_and_error_is_explained(self):
        missing = {*LOGGED.findall(sources()), *COMPOSED} - explained_events()
        self.assertEqual(sorted(missing), [], f"add these events to {EVENTS.relative_to(ROOT)}")

    def test_every_explained_event_exists(self):
        gone = explained_events() - {*re.findall(EVENT, sources()), *COMPOSED}
        self.assertEqual(sorted(gone), [], f"remove these events from {EVENTS.relative_to(ROOT)}")


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
