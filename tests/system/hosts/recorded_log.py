"""Recorded boots of real machines, which tests edit and play to software TPMs."""

import dataclasses
import hashlib
import pathlib
import struct

from stack import wait_for

RECORDED = pathlib.Path(__file__).resolve().parents[2] / "data/attestation"
OLD_KERNEL = "machines/debian-12-updates/6.1.0-59.bin"
NEW_KERNEL = "machines/debian-12-updates/6.12.121-after-upgrade.bin"
UNIFIED_KERNEL = "machines/debian-13-uki/boot.bin"
BANKS = {4: "sha1", 11: "sha256", 12: "sha384"}
EV_NO_ACTION, EV_IPL = 0x3, 0xD


@dataclasses.dataclass
class Event:
    pcr: int
    kind: int
    digests: dict
    data: bytes

    def measure(self, content):
        self.digests = {bank: hashlib.new(BANKS[bank], content).digest() for bank in self.digests}


class Boot:
    """The events of a recorded log. Methods that edit them return the boot."""

    def __init__(self, name):
        log = (RECORDED / name).read_bytes()
        at = 32 + int.from_bytes(log[28:32], "little")
        self.header, self.events = log[:at], []

        def take(size):
            nonlocal at
            at += size
            return log[at - size:at]

        while at < len(log):
            pcr, kind, count = struct.unpack("<III", take(12))
            digests = {}
            for _ in range(count):
                bank, = struct.unpack("<H", take(2))
                digests[bank] = take(hashlib.new(BANKS[bank]).digest_size)
            self.events.append(Event(pcr, kind, digests, take(*struct.unpack("<I", take(4)))))

    def log(self):
        out = self.header
        for e in self.events:
            out += struct.pack("<III", e.pcr, e.kind, len(e.digests))
            out += b"".join(struct.pack("<H", bank) + digest for bank, digest in e.digests.items())
            out += struct.pack("<I", len(e.data)) + e.data
        return out

    def extensions(self):
        """The arguments of tpm2_pcrextend. The software TPMs have no SHA-1 bank."""
        return [f"{e.pcr}:" + ",".join(f"{BANKS[bank]}={digest.hex()}" for bank, digest in e.digests.items()
                                       if BANKS[bank] != "sha1")
                for e in self.events if e.kind != EV_NO_ACTION]

    def with_file(self, label, content):
        """The last file in PCR 9 with this label has other content."""
        [e for e in self.events if e.pcr == 9 and label in e.data][-1].measure(content)
        return self

    def with_kernel(self, content):
        """The kernel has other content under the same name."""
        kernel = [e for e in self.events if e.pcr == 4][-1].digests
        for e in self.events:
            if e.digests == kernel:
                e.measure(content)
        return self.with_file(b"vmlinuz", content)

    def with_text(self, old, new):
        """GRUB's commands have another text."""
        for e in self.events:
            if e.pcr == 8 and old in e.data:
                e.data = e.data.replace(old, new)
                e.measure(e.data.rstrip(b"\0").split(b": ", 1)[1])
        return self

    def with_loader_options(self, options):
        """systemd-boot passes these arguments, which it measures into PCR 12 and Linux into PCR 9."""
        wide = (options + "\0").encode("utf-16-le")
        self.events.append(Event(12, EV_IPL, self.events[0].digests, wide))
        self.events[-1].measure(wide)
        return self.with_file(b"LoadOptions", wide)

    def announcement(self, pcrs):
        return [{"pcr": e.pcr, "type": e.kind, "digest": e.digests[11].hex(),
                 "text": e.data.rstrip(b"\0").decode() if e.pcr == 8 else ""}
                for e in self.events if e.pcr in pcrs]


def play(stack, host, boot):
    """Reboots the host into this boot, and waits until it has a verdict."""
    stack.stop(host)
    stack.stop(f"tpm-{host}")
    stack.start_tpm(host)
    stack.hosts[host]["log"].write_bytes(boot.log())
    stack.run("tpm2_pcrextend", *boot.extensions(), env={"TPM2TOOLS_TCTI": stack.hosts[host]["tcti"]})
    stack.start_host(host)
    wait_for(f"{host} has a verdict", lambda: stack.status_of(host)["state"] in ("attested", "failed"))
