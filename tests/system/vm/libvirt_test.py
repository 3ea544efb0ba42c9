#!/usr/bin/env python3
"""The life of an encrypted virtual machine on two hosts with real libvirt, qemu and swtpm, by the commands
of docs/hosts/virtual-machines.md. Run by ctest; --binaries says where the programs are. Exit code 77: there
can be no such hosts here."""

import base64
import os
import pathlib
import re
import shutil
import signal
import sys
import tempfile
import unittest
from xml.etree import ElementTree

from administrator import confirm_primary_key, make_native_provider
from libvirt_host import LibvirtHost, why_not
from manual_blocks import as_administrator, blocks_of
from stack import Stack, test_arguments, wait_for

BINARIES = None
PAGE = "hosts/virtual-machines.md"
KERNEL = "6.1.0-1"
GREETING = b"booted from the encrypted disk\n"
DATA = b"what the second disk holds"
IN_THE_TPM = b"what the TPM holds"
UUID = "c0570500-0000-4000-8000-0000000000db"
TPM_STATE = f"/var/lib/libvirt/swtpm/{UUID}/tpm2"
MACHINE = """<domain type='qemu'>
  <name>{name}</name><uuid>{uuid}</uuid><memory unit='MiB'>32</memory>
  <metadata><other:note xmlns:other='urn:example:other'>kept</other:note></metadata>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <disk type='file' device='disk'><driver name='qemu' type='qcow2'/>
      <source file='/srv/machines/{name}.qcow2'/><target dev='vda'/><boot order='1'/></disk>
    <disk type='file' device='disk'><driver name='qemu' type='raw'/>
      <source file='/srv/machines/{name}, data.img'/><target dev='vdb'/></disk>
    <serial type='file'><source path='/var/log/{name}.serial'/></serial>
    <tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>
    <memballoon model='none'/>
  </devices>
</domain>"""
# The packages' files are in place already.
NO_APT = "apt() { test -x /usr/libexec/custos-vm/custos-vm; }\n"


def boot_sector():
    """Writes GREETING to the serial port, and halts."""
    code = bytes.fromhex("fa 31c0 8ed8"  # cli; xor ax, ax; mov ds, ax
                         "be167c baf803"  # mov si, text; mov dx, 0x3f8
                         "ac 84c0 7403"  # next: lodsb; test al, al; jz stop
                         "ee ebf8"  # out dx, al; jmp next
                         "f4 ebfd")  # stop: hlt; jmp stop
    return (code + GREETING).ljust(510, b"\0") + b"\x55\xaa"


def with_tpm(commands, key_option=""):
    """The commands of tpm2-tools, on the machine's TPM while the machine is off."""
    return f"""mkdir -p {TPM_STATE}
swtpm socket --tpm2 --tpmstate dir={TPM_STATE} {key_option} --flags not-need-init,startup-clear --daemon \\
  --server type=tcp,port=2321 --ctrl type=tcp,port=2322
trap 'swtpm_ioctl --tcp 127.0.0.1:2322 -s' EXIT
export TPM2TOOLS_TCTI=swtpm:host=127.0.0.1,port=2321
{commands}"""


class Machines(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-libvirt-"))
        self.addCleanup(shutil.rmtree, folder)
        self.stack = s = Stack(folder, BINARIES)
        self.addCleanup(s.close)
        self.storage = folder / "shared/srv/machines"
        self.storage.mkdir(parents=True)
        (folder / "shared/swtpm").mkdir()
        for name in ("a", "b"):
            s.add_host(name, KERNEL)
        s.start_cluster(("n1",))
        s.trust_and_image("a")
        make_native_provider(s, "machines")
        for name in s.hosts:
            s.start_host(name)
        s.connect_hosts()
        self.a, self.b = (LibvirtHost(s, name, folder / "shared") for name in s.hosts)
        for host in (self.a, self.b):
            self.addCleanup(host.kill)
            s.wait_state(host.name, "attested")
            host.on()

    def define(self, name, uuid):
        (self.storage / f"{name}.raw").write_bytes(boot_sector().ljust(1 << 20, b"\0"))
        (self.storage / f"{name}, data.img").write_bytes(DATA.ljust(1 << 20, b"\0"))
        (self.storage / "new.xml").write_text(MACHINE.format(name=name, uuid=uuid))
        self.a.run(f"cd /srv/machines; qemu-img convert -O qcow2 {name}.raw {name}.qcow2\n"
                   f"virsh define new.xml; rm {name}.raw new.xml")

    def boots(self, host):
        serial = host.disk / "var/log/db-1.serial"
        wait_for(f"db-1 boots on {host.name}",
                 lambda: serial.exists() and GREETING in serial.read_bytes(), 180)
        serial.unlink()

    def refused(self, host, command, why):
        done = host.run(command, check=False)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(why, done.stderr)

    def secrets_of(self, host):
        return host.run("virsh --quiet secret-list").stdout.split()

    def ciphertexts(self):
        definition = ElementTree.fromstring(self.a.run("virsh dumpxml --inactive db-1").stdout)
        return [key.text for key in definition.iter("{urn:custos:libvirt:1}key")]

    def keys(self):
        """Of the two disks and the TPM, as libvirt has them."""
        file = self.stack.folder / "key.ckek"
        for ciphertext in self.ciphertexts():
            file.write_bytes(base64.urlsafe_b64decode(ciphertext + "=="))
            yield self.stack.agent("a", "get-key", "--ciphertext", file, "--context", "machine:db-1",
                                   "--format", "hex").stdout.encode()

    def assert_nowhere(self, secrets, host):
        """On no disk, not in /run, and in no process' arguments or environment."""
        places = [file for top in (self.stack.folder, host.path("/run")) for folder, _, names in os.walk(top)
                  for file in map(pathlib.Path(folder).joinpath, names) if file.is_file()]
        processes = [file for name in ("cmdline", "environ")
                     for file in host.path("/proc").glob(f"[0-9]*/{name}")]
        seen = b""
        for file in places + processes:
            try:
                content = file.read_bytes()
            except (FileNotFoundError, ProcessLookupError):
                continue  # it was there for a moment
            seen += content if file in processes else b""
            self.assertEqual([one for one in secrets if one in content], [], file)
        self.assertIn(b"qemu-system", seen)
        self.assertIn(b"swtpm", seen)

    def power_cut(self, host, kernel=KERNEL):
        host.kill()
        self.stack.stop(host.name, signal.SIGKILL)
        self.stack.boot(host.name, kernel)
        host.on()  # before the agent, as when the network is late
        self.stack.start_host(host.name)

    def test_the_life_of_a_machine(self):
        rule, encrypt = blocks_of("Encrypt a machine", PAGE)
        group, live, export, start_elsewhere = blocks_of("Move a machine", PAGE)
        self.assertEqual([place for place, _ in (rule, encrypt, live, export, start_elsewhere)],
                         ["your machine", "the host", "the host", "the host", "the other host"])
        as_administrator(self.stack, rule[1])
        self.define("db-1", UUID)
        self.a.run(with_tpm(f"tpm2_nvdefine -s {len(IN_THE_TPM)} 1\n"
                            f"printf '{IN_THE_TPM.decode()}' | tpm2_nvwrite -i- 1"))
        self.what_cannot_be_encrypted()
        self.encrypt(encrypt[1])
        self.survives_libvirt_and_a_new_primary_key()
        self.power_cuts()
        self.a.run("virsh destroy db-1")
        self.define_as_earlier_releases_did()
        self.a.run(export[1])
        wait_for("the first host has removed the secrets", lambda: not self.secrets_of(self.a))
        as_administrator(self.stack, group[1].replace("'host-*'", "a,b"))
        self.b.run(start_elsewhere[1])
        self.boots(self.b)
        self.migrates(live[1])
        self.holds_what_it_held()

    def what_cannot_be_encrypted(self):
        self.refused(self.a, "custos-host vm encrypt db-2", "there is no machine db-2")
        self.a.run("virsh start db-1")
        self.boots(self.a)
        self.refused(self.a, "custos-host vm encrypt db-1", "virsh shutdown db-1")
        self.a.run("virsh destroy db-1")
        self.define("web-1", UUID.replace("db", "eb"))
        before = self.a.run("virsh dumpxml web-1; ls /srv/machines").stdout
        self.refused(self.a, "custos-host vm encrypt web-1", "certain virtual machines")
        self.assertEqual(self.a.run("virsh dumpxml web-1; ls /srv/machines").stdout, before)
        self.a.run("virsh undefine web-1; rm /srv/machines/web-1*")

    def encrypt(self, commands):
        done = self.a.run(NO_APT + commands)
        print(done.stderr, done.stdout, sep="", flush=True)
        self.assertRegex(done.stdout, r"db-1 +running +machines +-\n")
        self.boots(self.a)
        self.a.run(re.search(r"^shred .*", done.stdout, re.MULTILINE)[0])
        for part in ("<other:note", "persistent_state='yes'"):
            self.assertIn(part, self.a.run("virsh dumpxml db-1").stdout)
        self.assertIn("nothing left to encrypt", self.a.run("custos-host vm encrypt db-1").stderr)
        keys = list(self.keys())
        self.assertEqual(len(set(keys)), 3)
        self.assertLessEqual({"vda", "TPM"}, {one["device"] for one in self.stack.custos_json("key", "list")})
        forms = [form for key in keys for raw in (key, bytes.fromhex(key.decode()))
                 for form in (raw, base64.b64encode(raw)[:40], base64.urlsafe_b64encode(raw)[:40])]
        self.assert_nowhere([*forms, GREETING, DATA, IN_THE_TPM], self.a)

    def survives_libvirt_and_a_new_primary_key(self):
        s = self.stack
        before, keys = self.ciphertexts(), list(self.keys())
        s.custos("provider", "rotate", "machines")
        confirm_primary_key(s, "machines")
        self.a.run("kill -KILL $(cat /run/libvirtd.pid)")
        wait_for("the service ends with libvirt", lambda: "closed the connection" in self.a.console())
        self.a.start_libvirt()
        wait_for("the ciphertexts are new", lambda: not set(self.ciphertexts()) & set(before))
        self.assertEqual(list(self.keys()), keys)
        self.assertEqual(self.secrets_of(self.a).count("volume"), 2)

    def power_cuts(self):
        self.power_cut(self.a, "6.1.0-2")
        self.stack.wait_state("a", "failed")
        self.refused(self.a, "virsh start db-1", "no key for db-1: the host is not attested")
        self.assertEqual((self.a.run("virsh domstate db-1").stdout.strip(), self.secrets_of(self.a)),
                         ("shut off", []))
        self.power_cut(self.a)
        self.boots(self.a)

    def define_as_earlier_releases_did(self):
        self.a.run("virsh dumpxml db-1 | sed \"s/ persistent_state='yes'//\" | virsh define /dev/stdin")
        self.assertNotIn("persistent_state", self.a.run("virsh dumpxml db-1").stdout)

    def migrate(self, source, target, command):
        """The hosts share no network, so sockets replace SSH and TCP. libvirt cannot see that the disks are
        shared, hence --unsafe."""
        at = self.stack.folder / "shared" / target.name
        target.start(f"socat UNIX-LISTEN:{at}.sock,fork UNIX-CONNECT:/run/libvirt/libvirt-sock")
        wait_for(f"the way to {target.name}", at.with_suffix(".sock").exists)
        source.run(f"""uri='qemu+unix:///system?socket={at}.sock'
virsh() {{ command virsh "${{@/qemu+ssh:*/$uri}}" --unsafe --migrateuri unix:{at}.migration; }}
{command}""")
        self.assertEqual([host.run("virsh list --name").stdout.strip() for host in (source, target)],
                         ["", "db-1"])

    def migrates(self, command):
        """To hosts that do not know the machine. The TPM's state travels with the memory."""
        self.a.run("mount -t tmpfs own /var/lib/libvirt/swtpm")
        self.migrate(self.b, self.a, command)
        wait_for("the second host has removed the secrets", lambda: not self.secrets_of(self.b))
        wait_for("the second host has given up the keys", lambda: {self.a.name} == {
            one["host"] for one in self.stack.custos_json("key", "list") if "given_up" not in one})
        self.a.run("virsh destroy db-1; virsh start db-1")
        self.boots(self.a)
        # Without --persistent, libvirt forgets the machine when it stops.
        self.migrate(self.a, self.b, "virsh migrate --live db-1 qemu+ssh://b/system")
        self.b.run("virsh destroy db-1")
        self.assertEqual(self.b.run("virsh list --all --name").stdout.strip(), "")

    def holds_what_it_held(self):
        _, of_data, of_tpm = self.keys()
        self.a.path("/run/data.key").write_bytes(of_data)
        self.a.run("qemu-img convert --object secret,id=k,file=/run/data.key --image-opts "
                   "'driver=luks,key-secret=k,file.filename=/srv/machines/db-1,, data.encrypted.img' "
                   "/run/data")
        self.assertEqual(self.a.path("/run/data").read_bytes(), DATA.ljust(1 << 20, b"\0"))
        # Repeating the command protects the state of a machine that an earlier release has encrypted.
        self.a.run("custos-host vm encrypt db-1; virsh undefine db-1")
        for host in (self.a, self.b):
            host.path("/run/tpm.key").write_bytes(of_tpm)
            read = host.run(with_tpm("tpm2_nvread 1", "--key pwdfile=/run/tpm.key,mode=aes-256-cbc"))
            self.assertEqual(read.stdout, IN_THE_TPM.decode())


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    if reason := why_not():
        print(f"skipped: {reason}")
        sys.exit(77)
    unittest.main()
