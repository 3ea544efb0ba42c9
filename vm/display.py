"""Makes untrusted text safe to print, by the rules of adapters/text/printable.hpp and shell_word.hpp."""

import os
import re
import sys

# Python represents a byte that is not UTF-8 as a surrogate from U+DC80 to U+DCFF.
CONTROLS = re.compile(r"[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\udc80-\udcff]")
LITERAL = r"A-Za-z0-9._@+=:,/-"


def _escape(match: re.Match[str]) -> str:
    code = ord(match[0])
    return f"\\x{code & 0xff:02x}" if code < 0x80 or code >= 0xdc80 else f"\\u{code:04x}"


def _in_octal(match: re.Match[str]) -> str:
    return "".join(f"\\{byte:03o}" for byte in os.fsencode(match[0]))


def printable(text: str) -> str:
    """Returns the text as one line in which control characters are escaped."""
    return CONTROLS.sub(_escape, text)


def shell_word(word: str) -> str:
    """Quotes the text so that a shell reads it as one word and expands nothing in it."""
    if re.fullmatch(f"(?!=)[{LITERAL}]+", word):
        return word
    if CONTROLS.search(word):
        return "$'" + re.sub(f"[^{LITERAL}]", _in_octal, word) + "'"
    return "'" + re.sub(r"['\\]", r"'\\\g<0>'", word) + "'"


def shell_operand(word: str) -> str:
    """Quotes a positional argument, and puts `--` before it if it would be read as an option."""
    return ("-- " if word.startswith("-") else "") + shell_word(word)


def say(text: str) -> None:
    """Writes a message of `custos-host vm` to standard error, as one line."""
    log(f"custos-host: {printable(text)}")


def log(text: str) -> None:
    """Writes a message to standard error, filtering each of its lines."""
    print(*map(printable, text.split("\n")), sep="\n", file=sys.stderr, flush=True)
