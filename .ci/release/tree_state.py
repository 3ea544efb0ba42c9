"""Identifies the state of the files that the release check tests."""

import os
import pathlib
import subprocess
import tempfile


def git(*arguments: str, given: str = "", **environment: str) -> str:
    """Returns git's output. It raises CalledProcessError if git fails."""
    return subprocess.run(["git", *arguments], env={**os.environ, **environment}, check=True, text=True,
                          errors="surrogateescape", input=given, stdout=subprocess.PIPE,
                          start_new_session=True).stdout.rstrip("\n")


def files_in(listing: str) -> dict[str, str]:
    entries = (entry.partition("\t") for entry in listing.split("\0") if entry)
    return {name: state for state, _, name in entries}


def committed_files() -> dict[str, str]:
    """Returns the mode and hash of each file in HEAD, by its name."""
    return files_in(git("ls-tree", "-rz", "HEAD"))


def current_files() -> dict[str, str]:
    """Returns the same for the files as they are now, and writes nothing to the repository.
    Untracked files in the top folder do not count, because nohup and redirected output put theirs there."""
    tracked = git("ls-files", "-z", "--cached").split("\0")
    untracked = git("ls-files", "-z", "--others", "--exclude-standard").split("\0")
    names = [*tracked, *(name for name in untracked if "/" in name)]
    objects = pathlib.Path(git("rev-parse", "--git-path", "objects")).resolve()
    with tempfile.TemporaryDirectory() as folder:
        scratch = {"GIT_INDEX_FILE": f"{folder}/index", "GIT_OBJECT_DIRECTORY": folder,
                   "GIT_ALTERNATE_OBJECT_DIRECTORIES": str(objects)}
        git("update-index", "--add", "--remove", "-z", "--stdin",
            given="".join(f"{name}\0" for name in names if name), **scratch)
        return files_in(git("ls-tree", "-rz", git("write-tree", **scratch), **scratch))
