#!/usr/bin/env python3
"""A host with a long IMA list, on real programs and a software TPM: how long its first attestation takes,
and one more when ten files are new, and what memory node and agent need at most."""

import argparse
import json
import pathlib
import shutil
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from ima_lists import files, measure
from stack import Stack

ENTRY_BYTES = 147  # of a name of 60 octets
SECONDS_MAX = 1800


def peak_mib(pid: int) -> float:
    """The most memory that was ever resident."""
    for line in pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines():
        if line.startswith("VmHWM:"):
            return int(line.split()[1]) / 1024
    raise SystemExit(f"no VmHWM of {pid}")


def attest(stack: Stack) -> float:
    """Until the agent has a token; seconds. The agent answers when the attempt has ended, or when its
    caller has waited long enough."""
    began = time.monotonic()
    stack.agent("host-a", "attest", check=False)
    while (now := stack.status_of("host-a")).get("state") != "attested":
        if now.get("state") == "failed" or time.monotonic() - began > SECONDS_MAX:
            raise SystemExit(json.dumps(now))
        time.sleep(0.05)
    return time.monotonic() - began


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--mib", type=int, default=100, help="length of the list")
    a = parser.parse_args()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-ima-bench-"))
    s = Stack(folder, a.binaries)
    try:
        entries = a.mib * (1 << 20) // ENTRY_BYTES
        s.add_host("host-a", "6.1.0-1")
        host = s.hosts["host-a"]
        measure(host, files(entries), begin=True)
        s.start_cluster(("n1",))
        s.trust_and_image("host-a")
        s.custos("image", "export", "--event-log", host["log"], "--name", "ima", "--out",
                 folder / "ima.json", "--ima-ignore", "/data")
        s.custos("image", "import", folder / "ima.json")
        s.custos("image", "delete", "web", "--yes")
        s.start_host("host-a")
        s.connect_hosts()
        print(f"{pathlib.Path(host['ima']).stat().st_size / (1 << 20):.0f} MiB, {entries + 1} entries")
        print(f"first attestation: {attest(s):.1f} s")
        print(f"one more, nothing new: {attest(s):.2f} s")
        for name in ("n1", "host-a"):
            print(f"peak memory of {name}: {peak_mib(s.children[name].pid):.0f} MiB")
        s.stop("host-a")
        measure(host, files(10, entries))
        s.start_host("host-a")
        s.wait_state("host-a", "attested")
        print(f"ten new files, after a restart of the agent: {attest(s):.2f} s")
    finally:
        s.close()
        shutil.rmtree(folder)


if __name__ == "__main__":
    main()
