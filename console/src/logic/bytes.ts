// The text forms of binary values.

/** Decodes base64 or base64url, or the body of a PEM block. */
export function bytesOf(text: string): Uint8Array<ArrayBuffer> {
  const base64 = text
    .replace(/-----[^-]+-----/g, "")
    .replaceAll("-", "+")
    .replaceAll("_", "/");
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}

export function pemOf(label: string, der: ArrayBuffer): string {
  const lines = btoa(String.fromCharCode(...new Uint8Array(der))).replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

export async function sha256Hex(data: BufferSource, separator = ""): Promise<string> {
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", data));
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join(separator);
}
