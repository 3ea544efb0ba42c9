"""A machine's definition (libvirt's domain XML), with the ciphertexts of its keys in the metadata:

    <custos:keys xmlns:custos="urn:custos:libvirt:1">
      <custos:key secret="UUID" usage="volume" provider="machines" context="machine:db-1">BASE64URL</...

`secret` is that of a disk's or a TPM's <encryption>. Pure."""

import dataclasses
import io
import re
from xml.etree import ElementTree
from xml.etree.ElementTree import Element, SubElement

NAMESPACE = "urn:custos:libvirt:1"
PREFIX = "custos"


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
        SubElement(usage, "name" if self.usage == "vtpm" else "volume").text = f"custos:{self.secret}"
        return ElementTree.tostring(secret, encoding="unicode")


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
    def file(self) -> str:
        """Empty for block devices, volumes of pools and network disks."""
        return attribute(self.element, "source", "file")

    @property
    def format(self) -> str:
        return attribute(self.element, "driver", "type") or "raw"

    def use_encrypted(self, file: str, secret: str) -> None:
        source = child(self.element, "source")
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
        self.root = ElementTree.fromstring(xml)
        self.name = self.root.findtext("name", "")
        self.uuid = self.root.findtext("uuid", "")

    def xml(self) -> str:
        return ElementTree.tostring(self.root, encoding="unicode")

    def keys(self) -> list[Key]:
        return [Key(key.get("secret", ""), key.get("usage", ""), key.get("provider", ""),
                    key.get("context", ""), (key.text or "").strip())
                for key in self.root.iterfind(f"metadata/{{{NAMESPACE}}}keys/{{{NAMESPACE}}}key")]

    def add_key(self, key: Key) -> None:
        keys = child(child(self.root, "metadata"), f"{{{NAMESPACE}}}keys")
        SubElement(keys, f"{{{NAMESPACE}}}key", key.attributes()).text = key.ciphertext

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

    def plain_devices(self) -> list[str]:
        return [disk.target for disk in self.plain_disks()] + ([] if self.plain_tpm() is None else ["TPM"])
