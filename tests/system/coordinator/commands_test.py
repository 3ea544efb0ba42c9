#!/usr/bin/env python3
"""Commands of `custos` keep files, tokens and secrets safe, and report what is true."""

import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time
import urllib.request

from administrator import passphrase_file
from coordinator_group import CoordinatorGroup
from joined_site import JoinedSiteTest, main
from stack import wait_for


class Commands(JoinedSiteTest):
    def test_offline_commands_lose_nothing(self):
        s, admin, trace = self.stack, self.folder / "second", self.folder / "trace"
        admin.mkdir()
        (admin / "ca.crt").write_text("of another site")
        s.run("strace", "-f", "-y", "-e", "trace=fsync,rename", "-o", trace, s.binaries / "custos", "cluster",
              "init", "--name", "b", "--addresses", "127.0.0.1", "--data-dir", admin / "n",
              "--admin-dir", admin, "--node-key", "file")
        self.assertEqual([file.read_text() for file in admin.glob("ca-*.crt")], ["of another site"])
        self.assertRegex(trace.read_text(), rf'admin\.key"\) += 0\n\d+ +fsync\(\d+<{re.escape(str(admin))}>')

        self.custos("cluster", "token", "--out", self.folder / "token")
        join = ("cluster", "join", "--token-file", self.folder / "token", "--node-name", "n2", "--addresses",
                "127.0.0.1", "--cluster-address", f"127.0.0.1:{s.new_node('n2')['link']}",
                "--node-key", "file", "--data-dir")
        self.script(*join, trace / "below-a-file", code=73)
        self.script(*join, self.folder / "n2")

    def test_a_passphrase_is_read_into_locked_memory_without_core_dumps(self):
        pipe = self.folder / "passphrase-pipe"
        os.mkfifo(pipe)
        with subprocess.Popen([self.binaries / "custos", "backup", "create", "--out", self.folder / "backups",
                               "--passphrase-file", pipe],
                               env=self.stack.administrator_environment()) as child:
            with pipe.open("w"):
                about = [pathlib.Path(f"/proc/{child.pid}/{name}").read_text("ascii")
                         for name in ("limits", "status")]
                child.kill()
        self.assertRegex("".join(about), r"(?s)Max core file size +0 +0.*VmLck:\s+[1-9]")

    def test_answers_are_complete(self):
        s, file = self.stack, self.folder / "file"
        self.assertEqual(self.custos("--task", "export"), self.custos("export"))
        self.custos("host-group", "create", "hr", "--hosts", "web-1", "--login-audiences", "vault")
        file.write_text(s.agent("web-1", "token", "--audience", "vault").stdout)
        (self.folder / "jwks").write_text(json.dumps(s.node_json("n1", "/.well-known/jwks.json")))
        for audience, code in ("vault", 0), ("custos-keys", 1):
            self.script("token", "verify", file, "--jwks", self.folder / "jwks", "--audience", audience,
                        code=code)
        self.custos("host-group", "delete", "hr")
        self.assertRegex(self.custos("--json", "audit", "tail", "--node", "n1", "--action", "config.erase"),
                         "from.*web-1")
        file.write_text("{custos: 1, trust_authority_clusters: {demo: {key_providers: {}}}}")
        self.assertIn("Type yes", self.person(b"no", "--json", "apply", "-f", file, "--prune").stderr)
        self.assertIn("no effect", self.script("trust", "settings", "--ima-log-bytes-max", 8 << 20).stderr)
        self.custos("host-group", "create", "later", "--hosts", "web-9")
        self.assertIn("web-9", self.custos("status", check=False).stdout)
        self.assertNotIn("gets no keys", self.custos("provider", "why", "disk", "web-1"))
        self.custos("trust", "remove", "tpm-maker", "--yes")
        self.assertIn("no TPM CA is trusted", self.custos("provider", "why", "disk", "web-1"))

    def test_concurrent_changes_record_their_own_values(self):
        def put(number):
            return self.stack.post_json("n1", "/config/v1/batches", {"writes": [
                {"kind": "host-groups", "name": "raced", "object": {"hosts": [f"h{number}"]}}]})[0]
        with concurrent.futures.ThreadPoolExecutor(16) as threads:
            self.assertEqual(set(threads.map(put, range(48))), {200})
        self.stack.stop("n1")
        details = [one["detail"] for one in self.stack.audit_records("n1") if one["object"].endswith("raced")]
        details.sort(key=lambda text: int(text.split()[1]))
        values = re.findall(r'"h\d+"', "".join(details))
        self.assertEqual(len(set(values)), 48)
        self.assertEqual(values[:-1:2], values[1::2], "each change begins where the last one has ended")

    def test_replace_tpm_shows_the_key_that_it_binds(self):
        self.stack.stop("web-1")
        self.start_agent("board", "web-1", disk_of="web-1", options=("--ek", "ecc-p384"))
        self.wait_connected("web-1")
        shown = self.stack.custos_json("host", "replace-tpm", "web-1", "--yes")["present_tpm"]
        self.assertEqual(shown["key_to_bind"], self.stored("hosts/web-1")["ek_spki_sha256"])

    def test_each_site_has_its_own_login(self):
        def at(site, *arguments):
            return self.stack.run(self.binaries / "custos", *arguments, check=False,
                                  env={"XDG_CONFIG_HOME": str(self.folder), "CUSTOS_SITE": site}).returncode
        for site in "", "lab":
            token = self.custos("admin", "token", f"user{site}", "--role", "auditor").strip()
            self.assertEqual(at(site, "login", token), 0)
        self.assertEqual([at(site, "host", "list") == 0 for site in ("", "lab", "other", "..")],
                         [True, True, False, False])
        overridden = self.stack.custos("--site", "unknown", "host", "list", check=False)
        self.assertEqual(overridden.returncode, 0)
        self.assertIn("not the address stored for the site unknown", overridden.stderr)

    def test_a_restore_keeps_the_principal_and_a_standby_shows_its_certificates(self):
        s, backup, data = self.stack, self.folder / "backup", self.folder / "coordinator/data"
        phrase, before = ("--passphrase-file", passphrase_file(s)), (data / "principal.crt").read_text()
        self.custos("backup", "create", "--from-coordinator", "--out", backup, *phrase)
        s.stop("coordinator")
        shutil.rmtree(data)
        self.custos("backup", "restore", backup, "--data-dir", data, *phrase)
        s.start_coordinator()
        self.assertEqual((data / "principal.crt").read_text(), before)
        group = CoordinatorGroup(s)
        group.join("c2")
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{group.members['c2']['ops']}/metrics") as metrics:
            self.assertIn(b'"coordinator-client"', metrics.read())

    def test_a_running_coordinator_works_with_a_restored_cluster(self):
        s, backup, phrase = self.stack, self.folder / "backup", passphrase_file(self.stack)
        self.custos("backup", "create", "--node", s.nodes["n1"]["url"], "--out", backup,
                    "--passphrase-file", phrase)
        for number in range(20):
            self.custos("host-group", "create", f"later-{number}", "--hosts", "web-1")
        s.stop("n1")
        shutil.rmtree(s.nodes["n1"]["dir"])
        s.restore(backup, phrase, s.admin)
        self.custos("inventory", "remove-member", "demo", "n1")
        self.custos("inventory", "add-member", "demo", "n1", "--url", s.nodes["n1"]["url"],
                    "--certificate", s.admin / "ca.crt")
        self.assertNotIn("later", self.custos("host-group", "list"))

    def test_a_host_waits_until_the_node_has_given_up_on_hanging_key_servers(self):
        s = self.stack
        s.start_kmip()
        s.create_provider("vault", "--mode", "local", "--cache-seconds", 0,
                          "--connection-timeout-seconds", 10)
        key, made = self.create_key("web-1", provider="vault"), time.time()
        os.kill(s.pids["kmip"], signal.SIGSTOP)
        self.addCleanup(os.kill, s.pids["kmip"], signal.SIGCONT)
        wait_for("the cached primary key has expired", lambda: time.time() > made + 2)
        self.assertTrue(self.opens("web-1", key))

    def test_records_name_who_did_what_and_damage_inside_a_copy_is_found(self):
        s = self.stack
        s.start_kmip()
        s.create_provider("vault")
        s.join("n2", "n1")
        s.post_json("n1", "/keys/v1/providers/disk/rewrap", {"keys": "x" * 70000})
        s.stop("n1")
        records = {(one["actor"], one["action"]) for one in s.audit_records("n1")}
        self.assertLessEqual({("new-server", "cluster.join"), ("anonymous", "key.rewrap")}, records)
        self.assertNotIn("administrator", dict(records))
        s.start_node("n1")
        copy = s.nodes["n2"]["dir"] / "audit-copies/n1/1/audit.jsonl"
        wait_for("n2 has a copy", lambda: copy.exists() and "new-server" in copy.read_text())
        with copy.open("r+b") as file:
            file.seek(copy.read_bytes().index(b"new-server"))
            file.write(b"old")
        wait_for("it is found",
                 lambda: self.custos("audit", "verify", "--site", check=False).returncode == 65)

    def test_an_image_can_match_a_pcr_as_a_set(self):
        file = self.folder / "set.json"
        self.custos("image", "export", "--host", "web-1", "--name", "set", "--as-set", 2, "--out", file)
        self.assertEqual(len(re.findall(r'"form": ?"set"', file.read_text())), 1)


if __name__ == "__main__":
    main()
