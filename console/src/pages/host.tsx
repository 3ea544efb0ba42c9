import type { VNode } from "preact";
import { call, find } from "../api/client";
import { hostPath, OURS, step } from "../api/paths";
import type { Host, HostFacts } from "../api/types";
import { ownArguments, tpmProblemOf, unusualOf, withoutDigest } from "../logic/refusals";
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
import { BootDecisions } from "./boot-decisions";
import { APPROVE, HostActions } from "./host-actions";
import { EarlierBoots, RunningBoot } from "./host-facts";
import { HostKeys } from "./host-keys";
import { HostTpm } from "./host-tpm";
import { TpmApproval } from "./tpm-approval";

const REST_MS = 5000;

interface Judged {
  node: string;
  verdict?: {
    check?: string;
    image?: string;
    image_name?: string;
    accepted_boot?: string;
    secure_boot?: boolean;
  };
  last_accepted?: { image: string };
  ek_spki_sha256?: string;
  accepted_boots?: { id: string; change: string; by: string; since: number }[];
}

export function HostDetails({ name }: { name: string }): VNode {
  const { may } = useSite();
  const listed = useHosts({ host: name });
  const host = listed.value?.hosts[0];
  const reading = useReading<Judged | null>(!!host?.authority && hostPath(host), { read: find });
  const judged = reading.value ?? undefined;
  const details = useReading<HostFacts | null>(!!host && `${OURS}/hosts/${step(name)}`, {
    read: find,
    restMs: REST_MS,
  });
  const facts = details.value ?? undefined;
  const own = {
    object: judged?.verdict?.image,
    name: judged?.verdict?.image_name ?? judged?.last_accepted?.image,
  };
  const boot = host?.authority && judged && <Boot key="boot" path={`${hostPath(host)}/explain`} own={own} />;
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
      <Shown of={{ ...listed, error: listed.error ?? reading.error ?? details.error }}>
        {() =>
          host ? (
            <>
              {host.why && <Problem host={host} />}
              <div class="split">
                <div class="stack">
                  {host.awaits_approval && boot}
                  {facts && <RunningBoot key="facts" of={facts} />}
                  {host.authority && may("TrustedAdmin.ReadKMSTrust") && (
                    <HostKeys key="keys" host={host} volumes={facts?.volumes} />
                  )}
                  {facts && <EarlierBoots key="boots" of={facts} />}
                  <RecentRecords key="history" about={{ host: name }} />
                  {!host.awaits_approval && boot}
                </div>
                <div class="stack">
                  <Details host={host} judged={judged} facts={facts} />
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
function Problem({ host }: Known): VNode {
  const change = host.awaits_approval || host.rejection ? host.change : host.next_boot;
  const needsImage = host.check === "base-image" && !change && !host.rejection;
  // The reason may have more than the change, such as the host's own report.
  const rest = withoutDigest(change ? host.why.replace(change, "") : host.why).replace(/^; |[:;] $/g, "");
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
        {(host.awaits_approval || change) && (
          <BootDecisions hosts={[host]} change={change} unusual={unusualOf(host)} />
        )}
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

function Details({ host, judged, facts }: Known & { facts?: HostFacts }): VNode {
  const verdict = judged?.verdict;
  return (
    <Card title="Details">
      <Facts
        of={{
          Image:
            host.image &&
            `${host.image}${verdict?.accepted_boot ? ", with a boot accepted for this host alone" : ""}`,
          "Own arguments": ownArguments(host),
          Model: facts?.model && `${facts.model} (claimed)`,
          "Secure Boot": verdict?.secure_boot !== undefined && (verdict.secure_boot ? "on" : "off"),
          Firmware: host.firmware,
          Cluster: host.cluster || "none",
          Address: facts?.address,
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
              statesEffect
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
