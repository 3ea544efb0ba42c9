import type { VNode } from "preact";
import { call } from "../api/client";
import { CONTRACT, OURS, ourAuthorityPath, step } from "../api/paths";
import type { Address, Authority, Overview } from "../api/types";
import { addressText, count, number } from "../logic/words";
import { type Reading, useReading } from "../state/reading";
import { linkTo } from "../state/route";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Card, Facts, Page, Shown } from "../ui/layout";
import { Table } from "../ui/table";
import { State } from "../ui/values";

const MANAGE = "TrustedAdmin.ManageTrustedHosts";
const DIFFERENCES = { MISSING: "lacks", EXTRA: "also uses", CONTENT: "has other settings for" };
const KINDS = { attestation: "attestation service", kms: "key provider service" };

interface Service {
  address: Address;
}

interface Drift {
  hosts: number;
  as_desired: number;
  different: {
    host: string;
    objects: { kind: keyof typeof KINDS; address: string; difference: keyof typeof DIFFERENCES }[];
  }[];
  unknown: { host: string; message: string }[];
  warnings: string[];
}

export function Clusters(): VNode {
  const { clusters, may } = useSite();
  const overview = useReading<Overview>(`${OURS}/overview?hosts=false`);
  return (
    <Page title="Clusters and services">
      {clusters.length === 0 && (
        <p class="empty">
          There is no cluster yet. Begin with <code>custos inventory add-cluster</code>.
        </p>
      )}
      <Shown of={overview}>
        {(all) =>
          all.trust_authority.map((one) => (
            <Card
              key={one.cluster}
              title={`Trust authority cluster ${one.cluster}`}
              actions={
                <Action
                  label="Remediate"
                  needs={MANAGE}
                  run={() => call("POST", `${ourAuthorityPath(one.cluster)}/remediate`)}
                  done="Every node that answers has the newest configuration."
                >
                  <p>Brings every node of {one.cluster} to the newest configuration.</p>
                </Action>
              }
            >
              <NodeDetails of={one} />
            </Card>
          ))
        }
      </Shown>
      {may("TrustedAdmin.ReadTrustedHosts") &&
        clusters.filter((c) => c.type === "trusted").map((c) => <TrustedCluster key={c.id} id={c.id} />)}
    </Page>
  );
}

type Node = Authority["nodes"][number];

export function nodeState(node: Node, { leader }: Authority): string {
  if (!node.answers) return "away";
  if (node.problem || !leader) return "error";
  return node.node === leader ? "leads" : "follows";
}

const useMembers = (cluster: string) =>
  useReading<{ id: string; url: string }[]>(!!cluster && `${OURS}/clusters/${step(cluster)}/members`);

export function NodeDetails({ of }: { of: Authority }): VNode {
  const members = useMembers(of.cluster);
  return (
    <Shown of={members}>
      {(all) => (
        <Table
          compact
          rows={of.nodes}
          empty={
            <>
              Add its first node with <code>custos inventory add-member</code>.
            </>
          }
          columns={{
            Server: (n) => n.node,
            State: (n) => <State is={nodeState(n, of)} />,
            Address: (n) => all.find((one) => one.id === n.node)?.url,
            ...(of.nodes.some((n) => n.problem) && { Why: (n: Node) => n.problem }),
          }}
        />
      )}
    </Shown>
  );
}

/** Names the nodes that hosts have no attestation service for, unless the coordinator is about to add them. */
function Following({ id, services }: { id: string; services: Service[] }): VNode {
  const { authority } = useSite();
  const path = `${OURS}/clusters/${step(id)}/following`;
  const following = useReading<{ trust_authority_cluster: string | null }>(path);
  const nodes = useMembers(authority);
  const used = services.map(({ address }) =>
    addressText({ ...address, port: address.port === 443 ? undefined : address.port }),
  );
  const unused = (nodes.value ?? [])
    .filter(({ url }) => !used.includes(new URL(url).host))
    .map((node) => node.id);
  return (
    <Shown of={{ ...following, error: following.error ?? nodes.error }}>
      {({ trust_authority_cluster: followed }) =>
        followed ? (
          <p class="muted">The hosts follow the nodes of {followed} as these join and leave.</p>
        ) : (
          unused.length > 0 && (
            <div class="notice warning heading">
              <p>These services do not have the address of {unused.join(", ")}.</p>
              <Action
                label="Follow the nodes"
                needs={MANAGE}
                run={() => call("PUT", path, { trust_authority_cluster: authority })}
                done={`The hosts of ${id} follow the nodes of ${authority}.`}
              >
                <p>
                  From now on the hosts of {id} use the current nodes of {authority}, at the addresses above.
                  Do not do this if they need other addresses, such as that of a load balancer.
                </p>
              </Action>
            </div>
          )
        )
      }
    </Shown>
  );
}

function TrustedCluster({ id }: { id: string }): VNode {
  const path = `${CONTRACT}/trusted-clusters/${step(id)}`;
  const drift = useReading<Drift>(`${OURS}/clusters/${step(id)}/drift`, { live: false }); // asks every host
  const attestation = useServices(`${path}/attestation`);
  const keys = useServices(`${path}/kms`);
  return (
    <Card
      title={`Trusted cluster ${id}`}
      actions={
        <Action
          label="Remediate"
          tone={drift.value?.different.length ? "primary" : undefined}
          needs={MANAGE}
          run={() => call("PATCH", `${path}/services-applied-config`)}
          done={`Every host of ${id} uses the desired services.`}
        >
          <p>Gives every host of {id} the desired services, and removes all others.</p>
        </Action>
      }
    >
      <Facts
        of={{
          Attestation: <Services of={attestation} />,
          Keys: <Services of={keys} />,
        }}
      />
      {attestation.value && <Following id={id} services={attestation.value} />}
      <Shown of={drift}>
        {({ hosts, as_desired, different, unknown, warnings }) => (
          <>
            <p class={as_desired === hosts ? "notice good" : "notice warning"}>
              {number(as_desired)} of {count(hosts, "host")} use these services. {warnings.join(" ")}
            </p>
            <Table
              rows={[
                ...different.map(({ host, objects }) => ({
                  host,
                  lines: objects.map(
                    (o) => `${DIFFERENCES[o.difference]} the ${KINDS[o.kind]} at ${o.address}`,
                  ),
                })),
                ...unknown.map(({ host, message }) => ({ host, lines: [`not known: ${message}`] })),
              ]}
              columns={{
                Host: (d) => <a href={linkTo("hosts", { name: d.host })}>{d.host}</a>,
                Drift: (d) => d.lines.map((line) => <p key={line}>{line}</p>),
              }}
            />
          </>
        )}
      </Shown>
    </Card>
  );
}

const useServices = (path: string): Reading<Service[]> =>
  useReading(`${path}/services?action=query`, { read: (at) => call("POST", at, {}) });

function Services({ of }: { of: Reading<Service[]> }): VNode {
  return (
    <Shown of={of}>
      {(all) =>
        all
          .map((s) => addressText(s.address))
          .sort()
          .join(", ") || (
          <>
            none yet: <code>custos services use</code>
          </>
        )
      }
    </Shown>
  );
}
