// A provider's access rules in words.

import type { Access } from "../api/types";

/** Returns each rule that restricts something, by its title. */
export function ruleTexts(access: Access = {}): Record<string, string> {
  const claims = Object.entries(access.claims ?? {}).map(
    ([claim, values]) => `${claim} = ${values.join(" or ")}`,
  );
  const all = {
    "Base images": access.images,
    Hosts: access.hosts,
    "Host patterns": access.host_patterns,
    "Host groups": access.host_groups,
    "Virtual machines": access.machines,
    Claims: claims,
  };
  return Object.fromEntries(
    Object.entries(all).flatMap(([title, list]) => (list?.length ? [[title, list.join(", ")]] : [])),
  );
}
