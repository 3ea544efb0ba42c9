#!/usr/bin/env python3
"""An auditor reads the changes, the log of the whole site and the report, also after a node is lost.
--binaries says where the programs are."""

import csv
import io
import json
import os
import pathlib
import pty
import shlex
import shutil
import signal
import ssl
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.parse
import urllib.request

from administrator import make_native_provider
from stack import Stack, test_arguments, wait_for

HOSTS = ("web-1", "web-2")


class Auditor(unittest.TestCase):
    """The tests run in the order of their names, and the last one destroys a node."""

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-auditor-"))
        cls.stack = s = Stack(pathlib.Path(folder), ARGUMENTS.binaries)
        cls.addClassCleanup(s.close)
        for host in HOSTS:
            s.add_host(host, "6.1.0-1")
        s.start_cluster()
        s.trust_and_image("web-1")
        for host in HOSTS:
            s.start_host(host)
        s.connect_hosts()
        for host in HOSTS:
            s.wait_state(host, "attested")
        make_native_provider(s, "disk")
        key = ("get-key", "--ciphertext", s.folder / "data.ckek", "--format", "hex")
        wait_for("a key", lambda: s.agent("web-1", *key, "--create", "--provider", "disk",
                                          check=False).returncode == 0)
        s.agent("web-1", *key)
        s.custos("admin", "add", "ann", "--read-only", "--out-dir", s.folder / "ann")
        cls.as_ann = {"CUSTOS_CERT": str(s.folder / "ann/ann.crt"),
                      "CUSTOS_KEY": str(s.folder / "ann/ann.key")}

    def fetch(self, path, **query):
        context = ssl.create_default_context(cafile=self.stack.admin / "trusted.pem")
        context.load_cert_chain(self.as_ann["CUSTOS_CERT"], self.as_ann["CUSTOS_KEY"])
        url = f"https://127.0.0.1:{self.stack.coordinator_port}/api{path}?{urllib.parse.urlencode(query)}"
        with urllib.request.urlopen(url, timeout=60, context=context) as answer:
            return answer.headers, answer.read().decode()

    def get(self, path, **query):
        return json.loads(self.fetch(path, **query)[1])

    def records(self, **query):
        """Returns the records of all pages."""
        page = self.get("/custos/v1/audit/site", **query)
        found = page["records"]
        while page["next"]:
            page = self.get("/custos/v1/audit/site", cursor=page["next"], **query)
            found += page["records"]
        return found

    def change(self, *command):
        """Runs a command, and returns the one record that it adds to the changes."""
        def places():
            return {(r["log"], r["sequence"]): r for r in self.records(changes="true", limit=500)}
        before = places()
        self.stack.custos(*command, "--yes")

        def added():
            new = [r for place, r in places().items() if place not in before]
            return new if len(new) == 1 and new[0]["undo"] else None
        return wait_for(f"one reversible record of {command}", added, 20)[0]

    def on_terminal(self, *arguments):
        ours, theirs = pty.openpty()
        shown = b""
        with open(ours, "rb", buffering=0) as terminal, subprocess.Popen(
                [self.stack.binaries / "custos", *arguments], stdout=theirs, stderr=theirs,
                env=self.stack.administrator_environment()):
            os.close(theirs)
            with self.assertRaisesRegex(OSError, "Input/output"):  # Linux reports a closed terminal as EIO.
                while piece := terminal.read(65536):
                    shown += piece
        return shown.decode()

    def report(self, *options):
        return json.loads(self.stack.custos("report", "--format", "json", *options, environment=self.as_ann))

    def test_1_reverse_commands_restore_the_configuration(self):
        s = self.stack
        s.custos("host-group", "create", "web", "--hosts", "web-*")
        image = s.folder / "spare.json"
        s.custos("image", "export", "--event-log", s.hosts["web-1"]["log"], "--name", "spare",
                 "--image-version", "1", "--out", image)
        for command, sentence in (
                ("provider set disk --images wbe --burst 7", "changed provider disk: images: any -> wbe"),
                ("provider set disk --unowned open --rotation-days 30", "changed provider disk: "),
                ("host-group set web --hosts web-1", "changed host group web: hosts: web-* -> web-1"),
                ("host-group create hr", "created host group hr"),
                ("trust deny old --model x", "created denial old: model: x"),
                ("trust settings --token-life-seconds 600 --require-safe-clock true", "changed settings: "),
                (f"image import {image}", "created image spare"),
                ("host quarantine web-2 on", "put web-2 in quarantine")):
            with self.subTest(command):
                before = s.custos("export", "-o", s.folder / "a.yaml"), (s.folder / "a.yaml").read_text()
                record = self.change(*shlex.split(command))
                self.assertIn(f"admin {sentence}", record["sentence"])
                s.custos(*shlex.split(record["undo"])[1:], "--yes")
                after = s.custos("export", "-o", s.folder / "a.yaml"), (s.folder / "a.yaml").read_text()
                self.assertEqual(after, before)
                wait_for("the reversal is on record", lambda r=record: self.records(
                    changes="true", limit=500)[0]["sentence"] != r["sentence"])
        self.assertEqual(s.custos_json("audit", "changes")[-1]["undo"], "custos host quarantine web-2 on")

    def test_2_an_approval_names_its_host_and_boot(self):
        s = self.stack
        s.boot("web-2", "6.1.0-3")
        s.agent("web-2", "attest", check=False)
        s.custos("host", "approve", "web-2", "--yes")
        approved = r"admin approved web-2: .*6\.1\.0-3.*\n +undo: custos host approve web-2 --withdraw"
        wait_for("the approval is on record", lambda: self.records(action="custos:Hosts.approve"))
        shown = self.on_terminal("audit", "changes")
        self.assertRegex(shown, approved)
        self.assertEqual(shown.count("approved web-2"), 1, shown)
        self.assertNotIn("to attest", shown)
        self.assertIn("Hosts.approve demo/web-2", s.custos("audit", "changes"))
        self.assertNotIn("backup_stored", s.custos("audit", "changes"))
        self.assertIn("backup_stored", s.custos("audit", "changes", "--all"))
        objects = {(t["operation"], t["custos_object"]) for t in self.get("/cis/tasks").values()}
        self.assertLessEqual({("approve", "web-2"), ("quarantine", "web-2"), ("create", "disk")}, objects)

    def test_3_pages_of_any_size_have_the_same_records(self):
        until = self.records(limit=500)[0]["time"]
        whole = self.records(limit=500, until=until)
        self.assertEqual(self.get("/custos/v1/audit/site")["logs"], ["coordinator", "n1", "n2", "n3"])
        self.assertLessEqual({"coordinator", "n1"}, {r["log"] for r in whole})
        self.assertEqual([r["time"] for r in whole], sorted((r["time"] for r in whole), reverse=True))
        self.assertEqual(self.records(limit=7, until=until), whole)
        for name, value in (("host", "web-2"), ("actor", "admin"), ("action", "key.generate")):
            wanted = [r for r in whole if r["who" if name == "actor" else name] == value]
            self.assertTrue(wanted)
            self.assertEqual(self.records(limit=9, until=until, **{name: value}), wanted)
        for wrong in ({"cursor": "x"}, {"limit": 0}, {"since": "soon"}, {"hots": "web-1"}):
            with self.assertRaisesRegex(urllib.error.HTTPError, "400"):
                self.get("/custos/v1/audit/site", **wrong)

    def test_4_series_count_keys_once_and_survive_a_restart(self):
        def history():
            return self.get("/custos/v1/history", hours=1)
        wait_for("a sample is stored", lambda: len(history()["hosts"]["points"]) > 1)
        before = history()
        self.stack.stop("coordinator")
        self.stack.start_coordinator()
        after = history()
        self.assertEqual(after["hosts"]["points"][0], before["hosts"]["points"][0])
        for series in (before, after):
            self.assertEqual(sum(series["hosts"]["points"][-1]["states"].values()), len(HOSTS))
            self.assertEqual(sum(point["released"] for point in series["keys"]["points"]), 2)
            self.assertTrue(series["keys"]["complete"])
        self.assertIn("web-2", [t["custos_object"] for t in self.get("/cis/tasks").values()])

    def test_5_the_report_has_the_same_content_in_all_forms(self):
        report = self.report()
        self.assertEqual((report["complete"], report["logs_verified"], report["notes"]), (True, True, []))
        self.assertEqual([host["host"] for host in report["hosts"]], list(HOSTS))
        self.assertEqual(report["hosts"][0]["boot"], "web 12.8")
        self.assertRegex(report["hosts"][1]["boot"], r"^web 12\.8 \+ kernel .*6\.1\.0-3")
        [key] = report["keys"]
        self.assertEqual({(one["key"], one["host"], one["outcome"]) for one in report["openings"]
                          if one["key"]}, {(key["key"], "web-1", "created"), (key["key"], "web-1", "opened")})
        self.assertIn("admin put web-2 in quarantine", [one["sentence"] for one in report["changes"]])

        self.stack.custos("report", "-o", self.stack.folder / "report.csv")
        rows = list(csv.reader(io.StringIO((self.stack.folder / "report.csv").read_text())))
        for table in ("hosts", "keys", "openings", "changes", "logs"):
            self.assertEqual(sum(row[:1] == [table] for row in rows), len(report[table]), table)
        headers, page = self.fetch("/custos/v1/report", format="html")
        self.assertIn("attachment", headers["Content-Disposition"])
        self.assertIn("images: any -&#62; wbe", page)

        for period in (("--since", "2999-01-01"), ("--until", "2001-01-01")):
            empty = self.report(*period)
            self.assertEqual((empty["changes"], empty["openings"], empty["logs_verified"]), ([], [], True))

    def test_6_a_lost_node_takes_no_history_with_it(self):
        s = self.stack
        [lost] = {r["log"] for r in self.records(search="any -> wbe")}
        before = self.report()
        last = next(r["sequence"] for r in self.records(limit=500) if r["log"] == lost)
        wait_for(f"the log of {lost} is copied", lambda: any(
            path.read_text().count("\n") >= last for node in s.nodes.values()
            for path in pathlib.Path(node["dir"]).glob(f"**/audit-copies/{lost}/*/audit.jsonl")))
        self.assertEqual(lost, "n1", "the node that has made the backup")
        self.assertRegex(s.custos("status", check=False).stdout, "Last backup .* ago")
        s.stop(lost, signal.SIGKILL)
        shutil.rmtree(s.nodes[lost]["dir"])

        shown = self.on_terminal("audit", "changes")
        self.assertIn("admin changed provider disk: images: any -> wbe", shown)
        self.assertIn(f"Changes that {lost} made may be missing", shown)
        wait_for("the backup is still known",
                 lambda: self.get("/custos/v1/overview")["trust_authority"][0].get("last_backup"))
        page = self.get("/custos/v1/audit/site", search="any -> wbe")
        self.assertEqual([r["log"] for r in page["records"]], [lost])
        self.assertEqual([(gap["log"], gap["kind"]) for gap in page["gaps"]], [(lost, "end")])
        done = s.custos("report", "--format", "json", check=False)
        self.assertEqual(done.returncode, 69, done.stderr)
        self.assertIn(f"The log of {lost} has a gap", done.stderr)
        after = json.loads(done.stdout)
        self.assertEqual((after["complete"], after["logs_verified"]), (False, True))
        self.assertEqual((after["changes"], after["openings"]), (before["changes"], before["openings"]))


if __name__ == "__main__":
    ARGUMENTS = test_arguments()
    unittest.main()
