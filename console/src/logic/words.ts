// Numbers, times and lists as people read and type them.

import type { Address } from "../api/types";

export const DAY_S = 86_400;
const UNITS = [
  ["day", DAY_S],
  ["hour", 3600],
  ["minute", 60],
] as const;

/** "1,200", of a whole number. Not by toLocaleString: its first call loads tables, and holds up the first view. */
export const number = (n: number): string => String(n).replace(/\B(?=(\d{3})+$)/g, ",");

/** "1 host", "1,200 hosts". */
export const count = (n: number, thing: string): string => `${number(n)} ${thing}${n === 1 ? "" : "s"}`;

/** "4 minutes ago", "in 12 days"; both in unix seconds. */
export function relative(time: number, now: number): string {
  const apart = Math.abs(time - now);
  const unit = UNITS.find(([, seconds]) => apart >= seconds);
  if (!unit) return "just now";
  const span = count(Math.floor(apart / unit[1]), unit[0]);
  return time < now ? `${span} ago` : `in ${span}`;
}

/** Returns the text with a full stop at its end. The first letter stays, because it may begin a name. */
export const sentence = (text: string): string => (/[.?!]$/.test(text) ? text : `${text}.`);

/** Names with commas or spaces between them. */
export const names = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);

/** Of "kms.example.org", "kms.example.org:5696" or "[2001:db8::1]:5696". Throws on anything else. */
export function parseAddress(text: string): Address {
  const [, inBrackets, plain, port] = /^(?:\[(.+)\]|([^:/]+))(?::(\d+))?$/.exec(text) ?? [];
  const hostname = inBrackets ?? plain;
  if (!hostname) throw new Error(`${text} is no address: write HOST or HOST:PORT, and IPv6 in brackets.`);
  return port ? { hostname, port: Number(port) } : { hostname };
}

export function addressText({ hostname, port }: Address): string {
  return (hostname.includes(":") ? `[${hostname}]` : hostname) + (port ? `:${port}` : "");
}

/** The certificates in a text, without what stands around them, such as a private key. Throws if there is none. */
export function certificatesIn(text: string): string[] {
  const found = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (!found)
    throw new Error("Paste a certificate in PEM, from -----BEGIN CERTIFICATE----- to its last line.");
  return found.map((one) => `${one}\n`);
}
