#!/usr/bin/env python3
"""Servers are told to stop at moments that do not suit them: while they start, while nobody reads their
log, while their disk holds them up, while callers are late. They end in order and in time. Run by ctest;
--binaries says where the programs are."""

import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import time
import unittest
import urllib.request

from held_disk import HeldDisk
from stack import Stack, test_arguments, wait_for

BINARIES = None
HOST = "h1"
DRAIN_SECONDS = 4
LATE_CALLERS = 400
STRANGERS = 300
REFUSALS_TOLD_MAX = 20
CHALLENGE = b"POST /attestation/v1/challenges HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n"


def fill(pipe):
    """Until it takes nothing more."""
    os.set_blocking(pipe, False)
    for piece in (b"x" * 512, b"x"):
        try:
            while os.write(pipe, piece):
                pass
        except BlockingIOError:
            pass


class Stops(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-stops-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.stack = s = Stack(self.folder / "stack", BINARIES)
        self.addCleanup(s.close)
        s.folder.mkdir()

    def test_a_node_that_waits_for_its_passphrase(self):
        s = self.stack
        phrase = s.folder / "phrase"
        phrase.write_text("correct horse battery staple\n")
        phrase.chmod(0o600)
        n = s.new_node("n1")
        s.custos("cluster", "init", "--data-dir", n["dir"], "--name", "demo", "--node-name", "n1",
                 "--issuer", n["url"], "--addresses", "127.0.0.1", "--admin-dir", s.admin,
                 "--cluster-address", f"127.0.0.1:{n['link_seen']}", "--node-key", "passphrase",
                 "--node-key-passphrase-file", phrase)
        phrase.unlink()
        os.mkfifo(phrase, 0o600)
        for how in (signal.SIGTERM, signal.SIGINT):
            s.start("n1", BINARIES / "custos-node", "--data-dir", n["dir"], "--listen",
                    f"127.0.0.1:{n['port']}", "--ops-listen", "off", "--cluster-listen",
                    f"127.0.0.1:{n['link']}", "--node-key-passphrase-file", phrase)
            # Somebody who opens a pipe to write waits for its reader.
            writer = os.open(phrase, os.O_WRONLY)
            self.assertEqual(s.stop("n1", how), 0, s.log_of("n1"))
            os.close(writer)

    def test_a_node_whose_log_nobody_reads(self):
        s = self.stack
        s.init_cluster("n1")
        s.stop("n1")
        n = s.nodes["n1"]
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        s.children["n1"] = node = subprocess.Popen(
            [str(a) for a in (BINARIES / "custos-node", "--data-dir", n["dir"], "--listen",
                              f"127.0.0.1:{n['port']}", "--ops-listen", f"127.0.0.1:{n['ops']}",
                              "--cluster-listen", f"127.0.0.1:{n['link']}")],
            stdin=subprocess.DEVNULL, stderr=writer)
        s.ready("n1", n["ops"])
        # Opened once more, so that only this end does not wait.
        own = os.open(f"/proc/self/fd/{writer}", os.O_WRONLY)
        os.close(writer)
        fill(own)
        os.close(own)
        node.send_signal(signal.SIGTERM)
        self.assertEqual(s.wait_end("n1"), 0)

    def test_late_callers_of_a_node(self):
        s = self.stack
        s.init_cluster("n1")
        s.stop("n1")
        n = s.nodes["n1"]
        context = ssl.create_default_context(cafile=s.admin / "ca.crt")
        s.start("n1", BINARIES / "custos-node", "--data-dir", n["dir"], "--listen",
                f"127.0.0.1:{n['port']}", "--ops-listen", f"127.0.0.1:{n['ops']}", "--cluster-listen",
                f"127.0.0.1:{n['link']}", "--drain-seconds", DRAIN_SECONDS)
        s.ready("n1", n["ops"])
        callers = []
        for _ in range(LATE_CALLERS):
            callers.append(context.wrap_socket(socket.create_connection(("127.0.0.1", n["port"])),
                                               server_hostname="127.0.0.1"))
            callers[-1].sendall(CHALLENGE[:-1])
        s.children["n1"].send_signal(signal.SIGTERM)
        began = time.monotonic()
        # What it takes apart it takes apart after half of that time.
        for i, caller in enumerate(callers):
            due = began + DRAIN_SECONDS / 2 + 0.04 * i / LATE_CALLERS
            time.sleep(max(0.0, due - time.monotonic()))
            try:
                caller.send(CHALLENGE[-1:])
            except OSError:
                break  # it has closed them all
        self.assertEqual(s.wait_end("n1"), 0, s.log_of("n1")[-2000:])
        for caller in callers:
            caller.close()

    def test_a_host_whose_disk_holds_it_up(self):
        s = self.stack
        disk = HeldDisk(self.folder, "reporting.jwt")
        s.before[HOST] = disk.before
        s.add_host(HOST, "6.1.0-1")
        s.start_cluster(("n1",))
        s.start_host(HOST)
        s.trust_and_image(HOST)
        s.connect_hosts()
        s.wait_state(HOST, "attested")
        disk.hold()
        asked = subprocess.Popen(s.agent_command(HOST, "attest"), stdout=subprocess.DEVNULL,
                                 stderr=subprocess.DEVNULL)
        disk.wait_until_waited_for()
        s.children[HOST].send_signal(signal.SIGTERM)
        wait_for("the agent takes no more calls", lambda: not s.hosts[HOST]["socket"].exists())
        disk.let_go()
        self.assertEqual(s.wait_end(HOST), 0, s.log_of(HOST)[-2000:])
        asked.wait()

    def test_strangers_do_not_fill_the_log_of_a_host(self):
        s = self.stack
        s.add_host(HOST, "6.1.0-1")
        s.start_host(HOST, managed=False)
        h = s.hosts[HOST]
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        with context.wrap_socket(socket.create_connection(("127.0.0.1", h["port"]))) as stranger:
            for _ in range(STRANGERS):
                stranger.sendall(b"GET /host/v1/status HTTP/1.1\r\nHost: x\r\n\r\n")
                self.assertIn(b" 403 ", stranger.recv(4096))
        with urllib.request.urlopen(f"http://127.0.0.1:{h['ops']}/healthz", timeout=30) as answer:
            self.assertEqual(answer.status, 200)
        self.assertEqual(s.stop(HOST), 0)
        told = s.log_of(HOST).count("host.refused")
        self.assertTrue(0 < told < REFUSALS_TOLD_MAX, told)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
