"""The question before a removal, and the announcement after dracut's trigger. dpkg and debconf are real, and
work in a folder of their own."""

import os
import pathlib
import subprocess
import tempfile
import unittest

DEBIAN = pathlib.Path(__file__).resolve().parents[3] / "debian"
PACKAGES = ("custos-host", "custos-host-initramfs")
DEBCONF = """Config: config
Templates: templates

Name: config
Driver: File
Filename: {0}/config.dat

Name: templates
Driver: File
Filename: {0}/templates.dat
"""


class Machine(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write("var/lib/dpkg/status", "")
        self.write("debconf.conf", DEBCONF.format(self.root))
        self.environment = {"PATH": f"{self.root}/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C",
                            "DEBCONF_SYSTEMRC": f"{self.root}/debconf.conf", "HOME": str(self.root),
                            "DEBIAN_FRONTEND": "noninteractive"}

    def write(self, name, text, mode=0o755):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        path.chmod(mode)
        return path

    def script(self, name):
        """Returns a file of debian/ whose paths lead into this machine."""
        text = (DEBIAN / name).read_text(encoding="utf-8").replace("_Description", "Description")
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
    def prerm(self, package, action="remove", typed=None):
        self.write(f"{package}.templates", self.script(f"{package}.templates"))
        program = self.write(f"{package}.prerm", self.script(f"{package}.prerm"))
        if typed is None:
            return self.call(program, action)
        # This frontend needs a terminal.
        return self.call("script", "--quiet", "--return", "--command", f"{program} {action}", os.devnull,
                         given=f"{typed}\n", DEBIAN_FRONTEND="teletype", TERM="dumb", LINES="99")

    def test_a_person_is_asked_every_time_and_a_script_is_warned(self):
        self.write("etc/custos/root/initramfs.json", "{}")
        for package in PACKAGES:
            with self.subTest(package):
                for typed, code in (("yes", 0), ("no", 1)):
                    done = self.prerm(package, typed=typed)
                    self.assertIn(f"Remove {package} although volumes are bound?", done.stdout)
                    self.assertEqual(done.returncode, code, done.stdout)
                done = self.prerm(package)
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertIn("volumes that Custos opens at boot", done.stderr)

    def test_a_preseeded_no_stops_unattended_removals_but_no_upgrade(self):
        self.write("etc/custos/root/initramfs.json", "{}")
        for package in PACKAGES:
            self.call("debconf-set-selections", given=f"{package} {package}/remove-while-bound boolean false")
            self.assertEqual([self.prerm(package).returncode for _ in range(2)], [1, 1])
            done = self.prerm(package, "upgrade")
            self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_bound_data_volumes_cause_a_warning(self):
        self.write("etc/custos/volumes/volumes.json", "{}")
        self.assertIn("data volumes that are bound", self.prerm("custos-host").stderr)
        self.assertEqual(self.prerm("custos-host", "upgrade").stderr, "")

    def test_nothing_is_asked_without_bound_volumes(self):
        for package in PACKAGES:
            done = self.prerm(package)
            self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", ""))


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
