import type { VNode } from "preact";
import type { AuditRecord } from "../api/audit";
import { call, get } from "../api/client";
import type { Access, Provider } from "../api/types";
import { reversalOf } from "../logic/reversal";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { previewImpact } from "../ui/impact";

export function Undo({ sentence, undo }: AuditRecord): VNode | null {
  const { authority, clusters } = useSite();
  const reversal = reversalOf(undo, authority);
  // A command does not name its cluster.
  if (!reversal || clusters.filter((one) => one.type === "trust-authority").length !== 1) return null;
  const { needs, method, path, body, rules } = reversal;
  const restored = async (): Promise<Access> => ({
    ...(await get<Provider>(path)).custos.access,
    ...rules?.access,
  });
  return (
    <Action
      label="Undo"
      title="Undo this change?"
      needs={needs}
      preview={
        rules &&
        (async () =>
          previewImpact(authority, {
            kind: "key-providers",
            name: rules.provider,
            object: { access: await restored() },
          }))
      }
      run={async () => call(method, path, rules ? { custos: { access: await restored() } } : body)}
      done="Reversed the change."
    >
      <p class="notice">{sentence}</p>
      <p>
        This does the same as <code>{undo}</code>, even if there were later changes.
      </p>
    </Action>
  );
}
