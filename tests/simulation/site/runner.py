"""Starts histories, each in namespaces of its own, and shrinks those that fail."""

import concurrent.futures
import json
import math
import pathlib
import subprocess
import sys
import tempfile

import etcd_cluster
from rig.agents import manufacture
from stack import Failed

HERE = pathlib.Path(__file__).resolve().parent
# When the first process of these namespaces ends, the kernel ends all servers, TPMs and agents in them.
ISOLATED = ("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
            "sh", "-c", '"$@"; exit', "sh")


def read_history(file):
    return [line for line in map(str.strip, file.read_text().splitlines()) if line and line[0] != "#"]


class Runner:
    """`earlier` has the programs of an earlier release, with which histories that have an upgrade begin."""

    patience = 180  # A host takes a minute to notice that its coordinator has fallen silent.

    def __init__(self, binaries, earlier=None):
        self.binaries, self.earlier, self.only_earlier = binaries, earlier, False
        etcd_cluster.programs()  # A history has no network through which it could download them.
        self.stock = binaries.parent / "site-stock"
        if not self.stock.exists():
            with tempfile.TemporaryDirectory(dir=binaries.parent) as folder:
                (unfinished := pathlib.Path(folder, "stock")).mkdir()
                manufacture(unfinished, binaries)
                if not self.stock.exists():
                    unfinished.rename(self.stock)

    def run(self, lines=None, upgrades=False, **settings):
        """Runs these steps, or else those of the settings `seed` and `steps`. Returns the outcome."""
        upgrades = upgrades or "upgrade" in (lines or ())
        is_earlier = upgrades or self.only_earlier
        if is_earlier and not self.earlier:
            raise Failed("this history needs the programs of an earlier release. Add --earlier FOLDER")
        with tempfile.TemporaryDirectory(prefix="custos-site-") as folder:
            order = {"folder": folder, "stock": self.stock, "lines": lines, "is_earlier": is_earlier,
                     "binaries": self.earlier if is_earlier else self.binaries,
                     "upgrade": self.binaries if upgrades else None, "deadline": math.inf, "stop_at": "",
                     "plug_in": self.binaries.parent / "lib/libcryptsetup-token-custos-volume.so",
                     "lists_routes": False, "patience": self.patience, "without": (), "environment": {},
                     **settings}
            done = subprocess.run([*ISOLATED, sys.executable, "-W", "ignore", HERE / "history.py"],
                                  check=False,
                                  input=json.dumps(order, default=str), capture_output=True, text=True)
        if done.returncode != 0:
            raise Failed(f"a history ended with {done.returncode}: {done.stderr}")
        return json.loads(done.stdout)

    def fails_alike(self, lines, kind, **settings):
        findings = self.run(lines, stop_at=kind, **settings)["findings"]
        return next((one for one in findings if one["kind"] == kind), None)


def shrink(finding, fails_alike, jobs, progress=lambda finding: None):
    """Leaves out ever smaller runs of steps while the same kind of failure remains, and returns the last
    finding. `fails_alike` runs steps, and returns their finding of that kind or None."""
    size = len(finding["lines"]) // 2
    with concurrent.futures.ThreadPoolExecutor(jobs) as threads:
        while size:
            end = len(finding["lines"]) - 1  # The last step has shown the failure.
            while end > 0:
                lines, kind = finding["lines"], finding["kind"]
                ends = range(end, 0, -size)[:jobs]
                shorter = [lines[:max(one - size, 0)] + lines[one:] for one in ends]
                for one, found in zip(ends, list(threads.map(fails_alike, shorter, [kind] * jobs))):
                    end = one - size
                    if found:
                        finding, end = found, min(end, len(found["lines"]) - 1)
                        progress(finding)
                        break
            size //= 2
    return finding
