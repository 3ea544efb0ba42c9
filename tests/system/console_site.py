#!/usr/bin/env python3
"""The site that the tests in console/browser/ look at: three nodes, a key server, hosts with TPMs of which
one is refused, and a user. It prints one line of JSON when it is ready, answers each line [NAME, ARGUMENT...]
of its standard input with what that method of Site returns, and ends with its input."""

import base64
import hashlib
import hmac
import json
import os
import pathlib
import shlex
import shutil
import tempfile
import time

from apt_site import make_package
from canned_coordinator import canned_coordinator
from contract_client import Client, Contract
from host_fleet import HostFleet
from ima_lists import entry, measure
from stack import Stack, test_arguments, wait_for

PASSWORD = "correct horse battery staple"
HOSTS_OF_A_PROCESS = 2000  # each takes two open files
KEYS_A_SECOND = 500
KERNELS = {"web-1": "6.1.0-1", "web-2": "6.1.0-1", "db-1": "6.1.0-2"}


class Site:
    def __init__(self, stack):
        self.stack = stack
        self.fleets = []

    def start(self):
        s = self.stack
        s.node_log_level = "info"
        for name, kernel in KERNELS.items():
            s.add_host(name, kernel)
        s.start_kmip()
        s.start_cluster()
        s.trust_and_image("web-1")
        for name in KERNELS:
            s.start_host(name)
        s.connect_hosts()
        (s.folder / "password").write_text(PASSWORD)
        s.custos("user", "add", "operator", "--roles", "TrustedAdmin",
                 "--password-file", s.folder / "password")
        for name in KERNELS:
            s.wait_state(name, "failed" if name == "db-1" else "attested")
        return {"url": f"https://127.0.0.1:{s.coordinator_port}", "password": PASSWORD,
                "folder": str(s.folder), "keyServer": f"localhost:{s.kmip_seen}"}

    def custos(self, *arguments):
        return self.stack.custos(*arguments)

    def rehearse_with_wrong_secret(self, backup):
        return self.stack.custos("backup", "rehearse", backup, "--passphrase-file",
                                 self.stack.folder / "password", check=False).returncode

    def issue(self, provider, request):
        return self.stack.issue_client_certificate(provider, request).read_text()

    def gets_key(self, host, provider):
        file = self.stack.hosts[host]["dir"] / f"{provider}.ckek"
        file.unlink(missing_ok=True)
        return self.stack.agent(host, "get-key", "--provider", provider, "--format", "hex",
                                "--ciphertext-out", file, check=False).returncode == 0

    def shell(self, host, line):
        """Runs a line as an operator would type it in the host's folder. Returns its output, or
        "failed: " and its errors."""
        s = self.stack
        agent = shlex.join(str(word) for word in (s.binaries / "custos-host", "--socket",
                                                  s.hosts[host]["socket"]))
        script = f'custos-host() {{ {agent} "$@"; }}; cd "$1"; set -eo pipefail; {line}'
        done = s.run("bash", "-c", script, "bash", s.hosts[host]["dir"], check=False)
        return done.stdout if done.returncode == 0 else f"failed: {done.stderr}"

    def install(self, host):
        """Starts a new machine whose agent knows nothing of this site."""
        s = self.stack
        s.add_host(host, KERNELS["web-1"])
        s.hosts[host]["listen"] = "none"
        s.start_host(host, managed=False)
        s.wait_state(host, "unconfigured")

    def reboot_into_refusal(self, host, kernel, with_new_tpm=False):
        s = self.stack
        s.stop(host)
        if with_new_tpm:
            s.stop(f"tpm-{host}")
            shutil.rmtree(s.hosts[host]["tpm_dir"])
        s.boot(host, kernel)
        s.start_host(host, managed=host in KERNELS)
        s.wait_state(host, "failed")

    def load_foreign_file(self, host, path):
        s = self.stack
        s.custos("software", "add", make_package(s.folder, "own", "1"))
        policy = pathlib.Path(__file__).resolve().parents[2] / "packaging/software/policy-1"
        s.stop(host)
        measure(s.hosts[host], [entry("/policy-1", hashlib.sha256(policy.read_bytes()).digest()),
                                entry(path, hashlib.sha256(b"foreign").digest())], begin=True)
        s.start_host(host)
        s.agent(host, "attest")

    def admit_only_known_tpms(self, is_on):
        """Closes enrolment and trusts no maker of TPMs, as after `custos init`, or reverses that."""
        self.custos("--yes", "trust", "settings", "--open-enrolment", "false" if is_on else "true")
        if is_on:
            self.custos("--yes", "trust", "remove", "tpm-maker", "--kind", "ca")
        else:
            self.custos("trust", "add-ca", "tpm-maker", "--file", self.stack.folder / "tpm-maker.pem")

    def accept_invitation(self, command):
        """Runs the console's `custos login` command as a colleague, and sets a password."""
        s = self.stack
        home = s.folder / "colleague"
        home.mkdir()
        custos = ("env", "-i", f"HOME={home}", s.binaries / "custos")
        s.run(*custos, *shlex.split(command)[1:])
        s.run(*custos, "password", "--password-file", s.folder / "password")

    def code(self, secret, steps_ahead):
        """Returns the code that an authenticator app would show (RFC 6238)."""
        step = int(time.time()) // 30 + steps_ahead
        mac = hmac.digest(base64.b32decode(secret.replace(" ", "")), step.to_bytes(8, "big"), "sha1")
        return f"{(int.from_bytes(mac[mac[-1] & 15:][:4], 'big') & 0x7fffffff) % 10**6:06}"

    def finding_examples(self):
        """Returns an overview for each finding, with its metrics and the result of `status --check`."""
        s = self.stack
        examples = json.loads(s.run(s.binaries / "finding-examples").stdout)
        with canned_coordinator(s) as (options, answers):
            for one in examples:
                answers["/api/custos/v1/overview"] = one["overview"]
                done = s.run(s.binaries / "custos", *options, "status", "--check", check=False)
                one["check"] = {"exit": done.returncode, "text": done.stdout + done.stderr}
        return examples

    def stop(self, name):
        return self.stack.stop(name)

    def start_coordinator(self):
        self.stack.start_coordinator()

    def administrator(self):
        s = self.stack
        return Client(Contract(), s.coordinator_port, s.admin / "trusted.pem",
                      (s.admin / "admin.crt", s.admin / "admin.key"))

    def drift(self):
        self.administrator().call("ti.tc.kms:ServicesAppliedConfig.delete", cluster="fleet")

    def grow(self, hosts):
        """So many simulated hosts more attest, and are members that answer the coordinator."""
        s, load, folder = self.stack, self.stack.binaries / "custos-load", self.stack.folder / "load"
        s.run(load, "prepare", "--fleet", folder, "--hosts", hosts, timeout=600)
        s.custos("trust", "add-ca", "load", "--file", folder / "ek-ca.pem")
        s.custos("image", "export", "--event-log", folder / "event-log.bin", "--name", "load",
                 "--image-version", "1", "--out", folder / "image.json")
        s.custos("image", "import", folder / "image.json")
        s.run(load, "attest", "--fleet", folder, "--ca", s.admin / "ca.crt", "--seconds", 9, "--warm-up", 0,
              "--target", ",".join(n["url"] for n in s.nodes.values()), timeout=900)
        s.custos("inventory", "add-cluster", "load", "--type", "trusted")
        for first in range(0, hosts, HOSTS_OF_A_PROCESS):
            fleet = HostFleet(s.binaries, s.folder, s.admin / "ca.crt",
                              min(HOSTS_OF_A_PROCESS, hosts - first))
            self.fleets.append(fleet)
            members = [{**one, "id": f"load-{n:06}"} for n, one in enumerate(fleet.members, first + 1)]
            status, _, why = self.administrator().exchange("POST", "/custos/v1/clusters/load/members",
                                                           {"members": members})
            assert status == 201, why

    def make_keys(self, hosts, keys):
        """The simulated hosts make keys until the register has at least this many. Returns their number."""
        s = self.stack
        s.custos("provider", "create", "load", "--native")
        s.custos("backup", "create", "--out", s.folder / "backups",
                 "--passphrase-file", s.folder / "password")

        def registered():
            path = "/custos/v1/trust-authority-clusters/demo/kms/keys?limit=1"
            status, _, page = self.administrator().exchange("GET", path)
            assert status == 200, page
            return page["total"]

        # Each host makes one key before the measured load begins.
        s.run(s.binaries / "custos-load", "keys", "--fleet", s.folder / "load", "--ca", s.admin / "ca.crt",
              "--provider", "load", "--decrypt", 0, "--warm-up", 0, "--even", "--rate", KEYS_A_SECOND,
              "--seconds", (keys - hosts) / KEYS_A_SECOND + 0.2, "--timeout", 120,
              "--target", ",".join(n["url"] for n in s.nodes.values()), timeout=900)
        wait_for(f"the register has {keys} keys", lambda: registered() >= keys)
        return registered()

    def close(self):
        for fleet in self.fleets:
            fleet.close()
        self.stack.close()


def main():
    # The requests need a descriptor of their own, because test_arguments() replaces the standard input.
    with (open(os.dup(0), encoding="utf-8") as requests,
          tempfile.TemporaryDirectory(prefix="custos-console-") as folder):
        site = Site(Stack(pathlib.Path(folder), test_arguments().binaries))
        try:
            print(json.dumps(site.start()), flush=True)
            for line in requests:
                name, *arguments = json.loads(line)
                print(json.dumps(getattr(site, name)(*arguments)), flush=True)
        finally:
            site.close()


if __name__ == "__main__":
    main()
