import type { ComponentChildren, VNode } from "preact";

/** A statement that must be ticked before its dialog makes a change that is worse than usual. */
export function Acknowledgement({ name, children }: { name: string; children: ComponentChildren }): VNode {
  return (
    <div class="choices notice bad">
      <label>
        <input type="checkbox" name={name} required />
        <span>{children}</span>
      </label>
    </div>
  );
}
