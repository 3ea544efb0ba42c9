"""A site on loopback whose hosts join with tokens, as after `custos init`."""

import concurrent.futures
import http.client
import itertools
import json
import os
import pathlib
import pty
import shutil
import ssl
import subprocess
import tempfile
import unittest

from administrator import make_native_provider
from stack import Stack, test_arguments, wait_for

KERNEL = "6.1.0-1"


def named(stack, host, *options):
    """Returns the option that names the host's waiting boot, as an unusual one needs."""
    shown = stack.custos_json("host", "approve", host, *options, "--dry-run")
    return "--boot", (shown["approval"] if "--as-image" in options else shown[0])["boot"]


class JoinedSiteTest(unittest.TestCase):
    """Each test gets its own site, with the image web and the provider disk."""
    binaries = None
    NODES = ("n1",)

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-site-")))
        self.start_site(Stack(self.folder, self.binaries))
        self.stack.add_host("web-1", KERNEL)
        self.stack.trust_and_image("web-1")
        self.join("web-1")

    def start_site(self, stack):
        self.stack = s = stack
        self.addCleanup(s.close)
        self.custos, self.numbers = s.custos, itertools.count()
        s.start_cluster(self.NODES)
        s.custos("trust", "settings", "--open-enrolment", "false")
        s.custos("inventory", "add-cluster", "fleet", "--type", "trusted")
        s.custos("services", "follow", "demo")
        make_native_provider(s, "disk")

    def start_agent(self, machine, name=None, *, options=(), disk_of=None):
        """Starts or restarts the agent of a machine. With an empty name, the agent chooses one."""
        s = self.stack
        if machine not in s.hosts:
            s.add_host(machine, KERNEL)
        if machine in s.children:
            s.stop(machine)
        h = s.hosts[machine]
        if disk_of:
            shutil.copytree(s.hosts[disk_of]["dir"] / "data", h["dir"] / "data")
            (h["dir"] / "data/ak.tpm").unlink()
        earlier = len(s.log_of(machine)) if (s.folder / f"{machine}.log").exists() else 0
        naming = () if name == "" else (f"--name={name or machine}",)
        s.start(machine, s.binaries / "custos-host", *naming, "--data-dir", h["dir"] / "data",
                "--socket", h["socket"], "--tcti", h["tcti"], "--event-log", h["log"], "--ima-log", h["ima"],
                "--os-log", h["dir"] / "none", "--ops-listen", "off", *options)
        wait_for(f"{machine} listens", lambda: "host.listening" in s.log_of(machine)[earlier:])

    def token(self, *options):
        return self.custos("host", "join-token", *options).strip()

    def join(self, machine, name=None, token=None):
        self.start_agent(machine, name)
        self.stack.agent(machine, "join", token or self.token())

    def reboot(self, machine, kernel, state):
        self.stack.stop(machine)
        self.stack.boot(machine, kernel)
        self.start_agent(machine)
        self.stack.wait_state(machine, state)
        self.wait_connected(machine)

    def wait_connected(self, host):
        wait_for(f"{host} has connected", lambda: self.stack.custos_json("host", "status")[host]["reachable"])

    def create_key(self, machine, *options, provider="disk"):
        """Returns the file with the ciphertext, and the key."""
        file = self.folder / f"{next(self.numbers)}.ckek"
        return file, self.stack.agent(machine, "get-key", "--provider", provider, "--ciphertext-out", file,
                                      "--format", "hex", *options).stdout

    def opens(self, machine, key):
        self.stack.agent(machine, "attest", check=False)
        done = self.stack.agent(machine, "get-key", "--ciphertext", key[0], "--format", "hex", check=False)
        return done.stdout == key[1]

    def states(self):
        return {one["host"]: one["state"] for one in self.stack.custos_json("host", "list")}

    def script(self, *arguments, code=0):
        done = self.custos(*arguments, check=False)
        self.assertEqual(done.returncode, code, f"{arguments}: {done.stdout}{done.stderr}")
        return done

    def person(self, answer, *arguments):
        near, far = pty.openpty()
        self.addCleanup(os.close, near)
        self.addCleanup(os.close, far)
        os.write(near, answer + b"\n")

        def read_screen():
            screen = b""
            while not screen.endswith(b"END"):
                screen += os.read(near, 4096)
            return screen.decode()
        with concurrent.futures.ThreadPoolExecutor() as reader:  # A terminal holds only a few lines.
            shown = reader.submit(read_screen)
            try:
                done = subprocess.run([self.binaries / "custos", *arguments], stdin=far, stdout=far,
                                      text=True, stderr=subprocess.PIPE, check=False, timeout=300,
                                      env={**os.environ, **self.stack.administrator_environment()})
            finally:
                os.write(far, b"END")
        done.stdout = shown.result()
        return done

    def last_change(self):
        return self.stack.custos_json("undo")[0]["number"]

    def api(self, method, path, body=None, headers=None):
        """Calls a route below the trust authority cluster, and returns the status and the JSON."""
        admin = self.stack.admin
        context = ssl.create_default_context(cafile=admin / "trusted.pem")
        context.load_cert_chain(admin / "admin.crt", admin / "admin.key")
        connection = http.client.HTTPSConnection("127.0.0.1", self.stack.coordinator_port, context=context)
        self.addCleanup(connection.close)
        connection.request(method, "/api/custos/v1/trust-authority-clusters/demo" + path,
                           None if body is None else json.dumps(body),
                           {"Content-Type": "application/json", **(headers or {})})
        answer = connection.getresponse()
        return answer.status, json.loads(answer.read() or "null")

    def stored(self, path):
        return self.stack.node_json("n1", "/config/v1/" + path, linearizable=True)["object"]

    def user_with(self, *privileges):
        """Creates a user, and returns a function that runs `custos` as that user without checking."""
        name, password = f"user-{next(self.numbers)}", self.folder / "password"
        password.write_text("twelve bytes and more")
        password.chmod(0o600)
        self.custos("role", "set", name, "--privileges", ",".join(("Custos.ReadInventory", *privileges)))
        self.custos("user", "add", name, "--roles", name, "--password-file", password)
        s = self.stack
        return lambda *arguments: s.run(
            s.binaries / "custos", "--coordinator", f"https://127.0.0.1:{s.coordinator_port}", "--ca",
            s.admin / "trusted.pem", "--user", name, "--user-password-file", password, *arguments,
            check=False)


def main():
    JoinedSiteTest.binaries = test_arguments().binaries
    unittest.main()
