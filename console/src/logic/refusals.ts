// Refused hosts, grouped by what is wrong with them.

import type { Host } from "../api/types";

const DIGEST = / \[digest [0-9a-f]{32}\]/;

export interface Refusal {
  reason: string;
  /** If this is set, all these hosts booted the same change, and can be approved together. */
  change?: string;
  hosts: Host[];
}

/** Returns a reason without the digest, which is meant for comparisons. */
export const withoutDigest = (why: string): string => why.replace(DIGEST, "");

/** Returns the largest group first. Hosts supply the descriptions, so only equal digests make equal changes. */
export function groupRefusals(hosts: Host[]): Refusal[] {
  const groups = new Map<string, Refusal>();
  for (const host of hosts) {
    const hasDigest = host.awaits_approval && new RegExp(`${DIGEST.source}$`).test(host.change ?? "");
    const change = hasDigest ? host.change : undefined;
    const key = JSON.stringify([host.authority, change, !change && host.why]);
    const group = groups.get(key) ?? { reason: withoutDigest(change ?? host.why), change, hosts: [] };
    group.hosts.push(host);
    groups.set(key, group);
  }
  return [...groups.values()].sort((a, b) => b.hosts.length - a.hosts.length);
}
