import type { VNode } from "preact";
import { call, find } from "../api/client";
import { hostPath, OURS, step } from "../api/paths";
import type { ChangeFacts, Host } from "../api/types";
import { tpmProblemOf, unusualOf, withoutDigest } from "../logic/refusals";
import { shellWord } from "../logic/untrusted";
import { useHosts } from "../state/hosts";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Change, Unusual } from "../ui/change";
import { Command } from "../ui/download";
import { Card, Facts, Page, Shown } from "../ui/layout";
import { State, Time } from "../ui/values";
import { RecentRecords } from "./audit";
import { Boot } from "./boot";
import { APPROVE, HostActions } from "./host-actions";
import { HostKeys } from "./host-keys";
import { HostTpm } from "./host-tpm";
import { TpmApproval } from "./tpm-approval";

interface Judged {
  node: string;
  verdict?: {
    check?: string;
    change?: string;
    change_facts?: ChangeFacts;
    accepted_boot?: string;
    secure_boot?: boolean;
  };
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
  const change = host.awaits_approval ? host.change : host.next_boot;
  const needsImage = host.check === "base-image" && !change;
  // The reason may have more than the change, such as the host's own report.
  const rest = withoutDigest(change ? host.why.replace(change, "") : host.why).replace(/^; |: $/g, "");
  return (
    <div class="card attention">
      <div class="heading">
        <div>
          {rest && (
            <p>
              <b>{tpmProblemOf(host) ?? "Why"}:</b> {rest}
            </p>
          )}
          <Unusual why={unusualOf(host)} />
          {change && <Change of={change} />}
        </div>
        {host.awaits_approval && judged?.verdict && (
          <Approval host={host} change={judged.verdict.change} facts={judged.verdict.change_facts} />
        )}
        {host.next_boot && <Approval host={host} change={host.next_boot} facts={host.next_boot_facts} />}
        <TpmApproval host={host} />
      </div>
      {needsImage && (
        <>
          <p>If this is the first host of its kind, make an image of its boot:</p>
          <Command text={`custos host approve ${shellWord(host.host)} --as-image NAME`} />
        </>
      )}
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
          Address: members.error ?? (url === "outbound" ? "none; it connects to the servers" : url),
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
              needs={APPROVE}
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
function Approval({ host, change, facts }: { host: Host; change?: string; facts?: ChangeFacts }): VNode {
  return (
    <Action
      label="Approve"
      title={`Approve what ${host.host} ${host.next_boot ? "will boot" : "booted"}?`}
      tone={facts?.unusual ? "danger" : "primary"}
      needs={APPROVE}
      run={() => call("POST", `${hostPath(host)}/approve`, { change })}
      done={`Approved the boot of ${host.host}.`}
    >
      <Unusual why={facts?.unusual} />
      <Change of={change ?? host.why} />
      <p>
        This host alone gets its keys with this boot. If you did not expect the change, treat the host as
        compromised.
      </p>
    </Action>
  );
}
