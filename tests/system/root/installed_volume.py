"""A LUKS2 volume in a file, with the defaults of cryptsetup."""

import pathlib
import subprocess
import uuid

from stack import Failed

PASSPHRASE = b"typed into the installer"


def run(*command: object, given: bytes = b"", env: dict[str, str] | None = None) -> bytes:
    """Returns the output of a command, and fails if the command does."""
    words = [str(word) for word in command]
    done = subprocess.run(words, input=given, env=env, capture_output=True, check=False)
    if done.returncode != 0:
        raise Failed(f"{' '.join(words)} exited with {done.returncode}: {done.stderr.decode()}")
    return done.stdout


class Volume:
    def __init__(self, folder: pathlib.Path, *options: object) -> None:
        folder.mkdir()
        self.file = folder / str(uuid.uuid4())
        with open(self.file, "wb") as new:
            new.truncate(20 << 20)
        # The usual room for metadata is too small for four bindings.
        run("/sbin/cryptsetup", "luksFormat", "--batch-mode", "--type", "luks2", "--uuid", self.file.name,
            "--luks2-metadata-size", "64k", *options, "--key-file", "-", self.file, given=PASSPHRASE)

    def open(self, slot: int, key: bytes, *options: object) -> None:
        """Does all that opening takes except for the mapping, which is the same for every program."""
        run("/sbin/cryptsetup", "open", "--test-passphrase", "--key-slot", slot, "--key-file", "-", *options,
            self.file, given=key)
