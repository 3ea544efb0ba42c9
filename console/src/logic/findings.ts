// What needs somebody, and what to do about it: by the rules of `custos status`.

import { query } from "../api/paths";
import type { Authority, HostPage, Overview } from "../api/types";
import { count, DAY_S, relative, sentence } from "./words";

const BACKUP_AGE_S_MAX = 30 * DAY_S;
const CERTIFICATE_WARNING_S = 30 * DAY_S;

/** The last second of the year 9999. */
const NO_EXPIRY = 253402300799;
const FREE_PERCENT_MIN = 10;

/** Returns whether a certificate's date matters. A bound host keeps its keys when its TPM's chain expires. */
export const expires = ({ kind, ends }: Overview["certificates"][number]): boolean =>
  kind !== "tpm-ca" && ends < NO_EXPIRY;

type Hosts = Pick<HostPage, "states" | "details">;

export interface Finding {
  text: string;
  link?: { label: string; href: string };
  command?: string;
}

/** The most urgent first. `hosts`: none for a role that may not see them; `now`: unix seconds. */
export function findings(overview: Overview, hosts: Hosts | undefined, now: number): Finding[] {
  const clusters = overview.trust_authority;
  if (clusters.length === 0)
    return [
      { text: "This coordinator knows no trust authority cluster.", command: "custos inventory add-cluster" },
      ...ofHosts(hosts),
    ];
  return [
    ...clusters.flatMap(ofNodes),
    ...clusters.flatMap(ofRules),
    ...clusters.flatMap(ofProviders),
    ...ofHosts(hosts),
    ...overview.certificates
      .filter((c) => expires(c) && c.ends - now < CERTIFICATE_WARNING_S)
      .map((c) => ({
        text: `The certificate of ${c.name} (${c.kind}) ${c.ends > now ? "ends" : "ended"} ${relative(c.ends, now)}.`,
        command: c.renew,
      })),
    ...clusters.flatMap((cluster) => ofBackup(cluster, now)),
  ];
}

function ofNodes({ cluster, leader, nodes }: Authority): Finding[] {
  const texts = nodes
    .filter((n) => !n.answers || n.problem)
    .map((n) => `Server ${n.node} ${n.answers ? "has a problem" : "is away"}: ${n.problem}`);
  for (const { node, disk_free_percent: free = 100 } of nodes)
    if (free < FREE_PERCENT_MIN) texts.push(`Server ${node} has only ${free} % of its disk free.`);
  if (!leader) texts.unshift(`Cluster ${cluster} has no leader, so it takes no changes.`);
  return texts.map((text) => ({ text, link: { label: "See the servers", href: "#/servers" } }));
}

const providerLink = (cluster: string, name: string): Finding["link"] => ({
  label: `See ${name}`,
  href: `#/providers${query({ authority: cluster, name })}`,
});

function ofRules({
  cluster,
  locked_out = [],
  locked_out_unknown = [],
  unmatched = [],
}: Authority): Finding[] {
  const providers = { label: "See the providers", href: `#/providers${query({ authority: cluster })}` };
  return [
    ...locked_out.map(({ provider, hosts }) => ({
      text: `${count(hosts.count, "host")} with keys of ${provider} can no longer open them${hosts.count > 1 ? ", such as" : ":"} ${hosts.hosts[0]}.`,
      link: providerLink(cluster, provider),
    })),
    ...unmatched
      .filter((one) => one.kind !== "rotation")
      .map(({ object, message }) => {
        const [kind, name = ""] = object.split("/");
        return {
          text: sentence(`In the rules of ${name}, ${message}`),
          link: kind === "key-providers" ? providerLink(cluster, name) : providers,
        };
      }),
    ...locked_out_unknown.slice(0, 1).map((why) => ({
      text: sentence(`It is unknown whether all hosts can open their keys: ${why}`),
      link: providers,
    })),
  ];
}

function ofProviders({ cluster, key_providers = [], key_providers_unknown }: Authority): Finding[] {
  if (key_providers_unknown)
    return [
      {
        text: sentence(`The key providers of ${cluster} are unknown: ${key_providers_unknown}`),
        link: { label: "See the servers", href: "#/servers" },
      },
    ];
  return key_providers
    .filter((p) => p.health !== "ok")
    .map((p) => ({
      text: sentence(
        `Key provider ${p.provider} ${p.health === "error" ? "fails" : "needs attention"}${p.detail && `: ${p.detail}`}`,
      ),
      link: providerLink(cluster, p.provider),
    }));
}

function ofHosts({ states, details }: Hosts = { states: {}, details: [] }): Finding[] {
  const found = ["refused", "failed"].flatMap((state) => {
    const n = states[state];
    if (!n) return [];
    const verb = state === "failed" ? "cannot attest" : `${n === 1 ? "is" : "are"} refused`;
    return {
      text: `${count(n, "host")} ${verb}.`,
      link: { label: "See why", href: `#/hosts?state=${state}` },
    };
  });
  if (details.length > 0)
    found.push({
      text: "Verdicts of some servers are missing, so refused hosts may not be counted.",
      link: { label: "See which", href: "#/hosts" },
    });
  return found;
}

function ofBackup({ cluster, last_backup, nodes }: Authority, now: number): Finding[] {
  if (!nodes.some((n) => n.answers) || (last_backup && now - last_backup <= BACKUP_AGE_S_MAX)) return [];
  const text = last_backup
    ? `Cluster ${cluster} was last backed up ${relative(last_backup, now)}.`
    : `Cluster ${cluster} has no backup.`;
  return [{ text, link: { label: "Make a backup", href: `#/backup${query({ authority: cluster })}` } }];
}
