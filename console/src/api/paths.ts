// Paths below /api.

export const OURS = "/custos/v1";
export const CONTRACT = "/vcenter/trusted-infrastructure";

/** A name as one step of a path. Browsers follow "." and "..", encoded or not; nothing has these names. */
export const step = (name: string): string => encodeURIComponent(/^\.{1,2}$/.test(name) ? `!${name}` : name);

export const authorityPath = (cluster: string): string =>
  `${CONTRACT}/trust-authority-clusters/${step(cluster)}`;
export const ourAuthorityPath = (cluster: string): string =>
  `${OURS}/trust-authority-clusters/${step(cluster)}`;

export const imagesPath = (authority: string): string =>
  `${authorityPath(authority)}/attestation/os/linux/base-images`;
export const groupsPath = (authority: string): string => `${ourAuthorityPath(authority)}/kms/host-groups`;
export const keysPath = (authority: string): string => `${ourAuthorityPath(authority)}/kms/keys`;
export const hostPath = ({ authority, host }: { authority: string; host: string }): string =>
  `${ourAuthorityPath(authority)}/attestation/hosts/${step(host)}`;
export const memberPath = ({ cluster, host }: { cluster: string; host: string }): string =>
  `${OURS}/clusters/${step(cluster)}/members/${step(host)}`;

export type Parameters = Record<string, string | number | string[] | undefined>;

/** "?a=1&b=2" without those that are empty. A list repeats its name. */
export function query(parameters: Parameters): string {
  const pairs = Object.entries(parameters)
    .flatMap(([name, values]) => [values].flat().map((value) => [name, value]))
    .filter(([, value]) => value !== undefined && value !== "");
  const text = pairs.map((pair) => pair.map((part) => encodeURIComponent(String(part))).join("=")).join("&");
  return text && `?${text.replaceAll("%2F", "/")}`; // A query may have slashes (RFC 3986, 3.4).
}
