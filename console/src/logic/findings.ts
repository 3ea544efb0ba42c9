// Shows the coordinator's findings. The console judges nothing itself.

import { query } from "../api/paths";
import type { Finding, Overview } from "../api/types";

/** The last second of the year 9999. */
const NO_EXPIRY = 253402300799;
const SEVERITIES = ["critical", "warning", "unknown", "notice"];

/** Returns whether a certificate's date matters. A bound host keeps its keys when its TPM's chain expires. */
export const expires = ({ kind, ends }: Overview["certificates"][number]): boolean =>
  kind !== "tpm-ca" && ends < NO_EXPIRY;

/**
 * Returns the findings of both overviews, the most urgent first. The quick one is newer, but has not asked the
 * hosts.
 */
export function currentFindings(quick: Finding[], full: Finding[] = []): Finding[] {
  const newer = quick.filter(({ code }) => code !== "hosts-not-asked");
  const others = full.filter(({ code }) => !newer.some((one) => one.code === code));
  return [...newer, ...others].sort(
    (a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity),
  );
}

export interface Link {
  label: string;
  href: string;
}

/** Returns the page that shows more about a finding, if there is one. */
export function linkOf({ code, topic, cluster, provider }: Finding): Link | undefined {
  const state = /^hosts-(refused|failed|away|quarantined|unconfigured|unconfirmed)$/.exec(code)?.[1];
  if (state)
    return {
      label: state === "refused" || state === "failed" ? "See why" : "See which",
      href: `#/hosts${query({ state })}`,
    };
  if (provider)
    return { label: `See ${provider}`, href: `#/providers${query({ authority: cluster, name: provider })}` };
  if (["Hosts", "Other hosts", "Next boot", "Approvals", "Verdicts"].includes(topic))
    return { label: "See the hosts", href: "#/hosts" };
  if (["Servers", "Server", "Coordinators", "Disk space"].includes(topic))
    return { label: "See the servers", href: "#/servers" };
  if (["Key providers", "Key access", "Rules"].includes(topic))
    return { label: "See the providers", href: `#/providers${query({ authority: cluster })}` };
  if (topic === "Software")
    return { label: "See the files", href: `#/software${query({ authority: cluster })}` };
  // A backup from the browser cannot be read back, so it mends only the absence of any.
  if (code === "no-backup" || code === "backup-old")
    return { label: "Make a backup", href: `#/backup${query({ authority: cluster })}` };
  return undefined;
}
