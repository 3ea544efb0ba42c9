#!/usr/bin/env python3
"""Compares README.md and the pages below docs/ with the programs' own help: commands, options, their values
and defaults, folders, exit codes and metrics. Also checks the manual's links, and the paths by
which other files name its pages. Run by ctest; --binaries is the folder of the programs."""

import dataclasses
import os
import pathlib
import re
import shlex
import subprocess
import unittest

from stack import test_arguments

BINARIES = None
ROOT = pathlib.Path(__file__).resolve().parents[3]
PROGRAMS = ("custos", "custos-coordinator", "custos-host", "custos-node", "custos-load", "custos-kubernetes",
            "custos-transit")
# Programs that run the command after their own options, and those of these options that take a value.
WRAPPERS = ("sudo", "runuser", "systemd-run", "env", "exec", "time")
WRAPPER_OPTIONS = ("-u", "-g", "-G", "-p")
# Options of other programs that pages name without the program.
FOREIGN = ("--changed", "--volume", "--env", "--key-file", "--sign-with")
# Pages for developers that use our commands.
OTHER_PAGES = ("bench/load/README.md", "tests/system/attestation-by-hand.md")
# Build output, and files that earlier releases wrote.
NOT_SEARCHED = (".git", ".cache", ".mypy_cache", "build", "console/node_modules", "tests/data/released")
UNITS_S = {"s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}
PLACEHOLDER = re.compile(r"[A-Z][A-Z0-9_-]*$|.*(…|\.\.\.|<|\{|\$)")


# ---- the programs' help -------------------------------------------------------------------------------


@dataclasses.dataclass(eq=False)
class Option:
    """An option, or an argument by position."""
    takes_value: bool = False
    repeated: bool = False
    required: bool = False
    choices: tuple = ()
    range: tuple = ()
    defaults: frozenset = frozenset()
    unit_s: int = 0  # The seconds that a plain number counts, if the option also takes units.

    def refuses(self, value):
        """The values that are right, if `value` is wrong."""
        if PLACEHOLDER.match(value):
            return None
        if self.choices and not set(value.split(",")) <= set(self.choices):
            return "one of " + ", ".join(self.choices)
        if self.unit_s and (span := re.fullmatch(r"(\d+)([smhdw])", value)):
            count, rest = divmod(int(span[1]) * UNITS_S[span[2]], self.unit_s)
            value = value if rest else str(count)
        if self.range and not (value.isdigit() and self.range[0] <= int(value) <= self.range[1]):
            return f"a number from {self.range[0]} to {self.range[1]}"
        return None


@dataclasses.dataclass
class Command:
    name: str
    help: str
    parent: "Command" = None
    options: dict = dataclasses.field(default_factory=dict)
    arguments: list = dataclasses.field(default_factory=list)
    commands: dict = dataclasses.field(default_factory=dict)

    def option(self, name):
        """Options of a program may also follow its commands."""
        return self.options.get(name) or (self.parent.option(name) if self.parent else None)

    def all(self):
        yield self
        for command in self.commands.values():
            yield from command.all()


def entries(text, title):
    """A section of --help: (option with its type, description)."""
    lines = text.partition(f"\n{title}:\n")[2].partition("\n\n")[0].splitlines()
    for line, after in zip(lines, [*lines[1:], ""]):
        if after.startswith(" " * 30):  # no room beside it
            yield line.strip(), after.strip()
        elif not line.startswith(" " * 30):
            yield line[:30].strip(), line[30:].strip()


def read_option(tag, description):
    """ "--days UINT:INT in [1 - 9]=3 REQUIRED": its names, and what it takes."""
    names, _, rest = tag.partition(" ")
    kind = re.sub(r"(^| )(REQUIRED|\.\.\.|\(Env:\S+\)|(Needs|Excludes): .*)", "", rest).strip()
    kind, _, default = kind.partition("=")
    defaults = {default} if default else set()
    defaults |= {d.rstrip(".;,") for d in re.findall(r"\bdefault(?: [\w ]+)?: (\S+)", description)}
    choices = re.search(r"\{(.*)\}", kind)
    between = re.search(r"in \[(\d+) - (\d+)\]", kind)
    unit = re.search(r"\(units: ([sd]),", description)
    return names.split(","), Option(
        takes_value=bool(kind), repeated=" ..." in rest, required="REQUIRED" in rest,
        choices=tuple(choices[1].split(",")) if choices else (),
        range=(int(between[1]), int(between[2])) if between else (), defaults=frozenset(defaults),
        unit_s=UNITS_S[unit[1]] if unit else 0)


def help_of(name):
    program, *words = name.split()
    return subprocess.run([BINARIES / program, *words, "--help"], capture_output=True, text=True,
                          timeout=60, check=True).stdout


def read_command(name, parent=None):
    text = help_of(name)
    found = Command(name, text, parent)
    for tag, description in entries(text, "Options"):
        names, option = read_option(tag, description)
        found.options |= dict.fromkeys(names, option)
    found.arguments = [read_option(*entry)[1] for entry in entries(text, "Positionals")]
    for word, _ in entries(text, "Subcommands"):
        found.commands[word] = read_command(f"{name} {word}", found)
    return found


# ---- the pages ------------------------------------------------------------------------------------------


def pages():
    return [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md")), *(ROOT / p for p in OTHER_PAGES)]


def split_page(text):
    """Lines of code blocks, with what continues them, and the rest: both as (line number, text)."""
    code, prose, fenced, before = [], [], False, ""
    for number, line in enumerate(text.splitlines(), 1):
        is_fence = line.lstrip().startswith("```")
        fenced ^= is_fence
        indented = line.startswith("    ") and (not before.strip() or before.startswith("    "))
        before = line
        if is_fence or not (fenced or indented):
            prose.append((number, "" if is_fence else line))
            continue
        prose.append((number, ""))
        if code and code[-1][1].endswith("\\") and code[-1][0] + code[-1][1].count("\n") + 1 == number:
            code[-1] = (code[-1][0], code[-1][1] + "\n" + line)
        else:
            code.append((number, line))
    return [(number, line.replace("\\\n", " ")) for number, line in code], prose


def inline_code(prose):
    """What stands between backticks, perhaps in two lines."""
    text = "\n".join(line for _, line in prose)
    for found in re.finditer(r"`([^`]+)`", text):
        if "\n\n" not in found[1]:
            yield text.count("\n", 0, found.start()) + 1, " ".join(found[1].split())


def simple_commands(line):
    """The words of each command in a line of shell, without comments and redirections. ValueError: the
    quotes of the line do not match."""
    line = re.sub(r"(^|\s)#(\s.*)?$", "", line.strip())
    line = re.sub(r"^(\$ |Exec\w+=[-+!@:]*)", "", line)
    line = re.sub(r"\s\d(?=[<>])", " ", line)
    lexer = shlex.shlex(line, posix=True, punctuation_chars="();<>|&")
    lexer.whitespace_split, lexer.commenters = True, ""
    words, redirected = [], False
    for token in lexer:
        if re.fullmatch(r"[<>]+&?", token):
            redirected = True
        elif token == "(" and words and words[-1][-1] != "$":
            words.append(token)  # of a sentence
        elif re.fullmatch(r"[();<>|&]+", token):
            yield words + ["…"] * (token == "<(")  # a file for this command
            words, redirected = [], False
        elif redirected:
            redirected = False
        else:
            words.append(token)
    yield words


def own_commands(line):
    """The commands of ours that a line of shell runs, from the program's name on."""
    try:
        found = list(simple_commands(line))
    except ValueError:  # text of another kind, in which quotes are apostrophes
        return
    for words in found:
        while words and (re.match(r"\w+=", words[0]) or pathlib.Path(words[0]).name in WRAPPERS):
            wrapper = words.pop(0)
            while "=" not in wrapper and words and words[0].startswith("-"):
                if words.pop(0) in WRAPPER_OPTIONS:
                    words.pop(0)
        name = pathlib.Path(words[0]).name if words else ""
        if name in PROGRAMS:
            yield [name, *words[1:]]


class Programs:
    """All commands, and the mistakes of texts about them."""

    def __init__(self):
        self.commands = {name: read_command(name) for name in PROGRAMS if (BINARIES / name).exists()}
        self.options = {}
        for program in self.commands.values():
            for command in program.all():
                for name, option in command.options.items():
                    self.options.setdefault(name, []).append(option)
        self.exit_codes = {int(code) for program in self.commands.values()
                           for code in re.findall(r"(\d+) [a-z]", program.help.partition("Exit codes:")[2])}
        self.folders = {d for option in self.options["--data-dir"] for d in option.defaults}
        installer = (ROOT / "packaging/formats/install.sh").read_text()
        self.folders.update(re.findall(r"^STATE=(.+)", installer, re.MULTILINE))
        self.contents = [(BINARIES / name).read_bytes() for name in self.commands]

    def mistake_in(self, words, complete):
        """The reason for which a program would refuse this command line, or None. A line that is not complete
        may lack required options and arguments."""
        place = self.commands.get(words[0])
        if place is None:
            return None  # not built here
        given, arguments, left = [], [], list(words[1:])
        while left:
            word = left.pop(0)
            if word == "--":
                complete = False  # what follows is for another program
                break
            if word in ("…", "..."):
                complete = False
            elif re.match(r"--?[a-z]", word):
                name, equals, value = word.partition("=")
                option = place.option(name)
                if option is None:
                    return f"`{place.name}` has no option {name}; it has {', '.join(place.options)}"
                given.append(option)
                if option.takes_value and not equals:
                    if complete and not left:
                        return f"`{place.name}` needs a value for {name}"
                    value = left.pop(0) if left else ""
                if option.takes_value and value and (expected := option.refuses(value)):
                    return f"`{place.name}` expects {expected} for {name}, not {value}"
            elif word in place.commands:
                place = place.commands[word]
            elif place.commands:
                if not PLACEHOLDER.match(word):
                    return f"`{place.name}` has no command {word}; it has {', '.join(place.commands)}"
                return None
            else:
                arguments.append(word)
        return self.mistake_in_arguments(place, given, arguments, complete)

    def mistake_in_arguments(self, place, given, arguments, complete):
        takes_more = any(one.repeated for one in (*place.arguments, *given))
        if len(arguments) > len(place.arguments) and not takes_more:
            return f"`{place.name}` takes {len(place.arguments)} arguments, not: {' '.join(arguments)}"
        for argument, value in zip(place.arguments, arguments):
            if expected := argument.refuses(value):
                return f"`{place.name}` expects {expected}, not {value}"
        if not complete or place.option("--help") in given:
            return None
        if place.commands and place.parent:
            return f"`{place.name}` needs a command: {', '.join(place.commands)}"
        if len(arguments) < sum(a.required for a in place.arguments):
            return f"`{place.name}` needs {sum(a.required for a in place.arguments)} arguments"
        missing = [n for n, o in place.options.items() if o.required and o not in given]
        return f"`{place.name}` needs {', '.join(missing)}" if missing else None

    def mistakes_in_commands(self, code, prose):
        for number, line in code:
            for words in own_commands(line):
                yield number, self.mistake_in(words, complete=True)
        for number, text in inline_code(prose):
            for words in own_commands(text):
                yield number, self.mistake_in(words, complete=False)

    def mistakes_in_options(self, text, code, prose):
        """Options that are named without a command, or set in a configuration file: one command at least has
        to have them."""
        if any(name in text for name in PROGRAMS if name not in self.commands):
            return  # the option may belong to a program that was not built
        settings = [(number, re.sub(r"^\s*([a-z]+-[a-z-]+) = ", r"--\1 ", line)) for number, line in code]
        for number, named in [*inline_code(prose), *settings]:
            name, equals, value = re.match(r"(--[a-z][a-z0-9-]*|)(=| |)\"?([^\s\"]*)", named).groups()
            if not name or name in FOREIGN:
                continue
            options = self.options.get(name, [])
            if not options:
                yield number, f"no command has an option {name}"
            elif equals and all(option.refuses(value) for option in options if option.takes_value):
                yield number, f"{name} expects {options[0].refuses(value)}, not {value}"

    def mistakes_in_defaults(self, prose):
        """Defaults in tables with such a column, and in parentheses after an option."""
        column = None
        for number, line in prose:
            cells = [cell.strip() for cell in line.strip().strip("|").split("|")]
            if not line.startswith("|"):
                column = None
            elif "default" in cells:
                column = cells.index("default")
            stated = re.findall(r"`(--[a-z0-9-]+)` \((\d+)\b", line)
            if column and len(cells) > column and (name := re.match(r"`(--[a-z0-9-]+)", cells[0])):
                stated.append((name[1], re.match(r"`?([^` ]*?)[:;,]?(?:[` ]|$)", cells[column])[1]))
            for name, default in stated:
                known = {d for option in self.options.get(name, ()) for d in option.defaults}
                if known and default.replace(",", "") not in known:
                    yield number, f"the default of {name} is {' or '.join(sorted(known))}, not {default}"

    def mistakes_in_exit_codes(self, prose):
        in_table = False
        for number, line in prose:
            if line.startswith("#"):
                in_table = "exit code" in line.lower()
            codes = re.findall(r"\b(?:exit|exit code|exits with|ends? with|ends it with) (\d+)\b", line)
            if in_table and (row := re.match(r"\| *`?(\d+)`? *\|", line)):
                codes.append(row[1])
            for code in codes:
                if int(code) not in self.exit_codes:
                    yield number, f"no program has exit code {code}; there are {sorted(self.exit_codes)}"

    def mistakes_in_metrics(self, text):
        for number, line in enumerate(text.splitlines(), 1):
            for name in re.findall(r"\bcustos_[a-z_]+[a-z]\b", line):
                if not any(name.encode() + b"\0" in content for content in self.contents):
                    yield number, f"no program has a metric or member {name}"

    def mistakes_in_folders(self, text):
        for number, line in enumerate(text.splitlines(), 1):
            for folder in set(re.findall(r"/var/lib/custos[a-z-]*", line)) - self.folders:
                yield number, f"no program uses {folder}, but {', '.join(sorted(self.folders))}"

    def examples_of(self, command):
        """The words of each of our commands among the examples in a command's help."""
        text = command.help.rpartition("\nExamples:\n")[2].partition("\n\n")[0]
        return [words for line in text.replace("\\\n", " ").splitlines() for words in own_commands(line)]

    def refused_examples(self, command):
        """(example, what its program says), without running any: it only prints its configuration."""
        for program, *words in self.examples_of(command):
            if "--config" in words:
                continue  # there is no such file here
            done = subprocess.run([BINARIES / program, "--print-config", *words], capture_output=True,
                                  text=True, timeout=60, check=False)
            if done.returncode != 0:
                yield " ".join([program, *words]), done.stderr

    def mistakes_in_help(self):
        """(command, mistake) for the examples in the programs' help."""
        for program in self.commands.values():
            for command in program.all():
                found = [self.mistake_in(words, complete=True)
                         for line in command.help.replace("\\\n", " ").splitlines()
                         for words in own_commands(line)]
                found += [mistake for _, mistake in self.mistakes_in_folders(command.help)]
                yield from ((command.name, mistake) for mistake in found if mistake)

    def mistakes_in(self, text):
        """(line, mistake) for a page."""
        code, prose = split_page(text)
        found = [*self.mistakes_in_commands(code, prose), *self.mistakes_in_options(text, code, prose),
                 *self.mistakes_in_defaults(prose), *self.mistakes_in_exit_codes(prose),
                 *self.mistakes_in_metrics(text), *self.mistakes_in_folders(text)]
        return sorted((number, mistake) for number, mistake in found if mistake)


RIGHT = """
The default is in `--life-seconds` (3600); `custos host quarantine HOST on` ends with 0.

    custos cluster certificate --name ann --role auditor --node https://n1.example.org   # for Ann
    sudo -u custos-node custos cluster recover --data-dir /var/lib/custos-node \\
        --out-dir ~/new 2> log
    custos backup inspect prod.custos-backup | grep custos
    custos-host get-key --ciphertext db.ckek | cryptsetup open --key-file - /dev/vdb data

| option | default | metric |
| --- | --- | --- |
| `--drain-seconds` | 10 | `custos_build_info` |
"""
# Lines with one mistake each, and the message about it.
WRONG = {
    "    custos cluster make": "`custos cluster` has no command make; it has init, join,",
    "Use `custos host\nview`.": "`custos host` has no command view",
    "    custos host status --colour red": "`custos host status` has no option --colour",
    "    x=$(custos host remove)": "`custos host remove` needs 1 arguments",
    "    custos host remove a b": "`custos host remove` takes 1 arguments, not: a b",
    "    custos-host join \\\n        TOKEN --wait 3": "`custos-host join` has no option --wait",
    "    true && custos cluster leave": "`custos cluster leave` needs --node",
    "`custos host quarantine HOST maybe`": "`custos host quarantine` expects one of on, off, not maybe",
    "`custos host join-token --uses 0`": "expects a number from 1 to 10000 for --uses, not 0",
    "`custos host join-token --life-seconds 30d`": "from 60 to 604800 for --life-seconds, not 30d",
    "    custos cluster status --node": "`custos cluster status` needs a value for --node",
    "    log-colour = \"red\"": "no command has an option --log-colour",
    "    log-level = \"loud\"": "--log-level expects one of debug, info, warning, error, not loud",
    "It needs `--colour red`.": "no command has an option --colour",
    "Choose `--log-level loud`.": "--log-level expects one of debug, info, warning, error, not loud",
    "It takes `--drain-seconds` (30).": "the default of --drain-seconds is 10, not 30",
    "| option | default |\n| --- | --- |\n| `--drain-seconds` | 30 |": "the default of --drain-seconds is 10",
    "It ends with 3 if all is well.": "no program has exit code 3",
    "# Exit codes\n| code |\n| --- |\n| 4 |": "no program has exit code 4",
    "It is in /var/lib/custos/audit.": "no program uses /var/lib/custos, but /var/lib/custos-coordinator,",
    "`custos_colours_total`": "no program has a metric or member custos_colours_total",
}


def source_files():
    """Yields the files of the source tree, which need not be a git checkout."""
    for folder, folders, files in os.walk(ROOT):
        here = pathlib.Path(folder)
        folders[:] = [name for name in folders if str((here / name).relative_to(ROOT)) not in NOT_SEARCHED]
        yield from (here / name for name in files if (here / name).is_file())


def anchors_of(page):
    """Returns the anchors that GitHub gives to the page's headings."""
    prose = split_page(page.read_text())[1]
    return {re.sub(r"[^\w -]", "", line.lstrip("#").strip().lower()).replace(" ", "-")
            for _, line in prose if line.startswith("#")}


def broken_links(page, text):
    """Returns the relative links in the text whose file or heading does not exist."""
    broken = []
    for link in re.findall(r"\]\((?!\w+:)([^)\s]+)\)", text):
        path, _, anchor = link.partition("#")
        target = page.parent / path if path else page
        if not target.exists() or (anchor and anchor not in anchors_of(target)):
            broken.append(link)
    return broken


def missing_pages(text):
    """Returns the pages that the text names by their source or installed path, but that do not exist."""
    named = re.findall(r"(?:(?<![\w-])docs|/usr/share/doc/custos)/([\w/-]+\.md)\b", text)
    # The changelog is installed together with the manual.
    return [name for name in named if name != "CHANGELOG.md" and not (ROOT / "docs" / name).is_file()]


def listed(mistakes):
    return "".join(f"\n{where}: {mistake}" for where, mistake in mistakes)


class Pages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.programs = Programs()

    def described(self):
        """Every command of a program that is installed."""
        return [c for name, program in self.programs.commands.items() if name != "custos-load"
                for c in program.all()]

    def test_mistakes_are_found(self):
        self.assertEqual(self.programs.mistakes_in(RIGHT), [])
        for text, expected in WRONG.items():
            with self.subTest(text):
                found = self.programs.mistakes_in(text)
                self.assertEqual(len(found), 1, found)
                self.assertIn(expected, found[0][1])

    def test_examples_in_help_are_right(self):
        if found := list(self.programs.mistakes_in_help()):
            self.fail(listed(found))

    def test_every_command_has_examples(self):
        """They are in runtime/usage/examples.cpp."""
        without = [c.name for c in self.described() if not any(
            set(c.name.split()) <= set(words) for words in self.programs.examples_of(c))]
        self.assertEqual(without, [])

    def test_examples_are_taken_by_the_programs(self):
        if found := [refused for c in self.described() for refused in self.programs.refused_examples(c)]:
            self.fail(listed(found))

    def test_pages_agree_with_the_programs(self):
        if found := [(f"{page.relative_to(ROOT)}:{number}", mistake) for page in pages()
                     for number, mistake in self.programs.mistakes_in(page.read_text())]:
            self.fail(listed(found))


class Manual(unittest.TestCase):
    def test_wrong_links_and_paths_are_found(self):
        self.assertEqual(broken_links(ROOT / "README.md", "[a](LICENSE) [b](#limits) [c](gone.md) "
                                      "[d](README.md#gone) [e](https://example.org/)"),
                         ["gone.md", "README.md#gone"])
        for folder in ("docs", "file:///usr/share/doc/custos"):
            self.assertEqual(missing_pages(f"{folder}/start/concepts.md, {folder}/gone.md."), ["gone.md"])

    def test_links_have_a_target(self):
        if found := [(page.relative_to(ROOT), link) for page in source_files() if page.suffix == ".md"
                     for link in broken_links(page, page.read_text())]:
            self.fail(listed(found))

    def test_programs_packages_and_changelog_have_one_version(self):
        version = subprocess.check_output([f"{BINARIES}/custos", "--version"], text=True).split()[1]
        for name, pattern in (("CHANGELOG.md", r"\n## (\d\S+)"), ("debian/changelog", r"\(([\d.]+)"),
                              ("docs/start/install.md", r"custos-([\d.]+)-")):
            self.assertEqual(re.search(pattern, (ROOT / name).read_text(encoding="utf-8"))[1], version, name)

    def test_named_pages_exist(self):
        if found := [(file.relative_to(ROOT), name) for file in source_files()
                     for name in missing_pages(file.read_text(errors="replace"))]:
            self.fail(listed(found))


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
