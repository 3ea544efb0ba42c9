"""Decides which files a step of the release check depends on, and computes their digest. As a program, it
prints the digest of the packages' sources."""

import fnmatch
import hashlib
import os
import pathlib
import re
import sys

from tree_state import current_files, git

# Every other file belongs to the product, so a new folder voids all passes until it is listed here.
NOT_PRODUCT = ("*.md", "docs/*", "tests/*", "bench/*", ".ci/*", "console/browser/*", ".clang-*",
               ".editorconfig", ".gitignore", "pyproject.toml")
PASSES = pathlib.Path(".ci/release/passes.json")


def is_input(name: str, uses: tuple[str, ...]) -> bool:
    """Returns whether a file is part of the product or matches `uses`. The last matching pattern decides,
    and one that starts with ! excludes the file."""
    if name == str(PASSES):
        return False
    for pattern in reversed(uses):
        if fnmatch.fnmatchcase(name, pattern.removeprefix("!")):
            return not pattern.startswith("!")
    return not any(fnmatch.fnmatchcase(name, pattern) for pattern in NOT_PRODUCT)


def commands_in(page: str) -> str:
    """Returns the parts of a page that tests run: its sh and Python blocks, and the headings above them."""
    file = pathlib.Path(page)
    text = file.read_text(encoding="utf-8", errors="replace") if file.is_file() else ""
    return "".join(section.partition("\n")[0] + block for section in f"\n{text}".split("\n## ")
                   for block in re.findall(r"(?ms)^ *```(?:sh|python)\n.*?^ *```$", section))


def digest_of(files: dict[str, str], command: str = "", uses: tuple[str, ...] = ()) -> str:
    """Returns a digest of the command and of its inputs among `files`, which come from current_files()."""
    digest = hashlib.sha256(command.encode())
    digest.update(bytes("CHANGELOG.md" in files))  # The packages need the file, whatever its text.
    for name, state in sorted(files.items()):
        if is_input(name, uses) and (content := commands_in(name) if name.endswith(".md") else state):
            digest.update(os.fsencode(f"\0{name}\0{content}"))
    return digest.hexdigest()


def digest_of_packages() -> str:
    """Returns a digest of the product's tracked files, because the packages are built from those. In the
    release check it exits if there are others, which a pass would wrongly cover."""
    files = current_files()
    tracked = git("ls-files", "-z").split("\0")
    untracked = sorted(name for name in files.keys() - tracked if is_input(name, ()))
    if untracked and os.environ.get("CUSTOS_PACKAGED"):
        sys.exit(f"dev: the packages would lack {', '.join(untracked)}. Add them to git, or remove them.")
    return digest_of({name: state for name, state in files.items() if name not in untracked})


if __name__ == "__main__":
    print(digest_of_packages())
