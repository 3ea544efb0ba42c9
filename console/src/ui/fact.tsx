import type { VNode } from "preact";
import type { Fact } from "../api/types";
import { shortDigest } from "../logic/facts";

/** Shows a fact's label, marked if the TPM does not prove it, or else its digest. */
export function FactName({ of }: { of?: Fact }): VNode {
  if (!of) return <span class="muted">unknown</span>;
  if (!of.label) return <code title={of.digest}>{shortDigest(of)}</code>;
  return (
    <>
      {of.label}{" "}
      {!of.proven && (
        <span class="muted" title="The host claims this name. Its TPM proves only the digest.">
          (claimed)
        </span>
      )}
    </>
  );
}
