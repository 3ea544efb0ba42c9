import type { VNode } from "preact";
import { find } from "../api/client";
import { hostPath } from "../api/paths";
import { approveTpm, endorsementKeyOf } from "../api/tpm";
import type { Host } from "../api/types";
import { fingerprint } from "../logic/facts";
import { tpmProblemOf } from "../logic/refusals";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { textIn } from "../ui/fields";
import { Facts } from "../ui/layout";

/** Lets in a new host, a forgotten one, or one with a new mainboard. Shows nothing for other hosts. */
export function TpmApproval({ host: listed }: { host: Host }): VNode | null {
  const { authority } = useSite();
  // No node has a record of a new host yet.
  const host = { ...listed, authority: listed.authority || authority };
  if (!tpmProblemOf(host) || !host.cluster || !host.authority) return null;
  async function preview(): Promise<VNode> {
    const [{ digest }, record] = await Promise.all([
      endorsementKeyOf(host),
      find<{ ek_spki_sha256?: string }>(hostPath(host)),
    ]);
    const bound = record?.ek_spki_sha256;
    const former = bound !== digest && bound;
    return (
      <>
        <input type="hidden" name="digest" value={digest} />
        <input type="hidden" name="bound" value={bound ?? ""} />
        <Facts
          of={{
            "Former TPM": former && <code>{former}</code>,
            "Current TPM": <code>{digest}</code>,
            Fingerprint: <code>{fingerprint(digest)}</code>,
          }}
        />
        <p>
          Compare the fingerprint with the one that <code>custos-host status</code> prints on the machine.
        </p>
        {host.check === "ek-not-trusted" && (
          <p class="notice warning">
            No manufacturer that you trust vouches for this TPM. Only this TPM is approved.
          </p>
        )}
        {former && (
          <p class="notice bad">
            The new TPM gets all keys of {host.host}. Continue only if you know that its mainboard was
            replaced: a stolen disk in another machine looks the same. You cannot undo this.
          </p>
        )}
      </>
    );
  }
  return (
    <Action
      label="Approve TPM"
      title={`Approve the TPM of ${host.host}?`}
      needs="TrustedAdmin.ManageTrustedHosts"
      isPartialPreview
      statesEffect
      preview={preview}
      run={(form) => approveTpm(host, textIn(form, "digest"), !!textIn(form, "bound"))}
      done={`Approved the TPM of ${host.host}.`}
    >
      <p>
        Approve it only if you know that this machine is yours. If its boot is new too, you review that next.
      </p>
    </Action>
  );
}
