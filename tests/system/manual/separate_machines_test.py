#!/usr/bin/env python3
"""Follows "Set up each part yourself" in docs/start/install.md: the blocks of each section that it links to,
on machines that have only Debian, the packages and, for nodes and hosts, a TPM. It ends with a key. The same
reader then continues with the pages on hosts and images. Exit code 77: no machines can be made here."""

import argparse
import json
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time

from machines import DOMAIN, TREE, command, enter, inside, why_not
from new_machines import BOOT, INSTALLED, POWER_OFF, TPM_FOLDER, NewMachines
from stack import Failed, wait_for

SKIPPED = 77
NAMES = {"admin": 10, "coordinator": 12, "n1": 21, "n2": 22, "n3": 23, "web-1": 51, "web-2": 52}
PLACES = {"the administrator's machine": ["admin"], "the coordinator's machine": ["coordinator"],
          "the other hosts": ["web-2"]}
KEY_SUM = "custos-host get-key --ciphertext /etc/custos/keys/data.ckek | sha256sum"


def read_blocks(page, heading=None, without=None, **instead):
    """Yields (machines, commands) for each block of the page, or of one section. It leaves out the section
    `without`, and replaces the machines' names in `instead`."""
    text = (TREE / "docs" / f"{page}.md").read_text()
    for old, new in instead.items():
        text = re.sub(rf"\b{old}\b", new, text)
    if without:
        text = re.sub(rf"\n## {without}\n.*?(?=\n## )", "", text, flags=re.DOTALL)
    if heading:
        text = text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    if "```sh\n" not in text:
        raise Failed(f"{page} has no commands under {heading or 'any heading'}")
    for block in re.findall(r"^```sh\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        place = re.match(r"# on (.+)\n", block)
        if not place:
            raise Failed(f"{page}: a block does not begin with the machine it is for:\n{block}")
        yield PLACES.get(place[1], place[1].split(" and ")), block


class Reader:
    """Types what is on the pages."""

    def __init__(self, network):
        self.network = network
        self.machines = network.machines
        # No machine has an SSH server or D-Bus, and none has a kernel of its own.
        self.done_here = {"scp": self.copy, "ssh": self.run_there, "reboot": self.reboot,
                          "hostnamectl": self.set_hostname}

    def follow(self, page, before=None, **selection):
        """From top to bottom; what the last block shows. `before`: a part of a block -> what happens then,
        for which the page has the block."""
        began, shown = time.monotonic(), ""
        for places, block in read_blocks(page, **selection):
            for part, happens in (before or {}).items():
                if part in block:
                    happens()
            for name in places:
                shown = self.type(name, block)
        print(f"{page}: {time.monotonic() - began:.0f} s", flush=True)
        return shown

    def type(self, name, block):
        typed, shown = [], ""
        for line in (*block.splitlines(), "true"):
            word, *rest = line.split(maxsplit=1) or [""]
            if word not in self.done_here and line != "true":
                typed.append(line)
                continue
            shown += self.machines[name].run("\n".join(typed)).stdout
            typed = []
            if word in self.done_here:
                self.done_here[word](name, *shlex.split("".join(rest)))
        return shown

    def copy(self, name, *files):
        def place(file):
            host, colon, path = file.rpartition(":")
            machine = self.machines[host.removesuffix(f".{DOMAIN}") if colon else name]
            return machine.root / path[1:] if path.startswith("/") else (
                machine.home / path.removeprefix("~/"))
        command("cp", "-r", *(place(one) for one in files if one != "-r"))

    def run_there(self, _, host, *words):
        self.machines[host.removesuffix(f".{DOMAIN}")].run(shlex.join(words))

    def reboot(self, name):
        """Into the kernel that the reader has installed."""
        self.network.reboot(name, kernel=2)
        wait_for(f"{name} has tried to attest", lambda: self.state(name) in ("attested", "failed"))

    def set_hostname(self, name, _, new):
        self.machines[name].run(f"hostname {new}")

    def rename_back(self):
        """The pages go on with web-2."""
        wait_for("shop-1 is attested", lambda: self.state("web-2") == "attested")
        self.machines["admin"].run("custos host verdict shop-1\ncustos host rename shop-1 web-2")
        self.machines["web-2"].run("hostname web-2\nsystemctl restart custos-host")

    def replace_tpm(self):
        """Clearing it would not do, because an admitted host is bound only to its endorsement key."""
        self.machines["web-2"].run(f"""systemctl stop custos-host{POWER_OFF}
rm -r state; mkdir state
swtpm_setup --tpm2 --tpmstate state --config setup.conf --create-ek-cert --pcr-banks sha256
{BOOT.format(kernel=1)}
systemctl start custos-host""", TPM_FOLDER)
        wait_for("web-2 is refused", lambda: self.state("web-2") == "failed")

    def state(self, name):
        return json.loads(self.machines[name].run("custos-host status", check=False).stdout)["state"]

    # ---- what the pages promise -----------------------------------------------------------------

    def authority(self):
        """The pages describe in words what to install and which files to copy."""
        def typed(line):
            return lambda: self.type("admin", line)

        self.type("admin", "apt install --yes ./custos_*.deb")
        for name in ("n1", "n2", "n3"):
            self.type(name, "apt install --yes ./custos_*.deb ./custos-node_*.deb")
        self.type("coordinator", "apt install --yes ./custos-coordinator_*.deb")
        self.follow("authority/cluster", {"export": typed("scp -r n1:custos ~/\nssh n1 rm -r custos")},
                    heading="Create the first node")
        for name in ("n2", "n3"):
            self.follow("authority/cluster", {"cluster join": typed(f"scp {name}.token {name}:")},
                        heading="Add a node", n2=name)
        self.follow("authority/coordinator", {
            "install -m": typed("scp ~/custos/ca.crt coordinator.crt coordinator.key coordinator:"),
            "export": typed("scp coordinator:/var/lib/custos-coordinator/coordinator.crt "
                            "coordinator-tls.crt"),
        }, heading="Set up the coordinator")

    def first_key(self):
        self.follow("authority/coordinator", heading="Create a trusted cluster")
        self.follow("hosts/hosts", heading="Trust TPM manufacturers")
        self.follow("hosts/boots", heading="Create an image")
        self.follow("authority/key-providers", heading="Set up a native provider")
        self.follow("hosts/hosts", heading="Add a host", **{"web-2": "web-1"})
        sums = (self.follow("start/first-steps", heading="6. Get a key") +
                self.type("web-1", KEY_SUM)).splitlines()
        if len(sums) != 2 or len(set(sums)) != 1 or not re.fullmatch(r"[0-9a-f]{64}  -", sums[0]):
            raise Failed(f"expected the same checksum twice, got {sums}")
        wait_for("three nodes vote", lambda: self.machines["admin"].run(
            "custos cluster status --node https://n1.example.org").stdout.count("voter") == 2)
        return sums[0]

    def hosts(self):
        self.follow("hosts/hosts", {"custos host replace-tpm": self.replace_tpm},
                    without="Trust TPM manufacturers")
        self.rename_back()
        self.follow("authority/coordinator", heading="Find and correct drift")
        wait_for("web-2 is attested", lambda: self.state("web-2") == "attested")

    def images(self, key_sum):
        self.follow("hosts/boots", without="Create an image")
        images = json.loads(self.machines["admin"].run("custos --json image list").stdout)
        if [one["name"] for one in images] != ["web-12.9"]:
            raise Failed(f"expected the new image alone, got {images}")
        for name in ("web-1", "web-2"):
            if self.state(name) != "attested":
                raise Failed(f"{name} is {self.state(name)}")
        if self.machines["web-1"].run(KEY_SUM).stdout.strip() != key_sum:
            raise Failed("web-1 has another key after the update")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, required=True, help="where custos is")
    build = parser.parse_args().binaries.resolve().parent
    if not inside():
        missing = [one for one in (*INSTALLED.values(), "swtpm_setup") if not shutil.which(one)]
        if reason := why_not() or (missing and f"not installed: {', '.join(missing)}"):
            print(f"skipped: {reason}")
            return SKIPPED
        enter()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-first-steps-"))
    network = NewMachines(folder, build, NAMES)
    try:
        network.up()
        for name in NAMES:
            network.add(name)
        for name in ("n1", "n2", "n3", "web-1"):
            network.give_tpm(name)
        network.give_tpm("web-2", like="web-1")
        network.publish_maker("web-1", to="admin")
        reader = Reader(network)
        reader.authority()
        key_sum = reader.first_key()
        reader.hosts()
        reader.images(key_sum)
    except (Failed, subprocess.TimeoutExpired) as e:
        print(f"separate machines: FAILED: {e}{network.logs()}", file=sys.stderr)
        return 1
    finally:
        network.close()
        shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
