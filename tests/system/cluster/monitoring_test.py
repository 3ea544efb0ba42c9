#!/usr/bin/env python3
"""What there is to watch: metrics of all programs, and who may read them; the alerts and the dashboard that
are made of them; events at a webhook; when certificates end."""

import hmac
import http.server
import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import tempfile
import threading
import unittest
import urllib.error
import urllib.request

from ports import free_ports
from stack import Stack, test_arguments, wait_for

BINARIES = None
MONITORING = pathlib.Path(__file__).resolve().parents[3] / "packaging" / "monitoring"
DEFAULT_NODE_PORT = 7440
TOKEN = "0123456789abcdef0123456789abcdef"


def samples(text):
    """Of the text format: {series: value}. One that comes twice makes Prometheus refuse the scrape."""
    found = {}
    for line in text.splitlines():
        if line and not line.startswith("#"):
            series, value = line.rsplit(" ", 1)
            if series in found:
                raise AssertionError(f"twice: {series}")
            found[series] = float(value)
    return found


class Receiver:
    """Of a webhook: refuses what comes first, then keeps events whose signature is right."""

    def __init__(self):
        self.refusals_left = 2
        self.events = []
        receiver = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                sent, signature = re.fullmatch(r"t=(\d+),v1=([0-9a-f]{64})",
                                               self.headers["Custos-Signature"]).groups()
                expected = hmac.new(TOKEN.encode(), sent.encode() + b"." + body, "sha256").hexdigest()
                refused = receiver.refusals_left > 0 or signature != expected
                receiver.refusals_left -= 1
                if not refused:
                    receiver.events += json.loads(body)["events"]
                self.send_response(503 if refused else 204)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *arguments):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}/custos"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()


class Monitoring(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-monitoring-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = Stack(cls.folder / "stack", BINARIES)
        (cls.folder / "stack").mkdir()
        cls.addClassCleanup(s.close)
        cls.receiver = Receiver()
        cls.addClassCleanup(cls.receiver.close)
        cls.token = cls.folder / "token"
        cls.token.write_text(TOKEN + "\n")
        for name, value in (("URL", cls.receiver.url), ("SECRET_FILE", str(cls.token))):
            os.environ[f"CUSTOS_COORDINATOR_WEBHOOK_{name}"] = value
            cls.addClassCleanup(os.environ.pop, f"CUSTOS_COORDINATOR_WEBHOOK_{name}")
        s.add_host("web", "6.1.0-1")
        s.start_kmip()
        s.start_cluster(("n1", "n2"))
        s.trust_and_image("web")
        s.create_provider("disk")
        s.start_host("web")
        s.connect_hosts()

    def read(self, port, path="/metrics", scheme="http", context=None, **headers):
        """Status and text of an answer on loopback."""
        request = urllib.request.Request(f"{scheme}://127.0.0.1:{port}{path}", headers=headers)
        try:
            with urllib.request.urlopen(request, timeout=20, context=context) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as refused:
            return refused.code, refused.read().decode()

    def scrape(self):
        """All series of all programs: {program: {series: value}}."""
        s = self.stack
        ports = {**{name: n["ops"] for name, n in s.nodes.items()}, "web": s.hosts["web"]["ops"],
                 "coordinator": s.coordinator_ops}
        return {name: samples(self.read(port)[1]) for name, port in ports.items()}

    def wait_series(self, program, pattern, value=None):
        """The value of the first series that matches, once there is one, or once it has this value."""
        def found():
            return [v for series, v in self.scrape()[program].items()
                    if re.match(pattern, series) and value in (None, v)]
        return wait_for(f"{program} has {pattern}", found)[0]

    # ---- metrics, alerts, dashboard -------------------------------------------------------------

    def test_programs_have_every_metric_that_alerts_and_dashboard_name(self):
        named = set()
        for name in ("custos.rules.yml", "custos-dashboard.json"):
            named |= set(re.findall(r"\bcustos_[a-z_]+", (MONITORING / name).read_text()))
        self.assertGreater(len(named), 20)

        def missing():
            there = {re.match(r"\w+", series)[0] for one in self.scrape().values() for series in one}
            self.left = named - there
            return not self.left
        try:
            wait_for("all metrics are there", missing)
        finally:
            self.assertEqual(self.left, set())

    def test_alerts_are_raised_when_they_should_be(self):
        for what in (("check", "rules", "custos.rules.yml"), ("test", "rules", "custos.rules.test.yml")):
            done = subprocess.run(["promtool", *what], cwd=MONITORING, capture_output=True, text=True,
                                  check=False, timeout=120)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_metrics_say_how_key_servers_and_certificates_are(self):
        self.assertEqual(self.wait_series("n1", r'custos_key_server_up\{provider="disk"'), 1)
        self.assertLess(abs(self.wait_series("n1", r'custos_cluster_clock_ahead_seconds\{peer="n2"')), 5)
        series = self.scrape()["n1"]
        for kind, name in (("node", "n1"), ("provider-client", "disk"), ("tpm-ca", "tpm-maker"),
                           ("administrator", "admin")):
            self.assertGreater(series[f'custos_certificate_end_seconds{{kind="{kind}",name="{name}"}}'],
                               1_600_000_000)
        # If the coordinator polled n2 while another test restarted it, n2 is silent until the next poll.
        self.wait_series("coordinator", r'custos_members_silent\{cluster="demo"', 0)

    def test_the_last_backup_is_known_after_a_restart(self):
        s = self.stack
        series = r'custos_last_backup_seconds\{of="cluster"\}'
        self.assertEqual(self.wait_series("n2", series), 0)
        phrase = self.folder / "phrase"
        phrase.write_text("correct horse battery staple\n")
        wait_for("n2, which other tests restart, has a leader",
                 lambda: s.get_json("n2", "/config/v1/status", linearizable=True)[0] == 200)
        s.custos("backup", "create", "--node", s.nodes["n2"]["url"], "--out", self.folder / "backup",
                 "--passphrase-file", phrase)
        made = self.wait_series("n2", series)
        self.assertGreater(made, 1_600_000_000)
        s.stop("n2")
        s.start_node("n2")
        self.assertEqual(self.wait_series("n2", series), made)

    # ---- who may read them ----------------------------------------------------------------------

    def start_n2(self, *options):
        """With other options for its metrics, until the test ends."""
        s = self.stack
        n = s.nodes["n2"]
        s.stop("n2")
        self.addCleanup(s.start_node, "n2")
        self.addCleanup(lambda: "n2" in s.children and s.stop("n2"))
        (s.folder / "n2.log").write_text("")
        s.start("n2", BINARIES / "custos-node", "--data-dir", n["dir"], "--listen",
                f"127.0.0.1:{n['port']}", "--cluster-listen", f"127.0.0.1:{n['link']}",
                "--log-format", "json", *options)

    def logged(self, event):
        """The first line of n2's log with that event, when it is there."""
        def found():
            lines = [json.loads(line) for line in self.stack.log_of("n2").splitlines()
                     if line.startswith("{") and line.endswith("}")]
            return [line for line in lines if event in line.values()]
        return wait_for(f"n2 logs {event}", found)[0]

    def test_the_default_port_is_fixed_and_another_where_somebody_has_it(self):
        with socket.socket() as other:
            other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                other.bind(("127.0.0.1", DEFAULT_NODE_PORT))
                other.listen()
            except OSError:
                pass  # somebody has it already
            self.start_n2()
            self.logged("ops.default_port")
            port = int(self.logged("ops.listening")["port"])
        self.assertNotEqual(port, DEFAULT_NODE_PORT)
        self.assertEqual(self.read(port, "/healthz")[0], 200)

    def test_nobody_reads_from_elsewhere_without_being_named(self):
        self.start_n2("--ops-listen", "192.0.2.1:7440")
        self.assertEqual(self.stack.wait_end("n2"), 78)
        self.assertIn("--ops-client-ca or --ops-token-file", self.stack.log_of("n2"))

    def test_a_certificate_or_a_token_opens_metrics_over_https(self):
        s = self.stack
        port = free_ports(1)
        self.start_n2("--ops-listen", f"127.0.0.1:{port}", "--ops-client-ca", s.admin / "ca.crt",
                      "--ops-token-file", self.token)
        self.logged("ops.listening")
        stranger = ssl.create_default_context(cafile=s.admin / "ca.crt")
        known = ssl.create_default_context(cafile=s.admin / "ca.crt")
        known.load_cert_chain(s.admin / "admin.crt", s.admin / "admin.key")
        for path in ("/metrics", "/healthz", "/readyz"):
            self.assertEqual(self.read(port, path, "https", stranger)[0], 401, path)
        for wrong in (TOKEN[:-1], TOKEN + "0", "", TOKEN.upper()):
            self.assertEqual(self.read(port, "/metrics", "https", stranger,
                                       Authorization=f"Bearer {wrong}")[0], 401, wrong)
        self.assertEqual(self.read(port, "/metrics", "https", stranger,
                                   Authorization=f"Bearer {TOKEN}")[0], 200)
        self.assertEqual(self.read(port, "/metrics", "https", known)[0], 200)
        with self.assertRaises((urllib.error.URLError, OSError)):
            self.read(port)

    def test_events_reach_the_webhook_once_and_in_order(self):
        names, nobody = [f"rack-{number}" for number in range(3)], free_ports(1)
        for name in names:
            self.stack.custos("inventory", "add-cluster", name, "--type", "trusted")
            self.stack.custos("inventory", "add-member", name, "host", "--url", f"https://127.0.0.1:{nobody}",
                              "--certificate", self.stack.admin / "ca.crt")

        def members():
            return [event["data"]["cluster"] for event in self.receiver.events
                    if event["event"] == "member" and event["data"]["cluster"] in names]
        wait_for("the webhook got all events", lambda: len(members()) >= len(names))
        self.assertEqual(members(), names)
        numbers = [int(event["id"].split("-")[1]) for event in self.receiver.events]
        self.assertEqual(numbers, list(range(1, len(numbers) + 1)))
        for name in names:
            self.stack.custos("inventory", "remove-member", name, "host", "--yes")

    # ---- certificates ---------------------------------------------------------------------------

    def test_the_coordinator_lists_when_certificates_end(self):
        s = self.stack
        context = ssl.create_default_context(cafile=s.admin / "trusted.pem")
        context.load_cert_chain(s.admin / "admin.crt", s.admin / "admin.key")

        def told():
            status, text = self.read(s.coordinator_port, "/api/custos/v1/certificates", "https", context)
            self.assertEqual(status, 200, text)
            return json.loads(text)
        answer = told()
        self.assertEqual(answer["details"], [])
        ends = [one["ends"] for one in answer["certificates"]]
        self.assertEqual(ends, sorted(ends))
        names = [(one["kind"], one["name"]) for one in answer["certificates"]]
        self.assertEqual(len(names), len(set(names)))
        for expected in (("node", "n1"), ("node", "n2"), ("provider-client", "disk"),
                         ("tpm-ca", "tpm-maker"), ("administrator", "admin"), ("host", "web"),
                         ("coordinator-client", "coordinator")):
            self.assertIn(expected, names)
        self.assertEqual({kind for kind, _ in names} - {"key-server", "cluster-ca", "coordinator"},
                         {"node", "provider-client", "tpm-ca", "administrator", "host",
                          "coordinator-client"})
        wait_for("n2, which other tests restart, is linked", lambda: s.cluster_status("n2").get("leader"))
        renew = {(one["kind"], one["name"]): one["renew"] for one in answer["certificates"]}
        s.custos(*renew["node", "n1"].split()[1:])
        self.assertGreaterEqual(min(one["ends"] for one in told()["certificates"]), ends[0])

        s.stop("n2")
        self.addCleanup(s.start_node, "n2")
        self.assertIn("n2: ", told()["details"][0]["default_message"])


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
