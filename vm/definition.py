"""A machine's definition (libvirt's domain XML), with the ciphertexts of its keys in the metadata:

    <custos:keys xmlns:custos="urn:custos:libvirt:1">
      <custos:key secret="UUID" usage="volume" provider="machines" context="machine:db-1">BASE64URL</...

`secret` is that of a disk's or a TPM's <encryption>. A second element lists the files that the encrypted
disks were copied from, so that `vm encrypt` can name them again:

    <custos-originals:files xmlns:custos-originals="urn:custos:libvirt:originals:1">
      <custos-originals:file path="/srv/db-1.qcow2" format="qcow2" role="disk" stamp="INODE:SIZE:MTIME"/>

Pure."""

from __future__ import annotations

import dataclasses
import io
import re
from xml.etree import ElementTree
from xml.etree.ElementTree import Element, SubElement

NAMESPACE = "urn:custos:libvirt:1"
PREFIX = "custos"
ORIGINALS_NAMESPACE = "urn:custos:libvirt:originals:1"
ORIGINALS_PREFIX = "custos-originals"


@dataclasses.dataclass(frozen=True)
class Key:
    secret: str  # UUID of libvirt's secret
    usage: str  # of that secret: "volume" or "vtpm"
    provider: str
    context: str
    ciphertext: str

    def attributes(self) -> dict[str, str]:
        return {"secret": self.secret, "usage": self.usage, "provider": self.provider,
                "context": self.context}

    def secret_xml(self) -> str:
        """Ephemeral: libvirt never writes it to a disk. Private: it gives it to nobody."""
        secret = Element("secret", ephemeral="yes", private="yes")
        SubElement(secret, "uuid").text = self.secret
        usage = SubElement(secret, "usage", type=self.usage)
        SubElement(usage, "name" if self.usage == "vtpm" else "volume").text = usage_id(self.secret)
        return ElementTree.tostring(secret, encoding="unicode")


@dataclasses.dataclass(frozen=True)
class Original:
    path: str
    format: str
    role: str  # "disk", "shared" for a transient disk with shareBacking, or "backing"
    stamp: str  # files.stamp() at the time of the copy


def usage_id(secret: str) -> str:
    """Returns the name that marks a secret of libvirt as ours."""
    return f"custos:{secret}"


def keys_in(root: Element) -> list[Key]:
    """Returns the keys of all definitions in a document. A snapshot can have two definitions."""
    return [Key(key.get("secret", ""), key.get("usage", ""), key.get("provider", ""),
                key.get("context", ""), (key.text or "").strip())
            for key in root.iterfind(f".//metadata/{{{NAMESPACE}}}keys/{{{NAMESPACE}}}key")]


def with_ciphertexts(xml: str, replacements: dict[Key, Key]) -> str:
    """Replaces ciphertexts in a document, and leaves all its other characters as they are."""
    for old, new in replacements.items():
        if old.ciphertext:
            xml = xml.replace(old.ciphertext, new.ciphertext)
    return xml


def metadata_xml(keys: list[Key]) -> str:
    """As virDomainSetMetadata takes it, which adds the namespace."""
    out = Element("keys")
    for key in keys:
        SubElement(out, "key", key.attributes()).text = key.ciphertext
    return ElementTree.tostring(out, encoding="unicode")


def attribute(element: Element, path: str, name: str) -> str:
    found = element.find(path)
    return "" if found is None else found.get(name, "")


def child(parent: Element, tag: str) -> Element:
    found = parent.find(tag)
    return SubElement(parent, tag) if found is None else found


@dataclasses.dataclass(frozen=True)
class Disk:
    element: Element

    @property
    def target(self) -> str:
        return attribute(self.element, "target", "dev")

    @property
    def source(self) -> dict[str, str]:
        """Returns the attributes of <source>, which an empty drive lacks."""
        found = self.element.find("source")
        return {} if found is None else found.attrib

    @property
    def format(self) -> str:
        return attribute(self.element, "driver", "type") or attribute(self.element, "format", "type") or "raw"

    @property
    def backing(self) -> Disk | None:
        """Returns the <backingStore>. One without a source ends the chain; without any, libvirt follows the
        file's header."""
        found = self.element.find("backingStore")
        return None if found is None else Disk(found)

    @property
    def is_encrypted(self) -> bool:
        return any(self.element.find(tag) is not None for tag in ("encryption", "source/encryption"))

    @property
    def shares_backing(self) -> bool:
        return attribute(self.element, "transient", "shareBacking") == "yes"

    def use_encrypted(self, file: str, secret: str, volume: str = "") -> None:
        """Names the encrypted copy: by `volume` in the disk's pool if that is given, and else by its path."""
        source = child(self.element, "source")
        if volume:
            source.set("volume", volume)
        else:
            self.element.set("type", "file")
            for name in ("pool", "volume", "mode"):
                source.attrib.pop(name, None)
            source.set("file", file)
        SubElement(SubElement(source, "encryption", format="luks"), "secret", type="passphrase", uuid=secret)
        for backing in self.element.findall("backingStore"):
            self.element.remove(backing)


class Machine:
    def __init__(self, xml: str) -> None:
        # Other programs look for their metadata by its prefix.
        for _, (prefix, uri) in ElementTree.iterparse(io.StringIO(xml), events=("start-ns",)):
            if prefix and not re.fullmatch(r"ns\d+", prefix):
                ElementTree.register_namespace(prefix, uri)
        ElementTree.register_namespace(PREFIX, NAMESPACE)
        ElementTree.register_namespace(ORIGINALS_PREFIX, ORIGINALS_NAMESPACE)
        self.root = ElementTree.fromstring(xml)
        self.name = self.root.findtext("name", "")
        self.uuid = self.root.findtext("uuid", "")

    def xml(self) -> str:
        return ElementTree.tostring(self.root, encoding="unicode")

    def keys(self) -> list[Key]:
        return keys_in(self.root)

    def device_of(self, key: Key) -> str:
        """Returns the target of the disk that the key opens, "TPM", or an empty text if nothing uses it."""
        for disk in self.root.iterfind("devices/disk"):
            if any(secret.get("uuid") == key.secret for secret in disk.iter("secret")):
                return attribute(disk, "target", "dev")
        return "TPM" if key.usage == "vtpm" else ""

    def add_key(self, key: Key) -> None:
        keys = child(child(self.root, "metadata"), f"{{{NAMESPACE}}}keys")
        SubElement(keys, f"{{{NAMESPACE}}}key", key.attributes()).text = key.ciphertext

    def originals(self) -> list[Original]:
        return [Original(*(file.get(field.name, "") for field in dataclasses.fields(Original)))
                for file in self.root.iterfind(f"metadata/*/{{{ORIGINALS_NAMESPACE}}}file")]

    def add_original(self, original: Original) -> None:
        files = child(child(self.root, "metadata"), f"{{{ORIGINALS_NAMESPACE}}}files")
        SubElement(files, f"{{{ORIGINALS_NAMESPACE}}}file", dataclasses.asdict(original))

    def disks(self) -> list[Disk]:
        return [Disk(disk) for disk in self.root.iterfind("devices/disk")]

    def plain_disks(self) -> list[Disk]:
        """Without those that are read-only or shared: other machines use them, too."""
        return [Disk(disk) for disk in self.root.iterfind("devices/disk")
                if disk.get("device", "disk") == "disk" and
                all(disk.find(tag) is None
                    for tag in ("readonly", "shareable", "encryption", "source/encryption"))]

    def plain_tpm(self) -> Element | None:
        """The <backend> of an emulated TPM."""
        backend = self.root.find("devices/tpm/backend[@type='emulator']")
        return backend if backend is not None and backend.find("encryption") is None else None

    def tpm_secret(self) -> str:
        """Returns the secret of the emulated TPM, or "" unless one of our keys encrypts it."""
        secret = attribute(self.root, "devices/tpm/backend[@type='emulator']/encryption", "secret")
        return secret if any(key.secret == secret for key in self.keys()) else ""

    def keep_tpm_state(self) -> bool:
        """Keeps libvirt from deleting the encrypted TPM's state together with the definition. Returns
        whether that is a change."""
        backend = self.root.find("devices/tpm/backend[@type='emulator']")
        if backend is None or not self.tpm_secret() or backend.get("persistent_state") == "yes":
            return False
        backend.set("persistent_state", "yes")
        return True

    def plain_devices(self) -> list[str]:
        return [disk.target for disk in self.plain_disks()] + ([] if self.plain_tpm() is None else ["TPM"])
