#!/usr/bin/env python3
"""No code decides by the words of an error, and the table of checks has every check (decision 61)."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PRODUCT = ("actors", "adapters", "cli", "cluster", "messages", "runtime", "console/src")

MAY_READ_MESSAGES = {
    "messages/earlier/cause_in_words.cpp": "the one reader for earlier releases",
    "messages/subjects.cpp": "adds or removes the leading name of a line that is printed",
    "runtime/usage/refusal_text.hpp": "shortens a refusal for a terminal",
    "adapters/crypto/bundle.cpp": "OpenSSL's messages",
    "adapters/etcd/grpc_channel.cpp": "etcd's messages",
    "adapters/rocksdb/kv_store.cpp": "RocksDB's messages",
    "runtime/program/program.cpp": "CLI11's messages",
    "runtime/usage/mistakes.cpp": "CLI11's messages",
}

COMMENT_OR_TEXT = re.compile(
    r"""R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])'|(//[^\n]*|/\*.*?\*/)""", re.S)
# An expression that ends in a message: a variable, a member, or a member of a JSON document.
MESSAGE = (r"""(?:\b(?:\w+_)?(?:message|reason)_?\b|(?:\.|->)(?:error|why)\b"""
           r"""|,\s*"(?:message|default_message|reason|error|why)"\))""")
SEARCH = (r"\)?\s*\??(?:\.|->)(?:r?find|find_(?:first|last)_\w+|starts_with|ends_with|contains|compare"
          r"|includes|startsWith|endsWith|indexOf|match|search)\((?!'[.?!]'\))")
SEARCHER = (r"\b(?:regex_search|regex_match|strstr|contains|ranges::search|std::search|test|exec)"
            r"\(\s*[\w.>()-]*")
WORDS = r'"[^"\n]* [^"\n]*"'
# Whatever the text is called, a search for three words or for the end of a sentence reads prose.
PROSE = re.compile(SEARCH + r'\s*(?:first_difference_label|"(?:\. |[^"\n]*[a-z]+ [a-z]+ [a-z]+))')
ALIAS = re.compile(rf"\b(?:auto|string|string_view|const|let)&? (\w+) =\s*[^;?+{{]*{MESSAGE};")


def without_comments(source):
    return COMMENT_OR_TEXT.sub(lambda m: "\n" * m[0].count("\n") if m[2] else m[0], source)


def product_sources():
    return {str(file.relative_to(ROOT)): without_comments(file.read_text())
            for folder in PRODUCT for file in sorted((ROOT / folder).rglob("*"))
            if file.suffix in (".cpp", ".hpp", ".ts", ".tsx") and ".test." not in file.name}


def searches_in(source):
    """Returns the numbers of the lines that search a message, or compare it with a sentence."""
    def uses(text):
        return re.compile(rf"{text}{SEARCH}|{SEARCHER}{text}|{text}\s*[!=]==?\s*{WORDS}")

    places = [found.start() for found in uses(MESSAGE).finditer(source)]
    places += [found.start() for found in PROSE.finditer(source)]
    for alias in ALIAS.finditer(source):
        end_of_function = source.find("\n}", alias.end())
        end = len(source) if end_of_function < 0 else end_of_function
        places += [found.start() for found in uses(rf"\b{alias[1]}\b").finditer(source, alias.end(), end)]
    return sorted({source.count("\n", 0, place) + 1 for place in places})


def arguments_at(source, start):
    """Returns the arguments of the call whose opening bracket ends at `start`."""
    arguments, depth = [""], 0
    for token in re.compile(r'"(?:\\.|[^"\\])*"|.', re.S).finditer(source, start):
        depth += (token[0] in "([{") - (token[0] in ")]}")
        if depth < 0:
            break
        if token[0] == "," and depth == 0:
            arguments.append("")
        else:
            arguments[-1] += token[0]
    return arguments


NAME = r'"([a-z][a-z0-9-]*)"'
# A function that makes an error of a parameter named `check`.
MAKER = re.compile(r"\b(?:error|result<void>) (\w+)\(([^()]*?)(?:char\*|string_view|string&?) check\b")


def checks_made_in(sources):
    """Returns the names that are assigned to a check, or passed to a function that makes one."""
    names = set()
    for file, source in sources.items():
        names.update(re.findall(rf"(?<![{{ ]\.)check = {NAME}", source))
        names.update(re.findall(rf"\{{{NAME}, errc::", source))
        room = "" if file.startswith("messages/") else "/".join(file.split("/")[:2])
        callers = [text for name, text in sources.items()
                   if name == file or (file.endswith(".hpp") and name.startswith(room))]
        for function, before in MAKER.findall(source):
            for caller in callers:
                for call in re.finditer(rf"\b{function}\(", caller):
                    for argument in arguments_at(caller, call.end())[before.count(","):][:1]:
                        names.update(re.findall(NAME, re.sub(r"\(.*\)", "", argument)))
    return names


def checks_in_table(sources):
    constants = dict(re.findall(rf"(\w+) =\s*{NAME};", sources["messages/checks.hpp"]))
    rows = re.findall(rf"\{{(?:checks::(\w+)|{NAME}), concern::", sources["messages/checks.cpp"])
    return set(constants.values()), {name or constants[constant] for constant, name in rows}


class Product(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sources = product_sources()

    def test_only_the_readers_search_a_message(self):
        found = [f"{file}:{line}" for file, source in self.sources.items()
                 if file not in MAY_READ_MESSAGES for line in searches_in(source)]
        self.assertEqual(found, [], "Give the error a cause (messages/causes.hpp), and decide by that.")

    def test_each_reader_still_searches(self):
        self.assertEqual([file for file in MAY_READ_MESSAGES if not searches_in(self.sources[file])], [])

    def test_the_table_has_every_check_that_is_made(self):
        constants, rows = checks_in_table(self.sources)
        made = checks_made_in({file: text for file, text in self.sources.items() if file.endswith("pp")})
        self.assertLessEqual({"pcr-digest", "jws-form", "link-version", "quote-magic"}, made)
        self.assertEqual(sorted((made | constants) - rows), [], "Add these to messages/checks.cpp.")


class Samples(unittest.TestCase):
    def test_searches_are_found(self):
        for sample in ('if (e.message.find("there is no") != npos)',
                       'answer.failure()\n.message\n.ends_with(suffix)',
                       'json::text_of(newest, "message").starts_with("the host")',
                       'status.error.contains("denied")',
                       'std::string_view(why->message).rfind(words)',
                       'std::regex_search(e.message, pattern)',
                       'contains(answer.failure().message, "/url")',
                       'if (e.message == "the host is quarantined")',
                       'const auto& text = one.failure().message;\nreturn text.find(words);',
                       'rotation.find("waits for a backup")',
                       'failure.message.includes("expected the name")',
                       '/is denied/.test(host.why)'):
            with self.subTest(sample):
                self.assertEqual(len(searches_in(without_comments(sample))), 1)

    def test_other_uses_of_a_message_are_not_searches(self):
        for sample in ('e.message += ". Repeat the command";',
                       'if (e.message.empty() || e.reason == cause::denied)',
                       "reason.ends_with('?')",
                       'log.contains("error")',
                       'e.field.starts_with("--from")',
                       '// e.message.find("there is no")',
                       'const auto text = e.message;\n}\nbool f(std::string text) { return text.find(x); }'):
            with self.subTest(sample):
                self.assertEqual(searches_in(without_comments(sample)), [])

    def test_new_checks_are_found(self):
        sources = {"messages/a.hpp": "error refusal(errc code, std::string_view check, std::string text);",
                   "actors/b/b.cpp": 'e.check = "one"; constexpr auto two_check = "two";\n'
                                     'refusal(code_of(a, b), is_late ? "three" : "four", "text");'}
        self.assertEqual(checks_made_in(sources), {"one", "two", "three", "four"})


if __name__ == "__main__":
    unittest.main()
