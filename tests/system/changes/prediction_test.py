#!/usr/bin/env python3
"""Makes random changes on a site with every kind of key. The guard must predict exactly which keys stop and
start to open, and `custos undo` must restore the export and every host's access. CUSTOS_SEED chooses
another history."""

import os
import random
import re
import uuid

from joined_site import JoinedSiteTest, main
from stack import wait_for

HOSTS = ("web-1", "web-2", "db-1")
STEPS = 60
DEPTH_MAX = 3
RULES = ("--images web", "--images db", "--images none", "--hosts {host}", "--host-pattern web-*",
         "--host-groups hr", "--claim phase=initramfs", "--claim image_version=12.8", "--claim ima=true",
         "--machines vm-*", "--machines other", "--machine-group hr", "--unowned refuse", "--owner group:hr")
CHANGES = (*("provider set {provider} " + rule for rule in RULES),
           "provider set vault --mode remote", "provider delete {provider}",
           "host-group set hr --hosts {host}",
           "host-group delete hr", "image audit {image} on", "image delete {image}", "host quarantine {host}",
           "host approve web-2 --withdraw", "trust deny {host} --host {host}", "key revoke {key}",
           "trust settings --require-endorsement-keys true", "trust remove tpm-maker", "cluster disable",
           "host give-keys web-1 db-1 --move")


class Prediction(JoinedSiteTest):
    def setUp(self):
        super().setUp()
        s = self.stack
        s.start_kmip()
        s.create_provider("vault", "--mode", "local")
        for host, kernel, approval in ("web-2", "6.1.0-2", ()), ("db-1", "6.1.0-3", ("--as-image", "db")):
            self.join(host)
            self.reboot(host, kernel, "failed")
            self.custos("host", "approve", host, "--yes", *approval)
        self.custos("host-group", "create", "hr", "--hosts", ",".join(HOSTS))
        self.keys, self.labels = [], {}
        for host in HOSTS:
            s.wait_state(host, "attested")
            for provider, options in (("disk", ()), ("disk", ("--owner", "group:hr")), ("vault", ()),
                                      ("vault", ("--owner", "shared")),
                                      ("disk", ("--context", "machine:vm-1"))):
                self.keys.append((host, provider, *self.create_key(host, *options, provider=provider)))
            self.labels[str(self.keys[-1][2])] = "vm-1"
        for context in f"volume:{uuid.UUID(int=1)}", "custos-transit:app-1", "custos-kubernetes:app-2":
            self.keys.append(("db-1", "disk", *self.create_key("db-1", "--context", context)))
            if context.startswith("custos-"):
                self.labels[str(self.keys[-1][2])] = context[-5:]
        self.keys.append(("web-2", *self.keys[1][1:]))  # Another member opens a group's key.
        self.access()
        wait_for("all keys are registered", lambda: len(self.key_ids()) == len(self.keys))

    def key_ids(self):
        entries = self.api("GET", "/kms/keys")[1]["entries"]
        return [one["id"] for one in sorted(entries, key=lambda one: one["file"])]

    def access(self):
        """Returns the keys that really open."""
        s = self.stack
        attested = [host for host in HOSTS if s.agent(host, "attest", check=False).returncode == 0]
        return {(host, provider, str(file)) for host, provider, file, key in self.keys if host in attested and
                s.agent(host, "get-key", "--ciphertext", file, "--format", "hex", check=False).stdout == key}

    def check_prediction(self, printed, before, after):
        for words, changed in ("lose the", before - after), ("be able to get", after - before):
            found = re.findall(rf"\((.*)\) will {words} keys of (\w+)", printed)
            predicted = {(host, provider) for hosts, provider in found for host in hosts.split(", ")}
            # A host that opens none of its keys can still lose or gain the right to create one.
            observable = {key[:2] for key in before | after}
            self.assertEqual(predicted & observable, {key[:2] for key in changed}, printed)
        named = set(re.findall(r"(\S+\.ckek|vm-1|app-\d) on (\w+-\d)", printed))
        lost = {(self.labels.get(file, file), host) for host, _, file in before - after}
        self.assertTrue(named <= lost if " and more keys" in printed else named == lost, (printed, lost))

    def test_the_guard_predicts_what_happens_and_undo_reverses_it(self):
        seed = int(os.environ.get("CUSTOS_SEED", "1"))
        chance, history, pending, ids = random.Random(seed), [], [], self.key_ids()
        access, losses = self.access(), 0
        self.assertEqual(len(access), len(self.keys))
        for step in range(STEPS):
            pending = pending or chance.sample(CHANGES, len(CHANGES))
            line = pending.pop().format(host=chance.choice(HOSTS), provider=chance.choice(("disk", "vault")),
                                        image=chance.choice(("web", "db")), key=chance.choice(ids))
            number, export = self.last_change(), self.custos("export")
            done = self.custos(*line.split(), "--yes", check=False)
            print(f"seed {seed}: custos {line}: exit {done.returncode}", flush=True)
            self.assertTrue(history or done.returncode == 0, done.stderr)
            before, access = access, self.access()
            losses += bool(before - access)
            self.check_prediction(done.stderr, before, access)
            if self.last_change() != number:
                history.append((self.last_change(), export, before))
            while history and (len(history) == DEPTH_MAX or not access or chance.random() < 0.6 or
                               step == STEPS - 1):
                number, export, expected = history.pop()
                print(f"custos undo {number}", flush=True)
                printed = self.script("undo", number, "--yes").stderr
                before, access = access, self.access()
                self.assertEqual(access, expected)
                self.assertEqual(self.custos("export"), export)
                self.check_prediction(printed, before, access)
        self.assertGreater(losses, STEPS // 3)


if __name__ == "__main__":
    main()
