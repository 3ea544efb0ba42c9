#!/usr/bin/env python3
"""A real boot attests. Firmware, shim, GRUB and kernel of a virtual machine measure what they start;
custos-host in it, under its systemd unit, joins a node out here and gets a key. Then the machine boots
something else. Run by `./dev machines`; --binaries says where the programs are."""

import argparse
import contextlib
import json
import pathlib
import re
import shutil
import tempfile
import time

from disks import disk
from machine import HERE, OVMF, Machine, has_kvm

from administrator import make_native_provider, trust_tpm_maker, unexpected_events
from ports import free_ports
from stack import Failed, Stack

PACKAGING = HERE.parents[1] / "packaging"
PROVIDER = "lab"
KEY = f"custos-host get-key --provider {PROVIDER} --context 'volume 1'"
CIPHERTEXT = "/var/lib/volume.ckek"
ATTEST_SECONDS_MAX = 900
REFUSED_BOOT = ("failed", "base-image")
HOST_PACKAGES = ("custos_*_amd64.deb", "custos-host_*_amd64.deb", "custos-host-initramfs_*_all.deb")


class Boots:
    def __init__(self, folder, binaries):
        self.began = time.monotonic()
        self.folder, self.binaries = folder, binaries
        self.stack = Stack(folder, binaries)
        self.machine = None

    # ---- what people see -----------------------------------------------------------------------

    def say(self, text):
        print(f"\033[1m[{time.monotonic() - self.began:4.0f} s] {text}\033[0m", flush=True)

    def show(self, text):
        for line in str(text).rstrip().splitlines():
            print(f"    {line}", flush=True)

    def expect(self, what, holds, seen):
        if not holds:
            raise Failed(f"expected: {what}; seen: {seen}")
        print(f"    \033[32m=> {what}\033[0m", flush=True)

    # ---- the parts -----------------------------------------------------------------------------

    def tpm(self):
        """The state of a new TPM, with an endorsement certificate of a maker that is trusted."""
        s = self.stack
        made = s.run(HERE.parent / "system" / "start_swtpm.sh", self.folder / "tpm", free_ports(2),
                     s.maker)
        s.pids["tpm"] = int(made.stdout.split()[-1])
        s.stop("tpm")
        trust_tpm_maker(s)
        return self.folder / "tpm" / "state"

    def programs(self, port):
        """What a package would install, as files for the machine."""
        root = self.folder / "install"
        for folder in ("usr/bin", "usr/lib/custos", "usr/lib/sysusers.d", "etc/custos",
                       "etc/systemd/system/custos-host.service.d"):
            (root / folder).mkdir(parents=True)
        for program in ("custos", "custos-host"):
            shutil.copy(self.binaries / program, root / "usr/bin")
            linked = self.stack.run("ldd", self.binaries / program).stdout
            for library in re.findall(r"=> (/\S+)", linked):
                if not re.search(r"/lib(c|m)\.so", library):
                    shutil.copy(library, root / "usr/lib/custos")
        (root / "etc/systemd/system/custos-host.service.d/libraries.conf").write_text(
            "[Service]\nEnvironment=LD_LIBRARY_PATH=/usr/lib/custos\n")
        shutil.copy(PACKAGING / "systemd/custos-host.service", root / "etc/systemd/system")
        shutil.copy(PACKAGING / "systemd/custos-host.sysusers",
                    root / "usr/lib/sysusers.d/custos-host.conf")
        sample = (PACKAGING / "config/custos-host.toml").read_text()
        (root / "etc/custos/host.toml").write_text(
            f'{sample}\nname = "machine"\nlisten = "0.0.0.0:{port}"\n')
        return root

    def host(self, command, check=True):
        return self.machine.run(f"export LD_LIBRARY_PATH=/usr/lib/custos\n{command}", check)

    def status(self):
        done = self.host("custos-host status", check=False)
        return json.loads(done.stdout) if done.stdout else {"state": "away", "error": done.stderr}

    def wait_state(self, state):
        """Returns the agent's status once the node has judged the boot. `state` is "attested" or "failed",
        and the opposite verdict raises Failed at once. A failure for another reason, such as a timeout, is no
        verdict, because the agent tries again."""
        status = {}

        def is_judged():
            nonlocal status
            status = self.status()
            return status["state"] == "attested" or (status["state"], status.get("check")) == REFUSED_BOOT
        try:
            self.machine.wait(f"the agent's state '{state}'", is_judged, ATTEST_SECONDS_MAX,
                              progress=lambda: f"{status['state']} {status.get('error', '')}")
            if status["state"] != state:
                raise Failed(f"expected the agent's state '{state}'")
            return status
        except Failed as e:
            with contextlib.suppress(Failed):
                self.show(self.machine.run("journalctl --no-pager -u custos-host | tail -40"))
            raise Failed(f"{e}; its status is {status}") from None

    def put_packages(self, packages):
        """Copies only a host's packages to /root, because the machine decrypts them slowly."""
        target = self.folder / "install/root"
        target.mkdir(parents=True, exist_ok=True)
        for pattern in HOST_PACKAGES:
            found = list(packages.glob(pattern))
            if len(found) != 1:
                raise Failed(f"expected one {pattern} in {packages}, found {len(found)}; run ./dev package")
            shutil.copy(found[0], target)
        self.machine.put(target.parent)

    def import_image(self, name):
        """What the machine booted is approved, the way an administrator does it."""
        self.host(f"custos image export --name {name} --image-version 1 --pcrs 0-9,14 "
                  f"--secure-boot on --out /root/{name}.tgz")
        image = self.folder / f"{name}.tgz"
        image.write_bytes(self.machine.get(f"/root/{name}.tgz"))
        self.stack.custos("image", "import", image)

    # ---- the scenarios -------------------------------------------------------------------------

    def more_qemu_options(self):
        return []

    def more_ports(self):
        return ()

    def start(self, firmware=None):
        """Node and machine, and custos-host in it, which is nobody's member yet."""
        s = self.stack
        disk_folder = disk("grub", self.say)
        self.say("a node, a coordinator, a key provider")
        s.start_cluster(("n1",))
        s.connect_hosts(())
        own = free_ports(1)
        reaches = (s.coordinator_port, s.nodes["n1"]["seen"])
        self.machine = Machine(self.folder / "machine", disk_folder, self.tpm(),
                               (*reaches, *self.more_ports()), (own,), firmware)
        self.machine.options += self.more_qemu_options()
        self.say("the machine boots" + ("" if has_kvm() else ", slowly because there is no KVM"))
        self.show(f"up in {self.machine.on():.0f} s")
        self.say("custos-host is installed in it, with its systemd unit")
        self.machine.put(self.programs(own))
        sockets = " ".join(f"outside@{port}.socket" for port in reaches)
        self.machine.run("systemd-sysusers\nsystemctl daemon-reload\n"
                         f"systemctl enable --now custos-host {sockets} ||\n"
                         "  { journalctl --no-pager -u custos-host >&2; exit 1; }")
        # On demand, the proxies would start too slowly for the agent's first call.
        self.machine.run(f"systemctl start {sockets.replace('.socket', '.service')}")
        self.machine.wait("the agent's socket", lambda: self.status()["state"] != "away", ATTEST_SECONDS_MAX)

    def join(self, image):
        self.host(f"custos-host join {self.stack.custos('host', 'join-token').strip()}")
        status = self.wait_state("attested")
        self.expect(f"attested by the image {image}", status["image"]["name"] == image, status)
        first = self.host(f"{KEY} --ciphertext-out {CIPHERTEXT} --out /run/key\nsha256sum </run/key")
        self.expect("it got a new key", first, first)
        return first

    def same_boot_again(self):
        self.say("the same again")
        self.show(f"up in {self.machine.reboot():.0f} s")
        self.wait_state("attested")

    def with_secure_boot(self):
        """Microsoft's keys, shim, GRUB and a signed kernel; PCRs 0-9 and 14 are judged."""
        self.start()
        make_native_provider(self.stack, PROVIDER, "--claim", "secure_boot=true")
        self.import_image("golden")
        first = self.join("golden")

        self.same_boot_again()
        self.opens(first)

        self.say("another kernel command line")
        self.machine.run("sed -i 's/console=ttyS0/& init_on_free=0/' "
                         "/etc/default/grub.d/machine.cfg\nupdate-grub")
        self.refused(8, "init_on_free=0")

        self.say("an image for the new state")
        self.import_image("new-command-line")
        self.host("custos-host attest")
        self.opens(first)

        self.say("another kernel")
        self.machine.run("""newest=$(uname -r)
other=$(ls /lib/modules | grep -v "^$newest\\$")
fs=$(findmnt -no UUID /)
grub-set-default "gnulinux-advanced-$fs>gnulinux-$other-advanced-$fs"
""")
        self.refused(4, "vmlinuz-6.1.")

    def without_secure_boot(self):
        """Debian's kernel then shows no boot log, though all was measured: PCRs are known by value."""
        self.start(OVMF / "OVMF_VARS_4M.fd")
        make_native_provider(self.stack, PROVIDER)
        log, values, image = (self.folder / name for name in ("no-log", "pcrs.json", "image.json"))
        log.write_bytes(b"")
        values.write_text(json.dumps(self.machine.pcrs()))
        self.stack.custos("image", "export", "--event-log", log, "--pcr-values", values,
                          "--name", "by-value", "--out", image)
        self.stack.custos("image", "import", image)
        first = self.join("by-value")

        self.same_boot_again()
        self.opens(first)

        self.say("another kernel command line")
        self.machine.run("sed -i 's/console=ttyS0/& init_on_free=0/' "
                         "/etc/default/grub.d/machine.cfg\nupdate-grub")
        self.show(f"up in {self.machine.reboot():.0f} s")
        status = self.wait_state("failed")
        self.show(status["error"])
        self.expect("refused: check base-image, PCR 8",
                    (status["check"], status["pcr"]) == ("base-image", 8), status)

    def opens(self, first):
        opened = self.host(f"rm -f /run/key\n{KEY} --ciphertext {CIPHERTEXT} --out /run/key\n"
                           "sha256sum </run/key")
        self.expect("its ciphertext opens to the same key", opened == first, opened)

    def refused(self, pcr, command_line):
        """After a boot of something else; the administrator sees the new kernel command line."""
        self.show(f"up in {self.machine.reboot():.0f} s")
        status = self.wait_state("failed")
        self.show(status["error"])
        self.expect(f"refused: check base-image, PCR {pcr}",
                    (status["check"], status["pcr"]) == ("base-image", pcr), status)
        unexpected = unexpected_events(self.stack, "machine")
        self.expect(f"`custos image explain` shows {command_line} of the kernel's command line",
                    any(hint.startswith("kernel_cmdline: ") and command_line in hint
                        for hint in unexpected), unexpected)
        self.gets_no_key()

    def gets_no_key(self):
        key = self.host(f"{KEY} --ciphertext {CIPHERTEXT} --out /run/key", check=False)
        self.expect("no key", key.returncode != 0 and "the host is not attested" in key.stderr, key)

    def close(self):
        if self.machine:
            self.machine.close()
        self.stack.close()


def run_scenario(description, kind, run, *flags, packages=None, releases=()):
    """`run` gets what `kind` made, and the command line. `flags`: further ones, with their help.
    If `packages` is given, it is the default of the option --packages. `releases` are the choices of the
    option --release, and the first is its default."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--binaries", type=lambda p: pathlib.Path(p).resolve(), required=True)
    for name, text in flags:
        parser.add_argument(name, action="store_true", help=text)
    if packages:
        parser.add_argument("--packages", type=pathlib.Path, default=packages, help="folder of the packages")
    if releases:
        parser.add_argument("--release", choices=releases, default=releases[0], help="release of Debian")
    parser.add_argument("--keep", action="store_true", help="keep the files of the test")
    given = parser.parse_args()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-machine-"))
    boots = kind(folder, given.binaries)
    try:
        run(boots, given)
        boots.say("all as expected")
    finally:
        boots.close()
        if not given.keep:
            shutil.rmtree(folder)


if __name__ == "__main__":
    run_scenario(__doc__, Boots,
                 lambda boots, given:
                 boots.without_secure_boot() if given.no_secure_boot else boots.with_secure_boot(),
                 ("--no-secure-boot",
                  "use firmware without keys for Secure Boot, and a kernel without a boot log"))
