// What a host runs, and what it ran before.

import type { VNode } from "preact";
import type { HostFacts } from "../api/types";
import { factTitle, inReadingOrder, shortDigest } from "../logic/facts";
import { linkTo } from "../state/route";
import { FactName } from "../ui/fact";
import { Card, Warnings } from "../ui/layout";
import { Table } from "../ui/table";
import { Time } from "../ui/values";

const FIRST_BOOTS = 5;

export function RunningBoot({ of }: { of: HostFacts }): VNode {
  return (
    <Card title="What it runs">
      <Warnings of={of.warnings} />
      {of.is_boot_accepted === false && <p class="notice bad">This boot is refused.</p>}
      {of.own_boot && <p class="muted">This boot is accepted for this host alone.</p>}
      <Table
        rows={inReadingOrder(of.boot?.facts ?? [])}
        id={(fact) => fact.kind}
        empty="This is unknown, because no server has the facts of its last attestation."
        columns={{
          Part: (fact) => factTitle(fact.kind),
          Label: (fact) => fact.label && <FactName of={fact} />,
          Digest: (fact) => (
            <a
              class="id"
              href={linkTo("hosts", { fact: fact.kind, value: fact.digest })}
              title={`Show all hosts with ${fact.digest}`}
            >
              {shortDigest(fact)}
            </a>
          ),
        }}
      />
    </Card>
  );
}

export function EarlierBoots({ of }: { of: HostFacts }): VNode {
  return (
    <Card title="Accepted boots">
      <Table
        rows={of.boots}
        first={FIRST_BOOTS}
        empty="No server has a record of an accepted boot."
        columns={{
          From: (one) => <Time at={one.first_seen} />,
          "Last seen": (one) => <Time at={one.last_seen} />,
          Image: (one) => `${one.image} ${one.image_version}`,
          Kernel: (one) => <FactName of={one.boot?.facts.find((fact) => fact.kind === "kernel")} />,
          Change: (one) => one.summary,
        }}
      />
    </Card>
  );
}
