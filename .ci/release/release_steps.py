"""Lists the steps of `./dev release-check`."""

import dataclasses
import os
import pathlib

HOUR_S = 3600
PART_S_MAX = 100 * 60
OUTSIDE_DATA = pathlib.Path("../shared/data")
LAST_RELEASE = "8cfeb8a1"
NEED_ROOT = ("simulate-", "network-manager", "machine-", "debian-13-", "arm64", "test-all")
PACKAGED = "CUSTOS_PACKAGED=1 ./dev"
MERGED_STEPS = {"machine-volume": "machine-boot"}

SYSTEM_HELPERS = ("tests/system/*", "!tests/system/*_test.py", "!tests/system/CMakeLists.txt", "tests/data/*")
SIMULATION = (*SYSTEM_HELPERS, "tests/simulation/site/*")
MACHINES = (*SYSTEM_HELPERS, "tests/machine/*")
ALL_TESTS = ("tests/*", "!tests/times.tsv", "docs/*.json", "bench/*", ".ci/*.py", ".ci/run")


@dataclasses.dataclass(frozen=True)
class Step:
    """The command is run by a shell at the top of the tree."""

    name: str
    command: str
    limit_s: float = 3 * HOUR_S  # This only ends a step that hangs, so it allows for a slow, busy machine.
    part: str = ""
    uses: tuple[str, ...] = ()  # The files that it depends on besides the product (step_inputs.py).
    is_machine: bool = False  # A virtual machine uses one core, so two can run at a time.


def part(name: str, *steps: Step) -> list[Step]:
    return [dataclasses.replace(step, part=name) for step in steps]


def machine(name: str, options: str, *pages: str) -> Step:
    return Step(f"machine-{name}", f"{PACKAGED} machines {options}".strip(), uses=(*MACHINES, *pages),
                is_machine=True)


def steps_of(tree: pathlib.Path) -> list[Step]:
    """Returns all steps, in parts that are meant to take at most PART_S_MAX on two cores with empty caches.
    The simulation comes first, because the fixes for what it finds void the other passes. In each part, the
    longest machine starts first."""
    releases = sorted(file.stem.removeprefix("interface-")
                      for file in tree.glob("tests/data/released/interface-*.json"))
    debian_13, root_disks = ".ci/release/in_debian_13.py", "docs/hosts/root-disks.md"
    return [
        *part("simulation",
              Step("simulate-site", f"{PACKAGED} simulate site --minutes 60 --release {LAST_RELEASE}",
                   uses=SIMULATION)),
        *part("faults",
              Step("simulate-planted", "./dev simulate planted", uses=SIMULATION),
              Step("torture-raft", f"{PACKAGED} torture --minutes 10", uses=SYSTEM_HELPERS),
              Step("torture-etcd", f"{PACKAGED} torture --minutes 10 --etcd", uses=SYSTEM_HELPERS)),
        *part("upgrades",
              *(Step(f"upgrade-{commit}", f"{PACKAGED} upgrade {commit}",
                     uses=(*SYSTEM_HELPERS, "tests/system/release/rolling_upgrade_test.py",
                           "tests/system/release/upgraded_keys_test.py", "tests/system/root/booting_host.py"))
                for commit in releases)),
        *part("boots",
              machine("updates", "--updates"),
              machine("boot", "--volume", "docs/hosts/keys-for-programs.md"),
              machine("no-secure-boot", "--no-secure-boot"),
              machine("inputs-12", "--inputs", "tests/system/root/*"),
              machine("inputs-13", "--inputs --release trixie", "tests/system/root/*")),
        *part("software",
              machine("software", "--software", "docs/hosts/software.md"),
              machine("software-dracut", "--software --dracut", "docs/hosts/software.md")),
        *part("zfs", machine("zfs", "--zfs", "docs/hosts/zfs.md", "docs/hosts/proxmox.md")),
        *part("root-disks",
              machine("root", "--root", root_disks),
              machine("approval", "--approval", root_disks),
              machine("server", "--server", root_disks)),
        *part("dracut",
              machine("dracut-12", "--root --dracut", root_disks),
              machine("dracut-13", "--root --dracut --release trixie", root_disks),
              Step("network-manager", f"{PACKAGED} machines --network-manager",
                   uses=(*MACHINES, "tests/system/root/*"))),
        *part("debian-13",
              *(Step(f"debian-13-{check}", f"/usr/bin/python3 {debian_13} {check}",
                     uses=(*SYSTEM_HELPERS, debian_13)) for check in ("demo", "packages"))),
        *part("arm64",
              Step("arm64", f"{PACKAGED} package --all",
                   uses=(*SYSTEM_HELPERS, "tests/system/platforms/*", "tests/system/CMakeLists.txt"))),
        # CTest hides the skipped cases of a test program. With CI set, a case without its data fails instead.
        # The step arm64 runs system_arm64, which would be skipped here.
        *part("suite",
              Step("test-all", f"CI=1 {PACKAGED} test --all -E '^system_arm64$'",
                   uses=(*ALL_TESTS, "console/*", "*.md"))),
        *part("speed", Step("bench-check", f"./dev bench --check {LAST_RELEASE}",
                            uses=("bench/*", "!bench/*.md", "tests/*.hpp", "tests/data/*"))),
        *part("asan", Step("sanitize-asan", "CI=1 ./dev sanitize 300 asan", uses=ALL_TESTS)),
        *part("tsan", Step("sanitize-tsan", "CI=1 ./dev sanitize 300 tsan", uses=ALL_TESTS)),
    ]


def missing_needs(steps: list[Step]) -> list[str]:
    """Returns a warning for each reason why some of the steps cannot pass here."""
    warnings = []
    as_root = [step.name for step in steps if step.name.startswith(NEED_ROOT)]
    if as_root and os.geteuid() != 0:
        warnings.append(f"{', '.join(as_root)} cannot pass without root. Run the check with sudo.")
    with_data = [step.name for step in steps if step.command.startswith("CI=1 ")]
    if with_data and not OUTSIDE_DATA.is_dir():
        warnings.append(f"{', '.join(with_data)} cannot pass without {OUTSIDE_DATA}. "
                        "See tests/data/README.md.")
    return warnings
