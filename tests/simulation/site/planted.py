#!/usr/bin/env python3
"""Tests the simulation itself. It builds a copy of the product with ten faults, of which a variable turns on
one at a time. Ordinary seeds must find each, with the check that is meant for it.

usage: ./dev simulate planted [NAME...]"""

import concurrent.futures
import os
import subprocess
import sys

from machines import TREE
from runner import Runner

COPY = TREE / "build/planted"
SEEDS_MAX, STEPS = 60, 100
GATE = "actors/keyprovider/gate"
# name: (the failure, the file, its code, and that code with the fault, which is active if PLANTED is true)
FAULTS = {
    "tokens-outlive-a-quarantine": (
        "a key is leaked", f"{GATE}/gate.cpp", "if (binding->quarantined)",
        "if (binding->quarantined && !PLANTED)"),
    "revoked-keys-open": (
        "a key is leaked", "actors/keyprovider/release/key_fast_path.cpp", "if (found == revocations.end())",
        "if (found == revocations.end() || PLANTED)"),
    "moved-keys-stay": (
        "a key is leaked", f"{GATE}/ownership.cpp", "(holder == nullptr || owner.generation",
        "(holder == nullptr || PLANTED || owner.generation"),
    "hand-overs-cover-later-keys": (
        "a key is leaked", f"{GATE}/ownership.cpp", "return entry.substr(0, entry.find(' ')) == name;",
        "return entry.substr(0, entry.find(' ')) == name || "
        "(PLANTED && entry.starts_with(name.substr(0, 24)));"),
    "rules-forget-the-first-version": (
        "a key is lost", f"{GATE}/access.cpp", "return has(rule.images, numbered) &&",
        "return !PLANTED && has(rule.images, numbered) &&"),
    "only-the-first-hand-over-counts": (
        "a key is lost", f"{GATE}/ownership.cpp", "if (holder != nullptr && std::ranges::any_of(",
        "if (holder != nullptr && !(PLANTED && holder->received.size() > 1) && std::ranges::any_of("),
    "the-guard-overlooks-rules": (
        "a host loses a key without a warning", f"{GATE}/impact.cpp",
        "return lets_pass(*rule.first,", "return PLANTED || lets_pass(*rule.first,"),
    "the-list-hides-revocations": (
        "key list is wrong", "actors/keyprovider/register/register_listing.cpp",
        "found != config.key_revocations.end())", "found != config.key_revocations.end() && !PLANTED)"),
    "some-releases-are-not-recorded": (
        "a released key is not in the audit log", "actors/audit/caller_budget.cpp",
        'if (budget.empty())\n    return true;',
        'if (budget.empty()) return !PLANTED || record.detail.find("owner=shared") == std::string::npos;'),
    "advice-widens-the-wrong-rule": (
        "advice does not work", f"{GATE}/host_access.cpp", "out.field += unmet.name;",
        'out.field += PLANTED ? std::string_view("hosts") : unmet.name;'),
}


def planted_sources():
    """Returns the changed files by their names. Fails if the code of a fault has changed in the product."""
    sources = {}
    for name, (_, file, code, faulty) in FAULTS.items():
        text = sources.get(file) or (TREE / file).read_text()
        if text.count(code) != 1:
            raise ValueError(f"{file} has `{code}` {text.count(code)} times. Update the fault {name}")
        sources[file] = text.replace(code, faulty.replace(
            "PLANTED", f'(std::getenv("PLANTED_{name.replace("-", "_")}") != nullptr)'))
    return sources


def build():
    sources = planted_sources()
    for file in subprocess.check_output(["git", "ls-files"], cwd=TREE, text=True).splitlines():
        content, copy = sources.get(file, "").encode() or (TREE / file).read_bytes(), COPY / file
        if not copy.exists() or copy.read_bytes() != content:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(content)
            copy.chmod((TREE / file).stat().st_mode)
    subprocess.run([COPY / "dev", "build", "release", "custos", "custos-node", "custos-coordinator",
                    "custos-host",
                    "measured-boot", "cryptsetup-token-custos-volume"], check=True, stdout=subprocess.DEVNULL)


def hunt(runner, name):
    kind, steps = FAULTS[name][0], 0
    for seed in range(1, SEEDS_MAX + 1):
        outcome = runner.run(seed=seed, steps=STEPS, stop_at=kind, patience=20,
                             environment={f"PLANTED_{name.replace('-', '_')}": "1"})
        steps += len(outcome["lines"])
        if any(one["kind"] == kind for one in outcome["findings"]):
            is_caught = not runner.fails_alike(outcome["lines"], kind)
            print(f"{name}: {kind}, with seed {seed} after {steps} steps in all" +
                  ("" if is_caught else ", but ALSO WITHOUT THE FAULT"), flush=True)
            return is_caught
    print(f"{name}: NOT CAUGHT in {steps} steps", flush=True)
    return False


def main(names):
    if not set(names) <= set(FAULTS):
        sys.exit("\n".join((__doc__, *FAULTS)))
    print("building the product with its faults", flush=True)
    build()
    runner = Runner(COPY / "build/release/bin")
    with concurrent.futures.ThreadPoolExecutor(3 * os.cpu_count()) as threads:
        caught = sum(threads.map(lambda name: hunt(runner, name), names))
    print(f"{caught} of {len(names)} faults were caught")
    return caught != len(names)


if __name__ == "__main__":
    sys.exit(int(main(sys.argv[1:] or list(FAULTS))))
