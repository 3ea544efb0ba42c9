"""Records a site of three servers as `custos init` and `custos join` leave it, with the register of keys,
audit copies, a stored login, a user with a second factor, and a host that has a data volume and a transit
client."""

from __future__ import annotations

import pathlib
import shutil
from typing import Any

from manual.new_machines import BOOT, MAKE_TPM, POWER_OFF, TPM_FOLDER
from release.released_site import (ADDRESSES, AUDIT_COPIES, HOST, LAPTOP, NODE_LOG, SERVERS, VOLUME,
                                   VOLUME_BYTES, Site)
from stack import Failed, wait_for

# The third server keeps its node key in a TPM, and the other two keep theirs in a file.
WITH_TPM = (SERVERS[2], HOST)
PASSPHRASE = "typed by a person"
# Later releases must give the same answers to these commands.
QUESTIONS = ("admin list", "image list", "inventory list", "provider list", "services list", "trust list",
             "trust settings")


def add_tpm(site: Site, name: str) -> None:
    machine = site.machines[name]
    machine.run(f"mkdir {TPM_FOLDER}")
    shutil.copy(site.binaries / "measured-boot", machine.root / TPM_FOLDER[1:])
    machine.run(MAKE_TPM + BOOT.format(kernel=1), TPM_FOLDER)


def add_machines(site: Site) -> None:
    for name in ADDRESSES:
        site.add(name)
        if name in WITH_TPM:
            add_tpm(site, name)


def node_key_option(server: str) -> str:
    return "" if server in WITH_TPM else "--node-key file"


def follow_first_steps(site: Site) -> None:
    """Runs the commands of docs/start/first-steps.md, and waits until every machine knows all servers."""
    tokens = site.custos(f"init prod --secret-file secret {node_key_option(SERVERS[0])}", on=SERVERS[0])
    for server, token in zip(SERVERS[1:], ("second_node_token", "third_node_token")):
        if not site.custos(f"join {tokens[token]} {node_key_option(server)}", on=server)["has_coordinator"]:
            raise Failed(f"{server} joined without a coordinator")
    site.machines[LAPTOP].run(f"custos login {tokens['login_token']}")
    site.wait_answer("coordinator list", lambda answer: sum(
        one["votes"] for one in answer["coordinators"]) == len(SERVERS))
    site.wait_answer("services list", lambda services: len(services) == 2 * len(SERVERS))
    # The exit code is 1 because the host still waits for approval.
    site.machines[HOST].run(f"custos-host join {tokens['host_token']} || [ $? = 1 ]")
    site.custos(f"host approve {HOST} --as-image web --yes")
    site.wait_answer("services drift", lambda drift: drift["health"] == "OK")


def record_keys(site: Site) -> dict[str, str]:
    """Creates the keys `data` and `revoked`, revokes the latter, and returns both in hexadecimal."""
    keys = {name: site.machines[HOST].run(f"custos-host get-key {name} --format hex").stdout
            for name in ("data", "revoked")}
    [entry] = site.wait_answer("key list --search revoked.ckek", bool)
    site.machines[LAPTOP].run(f"CUSTOS_YES=1 custos key revoke {entry['id']} --reason 'disk was sold'")
    return keys


def record_volume(site: Site) -> dict[str, str]:
    """Binds a volume. Its header has room for only three key slots, which keeps the recording small."""
    bound = site.machines[HOST].run(f"""truncate --size {VOLUME_BYTES} /{VOLUME}
printf '{PASSPHRASE}' | cryptsetup luksFormat --batch-mode --type luks2 --key-size 256 --pbkdf pbkdf2 \\
  --pbkdf-force-iterations 1000 --luks2-keyslots-size 384K --key-file - /{VOLUME} >&2
printf '{PASSPHRASE}' | custos-host bind /{VOLUME} --password-file -
cryptsetup open --test-passphrase --token-only /{VOLUME}""")
    return {"passphrase": PASSPHRASE, "recovery_key": bound.stdout.strip()}


def record_transit_client(site: Site) -> dict[str, str]:
    """Adds a client, and returns its token and a data key with its ciphertext."""
    token = site.machines[HOST].run("systemctl enable --now custos-transit\n"
                                    "custos-transit add vault --provider disk").stdout.strip()
    made = site.transit(token, "datakey/plaintext/unseal")
    return {"token": token, "key_name": "unseal", "plaintext": made["plaintext"],
            "ciphertext": made["ciphertext"]}


def record_user(site: Site) -> dict[str, str]:
    """Adds a user with a second factor, and returns the name, the password and the factor's secret."""
    site.machines[LAPTOP].run(f"echo '{PASSPHRASE}' | custos user add ann --roles Auditor --password-file -")
    return {"name": "ann", "password": PASSPHRASE, "secret": site.custos("user second-factor ann")["secret"]}


def wait_replicated(site: Site) -> None:
    """Waits until all nodes have the same register, and each node's audit log has a complete copy."""
    def is_copied(server: str) -> bool:
        log = (site.machines[server].root / NODE_LOG).read_bytes()
        return any(copy.read_bytes() == log for other in SERVERS
                   for copy in (site.machines[other].root / AUDIT_COPIES).glob(f"{server}/*/audit.jsonl"))

    wait_for("all nodes have the same register", lambda: all(
        site.register_of(server) == site.register_of(SERVERS[0]) for server in SERVERS[1:]))
    wait_for("all audit logs are copied", lambda: all(map(is_copied, SERVERS)))


def record(site: Site, out: pathlib.Path) -> dict[str, Any]:
    """Sets up the site, stops it and copies its files to `out`. Returns the manifest."""
    add_machines(site)
    follow_first_steps(site)
    manifest: dict[str, Any] = {"servers": SERVERS, "keys": record_keys(site), "volume": record_volume(site),
                                "transit": record_transit_client(site), "user": record_user(site)}
    site.systemctl("stop", [HOST])
    wait_replicated(site)
    manifest["register"] = site.register_of(SERVERS[0])
    manifest["answers"] = {words: site.custos(words) for words in QUESTIONS}
    site.systemctl("stop", SERVERS)
    for name, machine in site.machines.items():
        if name in WITH_TPM:
            machine.run(POWER_OFF, TPM_FOLDER)
        site.save(name, out / name)
    return manifest
