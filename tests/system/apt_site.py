"""A signed apt repository, and a machine's apt and dpkg in a folder."""

import email.utils
import hashlib
import pathlib
import shutil
import subprocess
import time


def run(*command, stdin=None):
    return subprocess.run([str(word) for word in command], input=stdin, capture_output=True,
                          check=True).stdout


def program(name, version):
    return f"#!/bin/sh\necho {name} {version}\n".encode()


def make_package(folder, name, version, files=None, compression="xz"):
    """Returns the path of a package with the program /usr/bin/NAME, or with these executable files."""
    root = folder / f"{name}-{version}"
    (root / "DEBIAN").mkdir(parents=True)
    (root / "DEBIAN/control").write_text(
        f"Package: {name}\nVersion: {version}\nArchitecture: all\nSource: {name}-source\n"
        "Maintainer: Custos <custos@example.org>\nDescription: a test\n")
    for path, content in (files or {f"usr/bin/{name}": program(name, version)}).items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_bytes(content)
        (root / path).chmod(0o755)
    package = folder / f"{name}_{version}_all.deb"
    run("dpkg-deb", "--root-owner-group", f"-Z{compression}", "--build", root, package)
    shutil.rmtree(root)
    return package


class Signer:
    def __init__(self, folder):
        self.home = folder
        folder.mkdir(mode=0o700)
        self.gpg("--passphrase", "", "--quick-generate-key", "Repository <repository@example.org>", "ed25519",
                 "sign", "never")
        self.keyring = folder / "keyring.asc"
        self.keyring.write_bytes(self.gpg("--armor", "--export"))

    def gpg(self, *arguments, stdin=None):
        return run("gpg", "--homedir", self.home, "--batch", *arguments, stdin=stdin)

    def close(self):
        run("gpgconf", "--homedir", self.home, "--kill", "gpg-agent")


class Repository:
    def __init__(self, folder, signer):
        self.folder, self.signer = folder, signer
        (folder / "pool").mkdir(parents=True)
        self.suite = folder / "dists/stable"

    def add(self, name, version, **more):
        return make_package(self.folder / "pool", name, version, **more)

    def index(self):
        out = b""
        for package in sorted(self.folder.glob("pool/*.deb")):
            content = package.read_bytes()
            out += run("dpkg-deb", "--field", package) + (
                f"Filename: pool/{package.name}\nSize: {len(content)}\n"
                f"SHA256: {hashlib.sha256(content).hexdigest()}\n\n").encode()
        return out

    def release(self, signer=None, codename="stable", age_days=0, valid_days=7, origin="Test"):
        """Returns an InRelease for the current packages."""
        index, made = self.index(), time.time() - age_days * 86400
        text = (f"Origin: {origin}\nCodename: {codename}\n"
                f"Date: {email.utils.formatdate(made, usegmt=True)}\n"
                f"Valid-Until: {email.utils.formatdate(made + valid_days * 86400, usegmt=True)}\n"
                "Architectures: all\nComponents: main\nSHA256:\n"
                f" {hashlib.sha256(index).hexdigest()} {len(index)} main/binary-all/Packages\n")
        return (signer or self.signer).gpg("--digest-algo", "SHA256", "--clearsign", stdin=text.encode())

    def publish(self):
        (self.suite / "main/binary-all").mkdir(parents=True, exist_ok=True)
        (self.suite / "main/binary-all/Packages").write_bytes(self.index())
        (self.suite / "InRelease").write_bytes(self.release())


class AptRoot:
    """Programs that get `environment` use this folder in place of the machine's apt and dpkg."""

    def __init__(self, folder, repository):
        self.folder = folder
        for name in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/apt/lists/partial",
                     "var/log/apt",
                     "var/cache/apt/archives/partial", "var/lib/dpkg/info", "var/lib/dpkg/updates"):
            (folder / name).mkdir(parents=True)
        (folder / "var/lib/dpkg/status").touch()
        (folder / "etc/apt/sources.list").write_text(
            f"deb [arch=all signed-by={repository.signer.keyring}] copy:{repository.folder} stable main\n")
        (folder / "apt.conf").write_text(
            f'Dir "{folder}/"; Dir::State::status "{folder}/var/lib/dpkg/status";\n'
            'APT::Sandbox::User "root";\n'
            f'DPkg::Options {{ "--root={folder}"; "--force-not-root"; "--log={folder}/dpkg.log"; }};\n'
            'Acquire::GzipIndexes "true";\n')
        self.environment = {"APT_CONFIG": str(pathlib.Path(folder, "apt.conf"))}

    def forget_lists(self):
        """apt would keep an index that has changed within the same second."""
        for file in self.folder.glob("var/lib/apt/lists/*_*"):
            file.unlink()
