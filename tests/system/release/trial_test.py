#!/usr/bin/env python3
"""`custos demo` as whoever installed the packages has it: it shows a key and a refusal, what it
says to try works, and however it ends, nothing is left of it. Run by ctest; --binaries says where
the programs are."""

import base64
import hashlib
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

from stack import HERE, test_arguments, wait_for

BINARIES = None
SOURCES = pathlib.Path(__file__).resolve().parents[3] / "demo"
SERVERS = ("custos-node", "custos-coordinator", "custos-host")
DEMO_SECONDS_MAX = 200
TWO_SCREENS_LINES = 70
UNAVAILABLE = 69


class Trial(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-trial-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.left = self.folder / "tmp"  # where demonstrations make their folders
        self.left.mkdir()
        self.programs = self.folder / "bin"
        self.programs.mkdir()
        shutil.copy2(BINARIES / "custos", self.programs)  # it looks beside its own real file
        for name in SERVERS:
            (self.programs / name).symlink_to(BINARIES / name)
        # All that it starts has the mark; what is set for the user's own Custos may not count.
        self.mark = f"TRIAL_TEST={self.folder.name}"
        self.environment = {**os.environ, "TMPDIR": str(self.left), "TRIAL_TEST": self.folder.name,
                            "CUSTOS_COORDINATOR": "https://127.0.0.1:1", "CUSTOS_OUTPUT": "json",
                            "CUSTOS_NODE_LISTEN": "127.0.0.1:1", "CUSTOS_HOST_NAME": "other",
                            "HOME": str(self.left), "XDG_CONFIG_HOME": str(self.left),
                            "LC_ALL": "xx_YY.UTF-8"}

    def install(self):
        """The demonstration as the packages lay it."""
        helpers = self.folder / "libexec" / "custos"
        helpers.mkdir(parents=True)
        for source in SOURCES.glob("*.py"):
            shutil.copy2(source, helpers / ("demo" if source.stem == "demo" else source.name))
        (helpers / "measured-boot").symlink_to(BINARIES / "measured-boot")

    def start(self, *options, before=()):
        demo = subprocess.Popen([*before, self.programs / "custos", "demo", *options], text=True,
                                env=self.environment, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, start_new_session=True)
        self.addCleanup(demo.communicate)
        self.addCleanup(demo.terminate)
        return demo

    def finish(self, demo):
        """The rest of what it said, and its complaints."""
        return demo.communicate(timeout=DEMO_SECONDS_MAX)

    def read_until(self, demo, text):
        said = ""
        while text not in said:
            line = demo.stdout.readline()
            self.assertTrue(line, f"it ended before it said {text!r}:\n{said}")
            said += line
        return said

    def processes(self):
        """Command lines of what demonstrations started and is still there."""
        found = []
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                if self.mark.encode() in (process / "environ").read_bytes().split(b"\0"):
                    found.append((process / "cmdline").read_bytes())
            except OSError:
                pass  # it has ended meanwhile
        return found

    def assert_nothing_left(self):
        self.assertEqual(self.processes(), [])
        self.assertEqual(list(self.left.iterdir()), [])

    def assert_shown(self, said):
        """A key, a refusal with its reason, in 80 columns without colours."""
        self.assertRegex(said, r"(?s)n1\$ custos init demo\n.*n3\$ custos join SERVER-TOKEN\n.*"
                               r"custos-host join HOST-TOKEN\n.*custos host approve web-1 --as-image web\n")
        digests = re.findall(r"([0-9a-f]{64})  -", said)
        self.assertEqual(digests, 3 * digests[:1])
        self.assertNotEqual(digests[0], hashlib.sha256().hexdigest())
        self.assertRegex(said, rf"n1 and n2 are killed.*\n.*get-key data.*\n +{digests[0]}")
        self.assertRegex(said, r"web-2\$ custos-host get-key [^$]*the key belongs to another host")
        self.assertRegex(said, r"get-key data [^$]*not attested: the boot has changed")
        self.assertRegex(said, r"approve web-1\n.*changed: +kernel 6.1.0-1 -> 6.1.0-2")
        self.assertNotRegex(said, r"(?i)warning|[{}]|custos_(host|server|login)_|did not exist")
        self.assertNotIn("\033", said)
        self.assertLess(max(map(len, said.splitlines())), 80)

    def test_it_runs_where_the_machines_name_has_debians_address(self):
        isolated = ["unshare", "--map-root-user", "--mount"]
        if subprocess.run([*isolated, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("namespaces are not available")
        hosts = self.folder / "hosts"
        hosts.write_text(f"127.0.0.1 localhost\n127.0.1.1 {socket.gethostname()}\n")
        self.install()
        demo = self.start(before=[*isolated, "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts])
        said, complaints = self.finish(demo)
        self.assertEqual(demo.returncode, 0, complaints)
        self.assert_shown(said)

    def test_it_runs_without_root(self):
        self.install()
        as_nobody = []
        if os.geteuid() == 0:
            as_nobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--no-new-privs"]
            self.folder.chmod(0o755)
            self.left.chmod(0o777)
            for link in [file for file in self.folder.rglob("*") if file.is_symlink()]:
                link.unlink()  # The build may be in root's home.
                shutil.copy(BINARIES / link.name, link)
        demo = self.start(before=as_nobody)
        said, complaints = self.finish(demo)
        self.assertEqual((demo.returncode, complaints), (0, ""), said)
        self.assert_shown(said)
        self.assert_nothing_left()

    def test_it_runs_with_the_log_in_etcd(self):
        etcd = subprocess.check_output([sys.executable, HERE / "etcd_cluster.py"], text=True).strip()
        done = subprocess.run([SOURCES / "demo.py", "--binaries", BINARIES, "--etcd"], capture_output=True,
                              env={**self.environment, "PATH": f"{etcd}:{os.environ['PATH']}"}, text=True,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"etcd is killed.*\n.*get-key data.*\n +[0-9a-f]{64}")
        self.assert_nothing_left()

    def test_a_key_and_a_refusal_also_beside_another_demonstration(self):
        self.install()
        kept = self.start("--keep")
        said = self.read_until(kept, "password: ")
        began = time.monotonic()
        second = self.start()
        out, complaints = self.finish(second)
        print(f"a demonstration took {time.monotonic() - began:.1f} s")
        self.assertEqual((second.returncode, complaints), (0, ""), out)
        self.assert_shown(out)
        self.assertIn("custos init prod", out)
        self.assertLessEqual(len(out.splitlines()), TWO_SCREENS_LINES)
        folder, = self.left.iterdir()

        # The user that it names for the console can log in.
        url, user, password = re.search(r"(https://\S+)/ +user: (\S+) +password: (\S+)", said).groups()
        login = urllib.request.Request(f"{url}/api/session", method="POST", headers={
            "Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()})
        context = ssl.create_default_context(cafile=folder / "n1/.config/custos/context/ca.crt")
        with urllib.request.urlopen(login, context=context, timeout=DEMO_SECONDS_MAX) as answer:
            self.assertEqual(answer.status, 201)

        # What it says to type, typed in another terminal.
        typed = "\n".join(re.findall(r"(?m)^  ((?:cd|sh) .*)", said[said.index("In another terminal:"):]))
        typed = typed.replace("host approve web-1", "host approve web-1 --yes")  # This test has no terminal.
        tried = subprocess.run(["/bin/sh", "-ec", f"{typed}\nsh web-1/run custos-host get-key data "
                                "--format hex"], env=self.environment, check=False, stdin=subprocess.DEVNULL,
                               capture_output=True, text=True, timeout=DEMO_SECONDS_MAX)
        self.assertEqual(tried.returncode, 0, tried.stderr)
        digest, key = tried.stdout.splitlines()[-2:]
        self.assertEqual((digest, len(key)), (f"{hashlib.sha256(bytes.fromhex(key)).hexdigest()}  -", 64))
        self.assertIn(digest, said)

        self.assertNotIn("recovery secret", said)
        secrets = [key, base64.b64encode(bytes.fromhex(key)).decode(),
                   (folder / "n1/.config/custos/context/admin.key").read_text().splitlines()[-2]]
        children = pathlib.Path(f"/proc/{kept.pid}/task/{kept.pid}/children").read_text(encoding="ascii")
        os.kill(int(children.split()[-1]), signal.SIGKILL)
        self.read_until(kept, "has ended")
        os.killpg(kept.pid, signal.SIGINT)  # as the terminal does
        rest, complaints = self.finish(kept)
        self.assertEqual((kept.returncode, complaints), (0, ""), rest)
        self.assert_shown(said + rest)
        for secret in secrets:
            self.assertGreater(len(secret), 20)
            self.assertNotIn(secret, said + rest)
        self.assert_nothing_left()

    def test_nothing_is_left_when_it_is_stopped_in_the_middle(self):
        self.install()
        for step, number in (("1. ", signal.SIGTERM), ("4. ", signal.SIGTERM),
                             ("join SERVER-TOKEN", signal.SIGINT)):
            with self.subTest(step=step, signal=number):
                demo = self.start()
                self.read_until(demo, step)
                os.killpg(demo.pid, number)
                self.finish(demo)
                self.assertEqual(demo.returncode, 128 + number)
                self.assert_nothing_left()

    def test_its_servers_end_when_it_is_killed(self):
        self.install()
        demo = self.start()
        self.read_until(demo, "3. Two")
        demo.kill()
        wait_for("its processes end", lambda: not self.processes())

    def test_nothing_is_left_when_nobody_reads_on(self):
        self.install()
        demo = self.start()
        self.read_until(demo, "1. ")
        demo.stdout.close()
        self.assertRegex(demo.stderr.read(), r"^\nStopped\. Ending .*\n$")
        demo.wait(DEMO_SECONDS_MAX)
        self.assert_nothing_left()

    def test_a_failure_leaves_the_logs_and_says_where(self):
        self.install()
        (self.programs / "custos-coordinator").unlink()
        (self.programs / "custos-coordinator").write_text("#!/bin/sh\necho no luck >&2\nexit 78\n")
        (self.programs / "custos-coordinator").chmod(0o755)
        demo = self.start()
        _, complaints = self.finish(demo)
        self.assertEqual(demo.returncode, 1)
        self.assertEqual(self.processes(), [])
        folder, = self.left.iterdir()
        self.assertEqual({file.name for file in folder.iterdir()},
                         {"n1-tpm.log", "n2-tpm.log", "n3-tpm.log", "n1-node.log", "n1-coordinator.log"})
        self.assertIn(f"coordinator ended by itself; its log: {folder}/n1-coordinator.log", complaints)
        self.assertEqual((folder / "n1-coordinator.log").read_text(), "no luck\n")

    def test_what_is_missing_is_said_with_its_package(self):
        demo = self.start()
        _, complaints = self.finish(demo)
        self.assertEqual(demo.returncode, UNAVAILABLE)
        self.assertIn(f"expected it at {self.folder}/libexec/custos/demo", complaints)

        self.install()
        (self.programs / "custos-host").unlink()
        self.environment["PATH"] = str(self.left)  # nothing is there
        demo = self.start()
        _, complaints = self.finish(demo)
        self.assertEqual(demo.returncode, UNAVAILABLE)
        self.assertIn("apt install custos-host swtpm swtpm-tools\n", complaints)
        self.assert_nothing_left()


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
