#!/usr/bin/env python3
"""A node, a coordinator and a host are told to end, or killed, at any moment of their lives, their starts
included, while clients keep all three busy. Who was told ends with 0; the next life has everything that
was acknowledged, and the audit log, too, if the last life was not killed.
--rounds N; daemons, signals and moments come from --seed."""

import collections
import http.client
import json
import pathlib
import random
import re
import shutil
import signal
import socket
import ssl
import tempfile
import threading
import time
import unittest

from stack import Failed, Stack, test_arguments, wait_for

LIFE_SECONDS_MAX = 0.7  # from when it serves until it is told to end
ANSWER_SECONDS_MAX = 30
KEPT_MAX = 50  # objects of a writer
# What a sanitizer says that the program was built with, or the program when it did not end by itself.
FINDING = re.compile(r"(?:Address|Leak|Thread|UndefinedBehavior)Sanitizer|runtime error: |"
                     r"process\.stop_timeout")


class Client:
    """HTTPS as the administrator; for one thread."""

    def __init__(self, stack, port):
        self.port = port
        self.context = ssl.create_default_context(cafile=stack.admin / "trusted.pem")
        self.context.load_cert_chain(stack.admin / "admin.crt", stack.admin / "admin.key")
        self.connection = None

    def ask(self, method, path, body=None):
        """Status and JSON; None if there was no answer."""
        if self.connection is None:
            self.connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.context,
                                                          timeout=ANSWER_SECONDS_MAX)
        try:
            self.connection.request(method, path, body and json.dumps(body),
                                    {"Content-Type": "application/json"})
            answer = self.connection.getresponse()
            return answer.status, json.loads(answer.read() or "null")
        except (OSError, http.client.HTTPException, json.JSONDecodeError):
            self.close()
            return None

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None


class Load(threading.Thread):
    """Does one thing after another until it is ended; after a failure with a pause."""

    def __init__(self, one):
        super().__init__(daemon=True)
        self.one = one
        self.ended = threading.Event()
        self.problem = None
        self.start()

    def run(self):
        try:
            while not self.ended.is_set():
                if not self.one():
                    self.ended.wait(0.02)
        except Failed as e:
            self.problem = e

    def end(self):
        self.ended.set()
        self.join()


class Objects:
    """Makes objects at a server, one after another, removes the oldest, and knows which have to be there."""

    def __init__(self, stack, port, path, body, names_of):
        self.path, self.body, self.names_of = path, body, names_of
        self.writer, self.reader = Client(stack, port), Client(stack, port)
        self.lock = threading.Lock()
        self.number = 0
        self.made = collections.deque()  # what may be there, oldest first
        self.present, self.gone = set(), set()
        self.life = 0  # of the server
        self.of_this_life = []

    def _did(self, method, name, good):
        answer = self.writer.ask(method, f"{self.path}/{name}", self.body if method == "PUT" else None)
        if answer and answer[0] not in (*good, 503):
            raise Failed(f"{method} {self.path}/{name}: {answer}")
        return answer is not None and answer[0] in good

    def _remove_oldest(self):
        oldest = self.made[0]
        with self.lock:
            self.present.discard(oldest)
        if not self._did("DELETE", oldest, (200, 204, 404)):
            return False
        self.made.popleft()
        with self.lock:
            self.gone.add(oldest)
        return True

    def one(self):
        if len(self.made) > KEPT_MAX and not self._remove_oldest():
            return False
        self.number += 1
        name = f"object-{self.number:06}"
        self.made.append(name)
        life = self.life
        done = self._did("PUT", name, (200, 201, 204))
        if done:
            with self.lock:
                self.present.add(name)
                if life == self.life:
                    self.of_this_life.append(name)
        return done

    def check(self):
        with self.lock:
            present, gone = set(self.present), set(self.gone)
        answer = wait_for(f"{self.path} is read", lambda: self.reader.ask("GET", self.path))
        if answer[0] != 200:
            raise Failed(f"GET {self.path}: {answer}")
        held = self.names_of(answer[1])
        with self.lock:
            lost = (present & self.present) - held
        if lost or gone & held:
            raise Failed(f"{self.path}: lost {sorted(lost)}, came back {sorted(gone & held)}")

    def end_life(self):
        with self.lock:
            self.life += 1
            self.of_this_life = []

    def check_records(self, folder):
        text = "".join(file.read_text() for file in sorted(folder.glob("audit*.jsonl")))
        lost = [name for name in self.of_this_life if name not in text]
        if lost:
            raise Failed(f"{self.path}: acknowledged, and not in the audit log: {lost}")


def is_blocked(pid, which):
    """Whether the process keeps this signal for itself; before, it ends by it."""
    def lasting_mask():
        status = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii")
        mask = int(re.search(r"^SigBlk:\s*(\w+)", status, re.M)[1], 16)
        # All are blocked for a moment while a thread is made, by jemalloc even before main().
        return None if mask >> (signal.SIGWINCH - 1) & 1 else [mask]
    return wait_for("no thread is being made", lasting_mask)[0] >> (which - 1) & 1


class StopAnytime(unittest.TestCase):
    def setUp(self):
        self.random = random.Random(ARGUMENTS.seed)
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-stop-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.stack = s = Stack(self.folder, ARGUMENTS.binaries)
        self.addCleanup(s.close)
        s.node_log_level = "info"
        s.add_host("host-a", "6.1.0-1")
        s.start_cluster(("n1",))
        s.trust_and_image("host-a")
        s.start_host("host-a")
        s.connect_hosts()
        s.wait_state("host-a", "attested")
        self.ops = {"n1": s.nodes["n1"]["ops"], "coordinator": s.coordinator_ops,
                    "host-a": s.hosts["host-a"]["ops"]}
        self.audit = {"n1": s.nodes["n1"]["dir"] / "audit",
                      "coordinator": self.folder / "coordinator" / "data" / "audit"}
        self.objects = {
            "n1": Objects(s, s.nodes["n1"]["port"], "/config/v1/denials",
                          {"model": "flawed", "reason": "test"},
                          lambda told: {o["name"] for o in told["objects"]}),
            "coordinator": Objects(s, s.coordinator_port, "/api/custos/v1/roles", {"privileges": []},
                                   lambda told: {role["name"] for role in told})}
        self.read_bytes = collections.Counter()
        self.start_seconds = dict.fromkeys(self.ops, 1.0)
        self.ends = collections.Counter()
        self.longest = (0, "")

    def ask_agent(self):
        """Of the host: to attest, which takes its TPM, the node and the disk."""
        try:
            with socket.socket(socket.AF_UNIX) as agent:
                agent.settimeout(ANSWER_SECONDS_MAX)
                agent.connect(str(self.stack.hosts["host-a"]["socket"]))
                agent.sendall(b'{"op":"attest"}\n')
                return bool(agent.recv(65536))
        except OSError:
            return False

    def new_log(self, name):
        text = self.stack.log_of(name)
        new = text[self.read_bytes[name]:]
        self.read_bytes[name] = len(text)
        return new

    def end(self, name, how):
        child = self.stack.children[name]
        may_die = how == signal.SIGKILL or not is_blocked(child.pid, how)
        began = time.monotonic()
        code = self.stack.stop(name, how)
        self.longest = max(self.longest, (time.monotonic() - began, f"{name}, {how.name}"))
        self.ends[f"{name} {how.name}"] += 1
        log = self.new_log(name)
        if finding := FINDING.search(log):
            first = log.rfind("\n", 0, finding.start()) + 1
            self.fail(f"{name} ended with {code} after {how.name}, and logged:\n{log[first:][:60000]}")
        if code not in ((0, -how) if may_die else (0,)):
            self.fail(f"{name} ended with {code} after {how.name}:\n{log[-20000:]}")
        if name in self.objects:
            if how != signal.SIGKILL:
                self.objects[name].check_records(self.audit[name])
            self.objects[name].end_life()

    def one_life(self, name):
        """From serving to serving again, with up to two ends between."""
        s, r = self.stack, self.random
        signals = (signal.SIGTERM, signal.SIGINT, signal.SIGKILL)
        command = s.children[name].args
        time.sleep(r.uniform(0, LIFE_SECONDS_MAX))
        self.end(name, r.choice(signals))
        if r.random() < 0.6:
            s.start(name, *command)
            time.sleep(r.uniform(0, self.start_seconds[name]))
            self.end(name, r.choice(signals))
        began = time.monotonic()
        s.start(name, *command)
        s.ready(name, self.ops[name])
        self.start_seconds[name] = time.monotonic() - began
        if name in self.objects:
            self.objects[name].check()
        else:
            s.wait_state(name, "attested")

    def test_every_end_is_clean_and_nothing_is_lost(self):
        loads = [Load(one) for one in (*(o.one for o in self.objects.values()), self.ask_agent)]
        try:
            for number in range(ARGUMENTS.rounds):
                name = self.random.choice(list(self.ops))
                try:
                    self.one_life(name)
                except (Failed, AssertionError) as e:
                    self.fail(f"seed {ARGUMENTS.seed}, round {number}, {name}: {e}")
                print(f"round {number + 1} of {ARGUMENTS.rounds} passed: {name}", flush=True)
        finally:
            for load in loads:
                load.end()
        self.assertEqual([load.problem for load in loads], [None] * len(loads))
        made = {name: o.number for name, o in self.objects.items()}
        print(f"ends: {dict(self.ends)}; the longest took {self.longest}; objects tried: {made}", flush=True)
        for name, objects in self.objects.items():
            self.assertGreater(len(objects.present), 0, name)
            objects.check()
        for name, trust in (("n1", self.stack.admin / "ca.crt"),
                            ("coordinator", self.folder / "coordinator" / "data" / "coordinator.crt")):
            self.stack.custos("audit", "verify", self.audit[name], "--trust", trust)


if __name__ == "__main__":
    ARGUMENTS = test_arguments(rounds=8, seed=1)
    # A shell's background job ignores SIGINT, and so would the daemons until they take it themselves.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    print(f"seed {ARGUMENTS.seed}", flush=True)
    unittest.main()
