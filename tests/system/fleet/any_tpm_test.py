#!/usr/bin/env python3
"""Every TPM has a way in, and none gets in unless an administrator has asked for that."""

import functools
import http.server
import json
import threading

from servers import FleetTest

from administrator import trust_tpm_maker
from joined_site import main


class AnyTpm(FleetTest):
    def first_host(self, **how):
        server = self.add("hpe", 1, **how)
        self.assertIn("attested with the image hpe", self.person(b"yes", "host", "approve", "hpe-1").stdout)
        return server

    def test_one_command_answers_a_second_host_a_forgotten_one_and_a_new_mainboard(self):
        self.first_host()
        server = self.add("hpe", 2)
        self.assertIn("--trust-tpm", self.approve("--all").stderr)
        self.assertIn("--trust-tpm --yes", self.approve("hpe-2", code=64).stderr)
        self.person(b"no", "host", "approve", "hpe-2")
        self.assertFalse(self.attests(server))
        self.approve("--all", "--trust-tpm")
        key = self.create_key("hpe-2")

        self.custos("host", "forget", "hpe-2", "--yes")
        self.assertFalse(self.attests(server))
        self.assertEqual(self.person(b"yes", "host", "approve", "hpe-2").returncode, 0)
        self.assertTrue(self.opens("hpe-2", key))

        self.power_off(server)
        self.new_tpm(server)
        server.firmware = 2
        self.assertFalse(self.comes_back(server))
        self.assertIn("A stolen disk", self.approve("--all", "--trust-tpm").stderr)
        self.assertFalse(self.opens("hpe-2", key))
        done = self.person(b"yes", "host", "approve", "hpe-2")
        self.assertIn("REPLACES", done.stdout)
        self.assertTrue(self.opens("hpe-2", key), done)

    def test_a_token_vouches_visibly_and_only_while_the_host_stays(self):
        s, golden = self.stack, self.first_host(has_certificate=True)
        trust_tpm_maker(s)
        lesser = self.user_with("Custos.ManageInventory", "TrustedAdmin.ManageTrustedHosts")
        self.assertEqual(lesser("host", "join-token", "--trust-tpm").returncode, 77)
        same_disk = functools.partial(self.add, "hpe",
                                      prepare=lambda one: setattr(one, "files", golden.files))
        plain, vouched = same_disk(2), same_disk(3, token=self.token("--trust-tpm"))
        self.assertEqual([self.states()[one.name] for one in (plain, vouched)], ["refused", "attested"])
        self.assertIn("vouch", self.custos("audit", "changes"))
        self.assertTrue(self.attests(golden))
        keys = {one.name: self.create_key(one.name) for one in (golden, vouched)}
        self.assertIn("(hpe-3) will lose",
                      self.script("provider", "set", "disk", "--claim", "tpm=maker", "--yes").stderr)
        self.assertEqual([self.opens(*one) for one in keys.items()], [True, False])
        self.assertIn("(hpe-1) will lose", self.script("trust", "remove", "tpm-maker", "--yes").stderr)
        self.assertNotEqual(s.agent("hpe-1", "get-key", "--ciphertext", keys["hpe-1"][0],
                                    check=False).returncode, 0)
        self.assertIn("token-", self.custos("trust", "list"))
        self.custos("host", "remove", "hpe-3", "--yes")
        self.assertNotIn("token-", self.custos("trust", "list"))

    def test_an_intermediate_is_fetched_only_below_a_trusted_root(self):
        s, server = self.stack, self.add("hpe", 1, has_certificate=True)
        maker = self.enterContext(http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=s.maker)))
        threading.Thread(target=maker.serve_forever, daemon=True).start()
        self.addCleanup(maker.shutdown)
        fetch = ("trust", "fetch-ca", f"http://127.0.0.1:{maker.server_port}/issuercert.pem")
        self.script("trust", "fetch-ca", f"file://{s.maker}/issuercert.pem", "--yes", code=65)
        self.assertIn("nothing was added", self.script(*fetch, code=1).stderr)
        self.custos("trust", "add-ca", "root", "--file", s.maker / "swtpm-localca-rootca-cert.pem")
        self.attests(server)
        self.assertEqual(s.status_of(server.name)["check"], "ek-not-trusted")
        self.script(*fetch, "--yes")
        self.attests(server)
        self.assertEqual(s.status_of(server.name)["check"], "base-image")

    def test_inspect_needs_no_server_and_saves_nothing_that_identifies_the_machine(self):
        s, server, bundle = self.stack, self.add("hpe", 1), self.folder / "bundle.json"
        self.power_on(server, unlogged=[0])
        s.stop(server.name)
        h = s.hosts[server.name]
        inspect = (s.binaries / "custos-host", "--tcti", h["tcti"], "--event-log", h["log"], "inspect")
        shown = s.run(*inspect, "--bundle", bundle).stdout
        self.assertRegex(shown, r"(?s)^This machine can use.*--trust-tpm.*explain PCR 0,.*Boot  on\n.*GRUB")
        self.assertLessEqual(shown.count("\n"), 10)
        self.assertEqual(len(json.loads(bundle.read_text())["events"]), len(server.boot().events) + 1)
        self.assertNotRegex(bundle.read_text(), r"[0-9a-f]{12}|hpe-1|vmlinuz")
        self.power_off(server)
        done = s.run(*inspect, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, r"cannot use Custos yet.\nTPM +CHANGE THIS")


if __name__ == "__main__":
    main()
