// Refused hosts, grouped by what is wrong with them.

import type { Host } from "../api/types";
import { count } from "./words";

const DIGEST = / \[digest [0-9a-f]{32}\]/;

export interface Refusal {
  reason: string;
  /** If this is set, all these hosts booted the same change, and can be approved together. */
  change?: string;
  hosts: Host[];
  /** The reason why this change stands out, if it does. */
  unusual?: string;
}

/** Returns a reason without the digest, which is meant for comparisons. */
export const withoutDigest = (why: string): string => why.replace(DIGEST, "");

/** Returns the digest of a change, or the whole text if it has none. */
export const digestOf = (change: string): string =>
  change.match(new RegExp(`${DIGEST.source}$`))?.[0] ?? change;

/** Splits a description into the parts that have changed and those that have not. */
export function listsIn(change: string): { changed: string[]; unchanged?: string } {
  const words = withoutDigest(change);
  const [, changed = words, unchanged] = /^(.*); (.*) (?:is|are) equal$/.exec(words) ?? [];
  return { changed: changed.split(", "), unchanged };
}

/** Splits a changed part into pieces. Those at odd positions are the words that differ. */
export const piecesOf = (part: string): string[] => part.split(/((?<=-> )\S+|(?<= )(?!-> )[+-]\S+)/);

/** Returns why the change that waits for approval stands out, or undefined if it does not. */
export function unusualOf(host: Host): string | undefined {
  const facts = host.awaits_approval ? host.change_facts : host.next_boot_facts;
  const move = facts?.to_image && `it moves from the image ${facts.from_image} to ${facts.to_image}`;
  return [move, facts?.unusual].filter(Boolean).join("; ") || undefined;
}

/** Returns how the arguments of a host's own boot differ from its image, or undefined if they do not. */
export function ownArguments({ arguments: own, claims_arguments }: Host): string | undefined {
  if (!own) return undefined;
  const marked = (mark: string, words = ""): string[] =>
    words.split(" ").flatMap((w) => (w ? [mark + w] : []));
  const words = [...marked("+", own.after), ...marked("-", own.before)].join(" ") || "in another order";
  return claims_arguments ? `${words} (claimed)` : words;
}

function whyUnusual({ change, hosts }: Refusal, largest: number): string | undefined {
  if (!change) return undefined;
  const alone = hosts.length === 1 && largest > 1 ? "no other host has this change" : undefined;
  return hosts.map(unusualOf).find(Boolean) ?? alone;
}

const TPM_PROBLEMS = new Map([
  ["ek-not-trusted", "Unknown TPM"],
  ["host-binding", "Different TPM"],
  ["host-not-admitted", "Not admitted yet"],
]);

/** Returns a short name for the refusal of a host's TPM, or undefined if the TPM was not refused. */
export const tpmProblemOf = ({ check = "" }: Pick<Host, "check">): string | undefined =>
  TPM_PROBLEMS.get(check);

/** Returns a few words for a list of hosts. An approval must show the whole change instead. */
export function briefReason(host: Host): string {
  const change = host.awaits_approval ? host.change : host.state === "attested" && host.next_boot;
  if (!change) return tpmProblemOf(host) ?? withoutDigest(host.why);
  const [first = "", ...others] = listsIn(change).changed;
  const more = others.length > 0 ? `, and ${count(others.length, "more change")}` : "";
  return `${host.next_boot ? "Next boot" : "New"}: ${first.replace(/\S+ -> /, "")}${more}`;
}

/**
 * Returns the unusual groups first, and then the largest. Hosts supply the descriptions, so only equal digests
 * make equal changes.
 */
export function groupRefusals(hosts: Host[]): Refusal[] {
  const groups = new Map<string, Refusal>();
  for (const host of hosts) {
    const hasDigest = host.awaits_approval && new RegExp(`${DIGEST.source}$`).test(host.change ?? "");
    const change = hasDigest ? host.change : host.next_boot;
    const key = JSON.stringify([host.authority, change, !change && host.why]);
    const group = groups.get(key) ?? {
      reason: change ? withoutDigest(change) : (tpmProblemOf(host) ?? withoutDigest(host.why)),
      change,
      hosts: [],
    };
    group.hosts.push(host);
    groups.set(key, group);
  }
  const all = [...groups.values()].sort((a, b) => b.hosts.length - a.hosts.length);
  for (const group of all) group.unusual = whyUnusual(group, all[0]?.hosts.length ?? 0);
  return [...all.filter((one) => one.unusual), ...all.filter((one) => !one.unusual)];
}
