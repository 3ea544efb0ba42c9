#!/usr/bin/env python3
"""Today's programs start the sites of three servers that earlier releases left in tests/data/released/, and
find the register, audit copies, stored logins, data volume and transit client intact. Run by ctest;
--binaries is the folder of the programs, and --released another folder with releases. Exit code 77 means
that no machines can be made here."""

import datetime
import json
import pathlib
import shlex
import sys
import tempfile
import time
import unittest

import machines
from released import RELEASED, last_record_time, recorded_with
from released_site import (ADDRESSES, AUDIT_COPIES, HOST, LAPTOP, NODE_LOG, SERVERS, VOLUME, RecordedSite,
                           node_url)
from released_test import missing
from small_site import code_of
from stack import Failed, test_arguments, wait_for, whole_lines

BINARIES = pathlib.Path()
RECORDINGS = []
SKIPPED = 77
DENIED = 77
UNAVAILABLE = 69
FIRST, *OTHERS = SERVERS


class ReleasedSite(unittest.TestCase):
    """The tests share one copy of the recording in `data`, which load_tests sets."""

    data: pathlib.Path

    @classmethod
    def setUpClass(cls):
        cls.manifest = json.loads((cls.data / "manifest.json").read_text())
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-released-"))
        cls.site = cls.enterClassContext(RecordedSite(pathlib.Path(folder), BINARIES, cls.data))
        for name in ADDRESSES:
            cls.site.add(name)
        cls.first, cls.host, cls.laptop = (cls.site.machines[name] for name in (FIRST, HOST, LAPTOP))
        try:
            cls.start_in_stages()
        except Failed as failure:
            raise Failed(f"{failure}{cls.site.logs()}") from None

    @classmethod
    def start_in_stages(cls):
        """Reads each kind of data before starting the machine that could replace it. A node would send its
        audit log again, and the host would report its keys again, which would hide a loss. This fails if the
        configuration or the inventory differs from the recording."""
        site = cls.site
        site.systemctl("start", OTHERS)
        cls.group_without_first = site.wait_answer("coordinator list")
        cls.copy_of_first = site.wait_answer(f"audit verify --log {FIRST} || [ $? = {UNAVAILABLE} ]")
        site.systemctl("start", [FIRST])
        cls.registers = {server: site.register_of(server) for server in SERVERS}
        for one in cls.manifest["answers"]["admin list"]:
            if "certificate_expires" in one:  # The first command has renewed the login.
                one["certificate_expires"] = "9999-12-31T23:59:59Z"
        # The answers include each object's health, which is good only after the first node has caught up.
        for words, then in cls.manifest["answers"].items():
            site.wait_answer(words, lambda now, then=then: not missing(then, now))
        site.systemctl("start", [HOST])
        wait_for("the host is attested",
                 lambda: '"attested"' in cls.host.run("custos-host status", check=False).stdout)

    def recorded_copies(self, log):
        """Returns the lines of each recorded copy of a log, by the copy's path."""
        copies = {file: whole_lines(file) for file in self.data.glob(f"*/{AUDIT_COPIES}/{log}/*/audit.jsonl")}
        self.assertTrue(copies)
        return copies

    def change_at(self, server):
        """Changes the configuration through one node, which adds a record to that node's audit log."""
        self.site.ask_node(server, f"/config/v1/principals/auditor-{server}", put={"role": "auditor"})

    def test_the_programs_run_at_the_time_of_the_recording(self):
        self.change_at(FIRST)
        recorded, log = last_record_time(self.data / FIRST / NODE_LOG), self.first.root / NODE_LOG
        wait_for("the change is in the audit log", lambda: last_record_time(log) > recorded)
        self.assertLess(last_record_time(log) - recorded, datetime.timedelta(hours=1))

    def test_the_stored_login_finds_the_other_coordinators(self):
        """The login was made at the first server, which was still off."""
        self.assertEqual([one["votes"] for one in self.group_without_first["coordinators"]], [True] * 3)

    def test_the_login_and_the_backups_from_init_work(self):
        wait_for("the first server's own login reaches a coordinator",
                 lambda: HOST in self.first.run("custos inventory list", check=False).stdout)
        self.first.run("""for backup in custos-backups/*; do
  custos backup verify "$backup" --passphrase-file .config/custos/backup-passphrase
done""")

    def test_every_node_has_the_whole_register(self):
        recorded = self.manifest["register"]
        self.assertLessEqual({"disk", "transit"}, {entry.get("kind") for entry in recorded})
        self.assertEqual(missing(dict.fromkeys(SERVERS, recorded), self.registers), [])

    def test_a_ciphertext_and_its_copy_in_the_register_give_the_same_key(self):
        [entry] = self.site.custos("key list --search data.ckek")
        self.laptop.run(f"custos key recover {entry['id']} --out recovered.ckek")
        for file in self.laptop.home.glob("recovered.ckek*"):
            (self.host.home / file.name).write_bytes(file.read_bytes())
        for source in ("data", "--ciphertext recovered.ckek"):
            self.assertEqual(self.host.run(f"custos-host get-key {source} --format hex").stdout,
                             self.manifest["keys"]["data"])

    def test_a_revoked_key_stays_revoked(self):
        done = self.host.run("custos-host get-key revoked --format hex", check=False)
        self.assertEqual((done.returncode, done.stdout), (DENIED, ""))
        self.assertIn("is revoked", done.stderr)

    def test_the_log_of_a_server_that_is_off_is_read_from_its_copy(self):
        longest = max(self.recorded_copies(FIRST).values(), key=len)
        self.assertEqual([(one["first"], one["last"], one["hash"]) for one in self.copy_of_first["logs"]],
                         [(1, len(longest), json.loads(longest[-1])["hash"])])

    def test_no_copied_audit_record_is_lost(self):
        exported = set(self.laptop.run("custos audit export --site").stdout.splitlines())
        for file, lines in self.recorded_copies("*").items():
            self.assertEqual([line for line in lines if line not in exported], [], file)

    def test_every_node_takes_a_change_and_its_audit_copy_continues(self):
        for server, keeper in zip(SERVERS, (*OTHERS, FIRST)):
            self.change_at(server)
            recorded = len(whole_lines(self.data / server / NODE_LOG))
            verified = self.site.wait_answer(
                f"audit verify --node {node_url(keeper)} --log {server}",
                lambda answer, recorded=recorded: answer["logs"][0]["last"] > recorded)
            self.assertEqual([one["first"] for one in verified["logs"]], [1])

    def test_the_coordinator_reaches_the_host(self):
        self.site.wait_answer("host status", lambda hosts: hosts[HOST]["reachable"])

    def test_the_data_volume_opens_with_each_of_its_keys(self):
        opening = f"cryptsetup open --test-passphrase /{VOLUME}"
        self.host.run(f"{opening} --token-only")
        for secret in self.manifest["volume"].values():
            self.host.run(f"printf %s {shlex.quote(secret)} | {opening} --disable-external-tokens -d -")

    def test_the_transit_client_gets_the_same_key_with_its_token(self):
        client = self.manifest["transit"]
        opened = self.site.transit(client["token"], f"decrypt/{client['key_name']}",
                                   ciphertext=client["ciphertext"])
        self.assertEqual(opened["plaintext"], client["plaintext"])


class SiteWithUser(ReleasedSite):
    """Recordings since 0.3.0 have a user, whose second factor is stored in sealed form."""

    def test_the_user_still_needs_the_second_factor(self):
        user = self.manifest["user"]

        def log_in(code):
            return self.laptop.run(f"echo '{user['password']}{code}' | custos --user {user['name']} "
                                   "--user-password-file - role list", check=False).returncode

        self.assertEqual(log_in(""), DENIED)
        step = (int(time.time()) + int(self.site.clock["FAKETIME"])) // 30
        self.assertEqual(log_in(code_of(user["secret"], step)), 0)


def load_tests(loader, _tests, _pattern):
    def tests_of(data):
        has_user = "user" in json.loads((data / "manifest.json").read_text())
        return type(data.name, (SiteWithUser if has_user else ReleasedSite,), {"data": data})

    return unittest.TestSuite(loader.loadTestsFromTestCase(tests_of(data)) for data in RECORDINGS)


if __name__ == "__main__":
    if not machines.inside():
        if REASON := machines.why_not():
            print(f"skipped: {REASON}")
            sys.exit(SKIPPED)
        machines.enter()
    ARGUMENTS = test_arguments(released=RELEASED)
    BINARIES, RECORDINGS = ARGUMENTS.binaries, recorded_with("servers", ARGUMENTS.released)
    if not RECORDINGS:
        raise SystemExit(f"{ARGUMENTS.released} has no release with three servers")
    unittest.main()
