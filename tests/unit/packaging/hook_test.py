"""When the hook of custos-host announces the next boot, and that it never fails."""

import os
import pathlib
import subprocess
import tempfile
import unittest

HOOK = pathlib.Path(__file__).resolve().parents[3] / "packaging/hooks/zzz-custos-host"


class Hook(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        self.program = self.root / "usr/bin/custos-host"
        self.write("etc/custos/host.toml", "")
        self.write("usr/bin/custos-host", '#!/bin/sh\necho "$*"\nexit 75\n')
        text = HOOK.read_text(encoding="utf-8")
        for path in ("/usr/bin/", "/etc/custos/"):
            text = text.replace(path, f"{self.root}{path}")
        for place in ("initramfs/post-update.d", "kernel/postinst.d", "kernel/postrm.d"):
            self.write(f"etc/{place}/{HOOK.name}", text)

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        path.chmod(0o755)

    def announces(self, place, doing):
        environment = {**os.environ, "DEB_MAINT_PARAMS": doing}
        done = subprocess.run([self.root / "etc" / place / HOOK.name, "6.1.0-2", "/boot/vmlinuz-6.1.0-2"],
                              env=environment, capture_output=True, text=True, timeout=60, check=True)
        self.assertEqual(done.stderr, "")
        return done.stdout.endswith(" announce --quiet\n")

    def test_announces_what_is_final(self):
        for place, doing, expected in (("kernel/postinst.d", "configure 6.1.0-1", True),
                                       ("kernel/postinst.d", "'configure' '6.1.0-1'", True),
                                       ("kernel/postinst.d", "", True),
                                       ("kernel/postinst.d", "abort-upgrade 6.1.0-1", False),
                                       ("kernel/postrm.d", "remove", True),
                                       ("kernel/postrm.d", "upgrade 6.1.0-2", False),
                                       ("kernel/postrm.d", "purge", False),
                                       ("initramfs/post-update.d", "", True),
                                       ("initramfs/post-update.d", "configure 6.1.0-1", False)):
            with self.subTest(place, doing=doing):
                self.assertEqual(self.announces(place, doing), expected)

    def test_checks_the_boot_of_a_machine_with_bound_volumes(self):
        self.write("etc/custos/root/initramfs.json", "{}")
        done = subprocess.run([self.root / "etc/kernel/postinst.d" / HOOK.name], capture_output=True,
                              text=True, timeout=60, check=True)
        self.assertEqual([line.split()[2:] for line in done.stdout.splitlines()],
                         [["announce", "--quiet"], ["check-boot", "--quiet"]])

    def test_is_silent_when_its_package_is_gone(self):
        self.program.unlink()
        self.assertFalse(self.announces("kernel/postinst.d", "configure"))

    def test_comes_behind_the_boot_loader(self):
        folder = self.root / "etc/kernel/postinst.d"
        for name in ("initramfs-tools", "zz-update-grub", "zz-systemd-boot"):
            self.write(f"etc/kernel/postinst.d/{name}", "#!/bin/sh\n")
        listed = subprocess.run(["run-parts", "--test", folder], capture_output=True, text=True, timeout=60,
                                check=True).stdout.split()
        self.assertEqual(pathlib.Path(listed[-1]).name, HOOK.name)


if __name__ == "__main__":
    unittest.main()
