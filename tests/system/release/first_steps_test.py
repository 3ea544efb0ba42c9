#!/usr/bin/env python3
"""Follows docs/start/first-steps.md as printed, from the packages, on fresh Debian 13 machines with systemd:
first with three servers, and then with one. More hosts then join by Ansible and cloud-init. Exit code 77
means that no such machines can be made here."""

import argparse
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest

import debian_root
import fresh_site
from machines import BRIDGE, INSIDE, TREE, command, inside, refuse_incoming_connections, why_not
from stack import wait_for

sys.path.append(str(TREE / "tests/system/manual"))
from separate_machines_test import read_blocks  # pylint: disable=wrong-import-order

SKIPPED = 77
COMMANDS_MAX = 15
NAMES = {"admin": 10, "n1": 21, "n2": 22, "n3": 23, "web-1": 51, "web-2": 52}
TOKENS = {"n2": "second server", "n3": "third server", "admin": "your own machine", "web-1": "first host"}
GET_KEY = "custos-host get-key data --wait-seconds 60 | sha256sum"


def page_lines():
    """Returns the lines of the numbered steps. years/guide_test.py runs the rest of the page."""
    steps = re.findall(r"^## (\d\. .+)", (TREE / "docs/start/first-steps.md").read_text(), re.MULTILINE)
    return [(name, line) for step in steps for places, block in read_blocks("start/first-steps", step)
            for name in places for line in block.splitlines()[1:]]


class FirstSteps(unittest.TestCase):
    folder = None

    def setUp(self):
        self.site = fresh_site.FreshSite(self.folder, NAMES)
        self.machines = self.site.machines
        self.addCleanup(self.site.close)

    def tearDown(self):
        print(self.site.logs())  # `unittest --buffer` shows this only after a failure.

    def custos(self, words):
        return json.loads(self.machines["admin"].run(f"custos --json {words}").stdout)

    def type_line(self, name, line, invitations):
        """Runs one line as a reader would: with the token that `custos init` printed, and typing yes.
        The other commands have no terminal, so they get the options that they ask a script for."""
        if "TOKEN" in line:
            line = re.sub(r"[A-Z-]*TOKEN", re.search(rf"{TOKENS[name]}:\n.* (\S+)", invitations)[1], line)
        if line.startswith(("custos init", "custos join")) and self.machines[name].run(
                "test -e /dev/tpmrm0", check=False).returncode != 0:
            line += " --node-key file"
        if line.startswith("custos init"):
            line += " --secret-file secret"
        if "host approve" in line:
            line = f"echo yes | script --quiet --return --command {shlex.quote(line)} /dev/null"
        if not line.startswith("custos-host join"):
            return self.machines[name].run(line).stdout
        joined = self.machines[name].run(line, check=False)
        self.assertEqual(joined.returncode, 1, joined.stderr)
        self.assertIn("waits for an administrator", joined.stderr)
        return joined.stdout

    def follow_the_page(self, roots):
        """Runs the lines for these machines, and returns the checksum of the key."""
        for name, root in roots.items():
            self.site.boot(self.site.create(name, root))
        refuse_incoming_connections(self.machines["web-1"].pid)
        lines = [(name, line) for name, line in page_lines() if name in roots]
        began, shown = time.monotonic(), {}
        for name, line in lines:
            shown[" ".join(line.split()[:2])] = self.type_line(name, line, shown.get("custos init", ""))
        print(f"{len(lines)} commands on {len(roots)} machines, from the first `apt install` to the key: "
              f"{time.monotonic() - began:.0f} s", file=sys.__stdout__, flush=True)
        self.assertRegex(shown["custos host"], r"(?s)issuer.*swtpm.*vmlinuz.*web-1 is attested")
        self.assertRegex(shown["custos-host get-key"], r"^[0-9a-f]{64}  -\n$")
        self.assertEqual(self.machines["web-1"].run(GET_KEY).stdout, shown["custos-host get-key"])
        return shown["custos-host get-key"]

    def test_the_page_is_short_and_copies_and_sets_nothing(self):
        self.assertLessEqual(len(page_lines()), COMMANDS_MAX)
        self.assertEqual([line for _, line in page_lines() if re.search(r"\b(s?cp|export)\b|=", line)], [])

    def test_three_servers(self):
        key = self.follow_the_page(
            {"n1": "plain", "n2": "plain", "n3": "tpm", "admin": "plain", "web-1": "tpm"})
        self.check_the_defaults_are_safe()
        wait_for("the host uses all nodes", lambda: len(self.custos("services list")) == 6
                 and self.custos("services drift")["health"] == "OK")
        wait_for("all three coordinators vote", lambda: [
            one["votes"] for one in self.custos("coordinator list")["coordinators"]] == [True] * 3)
        wait_for("the host knows them", lambda: re.search(
            "host.coordinators.*n3", self.machines["web-1"].run("journalctl --unit custos-host").stdout))
        self.machines["n1"].run("systemctl stop custos-node custos-coordinator")
        self.assertEqual(self.machines["web-1"].run(GET_KEY).stdout, key)
        wait_for("another coordinator reaches the host", lambda: '"OK"' in self.machines["admin"].run(
            "custos --json services drift", check=False).stdout)
        self.machines["n3"].run("systemctl is-active custos-backup.timer; systemctl start custos-backup\n"
                                "ls /var/backups/custos/*-cluster.custos-backup")
        self.machines["n2"].run("systemctl stop custos-node custos-coordinator")
        self.machines["n3"].run("custos recover --yes; custos host-group create web\n"
                                "systemctl is-active custos-backup.timer")
        self.assertEqual(self.machines["web-1"].run(GET_KEY).stdout, key)

    def check_the_defaults_are_safe(self):
        machines = self.machines
        self.assertIs(self.custos("trust settings")["open_enrolment"], False)
        self.assertEqual(self.custos("provider show disk")["custos"]["owners"]["new_keys"], "host")
        machines["web-1"].run("custos-host get-key boot --provider root | sha256sum")
        root_key = machines["web-1"].run("custos-host get-key boot | sha256sum", check=False)
        self.assertEqual(root_key.returncode, 77, root_key.stderr)
        self.assertEqual([bool(machines[n].run("find /var/lib/custos-node -name node.key").stdout)
                          for n in ("n2", "n3")], [True, False])
        self.assertEqual(machines["n1"].run(
            "for one in custos-backups/*; do custos backup verify $one --passphrase-file secret; done"
        ).stdout.count("content"), 2)

    def test_one_server_and_unattended_hosts(self):
        key = self.follow_the_page({"n1": "plain", "admin": "plain", "web-1": "tpm"})
        self.custos("host-group create web")
        token = self.machines["admin"].run("custos host join-token --uses 2 --host-group web").stdout.strip()
        self.join_by_ansible(token)
        self.reinstall_with_cloud_init(token)
        self.assertEqual(self.machines["web-1"].run(GET_KEY).stdout, key)
        self.assertEqual(sorted(self.custos("host-group get web")["hosts"]), ["web-1", "web-2"])

    def join_by_ansible(self, token):
        host = self.site.create("web-2", "automation")
        (host.root / "etc/cloud/cloud-init.disabled").touch()
        shutil.copytree(self.machines["admin"].root / "usr/share/custos/ansible", host.root / "root/ansible")
        self.site.boot(host)
        play = "ansible-playbook --inventory localhost, --connection local --verbose ansible/hosts.yml"
        spent = self.machines["admin"].run("custos host join-token").stdout.strip()
        self.machines["web-1"].run(f"custos-host join {spent}")
        self.assertRegex(host.run(f"CUSTOS_JOIN_TOKEN={spent} {play}", check=False).stdout,
                         "(?s)used up.*failed=1")
        joined = host.run(f"CUSTOS_JOIN_TOKEN={token} {play}").stdout
        self.assertRegex(joined, "changed=1 .*failed=0")
        self.assertNotIn(token, joined + host.run("journalctl").stdout)
        self.custos("host approve web-2 --as-image web --yes")
        self.assertRegex(host.run(f"{play} -e custos_require_attested=true").stdout, "changed=0 .*failed=0")
        self.custos("host-group create later")
        other = self.machines["admin"].run("custos host join-token --host-group later").stdout.strip()
        host.run(f"CUSTOS_JOIN_TOKEN={other} {play} -e custos_join_again=true")
        self.assertEqual(self.custos("host-group get later")["hosts"], ["web-2"])
        self.site.destroy("web-2")

    def reinstall_with_cloud_init(self, token):
        """Gives web-1 a new disk. It keeps its TPM, and its ciphertext comes back from a backup."""
        kept = self.folder / "kept"
        shutil.copytree(self.machines["web-1"].root / "var/lib/tpm/state", kept)
        ciphertext = (self.machines["web-1"].root / "etc/custos/keys/data.ckek").read_bytes()
        self.site.destroy("web-1")
        host = self.site.create("web-1", "automation", kept)
        # Debian's own sources cannot be reached from here, and cloud-init has to add that of Custos.
        (host.root / "etc/apt/sources.list.d/custos.list").unlink()
        (host.root / "etc/apt/apt.conf.d/50offline").write_text('Acquire::Retries "0";\n')
        signer = subprocess.run(
            ["gpg", "--homedir", self.folder / "gnupg", "--no-autostart", "--armor", "--export"],
            check=True, capture_output=True, text=True).stdout
        example = (self.machines["admin"].root / "usr/share/custos/cloud-init/user-data.yml").read_text()
        seed = host.root / "var/lib/cloud/seed/nocloud"
        seed.mkdir(parents=True)
        (seed / "user-data").write_text(
            example.replace("        REPOSITORY-KEY\n", textwrap.indent(signer, " " * 8))
            .replace("REPOSITORY-URL", fresh_site.REPOSITORY).replace("HOST-TOKEN", token))
        (seed / "meta-data").write_text("instance-id: web-1\nlocal-hostname: web-1\n")
        (host.root / "etc/cloud/cloud.cfg.d/99-test.cfg").write_text(
            "datasource_list: [NoCloud]\nnetwork: {config: disabled}\nmanage_etc_hosts: false\n")
        self.site.boot(host)
        host.run("cloud-init schema --system; custos-host status; test ! -e /run/custos-join-token")
        host.run("mkdir -p /etc/custos/keys")
        (host.root / "etc/custos/keys/data.ckek").write_bytes(ciphertext)


def main():
    if inside():
        FirstSteps.folder = pathlib.Path(os.environ[INSIDE])
        command("ip", "link", "add", BRIDGE, "up", "type", "bridge")
        return unittest.main(buffer=True)
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--packages", type=pathlib.Path, required=True)
    options, tests = parser.parse_known_args()
    if reason := debian_root.why_not() or why_not():
        print(f"skipped: {reason}")
        return SKIPPED
    with tempfile.TemporaryDirectory(prefix="custos-first-steps-") as folder:
        fresh_site.prepare(pathlib.Path(folder), options.packages.resolve())
        return subprocess.run(["unshare", "--net", sys.executable, __file__, *tests], check=False,
                              env={**os.environ, INSIDE: folder}).returncode


if __name__ == "__main__":
    sys.exit(main())
