#!/usr/bin/env python3
"""The audit trail survives a machine: copies on other nodes, collectors, and keys that wait for a copy."""

import csv
import http.server
import json
import os
import pathlib
import pty
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import unittest
from unittest import mock

from administrator import make_native_provider
from ports import free_ports
from stack import Stack, test_arguments, wait_for, whole_lines

BINARIES = test_arguments().binaries
TOKEN = "0123456789abcdef"
RSYSLOG = """
global(workDirectory="{folder}" maxMessageSize="32k" defaultNetstreamDriver="gtls"
       defaultNetstreamDriverCAFile="{ca}" defaultNetstreamDriverCertFile="{folder}/collector.crt"
       defaultNetstreamDriverKeyFile="{folder}/collector.key")
module(load="imtcp" streamDriver.mode="1" streamDriver.authMode="x509/name" permittedPeer="{peer}")
input(type="imtcp" address="127.0.0.1" port="{port}")
template(name="record" type="string" string="%msg%\\n")
if $hostname == "n1" and $app-name == "custos" and $syslogfacility == 13 then
    action(type="omfile" file="{folder}/syslog.jsonl" template="record")
"""


class HttpsCollector:
    """Keeps the records by sender, and answers 503 while it is not `available`."""

    def __init__(self, folder):
        self.available = True
        self.lines = {}
        collector = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                accepted = collector.available and self.headers["Authorization"] == f"Bearer {TOKEN}"
                if accepted:
                    sender = self.headers["Custos-Audit-Log"]
                    assert ("Custos-Audit-Machine" in self.headers) == (sender == "coordinator")
                    collector.lines.setdefault(sender, []).extend(body.decode().splitlines())
                self.send_response(204 if accepted else 503)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *arguments):
                pass

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(folder / "collector.crt", folder / "collector.key")
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"https://127.0.0.1:{self.server.server_address[1]}/custos"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()


class Site(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-audit-copies-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.stack = Stack(self.folder, BINARIES)
        self.addCleanup(self.stack.close)

    def configure(self, program, **options):
        patch = mock.patch.dict(os.environ, {f"CUSTOS_{program}_AUDIT_{name}".upper(): str(value)
                                             for name, value in options.items()})
        patch.start()
        self.addCleanup(patch.stop)

    def start_with_host(self, nodes):
        s = self.stack
        s.add_host("web", "6.1.0-1")
        s.start_cluster(nodes)
        s.trust_and_image("web")
        s.start_host("web")
        s.connect_hosts()
        make_native_provider(s, "disk")
        s.wait_state("web", "attested")

    def new_key(self, name):
        return self.stack.agent("web", "get-key", "--create", "--provider", "disk", "--format", "hex",
                                "--ciphertext", self.folder / name, check=False)

    def lines(self, path):
        path = self.folder / path
        return whole_lines(path) if path.exists() else []

    def wait_copied(self, original, copy):
        wanted = self.lines(f"{original}/audit/audit.jsonl")
        wait_for(f"{copy} has the log of {original}",
                 lambda: self.lines(copy)[:len(wanted)] == wanted)
        return wanted


class Copies(Site):
    def on_terminal(self, *arguments):
        ours, theirs = pty.openpty()
        shown = b""
        with open(ours, "rb", buffering=0) as terminal, subprocess.Popen(
                [BINARIES / "custos", *arguments], stdout=theirs, stderr=subprocess.DEVNULL,
                env=self.stack.administrator_environment()):
            os.close(theirs)
            with self.assertRaisesRegex(OSError, "Input/output"):  # Linux reports a closed terminal as EIO.
                while piece := terminal.read(65536):
                    shown += piece
        return shown.decode()

    def check_reading_without(self, lost, records):
        s = self.stack

        def incomplete(*words):
            done = s.custos(*words, check=False)
            self.assertEqual(done.returncode, 69, done.stdout + done.stderr)
            self.assertIn(f"{lost} does not answer", done.stderr)
            return done.stdout

        shown = s.custos("audit", "tail", "--all-nodes", "--action", "key.generate", check=False)
        self.assertEqual(shown.returncode, 69, shown.stderr)
        self.assertRegex(shown.stdout, rf"{lost}  .*key\.generate")
        self.assertIn(f"Gap in the log of {lost}: the original is not available", shown.stderr)

        site = json.loads(incomplete("--json", "audit", "verify"))
        self.assertEqual([one["log"] for one in site["logs"]], ["coordinator", "n1", "n2", "n3"])
        self.assertEqual([(gap["log"], gap["kind"]) for gap in site["gaps"]], [(lost, "end")])
        [copied] = json.loads(incomplete("--json", "audit", "verify", "--log", lost))["logs"]
        self.assertEqual(copied["signed_by"], f"node:{lost}")
        self.assertGreaterEqual(copied["last"], len(records))
        s.custos("audit", "verify", self.folder / copied["copies_on"][0] / "audit-copies" / lost / "1")
        self.assertIn("has a log named n9", s.custos("audit", "verify", "--log", "n9", check=False).stderr)

        exported = self.folder / "site.jsonl"
        exported.write_text(incomplete("audit", "export"))
        self.assertIn("\n".join([f'{{"log":"{lost}"}}', *records]), exported.read_text())
        self.assertEqual(len(s.custos_json("audit", "verify", exported)["logs"]), 4)
        table = csv.DictReader(incomplete("audit", "export", "--format", "csv").splitlines())
        self.assertIn((lost, "key.generate"), [(row["log"], row["action"]) for row in table])

        self.assertIn("key.generate", self.on_terminal("audit", "tail", "--action", "key.*"))
        self.assertIn("key.generate", incomplete("audit", "tail", "--action", "key.*"))
        self.assertIn("provider", incomplete("audit", "changes"))
        self.assertEqual(s.custos("audit", "tail", "--log", "coordinator", "--action", "key.*"), "")
        [own] = s.custos_json("audit", "verify", "--log", "coordinator")["logs"]
        self.assertEqual(own["signed_by"], "coordinator")

    def check_one_checkpoint_is_no_verdict_on_the_site(self):
        s, kept = self.stack, self.folder / "coordinator.jws"
        refused = s.custos("audit", "verify", "--save-checkpoint", kept, check=False)
        self.assertEqual((refused.returncode, kept.exists()), (64, False))
        self.assertIn("--log coordinator", refused.stderr)
        s.custos("audit", "verify", "--log", "coordinator", "--save-checkpoint", kept)
        s.custos("audit", "verify", "--log", "coordinator", "--checkpoint", kept)

    def test_the_logs_of_lost_machines_are_read_from_their_copies(self):
        s = self.stack
        self.configure("node", copies=2)
        self.start_with_host(("n1", "n2", "n3"))
        wait_for("a key", lambda: self.new_key("first").returncode == 0)
        self.assertEqual(s.custos_json("audit", "verify", "--site")["gaps"], [])
        self.check_one_checkpoint_is_no_verdict_on_the_site()
        lost = s.node_that_generated_for("web")
        keeper, other = (name for name in s.nodes if name != lost)
        self.wait_copied(lost, f"{other}/audit-copies/{lost}/1/audit.jsonl")
        records = self.wait_copied(lost, f"{keeper}/audit-copies/{lost}/1/audit.jsonl")
        s.stop(lost, signal.SIGKILL)
        shutil.rmtree(s.nodes[lost]["dir"])
        self.check_reading_without(lost, records)

        # The replacement begins a new chain, and gets the copies that were lost with the old disk.
        wait_for("a new leader", lambda: s.leader(keeper) != lost)
        s.join(lost, keeper, replace=True)
        self.wait_copied(lost, f"{keeper}/audit-copies/{lost}/2/audit.jsonl")
        self.wait_copied(keeper, f"{lost}/audit-copies/{keeper}/1/audit.jsonl")
        chains = s.custos_json("audit", "verify", "--log", lost)["logs"]
        self.assertEqual(["copies_on" in chain for chain in chains], [True, False])

        # The checkpoint of a clean stop is copied too.
        s.stop("coordinator")
        last = json.loads(self.lines("coordinator/data/audit/audit.jsonl")[-1])
        shutil.rmtree(self.folder / "coordinator" / "data")
        holder = min(keeper, other)
        [copied] = s.custos_json("audit", "verify", "--node", s.nodes[holder]["url"],
                                 "--log", "coordinator")["logs"]
        self.assertEqual((copied["hash"], copied["not_signed_yet"]), (last["hash"], 0))

    def test_another_node_takes_over_when_the_usual_one_fails(self):
        s = self.stack
        s.start_cluster()
        self.wait_copied("n1", "n2/audit-copies/n1/1/audit.jsonl")
        s.stop("n2", signal.SIGKILL)
        s.custos("cluster", "token", "--node", s.nodes["n1"]["url"], "--out", self.folder / "token")
        self.wait_copied("n1", "n3/audit-copies/n1/1/audit.jsonl")

    def test_a_log_that_contradicts_its_copy_fails_the_verification(self):
        s = self.stack
        s.start_cluster(("n1", "n2"))
        s.stop("n1")
        self.wait_copied("n1", "n2/audit-copies/n1/1/audit.jsonl")
        log = s.nodes["n1"]["dir"] / "audit" / "audit.jsonl"
        log.write_text(whole_lines(log)[0] + "\n")
        s.start_node("n1")
        s.custos("audit", "verify", "--node", s.nodes["n1"]["url"])
        site = s.custos("audit", "verify", check=False)
        self.assertEqual(site.returncode, 65, site.stdout + site.stderr)
        self.assertRegex(site.stderr, "n1: .*(cut off|rewritten)")
        self.assertEqual(s.custos("audit", "export", check=False).returncode, 65)

        # A node without a copy is named, and the other logs are still shown.
        s.stop("n2")
        shutil.rmtree(s.nodes["n1"]["dir"] / "audit-copies" / "n2")
        shown = s.custos("audit", "tail", check=False)
        self.assertEqual(shown.returncode, 69)
        self.assertIn("Gap in the log of n2: its log cannot be read", shown.stderr)
        self.assertIn("  n1  ", shown.stdout)


class Collectors(Site):
    def setUp(self):
        super().setUp()
        self.ca = self.folder / "collector.crt"
        self.stack.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                       "-nodes", "-subj", "/CN=collector", "-addext", "subjectAltName=IP:127.0.0.1",
                       "-keyout", self.folder / "collector.key", "-out", self.ca)

    def test_https_gets_each_record_once_and_keys_can_wait_for_it(self):
        s = self.stack
        collector = HttpsCollector(self.folder)
        self.addCleanup(collector.close)
        token = self.folder / "token"
        token.write_text(TOKEN + "\n")
        for program in ("node", "coordinator"):
            self.configure(program, collector=collector.url, collector_ca=self.ca, collector_token_file=token)
        self.configure("node", wait_for_copy="true")
        self.start_with_host(("n1",))
        wait_for("a key", lambda: self.new_key("first").returncode == 0)
        self.assertRegex("\n".join(collector.lines["n1"]), r'"key\.generate".*"outcome":"ok"')

        collector.available = False
        self.assertNotEqual(self.new_key("second").returncode, 0)
        s.wait_logged("n1", "audit.keys_withheld")
        s.stop("n1")
        self.assertRegex("\n".join(self.lines("n1/audit/audit.jsonl")), r"audit\.withheld.*records \d+ to")
        collector.available = True
        s.start_node("n1")
        wait_for("a key", lambda: self.new_key("third").returncode == 0)
        s.stop("n1")
        s.stop("coordinator")
        self.assertEqual(collector.lines, {"n1": self.lines("n1/audit/audit.jsonl"),
                                           "coordinator": self.lines("coordinator/data/audit/audit.jsonl")})

    def start_rsyslog(self, port, peer):
        config = self.folder / "rsyslog.conf"
        config.write_text(RSYSLOG.format(folder=self.folder, ca=self.stack.admin / "ca.crt", port=port,
                                         peer=peer))
        self.stack.start("rsyslog", "/usr/sbin/rsyslogd", "-n", "-f", config, "-i", "NONE")

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0
        wait_for("rsyslog listens", listens)

    def test_rsyslog_gets_the_records_that_it_refused_or_missed(self):
        s = self.stack
        port = free_ports(1)
        self.configure("node", collector=f"syslog+tls://127.0.0.1:{port}", collector_ca=self.ca)
        s.init_cluster("n1")
        self.start_rsyslog(port, "another-node")
        s.stop("n1")  # A node tries to send once more when it stops.
        self.assertFalse((s.nodes["n1"]["dir"] / "audit-collector.json").exists())
        s.stop("rsyslog")

        self.start_rsyslog(port, "localhost")  # This name is in the node's certificate.
        s.start_node("n1")
        self.wait_copied("n1", "syslog.jsonl")
        s.stop("n1")
        s.start_node("n1")
        s.make_coordinator_certificate(self.folder)
        s.stop("n1")
        self.assertEqual(self.wait_copied("n1", "syslog.jsonl"), self.lines("syslog.jsonl"))
        s.custos("audit", "verify", self.folder / "syslog.jsonl")

    def test_wrong_settings_keep_a_node_from_starting(self):
        s = self.stack
        s.init_cluster("n1")
        s.stop("n1")
        for option, more in (
                ("--audit-collector", ("--audit-collector", "http://127.0.0.1:1/")),
                ("--audit-collector-ca", ("--audit-collector", "syslog+tls://127.0.0.1")),
                ("--audit-wait-for-copy", ("--audit-copies", "0", "--audit-wait-for-copy", "true"))):
            done = s.run(BINARIES / "custos-node", "--data-dir", s.nodes["n1"]["dir"], *more, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(option, done.stderr)


if __name__ == "__main__":
    unittest.main()
