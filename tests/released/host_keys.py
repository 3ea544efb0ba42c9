"""Records what a release stores on a host: a bound root volume, keys that are kept in the TPM, an encrypted
virtual machine and an announced boot."""

from __future__ import annotations

import hashlib
import json
import pathlib
import shutil
import socket
from typing import Any

from administrator import make_native_provider
from libvirt_host import LibvirtHost
from release.released_host import HOST, MACHINE, RootHost
from released import NODE
from root.root_disk_test import PASSPHRASE, Volume
from stack import Failed, Stack, wait_for
from vm.libvirt_test import UUID, with_tpm

KERNEL = "6.1.0-1"
DAYS_WITHOUT_NODE = 7
FILES_PCR, EV_IPL = 9, 0xD
DISK = b"what the disk holds".ljust(4096, b"\0")
DEFINITION = f"""<domain type='qemu'>
  <name>{MACHINE}</name><uuid>{UUID}</uuid><memory unit='MiB'>32</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <disk type='file' device='disk'><driver name='qemu' type='raw'/>
      <source file='/srv/{MACHINE}.img'/><target dev='vda'/></disk>
    <tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>
    <memballoon model='none'/>
  </devices>
</domain>"""


def start_site(s: Stack) -> None:
    s.add_host(HOST, KERNEL)
    s.start_cluster((NODE,))
    s.trust_and_image(HOST)
    for provider in ("root", "data", "machines"):
        make_native_provider(s, provider)
    s.custos("--yes", "provider", "set", "root", "--claim", "phase=initramfs",
             "--days-without-node", DAYS_WITHOUT_NODE)
    s.custos("--yes", "provider", "set", "data", "--days-without-node", DAYS_WITHOUT_NODE)
    s.custos("--yes", "provider", "set", "machines", "--machines", "db-*")
    s.custos("--yes", "image", "updates", "web", "on", "--signer", s.admin / "ca.crt")
    s.start_host(HOST)
    s.connect_hosts()
    s.wait_state(HOST, "attested")


def record_root_volume(host: RootHost, log: pathlib.Path, out: pathlib.Path) -> dict[str, Any]:
    """Binds a volume and boots from it once, so that its header has a kept key."""
    s = host.stack
    volume = Volume(host.volumes, "--key-size", 256, "--luks2-keyslots-size", "768K")  # It stays small.
    passphrase = s.folder / "passphrase"
    passphrase.write_bytes(PASSPHRASE)
    passphrase.chmod(0o600)
    bound = host.command("bind-root", f"--settings-dir={host.settings}", volume.file,
                         "--password-file", passphrase, "--boot-wait-seconds", 0)
    host.initramfs(log)
    s.start_host(HOST)
    s.wait_state(HOST, "attested")
    (out / "volume.header").write_bytes(volume.file.read_bytes().rstrip(b"\0"))
    shutil.copytree(host.settings, out / "etc")
    return {"recovery_key": bound.stdout.strip(), "passphrase": PASSPHRASE.decode(), "kernel": KERNEL}


def record_kept_key(s: Stack, out: pathlib.Path) -> dict[str, str]:
    asked = ("get-key", "--ciphertext", out / "kept.ckek", "--format", "hex")
    key_hex = s.agent(HOST, *asked, "--create", "--provider", "data").stdout
    s.agent(HOST, *asked)
    wait_for("the key is kept", lambda: "host.key_kept" in s.log_of(HOST))
    return {"ciphertext": "kept.ckek", "key_hex": key_hex}


def record_machine(s: Stack, out: pathlib.Path) -> dict[str, str]:
    """Encrypts a machine with a disk and a TPM. Its storage is `out`, laid out as LibvirtHost expects."""
    for name in ("srv", "swtpm"):
        (out / name).mkdir(parents=True)
    (out / "srv" / f"{MACHINE}.img").write_bytes(DISK)
    (out / "srv" / f"{MACHINE}.xml").write_text(DEFINITION)
    host = LibvirtHost(s, HOST, out)
    try:
        host.on()
        host.run(with_tpm("tpm2_nvdefine -s 8 1"))
        host.run(f"""virsh define /srv/{MACHINE}.xml
custos-host vm encrypt {MACHINE} --provider machines
virsh dumpxml --security-info {MACHINE} >/srv/{MACHINE}.xml
rm -r /srv/{MACHINE}.img /var/lib/libvirt/swtpm/{UUID}/tpm2.plain""")
    finally:
        host.kill()
    return {"definition": f"/srv/{MACHINE}.xml"}


def record_announced_boot(s: Stack, log: pathlib.Path) -> str:
    """Announces a boot with another initrd, which does not run yet. Returns the name of its event log."""
    def files_in(file: pathlib.Path) -> list[dict[str, Any]]:
        return [event for event in s.custos_json("eventlog", "show", file) if event["pcr"] == FILES_PCR]

    initrd, octets = files_in(log)[-1], log.read_bytes()
    for bank in ("sha256", "sha384"):
        octets = octets.replace(bytes.fromhex(initrd[bank]), hashlib.new(bank, b"another initrd").digest())
    announced = log.with_stem("announced")
    announced.write_bytes(octets)
    events = [{"pcr": FILES_PCR, "type": EV_IPL, "digest": event["sha256"]} for event in files_in(announced)]
    with socket.socket(socket.AF_UNIX) as agent:
        agent.connect(str(s.hosts[HOST]["socket"]))
        agent.sendall(json.dumps({"op": "announce", "events": events, "signatures": []}).encode() + b"\n")
        with agent.makefile() as lines:
            answer = json.loads(lines.readline())
    if not answer.get("accepted"):
        raise Failed(f"the announced boot was not accepted: {answer}")
    return announced.stem


def record(s: Stack, out: pathlib.Path) -> dict[str, Any]:
    """Builds the site in `s`, stops it and copies its data to `out`. Returns the manifest."""
    start_site(s)
    host, log = s.hosts[HOST], out / "boots" / f"{KERNEL}.bin"
    log.parent.mkdir()
    shutil.copyfile(host["log"], log)
    manifest = {**record_root_volume(RootHost(s), log, out),
                "kept_key": record_kept_key(s, out),
                "machine": record_machine(s, out / "machines"),
                "announced_boot": record_announced_boot(s, log),
                NODE: {n: s.nodes[NODE][n] for n in ("port", "ops", "link", "link_seen", "url", "seen")},
                HOST: {n: host[n] for n in ("port", "ops", "tcti", "tpm_port")}}
    for name in (HOST, "coordinator", NODE, f"tpm-{HOST}"):
        s.stop(name)
    shutil.copytree(s.nodes[NODE]["dir"], out / "node")
    shutil.copytree(s.admin, out / "admin")
    shutil.copytree(host["tpm_dir"] / "state", out / "tpm" / "state")
    shutil.copytree(host["dir"] / "data", out / "host" / "data")
    return manifest
