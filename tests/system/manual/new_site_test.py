#!/usr/bin/env python3
"""Checks `custos init` after failures and with a key server, and hosts that accept no connection, on new
machines with the programs of this build. Exit code 77 means that no machines can be made here."""

import json
import pathlib
import re
import shlex
import shutil
import sys
import tempfile
import unittest

from machines import TREE, command, enter, inside, refuse_incoming_connections, why_not
from new_machines import NewMachines
from stack import test_arguments, wait_for

SKIPPED = 77
NAMES = {"n1": 21, "n1.moved": 31, "n2": 22, "n4": 24, "web-1": 51, "web-2": 52}
GET_KEY = "custos-host get-key data | sha256sum"
INSTALL_SERVER = "apt install --yes ./custos_*.deb ./custos-node_*.deb ./custos-coordinator_*.deb"
INIT = "init prod --secret-file secret --node-key file"
MAKE_TERMINALS = "mkdir /dev/pts; mount -t devpts -o newinstance devpts /dev/pts; ln -s pts/ptmx /dev/ptmx"
# This fails the nth call of systemctl.
FAILING_SYSTEMCTL = """mkdir -p /tmp/bin
printf '#!/bin/sh\\necho >> /tmp/calls\\n[ $(wc -l < /tmp/calls) != %s ] || exit 1\\n%s\\n' {nth} \\
  'exec /usr/local/bin/systemctl "$@"' > /tmp/bin/systemctl
chmod +x /tmp/bin/systemctl
rm -f /tmp/calls
PATH=/tmp/bin:$PATH custos {init}"""


class NewSite(unittest.TestCase):
    build = None

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-setup-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.network = NewMachines(folder, cls.build, NAMES)
        cls.addClassCleanup(cls.network.close)
        cls.network.up()

    def custos(self, name, words):
        return json.loads(self.network.machines[name].run(f"custos --json {words}").stdout)

    def server(self, options=""):
        """Returns a new n1 with a new cluster."""
        server = self.network.add("n1")
        server.run(f"{INSTALL_SERVER}; custos {INIT} {options}")
        return server

    def host(self, name="web-1"):
        """Returns a new host with a TPM and a firewall that drops all incoming connections."""
        host = self.network.add(name)
        self.network.give_tpm(name)
        refuse_incoming_connections(host.pid)
        host.run("apt install --yes ./custos-host_*.deb")
        return host

    def join(self, name, options=""):
        token = self.network.machines["n1"].run(f"custos host join-token {options}").stdout.strip()
        return self.network.machines[name].run(f"custos-host join {token}", check=False)

    def approved_host(self, options=""):
        """Returns web-1 and its key."""
        host = self.host()
        self.assertEqual(self.join("web-1", options).returncode, 1)
        self.custos("n1", "host approve web-1 --as-image web --yes")
        return host, host.run(GET_KEY).stdout

    def is_reachable(self, name="web-1"):
        return self.custos("n1", "host status")[name]["reachable"]

    def members(self):
        return self.custos("n1", "inventory list")["fleet"]["members"]

    def test_a_host_without_an_open_port_is_managed(self):
        server = self.server()
        host, key = self.approved_host()
        self.assertEqual(self.members(), [{"id": "web-1", "url": "outbound"}])
        self.assertEqual(set(re.findall(r" (\S+):\d+ ", host.run("ss -Hltn").stdout)), {"127.0.0.1"})

        server.run("custos services strip --yes")
        self.assertEqual(json.loads(host.run("custos-host status", check=False).stdout)["state"],
                         "unconfigured")
        server.run("custos services follow prod; custos host attest web-1; custos host quarantine web-1 on")
        self.assertEqual(host.run(GET_KEY, check=False).returncode, 77)
        server.run("custos host quarantine web-1 off --yes; custos host attest web-1")
        self.assertEqual(host.run(GET_KEY).stdout, key)

        server.run("systemctl restart custos-coordinator")
        self.assertTrue(self.is_reachable())
        host.run("systemctl stop custos-host")
        self.assertIn("not connected", self.custos("n1", "host status")["web-1"]["message"])
        host.run("systemctl start custos-host")
        wait_for("the host is back", self.is_reachable)
        server.run("custos export > site.yaml; custos apply -f site.yaml")

        self.assertIs(self.custos("n1", "host remove web-1 --yes")["stripped"], True)
        wait_for("the host has disconnected",
                 lambda: ":8443" not in host.run("ss -Htn state established").stdout)
        server.run("custos host quarantine web-1 off --yes")
        self.assertEqual(self.join("web-1").returncode, 0)
        self.assertEqual(host.run(GET_KEY).stdout, key)

    def test_a_listening_host_keeps_its_port_until_it_is_converted(self):
        self.server()
        host = self.host()
        command("nsenter", "--target", host.pid, "--net", "nft", "flush ruleset")
        token = self.network.machines["n1"].run("custos host join-token").stdout.strip()
        host.run(f"custos-host join --url https://web-1.example.org {token} || [ $? = 1 ]")
        host.run("systemctl restart custos-host")
        self.assertEqual(self.join("web-1").returncode, 1)
        self.assertEqual(self.members(), [{"id": "web-1", "url": "https://web-1.example.org:443"}])

        host.run("echo 'listen = \"none\"' >> /etc/custos/host.toml; systemctl restart custos-host")
        self.assertEqual(self.join("web-1").returncode, 1)
        self.assertEqual(self.members(), [{"id": "web-1", "url": "outbound"}])
        host.run("echo 'coordinator = \"https://n1.moved.example.org:8443\"' >> /etc/custos/host.toml\n"
                 "systemctl restart custos-host")
        self.assertTrue(self.is_reachable())
        self.assertIn("member of fleet", self.join("web-1", "--url https://n1.moved.example.org:8443").stderr)
        self.assertIn(f".{NAMES['n1.moved']}:8443", host.run("ss -Htn state established").stdout)

    def test_only_the_same_tpm_takes_over_a_name(self):
        server = self.server()
        server.run("custos host-group create web")
        self.assertIn("no host group",
                      server.run("custos host join-token --host-group typo", check=False).stderr)
        host, key = self.approved_host("--host-group web")
        self.assertEqual(self.custos("n1", "host-group get web")["hosts"], ["web-1"])

        other = self.host("web-2")
        other.run("echo 'name = \"web-1\"' >> /etc/custos/host.toml")
        refused = self.join("web-2")
        self.assertIn("not bound to this machine's TPM", refused.stderr)
        self.assertEqual(self.custos("n1", "host status")["web-1"]["status"]["state"], "attested")

        reinstall = "systemctl stop custos-host; rm -r /var/lib/custos-host"
        host.run(reinstall)
        self.assertEqual(self.join("web-1").returncode, 0)
        self.assertEqual(host.run(GET_KEY).stdout, key)
        server.run("custos host quarantine web-1 on")
        host.run(reinstall)
        self.assertIn("quarantine", self.join("web-1").stdout)

    def test_a_used_token_has_no_further_effect(self):
        server = self.server()
        server.run("custos host-group create web; custos host-group create gone")
        token, orphan = (server.run(f"custos host join-token --host-group {group}").stdout.strip()
                         for group in ("web", "gone"))
        server.run(f"custos host-group delete gone; custos host bind vault --ek {'a' * 64}")
        host = self.host()

        def join(name, which=token):
            host.run(f"echo 'name = \"{name}\"' > /etc/custos/host.toml; systemctl restart custos-host")
            return host.run(f"custos-host join {which}", check=False).stderr
        self.assertIn("no host group gone", join("web-1", orphan))
        self.assertIn("not bound to this machine's TPM", join("vault"))
        self.assertEqual(self.members(), [])
        self.assertIn("member of fleet", join("web-1"))
        server.run("custos host-group set web --remove web-1 --yes")
        self.assertIn("member of fleet", join("web-1"))
        self.assertEqual(self.custos("n1", "host-group get web")["hosts"], [])
        self.assertIn("used up", join("another"))
        server.run("custos host remove web-1 --yes")
        self.assertIn("used up", join("web-1"))

    def test_a_revoked_token_admits_no_node(self):
        server = self.server()
        token = self.custos("n1", "init prod")["second_node_token"]
        ids = [one["id"] for one in self.custos("n1", "join-token list") if one["kind"] == "node"]
        self.assertEqual(len(ids), 4)
        for one in ids:
            server.run(f"custos join-token revoke {one} --yes")
        self.assertIn("no token", server.run(f"custos join-token revoke {ids[0]}", check=False).stderr)
        refused = self.network.add("n2").run(f"{INSTALL_SERVER}; custos join {token} --node-key file",
                                            check=False)
        self.assertIn("neither used nor expired", refused.stderr)

    def test_init_leads_through_the_connection_to_a_key_server(self):
        server = self.network.add("n1")
        server.run(f"{INSTALL_SERVER}; {MAKE_TERMINALS}")
        server.run(f"mkdir /dev/shm; {TREE}/tests/system/start_kmip_server.sh kmip 5696")
        init = f"custos {INIT} --kmip localhost"
        self.assertIn("sign custos-kmip.csr", server.run(init, check=False).stderr)
        self.assertIn("signing request", server.run(f"custos {INIT}", check=False).stderr)
        server.run(f"{TREE}/tests/system/make_client_cert.sh kmip custos custos-kmip.csr")
        init += " --kmip-certificate kmip/custos.crt"
        self.assertIn("--kmip-ca", server.run(init, check=False).stderr)
        self.assertIn("no primary key",
                      server.run(f"{init} --kmip-ca /etc/custos/ca.crt", check=False).stderr)
        self.assertIn("--kmip SERVER", server.run(f"custos {INIT}", check=False).stderr)
        shown = server.run(
            f"echo yes | script --quiet --return --command {shlex.quote(init)} /dev/null").stdout
        self.assertRegex(shown, "(?s)[0-9a-f]{64}.*Compare.*is running")
        self.assertEqual(server.run("ls .config/custos | grep kmip", check=False).stdout, "")
        self.assertEqual([self.custos("n1", f"provider show {name}")["key_server"]["type"]
                          for name in ("disk", "root")], ["KMIP", "KMIP"])
        server.run(init)
        self.assertEqual(server.run(init.replace("localhost", "localhost:1"), check=False).returncode, 64)
        host, key = self.approved_host()
        self.assertEqual(host.run(GET_KEY).stdout, key)

    def test_init_continues_after_a_failure_and_leaves_a_finished_site_alone(self):
        server = self.network.add("n4")
        server.run(INSTALL_SERVER)
        mistyped = server.run(f"custos {INIT} --address typo.example.org", check=False)
        self.assertIn("cannot be resolved", mistyped.stderr)
        server.run("install -d -o custos-node -g custos-node /var/lib/custos-node")  # as a failed start does
        for nth in (1, 2, 3):
            failed = server.run(FAILING_SYSTEMCTL.format(nth=nth, init=INIT), check=False)
            self.assertIn("journalctl", failed.stderr)
            if nth == 1:  # as if the power had failed just after the node was created
                server.run("rm .config/custos/init-unfinished/admin.*; chown -R root /var/lib/custos-node/*")
        self.assertIn("custos init prod", server.run("custos init other", check=False).stderr)
        self.assertEqual(self.custos("n4", INIT)["backup"]["confirmed_providers"], ["disk", "root"])

        server.run("custos trust settings --open-enrolment true --yes")
        self.assertIn("host_token", self.custos("n4", "init prod"))
        self.assertIs(self.custos("n4", "trust settings").get("open_enrolment", True), True)
        self.assertEqual(server.run("custos init other", check=False).returncode, 73)

        stranger = self.network.add("n2")
        stranger.run(INSTALL_SERVER)
        token = self.custos("n4", "init prod")["host_token"]
        wrong = stranger.run(f"custos join {token} --node-key file", check=False)
        self.assertIn("is not a node of the cluster", wrong.stderr)
        stranger.run("echo foreign > /etc/custos/ca.crt")
        self.assertEqual(stranger.run("custos init prod", check=False).returncode, 73)
        self.assertEqual(stranger.run("cat /etc/custos/ca.crt; rm /etc/custos/ca.crt").stdout, "foreign\n")
        stranger.run("custos cluster init --name old --node-key file")
        self.assertIn("a server already", stranger.run("custos init prod", check=False).stderr)

    def opens(self, secret, backups="custos-backups"):
        """Returns whether the options `secret` open the newest backup of the cluster on n1."""
        return self.network.machines["n1"].run(
            f"custos backup verify $(ls -t {backups}/*-cluster.* | head -1) {secret}",
            check=False).returncode == 0

    def files_with(self, secret):
        return self.network.machines["n1"].run(
            f"grep -rlF -e '{secret}' /root /etc/custos /var/lib/custos-* /var/log",
            check=False).stdout.split()

    def test_a_script_says_where_the_recovery_secret_goes(self):
        server = self.network.add("n1")
        server.run(f"{INSTALL_SERVER}; echo 'notes that anyone can guess' > notes")
        init = "init prod --node-key file"
        for options, code in ("", 64), ("--secret-file notes", 73), ("--secret-file no/such", 73), (
                "--recovery-recipient notes", 65):
            refused = server.run(f"custos {init} {options}", check=False)
            self.assertEqual(refused.returncode, code, refused.stderr)
        server.run("test ! -e .config/custos; test ! -e /etc/custos/ca.crt; grep -q guess notes")

        # The site is complete but for its secret, which nobody has got.
        self.assertIn("cannot be printed",
                      server.run(f"custos --json {init} --secret-file - > /dev/full", check=False).stderr)
        secret = self.custos("n1", f"{init} --secret-file -")["recovery_secret"]
        server.run("custos backup create; custos backup daily; custos backup create --node n1 --out one")
        self.assertEqual(self.files_with(secret), [])
        self.assertEqual(server.run("ls .config/custos").stdout, "context\n")
        key = self.custos("n1", "backup inspect one")["recipients"]
        self.assertEqual([one["type"] for one in key], ["p256"])
        server.run(f"echo '{secret}' > secret")
        self.assertTrue(self.opens("--passphrase-file secret"))

        for words in init, "backup enable":
            self.assertNotIn("recovery_secret", self.custos("n1", f"{words} --secret-file -"))
            server.run(f"custos {words} --secret-file secret; custos {words} --secret-file moved\n"
                       "test ! -e moved")
            self.assertEqual(server.run(f"custos {words} --secret-file notes", check=False).returncode, 64)
        self.assertEqual(self.custos("n1", "backup create --node n1 --out two")["recipients"], key)

    def test_replacing_the_recovery_secret_needs_consent_and_a_new_file(self):
        server = self.server()
        first = server.run("cat secret; [ $(stat --format %a secret) = 600 ]").stdout
        replace = "custos backup enable --replace"
        for options, code in ("--yes", 64), ("--secret-file new", 64), ("--yes --secret-file secret", 73):
            refused = server.run(f"{replace} {options}", check=False)
            self.assertEqual(refused.returncode, code, refused.stderr)
        unconfirmed = server.run("""openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 > own.key
openssl pkey -in own.key -pubout > own.pub; cd .config/custos/context
jq -n --rawfile recipient ~/own.pub '$ARGS.named' | curl --silent --cacert ca.crt --cert admin.crt \\
  --key admin.key --request PUT --json @- "$(cat coordinator)/api/custos/v1/recovery-key" """)
        self.assertIn("Custos-Confirm", unconfirmed.stdout)
        self.assertEqual(server.run("test ! -e new; custos backup create >&2; cat secret").stdout, first)
        self.assertTrue(self.opens("--passphrase-file secret"))

        self.assertRegex(server.run(f"{replace} --yes --secret-file - | tee new").stdout, r"\A[\w-]{32}\n\Z")
        self.assertEqual([self.opens(f"--passphrase-file {one}") for one in ("secret", "new")], [False, True])
        server.run(f"{replace} --yes --recovery-recipient own.pub; {replace} --recovery-recipient own.pub")
        server.run("custos backup daily")
        self.assertTrue(self.opens("--recipient-key own.key", "/var/backups/custos"))
        self.assertFalse(self.opens("--passphrase-file new"))


def main():
    if not inside():
        if reason := why_not() or (not shutil.which("swtpm_setup") and "swtpm_setup is not installed"):
            print(f"skipped: {reason}")
            sys.exit(SKIPPED)
        enter()
    NewSite.build = test_arguments().binaries.parent
    unittest.main()


if __name__ == "__main__":
    main()
