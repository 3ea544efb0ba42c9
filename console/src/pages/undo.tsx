import type { VNode } from "preact";
import type { NumberedChange } from "../api/change";
import { call, get } from "../api/client";
import { OURS } from "../api/paths";
import { Action } from "../ui/action";
import { Warnings } from "../ui/layout";

export const CHANGES = `${OURS}/changes`;

export function Undo({ number, summary, description, may_undo }: NumberedChange): VNode | null {
  if (!may_undo) return null;
  const path = `${CHANGES}/${number}/undo`;
  async function preview(): Promise<VNode> {
    const { effect } = await get<{ effect: string[] }>(path);
    return effect.length > 0 ? (
      <Warnings of={effect} />
    ) : (
      <p class="notice">No known host would lose or gain keys.</p>
    );
  }
  return (
    <Action
      label="Undo"
      title={`Undo change ${number}?`}
      needs="Custos.ReadInventory"
      preview={preview}
      run={() => call("POST", path)}
      done="Reversed the change."
    >
      <p>It {description ?? summary}.</p>
    </Action>
  );
}
