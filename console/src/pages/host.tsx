import type { VNode } from "preact";
import { call, find } from "../api/client";
import { hostPath, OURS, step } from "../api/paths";
import type { Host } from "../api/types";
import { withoutDigest } from "../logic/refusals";
import { useHosts } from "../state/hosts";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Change } from "../ui/change";
import { Card, Facts, Page, Shown } from "../ui/layout";
import { State, Time } from "../ui/values";
import { RecentRecords } from "./audit";
import { Boot } from "./boot";
import { HostKeys } from "./host-keys";
import { HostTpm, TpmReplacement } from "./host-tpm";

const MANAGE = "TrustedAdmin.ManageTrustedHosts";

interface Judged {
  node: string;
  verdict?: { check?: string; change?: string; accepted_boot?: string; secure_boot?: boolean };
  ek_spki_sha256?: string;
  accepted_boots?: { id: string; change: string; by: string; since: number }[];
}

export function HostDetails({ name }: { name: string }): VNode {
  const { may } = useSite();
  const listed = useHosts({ host: name });
  const host = listed.value?.hosts[0];
  const reading = useReading<Judged | null>(!!host?.authority && hostPath(host), { read: find });
  const judged = reading.value ?? undefined;
  const boot = host?.authority && <Boot key="boot" path={`${hostPath(host)}/explain`} />;
  return (
    <Page
      title={name}
      lead={
        host && (
          <>
            <State is={host.state} /> <Time at={host.since} otherwise="" />
          </>
        )
      }
      actions={host && <HostActions host={host} />}
    >
      <Shown of={{ ...listed, error: listed.error ?? reading.error }}>
        {() =>
          host ? (
            <>
              {host.why && <Problem host={host} judged={judged} />}
              <div class="split">
                <div class="stack">
                  {host.awaits_approval && boot}
                  {host.authority && may("TrustedAdmin.ReadKMSTrust") && <HostKeys key="keys" host={host} />}
                  <RecentRecords key="history" about={{ host: name }} />
                  {!host.awaits_approval && boot}
                </div>
                <div class="stack">
                  <Details host={host} judged={judged} />
                  <HostTpm host={host} boundKey={judged?.ek_spki_sha256} />
                  {!!judged?.accepted_boots?.length && <ApprovedBoots host={host} judged={judged} />}
                </div>
              </div>
            </>
          ) : (
            <p class="empty">
              No host has this name. <a href="#/hosts">Show all hosts</a>
            </p>
          )
        }
      </Shown>
    </Page>
  );
}

interface Known {
  host: Host;
  judged?: Judged;
}

/** Says what is wrong, next to the button that corrects it. */
function Problem({ host, judged }: Known): VNode {
  // The nodes do not record this refusal for the host, so it may be known only from the host's report.
  const hasNewTpm = host.state === "refused" && host.why.includes("another TPM");
  return (
    <div class="card attention">
      <div class="heading">
        <p>
          <b>Why:</b> {withoutDigest(host.why)}
        </p>
        {host.awaits_approval && judged?.verdict && <Approval host={host} change={judged.verdict.change} />}
        {host.next_boot && <Approval host={host} change={host.next_boot} />}
        {hasNewTpm && host.cluster && (
          <TpmReplacement host={host} boundKey={judged?.ek_spki_sha256} tone="primary" />
        )}
      </div>
    </div>
  );
}

function Details({ host, judged }: Known): VNode {
  const members = useReading<{ id: string; url: string }[]>(
    useSite().may("Custos.ReadInventory") &&
      !!host.cluster &&
      `${OURS}/clusters/${step(host.cluster)}/members`,
    { live: false },
  );
  const url = members.value?.find((one) => one.id === host.host)?.url;
  const verdict = judged?.verdict;
  return (
    <Card title="Details">
      <Facts
        of={{
          Image: host.image && `${host.image}${verdict?.accepted_boot ? ", with an approved change" : ""}`,
          "Secure Boot": verdict?.secure_boot !== undefined && (verdict.secure_boot ? "on" : "off"),
          Firmware: host.firmware,
          Cluster: host.cluster || "none",
          Address: members.error ?? (url === "outbound" ? "none; it connects to the coordinator" : url),
          "Judged by": verdict && `${judged.node} of ${host.authority}`,
        }}
      />
    </Card>
  );
}

function ApprovedBoots({ host, judged }: Known): VNode {
  return (
    <Card title="Approved boots">
      <ul class="lines">
        {judged?.accepted_boots?.map(({ id, change, by, since }) => (
          <li key={id} class="heading">
            <div>
              <p>{withoutDigest(change)}</p>
              <small>
                {by ? "Approved" : "Accepted by an update rule"} <Time at={since} />
              </small>
            </div>
            <Action
              label="Withdraw"
              title="Withdraw this approval?"
              tone="danger"
              needs={MANAGE}
              run={() => call("DELETE", `${hostPath(host)}/boots/${step(id)}`)}
              done="Withdrew the approval."
            >
              <p class="notice">{withoutDigest(change)}</p>
              <p>If {host.host} runs this boot, it loses its keys at once.</p>
            </Action>
          </li>
        ))}
      </ul>
    </Card>
  );
}

/** The nodes approve only if the boot still differs as the user was told. */
function Approval({ host, change }: { host: Host; change?: string }): VNode {
  return (
    <Action
      label="Approve"
      title={`Approve what ${host.host} ${host.next_boot ? "will boot" : "booted"}?`}
      tone="primary"
      needs={MANAGE}
      run={() => call("POST", `${hostPath(host)}/approve`, { change })}
      done={`Approved the boot of ${host.host}.`}
    >
      <Change of={change ?? host.why} />
      <p>
        This host alone gets its keys with this boot. If you did not expect the change, treat the host as
        compromised.
      </p>
    </Action>
  );
}

export function HostActions({ host }: { host: Host }): VNode {
  const name = host.host;
  /** Throws if a node has not confirmed the change, so that the dialog stays open and names it. */
  async function quarantine(quarantined: boolean): Promise<void> {
    const path = `${hostPath(host)}/quarantine?report=true`;
    const { warnings } = await call<{ warnings: string[] }>("PUT", path, { quarantined });
    if (warnings.length > 0) throw new Error(`The change is stored, but ${warnings.join("; ")}.`);
  }
  return (
    <>
      {host.cluster && (
        <Action
          label="Attest now"
          needs="Custos.ManageInventory"
          run={() => call("POST", `${OURS}/clusters/${step(host.cluster)}/members/${step(name)}/attest`)}
          done={`${name} has sent new evidence.`}
        >
          <p>{name} sends new evidence at once.</p>
        </Action>
      )}
      {host.state === "quarantined" || host.state === "removed" ? (
        <Action
          label="End quarantine"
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
            title={`Quarantine ${name}?`}
            tone="danger"
            needs={MANAGE}
            run={() => quarantine(true)}
            done={`${name} is in quarantine.`}
          >
            <p>
              It gets neither tokens nor keys until you end the quarantine. Disks that are open stay open.
            </p>
          </Action>
        )
      )}
      {host.authority && (
        <Action
          label="Forget"
          title={`Forget ${name}?`}
          tone="danger"
          needs={MANAGE}
          run={() => call("DELETE", hostPath(host))}
          done={`The nodes have forgotten ${name}.`}
        >
          <p>
            The nodes forget its TPM, its approvals and a quarantine. The next trusted TPM that attests under
            this name is bound to it. To shut a host out, quarantine it instead. After a change of its
            mainboard, use Replace TPM, which keeps its keys.
          </p>
        </Action>
      )}
    </>
  );
}
