"""packaging/formats/build.py with small .deb files of two architectures. rpm, gpg and apt are real, and work
in folders of their own. tests/system/release/formats_test.py installs the real packages."""

import functools
import http.server
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import threading
import unittest

BUILD = pathlib.Path(__file__).resolve().parents[3] / "packaging/formats/build.py"
ELF_MACHINES = {"amd64": 62, "arm64": 183}
RPM_NAMES = {"amd64": "x86_64", "arm64": "aarch64"}
# It stands in for SELinux's policy and its tools.
POLICY_SPEC = """Name: policy
Version: 1
Release: 1
Summary: policy
License: none
BuildArch: noarch
%description
%install
install -D /dev/null %{buildroot}/etc/selinux/config
echo '#!/bin/sh
[ "$1" = --list-modules ] && exec cat /etc/modules-loaded
echo "$@" >>/etc/modules-loaded' | install -D /dev/stdin %{buildroot}/usr/sbin/semodule
%files
/etc/selinux/config
/usr/sbin/semodule
"""
# The installation changes only copies of these folders, and systemd does not run.
IMAGE_BUILD = """mount -t tmpfs image . && cd "$PWD" && mount -t tmpfs image /run
for one in etc usr; do
  mkdir $one $one.work && mount -t overlay -o lowerdir=/$one,upperdir=$one,workdir=$one.work image /$one
done
rm -f /etc/selinux/config /usr/sbin/semodule
"""


def program(architecture):
    """Returns a small ELF program whose header names this architecture."""
    content = pathlib.Path("/usr/bin/true").read_bytes()
    return content[:18] + ELF_MACHINES[architecture].to_bytes(2, "little") + content[20:]


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class Folder(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.top), "LC_ALL": "C",
                            "SOURCE_DATE_EPOCH": "1700000000"}
        self.packages = self.release("1.0")

    def call(self, *command, check=True, cwd=None):
        done = subprocess.run(command, env=self.environment, cwd=cwd, stdin=subprocess.DEVNULL,
                              capture_output=True, timeout=300, check=False)
        if check:
            self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def release(self, version):
        folder = self.top / version
        folder.mkdir()
        for architecture in ELF_MACHINES:
            self.deb(folder, "custos-host", version, architecture,
                     {"usr/bin/custos-host": program(architecture)})
        self.deb(folder, "custos-host-initramfs", version, "all",
                 {"usr/share/initramfs-tools/hooks/custos": b"",
                  "usr/libexec/custos-initramfs/functions": b""},
                 f"Depends: custos-host (>= {version})\n")
        return folder

    def deb(self, folder, name, version, architecture, files, more=""):
        tree = self.top / "tree"
        control = (f"Package: {name}\nVersion: {version}\nArchitecture: {architecture}\n{more}"
                   "Maintainer: Test <test@example.org>\nDescription: a test\n It is 100%{nil} small.\n")
        for path, content in {**files, "DEBIAN/control": control.encode()}.items():
            (tree / path).parent.mkdir(mode=0o755, parents=True, exist_ok=True)
            (tree / path).write_bytes(content)
            (tree / path).chmod(0o755)
        self.call("dpkg-deb", "--build", "-Znone", "--root-owner-group", tree, folder)
        shutil.rmtree(tree)

    def build(self, *arguments):
        self.call(sys.executable, BUILD, *arguments)

    def assert_refused(self, reason, *arguments):
        done = self.call(sys.executable, BUILD, *arguments, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn(reason, done.stderr.decode())
        self.assertNotIn(b"Traceback", done.stderr)

    @staticmethod
    def contents(folder):
        return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


class Formats(Folder):
    def test_each_architecture_gets_its_program_and_a_second_build_is_the_same(self):
        again = shutil.copytree(self.packages, self.top / "again")
        self.build(self.packages)
        for architecture, machine in RPM_NAMES.items():
            rpm = self.packages / f"custos-host-1.0-1.{machine}.rpm"
            header = self.call("rpm", "-qp", "--qf", "%{ARCH} %{DESCRIPTION}[ %{REQUIRES}]", rpm).stdout
            self.assertTrue(header.startswith(f"{machine} It is 100%{{nil}} small.".encode()), header)
            self.assertIn(b" libc.so.6()(64bit)", header)
            self.assertIn(program(architecture), self.call("rpm2cpio", rpm).stdout)
            top = f"custos-1.0-linux-{architecture}"
            with tarfile.open(self.packages / f"{top}.tar.gz") as tarball:
                packed = tarball.extractfile(f"{top}/packages/custos-host/files/usr/bin/custos-host")
                self.assertEqual(packed.read(), program(architecture))
                self.assertIn(f"{top}/packages/custos-host-initramfs/list", tarball.getnames())
        listed = self.call("rpm", "-qpl", self.packages / "custos-host-initramfs-1.0-1.noarch.rpm").stdout
        self.assertEqual(listed.split(),
                         [b"/usr/libexec/custos-initramfs", b"/usr/libexec/custos-initramfs/functions"])
        self.environment.update(TZ="Asia/Tokyo", SOURCE_DATE_EPOCH="1")
        self.call("sh", "-c", 'umask 077; exec "$@"', "sh", sys.executable, BUILD, again)
        self.assertEqual(self.contents(again), self.contents(self.packages))

    def test_the_selinux_module_is_loaded_even_if_the_policy_is_installed_after_the_agent(self):
        if self.call("unshare", "--mount", "true", check=False).returncode != 0:
            self.skipTest("it needs root for a mount namespace")
        self.build(self.packages)
        (self.top / "policy.spec").write_text(POLICY_SPEC)
        self.call("rpmbuild", "-bb", f"--define=_rpmdir {self.top}", self.top / "policy.spec")
        agent = self.packages / "custos-host-1.0-1.x86_64.rpm"
        policy = self.top / "noarch/policy-1-1.noarch.rpm"
        for transactions in ([f"{agent} {policy}"], [agent, policy], [policy, agent]):
            top = tempfile.mkdtemp(dir=self.top)
            script = "".join(f"rpm --dbpath {top}/db --nodeps --ignorearch -i {one} >&2\n"
                             for one in transactions)
            loaded = self.call("unshare", "--mount", "sh", "-ec",
                               f"{IMAGE_BUILD}{script}cat /etc/modules-loaded", cwd=top)
            self.assertEqual(loaded.stdout,
                             b"--noreload --install /usr/share/custos/selinux/custos-unit.cil\n")

    def test_puts_a_cryptsetup_plug_in_into_the_library_folder_of_each_system(self):
        debian, other = "/usr/lib/aarch64-linux-gnu/cryptsetup/token.so", "/usr/lib64/cryptsetup/token.so"
        folder = self.top / "plug-in"
        folder.mkdir()
        self.deb(folder, "custos-host", "1.0", "arm64", {debian[1:]: program("arm64")})
        self.build(folder)
        self.assertEqual(self.call("rpm", "-qpl", *folder.glob("*.rpm")).stdout.decode().split(), [other])
        with tarfile.open(folder / "custos-1.0-linux-arm64.tar.gz") as tarball:
            listed = tarball.extractfile("custos-1.0-linux-arm64/packages/custos-host/list").read().decode()
        self.assertEqual([line.split()[1::2] for line in listed.splitlines()],
                         [[debian, "debian"], [other, "other"]])

    def test_refuses_what_is_not_one_whole_build(self):
        self.assert_refused("has no .deb file", self.top / "missing")
        self.deb(self.packages, "custos-node", "1.0", "arm64", {}, "Depends: custos (= 1.0)\n")
        self.deb(self.packages, "custos", "1.0", "amd64", {})
        self.assert_refused("arm64.deb needs custos", self.packages)
        self.deb(self.packages, "custos", "1.1", "arm64", {})
        self.assert_refused("has the versions 1.0, 1.1", self.packages)
        self.deb(self.packages, "custos", "1.0", "amd64", {"usr/a b": b""})
        self.assert_refused("'./usr/a b'", self.packages)
        (self.packages / "custos_1.0_amd64.deb").write_text("damaged")
        self.assert_refused("dpkg-deb", self.packages)


class Repository(Folder):
    def setUp(self):
        super().setUp()
        self.repository = self.packages / "apt"
        self.addCleanup(self.call, "gpgconf", "--kill", "all")
        server = self.enterContext(http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), functools.partial(QuietHandler, directory=self.repository)))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.url = f"http://127.0.0.1:{server.server_port}"

    def make_key(self, name):
        self.call("gpg", "--batch", "--passphrase=", "--quick-generate-key", name, "ed25519")

    def update(self, options, architecture="amd64"):
        """Starts with a new apt that knows only this repository, and returns the result of its update."""
        self.client = pathlib.Path(tempfile.mkdtemp(dir=self.top))
        for folder in ("etc/apt/apt.conf.d", "var/lib/apt/lists/partial", "var/cache/apt/archives/partial"):
            (self.client / folder).mkdir(parents=True)
        (self.client / "etc/apt/sources.list").write_text(f"deb {options} {self.url} stable main\n")
        (self.client / "apt.conf").write_text(f"""Dir "{self.client}"; Dir::State::status "/dev/null";
APT::Architecture "{architecture}"; APT::Architectures "{architecture}"; APT::Sandbox::User "root";\n""")
        self.environment["APT_CONFIG"] = str(self.client / "apt.conf")
        return self.call("apt-get", "update", "--error-on=any", check=False)

    def assert_serves(self, wanted, file):
        self.call("apt-get", "download", wanted, cwd=self.client)
        self.assertEqual((self.client / file.name).read_bytes(), file.read_bytes())

    def test_apt_refuses_an_unsigned_repository_unless_it_is_marked_as_trusted(self):
        self.build(self.packages, "--only=apt")
        self.assertIn(b"is not signed", self.update("").stderr)
        self.assertEqual(self.update("[trusted=yes]", "arm64").returncode, 0)
        self.assert_serves("custos-host", self.packages / "custos-host_1.0_arm64.deb")
        self.assert_serves("custos-host-initramfs", self.packages / "custos-host-initramfs_1.0_all.deb")

    def test_a_signed_repository_keeps_earlier_versions_and_its_signature(self):
        for name in ("site@example.org", "other@example.org"):
            self.make_key(name)
        self.build(self.packages, "--only=apt", "--sign-with=example.org")
        keyring = self.repository / "custos-archive-keyring.gpg"
        self.assertEqual(self.call("gpg", "--show-keys", "--with-colons", keyring).stdout.count(b"\nuid:"), 1)
        later = self.release("1.1")
        add = (later, "--only=apt", f"--repository={self.repository}")
        before = self.contents(self.repository)
        self.assert_refused("is signed; name its key", *add)
        self.assert_refused("No secret key", *add, "--sign-with=nobody@example.org")
        self.assertEqual(self.contents(self.repository), before)
        self.build(*add, "--sign-with=site@example.org")
        self.assertEqual(self.update(f"[signed-by={keyring}]").returncode, 0)
        self.assert_serves("custos-host", later / "custos-host_1.1_amd64.deb")
        self.assert_serves("custos-host=1.0", self.packages / "custos-host_1.0_amd64.deb")
        other = self.top / "other.gpg"
        other.write_bytes(self.call("gpg", "--export", "other@example.org").stdout)
        self.assertIn(b"NO_PUBKEY", self.update(f"[signed-by={other}]").stderr)

    def test_another_build_of_the_same_version_is_refused(self):
        self.build(self.packages, "--only=apt")
        published = self.repository / "pool/main/custos-host_1.0_amd64.deb"
        published.write_bytes(published.read_bytes() + b"\n")
        before = self.contents(self.repository)
        self.assert_refused("raise the version", self.packages, "--only=apt")
        self.assertEqual(self.contents(self.repository), before)

    def test_leaves_another_repository_alone(self):
        release = self.repository / "dists/stable/Release"
        release.parent.mkdir(parents=True)
        release.write_text("Origin: Site\n")
        self.assert_refused("holds another apt repository", self.packages)
        self.assertEqual(list(self.contents(self.repository).values()), [b"Origin: Site\n"])


if __name__ == "__main__":
    unittest.main()
