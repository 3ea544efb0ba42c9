#!/usr/bin/env python3
"""Runs the manual's blocks for Vault and sops with the real programs. Each test continues the one before.
Run by ctest; --binaries is the folder of the programs."""

import json
import shutil

from integration_site import Site, blocks, main, rotate

import conda_forge
from stack import wait_for

INSTALL_VAULT = """mkdir -p /etc/vault.d
cat >/etc/vault.d/vault.hcl <<EOF
disable_mlock = true
storage "file" { path = "/var/lib/vault" }
listener "tcp" {
  address = "127.0.0.1:8200"
  tls_disable = true
}
EOF
cat >/usr/lib/systemd/system/vault.service <<EOF
[Service]
User=root
Group=root
CapabilityBoundingSet=
TimeoutStopSec=30
ExecStart=/usr/local/bin/vault server -config=/etc/vault.d/vault.hcl
EOF
export VAULT_ADDR=http://127.0.0.1:8200
"""
SECRETS = "password: correct-horse-battery\n"


def programs():
    return [conda_forge.environment("vault=2.0.1", dependencies=False) / "bin/vault",
            conda_forge.environment("go-sops=3.13.1", dependencies=False) / "bin/sops"]


class Transit(Site):
    @classmethod
    def setUpClass(cls):
        cls.set_up_site("transit", dict.fromkeys(("vault-1", "vault-2", "web-1"), programs()))
        for machine in cls.on.values():
            machine.run(INSTALL_VAULT)

    @staticmethod
    def wait_unsealed(machine):
        wait_for("Vault is unsealed", lambda: machine.run("vault status", check=False).returncode == 0)

    def test_1_vault_migrates_its_seal_and_then_unseals_itself(self):
        server = self.on["vault-1"]
        made = json.loads(server.run(
            "systemctl start vault; vault operator init -key-shares=1 -key-threshold=1 -format=json").stdout)
        (server.home / "root-token").write_text(made["root_token"])
        group, setup = blocks("Unseal Vault")
        self.administer(group)
        server.run(setup)
        server.run(f"vault operator unseal -migrate {made['unseal_keys_hex'][0]}")
        server.run("systemctl restart custos-transit vault")
        self.wait_unsealed(server)

    def test_2_a_host_logs_in_until_it_is_quarantined(self):
        web = self.on["web-1"]
        group, setup, log_in = blocks("Log in to Vault")
        self.assert_fails(web, log_in, "no host group of web-1 allows the audience vault")
        self.administer(group)
        self.on["vault-1"].run(f"export VAULT_TOKEN=$(cat root-token)\n{setup}unset VAULT_TOKEN")
        token = web.run(log_in).stdout
        found = json.loads(web.run(f"VAULT_TOKEN={token} vault token lookup -format=json").stdout)["data"]
        self.assertEqual((found["display_name"], found["creation_ttl"]), ("jwt-web-1", 900))
        for other in ("$(custos-host token --audience kubernetes)",
                      self.stack.hosts["web-1"]["reporting"].read_text().strip()):
            self.assert_fails(web, f"vault write auth/jwt/login role=web jwt={other}", "audience")
        # The agent runs as root here, so this user may get keys but is not its owner.
        self.assert_fails(web, "setpriv --reuid custos-host custos-host token --audience vault", "only root")
        self.assert_fails(web, "custos-host token --audience custos-keys", "do not begin with custos-")
        self.stack.custos("host", "quarantine", "web-1")
        self.assert_fails(web, "custos-host token --audience vault", "quarantined")
        self.assertEqual([(r["actor"], r["outcome"]) for r in self.stack.audit_records("n1")
                          if r["action"] == "token.login" and r["object"] == "vault"],
                         [("web-1", "forbidden"), ("web-1", "ok"), ("web-1", "forbidden")])

    def test_3_sops_encrypts_and_decrypts(self):
        host = self.on["vault-1"]
        (host.home / "secrets.yaml").write_text(SECRETS)
        self.assertEqual(host.run(blocks("Encrypt files with sops")[0]).stdout, SECRETS)
        self.assertNotIn("horse", (host.home / "secrets.enc.yaml").read_text())
        self.assertRegex(host.run("VAULT_ADDR=unix:///run/custos-transit/transit.sock vault write -force "
                                  "-field=ciphertext transit/datakey/wrapped/k").stdout, r"^vault:v\d+:")

    def test_4_reencrypted_data_does_not_need_the_old_primary_key(self):
        host = self.on["vault-1"]
        old = rotate(self.stack, "transit")
        host.run("systemctl restart custos-transit vault")
        self.wait_unsealed(host)
        host.run("cp secrets.enc.yaml old.yaml; sops rotate -i secrets.enc.yaml")
        self.stack.custos("provider", "retire", "transit", "--key", old, "--force", "--yes")
        host.run("systemctl restart custos-transit vault")
        self.wait_unsealed(host)
        self.assertEqual(host.run("sops decrypt secrets.enc.yaml").stdout, SECRETS)
        self.assert_fails(host, "VAULT_MAX_RETRIES=0 sops decrypt old.yaml", "Failed to get the data key")

    def test_4b_no_history_of_the_manual_keeps_vault_sealed(self):
        host = self.on["vault-1"]

        def restart_service():
            host.run("systemctl restart custos-transit")

        def restart_program():
            host.run("systemctl restart vault")
            self.wait_unsealed(host)

        def reencrypt():
            restart_program()
            host.run("sops rotate -i secrets.enc.yaml")

        def write_and_read():
            host.run("vault write -address=http://127.0.0.1:290 -force transit/datakey/wrapped/k")
            self.assertEqual(host.run("sops decrypt secrets.enc.yaml").stdout, SECRETS)
            self.assertIn("sub",
                          host.run("VAULT_TOKEN=$(cat root-token) vault read auth/jwt/role/web").stdout)

        self.live_through("transit", restart_service, restart_program, reencrypt, write_and_read)

    def test_5_another_host_opens_only_the_keys_of_its_group(self):
        first, second = self.on["vault-1"], self.on["vault-2"]
        first.run("systemctl stop vault custos-transit")
        shutil.copytree(first.root / "var/lib/vault", second.root / "var/lib/vault")
        shutil.copy(first.home / "secrets.enc.yaml", second.home)
        second.run(blocks("Unseal Vault")[1])
        self.wait_unsealed(second)
        self.assert_fails(second, "VAULT_TOKEN=$(custos-transit add sops) sops decrypt secrets.enc.yaml",
                          "give-keys")

    def test_6_a_new_vault_stays_sealed_on_a_refused_host(self):
        server = self.on["vault-2"]
        server.run("systemctl stop vault; rm -r /var/lib/vault; systemctl start vault; vault operator init")
        self.wait_unsealed(server)
        self.boot_another_kernel("vault-2")
        server.run("vault status")
        self.assert_fails(server, "systemctl restart custos-transit vault", "vault ended with 1")
        self.assertIn("the host is not attested", (server.root / "var/log/vault.log").read_text())


if __name__ == "__main__":
    main(programs)
