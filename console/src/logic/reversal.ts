// The audit log names the command that reverses a change. This finds the call that does the same, for the
// commands that delete nothing. The user has to run all others on the command line.

import { authorityPath, groupsPath, hostPath, keysPath, ourAuthorityPath, step } from "../api/paths";
import type { Access, Privilege } from "../api/types";

const KEYS = "TrustedAdmin.ManageKMSTrust";
const RULE_OPTIONS = {
  "--images": "images",
  "--hosts": "hosts",
  "--host-pattern": "host_patterns",
  "--host-groups": "host_groups",
  "--machines": "machines",
};
const GROUP_OPTIONS = { "--hosts": "hosts", "--add": "add", "--remove": "remove" };

export interface Reversal {
  needs: Privilege;
  method: string;
  path: string;
  body?: object;
  /** These rules replace the provider's current ones of the same kinds. There is no `body` then. */
  rules?: { provider: string; access: Access };
}

/** Returns no words if the command has an escape, which only unusual names need. */
function wordsOf(command: string): string[] {
  const words = command.split(" ");
  const isPlain = words.every((word) => /^([\w.@+=:,/-]+|'[\w.@+=:,/*-]+')$/.test(word));
  return isPlain ? words.map((word) => word.replaceAll("'", "")) : [];
}

/** Reads pairs of an option and a list. Returns undefined if there is none, or an unknown one. */
function listsOf(words: string[], options: Record<string, string>): Record<string, string[]> | undefined {
  const lists: Record<string, string[]> = {};
  for (let at = 0; at < words.length; at += 2) {
    const [option = "", value] = words.slice(at);
    if (!Object.hasOwn(options, option) || !value) return undefined;
    lists[String(options[option])] = value === "none" ? [] : value.split(",");
  }
  return words.length > 0 ? lists : undefined;
}

export function reversalOf(command: string, authority: string): Reversal | undefined {
  const [program, noun, verb, name, ...rest] = wordsOf(command);
  if (program !== "custos" || !name) return undefined;
  const form = [noun, verb, ...rest].join(" ");
  if (noun === "provider" && verb === "set") {
    const access = listsOf(rest, RULE_OPTIONS);
    const path = `${authorityPath(authority)}/kms/providers/${step(name)}`;
    return access && { needs: KEYS, method: "PATCH", path, rules: { provider: name, access } };
  }
  if (noun === "host-group" && verb === "set") {
    const body = listsOf(rest, GROUP_OPTIONS);
    return body && { needs: KEYS, method: "PATCH", path: `${groupsPath(authority)}/${step(name)}`, body };
  }
  if (form === "key revoke" || form === "key unrevoke")
    return {
      needs: KEYS,
      method: "POST",
      path: `${keysPath(authority)}/${step(name)}/${verb}`,
      body: verb === "revoke" ? {} : undefined,
    };
  if (form === "host quarantine on" || form === "host quarantine off")
    return {
      needs: "TrustedAdmin.ManageTrustedHosts",
      method: "PUT",
      path: `${hostPath({ authority, host: name })}/quarantine`,
      body: { quarantined: rest[0] === "on" },
    };
  if (rest[0] && form === `host give-keys ${rest[0]} --undo`)
    return {
      needs: KEYS,
      method: "POST",
      path: `${hostPath({ authority, host: rest[0] })}/keys`,
      body: { from: name, undo: true },
    };
  if (form === "trust allow")
    return {
      needs: "TrustedAdmin.ConfigureHostCertificates",
      method: "DELETE",
      path: `${ourAuthorityPath(authority)}/attestation/denials/${step(name)}`,
    };
  return undefined;
}
