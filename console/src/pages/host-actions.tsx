// The actions that a host's page and its row in the list both offer.

import type { VNode } from "preact";
import { call } from "../api/client";
import { hostPath, memberPath } from "../api/paths";
import type { Host, Privilege } from "../api/types";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Field, textIn } from "../ui/fields";

const MANAGE = "TrustedAdmin.ManageTrustedHosts";
/** Either privilege allows approving a boot and starting a quarantine. */
export const APPROVE: Privilege[] = [MANAGE, "Custos.ApproveHosts"];

export function HostActions({ host }: { host: Host }): VNode {
  const name = host.host;
  const { may } = useSite();
  /** Throws if a node has not confirmed the change, so that the dialog stays open and names it. */
  async function quarantine(quarantined: boolean, reason?: string): Promise<void> {
    const path = `${hostPath(host)}/quarantine?report=true`;
    const { warnings } = await call<{ warnings: string[] }>("PUT", path, { quarantined, reason });
    if (warnings.length > 0) throw new Error(`The change is stored, but ${warnings.join("; ")}.`);
  }
  return (
    <>
      {host.cluster && (
        <Action
          label="Attest now"
          needs={["Custos.ManageInventory", "Custos.ApproveHosts"]}
          run={() => call("POST", `${memberPath(host)}/attest`)}
          done={`${name} has sent new evidence.`}
        >
          <p>{name} sends new evidence at once.</p>
        </Action>
      )}
      {host.state === "quarantined" || host.state === "removed" ? (
        <Action
          label="End quarantine"
          title={`End the quarantine of ${name}?`}
          statesEffect
          needs={MANAGE}
          run={() => quarantine(false)}
          done={`${name} may attest again.`}
        >
          <p>{name} gets its keys again when it has attested.</p>
        </Action>
      ) : (
        host.authority && (
          <Action
            label="Quarantine"
            statesEffect
            title={`Quarantine ${name}?`}
            tone="danger"
            needs={APPROVE}
            run={(form) => quarantine(true, textIn(form, "reason") || undefined)}
            done={`${name} is in quarantine.`}
          >
            <p>
              It gets none of its keys until an administrator ends the quarantine. Disks that are open stay
              open.
            </p>
            <Field name="reason" label="Reason" hint="Optional. It is shown with the host." optional />
          </Action>
        )
      )}
      {host.cluster && may(MANAGE) && <Removal host={host} />}
    </>
  );
}

function Removal({ host }: { host: Host }): VNode {
  const { tell } = useSite();
  async function remove(): Promise<void> {
    const { warnings = [] } = await call<{ warnings?: string[] }>("DELETE", memberPath(host));
    // The host may lose its row, and this dialog with it, so the page shows the warnings too.
    if (warnings.length === 0) return;
    const message = `${host.host} was removed, but ${warnings.join("; ")}.`;
    tell(message);
    throw new Error(message);
  }
  return (
    <Action
      label="Remove"
      statesEffect
      title={`Remove ${host.host} for good?`}
      needs="Custos.ManageInventory"
      run={remove}
      done={`Removed ${host.host}.`}
    >
      <p class="notice warning">
        It gets no more keys, and its TPM stays shut out. You cannot undo this: the host would have to join
        again.
      </p>
    </Action>
  );
}
