"""The guard before a removal, and the announcement after dracut's trigger. dpkg is real, and works in a
folder of its own."""

import os
import pathlib
import shlex
import subprocess
import tempfile
import unittest

DEBIAN = pathlib.Path(__file__).resolve().parents[3] / "debian"
PACKAGES = ("custos-host", "custos-host-initramfs")
BOUND = {"root/initramfs.json": PACKAGES, "volumes/volumes.json": PACKAGES[:1],
         "volumes/datasets.json": PACKAGES[:1]}


class Machine(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write("var/lib/dpkg/status", "")
        self.environment = {"PATH": f"{self.root}/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C",
                            "HOME": str(self.root)}

    def write(self, name, text, mode=0o755):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        path.chmod(mode)
        return path

    def script(self, name):
        """Returns a file of debian/ whose paths lead into this machine."""
        text = (DEBIAN / name).read_text(encoding="utf-8")
        for path in ("/etc/", "/run/", "/var/lib/"):
            text = text.replace(path, f"{self.root}{path}")
        return text

    def call(self, *line, given="", **environment):
        return subprocess.run(line, input=given, env={**self.environment, **environment}, text=True,
                              capture_output=True, timeout=60, check=False)

    def dpkg(self, *arguments):
        done = self.call("dpkg", f"--root={self.root}", f"--log={os.devnull}", "--force-script-chrootless",
                         "--force-not-root", *arguments)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def package(self, name, **control):
        self.write(f"{name}/DEBIAN/control", f"Package: {name}\nVersion: 1\nArchitecture: all\n"
                   "Maintainer: Test <test@example.org>\nDescription: test\n", 0o644).parent.chmod(0o755)
        for file, text in control.items():
            self.write(f"{name}/DEBIAN/{file}", text)
        self.assertEqual(self.call("dpkg-deb", "-Znone", "--build", self.root / name).returncode, 0)
        return self.root / f"{name}.deb"


class Removal(Machine):
    def install(self, package):
        self.dpkg("--install", self.package(package, prerm=self.script(f"{package}.prerm")))

    def remove(self, package, *before, **environment):
        line = ("dpkg", f"--root={self.root}", f"--log={os.devnull}", "--force-script-chrootless",
                "--force-not-root", "--remove", package)
        return self.call(*((*before, shlex.join(line), os.devnull) if before else line), **environment)

    def may_remove(self, package, **environment):
        """Returns the decision of the rpm packages and the tarball."""
        functions = self.write("lifecycle.sh", self.script("../packaging/formats/lifecycle.sh"))
        return self.call("sh", "-euc", f". {functions}; may_remove {package}", **environment).returncode == 0

    def test_a_bound_disk_stops_a_removal_with_and_without_a_terminal_but_no_upgrade(self):
        for file, packages in BOUND.items():
            bound = self.write(f"etc/custos/{file}", "{}")
            for package in PACKAGES:
                with self.subTest(file=file, package=package):
                    self.install(package)
                    self.install(package)
                    self.assertEqual(self.may_remove(package), package not in packages)
                    if package not in packages:
                        self.assertEqual(self.remove(package).returncode, 0)
                        continue
                    for terminal in ((), ("script", "--quiet", "--return", "--command")):
                        done = self.remove(package, *terminal)
                        self.assertEqual(done.returncode, 1)
                        self.assertIn("Run 'custos-host unbind", done.stdout + done.stderr)
                    self.assertTrue(self.may_remove(package, CUSTOS_YES="1"))
                    self.assertEqual(self.remove(package, CUSTOS_YES="1").returncode, 0)
            bound.unlink()

    def test_nothing_stops_a_removal_without_bound_disks(self):
        for package in PACKAGES:
            self.install(package)
            done = self.remove(package)
            self.assertEqual((done.returncode, done.stderr, self.may_remove(package)), (0, "", True))


class DracutTrigger(Machine):
    def steps_after_trigger(self, order, *options):
        """Installs the packages in this order, and then one that asks for new initrds."""
        steps = self.root / "steps"
        self.write("etc/kernel/postinst.d/zzz-custos-host", f"#!/bin/sh\necho announce >>{steps}\n")
        if "dracut" in order:
            self.write("etc/kernel/postinst.d/dracut", "#!/bin/sh\n")
            self.write("bin/dracut", "#!/bin/sh\n")
        rebuild = f'#!/bin/sh\n[ "$1" != triggered ] || echo rebuild >>{steps}\n'
        for name in order:
            ours = name == "custos-host"
            self.dpkg("--install", self.package(
                name, postinst=self.script("custos-host.postinst") if ours else rebuild,
                triggers=self.script("custos-host.triggers") if ours else "interest update-initramfs\n"))
        steps.write_text("")
        self.dpkg(*options, "--install", self.package("lvm", triggers="activate-noawait update-initramfs\n"))
        self.dpkg("--configure", "--pending")
        return steps.read_text().split()

    def test_the_initrds_are_announced_after_dracut_has_rebuilt_them(self):
        for order in (("dracut", "custos-host"), ("custos-host", "dracut")):
            for options in ((), ("--no-triggers",)):  # apt passes this option.
                with self.subTest(order=order, options=options):
                    self.setUp()
                    self.assertEqual(self.steps_after_trigger(order, *options), ["rebuild", "announce"])

    def test_initramfs_tools_runs_the_hook_itself(self):
        self.assertEqual(self.steps_after_trigger(("custos-host", "initramfs-tools")), ["rebuild"])


if __name__ == "__main__":
    unittest.main()
