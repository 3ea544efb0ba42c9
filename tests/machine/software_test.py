#!/usr/bin/env python3
"""A machine runs only packaged software. It upgrades real packages and its kernel, and reboots, without a
foreign file and without an administrator. Foreign code ends its keys within a minute, wherever it runs from.
Run by `./dev machines --software`; --binaries says where the programs are."""

import base64
import json
import shutil
import time

from boot_test import PACKAGING, PROVIDER, run_scenario
from debian_mirror import Mirror
from machine import HERE, INITRAMFS_SECONDS_MAX
from update_test import Updates

from administrator import make_native_provider
from manual_blocks import as_administrator, blocks_of

RECORDED = HERE.parent / "data/software"
IMA_LOG = "/sys/kernel/security/ima/binary_runtime_measurements"
UPGRADED = "libssl3 openssh-server openssh-client openssh-sftp-server"
GET_KEY = "custos-host get-key --provider secrets --ciphertext /root/secret.ckek --create --out /run/secret"
MEMFD = ('$n = "changed"; $fd = syscall(319, $n, 0); open(F, ">&=$fd"); open(I, "/root/true-3"); '
         'local $/; syswrite(F, <I>); open(R, "/proc/self/fd/$fd"); close(F); $^F = 99; '
         'exec {"/proc/self/fd/" . fileno(R)} "true" or die $!')
FOREIGN = {
    "/tmp/true-1": "cp /root/true-1 /tmp\n/tmp/true-1",
    "/dev/shm/true-2": "cp /root/true-2 /dev/shm\n/dev/shm/true-2",
    "memfd:changed": f"perl -e '{MEMFD}'",
    "/root/libchanged.so": "LD_PRELOAD=/root/libchanged.so /bin/true"}


class Software(Updates):
    mirror = None

    def more_ports(self):
        self.mirror = Mirror("bookworm")
        return (self.mirror.port,)

    def programs(self, port):
        """Adds the files for measuring, and leaves all of them as a package for `custos software add`."""
        root = super().programs(port)
        for source, target in (("policy-1", "usr/libexec/custos-software/"),
                               ("initramfs-hook", "usr/share/initramfs-tools/hooks/custos-software"),
                               ("module-setup.sh", "usr/lib/dracut/modules.d/99custos-software/"),
                               ("before-init.sh", "usr/lib/dracut/modules.d/99custos-software/"),
                               ("custos-software.service", "etc/systemd/system/"),
                               ("custos-software.timer", "etc/systemd/system/")):
            (root / target.rpartition("/")[0]).mkdir(parents=True, exist_ok=True)
            shutil.copy(PACKAGING / "software" / source, root / target)
        (root / "DEBIAN").mkdir()
        (root / "DEBIAN/control").write_text("Package: custos-host\nVersion: 1\nArchitecture: amd64\n"
                                             "Maintainer: Custos <custos@example.org>\nDescription: ours\n")
        self.stack.run("dpkg-deb", "-Znone", "--build", root, self.folder / "custos-host_1_amd64.deb")
        shutil.rmtree(root / "DEBIAN")
        return root

    def apt(self, arguments):
        return self.machine.run(f"DEBIAN_FRONTEND=noninteractive apt-get -y {arguments} 2>&1",
                                seconds=INITRAMFS_SECONDS_MAX)

    def prepare(self, with_dracut):
        self.start()
        self.say("the machine gets a mirror, and goes back to older packages and the older kernel")
        self.machine.run(f"printf '{self.mirror.sources()}' >/etc/apt/sources.list\n"
                         "echo 'Acquire::Languages \"none\";' >/etc/apt/apt.conf.d/languages\n"
                         "sed -i 's/noauto/defaults/' /etc/fstab\nmount /boot/efi\nldconfig")
        self.apt("update")
        self.apt("--allow-downgrades install " + " ".join(f"{name}/bookworm" for name in UPGRADED.split()))
        if with_dracut:
            self.machine.run("sed -i 's/systemd-pcrphase tpm2-tss//' /etc/dracut.conf.d/machine.conf")
            self.apt("--no-install-recommends --purge install dracut")
        self.go_back()
        self.host("custos image export --name golden --image-version 1 --pcrs 0-9,14 "
                  "--secure-boot on --updates --out /root/golden.tgz")
        self.import_from_machine("golden")
        for provider in (PROVIDER, "secrets"):
            make_native_provider(self.stack, provider)
        self.join("golden")

    def follow_manual(self, heading):
        for where, commands in blocks_of(heading, "hosts/software.md"):
            self.say(commands.strip())
            said = (as_administrator(self.stack,
                                     f"cd {self.folder}\n{commands}") if where == "your machine" else
                    self.machine.run(f"exec 2>&1\n{commands}", seconds=INITRAMFS_SECONDS_MAX))
            self.show("\n".join(said.splitlines()[-8:]))

    def is_clean(self):
        self.host("custos-host attest")
        software = self.stack.custos_json("software", "list")["hosts"][0]
        self.expect(f"none of {software['entries']} entries is foreign, now or in an earlier boot",
                    software["software"] == {"state": "packaged"} and "earlier_files" not in software,
                    software)

    def restart(self):
        self.show(f"up in {self.machine.reboot():.0f} s with {self.machine.run('uname -r').strip()}")
        self.wait_state("attested")

    def upgrades(self):
        self.say("apt upgrades packages and the kernel")
        before = self.machine.run("uname -r")
        said = self.apt("dist-upgrade")
        said += self.apt(f"--reinstall install {UPGRADED} linux-image-6.12-cloud-amd64")
        lines = [line for line in said.splitlines() if "custos-host:" in line]
        self.show("\n".join(lines))
        self.expect("it has only uploaded, and nobody has to do anything",
                    lines and all("custos-host: uploaded" in line for line in lines), said)
        self.is_clean()
        self.host(GET_KEY)
        logs = {"upgraded": self.machine.get(IMA_LOG)}
        self.restart()
        self.expect("another kernel runs", self.machine.run("uname -r") != before, before)
        self.is_clean()
        self.host(GET_KEY)
        return logs

    def foreign_code(self):
        self.machine.run("for n in 1 2 3; do cp /bin/true /root/true-$n; echo $n >>/root/true-$n; done\n"
                         "cp -L /usr/lib/x86_64-linux-gnu/libz.so.1 /root/libchanged.so\n"
                         "echo >>/root/libchanged.so")
        for name, command in FOREIGN.items():
            self.say(command.splitlines()[-1])
            began = time.monotonic()
            self.machine.run(command)
            refusal = self.machine.wait("a refusal", lambda: self.host(GET_KEY, check=False).stderr, 120)
            seconds = time.monotonic() - began
            self.expect(f"refused after {seconds:.0f} s, by name", name in refusal and seconds < 60, refusal)
            file, = self.stack.custos_json("software", "list")["hosts"][0]["software"]["files"]
            self.expect("the report names it", name in file["path"], file)
            self.stack.custos("software", "allow", f"machine:{file['path']}")
            self.expect("`software allow` cures it", not self.host(GET_KEY, check=False).stderr, name)

    def limits(self):
        self.say("the limits that the manual states")
        self.machine.run("echo true >/root/script\nsh /root/script")
        self.is_clean()
        for what, command in (("another policy", "echo 'dont_measure fsmagic=0x01021994' "
                                                 ">/sys/kernel/security/ima/policy"),
                              ("kexec", "echo 0 >/proc/sys/kernel/kexec_load_disabled")):
            self.expect(f"root cannot get {what}", self.machine.run(command, check=False).returncode != 0,
                        command)

    def record(self, logs):
        """Keeps the logs, and of each package in the catalogue the digests that they have."""
        RECORDED.mkdir(exist_ok=True)
        for name, log in logs.items():
            (RECORDED / f"{name}.bin").write_bytes(log)
        catalogue = {}
        for one in self.stack.custos_json("software", "packages"):
            stored = self.stack.node_json("n1", f"/config/v1/software-packages/{one['sha256']}")["object"]
            packed = base64.urlsafe_b64decode(stored.get("files", "") + "==")
            digests = [packed[at:at + 32] for at in range(0, len(packed), 32)]
            if used := [digest.hex() for digest in digests if any(digest in log for log in logs.values())]:
                catalogue[f"{one['package']} {one['version']}"] = used
        (RECORDED / "catalogue.json").write_text(json.dumps(catalogue, indent=0) + "\n")

    def with_software(self, given):
        self.prepare(given.dracut)
        self.follow_manual("Turn it on")
        self.restart()
        self.is_clean()
        self.follow_manual("Read the report")
        self.follow_manual("Require it")
        logs = self.upgrades()
        self.foreign_code()
        self.limits()
        if given.record:
            self.record({**logs, "foreign": self.machine.get(IMA_LOG)})


if __name__ == "__main__":
    run_scenario(__doc__, Software, Software.with_software,
                 ("--dracut", "use dracut in place of initramfs-tools"),
                 ("--record", "keep the logs in tests/data/software"))
