"""Lists the steps of `./dev release-check`."""

import dataclasses
import os
import pathlib

HOUR_S = 3600
OUTSIDE_DATA = pathlib.Path("../shared/data")
LAST_RELEASE = "eaccdbe1"
NEED_ROOT = ("simulate-", "network-manager", "machine-", "debian-13-", "arm64")


@dataclasses.dataclass(frozen=True)
class Step:
    """The command is run by a shell at the top of the tree."""

    name: str
    command: str
    limit_s: float


def steps_of(tree: pathlib.Path) -> list[Step]:
    """Returns all steps, with the short ones first. Each limit allows for a cold build on two busy cores,
    because any step may be the first to run."""
    releases = sorted(file.stem.removeprefix("interface-")
                      for file in tree.glob("tests/data/released/interface-*.json"))
    in_debian_13 = "/usr/bin/python3 .ci/release/in_debian_13.py"
    return [
        Step("torture-raft", "./dev torture --minutes 10", 2 * HOUR_S),
        Step("torture-etcd", "./dev torture --minutes 10 --etcd", 2 * HOUR_S),
        *(Step(f"upgrade-{commit}", f"./dev upgrade {commit}", 3 * HOUR_S) for commit in releases),
        Step("simulate-site", f"./dev simulate site --minutes 60 --release {LAST_RELEASE}", 4 * HOUR_S),
        Step("simulate-planted", "./dev simulate planted", 3 * HOUR_S),
        Step("network-manager", "./dev build release && /usr/bin/python3 "
             "tests/machine/network_manager_test.py --binaries build/release/bin", 3 * HOUR_S),
        Step("machine-boot", "./dev machines", 3 * HOUR_S),
        Step("machine-no-secure-boot", "./dev machines --no-secure-boot", 3 * HOUR_S),
        Step("machine-volume", "./dev machines --volume", 3 * HOUR_S),
        Step("machine-updates", "./dev machines --updates", 4 * HOUR_S),
        Step("machine-server", "./dev machines --server", 4 * HOUR_S),
        Step("machine-root", "./dev machines --root", 4 * HOUR_S),
        Step("machine-approval", "./dev machines --approval", 4 * HOUR_S),
        Step("machine-dracut-12", "./dev machines --root --dracut", 5 * HOUR_S),
        Step("machine-dracut-13", "./dev machines --root --dracut --release trixie", 5 * HOUR_S),
        Step("debian-13-demo", f"{in_debian_13} demo", 2 * HOUR_S),
        Step("debian-13-packages", f"{in_debian_13} packages", 4 * HOUR_S),
        Step("arm64", "./dev package --all", 4 * HOUR_S),
        # CTest hides the skipped cases of a test program. With CI set, a case without its data fails instead.
        Step("sanitize-asan", "CI=1 ./dev sanitize 300 asan", 5 * HOUR_S),
        Step("sanitize-tsan", "CI=1 ./dev sanitize 300 tsan", 5 * HOUR_S),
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
