"""Decrypts a host's key with a backup and the recovery secret. It follows docs/reference/formats.md, and
uses nothing of Custos."""

import base64
import hashlib
import hmac
import io
import json

from authlib.jose import JsonWebEncryption
from cryptography.hazmat.primitives import hashes, keywrap
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

CHUNK_BYTES = 65536 + 16
KEY_PROVIDERS = 5


class Reader(io.BytesIO):

    def number(self, size):
        return int.from_bytes(self.read(size), "big")

    def sized(self, size):
        return self.read(self.number(size))

    def tagged(self, size):
        while tag := self.number(1):
            yield tag, self.sized(size)


def from_base64(text):
    return base64.urlsafe_b64decode(text + "==")


def sections_of(backup, secret):
    line, _, sealed = backup.partition(b"\n")
    seed = hashlib.pbkdf2_hmac("sha256", secret.strip(), b"custos recovery secret", 600_000)
    scalar = HKDF(hashes.SHA256(), 32, None, b"custos-encryption-key-v1\0").derive(seed)
    private = ec.derive_private_key(int.from_bytes(scalar, "big"), ec.SECP256R1())
    [jwe] = (one["jwe"] for one in json.loads(line)["recipients"] if one["type"] == "p256")
    content_key = JsonWebEncryption().deserialize_compact(jwe, private)["payload"]
    cipher = AESGCM(hmac.digest(content_key, b"custos-backup-chunks-v1", "sha256"))
    chunks = [sealed[at:at + CHUNK_BYTES] for at in range(0, len(sealed), CHUNK_BYTES)]
    return dict(Reader(b"".join(
        cipher.decrypt(index.to_bytes(12, "big"), chunk, b"custos-backup-chunk-v1" + index.to_bytes(8, "big")
                       + bytes([index + 1 == len(chunks)])) for index, chunk in enumerate(chunks))).tagged(8))


def providers_in(section):
    state = Reader(section[8 + 81:-32])
    for _ in range(state.number(4)):
        state.sized(4)
    kinds = {}
    while kind := state.number(1):
        kinds[kind] = {state.sized(1): state.sized(4) for _ in range(state.number(4))}
    return kinds[KEY_PROVIDERS]


def primary_key(sections, provider, key_id):
    data_keys = {hashlib.sha256(b"custos-data-key" + value[8:]).digest()[:4]: value[8:]
                 for tag, value in Reader(sections[2][1:]).tagged(4) if tag == 1}
    listed = json.loads(providers_in(sections[3])[provider])["primary_keys"]
    [sealed] = (from_base64(one["sealed_key"]) for one in listed if one["id"] == key_id.decode())
    return AESGCM(data_keys[sealed[1:5]]).decrypt(
        sealed[5:17], sealed[17:], b"custos-sealed-v2:key-provider/%s/primary-key/%s" % (provider, key_id))


def open_ciphertext(sections, ciphertext, context=b""):
    fields = Reader(ciphertext)
    assert fields.read(6) == b"CKEK\1\1"
    primary = primary_key(sections, fields.sized(1), fields.sized(2))
    nonce = fields.read(4 + 12 + 32)[4:16]
    _, wrapped, _ = (fields.sized(1) for _ in range(3))
    body_at = fields.tell() + 1
    return AESGCM(keywrap.aes_key_unwrap_with_padding(primary, wrapped)).decrypt(
        nonce, ciphertext[body_at:], ciphertext[:body_at] + context)


def open_volume(sections, header):
    tokens = json.loads(header[4096:].partition(b"\0")[0])["tokens"].values()
    [key] = (one["key"] for one in tokens if one["type"] in ("custos", "custos-volume"))
    return open_ciphertext(sections, from_base64(key["ciphertext"]), from_base64(key["context"]))
