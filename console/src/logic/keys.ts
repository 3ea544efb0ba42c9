// The words for the register of keys.

import type { KeyEntry } from "../api/types";

const ID_DIGITS_SHOWN = 8;
const KINDS: Record<string, string> = {
  root: "Root volume",
  disk: "Disk",
  vm: "Virtual machine",
  unit: "Unit",
  kubernetes: "Kubernetes",
  transit: "Transit client",
  file: "File",
  other: "Other",
};

/** Keys of these kinds open encrypted volumes. */
export const VOLUME_KINDS = ["root", "disk", "vm"];
export const KNOWN_KINDS = Object.keys(KINDS);

/** A kind that this console does not know keeps its own name. */
export const kindText = (kind: string): string => (Object.hasOwn(KINDS, kind) && KINDS[kind]) || kind;

export const shortId = (id: string): string => id.slice(0, ID_DIGITS_SHOWN);

/** Shortens the IDs of keys in a text. */
export const withShortIds = (text: string): string => text.replace(/\b[0-9a-f]{32}\b/g, shortId);

/** Returns what the host says the key opens: "Disk /dev/sdb". */
export const opensText = ({ kind, name, file }: KeyEntry): string =>
  `${kindText(kind)} ${name || file}`.trim();

export function ownerText(owner: string): string {
  if (owner === "shared" || owner === "none") return "every host that the provider admits";
  return owner.replace(/^group:/, "the host group ");
}
