"""Decides which subjects' long tests a changed file calls for. The other subjects may use the file too, and
are tested when they are overdue."""

# The longest matching prefix decides. A file without one concerns every subject.
SUBJECTS_BY_PREFIX = {
    ".": "",
    "actors/attestation/": "hosts fleet site",
    "actors/audit/": "cluster coordinator site",
    "actors/coordinator/": "coordinator vcenter changes hosts console site",
    "actors/disks/": "root",
    "actors/gateway/": "cluster keys hosts site",
    "actors/host/": "hosts keys root site",
    "actors/integrations/": "integrations",
    "actors/keyprovider/": "keys changes site",
    "actors/kmip/": "keys faults",
    "adapters/bootloader/": "hosts fleet root",
    "adapters/debian/": "hosts",
    "adapters/etcd/": "cluster faults",
    "adapters/eventlog/": "hosts fleet",
    "adapters/ima/": "hosts",
    "adapters/initramfs/": "root",
    "adapters/kmip/": "keys faults",
    "adapters/luks/": "root",
    "adapters/tpm/": "hosts fleet root",
    "adapters/zfs/": "root",
    "bench/": "",
    "bench/load/": "cluster coordinator",
    "cli/": "coordinator changes hosts manual years site",
    "cluster/": "cluster faults years site",
    "cluster/raft/": "raft cluster faults",
    "console/": "console",
    "debian/": "release platforms",
    "demo/": "release platforms",
    "dev": "release",
    "docs/": "manual",
    "docs/authority/": "manual years",
    "docs/decisions/": "",
    "docs/hosts/": "manual root vm integrations",
    "docs/reference/": "manual hosts",
    "docs/start/first-steps.md": "manual years release",
    "packaging/": "release platforms root vm",
    "pyproject.toml": "",
    "runtime/coordinator/": "coordinator vcenter faults",
    "runtime/host/": "hosts keys root vm",
    "runtime/integrations/": "integrations",
    "runtime/node/": "cluster keys faults site",
    "runtime/usage/": "manual",
    "tests/actors/": "",
    "tests/allocation/": "",
    "tests/data/released/": "release",
    "tests/fuzz/": "",
    "tests/machine/": "",
    "tests/simulation/raft/": "raft",
    "tests/simulation/site/": "site",
    "tests/times.tsv": "",
    "tests/unit/": "",
    "vm/": "vm",
}


def subjects_of(file: str, every: set[str]) -> set[str]:
    if file.endswith(("README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md")):
        return set()
    table = SUBJECTS_BY_PREFIX | {f"tests/system/{subject}/": subject for subject in every}
    prefix = max(filter(file.startswith, table), key=len, default="")
    return set(table[prefix].split()) if prefix else every
