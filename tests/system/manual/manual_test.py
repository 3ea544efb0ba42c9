#!/usr/bin/env python3
"""Man pages and shell completion, which the programs make of their own commands and options: both
have everything that --help has. Run by ctest; --binaries says where the programs are."""

import os
import pathlib
import pty
import re
import select
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

from stack import test_arguments

BINARIES = None
PROGRAMS = {"custos": 1, "custos-coordinator": 8, "custos-host": 8, "custos-node": 8}
COMPLETED = ("custos", "custos-host")
ANSWER_S = 20


def output_of(*command, **options):
    done = subprocess.run([str(c) for c in command], capture_output=True, text=True, timeout=60, check=False,
                          **options)
    if done.returncode != 0:
        raise AssertionError(f"{command}: exit {done.returncode}: {done.stderr}")
    return done.stdout


def environment():
    """Where a shell finds the programs, which its completion runs."""
    return {**os.environ, "PATH": f"{BINARIES}:{os.environ['PATH']}", "TERM": "dumb", "LC_ALL": "C.UTF-8"}


def commands_of(program, path=()):
    """What --help says, at every level: path -> (names of commands, names of options)."""
    text = output_of(BINARIES / program, *path, "--help")
    listed = text.partition("\nSubcommands:\n")[2].partition("\n\n")[0]
    commands = re.findall(r"^  (\S+)", listed, re.M)
    # "  -f,--file FILE": names are separated by commas only.
    options = [name for names in re.findall(r"^  (-\S+)", text, re.M) for name in names.split(",")]
    found = {path: (commands, options)}
    for command in commands:
        found |= commands_of(program, (*path, command))
    return found


class ManualPages(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-manual-"))
        self.addCleanup(shutil.rmtree, self.folder)

    def page(self, program):
        path = self.folder / f"{program}.{PROGRAMS[program]}"
        path.write_text(output_of(BINARIES / program, "--print-manual", "2026-01-31"))
        return path

    def test_are_clean_for_both_formatters(self):
        for program in PROGRAMS:
            with self.subTest(program):
                page = self.page(program)
                self.assertEqual(output_of("mandoc", "-Tlint", page), "")
                man = subprocess.run(["man", "--warnings", "-l", page], capture_output=True,
                                     text=True, timeout=60, check=True,
                                     env={**os.environ, "MANWIDTH": "80", "LC_ALL": "C.UTF-8"})
                self.assertEqual(man.stderr, "")
                self.assertIn(f"{program} - ", man.stdout)
                self.assertLessEqual(max(map(len, man.stdout.splitlines())), 80)

    def test_have_every_command_and_option(self):
        for program in PROGRAMS:
            text = output_of("mandoc", "-Tascii", "-Owidth=1000", self.page(program))
            text = re.sub(".\b", "", text)  # bold, as typewriters did it
            before, _, text = text.partition("\nOPTIONS\n")
            indent = re.search(r"\nSYNOPSIS\n( +)", before).group(1)
            # A command begins where running text does; what is said of it stands further in.
            entries = re.split(rf"^{indent}{program} ", text, flags=re.M)
            for path, (commands, options) in commands_of(program).items():
                if path and commands:
                    continue  # a heading
                with self.subTest(program, path=path):
                    told = [entries[0]] if not path else [
                        e for e in entries[1:] if tuple(e.split()[:len(path)]) == path]
                    self.assertEqual(len(told), 1)
                    listed = re.findall(r"(?:^ +|, )(--?[a-z0-9-]+)", told[0], re.M)
                    inherited = {"-h", "--help"} if path else set()
                    self.assertLessEqual(set(options) - inherited, set(listed))


class Completion(unittest.TestCase):
    def script(self, program, shell="bash"):
        return output_of(BINARIES / program, "completion", shell)

    def ask(self, program, lines):
        """What bash would offer for each list of words, the last of which is being typed."""
        asked = [self.script(program),
                 "ask() { COMP_WORDS=(\"$@\"); COMP_CWORD=$(($# - 1)); _" + program.replace("-", "_") +
                 "; echo \"${COMPREPLY[*]}\"; }"]
        asked += ["ask " + " ".join(f"'{word}'" for word in (program, *line)) for line in lines]
        done = subprocess.run(["bash", "--noprofile", "--norc"], input="\n".join(asked) + "\n",
                              capture_output=True, text=True, timeout=120, check=True, env=environment())
        self.assertEqual(done.stderr, "")
        answers = [line.split() for line in done.stdout.splitlines()]
        self.assertEqual(len(answers), len(lines))
        return answers

    def test_offers_every_command_and_option(self):
        for program in COMPLETED:
            found = commands_of(program)
            self.assertGreater(len(found), 5)
            groups = {path: commands for path, (commands, _) in found.items() if commands}
            self.assertEqual(self.ask(program, [(*path, "") for path in groups]), list(groups.values()))
            offered = self.ask(program, [(*path, "-") for path in found])
            for (path, (_, options)), dashed in zip(found.items(), offered):
                with self.subTest(program, path=path):
                    self.assertLessEqual(set(options), set(dashed))

    def test_offers_values_where_they_are_fixed(self):
        cases = {
            ("--output", ""): ["text", "json"],
            ("--output", "=", "j"): ["json"],
            ("--coordinator", "https", ":", "//trust", ":", "8443", "host", "quarantine", "web-1",
             ""): ["on", "off"],
            ("--cluster", "trust", "token", "rotate", "--algorithm", "E"): ["ES256", "ES384"],
            ("trust", "settings", "--require-crls", ""): ["true", "false"],
            ("trust", "settings", "--ear-claims", "do"): ["dotted"],
            ("completion", ""): ["bash", "zsh", "fish"],
            ("host", "status", ""): [],
            ("--cluster", ""): [],
        }
        for (words, expected), offered in zip(cases.items(), self.ask("custos", list(cases))):
            with self.subTest(words):
                self.assertEqual(offered, expected)

    def folder(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-completion-"))
        self.addCleanup(shutil.rmtree, folder)
        (folder / "my key.pem").touch()
        (folder / "makers").mkdir()
        (folder / "makers.txt").touch()
        return folder

    @unittest.skipUnless(shutil.which("zsh"), "zsh is not installed")
    def test_works_in_zsh(self):
        folder = self.folder()
        (folder / ".zshrc").write_text(
            "autoload -U compinit; compinit -u -D\n" + self.script("custos", "zsh") +
            "custos() { print -r -- \"<${(j:><:)@}>\" }\nPS1='ready '\n"
            "unsetopt prompt_cr prompt_sp\nunset zle_bracketed_paste\n")
        shell = Terminal(folder, ["env", f"ZDOTDIR={folder}", "zsh", "-i"])
        self.addCleanup(shell.close)
        for typed, expected in {
                "inv\tadd-c\tprod --ty\ttrusted": "<inventory><add-cluster><prod><--type><trusted>",
                "--ca my\t--js\t": "<--ca><my key.pem><--json>",
                "ek verify --ca mak\t": "<ek><verify><--ca><makers>",
                "--output=j\t": "<--output=json>"}.items():
            with self.subTest(typed):
                self.assertEqual(shell.run("custos " + typed), expected)

    def test_works_while_somebody_types(self):
        folder = self.folder()
        (folder / "rc").write_text(
            self.script("custos") + "custos() { printf '<%s>' \"$@\"; echo; }\nPS1='ready '\n"
            "bind 'set enable-bracketed-paste off'\n")
        shell = Terminal(folder, ["bash", "--noprofile", "--rcfile", str(folder / "rc"), "-i"])
        self.addCleanup(shell.close)
        for typed, expected in {
                "inv\tadd-c\tprod --ty\ttrusted": "<inventory><add-cluster><prod><--type><trusted>",
                "--ca my\t--js\t": "<--ca><my key.pem><--json>",
                "--ca=my\t": "<--ca=my key.pem>",
                "ek verify --ca mak\t": "<ek><verify><--ca><makers/>",  # its own --ca is a folder
                "--output=j\t": "<--output=json>"}.items():
            with self.subTest(typed):
                self.assertEqual(shell.run("custos " + typed), expected)


class Terminal:
    """A program that believes that somebody types."""

    def __init__(self, folder, command):
        self.process, self.terminal = pty.fork()
        if self.process == 0:
            os.chdir(folder)
            os.execvpe(command[0], command, environment())
        self.until("ready ")

    def until(self, end):
        text, deadline = "", time.monotonic() + ANSWER_S
        while not text.endswith(end):
            if not select.select([self.terminal], [], [], max(0, deadline - time.monotonic()))[0]:
                raise AssertionError(f"expected {end!r} within {ANSWER_S} s, got {text!r}")
            text += os.read(self.terminal, 4096).decode()
        return text

    def run(self, line):
        """The line that is printed."""
        os.write(self.terminal, line.encode() + b"\n")
        return self.until("\r\nready ").splitlines()[-2]

    def close(self):
        os.close(self.terminal)
        os.kill(self.process, signal.SIGKILL)
        os.waitpid(self.process, 0)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
