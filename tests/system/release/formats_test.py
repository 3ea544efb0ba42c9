#!/usr/bin/env python3
"""One build on a fresh Debian 13, in each format: from the apt repository, as rpm packages and from the
tarball. Each time, the commands that the installation prints end with a key. The containers are checked too.
--packages names the folder that `./dev package` filled. Exit code 77: no such machine can be made here."""

import argparse
import pathlib
import shutil
import subprocess
import sys
import tempfile

import container
import debian_root
import formats_rpm
import formats_tarball
import kernel_install
from machines import TREE, command
from package_machine import PackageMachine, architecture, debs
from package_test import PROGRAMS, SKIPPED, Test
from stack import Failed, wait_for

BUILD = (sys.executable, TREE / "packaging/formats/build.py")
TOOLS = ("rpm", "swtpm", "swtpm-tools")
PACKAGES = ("custos", "custos-node", "custos-coordinator", "custos-host")
ALL_PACKAGES = (*PACKAGES, "custos-server", "custos-host-initramfs", "custos-host-libvirt",
                "custos-kubernetes", "custos-transit")
SOURCE = """Types: deb
URIs: http://127.0.0.1:8000
Suites: stable
Components: main
Signed-By: /etc/apt/keyrings/custos.gpg
"""
BOUND = "not removed, because this machine needs it to open its bound root volumes"


class Formats(Test):
    """Adds the checks that the formats have in common."""

    # The next version lacks this file.
    DROPPED = "/usr/share/custos/monitoring/custos.rules.yml"

    def sums(self):
        """Returns the checksums of the programs that are installed in every format."""
        return self.run(f"cd /usr/bin; sha256sum {' '.join(PACKAGES)} ../libexec/custos/measured-boot").stdout

    def own_files(self, action="-print"):
        """Returns what find(1) prints for the files of Custos, except the data that its services write."""
        data = " -o ".join(f"-path '/var/lib/custos-{program}/*'" for program in PROGRAMS)
        found = self.run(f"find /etc /usr /var/lib -xdev \\( {data} \\) -prune -o -path '*custos*' {action}")
        return sorted(found.stdout.splitlines())

    def output(self, script):
        return self.run(f"exec 2>&1\n{script}").stdout

    def contains(self, text, part):
        if part not in text:
            raise Failed(f"expected {part!r} in:\n{text}")

    def refused(self, script, reason):
        done = self.run(script, check=False)
        self.contains(done.stderr, reason)
        self.same(f"{script} failed", done.returncode != 0, True)

    def state(self, unit):
        """Returns whether a unit is enabled and whether it is active, in systemctl's words."""
        return self.run(f"systemctl is-enabled {unit} || :; systemctl is-active {unit} || :").stdout.split()

    def upgrades(self, script):
        """The upgrade restarts the services that run and no other, and keeps configuration, data and key."""
        before, configured = self.held(), self.run("cat /etc/custos/*.toml").stdout
        self.run("systemctl stop custos-coordinator")
        processes = self.process_ids()
        self.same("the first steps after an upgrade", "systemctl enable" in self.output(script), False)
        now = self.process_ids()
        self.same("the stopped coordinator", now.pop("coordinator"), "0")
        for program, process in now.items():
            self.same(f"custos-{program} was restarted", process not in (processes[program], "0"), True)
        self.same("configuration", self.run("cat /etc/custos/*.toml").stdout, configured)
        self.run(f"test ! -e {self.DROPPED}; systemctl start custos-coordinator")
        self.opens()
        self.same("what is held", self.held(), before)

    def uninstalls(self, remove, packages, kept):
        """A bound volume stops the removal. With consent it stops everything, and leaves only data and the
        files `kept`."""
        self.run("mkdir /etc/custos/root; echo {} >/etc/custos/root/initramfs.json")
        self.refused(f"{remove} custos-host-initramfs", BOUND)
        self.run("test -e /usr/libexec/custos-initramfs/functions")
        self.said = self.output(f"env CUSTOS_YES=1 {remove} {packages}")
        self.same("warnings", self.said.count("custos: warning"), 0)
        self.same("units", self.run("systemctl list-units --no-legend --state=active 'custos*'").stdout, "")
        for program in PROGRAMS:
            self.run(f'test -n "$(ls /var/lib/custos-{program})"')
            self.run(self.printed(f"rm -r /var/lib/custos-{program}"))
        self.run("cd /etc/custos; rm -r ca.crt coordinator.crt coordinator.key root")
        self.same("files that are left", self.own_files(), sorted(["/etc/custos", *kept]))
        self.run(f"rm -rf {' '.join(kept)}")

    def forget(self):
        """Removes what the first steps made, so that they can be taken again."""
        self.run("""systemctl stop swtpm
rm -rf /etc/custos /var/lib/custos-* /var/lib/tpm ~/*
getent passwd | sed -n 's/^\\(custos[^:]*\\):.*/\\1/p' | xargs -rn 1 userdel
unset ${!CUSTOS_@}""")


def make_next_version(packages, folder):
    """Makes rpm packages and a tarball of these .deb files with a higher version and one file less."""
    folder.mkdir()
    for deb in packages:
        tree = folder / "tree"
        command("dpkg-deb", "--raw-extract", deb, tree)
        command("sed", "-i", "s/^Version: .*/&+next/", tree / "DEBIAN/control")
        (tree / Formats.DROPPED.lstrip("/")).unlink(missing_ok=True)
        command("dpkg-deb", "--build", "-Znone", tree, folder / deb.name)
        shutil.rmtree(tree)
    command(*BUILD, folder, "--only", "rpm", "--only", "tarball")


def sign_repository(packages, folder):
    """Returns a repository of the packages in the folder `packages`, signed with a new key."""
    home = folder / "gnupg"
    home.mkdir(mode=0o700)
    gpg = ("env", f"GNUPGHOME={home}")
    try:
        command(*gpg, "gpg", "--batch", "--passphrase=", "--quick-generate-key", "apt@example.org", "ed25519")
        command(*gpg, *BUILD, packages, "--only", "apt", "--repository", folder / "apt",
                "--sign-with", "apt@example.org")
    finally:
        command(*gpg, "gpgconf", "--kill", "all")
    return folder / "apt"


def check_apt(test, repository):
    """Installs from the repository, which a web server serves on the machine's loopback."""
    root = test.machine.root
    shutil.copy(repository / "custos-archive-keyring.gpg", root / "etc/apt/keyrings/custos.gpg")
    (root / "etc/apt/sources.list.d/custos.sources").write_text(SOURCE)
    server = subprocess.Popen(["nsenter", "--target", str(test.machine.pid), "--net", sys.executable, "-m",
                               "http.server", "--bind", "127.0.0.1", "--directory", repository, "8000"],
                              stdout=test.machine.log, stderr=test.machine.log)
    try:
        wait_for("the web server listens",
                 lambda: test.run("exec 3<>/dev/tcp/127.0.0.1/8000", check=False).returncode == 0)
        # Debian's own sources cannot be reached from this machine.
        test.run("apt-get update --error-on=any --no-list-cleanup -o Dir::Etc::sourcelist=/dev/null")
        test.install(f"apt-get install --yes {' '.join(PACKAGES)}")
    finally:
        server.terminate()
        server.wait()
    test.contains(test.said, "Get:1 http://127.0.0.1:8000")
    test.run("rm /etc/apt/sources.list.d/custos.sources /etc/apt/keyrings/custos.gpg")
    test.opens()


def check(machine, packages, folder):
    make_next_version(debs(packages, ALL_PACKAGES), machine.root / "next")
    for pattern in ("*.noarch.rpm", f"*.{formats_rpm.MACHINE}.rpm", f"*-{architecture()}.tar.gz"):
        for file in packages.glob(pattern):
            shutil.copy(file, machine.root / "packages")
    test = Formats(machine)
    formats_tarball.unpack(test)
    formats_tarball.check_missing_libraries(test)
    check_apt(test, sign_repository(machine.root / "packages", folder))
    programs = test.sums()
    kernel_install.check(test)
    formats_tarball.check_beside_dpkg(test)
    test.run(f"dpkg --purge {' '.join(PACKAGES)}")
    for check_format in (formats_rpm.check, formats_tarball.check):
        test.forget()
        check_format(test, programs)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--packages", type=pathlib.Path, required=True)
    packages = parser.parse_args().packages.resolve()
    if reason := debian_root.why_not():
        print(f"skipped: {reason}")
        return SKIPPED
    container.check(debian_root.cached("trixie"), packages)
    with tempfile.TemporaryDirectory(prefix="custos-formats-") as name:
        folder = pathlib.Path(name)
        machine = PackageMachine(folder, debian_root.cached("trixie", *TOOLS), debs(packages, PACKAGES),
                                 recommends=False)
        try:
            machine.on()
            check(machine, packages, folder)
        except Failed as failure:
            print(f"FAILED: {failure}", file=sys.stderr)
            print(machine.run("journalctl --no-pager -n 60 -u 'custos-*'", check=False).stdout)
            return 1
        finally:
            machine.off()
    print("ok")
    return 0


if __name__ == "__main__":
    sys.exit(main())
