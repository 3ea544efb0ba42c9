"""Runs `./dev demo` or `./dev package` on a copy of this tree in a fresh Debian 13 root. The root has no
build tools, only micromamba, so this also checks that ./dev installs all it needs. Only caches are kept for
the next run."""

import argparse
import os
import pathlib
import shutil
import subprocess
import sys

TREE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TREE / "tests/system"))

import debian_root

EXIT_SKIPPED = 77
SCRIPTS = {
    "demo": "./dev demo",
    "packages": """./dev package
cd build/packages
apt-get install --yes ./custos_*.deb ./custos-node_*.deb ./custos-coordinator_*.deb ./custos-host_*.deb
custos demo""",
}
NETWORK_VARIABLES = ("http_proxy", "https_proxy", "no_proxy", "npm_config_registry")
EXTRA_CAS = "usr/local/share/ca-certificates/outer-machine.crt"


def run(*command: str | pathlib.Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def copy_tree(source: pathlib.Path, target: pathlib.Path) -> None:
    """Makes a clone that also has the uncommitted changes."""
    run("git", "clone", "--quiet", "--no-checkout", "--depth=1", source.as_uri(), target)
    names = run("git", "-C", source, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    for name in names.split("\0")[:-1]:
        if os.path.lexists(source / name):
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(source / name, target / name, follow_symlinks=False)
    run("git", "-C", target, "add", "--all", "--force")


def run_in(root: pathlib.Path, script: str) -> int:
    """Runs a script in the root's copy of the tree, and returns its exit code. Unlike debian_root.run(), it
    shows the output as it comes and has no time limit."""
    # The root shares this machine's network, so packages must not start their services.
    policy = root / "usr/sbin/policy-rc.d"
    policy.write_text("#!/bin/sh\nexit 101\n", encoding="ascii")
    policy.chmod(0o755)
    shutil.copy("/etc/hosts", root / "etc/hosts")
    if micromamba := shutil.which("micromamba"):
        shutil.copy(micromamba, root / "usr/local/bin")
    environment = {name: os.environ[name] for name in NETWORK_VARIABLES if name in os.environ}
    environment.update(DEBIAN_FRONTEND="noninteractive", LANG="C.UTF-8", PYTHONUNBUFFERED="1")
    if certificates := os.environ.get("NODE_EXTRA_CA_CERTS"):
        # Programs other than npm trust these CAs only once ./dev has installed ca-certificates.
        (root / EXTRA_CAS).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(certificates, root / EXTRA_CAS)
        environment["NODE_EXTRA_CA_CERTS"] = f"/{EXTRA_CAS}"
    cache = debian_root.CACHE / "trixie-build-cache"
    cache.mkdir(exist_ok=True)
    return subprocess.run(
        ["systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--pipe", "--as-pid2",
         f"--directory={root}", f"--machine=custos-release-{os.getpid()}", f"--bind={cache}:/root/.cache",
         "--chdir=/srv/custos", *(f"--setenv={name}={value}" for name, value in environment.items()),
         "sh", "-ec", script], stdin=subprocess.DEVNULL, check=False).returncode


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("check", choices=SCRIPTS)
    check = parser.parse_args().check
    if os.geteuid() == 0 and debian_root.why_not():
        subprocess.run([TREE / "packaging/install-dependencies.sh", "packaging/test-packages.txt",
                        "packaging/debian-packages.txt"], check=True)
    if reason := debian_root.why_not():
        print(f"skipped: {reason}")
        return EXIT_SKIPPED
    folder = TREE / f"build/debian-13-{check}"
    root = folder / "root"
    remove = ("rm", "--recursive", "--force", "--one-file-system", folder)
    run(*remove)
    # The root has setuid programs that get no updates, so other users must not reach it.
    folder.mkdir(mode=0o700, parents=True)
    print(f"Making a Debian 13 root in {root}. It is kept if the check fails.", flush=True)
    debian_root.copy(debian_root.cached("trixie"), root)
    copy_tree(TREE, root / "srv/custos")
    exit_code = run_in(root, SCRIPTS[check])
    if exit_code == 0:
        run(*remove)
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
