import type { VNode } from "preact";
import { listsIn, piecesOf } from "../logic/refusals";

/** Shows a change of a boot in full, and highlights the words that differ. */
export function Change({ of }: { of: string }): VNode {
  const { changed, unchanged } = listsIn(of);
  return (
    <div>
      <p>
        <b>Changed:</b>{" "}
        {changed.flatMap((part, position) => [
          position > 0 && ", ",
          ...piecesOf(part).map((piece, at) => (at % 2 ? <mark key={piece}>{piece}</mark> : piece)),
        ])}
      </p>
      {unchanged && <small>Unchanged: {unchanged}</small>}
    </div>
  );
}

export const Unusual = ({ why }: { why?: string }): VNode | null =>
  why ? <span class="unusual bad">Unusual: {why}</span> : null;
