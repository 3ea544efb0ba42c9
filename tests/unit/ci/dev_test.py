"""Checks that ./dev answers wrong arguments before it builds anything, and shows a build's progress.
Its copy here has no sources."""

import os
import pathlib
import select
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

TREE = pathlib.Path(__file__).resolve().parents[3]


class Arguments(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(TREE / "dev", self.tree)
        (self.tree / "tests/data/released").mkdir(parents=True)
        (self.tree / "tests/data/released/interface-0.2.0.json").touch()
        subprocess.run(["git", "init", "--quiet", self.tree], check=True)

    def dev(self, *arguments, code):
        done = subprocess.run([self.tree / "dev", *arguments], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def add_script(self, name, script):
        file = self.tree / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"#!/bin/sh\n{script}\n")
        file.chmod(0o755)

    def test_help_runs_no_command(self):
        for command in ("test", "build", "package", "fmt", "lint", "sanitize", "fuzz", "upgrade", "machines"):
            self.assertIn("usage: ./dev", self.dev(command, "--help", code=0))

    def test_wrong_options_are_refused_before_the_build(self):
        for arguments in (("test", "--al"), ("test", "--due"), ("test", "--due", "soon"),
                          ("test", "audit", "json")):
            self.assertIn(arguments[-1], self.dev(*arguments, code=64))

    def test_upgrade_refuses_a_name_that_is_no_release(self):
        self.assertIn("Choose one of: 0.2.0", self.dev("upgrade", "v0.1.0", code=64))

    def test_upgrade_names_a_release_that_the_clone_lacks(self):
        for arguments in ((), ("0.2.0",)):
            self.assertIn("this clone has no commit '0.2.0'", self.dev("upgrade", *arguments, code=64))

    def test_packages_are_built_once_for_each_state_of_the_product(self):
        shutil.copytree(TREE / ".ci/release", self.tree / ".ci/release")
        scripts = {"packaging/install-dependencies.sh": "", "build/release/build.ninja": "", "bin/ninja": "",
                   "packaging/formats/build.py": "", ".gitignore": "build/", "source": "",
                   "packaging/toolchain.sh": "",
                   "packaging/build-debs.sh": "echo built; [ ! -e build/edit ] || echo >>source\n"
                                              'cd "$2"; touch a.deb a.rpm a.tar.gz apt',
                   "bin/dpkg-deb": "mkdir -p root/usr; cd root/usr; mkdir -p bin share libexec/custos\n"
                                   "touch libexec/custos/measured-boot"}
        for name, script in scripts.items():
            self.add_script(name, script)
        subprocess.run(["git", "-C", self.tree, "add", "."], check=True)
        self.enterContext(mock.patch.dict(os.environ, CUSTOS_PACKAGED="1",
                                          PATH=f"{self.tree}/bin:{os.environ['PATH']}"))
        self.assertIn("built\n", self.dev("package", code=0))
        self.assertNotIn("built\n", self.dev("package", code=0))
        (self.tree / "build/packages/a.deb").unlink()
        self.assertIn("built\n", self.dev("package", code=0))
        for name in ("source", "build/edit"):
            self.add_script(name, "changed")
        self.assertIn("files changed while", self.dev("package", code=1))

    def test_an_outdated_tool_is_named_before_anything_is_installed(self):
        self.add_script("bin/cmake", "echo cmake version 3.25.1")
        self.add_script("packaging/install-dependencies.sh", "exit 1")
        shutil.copy(TREE / "packaging/toolchain.sh", self.tree / "packaging")
        self.enterContext(mock.patch.dict(os.environ, CUSTOS_NO_INSTALL="1",
                                          PATH=f"{self.tree}/bin:{os.environ['PATH']}"))
        self.assertIn("in the PATH, but cmake is version 3.25.1. Install", self.dev("demo", code=69))

    def test_progress_appears_while_the_build_runs(self):
        for name, script in (("packaging/install-dependencies.sh", ""), ("build/demo/build.ninja", ""),
                             ("packaging/toolchain.sh", ""),
                             ("bin/ninja", "echo '[1/2] Building'; read -r _")):
            self.add_script(name, script)
        with subprocess.Popen([self.tree / "dev", "demo"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              env={**os.environ, "PATH": f"{self.tree}/bin:{os.environ['PATH']}"}) as demo:
            self.assertTrue(select.select([demo.stdout], [], [], 30)[0], "no progress was printed")
            self.assertIn(b"50 % after", demo.stdout.readline())
        self.assertEqual(demo.returncode, 1, "the build fails at the end of its input")


if __name__ == "__main__":
    unittest.main()
