import type { VNode } from "preact";
import { call } from "../api/client";
import { ourAuthorityPath } from "../api/paths";
import type { SomeHosts, Unmatched } from "../api/types";
import { count } from "../logic/words";
import { Warnings } from "./layout";
import { HostNames } from "./values";

interface Target {
  kind: "key-providers" | "host-groups" | "denials";
  name: string;
  /** Without this, the object is deleted. */
  object?: object;
}

interface Impact {
  losing: SomeHosts;
  gaining: SomeHosts;
  denials: { matching: SomeHosts }[];
  unmatched: Unmatched[];
  unknown: string[];
  /** What needs consent even if no known host loses a key. */
  effects?: string[];
}

/** Asks the nodes which hosts a change would affect, and returns the preview for a dialog. */
export async function previewImpact(authority: string, change: Target): Promise<VNode> {
  const body = change.object ? { put: [change] } : { erase: [change] };
  const {
    losing,
    gaining,
    denials,
    unmatched,
    unknown,
    effects = [],
  } = await call<Impact>("POST", `${ourAuthorityPath(authority)}/kms/impact`, body);
  return (
    <>
      {effects.map((effect) => (
        <p key={effect} class="notice bad">
          {effect}
        </p>
      ))}
      {denials.map(({ matching }) => (
        <p key="denial" class={matching.count > 0 ? "notice" : "notice warning"}>
          It matches {count(matching.count, "known host")}. <HostNames {...matching} />
        </p>
      ))}
      {losing.count > 0 && (
        <p class="notice bad">
          <b>{count(losing.count, "host")} would lose keys:</b> <HostNames {...losing} />
        </p>
      )}
      {gaining.count > 0 && (
        <p class="notice warning">
          <b>{count(gaining.count, "host")} would gain access:</b> <HostNames {...gaining} />
        </p>
      )}
      {losing.count + gaining.count + unknown.length === 0 && (
        <p class="notice">No known host would lose or gain keys.</p>
      )}
      <Warnings
        of={[
          ...unmatched.map((one) => one.message),
          ...unknown.map((why) => `More hosts may be affected: ${why}`),
        ]}
      />
    </>
  );
}
