// The recipient's key and the header of a backup (docs/reference/formats.md). The private key stays in the browser.

import { bytesOf, pemOf, sha256Hex } from "./bytes";

const P256 = { name: "ECDH", namedCurve: "P-256" };
const HEADER_BYTES_MAX = 64 << 10;
const LINE_FEED = 0x0a;

interface Header {
  sealed: { sha256: string };
}

/** Returns a new private key in PEM, as `custos backup restore --recipient-key` reads it. */
export async function newBackupKey(): Promise<string> {
  const { privateKey } = await crypto.subtle.generateKey(P256, true, ["deriveBits"]);
  return pemOf("PRIVATE KEY", await crypto.subtle.exportKey("pkcs8", privateKey));
}

/** Returns the public half of a private key in PEM. Throws if the text has no such key. */
export async function recipientOf(text: string): Promise<string> {
  const [pem = ""] = /-----BEGIN PRIVATE KEY-----[^-]+-----END PRIVATE KEY-----/.exec(text) ?? [];
  const key = await crypto.subtle.importKey("pkcs8", bytesOf(pem), P256, true, ["deriveBits"]).catch(() => {
    throw new Error(
      "This is not a backup key. Choose an unencrypted P-256 key that begins with BEGIN PRIVATE KEY.",
    );
  });
  const { kty, crv, x, y } = await crypto.subtle.exportKey("jwk", key);
  const publicKey = await crypto.subtle.importKey("jwk", { kty, crv, x, y }, P256, true, []);
  return pemOf("PUBLIC KEY", await crypto.subtle.exportKey("spki", publicKey));
}

/** Returns the digest of a whole backup file. Throws if the file is no backup, or differs from its header. */
export async function checkedDigest(file: Blob): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const end = bytes.subarray(0, HEADER_BYTES_MAX).indexOf(LINE_FEED);
  const line = new Blob([bytes.subarray(0, Math.max(0, end))]);
  const header: Partial<Header> | null = await new Response(line).json().catch(() => null);
  if (!header?.sealed) throw new Error("This file is not a backup.");
  if (header.sealed.sha256 !== (await sha256Hex(bytes.subarray(end + 1))))
    throw new Error("This backup is incomplete or damaged. Download it again.");
  return sha256Hex(bytes);
}
