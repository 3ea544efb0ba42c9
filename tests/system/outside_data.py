"""Finds other people's data, which is in ../shared/data and not in the repository."""

import os
import pathlib
import unittest

FOLDER = pathlib.Path(__file__).resolve().parents[2].parent / "shared" / "data"


def outside_data(relative):
    """Returns a path in the folder. If the folder is missing, this skips the running test, or fails it if the
    variable CI is set. Call it in the test that needs the data, so that the other tests still run."""
    if FOLDER.is_dir():
        return FOLDER / relative
    reason = f"cannot read {relative}: the folder ../shared/data is missing"
    if os.environ.get("CI"):
        raise FileNotFoundError(f"{reason}, and CI must run every test")
    raise unittest.SkipTest(reason)
