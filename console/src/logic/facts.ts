// The words for what a host runs. messages/protocol/attestation/boot_facts.hpp lists the kinds.

import type { Fact } from "../api/types";

const DIGEST_DIGITS_SHOWN = 12;
const FINGERPRINT_DIGITS = 24;

export const FACT_TITLES = new Map([
  ["kernel", "Kernel"],
  ["command-line", "Command line"],
  ["initrd", "Initrd"],
  ["boot-loader", "Boot loader"],
  ["firmware", "Firmware"],
  ["firmware-settings", "Firmware settings"],
  ["secure-boot", "Secure Boot"],
  ["signers", "Signers"],
  ["revocations", "Revocations"],
  ["authorities", "Signed by"],
  ["mok-list", "MokList"],
  ["microcode", "Microcode"],
  ["option-roms", "Option ROMs"],
  ["partition-table", "Partition table"],
  ["loader-files", "Boot loader's files"],
  ["loader-settings", "Boot loader's settings"],
  ["boot-menu", "Boot menu"],
  ["others", "Other measurements"],
]);

/** A kind that this console does not know keeps its own name. */
export const factTitle = (kind: string): string => FACT_TITLES.get(kind) ?? kind;

/** Returns the facts that people look for first, and those of unknown kinds last. */
export function inReadingOrder<T extends { kind: string }>(facts: T[]): T[] {
  const kinds = [...FACT_TITLES.keys()];
  const rank = ({ kind }: T): number => (kinds.includes(kind) ? kinds.indexOf(kind) : kinds.length);
  return [...facts].sort((a, b) => rank(a) - rank(b));
}

export const shortDigest = ({ digest }: Fact): string => digest.slice(0, DIGEST_DIGITS_SHOWN);

/** Returns the form of an endorsement key's digest that `custos-host status` prints. */
export const fingerprint = (digest: string): string =>
  digest.slice(0, FINGERPRINT_DIGITS).replace(/(.{4})(?=.)/g, "$1-");

/** Returns the parameters of the list of hosts for the page's filter by a fact. */
export function bootFilter({
  fact = "kernel",
  test = "with",
  value = "",
}: Record<string, string | undefined>): Record<string, string | undefined> {
  const condition = value.trim() && `${fact || "kernel"}=${value.trim()}`;
  if (test === "unknown") return { with: condition, boot: "unknown" };
  return test === "without" ? { without: condition } : { with: condition };
}

/** Returns the version of the image that the nodes judge the host by, if it is among `images`. */
export function ownImage<T extends { image: string; version: string }>(
  images: T[],
  { object, name }: { object?: string; name?: string },
): T | undefined {
  return (
    images.find((one) => one.image === object) ??
    images.find((one) => !!name && (one.image === name || one.image === `${name}-${one.version}`))
  );
}
