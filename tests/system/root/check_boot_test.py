#!/usr/bin/env python3
"""`custos-host check-boot` finds each reason why a machine would not come back, and administrators see it.
The node, the TPM's quotes, the LUKS2 headers and the cpio images are real. --binaries says where the programs
are."""

import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

from administrator import make_native_provider
from boot_folder import BootFolder, cpio
from initramfs_sandbox import PACKAGING
from root_disk_test import PASSPHRASE, Volume, cryptsetup, segment_with
from stack import Stack, test_arguments, wait_for

HOST, KERNEL = "web-1", "6.1.0-9"
STATIC = "ro ip=192.0.2.7::192.0.2.1:255.255.255.0::lo:none"
YES, NO, UNKNOWN = 0, 1, 75
PLAN = "etc/custos/root/unchecked-mounts"
RELEASED = {"scripts/local-top/custos": "", "usr/bin/custos-host": "", "etc/custos/host.toml": ""}
TOOLS = {**RELEASED, "scripts/init-bottom/custos-network": "", PLAN: "/\n/usr\n",
         "scripts/init-bottom/custos": (PACKAGING / "initramfs/init-bottom").read_text()}
DRACUT = {"usr/lib/dracut-lib.sh": "", "usr/bin/custos-host": "", "etc/custos/host.toml": "",
          "etc/systemd/system/sysinit.target.wants/custos-unlock-root.service": "",
          "usr/lib/systemd/systemd-networkd": "", "usr/lib/systemd/systemd-cryptsetup": ""}


class CheckBoot(unittest.TestCase):
    """Each test starts with a bound host that runs the boot in its /boot."""

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-check-")))
        cls.stack = s = Stack(folder, ARGUMENTS.binaries)
        cls.addClassCleanup(s.close)
        s.add_host(HOST, KERNEL)
        s.start_cluster(("n1",))
        s.trust_and_image(HOST)
        make_native_provider(s, "root")
        s.start_host(HOST)
        s.connect_hosts()
        s.wait_state(HOST, "attested")
        cls.folder, cls.original = folder / "machine", folder / "original"
        cls.files = BootFolder(cls.folder)
        (cls.folder / "by-uuid").mkdir()
        cls.volume = Volume(cls.folder / "by-uuid")
        (cls.folder / "crypttab").write_text(f"root UUID={cls.volume.uuid} none luks\n")
        cls.bound = cls.bind(cls.volume)
        cls.rebuild()
        cls.files.choose(KERNEL, STATIC)
        boot, h = cls.files.measured(), s.hosts[HOST]
        s.stop(HOST)
        s.stop(f"tpm-{HOST}")
        s.start_tpm(HOST)
        h["log"].write_bytes(boot.log())
        s.run("tpm2_pcrextend", *boot.extensions(), env={"TPM2TOOLS_TCTI": h["tcti"]})
        s.custos("image", "export", "--event-log", h["log"], "--name", "grub", "--image-version", "1",
                 "--out", folder / "grub.json")
        s.custos("image", "import", folder / "grub.json")
        s.start_host(HOST)
        s.wait_state(HOST, "attested")
        (cls.folder / "run").mkdir(exist_ok=True)
        (cls.folder / "run/used-network").write_text(f"initramfs-tools\n{STATIC.split()[1]}\n")
        shutil.copytree(cls.folder, cls.original)

    def setUp(self):
        shutil.rmtree(self.folder)
        shutil.copytree(self.original, self.folder)

    @classmethod
    def command(cls, name, *arguments, given="", before=(), log=None):
        places = [f"--settings-dir={cls.folder}/etc/root", f"--volumes-dir={cls.folder}/by-uuid"]
        if name != "unbind-root":
            places.append(f"--run-dir={cls.folder}/run")
        if name == "announce":
            places = []
        if name in ("check-boot", "refresh-root", "announce"):
            places += ["--boot", cls.files.boot, "--esp", cls.files.esp]
        if name in ("check-boot", "refresh-root", "bind-root"):
            places.append(f"--crypttab={cls.folder}/crypttab")
        line = cls.stack.agent_command(HOST, name, *places, *arguments, "--event-log",
                                       log or cls.stack.hosts[HOST]["log"])
        return subprocess.run([*before, *line], input=given, capture_output=True, text=True, check=False,
                              timeout=120)

    @classmethod
    def bind(cls, volume):
        done = cls.command("bind-root", volume.file, "--password-file", "-", given=PASSPHRASE.decode())
        assert done.returncode == 0, done.stderr
        return done

    @classmethod
    def rebuild(cls, more=None, base=None, version=KERNEL, compressor="zstd"):
        """Installs an initramfs with the current settings after an uncompressed archive of microcode."""
        files = {**(TOOLS if base is None else base),
                 "etc/custos/root/initramfs.json": (cls.folder / "etc/root/initramfs.json").read_text(),
                 "cryptroot/crypttab": f"root UUID={cls.volume.uuid} none luks\n", **(more or {})}
        cls.files.install(version, cpio(cls.folder, {"kernel/x86/microcode/GenuineIntel.bin": "code"})
                          + cpio(cls.folder, files, compressor))

    def finds(self, check, result, text, advice="", options=(), **how):
        """Asserts that check-boot has this finding, and returns its whole answer."""
        done = self.command("check-boot", "--output", "json", *options, **how)
        answer = json.loads(done.stdout)
        found = [one for one in answer["checks"] if (one["check"], one["result"]) == (check, result)
                 and text in one["text"] and advice in one["advice"]]
        self.assertTrue(found, answer)
        if result == "failed":
            self.assertEqual((done.returncode, answer["comes_back"]), (NO, "no"))
        elif result in ("unknown", "unsafe"):
            self.assertNotEqual(done.returncode, YES)
        return {**answer, "exit": done.returncode}

    def listed(self, *options):
        return [one["boot_check"] for one in self.stack.custos_json("host", "list", *options)]

    def test_a_healthy_machine_comes_back(self):
        before = self.volume.file.read_bytes()
        done = self.command("check-boot")
        lines = done.stdout.splitlines()
        self.assertEqual((done.returncode, lines[0]), (YES, "Yes: this machine will come back by itself."),
                         done.stdout)
        self.assertEqual({line.split()[0] for line in lines[1:]}, {"ok"})
        self.assertTrue(self.volume.file.read_bytes() == before, "the check wrote to the volume")
        quiet = self.command("check-boot", "--quiet")
        self.assertEqual((quiet.returncode, quiet.stdout, quiet.stderr), (0, "", ""))
        self.assertEqual(self.listed(), [{"comes_back": "yes", "stale_initramfs": False, "problem": ""}])
        self.assertEqual(self.listed("--boot-problems"), [])
        self.assertRegex(self.stack.custos("status", check=False).stdout, r"Next boot +1 would come back\n")

    def test_binding_runs_the_check_and_unbinding_ends_the_reports(self):
        self.assertRegex(self.bound.stdout, r"\A[a-z-]{71}\n\Z")
        self.assertIn("come back by itself", self.bound.stderr)
        self.command("check-boot")
        done = self.command("unbind-root", self.volume.file, "--password-file", "-",
                            given=PASSPHRASE.decode())
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn("boot_check", self.stack.status_of(HOST))
        self.assertNotIn("Next boot", self.stack.custos("status", check=False).stdout)
        self.finds("volumes", "unknown", "no volume is bound", "bind-root")

    def test_it_reads_the_initramfs_that_boots_next_in_every_compression(self):
        self.rebuild(base={}, version="6.1.0-10")
        self.finds("initramfs", "ok", f"initrd.img-{KERNEL} contains Custos")
        answer = self.finds("initramfs", "failed", "initrd.img-6.1.0-10 does not contain Custos",
                            "update-initramfs", log=self.folder / "no-log")
        self.assertTrue(answer["stale_initramfs"])
        for compressor in (None, "gzip", "xz --check=crc32", "lz4 -l", "bzip2"):
            with self.subTest(compressor):
                self.rebuild(compressor=compressor)
                self.finds("initramfs", "ok", "contains Custos")
                image = self.files.boot / f"initrd.img-{KERNEL}"
                whole = image.read_bytes()
                image.write_bytes(whole + cpio(self.folder, {"etc/custos/root/initramfs.json": "{}"},
                                               compressor))
                self.finds("initramfs", "failed", "cannot be read")
                image.write_bytes(whole[:-600])
                self.finds("initramfs", "unknown", "cannot be read", "has room")

    def test_it_reads_a_unified_kernel_image(self):
        log = self.folder / "log"
        log.write_bytes(self.files.switch_to_systemd_boot(
            (self.files.boot / f"initrd.img-{KERNEL}").read_bytes(), "ro ip=none"))
        self.finds("initramfs", "ok", "EFI/Linux/debian.efi contains Custos", log=log)
        self.finds("network", "failed", "ip=none", log=log)

    def test_a_stale_initramfs_stays_visible_until_it_is_rebuilt(self):
        s = self.stack
        settings = self.folder / "etc/root/initramfs.json"
        settings.write_text(settings.read_text().replace(f'"{HOST}"', '"former-name"'))
        self.rebuild()
        answer = self.finds("initramfs", "unknown", "is stale", "refresh-root")
        self.assertEqual(answer["comes_back"], "unknown", "a former name may still attest")
        exit_before = s.custos("status", check=False).returncode
        for _ in range(2):
            done = self.command("refresh-root")
            self.assertEqual(done.returncode, UNKNOWN, done.stderr)
            self.assertIn("is stale", done.stderr)
        self.assertEqual(self.command("prepare-initramfs").returncode, 0)  # The build then fails.
        self.assertEqual(self.command("refresh-root").returncode, UNKNOWN)
        s.stop(HOST)
        s.start_host(HOST)
        self.assertTrue(s.wait_state(HOST, "attested")["boot_check"]["stale_initramfs"])
        self.assertRegex(s.custos("host", "list", "--boot-problems"),
                         rf"{HOST} +attested .*may not come back: .* is stale: .*update-initramfs")
        status = s.custos("status", check=False)
        self.assertRegex(status.stdout, "1 with a STALE INITRAMFS, 1 unknown +custos host list")
        self.assertEqual(status.returncode, exit_before)
        self.rebuild()
        self.assertEqual(self.command("refresh-root").returncode, 0)
        self.assertFalse(self.listed()[0]["stale_initramfs"])

    def test_an_older_host_toml_is_no_yes_until_a_boot_has_proved_it(self):
        self.rebuild({"etc/custos/host.toml": "pcrs = [0, 7]\n"})
        self.assertTrue(self.finds("initramfs", "unknown", "older host.toml")["stale_initramfs"])
        self.rebuild({"etc/custos/host.toml": "pcrs = [0, 7]\n"}, base=RELEASED)
        self.finds("initramfs", "unknown", "older host.toml")
        log = self.folder / "log"
        self.rebuild({"etc/custos/host.toml": "pcrs = [0, 7]\n"})
        self.files.choose(KERNEL, STATIC)
        log.write_bytes(self.files.measured().log())
        self.finds("initramfs", "warning", "older host.toml", log=log)

    def test_an_initramfs_that_cannot_be_found_is_stale_until_one_is_made(self):
        shutil.rmtree(self.files.boot)
        self.assertEqual(self.command("refresh-root").returncode, 0)
        settings = self.folder / "etc/root/initramfs.json"
        settings.write_text(settings.read_text().replace(f'"{HOST}"', '"former-name"'))
        self.assertEqual([self.command("refresh-root").returncode for _ in range(2)], [UNKNOWN] * 2)
        self.assertEqual(self.command("prepare-initramfs").returncode, 0)
        self.assertEqual(self.command("refresh-root").returncode, 0)

    def test_every_volume_of_the_initramfs_must_be_bound_and_exist(self):
        data = Volume(self.folder / "by-uuid")
        table = f"root UUID={self.volume.uuid} none luks\ndata {data.file} "
        self.rebuild({"cryptroot/crypttab": table + "/keys/data luks\n", "keys/data": "key"})
        self.finds("volumes", "ok", "asks for no other")
        both = {"cryptroot/crypttab": table + "none luks\n"}
        self.rebuild(both)
        self.finds("volumes", "failed", "is not bound", f"bind-root {data.file}")
        self.bind(data)
        self.finds("initramfs", "failed", f"{data.uuid} was bound after")
        self.rebuild()
        self.finds("volumes", "unknown", f"{data.uuid} is bound, but", "option initramfs")
        self.rebuild(both)
        data.file.unlink()
        self.finds("volumes", "failed", f"{data.uuid} is missing", f"unbind-root {data.uuid}")
        self.rebuild({**both, PLAN: f"needs {data.uuid} {self.volume.uuid}\n"})
        self.finds("volumes", "unknown", "tries to start without it")

    def test_the_initramfs_needs_a_network(self):
        def on_card(lifetime):
            script = f'ip address add 192.0.2.7/24 dev lo valid_lft {lifetime} preferred_lft 9; exec "$@"'
            return ("unshare", "--net", *(() if os.geteuid() == 0 else ("-r",)), "sh", "-ec", script, "sh")
        self.files.choose(KERNEL, "ro ip=off")
        self.finds("network", "failed", "ip=off")
        self.files.choose(KERNEL, "ro")
        self.finds("network", "ok", "DHCP", before=on_card(600))
        self.finds("network", "unknown", "uses DHCP", "initramfs-network", before=on_card("forever"))
        self.rebuild({"conf/conf.d/ip": "IP=192.0.2.7::192.0.2.1:255.255.255.0::lo\n"})
        self.finds("network", "unknown", "not reached a node with ip=192.0.2.7")
        (self.folder / "etc/initramfs-network").write_text("vlan=lo.7:lo # the servers\n")
        self.finds("initramfs", "unknown", "initramfs-network has changed")
        self.rebuild({"etc/custos/initramfs-network": "vlan=lo.7:lo\n"})
        self.finds("network", "unknown", "with vlan=lo.7:lo")

    def test_network_settings_that_cannot_work_do_not_pass(self):
        for arguments, result, text in (("ip=lo:dhcp6", "failed", "no DHCPv6"),
                                        ("bridge=br0:lo ip=br0:dhcp", "failed", "a bridge"),
                                        ("ip=gone0:dhcp", "unknown", "gone0"),
                                        ("vlan=gone0.7:gone0", "unknown", "gone0"),
                                        ("bond=bond0:lo,gone0 vlan=bond0.7:bond0", "unknown", "gone0"),
                                        ("ip=[fd00::7]::[fd00::1]:64::gone0:none", "unknown", "gone0"),
                                        ("bond=bond0:lo vlan=bond0.7:bond0", "unknown", "with vlan=bond0.7")):
            with self.subTest(arguments):
                self.files.choose(KERNEL, f"ro {arguments}")
                self.finds("network", result, text)

    def test_a_boot_with_a_kept_key_does_not_prove_dhcp(self):
        alone = ("unshare", "--net", *(() if os.geteuid() == 0 else ("-r",)))
        self.files.choose(KERNEL, "ro")
        (self.folder / "run/used-network").unlink()
        (self.folder / "run/opened").mkdir(parents=True)
        (self.folder / "run/opened/root").write_text(self.volume.uuid)
        (self.folder / f"run/{self.volume.uuid}.lease").write_text("key")
        self.finds("network", "unknown", "uses DHCP", before=alone)

    def test_an_initramfs_of_an_earlier_release_is_stale(self):
        self.rebuild(base=RELEASED)
        self.assertTrue(self.finds("initramfs", "warning", "earlier release")["stale_initramfs"])
        self.assertEqual(self.command("refresh-root").returncode, 0)

    def test_it_shows_whether_systemd_would_obey_the_firmware(self):
        def finds(result, text, advice=""):
            return self.finds("firmware-inputs", result, text, advice)
        finds("ok", "neither credentials in SMBIOS and fw_cfg nor the EFI variable SystemdOptions")
        self.rebuild({"scripts/init-bottom/custos": "mark_end\n"})
        self.assertTrue(finds("warning", "obey credentials in SMBIOS", "update-initramfs")["stale_initramfs"])
        self.files.choose(KERNEL, "ro systemd.import_credentials=no")
        finds("warning", "obey the EFI variable SystemdOptions")
        self.rebuild(base=DRACUT)
        finds("warning", "obey the EFI variable SystemdOptions", "dracut --force")
        self.rebuild({"init": (PACKAGING / "dracut/custos-init.sh").read_text()}, DRACUT)
        finds("ok", "neither")
        for argument in "systemd.import_credentials=yes", "rdinit=/sbin/init":
            self.files.choose(KERNEL, f"ro {argument}")
            finds("warning", f"{argument} lets systemd obey credentials", "Remove")

    def test_inputs_that_the_firmware_has_now_cause_only_a_warning(self):
        variable = "efi/efivars/SystemdOptions-8cf2644b-4b0b-428f-9387-6d876050dc67"
        for file, text in (("dmi/tables/DMI", "passes credentials"), (variable, "SystemdOptions is set"),
                           ("qemu_fw_cfg/by_name/opt/io.systemd.credentials/a", "passes credentials")):
            script = (f"mount -t tmpfs none /sys/firmware; mkdir -p /sys/firmware/{os.path.dirname(file)}; "
                      f'echo io.systemd.credential:a=b >/sys/firmware/{file}; exec "$@"')
            before = ("unshare", "--mount", "--map-root-user", "sh", "-ec", script, "sh")
            self.assertEqual(self.finds("firmware-inputs", "warning", text, before=before)["exit"], YES)

    def test_a_root_that_has_left_the_bound_volumes_would_be_refused(self):
        self.rebuild({PLAN: f"needs {self.volume.uuid}\n"})
        self.finds("volumes", "failed", "would refuse /", "Bind every volume")

    def test_both_copies_of_crypttab_are_checked(self):
        root, table = f"root UUID={self.volume.uuid} none ", self.folder / "crypttab"
        table.write_text(root + "luks\nhome UUID=0f-1e none luks\n")
        self.finds("volumes", "unknown", "no key for UUID=0f-1e", "nofail")
        table.write_text(root + "luks\nhome UUID=0f-1e none luks,nofail\nsrv UUID=0f-1f /key luks\n")
        self.assertEqual(self.command("check-boot").returncode, YES)
        table.write_text(root + "luks,key-slot=0\n")
        self.finds("volumes", "warning", "refuses the recovery key")
        self.rebuild({"cryptroot/crypttab": root + "plain\n"})
        self.finds("volumes", "failed", "as a LUKS volume", "plain")

    def test_the_node_opens_the_ciphertext_although_the_system_gets_no_key(self):
        token = self.volume.token()
        text = token["key"]["ciphertext"]
        spoilt = text[:-8] + ("B" if text[-8] == "A" else "A") + text[-7:]
        self.volume.set_token({**token, "key": {**token["key"], "ciphertext": spoilt}})
        self.finds("key", "failed", "does not give the key")

    def test_the_initramfs_has_no_passwords_of_the_tpm(self):
        s, host, password = self.stack, self.stack.hosts[HOST], self.folder / "password"
        password.write_text("secret")
        password.chmod(0o600)

        def restart(*options):
            s.stop(HOST)
            host["options"] = options
            s.start_host(HOST)
            s.wait_state(HOST, "attested")
        self.addCleanup(restart)
        for hierarchy in "owner", "endorsement":
            s.run("tpm2_changeauth", "-T", host["tcti"], "-c", hierarchy, "secret")
            self.addCleanup(s.run, "tpm2_changeauth", "-T", host["tcti"], "-c", hierarchy, "-p", "secret")
        self.finds("key", "ok", "has its key slot")
        self.volume.set_token({**self.volume.token(), "ak_certificate": "b2xk"})
        self.finds("key", "unknown", "no current certificate", "refresh-root")
        restart("--tpm-owner-password-file", password, "--ak-handle", "none")
        self.finds("key", "failed", "without the TPM's passwords", "ak-handle")

    def test_a_key_that_the_initramfs_would_not_get_or_that_was_never_tried_does_not_pass(self):
        self.volume.set_token({**self.volume.token(), "untested": True})
        self.finds("key", "unknown", "restored key", "bind-root")
        self.stack.custos("provider", "set", "root", "--claim", "phase=system", "--yes")
        self.addCleanup(self.stack.custos, "provider", "set", "root", "--claim", "none", "--yes")
        self.finds("key", "failed", "at boot", "phase")

    def test_a_rule_that_excludes_the_image_does_not_pass(self):
        self.stack.custos("provider", "set", "root", "--images", "another", "--yes")
        self.addCleanup(self.stack.custos, "undo", self.stack.custos_json("undo")[0]["number"], "--yes")
        self.finds("key", "failed", "")

    def test_dracut_needs_systemd_cryptsetup(self):
        with_custos = {name: "" for name in DRACUT if not name.endswith("/systemd-cryptsetup")}
        for files in (with_custos, {"usr/lib/dracut-lib.sh": ""}):
            self.rebuild(base=files)
            self.finds("initramfs", "failed", "has no systemd-cryptsetup", "Install the package")

    def test_the_default_network_of_dracut_counts_as_dhcp(self):
        current = {**DRACUT, "usr/bin/custos-network": "",
                   "etc/systemd/network/zzzz-dracut-default.network": ""}
        self.rebuild(base=current)
        self.files.choose(KERNEL, "ro")
        alone = ("unshare", "--net", *(() if os.geteuid() == 0 else ("-r",)))
        self.finds("network", "unknown", "uses DHCP", before=alone)
        self.rebuild({"etc/systemd/network/wired.network": ""}, current)
        self.finds("network", "unknown", "with /etc/systemd/network/wired.network")

    def test_dracut_needs_a_network_and_the_names_of_its_volumes(self):
        self.rebuild(base=DRACUT)
        self.files.choose(KERNEL, "ro")
        self.finds("initramfs", "warning", "earlier release")
        self.finds("network", "failed", "no network configuration", "dracut --force")
        self.finds("volumes", "failed", "does not open it", f"rd.luks.uuid={self.volume.uuid}")
        self.rebuild({"etc/cmdline.d/a.conf": f"rd.luks.uuid=luks-{self.volume.uuid} ip=lo:auto6"}, DRACUT)
        self.finds("network", "unknown", "with ip=lo:auto6")
        self.finds("volumes", "ok", "opens the bound volumes")
        self.rebuild({"etc/crypttab": f"root UUID={self.volume.uuid}\n"}, DRACUT)
        self.finds("volumes", "ok", "opens the bound volumes")
        self.files.choose(KERNEL, "ro rd.luks.uuid=0f-1e")
        self.finds("volumes", "failed", "UUID=0f-1e, which is not bound")
        self.finds("volumes", "unknown", "does not open it")
        self.files.choose(KERNEL, "ro custos.unlock=0")
        self.finds("initramfs", "failed", "custos.unlock=0")

    def test_the_header_needs_its_layout_and_both_slots(self):
        token = self.volume.token()
        self.volume.set_token({**token, "kms": []})
        self.finds("key", "failed", "old addresses", "refresh-root")
        self.volume.set_token({**token, "provider": "gone"})
        self.finds("key", "failed", "does not give the key", f"custos provider why gone {HOST}")
        self.volume.set_token(token)
        self.assertEqual(cryptsetup("luksKillSlot", self.volume.file, token["recovery"]["slot"],
                                    "--key-file", "-", given=PASSPHRASE).returncode, 0)
        answer = self.finds("recovery-key", "unsafe", "no longer has its recovery key", "bind-root")
        self.assertEqual((answer["comes_back"], answer["exit"]), ("yes", UNKNOWN))
        self.assertIn("would come back, but", self.stack.custos("host", "list", "--boot-problems"))
        self.volume.rewrite_metadata(segment_with(iv_tweak="1"))
        self.finds("key", "failed", "layout", "restore its header")
        self.assertEqual(cryptsetup("luksKillSlot", self.volume.file, token["slot"], "--key-file", "-",
                                    given=PASSPHRASE).returncode, 0)
        self.finds("key", "failed", "no longer has the key slot", "bind-root")

    def test_it_shows_what_becomes_of_a_hibernated_system(self):
        def findings():
            checks = json.loads(self.command("check-boot", "--output", "json").stdout)["checks"]
            return [one for one in checks if one["check"] == "resume"]
        named = {"conf/conf.d/resume": "RESUME=UUID=0f-1e\n"}
        self.rebuild(named)
        self.assertTrue(self.finds("resume", "warning", "without verifying")["stale_initramfs"])
        current = {"usr/libexec/custos-initramfs/functions": (PACKAGING / "initramfs/functions").read_text()}
        self.rebuild({**current, **named})
        self.assertFalse(self.finds("resume", "warning", "UUID=0f-1e is not on bound")["stale_initramfs"])
        self.files.choose(KERNEL, "ro resume=/dev/none")
        self.finds("resume", "warning", "The kernel itself may still load", "noresume")
        self.files.choose(KERNEL, "ro resume=/dev/none noresume")
        self.assertEqual(findings(), [])
        self.rebuild({**current, **named, "conf/conf.d/zz-last": "RESUME=none\n"})
        self.files.choose(KERNEL, "ro")
        self.assertEqual(findings(), [])

    def test_a_changed_boot_must_be_announced_and_accepted(self):
        s = self.stack
        self.rebuild({"new": "module"})
        s.custos("image", "updates", "grub", "on", "--signer", s.admin / "ca.crt", "--yes")
        self.assertEqual(self.finds("next-boot", "unknown", "not announced", "custos-host announce")["exit"],
                         UNKNOWN)
        self.assertEqual(s.node_json("n1", "/config/v1/host-boots", linearizable=True)["objects"], [])
        announced = self.command("announce")
        self.assertEqual(announced.returncode, 0, announced)
        self.assertEqual(self.finds("next-boot", "ok", "announced and accepted")["exit"], YES)
        self.assertEqual(self.command("refresh-root").returncode, 0)
        self.assertEqual(self.listed()[0]["comes_back"], "yes")
        self.assertIn("1 would come back", s.custos("status", check=False).stdout)
        s.custos("image", "updates", "grub", "off", "--yes")
        self.command("refresh-root")
        self.assertIn("has been withdrawn", self.listed("--boot-problems")[0]["problem"])
        self.assertNotIn("would come back", s.custos("status", check=False).stdout)
        self.finds("next-boot", "failed", "accepts no updates", f"custos host approve {HOST}")
        self.assertEqual(self.listed()[0]["comes_back"], "no")
        s.custos("host", "approve", HOST, "--yes")
        self.assertEqual(self.listed()[0]["comes_back"], "unknown")
        self.assertNotIn("WOULD NOT", s.custos("status", check=False).stdout)
        self.command("refresh-root")
        self.assertEqual(self.listed()[0]["comes_back"], "yes")
        undone = s.custos("undo", s.custos_json("undo")[0]["number"], "--yes", check=False)
        self.assertIn(f"ends an approval for 1 host ({HOST})", undone.stderr)
        self.assertEqual(self.listed("--boot-problems")[0]["comes_back"], "unknown")
        for expected in ("yes", "unknown"):  # Each undo reverses the one before it.
            s.custos("undo", s.custos_json("undo")[0]["number"], "--yes")
            self.assertEqual(self.listed()[0]["comes_back"], expected)
        self.command("refresh-root")
        self.assertEqual(self.listed()[0]["comes_back"], "no")
        s.custos("host", "approve", HOST, "--yes")
        self.command("refresh-root")
        self.assertEqual(self.listed()[0]["comes_back"], "yes")
        s.custos("host", "approve", HOST, "--withdraw", "--yes")
        self.assertIn("has been withdrawn", self.listed("--boot-problems")[0]["problem"])
        self.finds("next-boot", "unknown", "cannot be predicted", log=self.folder / "no-log")

    def test_the_only_node_cannot_open_its_own_root(self):
        with_node = 'mount -t tmpfs none /var/lib && mkdir -p /var/lib/custos-node/node && exec "$@"'
        before = ("unshare", "--mount", "--map-root-user", "sh", "-c", with_node, "sh")
        if self.stack.run(*before, "true", check=False).returncode != 0:
            self.skipTest("mount namespaces are not allowed here")
        self.finds("circle", "failed", "the only node is on this machine", before=before)

    def test_recordfail_is_only_a_warning(self):
        self.files.choose(KERNEL, STATIC, comment="save_env recordfail")
        self.finds("recordfail", "warning", "grubenv", "recovery key")
        self.assertNotIn("grubenv", self.command("check-boot", "--quiet").stderr)

    def test_a_refused_host_does_not_come_back(self):
        s = self.stack
        self.assertEqual(self.command("check-boot").returncode, YES)
        s.custos("trust", "deny", "stolen", "--host", HOST, "--yes")
        try:
            self.assertEqual(self.listed()[0]["comes_back"], "unknown")
        finally:
            s.custos("trust", "allow", "stolen", "--yes")
        s.custos("host", "quarantine", HOST, "on")
        self.addCleanup(s.agent, HOST, "attest")
        self.addCleanup(s.custos, "host", "quarantine", HOST, "off", "--yes")
        self.assertEqual(self.listed()[0]["comes_back"], "no")
        self.assertRegex(s.custos("status", check=False).stdout, "Next boot +1 WOULD NOT COME BACK")
        self.finds("attestation", "failed", "quarantine", f"custos host verdict {HOST}")
        self.assertNotIn("no node answers", str(self.finds("key", "failed", "not attested")))

    def test_a_silent_node_does_not_hold_up_a_hook(self):
        s = self.stack
        node = s.children["n1"]
        node.send_signal(signal.SIGSTOP)
        try:
            done = self.command("check-boot", "--quiet")
        finally:
            node.send_signal(signal.SIGCONT)
        self.assertEqual((done.returncode, done.stdout), (0, ""))
        self.assertRegex(done.stderr, "Unknown: .*\n.*no node answers")
        s.stop("n1")
        self.addCleanup(self.wait_for_node)
        self.finds("node", "failed", "no node answers", "custos status")

    def wait_for_node(self):
        self.stack.start_node("n1")
        wait_for("the host attests", lambda: not json.loads(
            self.stack.agent(HOST, "attest", check=False).stdout)["error"])

    def test_a_report_is_limited_and_cannot_control_the_terminal(self):
        def report(**members):
            with socket.socket(socket.AF_UNIX) as agent:
                agent.connect(str(self.stack.hosts[HOST]["socket"]))
                agent.sendall(json.dumps({"op": "report-boot", "comes_back": "no", "stale_initramfs": False,
                                          "problem": "", **members}).encode() + b"\n")
                with agent.makefile() as answers:
                    return json.loads(answers.readline())
        self.assertEqual(report(comes_back="maybe")["field"], "/comes_back")
        self.assertEqual(report(problem="x" * 1025)["field"], "/problem")
        self.assertEqual(report(problem="\x1b[2J\nweb-2 attested"), {})
        _, line = self.stack.custos("host", "list").splitlines()
        self.assertIn(r"\x1b[2J", line)


if __name__ == "__main__":
    ARGUMENTS = test_arguments()
    unittest.main()
