#!/usr/bin/env python3
"""The hook and the service for virtual machines, with real libvirt, qemu and swtpm: a slow key cannot hang
libvirt, and snapshots and saved machines outlive a primary key. All tests share one host and one machine. Run
by ctest; --binaries is the folder of the programs. Exit code 77: there can be no such host here."""

import contextlib
import json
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
from stack import Stack, test_arguments, wait_for

BINARIES = None
KERNEL = "6.1.0-1"
WORKERS = 25  # libvirtd's default: 20, and 5 for calls of high priority
SECRETS = 2
MACHINE = """<domain type='qemu'><name>db-1</name><memory unit='MiB'>32</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <disk type='volume' device='disk'><driver name='qemu' type='qcow2'/>
      <source pool='images' volume='db-1.qcow2'/><target dev='vda'/></disk>
    <tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>
    <memballoon model='none'/>
  </devices>
</domain>"""
HOOK = "/etc/libvirt/hooks/qemu.d/custos db-1"
PROGRAM = "/usr/libexec/custos-vm/custos-vm"


def with_limit(module, limit, arguments):
    """Returns a command that runs custos-vm with one of its time limits set to a second."""
    return (f"PYTHONPATH=/usr/libexec/custos-vm /usr/bin/python3 -B -c 'import runpy, {module}; "
            f"{module}.{limit} = 1; runpy.run_path(\"{PROGRAM}\", run_name=\"__main__\")' {arguments}")


class Service(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-libvirt-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.stack = s = Stack(folder, BINARIES)
        cls.addClassCleanup(s.close)
        for name in ("srv", "swtpm"):
            (folder / "shared" / name).mkdir(parents=True)
        s.add_host("a", KERNEL)
        s.start_cluster(("n1",))
        s.trust_and_image("a")
        make_native_provider(s, "machines")
        s.start_host("a")
        s.connect_hosts()
        s.wait_state("a", "attested")
        cls.host = LibvirtHost(s, "a", folder / "shared")
        cls.addClassCleanup(cls.host.kill)
        cls.host.on()
        cls.host.path("/run/plain.xml").write_text(MACHINE)
        cls.encrypted = cls.host.run("""qemu-img create -q -f qcow2 /srv/db-1.qcow2 1M
virsh -q pool-create-as images dir --target /srv
virsh -q define /run/plain.xml
custos-host vm encrypt db-1""")

    def setUp(self):
        self.host.run("virsh destroy db-1 || true; virsh dumpxml db-1 >/run/db-1.xml")
        self.host.run(f"{HOOK} prepare begin - </run/db-1.xml")  # After this, the service has loaded them.
        self.assertEqual(self.secrets(), SECRETS)

    def secrets(self):
        return self.host.run("virsh secret-list").stdout.count(" custos:")

    def ciphertexts(self, command):
        document = ElementTree.fromstring(self.host.run(command).stdout)
        return {key.text for key in document.iter("{urn:custos:libvirt:1}key")}

    def processes(self, pattern):
        """Returns the ids of the matching processes of the host, which has a namespace of its own."""
        return self.host.run(f"pgrep -f '{pattern}'", check=False).stdout.split()

    def restart_service(self, command=f"{PROGRAM} serve"):
        self.host.run(f"kill {' '.join(self.processes('python3 .*custos-vm.* [s]erve'))}")
        wait_for("the service has ended", lambda: not self.processes("python3 .*custos-vm.* [s]erve"))
        before = self.host.console().count("ready\n")
        self.host.start(command)
        wait_for("the service is ready", lambda: self.host.console().count("ready\n") > before)

    @contextlib.contextmanager
    def keys_delayed(self):
        """Stops the agent, because it would give up on a stopped node before a slow test is ready."""
        self.stack.children["a"].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.stack.children["a"].send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def libvirt_stopped(self):
        self.host.run("kill -STOP $(cat /run/libvirtd.pid)")
        try:
            yield
        finally:
            self.host.run("kill -CONT $(cat /run/libvirtd.pid)")

    def starts_despite(self, commands, function, calls):
        """Runs the commands while the hook waits for a key, until libvirt has begun that many calls."""
        log = self.host.path(f"/run/{function}.log")
        self.host.run(f"""virt-admin server-threadpool-set libvirtd --min-workers 20
virt-admin daemon-log-outputs 1:file:/run/{function}.log
virt-admin daemon-log-filters '1:libvirt.domain 4:*'""")
        with self.keys_delayed():
            self.host.start(f"(virsh start db-1 || true; touch /run/{function}.ended)")
            wait_for("the hook waits for a key", lambda: self.processes("[g]et-key"))
            before = log.read_bytes().count(function.encode())
            self.host.start(f"({commands})")
            wait_for(f"{calls} calls wait",
                     lambda: log.read_bytes().count(function.encode()) >= before + calls)
        wait_for("the start has ended", self.host.path(f"/run/{function}.ended").exists)
        self.assertEqual(self.host.run("virsh domstate db-1").stdout.strip(), "running", self.host.console())

    def test_a_definition_during_a_start_does_not_hang_libvirt(self):
        self.starts_despite("virsh define /run/db-1.xml", "virDomainDefineXML", 1)

    def test_busy_workers_do_not_hang_libvirt(self):
        # The start has one worker, and the service may have another.
        self.starts_despite(f"for i in $(seq {WORKERS + 1}); do virsh list & done",
                            "virConnectListAllDomains", WORKERS - 2)

    def test_the_hook_needs_no_answer_from_libvirt(self):
        self.host.run("virsh start db-1")
        with self.libvirt_stopped():
            for operation in ("migrate", "restore", "prepare", "release"):
                self.host.run(f"{HOOK} {operation} begin - </run/db-1.xml")

    def test_the_hook_has_time_limits(self):
        with self.keys_delayed():
            done = self.host.run(with_limit("hook", "HOOK_SECONDS_MAX", "hook prepare </run/db-1.xml"),
                                 check=False)
        self.assertEqual(done.returncode, 69, done.stderr)
        self.assertIn("did not arrive within", done.stderr)
        known = self.host.path("/run/db-1.xml").read_bytes()
        self.host.path("/run/unknown.xml").write_bytes(re.sub(rb'(?<=key secret=")\w{8}', b"0" * 8, known))
        with self.libvirt_stopped():
            done = self.host.run(with_limit("handover", "HANDOVER_SECONDS_MAX",
                                            "hook prepare </run/unknown.xml"), check=False)
        self.assertEqual(done.returncode, 69, done.stderr)
        self.assertIn("did not confirm the key", done.stderr)
        wait_for("the late secret is loaded", lambda: "a request of the hook failed" in self.host.console())
        self.host.run("virsh define /run/db-1.xml")
        wait_for("it is removed, as no machine has it", lambda: self.secrets() == SECRETS)

    def test_a_machine_that_libvirt_did_not_know_starts(self):
        for command in ("virsh create /run/db-1.xml; virsh save db-1 /run/saved", "virsh restore /run/saved",
                        "virsh define /run/db-1.xml; virsh start db-1"):
            self.host.run("virsh destroy db-1 || true; virsh undefine db-1 || true")
            self.restart_service()  # It would keep the secrets of a restore for a minute.
            wait_for("the secrets are removed", lambda: self.secrets() == 0)
            self.host.run(command)

    def test_a_disk_stays_a_volume_of_its_pool(self):
        self.assertIn("volume='db-1.encrypted.qcow2'", self.host.run("virsh dumpxml db-1").stdout)
        self.assertEqual(self.encrypted.stdout, "shred --remove /srv/db-1.qcow2\n")
        self.assertNotIn(".custos-", self.host.run("virsh vol-list images").stdout)

    def test_a_shut_off_machine_loses_its_secrets_when_the_host_is_refused(self):
        s = self.stack
        self.restart_service(with_limit("service", "RENEW_SECONDS", "serve"))
        self.addCleanup(self.restart_service)
        self.host.run("virsh start db-1; virsh destroy db-1")
        s.custos("provider", "set", "machines", "--machines", "web-*", "--yes")
        self.addCleanup(s.custos, "provider", "set", "machines", "--machines", "db-*", "--yes")
        # The secrets are still there, but the hook asks a node.
        self.assertIn("no key for db-1", self.host.run("virsh start db-1", check=False).stderr)
        wait_for("the secrets are removed", lambda: self.secrets() == 0)

    def test_snapshots_and_saves_outlive_their_primary_key(self):
        s, run = self.stack, self.host.run
        # libvirt 9.0 can revert only internal snapshots, which fail on a writable encrypted disk.
        run("""qemu-img create -f qcow2 /srv/plain.qcow2 1M
sed "s|<target dev='vda'|<readonly/>&|" /run/db-1.xml | virsh define /dev/stdin
virsh attach-disk db-1 /srv/plain.qcow2 vdb --subdriver qcow2 --config
virsh snapshot-create-as db-1 monday
virsh start db-1
virsh snapshot-create-as db-1 tuesday
virsh save db-1 /run/saved; virsh restore /run/saved
virsh checkpoint-create-as db-1 backup
virsh managedsave db-1; virsh managedsave-dumpxml db-1 >/run/managed.xml""")
        old = self.ciphertexts("virsh dumpxml db-1")
        s.custos("provider", "rotate", "machines")
        confirm_primary_key(s, "machines")
        self.restart_service()
        wait_for("libvirt refuses to change a snapshot of a shut-off machine with a checkpoint",
                 lambda: "snapshot monday stays under its primary key" in self.host.console())

        def uses_of_old_key():
            done = s.custos("--output", "json", "provider", "retire-check", "machines", check=False)
            return sum(one["decrypts"] for one in json.loads(done.stdout))
        before = uses_of_old_key()
        self.restart_service()
        wait_for("the snapshot counts as a use of the old key", lambda: uses_of_old_key() > before)
        run("virsh start db-1")
        self.restart_service()
        for name in ("monday", "tuesday"):
            wait_for(f"{name} has new ciphertexts",
                     lambda name=name: not old & self.ciphertexts(f"virsh snapshot-dumpxml db-1 {name}"))
        self.assertEqual(run("virsh snapshot-current --name db-1; virsh snapshot-parent db-1 tuesday")
                         .stdout.split(), ["tuesday", "monday"])
        run("virsh managedsave db-1; virsh managedsave-define db-1 /run/managed.xml")  # as it was before
        keys = s.custos("--output", "json", "provider", "retire-check", "machines", check=False).stdout
        s.custos("provider", "retire", "machines", "--force", "--yes",
                 "--key", json.loads(keys)[0]["primary_key_id"])
        self.assertIn("no key for db-1", run(f"{HOOK} prepare begin - </run/db-1.xml", check=False).stderr)
        for command in ("virsh start db-1",
                        "virsh checkpoint-delete db-1 backup; virsh destroy db-1; virsh restore /run/saved",
                        "virsh snapshot-revert db-1 tuesday", "virsh destroy db-1; virsh start db-1",
                        "virsh snapshot-revert db-1 monday; virsh start db-1"):
            run(command)
            self.assertEqual(old & self.ciphertexts("virsh dumpxml db-1"), set(), command)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    if reason := why_not():
        print(f"skipped: {reason}")
        sys.exit(77)
    unittest.main()
