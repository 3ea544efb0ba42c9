import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, get } from "../api/client";
import { groupsPath, OURS, step } from "../api/paths";
import type { Host, HostGroup } from "../api/types";
import { briefReason } from "../logic/refusals";
import { shellWord } from "../logic/untrusted";
import { count, number } from "../logic/words";
import { useHosts } from "../state/hosts";
import { useReading } from "../state/reading";
import { linkTo } from "../state/route";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Command } from "../ui/download";
import { Choice, Field, textIn } from "../ui/fields";
import { Card, Page, Shown, Step } from "../ui/layout";
import { Table } from "../ui/table";
import { HostLink, State, Time } from "../ui/values";

const MANAGE = "Custos.ManageInventory";
const TOKENS = `${OURS}/join-tokens`;
const POLL_MS = 2000;
const FOLLOWED_HOSTS_MAX = 20;
const LIFETIMES = Object.entries({ 3600: "1 hour", 86400: "1 day", 604800: "7 days" });

interface ListedToken {
  id: string;
  kind: string;
  for: string;
  uses: number;
  used: number;
  expires: string;
  host_group?: string;
}

/** Only this page has the token's secret, and only until the user leaves it. */
interface Invitation {
  id: string;
  token: string;
  expires: string;
  cluster: string;
  earlierMembers: Set<string>;
}

const membersOf = async (cluster: string): Promise<string[]> =>
  (await get<{ id: string }[]>(`${OURS}/clusters/${step(cluster)}/members`)).map((one) => one.id);

export function AddHost(): VNode {
  const [invitation, invite] = useState<Invitation | undefined>();
  const tokens = useReading<ListedToken[]>(TOKENS, { pollMs: invitation && POLL_MS });
  const mine = tokens.value?.find((one) => one.id === invitation?.id);
  return (
    <Page title="Add a host" lead="A host joins with a token, and then proves what it booted.">
      <Card title="Three steps">
        <ol class="steps">
          <Step title="Create a token" isDone={!!invitation}>
            <NewToken invite={invite} isFirst={!invitation} />
          </Step>
          <Step title="Run this on the host, as root" isDone={!!mine?.used}>
            {invitation && (
              <>
                <Command text={`echo ${shellWord(`custos_host_${invitation.token}`)} | custos-host join -`} />
                <small>
                  The host needs the package <code>custos-host</code>. The token expires{" "}
                  <Time at={invitation.expires} />; keep it secret until then. It is not shown again.
                </small>
              </>
            )}
          </Step>
          <Arrivals key={invitation?.id} invitation={invitation} token={mine} />
        </ol>
      </Card>
      <Card title="Open tokens">
        <Shown of={tokens}>{(all) => <OpenTokens of={all} />}</Shown>
      </Card>
    </Page>
  );
}

function NewToken({ invite, isFirst }: { invite(made: Invitation): void; isFirst: boolean }): VNode {
  const { clusters, authority, may } = useSite();
  const fleets = clusters.filter((one) => one.type === "trusted").map((one) => one.id);
  const groups = useReading<HostGroup[]>(
    may("TrustedAdmin.ManageKMSTrust") && !!authority && groupsPath(authority),
  );
  async function create(form: FormData): Promise<void> {
    const cluster = textIn(form, "cluster") || (fleets[0] ?? "");
    const earlierMembers = new Set(await membersOf(cluster));
    const made = await call<Invitation>("POST", `${OURS}/clusters/${step(cluster)}/join-tokens`, {
      url: textIn(form, "url"),
      uses: Number(textIn(form, "uses")),
      life_s: Number(textIn(form, "life")),
      host_group: textIn(form, "group") || undefined,
    });
    invite({ ...made, cluster, earlierMembers });
  }
  if (fleets.length === 0)
    return (
      <p>
        Hosts need a trusted cluster first: <code>custos inventory add-cluster fleet --type trusted</code>
      </p>
    );
  return (
    <div class="row">
      <Action
        label="Create token"
        title="Create a token for hosts"
        tone={isFirst ? "primary" : undefined}
        needs={MANAGE}
        run={create}
        done="Created the token. Now run the command on the host."
      >
        <div class="filters">
          <Field name="uses" label="Number of hosts" type="number" initial="1" />
          <Choice name="life" label="Valid for" options={LIFETIMES} />
        </div>
        <div class="filters">
          {fleets.length > 1 && (
            <Choice name="cluster" label="Trusted cluster" options={fleets.map((id) => [id, id])} />
          )}
          {!!groups.value?.length && (
            <Choice
              name="group"
              label="Host group"
              options={[["", "None"], ...groups.value.map(({ name }) => [name, name] as const)]}
            />
          )}
        </div>
        <Field
          name="url"
          label="Server address"
          initial={location.origin}
          hint="Hosts must be able to reach this server at this address."
        />
      </Action>
    </div>
  );
}

function Arrivals({ invitation, token }: { invitation?: Invitation; token?: ListedToken }): VNode {
  const used = token?.used ?? 0;
  // The members are read again only when the token has been used once more.
  const joined = useReading<string[]>(!!invitation && used > 0 && `${invitation.id}/${used}`, {
    read: async () =>
      (await membersOf(invitation?.cluster ?? "")).filter((id) => !invitation?.earlierMembers.has(id)),
    restMs: POLL_MS,
  });
  const followed = (joined.value ?? []).slice(0, FOLLOWED_HOSTS_MAX);
  const listed = useHosts(followed.length > 0 && { host: followed }, POLL_MS);
  const hosts = listed.value?.hosts ?? [];
  const isDone = hosts.length > 0 && hosts.every((one) => one.state === "attested");
  return (
    <Step title="Watch it attest" isDone={isDone}>
      {token && (
        <div class="stack" aria-live="polite">
          <p class={used < token.uses ? "muted waiting" : "muted"}>
            {used === 0
              ? "Waiting for a host to join…"
              : `${number(used)} of ${count(token.uses, "host")} joined.`}{" "}
            {joined.value?.length === 0 && <a href="#/hosts">It was a member before. Show all hosts</a>}
          </p>
          {(joined.error || listed.error) && (
            <Shown of={{ error: joined.error ?? listed.error }}>{() => null}</Shown>
          )}
          <Table
            compact
            rows={hosts}
            id={(one) => one.host}
            columns={{
              Host: (one) => <HostLink name={one.host} />,
              State: (one) => <State is={one.state} />,
              Details: (one) => <NextStep host={one} />,
            }}
          />
        </div>
      )}
    </Step>
  );
}

function NextStep({ host }: { host: Host }): VNode {
  if (host.state === "attested") return <>It booted {host.image}.</>;
  if (host.state !== "refused") return <>{host.why}</>;
  return (
    <p>
      {briefReason(host)}. <a href={linkTo("hosts", { name: host.host })}>Review it</a>
    </p>
  );
}

function OpenTokens({ of }: { of: ListedToken[] }): VNode {
  return (
    <Table
      rows={of.filter((one) => one.kind === "host" && one.used < one.uses)}
      id={(one) => one.id}
      empty="No token can admit a host now."
      columns={{
        Token: (one) => <code>{one.id}</code>,
        Joins: (one) => (one.host_group ? `${one.for}, group ${one.host_group}` : one.for),
        Used: (one) => `${number(one.used)} of ${number(one.uses)}`,
        Expires: (one) => <Time at={one.expires} />,
        Actions: (one) => (
          <Action
            label="Revoke"
            title="Revoke this token?"
            tone="danger"
            needs={MANAGE}
            statesEffect
            run={() => call("DELETE", `${TOKENS}/${step(one.id)}`)}
            done="Revoked the token."
          >
            <p>No further host can join with it. Hosts that have joined stay.</p>
          </Action>
        ),
      }}
    />
  );
}
