#!/usr/bin/env python3
"""Only the keys on the site's list get in, and a site can ask for more (docs/authority/people.md)."""

import hashlib
import json
import subprocess
import time

from released import FAKETIME_SETTINGS, preloaded
from small_site import SmallSite, code_of, main
from stack import wait_for

ALLOWED, REFUSED = [200, 200], [403, 403]


def key_id(person):
    return hashlib.sha256(subprocess.run(["openssl", "pkey", "-in", f"{person}.key", "-pubout", "-outform",
                                          "DER"], capture_output=True, check=True).stdout).hexdigest()


class KeySite(SmallSite):
    def statuses(self, person):
        return [self.call(port, line, person=person)[0] for port, line in (
            (self.node, "GET /cluster/v1/status"), (self.coordinator, "GET /api/custos/v1/clusters"))]

    def run_as(self, person, *words):
        return self.stack.custos(*words, check=False, environment={
            "CUSTOS_CERT": f"{person}.crt", "CUSTOS_KEY": f"{person}.key"} if person else None)

    def certify(self, name, folder, by=None):
        done = self.run_as(by, "cluster", "certificate", "--name", name, "--out-dir", self.folder / folder,
                           "--role", "administrator", "--node", self.stack.nodes["n1"]["url"])
        self.assertEqual(done.returncode, 0, done.stderr)
        return self.folder / folder / name

    def log_in(self, token, laptop):
        self.stack.run(self.stack.binaries / "custos", "login", token.strip(),
                       env={"XDG_CONFIG_HOME": str(self.folder / laptop)})
        return self.folder / laptop / "custos/context/admin"

    def keys_of(self, name):
        [person] = (one for one in self.stack.custos_json("admin", "list") if one["name"] == name)
        return {key["id"]: key for key in person["keys"]}

    def secret_file(self, name="passphrase"):
        (file := self.folder / name).write_text("twelve bytes and more")
        file.chmod(0o600)
        return file

    def back_up(self, person=None, folder="backup"):
        return self.run_as(person, "backup", "create", "--out", self.folder / folder, "--passphrase-file",
                           self.secret_file())


class Keys(KeySite):
    def test_the_list_has_each_key_with_its_maker_and_last_use(self):
        ann = self.add_person("ann")
        cleo = self.log_in(self.run_as(ann, "admin", "token", "cleo", "--role", "auditor").stdout, "laptop")
        again = self.run_as(None, "admin", "add", "ann", "--out-dir", self.folder / "x")
        self.assertNotEqual(again.returncode, 0)
        bob = self.add_person("bob")
        self.assertEqual([(key["id"], key["by"], "last_used" in key)
                          for name in ("ann", "bob", "cleo") for key in self.keys_of(name).values()],
                         [(key_id(ann), "admin", True), (key_id(bob), "admin", False),
                          (key_id(cleo), "ann", True)])
        self.call(self.node, "GET /cluster/v1/status", person=bob)
        wait_for("a use at a node is listed", lambda: "last_used" in self.keys_of("bob")[key_id(bob)])
        self.assertIn(key_id(cleo)[:12], self.stack.custos("admin", "list", "--keys"))

    def test_one_laptop_is_removed_without_its_owner(self):
        lost, kept = self.add_person("ann"), self.certify("ann", "second")
        token = self.run_as(lost, "admin", "token", "thief", "--role", "administrator").stdout
        self.assertEqual(self.run_as(lost, "cluster", "token").returncode, 0)
        self.assertEqual(self.statuses(kept), ALLOWED)
        self.assertIn("--force",
                      self.run_as(lost, "admin", "remove", "ann", "--key-id", key_id(lost), "--yes").stderr)
        self.stack.custos("admin", "remove", "ann", "--key-id", key_id(lost)[:12], "--yes")
        self.assertEqual((self.statuses(lost), self.statuses(kept)), (REFUSED, ALLOWED))
        self.assertEqual(list(self.keys_of("ann")), [key_id(kept)])
        self.assertRaisesRegex(Exception, "revoked", self.log_in, token, "thief")
        self.assertEqual(json.loads(self.call(self.node, "GET /cluster/v1/tokens")[1])["tokens"], [])
        self.assertIn("has access already", self.run_as(None, "admin", "token", "ann").stderr)

        self.stack.custos("admin", "remove", "ann", "--key-id", key_id(kept), "--yes")
        self.assertIn("is an administrator",
                      self.run_as(None, "admin", "token", "ann", "--role", "auditor").stderr)
        new = self.log_in(self.stack.custos("admin", "token", "ann", "--yes"), "new")
        self.assertEqual([self.statuses(one) for one in (lost, kept, new)], [REFUSED, REFUSED, ALLOWED])

    def test_no_record_passes_a_person_off_as_custos_or_shows_what_did_not_happen(self):
        self.certify("eve", "eve", by=self.certify("restore", "restore"))
        self.assertEqual([key["by"] for key in self.keys_of("eve").values()], ["person:restore"])
        self.assertEqual(self.call(self.node, "DELETE /cluster/v1/members/nosuch")[0], 200)
        self.assertNotIn("nosuch", self.stack.custos("audit", "changes", "--all"))

    def test_a_key_is_removed_while_the_nodes_are_away(self):
        ann = self.add_person("ann")
        self.stack.stop("n1")
        self.assertIn("the nodes still accept",
                      self.run_as(None, "admin", "remove", "ann", "--key-id", key_id(ann)[:8],
                                  "--yes").stderr)
        self.assertEqual(self.call(self.coordinator, "GET /api/custos/v1/clusters", person=ann)[0], 403)
        self.stack.start_node("n1")
        wait_for("the node learns of it", lambda: self.statuses(ann) == REFUSED)

    def test_a_removal_names_what_outlives_the_person(self):
        eve = self.add_person("eve")
        spare = self.certify("coordinator", "spare", by=eve)
        self.run_as(eve, "user", "add", "bob", "--roles", "Auditor", "--password-file", self.secret_file())
        self.assertEqual(self.back_up(eve).returncode, 0)
        warnings = self.run_as(None, "admin", "remove", "eve", "--yes").stderr
        for text in (f"custos admin remove coordinator --key-id {key_id(spare)[:12]}", "downloaded a backup",
                     "chose the password of bob"):
            self.assertIn(text, warnings)
        self.assertNotIn("no access any more", warnings)
        self.stack.custos("admin", "remove", "coordinator", "--key-id", key_id(spare)[:12], "--yes")
        self.assertEqual(self.statuses(spare), REFUSED)
        [own] = self.keys_of("coordinator")
        self.assertIn("uses this key",
                      self.run_as(None, "admin", "remove", "coordinator", "--key-id", own, "--yes").stderr)

    def test_the_removal_of_a_user_names_what_outlives_them(self):
        s, secret = self.stack, self.secret_file()
        s.custos("user", "add", "eve", "--roles", "administrator", "--password-file", secret)
        for words in (("user", "add", "bob", "--roles", "Auditor", "--password-file", secret),
                      ("admin", "add", "spare", "--read-only", "--out-dir", self.folder / "spare")):
            s.custos("--user", "eve", "--user-password-file", secret, *words,
                     environment={"CUSTOS_CERT": "", "CUSTOS_KEY": ""})
        warnings = self.run_as(None, "user", "remove", "eve", "--yes").stderr
        for text in ("may have had too", "eve chose the password of bob", "admin remove spare --key-id"):
            self.assertIn(text, warnings)

    def test_a_certificate_names_the_role_that_stays_at_the_coordinator(self):
        self.add_person("ann")
        done = self.run_as(None, "cluster", "certificate", "--name", "ann", "--role", "auditor", "--out-dir",
                           self.folder / "x", "--node", self.stack.nodes["n1"]["url"], "--yes")
        self.assertIn("at the coordinator, this key has the role administrator", done.stderr)
        self.assertIn("role_at_coordinator: administrator", done.stdout)

    def test_a_restore_forgets_newer_keys(self):
        s, before = self.stack, self.add_person("ann")
        self.assertEqual(self.back_up().returncode, 0)
        after = self.certify("ann", "later")
        self.assertEqual(self.statuses(after), ALLOWED)
        s.stop("n1")
        [file] = (self.folder / "backup").glob("*-cluster.custos-backup")
        s.custos("backup", "restore", file, "--passphrase-file", self.secret_file(), "--data-dir",
                 (node := s.new_node("m1"))["dir"], "--node-name", "m1", "--addresses", "127.0.0.1",
                 "--cluster-address", f"127.0.0.1:{node['link_seen']}", "--admin-dir", self.folder / "new",
                 "--take-over", "--node-key", "file")
        s.start_node("m1")
        s.leader("m1")
        self.node, restored = node["port"], self.folder / "new/admin"
        self.assertEqual([self.statuses(one)[0] for one in (before, after)], [200, 403])
        self.assertEqual(self.statuses(restored), ALLOWED, "the coordinator does not know the new node yet")

    def test_an_offline_certificate_works(self):
        s = self.stack
        s.stop("n1")
        s.custos("cluster", "recover", "--data-dir", s.nodes["n1"]["dir"], "--out-dir", self.folder / "new")
        s.start_node("n1")
        self.assertEqual(self.statuses(self.folder / "new/admin"), ALLOWED)
        wait_for("it is listed", lambda: key_id(self.folder / "new/admin") in self.keys_of("admin"))

    def test_only_the_cluster_writes_the_list(self):
        entry = {"owner": "admin", "key_id": "0" * 64}
        for line, body in (("PUT /config/v1/accepted-keys/a", entry),
                           ("DELETE /config/v1/key-policy/policy", None),
                           ("POST /config/v1/batches", {"writes": [
                               {"kind": "settings", "name": "settings", "object": {}},
                               {"kind": "accepted-keys", "name": "a", "object": entry}]}),
                           ("POST /cluster/v1/key-list/uses", {"uses": [{**entry, "unlocked_until": 1}]})):
            self.assertEqual(self.call(self.node, line, body)[0], 403, line)
        self.call(self.node, "POST /cluster/v1/key-list/uses", {"uses": [{**entry, "used": 1}]})
        self.assertEqual(len(self.keys_of("admin")), 1)
        wait_for("it has a record",
                 lambda: "cluster.report_key" in self.stack.custos("audit", "changes", "--all"))

    def test_unused_logins_lapse(self):
        s, idle, busy = self.stack, self.add_person("ann"), self.add_person("bob")
        s.custos("admin", "policy", "--lapse-days", "90")
        clock = {**FAKETIME_SETTINGS, "LD_PRELOAD": preloaded(self.folder / "before_faketime.so")}
        start = s.start
        for days in (60, 120):
            s.stop("n1")
            s.stop("coordinator")
            s.start = lambda name, *command, env=None, days=days: start(
                name, *command, env={**(env or {}), **clock, "FAKETIME": f"+{days}d"})
            s.start_node("n1")
            s.leader("n1")
            s.start_coordinator()
            self.assertEqual(self.statuses(busy), ALLOWED)
            self.assertFalse(self.keys_of("bob")[key_id(busy)]["has_lapsed"])
        self.assertEqual(self.statuses(idle), REFUSED)
        self.assertTrue(self.keys_of("ann")[key_id(idle)]["has_lapsed"])
        self.assertEqual(self.statuses(self.add_person("ann", "--yes", folder=self.folder / "new")), ALLOWED)
        self.assertRegex(s.custos("admin", "policy", "--lapse-days", "0", "--yes", check=False).stderr,
                         f"work again now: ann {key_id(idle)[:12]}")
        self.assertEqual(self.statuses(idle), ALLOWED)


class SecondFactor(KeySite):
    def test_a_stolen_key_file_yields_no_secret(self):
        s, url = self.stack, self.stack.nodes["n1"]["url"]
        self.assertIn("lock you out", self.run_as(None, "admin", "policy", "--second-factor", "on").stderr)
        secret = s.custos_json("password", "--second-factor", "--password-file", self.secret_file())["secret"]
        spare = self.certify("coordinator", "spare")
        self.assertIn(f"{key_id(spare)[:12]} of `coordinator` needs no code",
                      self.run_as(None, "admin", "policy", "--second-factor", "on").stderr)
        # A new key is unlocked for its first minutes, and only the coordinator can end that early.
        coordinator = s.folder / "coordinator/coordinator-client"
        self.call(self.node, "POST /cluster/v1/key-list/uses", {"uses": [
            {"owner": "admin", "key_id": key_id(s.admin / "admin"), "unlocked_until": 1}]}, coordinator)
        s.custos("admin", "list")
        guarded = (("backup", "create", "--out", self.folder / "b", "--passphrase-file", self.secret_file()),
                   ("admin", "token", "ann", "--role", "auditor"), ("cluster", "token", "--node", url),
                   ("cluster", "certificate", "--name", "admin", "--node", url,
                    "--out-dir", self.folder / "c"),
                   ("user", "add", "bob", "--roles", "Auditor", "--password-file", self.secret_file()),
                   ("password", "--password-file", self.secret_file()),
                   ("admin", "policy", "--second-factor", "off", "--yes"))
        for words in guarded:
            self.assertIn("custos admin unlock", self.run_as(None, *words).stderr, words)
        for line, body in (("PUT /cluster/v1/key-list", {"requires_code": False}),
                           ("POST /cluster/v1/rekey", {}),
                           ("PUT /config/v1/principals/eve", {"role": "administrator"})):
            self.assertEqual(self.call(self.node, line, body)[0], 403, line)
        stored = self.folder / "settings/custos/backup-passphrase"
        stored.parent.mkdir(parents=True)
        stored.write_text("the secret of the site")
        s.custos("backup", "enable", "--replace", check=False,
                 environment={"XDG_CONFIG_HOME": str(self.folder / "settings")})
        self.assertEqual(stored.read_text(), "the secret of the site")
        s.custos("host-group", "create", "web", "--hosts", "a")

        code = code_of(secret, int(time.time()) // 30)
        self.assertIn("wrong", self.run_as(None, "admin", "unlock", f"{(int(code) + 1) % 10**6:06}").stderr)
        s.custos("admin", "unlock", code)
        self.assertIn("used already", self.run_as(None, "admin", "unlock", code).stderr)
        for words in guarded:
            s.custos(*words)

    def test_secrets_are_sealed_on_disk_and_whole_in_a_backup(self):
        s = self.stack
        secret = s.custos_json("password", "--second-factor", "--password-file", self.secret_file())["secret"]
        data = s.folder / "coordinator/data"
        self.assertEqual([file for file in data.rglob("*")
                          if file.is_file() and secret.encode() in file.read_bytes()], [])
        self.assertEqual(self.back_up().returncode, 0)
        s.stop("coordinator")
        s.start_coordinator()
        s.custos("admin", "unlock", code_of(secret, step := int(time.time()) // 30))
        s.stop("coordinator")
        data.rename(self.folder / "lost")
        [file] = (self.folder / "backup").glob("*-coordinator.custos-backup")
        s.custos("backup", "restore", file, "--passphrase-file", self.secret_file(), "--data-dir", data)
        s.start_coordinator()
        self.assertIn("unlocked_until",
                      json.dumps(s.custos_json("admin", "unlock", code_of(secret, step + 1))))


if __name__ == "__main__":
    main()
