#!/usr/bin/env python3
"""Keeps for later releases what the present programs store and offer:

    tests/released/make.py --binaries build/release/bin --name COMMIT [--out tests/data/released]

makes COMMIT/, a node, a coordinator and a host with its TPM as they were stopped, ciphertexts, backups
and exported files, with manifest.json, which says what is in them; interface-COMMIT.json, commands,
flags and routes; and answers-COMMIT.json, the members of JSON answers. In tests/system/release/,
released_test.py and interface_test.py read them. COMMIT-host-keys/ is a second site, with a root volume, kept
keys, an encrypted virtual machine and an announced boot; released_host_keys_test.py reads it. COMMIT-site/
has three servers as `custos init` and `custos join` leave them, with the register of keys, audit copies, a
stored login, a data volume and a transit client; released_site_test.py reads it.

Run it as root when a release is made, with the programs and the source tree of that release."""

from __future__ import annotations

import argparse
import json
import pathlib
import shutil
import sys
import tempfile
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "system"))

# pylint: disable=wrong-import-position
import host_keys  # noqa: E402
import machines  # noqa: E402
import three_servers  # noqa: E402
from administrator import make_native_provider  # noqa: E402
from libvirt_host import why_not  # noqa: E402
from release import interface  # noqa: E402
from release.released_site import Site  # noqa: E402
from released import HELD, HOST, NODE, RELEASED, ReleasedStack, enter_own_network  # noqa: E402
from stack import Failed, Stack  # noqa: E402

PROVIDER = "lab"
PASSPHRASE = "a passphrase of many words"
USER, PASSWORD = "alice", "correct horse battery staple"
GIVEN_KEY = bytes(range(32))


def write_secret(file: pathlib.Path, secret: str) -> pathlib.Path:
    file.write_text(secret + "\n")
    file.chmod(0o600)
    return file


def configure(s: Stack) -> None:
    """One of everything that a cluster and a coordinator hold."""
    s.add_host(HOST, "6.1.0-28")
    s.start_cluster((NODE,))
    s.trust_and_image(HOST)
    s.custos("trust", "deny", "flawed", "--model", "flawed", "--reason", "known flaw")
    s.custos("trust", "settings", "--token-life-s", 7200)
    s.custos("host-group", "create", "web", "--hosts", "host-*")
    make_native_provider(s, PROVIDER, "--host-groups", "web")
    s.start_host(HOST)
    s.connect_hosts()
    s.wait_state(HOST, "attested")
    s.custos("user", "add", USER, "--roles", "TrustedAdmin", "--password-file",
             write_secret(s.folder / "password", PASSWORD))


def make_keys(s: Stack, out: pathlib.Path) -> dict[str, dict[str, str]]:
    """Ciphertexts in `out`; what they hold, for the manifest."""
    keys: dict[str, tuple[str, str]] = {}
    for name, context in (("volume", "volume 1"), ("second", "")):
        made = s.agent(HOST, "get-key", "--provider", PROVIDER, "--context", context,
                       "--ciphertext-out", out / f"{name}.ckek", "--format", "hex")
        keys[name] = (context, made.stdout.strip())
    key = write_secret(s.folder / "key", GIVEN_KEY.hex())
    s.agent(HOST, "put-key", "--provider", PROVIDER, "--ciphertext", out / "given.ckek", "--in", key,
            "--format", "hex")
    keys["given"] = ("", GIVEN_KEY.hex())
    return {name: {"ciphertext": f"{name}.ckek", "context": context, "key_hex": key_hex}
            for name, (context, key_hex) in keys.items()}


def export_files(s: Stack, out: pathlib.Path) -> None:
    phrase = write_secret(s.folder / "phrase", PASSPHRASE)
    s.custos("backup", "create", "--node", s.nodes[NODE]["url"], "--passphrase-file", phrase,
             "--out", out / "cluster.custos-backup")
    s.custos("backup", "create", "--from-coordinator", "--passphrase-file", phrase,
             "--out", out / "coordinator.custos-backup")
    s.custos("export", "--out", out / "trust.yaml")
    s.custos("image", "export", "--event-log", s.hosts[HOST]["log"], "--name", "db",
             "--image-version", "3", "--out", out / "db-3.custos-image.tgz")


def manifest_of(s: Stack, name: str, keys: dict[str, dict[str, str]]) -> dict[str, Any]:
    host = s.hosts[HOST]
    return {"commit": name, "backup_passphrase": PASSPHRASE, "keys": keys,
            "user": {"name": USER, "password": PASSWORD},
            "ports": {"coordinator": s.coordinator_port,
                      NODE: {n: s.nodes[NODE][n] for n in
                             ("port", "ops", "link", "link_seen", "url", "seen")},
                      HOST: {n: host[n] for n in ("port", "ops", "tcti", "tpm_port")}},
            "held": {part: s.custos_json(*command) for part, command in HELD.items()}}


def keep_stopped(s: Stack, out: pathlib.Path) -> None:
    """Everything ends in order, and its data is copied."""
    for name in (HOST, "coordinator", NODE, f"tpm-{HOST}"):
        s.stop(name)
    shutil.copytree(s.nodes[NODE]["dir"], out / "node")
    shutil.copytree(s.folder / "coordinator", out / "coordinator")
    shutil.copytree(s.admin, out / "admin")
    shutil.copytree(s.hosts[HOST]["tpm_dir"] / "state", out / "tpm" / "state")
    shutil.copytree(s.hosts[HOST]["dir"], out / "host", ignore=shutil.ignore_patterns("*.sock"))


def write_json(file: pathlib.Path, value: Any) -> None:
    file.write_text(json.dumps(value, indent=1, sort_keys=True) + "\n")


def make(binaries: pathlib.Path, name: str, folder: pathlib.Path) -> None:
    out = folder / name
    out.mkdir(parents=True)
    with tempfile.TemporaryDirectory(prefix="custos-make-") as temporary:
        s = Stack(pathlib.Path(temporary) / "stack", binaries)
        s.folder.mkdir()
        try:
            configure(s)
            keys = make_keys(s, out)
            export_files(s, out)
            write_json(out / "manifest.json", manifest_of(s, name, keys))
            keep_stopped(s, out)
        finally:
            s.close()
        opened = ReleasedStack(out, pathlib.Path(temporary) / "opened", binaries)
        try:
            opened.start_servers()
            opened.start_machine()
            write_json(folder / f"interface-{name}.json",
                       {"flags": interface.flags(binaries), "routes": interface.routes(opened)})
            write_json(folder / f"answers-{name}.json",
                       {"data": name, "answers": interface.answers(opened)})
        finally:
            opened.close()


def make_host_keys(binaries: pathlib.Path, out: pathlib.Path) -> None:
    out.mkdir(parents=True)
    with tempfile.TemporaryDirectory(prefix="custos-make-") as temporary:
        s = Stack(temporary, binaries)
        try:
            write_json(out / "manifest.json", host_keys.record(s, out))
        finally:
            s.close()


def make_site(binaries: pathlib.Path, out: pathlib.Path) -> None:
    out.mkdir(parents=True)
    with (tempfile.TemporaryDirectory(prefix="custos-make-") as temporary,
          Site(pathlib.Path(temporary), binaries) as site):
        try:
            write_json(out / "manifest.json", three_servers.record(site, out))
        except Failed as failure:
            raise Failed(f"{failure}{site.logs()}") from None


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binaries", type=pathlib.Path, required=True, help="folder of the programs")
    parser.add_argument("--name", required=True, help="name of the release: its commit or version")
    parser.add_argument("--out", type=pathlib.Path, default=RELEASED, help="folder of releases")
    parser.add_argument("--only-site", action="store_true", help="record only the site of three servers")
    given = parser.parse_args()
    if not machines.inside():
        if reason := machines.why_not():
            raise SystemExit(f"cannot record three servers: {reason}")
        machines.enter()
    binaries, folder = given.binaries.resolve(), given.out.resolve()
    if not given.only_site and (reason := why_not()):
        raise SystemExit(f"cannot record a virtual machine: {reason}")
    last = folder / f"{given.name}-site"
    for target in [last] if given.only_site else [folder / given.name, last]:
        if target.exists():
            raise SystemExit(f"cannot record {given.name}: {target} exists. Choose another --name or --out.")
    folder.mkdir(parents=True, exist_ok=True)
    # A recording that fails must leave nothing that looks like a release.
    # The data also names its own files, and these paths must not be those of a checkout.
    with tempfile.TemporaryDirectory(prefix="custos-released-") as temporary:
        made = pathlib.Path(temporary)
        if not given.only_site:
            make(binaries, given.name, made)
            make_host_keys(binaries, made / f"{given.name}-host-keys")
        make_site(binaries, made / last.name)
        for part in list(made.iterdir()):
            shutil.move(part, folder / part.name)


if __name__ == "__main__":
    enter_own_network()
    main()
