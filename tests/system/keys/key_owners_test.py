#!/usr/bin/env python3
"""Tries to open a host's keys from other machines, and checks that the owner keeps them through a new
name, a new TPM and a restore. Run by ctest; --binaries is the folder of the programs."""

import base64
import itertools
import json
import pathlib
import re
import shlex
import shutil
import tempfile
import unittest

from administrator import make_native_provider, passphrase_file
from foreign_host import ForeignHost, b64
from released import FAKETIME_SETTINGS, preloaded
from stack import Stack, test_arguments, wait_for

BINARIES = None
USAGE, FORBIDDEN = 64, 77
KERNEL = "6.1.0-1"
CONTEXT = "data"


def version_field(ciphertext):
    """Returns the offset of the field that has the version and the kind of owner."""
    at = 7 + ciphertext[6]
    return at + 2 + int.from_bytes(ciphertext[at:at + 2], "big")


class Site(unittest.TestCase):
    """One node, the provider `disk` with its defaults, and attested hosts."""
    HOSTS = ("web-1", "web-2")
    numbers = itertools.count()

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-owners-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder, BINARIES)
        cls.addClassCleanup(s.close)
        for name in cls.HOSTS:
            s.add_host(name, KERNEL)
        s.start_cluster(("n1",))
        make_native_provider(s, "disk")
        s.trust_and_image(cls.HOSTS[0])
        cls.before_hosts_attest()
        for name in cls.HOSTS:
            s.start_host(name)
        cls.connect_hosts()
        for name in cls.HOSTS:
            s.wait_state(name, "attested")

    @classmethod
    def before_hosts_attest(cls):
        pass

    @classmethod
    def connect_hosts(cls):
        cls.stack.connect_hosts()

    def create(self, host, *options, provider="disk", context=CONTEXT):
        """Returns the ciphertext's file and the key."""
        file = self.folder / f"{next(self.numbers)}.ckek"
        made = self.stack.agent(host, "get-key", "--provider", provider, "--context", context,
                                "--ciphertext-out", file, "--format", "hex", *options)
        return file, made.stdout

    def try_open(self, host, key):
        return self.stack.agent(host, "get-key", "--ciphertext", key[0], "--format", "hex", check=False)

    def opens(self, host, key):
        done = self.try_open(host, key)
        self.assertEqual((done.returncode, done.stdout), (0, key[1]), done.stderr)

    def refused(self, host, key, words="belongs to another host"):
        done = self.try_open(host, key)
        self.assertEqual((done.returncode, done.stdout), (FORBIDDEN, ""), done.stderr)
        self.assertIn(words, done.stderr)
        return done.stderr

    def listed_owners(self, key):
        """Returns the owners that the register shows for a key."""
        return {entry["owner"] for entry in self.stack.custos_json("key", "list", "--search", key[0])}

    def revision(self):
        return self.stack.node_json("n1", "/config/v1/key-providers", linearizable=True)["revision"]

    def owners_of(self, provider):
        return self.stack.node_json("n1", f"/config/v1/key-providers/{provider}")["object"].get("owners")

    def findings_about(self, provider):
        site = json.loads(self.stack.custos("--json", "status", check=False).stdout)
        return {one["code"] for one in site["findings"] if one.get("provider") == provider}

    def make_provider_without_owners(self, name):
        """Returns its document, which is as the first releases and the API of 0.3.0 stored it."""
        make_native_provider(self.stack, name)
        path = f"/config/v1/key-providers/{name}"
        document = self.stack.node_json("n1", path)["object"]
        del document["owners"]
        self.assertEqual(self.stack.put_json("n1", path, document)[0], 200)
        return document

    def follow_advice(self, refusal):
        self.stack.custos(*shlex.split(re.search("`custos (host give-keys [^`]*)`", refusal)[1]))

    def new_mainboard(self, host):
        """Returns the folder of the old TPM."""
        s = self.stack
        s.stop(host)
        old, s.hosts[host]["tpm_dir"] = s.hosts[host]["tpm_dir"], self.folder / f"new-tpm-{host}"
        s.boot(host, KERNEL)
        s.start_host(host)
        self.assertEqual(s.wait_state(host, "failed")["check"], "host-binding")
        return old

    def machine_without_agent(self, label, name, tpm_dir=None):
        s = self.stack
        s.add_host(label, KERNEL)
        if tpm_dir:
            s.hosts[label]["tpm_dir"] = tpm_dir
            s.boot(label, KERNEL)
        machine = s.hosts[label]
        foreign = ForeignHost(machine["dir"] / "keys", machine["tcti"], name, machine["log"],
                              s.admin / "ca.crt")
        foreign.make_keys()
        return foreign

    def asker(self, foreign):
        """Attests a machine, and returns a function with which it calls the provider `disk`."""
        node = self.stack.nodes["n1"]["url"]
        foreign.enrol(node)
        token = foreign.attest(node, node)
        return lambda call, body: foreign.ask_key(node, f"/keys/v1/providers/disk/{call}", body, token)

    @staticmethod
    def item(ciphertext):
        return {"ciphertext": b64(ciphertext), "context": b64(CONTEXT.encode())}


class Owners(Site):
    has_key_server = False

    @classmethod
    def start_key_server(cls):
        if not cls.has_key_server:
            cls.stack.start_kmip()
            cls.has_key_server = True

    def test_another_attested_host_is_refused(self):
        s = self.stack
        self.start_key_server()
        s.create_provider("remote", "--mode", "remote")  # The actor serves it, not the fast path.
        for provider in ("disk", "remote"):
            key = self.create("web-1", provider=provider)
            self.opens("web-1", key)
            self.refused("web-2", key)
        s.custos("host", "quarantine", "web-1", "on")
        self.refused("web-2", key)
        s.custos("host", "quarantine", "web-1", "off", "--yes")
        s.agent("web-1", "attest")

    def test_a_stranger_cannot_open_rewrap_or_relabel_a_stolen_key(self):
        stolen = self.create("web-1")[0].read_bytes()
        ask = self.asker(self.machine_without_agent("thief", "web-999"))
        self.assertEqual(ask("decrypt", self.item(stolen)).status, 403)
        rewrapped = ask("rewrap", {"keys": [self.item(stolen)]}).json()["keys"][0]
        self.assertEqual(rewrapped["error"]["status"], 403)
        own = base64.urlsafe_b64decode(ask("generate", {}).json()["ciphertext"] + "==")
        at = version_field(stolen)
        as_own, as_shared = own[at:at + 16], b"\2\3" + bytes(14)
        as_version_1 = b"\0\0\0\1" + stolen[at + 4:at + 16]
        self.stack.custos("provider", "set", "disk", "--unowned", "open", "--yes")
        for label in (as_own, as_shared, as_version_1):
            forged = self.item(stolen[:at] + label + stolen[at + 16:])
            self.assertIn("does not decrypt", ask("decrypt", forged).json()["detail"])
            # A rewrap fails, or has nothing to do and returns the forgery.
            rewrapped = ask("rewrap", {"keys": [forged]}).json()["keys"][0]
            self.assertEqual(rewrapped.get("ciphertext", forged["ciphertext"]), forged["ciphertext"])
        self.stack.custos("provider", "set", "disk", "--unowned", "refuse")

    def test_sharing_is_a_choice(self):
        s = self.stack
        self.opens("web-2", self.create("web-1", "--owner", "shared"))
        s.custos("host-group", "create", "pair", "--hosts", "web-1")
        key = self.create("web-1", "--owner", "group:pair")
        self.refused("web-2", key, "belongs to a host group")
        outsider = s.agent("web-2", "get-key", "--provider", "disk", "--owner", "group:pair",
                           "--ciphertext-out", self.folder / "never.ckek", check=False)
        self.assertEqual(outsider.returncode, FORBIDDEN, outsider.stderr)
        s.custos("host-group", "set", "pair", "--add", "web-2")
        self.opens("web-2", key)
        (self.folder / "own.key").write_text("ab" * 32)
        s.agent("web-1", "put-key", "--provider", "disk", "--ciphertext", self.folder / "put.ckek",
                "--in", self.folder / "own.key", "--format", "hex")
        self.refused("web-2", (self.folder / "put.ckek", None))

    def test_keys_of_virtual_machines_belong_to_their_host_or_the_machine_group(self):
        s = self.stack
        make_native_provider(s, "machines", "--machines", "db-*")
        own = self.create("web-1", provider="machines", context="machine:db-1")
        self.refused("web-2", own, "custos provider set machines --machine-group")
        self.assertIn("no host group hypervisors", s.custos(
            "provider", "set", "machines", "--machine-group", "hypervisors", "--yes", check=False).stderr)
        s.custos("host-group", "create", "hypervisors", "--hosts", "web-1")
        shared = self.create("web-1", provider="machines", context="machine:db-2")
        self.assertEqual({one["name"]: one["owner"] for one in s.custos_json(
            "key", "list", "--provider", "machines")}, {"db-1": "web-1", "db-2": "group:hypervisors"})
        for key in (own, shared):
            self.opens("web-1", key)
            self.refused("web-2", key, "limited to the host group hypervisors")
        self.assertEqual(s.custos("host-group", "delete", "hypervisors", "--yes", check=False).returncode,
                         FORBIDDEN)
        s.custos("host-group", "set", "hypervisors", "--add", "web-2")
        for key in (own, shared):
            self.opens("web-2", key)

    def test_old_keys_of_virtual_machines_keep_opening_and_are_a_finding(self):
        s = self.stack
        self.make_provider_without_owners("guests")
        file, key = self.create("web-1", provider="guests", context="machine:db-1")
        s.custos("provider", "set", "guests", "--owner", "host")
        rewrapped = s.ask_agent("web-1", op="rewrap-key", provider="guests", context=b64(b"machine:db-1"),
                                ciphertext=b64(file.read_bytes()))["ciphertext"]
        file.write_bytes(base64.urlsafe_b64decode(rewrapped + "=="))
        self.opens("web-2", (file, key))
        self.assertIn("machine-keys-shared", self.findings_about("guests"))
        s.custos("host-group", "create", "both", "--hosts", "web-1,web-2")
        s.custos("provider", "set", "guests", "--machine-group", "both", "--yes")
        self.opens("web-2", (file, key))
        self.assertNotIn("machine-keys-shared", self.findings_about("guests"))

    def test_a_root_key_opens_in_no_running_system(self):
        s = self.stack
        self.start_key_server()
        s.create_provider("encrypting", "--mode", "remote")  # The actor serves it, not the fast path.
        make_native_provider(s, "plain")
        for provider in ("plain", "encrypting"):
            volume = {"provider": provider, "context": b64(b"root:0b8f2f0e-5c1d-4a57-9a53-3d2b1c6e7f80")}
            volume["ciphertext"] = s.ask_agent("web-1", op="generate", **volume)["ciphertext"]
            self.assertEqual(s.ask_agent("web-1", op="decrypt", **volume).get("check"), "gate-phase")
            renamed = {**volume, "context": b64(b"root:")}
            self.assertNotIn("key", s.ask_agent("web-1", op="decrypt", **renamed))
            rewrapped = s.ask_agent("web-1", op="rewrap-key", **volume)
            self.assertEqual({"not_opened", "key", "error"} & set(rewrapped), set())
            own = s.ask_agent("web-1", op="own-keys", query={"context": volume["context"]})["keys"][0]
            self.assertEqual((own["opens"], own["needs_initramfs"]), (True, True))
            self.assertEqual(s.ask_agent("web-1", op="decrypt", **volume).get("check"), "gate-phase")
            self.assertEqual(self.findings_about(provider), set())
        self.opens("web-1", self.create("web-1", context="root:not-a-volume"))

    def test_a_repeated_hand_over_changes_nothing_and_only_a_loss_needs_consent(self):
        s = self.stack
        key = self.create("web-2")
        for option, needs_consent in (((), False), (("--move",), True), (("--undo",), True)):
            command = ("host", "give-keys", "web-2", "web-1", *option)
            before = self.revision()
            if needs_consent:
                self.assertEqual(s.custos(*command, check=False).returncode, USAGE)
                self.assertEqual(self.revision(), before)
            s.custos(*command, *["--yes"] * needs_consent)
            after = self.revision()
            self.assertGreater(after, before)
            s.custos(*command)
            self.assertEqual(self.revision(), after, option)
        self.opens("web-2", key)

    def test_a_refused_or_repeated_creation_makes_no_key(self):
        s = self.stack

        def keys_made():
            return [r for r in s.audit_records("n1") if r.get("action") == "provider.make_native_key"]
        before, revision = keys_made(), self.revision()
        again = s.custos("provider", "create", "disk", "--native", check=False)
        self.assertEqual((again.returncode, again.stderr.count("already exists with these")), (0, 1))
        self.assertNotIn("gives out no keys", again.stderr)
        for arguments in (("disk", "--hosts", "web-1"), ("new", "--claim", "colour=red")):
            refused = s.custos("provider", "create", *arguments, "--native", check=False)
            self.assertEqual(refused.returncode, 1, refused.stderr)
        self.assertIn("there is no provider", s.custos("provider", "delete", "new", check=False).stderr)
        self.assertEqual(self.revision(), revision)
        s.custos("provider", "create", "new", "--native")
        wait_for("the record of the new key", lambda: keys_made() != before)
        self.assertEqual(len(keys_made()), len(before) + 1)
        s.custos("provider", "delete", "new", "--yes")

    def test_a_provider_from_the_api_has_owners(self):
        s = self.stack
        server = {"name": "kms", "address": {"hostname": "127.0.0.1", "port": 1}}
        spec = {"provider": "vmware", "master_key_id": "1",
                "key_server": {"type": "KMIP", "kmip_server": {"servers": [server]}}}

        def create():
            return s.run("curl", "--silent", "--noproxy", "*", "--cacert", s.admin / "trusted.pem", "--cert",
                         s.admin / "admin.crt", "--key", s.admin / "admin.key", "--json", json.dumps(spec),
                         f"https://127.0.0.1:{s.coordinator_port}/api/vcenter/trusted-infrastructure/"
                         "trust-authority-clusters/demo/kms/providers").stdout
        self.assertEqual(create(), '"vmware"')
        self.addCleanup(s.custos, "provider", "delete", "vmware", "--yes")
        self.assertEqual(self.owners_of("vmware"), {"new_keys": "host", "unowned": "refuse"})
        self.assertIn("ALREADY_EXISTS", create())

    def test_a_hand_over_covers_existing_keys_only_and_is_audited(self):
        s = self.stack
        before = self.create("web-1")
        s.custos("host", "give-keys", "web-1", "web-2")
        after = self.create("web-1")
        self.opens("web-2", before)
        self.opens("web-1", before)
        self.refused("web-2", after)
        self.assertEqual(self.listed_owners(before), {"web-1"})
        s.custos("host", "give-keys", "web-1", "web-2", "--move", "--yes")
        self.opens("web-2", after)
        self.assertEqual(self.listed_owners(after), {"web-2"})
        self.refused("web-1", after)
        self.opens("web-1", self.create("web-1"))
        s.custos("host", "give-keys", "web-1", "web-2", "--undo", "--yes")
        for key in (before, after):
            self.opens("web-1", key)
            self.refused("web-2", key)
            self.assertEqual(self.listed_owners(key), {"web-1"})
        log = self.folder / "coordinator" / "data" / "audit" / "audit.jsonl"
        record = json.loads(wait_for("the record", lambda: [
            line for line in log.read_text().splitlines() if "Hosts.giveKeys" in line])[0])
        self.assertEqual(record["actor"], "admin")
        for host in self.HOSTS:
            self.assertIn(host, record["object"] + record["detail"])

    def test_old_ciphertexts_get_an_owner_after_the_switch(self):
        s = self.stack
        document = self.make_provider_without_owners("old")
        original = self.create("web-1", provider="old")
        self.opens("web-2", original)
        mine = (self.folder / "mine.ckek", original[1])
        for suffix in ("", ".context"):
            shutil.copy(f"{original[0]}{suffix}", f"{mine[0]}{suffix}")

        def run_advice(option):
            status = s.custos("status", check=False).stdout
            advice = re.search(rf"custos (provider set old {option} \w+)", status)
            s.custos(*advice[1].split(), "--yes")
        s.stop("web-1")
        s.hosts["web-1"]["options"] = ("--rewrap", mine[0])
        s.start_host("web-1")
        s.wait_state("web-1", "attested")
        s.custos("provider", "set", "old", "--owner", "shared", "--yes")  # It must not prevent a later claim.
        s.agent("web-1", "rewrap")
        self.assertEqual(s.put_json("n1", "/config/v1/key-providers/old", document)[0], 200)
        run_advice("--owner")
        self.opens("web-2", original)
        s.agent("web-1", "rewrap")
        self.opens("web-1", mine)
        self.refused("web-2", mine)
        self.assertEqual([r["actor"] for r in s.audit_records("n1") if r["action"] == "key.claim"], ["web-1"])
        run_advice("--unowned")
        self.refused("web-2", original, "has no owner")
        self.opens("web-1", mine)
        self.assertNotIn("provider set old", s.custos("status", check=False).stdout)

    def test_a_file_without_owners_does_not_remove_them(self):
        s = self.stack
        file = self.folder / "old.json"
        file.write_text(json.dumps({"custos": 1, "trust_authority_clusters": {"demo": {"key_providers": {
            "disk": {"type": "native", "limits": {"burst": 400}}, "applied": {"type": "native"},
            "partial": {"type": "native", "owners": {"machine_group": "a"}}}}}}))
        s.custos("apply", "-f", file)
        file.write_text(file.read_text().replace('"a"', '"b"'))
        s.custos("apply", "-f", file, "--yes")
        s.custos("apply", "-f", file, "--dry-run")
        for name in ("disk", "applied", "partial"):
            self.assertEqual(s.custos_json("provider", "show", name)["custos"]["owners"]["new_keys"], "host")

    def test_only_a_file_that_says_so_opens_keys_without_an_owner(self):
        s, file = self.stack, self.folder / "unowned.json"

        def apply(*options, **owners):
            file.write_text(json.dumps({"custos": 1, "trust_authority_clusters": {"demo": {"key_providers": {
                "filed": {"type": "native", "owners": {"new_keys": "host", **owners}}}}}}))
            return s.custos("apply", "-f", file, *options, check=False).returncode, self.owners_of("filed")
        refusing = {"new_keys": "host", "unowned": "refuse"}
        self.assertEqual([apply(), apply(), apply("--dry-run")], [(0, refusing)] * 3)
        self.assertEqual(apply(unowned="open"), (USAGE, refusing))
        self.assertEqual([apply(option, unowned="open") for option in ("--yes", "--dry-run")],
                         [(0, {"new_keys": "host"})] * 2)


class Unowned(Site):
    def run_round(self, days):
        """Restarts the coordinator so many days ahead, and waits until it has looked at the providers."""
        s, marker = self.stack, f"marker-{next(self.numbers)}"
        s.custos("provider", "create", marker, "--native", "--unowned", "open")
        s.stop("coordinator")
        clock = {"LD_PRELOAD": preloaded(self.folder / "before_faketime.so"), "FAKETIME": f"+{days}d",
                 **FAKETIME_SETTINGS}
        s.before["coordinator"] = ("env", *(f"{name}={value}" for name, value in clock.items()))
        s.start_coordinator()
        wait_for("the round is stored", lambda: any(
            f'"{marker}":{{"step"'.encode() in log.read_bytes()
            for log in (self.folder / "coordinator/data").rglob("*.log")), 120)

    def test_keys_without_an_owner_end_only_once_nothing_depends_on_them(self):
        s, names = self.stack, ("single", "shared", "used", "unused")
        for name in names:
            self.make_provider_without_owners(name)
        keys = {name: self.create("web-1", provider=name) for name in names[:3]}
        self.opens("web-2", keys["shared"])
        for name in names[2:]:
            s.custos("provider", "set", name, "--owner", "host")
        before = {name: self.owners_of(name) for name in names}
        self.assertEqual([self.findings_about(name) for name in names],
                         [{"keys-shared"}] * 2 + [{"old-keys-shared"}] * 2)
        self.run_round(0)
        self.assertEqual({name: self.owners_of(name) for name in names}, before)

        for host in self.HOSTS:
            s.agent(host, "attest")
        s.stop("web-2")  # It may have a disk that the register does not know.
        self.run_round(31)
        self.assertEqual({name: self.owners_of(name) for name in names}, before)

        s.start_host("web-2")
        s.wait_state("web-2", "attested")
        self.run_round(31)
        self.assertEqual({name: self.owners_of(name) for name in names}, {
            **before, "single": {"new_keys": "host"}, "unused": {"new_keys": "host", "unowned": "refuse"}})
        for key in keys.values():
            self.opens("web-1", key)
        self.opens("web-2", keys["shared"])


class Life(Site):
    def test_keys_follow_a_new_name_and_a_new_tpm_and_leave_the_old_tpm(self):
        s = self.stack
        key = self.create("web-1")
        s.custos("host", "rename", "web-1", "shop-1")
        s.stop("web-1")
        s.stop("tpm-web-1")
        s.hosts["shop-1"] = s.hosts.pop("web-1")
        s.boot("shop-1", KERNEL)
        s.start_host("shop-1")
        s.wait_state("shop-1", "attested")
        self.opens("shop-1", key)
        old_tpm = self.new_mainboard("shop-1")
        s.custos("host", "replace-tpm", "shop-1", "--yes")
        self.opens("shop-1", key)
        self.assertEqual(self.listed_owners(key), {"shop-1"})
        ask = self.asker(self.machine_without_agent("buyer", "web-1", old_tpm))
        self.assertEqual(ask("decrypt", self.item(key[0].read_bytes())).status, 403)

    def test_a_new_machine_with_the_same_name_needs_a_hand_over(self):
        s = self.stack
        key = self.create("web-2")
        self.new_mainboard("web-2")
        s.custos("host", "forget", "web-2", "--yes")
        s.agent("web-2", "attest")
        self.follow_advice(self.refused("web-2", key))
        self.opens("web-2", key)


class TakenTpm(Site):
    def test_a_tpm_that_another_host_is_bound_to_gets_no_keys(self):
        s = self.stack
        key = self.create("web-1")
        own = s.hosts["web-1"]["tpm_dir"]
        for name in ("web-1", "web-2", "tpm-web-2"):
            s.stop(name)
        s.hosts["web-1"]["tpm_dir"] = s.hosts["web-2"]["tpm_dir"]
        s.boot("web-1", KERNEL)
        s.start_host("web-1")
        s.wait_state("web-1", "failed")
        done = s.custos("host", "replace-tpm", "web-1", "--yes", check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("still bound to host web-2", done.stderr)
        self.assertEqual(s.node_json("n1", "/config/v1/key-holders")["objects"], [])

        # The administrator forgets web-2 and replaces the TPM, and later puts the first one back.
        s.custos("host", "forget", "web-2", "--yes")
        s.custos("host", "replace-tpm", "web-1", "--yes")
        s.stop("web-1")
        s.custos("host", "forget", "web-1", "--yes")
        s.hosts["web-1"]["tpm_dir"] = own
        s.boot("web-1", KERNEL)
        s.start_host("web-1")
        s.wait_state("web-1", "attested")
        self.follow_advice(self.refused("web-1", key))
        self.opens("web-1", key)


class Restore(Site):
    def test_keys_open_after_a_restore_from_before_the_host_joined(self):
        s = self.stack
        s.custos("host", "give-keys", "web-1", "web-2")  # The backup does not know the next generation.
        key = self.create("web-1")
        s.stop("n1")
        node = s.nodes["n1"]
        shutil.rmtree(node["dir"])
        s.custos("backup", "restore", self.folder / "early.custos-backup",
                 "--passphrase-file", passphrase_file(s), "--data-dir", node["dir"],
                 "--node-name", "n1", "--addresses", "127.0.0.1,localhost",
                 "--cluster-address", f"127.0.0.1:{node['link_seen']}", "--take-over", "--node-key", "file")
        s.start_node("n1")
        for host in self.HOSTS:
            wait_for(f"{host} attests",
                     lambda host=host: s.agent(host, "attest", check=False).returncode == 0)
        self.opens("web-1", key)
        self.refused("web-2", key)

    @classmethod
    def before_hosts_attest(cls):
        cls.stack.custos("backup", "create", "--node", cls.stack.nodes["n1"]["url"], "--out",
                         cls.folder / "early.custos-backup", "--passphrase-file", passphrase_file(cls.stack))


class ClosedEnrolment(Site):
    HOSTS = ("web-1",)  # It is added by the administrator after enrolment was closed.

    @classmethod
    def before_hosts_attest(cls):
        s = cls.stack
        status = s.custos("status", check=False).stdout
        advice = re.search("custos (trust settings --open-enrolment false)", status)
        s.custos(*advice[1].split())

    @classmethod
    def connect_hosts(cls):
        s, host = cls.stack, cls.stack.hosts["web-1"]
        s.connect_hosts([])
        s.custos("inventory", "add-member", "fleet", "web-1", "--url", f"https://127.0.0.1:{host['port']}",
                 "--certificate", host["dir"] / "data" / "host.crt", "--yes")

    def test_only_hosts_that_joined_or_were_added_attest(self):
        s = self.stack
        with self.assertRaisesRegex(AssertionError, "host-not-admitted"):
            self.asker(self.machine_without_agent("stranger", "web-999"))
        s.add_host("web-2", KERNEL)
        s.start_host("web-2", managed=False)
        s.custos("host", "join-token", "--out", self.folder / "token")
        s.agent("web-2", "join", (self.folder / "token").read_text().strip(), "--wait-seconds", 60)
        key = self.create("web-2")

        s.custos("host", "forget", "web-2", "--yes")
        self.assertNotEqual(self.try_open("web-2", key).returncode, 0)
        with self.assertRaisesRegex(AssertionError, "host-not-admitted"):
            self.asker(self.machine_without_agent("namesake", "web-2"))
        self.assertTrue(s.custos_json("host", "admit", "web-2")["attested"])
        self.opens("web-2", key)

    def test_a_replaced_tpm_is_admitted(self):
        key = self.create("web-1")
        self.new_mainboard("web-1")
        self.stack.custos("host", "replace-tpm", "web-1", "--yes")
        self.opens("web-1", key)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
