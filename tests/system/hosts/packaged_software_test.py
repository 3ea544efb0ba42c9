#!/usr/bin/env python3
"""Hosts that run only packaged software, with real apt, dpkg and gpgv, and the IMA log of a software TPM."""

import base64
import hashlib
import json
import pathlib
import time

from administrator import make_native_provider
from apt_site import AptRoot, Repository, Signer, make_package, program
from ima_lists import entry, files, measure
from joined_site import KERNEL, JoinedSiteTest, main
from stack import Stack, wait_for

POLICY = pathlib.Path(__file__).resolve().parents[3] / "packaging/software/policy-1"


def sha256(content):
    return hashlib.sha256(content).hexdigest()


def base64url(content):
    return base64.urlsafe_b64encode(content).rstrip(b"=").decode()


def loaded(path, content):
    return entry(path, hashlib.sha256(content).digest())


def packaged(name, version):
    return loaded(f"/usr/bin/{name}", program(name, version))


MARKER = loaded("/usr/libexec/custos-software/policy-1", POLICY.read_bytes())


class Software(JoinedSiteTest):
    def setUp(self):
        super().setUp()
        self.signer = self.new_signer("signer")
        self.repository = Repository(self.folder / "repository", self.signer)
        self.repository.add("shell", "1")
        self.apt = AptRoot(self.folder / "root", self.repository)
        self.update()
        self.apt_get("install", "shell")
        self.custos("software", "trust", "test", "--keyring", self.signer.keyring, "--codenames", "stable",
                    "--origin", "Test")
        self.on_host("on", "--no-rebuild")
        self.boot(MARKER, packaged("shell", "1"))
        make_native_provider(self.stack, "secrets")
        self.custos("provider", "set", "secrets", "--claim", "software=packaged", "--yes")

    def new_signer(self, name):
        signer = Signer(self.folder / name)
        self.addCleanup(signer.close)
        return signer

    def apt_get(self, *arguments):
        return self.stack.run("apt-get", "-y", *arguments, env=self.apt.environment)

    def update(self):
        self.repository.publish()
        self.apt.forget_lists()
        self.apt_get("update")

    def on_host(self, *arguments, check=True):
        return self.stack.run(*self.stack.agent_command("web-1", "software", *arguments), check=check,
                              env=self.apt.environment)

    def boot(self, *entries):
        s = self.stack
        s.stop("web-1")
        s.boot("web-1", KERNEL)
        s.hosts["web-1"]["ima"].write_bytes(b"")
        self.load(*entries, begin=True)

    def load(self, *entries, begin=False):
        if "web-1" in self.stack.children:
            self.stack.stop("web-1")
        measure(self.stack.hosts["web-1"], entries, begin)
        self.start_agent("web-1")
        self.stack.wait_state("web-1", "attested")

    def refusal(self, provider="secrets"):
        """Returns why the host gets no key, or an empty text if it gets one."""
        answer = self.stack.ask_agent("web-1", op="generate", provider=provider)
        return "" if "key" in answer else answer["message"]

    def verdict(self):
        return self.stack.custos_json("software", "list")["hosts"][0]

    def findings(self):
        site = json.loads(self.custos("--output", "json", "status", check=False).stdout)
        return {one["code"] for one in site["findings"] if one["code"].startswith("software")}

    def offer(self, package, release, index=None, content=None):
        """Uploads as a hostile host would. Returns the refusal, or an empty text."""
        index = index or self.repository.index()
        digest = sha256(package.read_bytes())
        parts = {sha256(index): index, digest: content or package.read_bytes()}
        offer = {"package": digest, "index": sha256(index), "release": base64url(release)}

        def step():
            answer = self.stack.ask_agent("web-1", op="upload", call="offer", node="", body=offer)
            if wanted := answer.get("answer", {}).get("wants"):
                answer = self.stack.ask_agent("web-1", op="upload", call="part", node="", body={
                    "file": wanted, "offset": 0, "data": base64url(parts[wanted])})
            return answer if "error" in answer or answer["answer"]["is_stored"] else None
        return wait_for("the node decides", step).get("message", "")

    def test_an_upgrade_needs_nobody_and_a_foreign_file_ends_the_keys_until_it_is_allowed(self):
        self.assertEqual(self.refusal(), "")
        self.repository.add("shell", "2", compression="zstd")
        self.update()
        self.assertIn("uploaded shell_2_all.deb", self.apt_get("upgrade").stderr)
        self.load(packaged("shell", "2"))
        self.assertEqual((self.refusal(), self.findings()), ("", set()))

        self.load(loaded("/dev/shm/.x\x1b[2J", b"x"), loaded("/usr/bin/shell", b"edited"))
        self.assertIn("/usr/bin/shell (differs from shell 2)", self.refusal())
        self.assertEqual(self.refusal("disk"), "", "other providers go on")
        self.assertRegex(self.custos("software", "list"),
                         r"web-1 +/dev/shm/\.x\\x1b\[2J +\w+ +in no known package")
        self.assertEqual(self.findings(), {"software-foreign"})
        self.assertIn("To allow it: custos software list web-1",
                      self.custos("provider", "why", "secrets", "web-1"))
        self.assertIn("Foreign files", self.custos("report", check=False).stdout)

        self.custos("host-group", "create", "db", "--hosts", "db-*")
        self.custos("software", "allow", "web-1:/usr/bin/shell", f"web-1:{sha256(b'x')[:12]}", "--group",
                    "db")
        self.assertIn("/dev/shm/.x", self.refusal(), "the host is not in that group")
        self.assertIn("has allowed files",
                      self.custos("host-group", "delete", "db", "--yes", check=False).stderr)
        self.script("software", "allow", sha256(b"x"), "--group", "", code=64)
        self.custos("software", "allow", "web-1:/usr/bin/shell", sha256(b"x"))
        self.assertEqual((self.refusal(), self.findings()), ("", set()))

        self.assertIn("web-1", self.script("software", "disallow", sha256(b"x"), "--yes").stderr,
                      "the guard warns")
        self.assertEqual(self.findings(), {"software-foreign"})
        self.assertIn("/dev/shm/.x", self.refusal())
        self.boot(MARKER, packaged("shell", "2"))
        self.assertEqual((self.refusal(), self.findings()), ("", {"software-earlier"}))

    def test_a_ban_names_who_has_run_the_version_and_can_be_undone(self):
        self.repository.add("shell", "2")
        self.update()
        self.apt_get("upgrade")
        self.assertEqual(self.stack.custos_json("software", "ban", "shell", "2"), [])
        banned = self.script("software", "ban", "shell-source", "1", "--yes")
        self.assertRegex(banned.stdout, "web-1 +shell +1 +this-boot")
        self.assertIn("secrets", banned.stderr, "the guard names what the host loses")
        self.assertEqual(self.verdict()["software"]["state"], "foreign")
        self.assertIn("/usr/bin/shell (from shell 1, which is banned)", self.refusal())
        self.custos("undo", self.last_change(), "--yes")
        self.assertEqual(self.refusal(), "")
        self.custos("software", "unban", "shell", "2", "--yes")
        self.boot(MARKER, packaged("shell", "2"))
        self.assertRegex(self.custos("software", "list", "--package", "shell"), "shell +1 +earlier-boot")
        self.custos("software", "distrust", "test", "--yes")
        self.assertIn("whose source is not trusted", self.refusal())

    def test_a_ban_outweighs_an_allowance_and_finds_a_host_with_many_foreign_files(self):
        self.load(packaged("tool", "1"))
        self.custos("software", "allow", "web-1:/usr/bin/tool")
        for name in ("tool", "late"):
            self.custos("software", "add", self.repository.add(name, "1"))
        banner = self.user_with("TrustedAdmin.ConfigureHostMetadata")
        self.assertEqual(banner("software", "ban", "tool", "--yes").returncode, 0,
                         "although it cannot list the hosts")
        self.assertIn("tool 1, which is banned", self.refusal())
        self.assertIn("outweighs",
                      self.custos("software", "allow", "web-1:/usr/bin/tool", check=False).stderr)
        self.assertIn("is banned",
                      self.custos("software", "remove", "tool", "1", "--yes", check=False).stderr)
        self.custos("software", "ban", "late", "--reason", "a backdoor")
        self.custos("software", "ban", "late")
        self.assertIn("a backdoor", self.custos("software", "rules"))
        self.load(*files(40), packaged("late", "1"))
        self.assertRegex(self.custos("software", "list", "--package", "late"), "web-1 +late +1 +this-boot")

    def test_a_shared_file_names_both_versions_and_the_history_follows_a_rename(self):
        self.custos("software", "add",
                    self.repository.add("shell", "2", files={"usr/bin/shell": program("shell", "1")}))
        banned = self.script("software", "ban", "shell", "1")
        self.assertNotIn("secrets", banned.stderr, "the host keeps its keys")
        self.assertRegex(self.custos("software", "list", "--package", "shell"),
                         r"1 +possibly\s+web-1 +shell +2 +poss")
        self.load(loaded("/tmp/x", b"x"))
        self.boot(MARKER)
        self.wait_connected("web-1")
        self.custos("host", "rename", "web-1", "web-9", "--yes")
        self.stack.stop("n1")
        self.stack.start_node("n1")
        self.assertRegex(self.custos("software", "list"), "web-9 +/tmp/x .* in an earlier boot")

    def test_forged_expired_and_foreign_indexes_are_refused(self):
        r = self.repository
        self.custos("software", "trust", "test", "--keyring", r.signer.keyring, "--codenames", "stable,next")
        old_index, old_release = r.index(), r.release()
        package = r.add("tool", "1")
        good = r.release()
        for why, arguments in (
                ("no valid signature", [r.release(self.new_signer("stranger"))]),
                ("no valid signature", [good.replace(b"Origin: Test", b"Origin: Test ")
                                        .replace(b"Components: main", b"Components: evil")]),
                ("not signed", [good + old_release]),
                ("not signed", [b"Codename: stable\n"]),
                ("not of a trusted source", [r.release(codename="unstable")]),
                ("not of a trusted source", [r.release(origin="Other")]),
                ("expired", [r.release(age_days=8)]),
                ("not one that the signed index names", [old_release]),
                ("does not list this package", [old_release, old_index]),
                ("does not have the digest", [good, None, bytes(package.stat().st_size)])):
            self.assertIn(why, self.offer(package, *arguments))
        self.assertEqual([one["package"] for one in self.stack.custos_json("software", "packages")],
                         ["shell"])
        self.assertEqual(self.offer(package, r.release(age_days=40, valid_days=99)), "")
        self.assertIn("was replaced", self.offer(r.add("tool", "0"), r.release(age_days=50, valid_days=99)))

    def test_only_a_policy_from_before_the_first_program_counts(self):
        self.boot(packaged("shell", "1"))
        self.assertIn("custos-host software on", self.refusal())
        self.assertEqual(self.findings(), {"software-stopped"})
        self.load(MARKER)
        self.assertIn("did not begin to measure", self.refusal())
        self.assertEqual(self.findings(), {"software-unproven"})

        self.boot(MARKER, packaged("shell", "1"))
        log = self.stack.hosts["web-1"]["ima"]
        clean = log.read_bytes()
        self.load(loaded("/tmp/x", b"x"))
        self.stack.stop("web-1")
        log.write_bytes(clean)
        self.load()
        self.assertIn("its TPM does not confirm", self.refusal())
        self.assertEqual([one["path"] for one in self.verdict()["software"]["files"]], ["/tmp/x"])

    def test_a_long_log_goes_in_parts_and_many_foreign_files_are_counted(self):
        self.load(*files(1500, name_bytes=3000))
        self.assertIn("and 1492 more", self.refusal())
        own = make_package(self.folder, "own", "1", {f"data/{i}": b"%d" % i for i in range(1500)}, "gzip")
        self.custos("software", "add", own)
        self.assertEqual(self.refusal(), "")
        self.custos("software", "remove", "own", "1", "--yes")
        self.assertIn("and 1492 more", self.refusal())

    def test_apt_goes_on_while_the_site_is_away(self):
        package = self.repository.add("shell", "2")
        self.update()
        self.stack.stop("n1")
        self.assertIn("They are kept", self.apt_get("upgrade").stderr)
        package.unlink()  # The mirror has moved on.
        self.update()
        self.stack.start_node("n1")
        self.assertEqual(self.verdict()["software"]["state"], "packaged", "the node has kept its record")
        self.load(packaged("shell", "2"))
        self.assertIn("/usr/bin/shell", self.refusal())
        self.on_host("upload", "--if-needed")
        self.assertEqual(self.refusal(), "")
        damaged = self.apt.folder / "var/lib/apt/custos-queue/batch"
        damaged.mkdir()
        (damaged / package.name).touch()
        self.assertIn("has all installed packages", self.on_host("upload").stdout)
        self.on_host("off", "--no-rebuild", "--yes")
        self.assertEqual(list(self.apt.folder.glob("etc/apt/apt.conf.d/*")), [])

    def test_root_disks_and_kept_keys_never_depend_on_software(self):
        for option in (("--claim", "software=packaged", "--claim", "phase=initramfs"),
                       ("--days-without-node", 1)):
            self.assertIn("no claim about software",
                          self.custos("provider", "set", "secrets", *option, "--yes", check=False).stderr)
        root = {"op": "generate", "context": base64url(b"root:" + 36 * b"a"), "label": {"kind": "root"}}
        self.assertIn("never open a root disk",
                      self.stack.ask_agent("web-1", provider="secrets", **root)["message"])
        self.assertIn("key", self.stack.ask_agent("web-1", provider="disk", **root))
        self.assertIn("root disk of web-1",
                      self.custos("provider", "set", "disk", "--claim", "software=packaged",
                                                        "--yes", check=False).stderr)

    def test_the_catalogue_survives_a_rekey_and_a_restore(self):
        s = self.stack
        self.load(loaded("/opt/own", b"own"))
        self.custos("software", "allow", "web-1:/opt/own")
        self.custos("software", "ban", "tool")
        before = [s.custos_json("software", what) for what in ("rules", "packages")]
        phrase, backup = self.folder / "phrase", self.folder / "site.custos-backup"
        phrase.write_text("a passphrase of many words\n")
        phrase.chmod(0o600)
        self.custos("backup", "create", "--node", s.nodes["n1"]["url"], "--out", backup, "--passphrase-file",
                    phrase)
        stored = [s.node_json("n1", f"/config/v1/software-{kind}")["objects"]
                  for kind in ("sources", "bans", "allowances", "packages")]

        def on_laptop(*words):
            return s.run(self.binaries / "custos", *words,
                         env={"HOME": str(self.folder),
                              "XDG_CONFIG_HOME": str(self.folder / "laptop")}).stdout
        on_laptop("login", self.custos("admin", "token", "ann", "--role", "administrator").strip())
        on_laptop("cluster", "rekey", "--yes", "--passphrase-file", phrase)
        began = time.time()
        wait_for("the host attests under the new keys",
                 lambda: s.agent("web-1", "attest", check=False).returncode == 0
                 and s.status_of("web-1")["last_attested"] > began and not self.refusal())
        self.assertEqual([json.loads(on_laptop("--json", "software", what)) for what in ("rules",
                                                                                         "packages")], before)

        s.stop("n1")
        restored = Stack(self.folder / "restored", self.binaries)
        restored.folder.mkdir(exist_ok=True)
        self.addCleanup(restored.close)
        restored.restore(backup, phrase, s.admin)
        self.assertEqual([restored.node_json("n1", f"/config/v1/software-{kind}")["objects"]
                          for kind in ("sources", "bans", "allowances", "packages")], stored)


if __name__ == "__main__":
    main()
