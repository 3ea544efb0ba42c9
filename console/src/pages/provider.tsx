import type { VNode } from "preact";
import { call, textOf } from "../api/client";
import { authorityPath, ourAuthorityPath, step } from "../api/paths";
import type { Provider } from "../api/types";
import { addressText, count } from "../logic/words";
import { useReading } from "../state/reading";
import { linkTo } from "../state/route";
import { useSite } from "../state/site";
import { Action, Deletion } from "../ui/action";
import { Field, textIn } from "../ui/fields";
import { Card, Facts, Page, Shown } from "../ui/layout";
import { Table } from "../ui/table";
import { State, Time } from "../ui/values";
import { BackupSteps } from "./backup";
import { Connection, MANAGE, type ProviderAt } from "./provider-connection";
import { Rules } from "./provider-rules";

export function ProviderDetails({ name }: { name: string }): VNode {
  const { authority } = useSite();
  const end = `/kms/providers/${step(name)}`;
  const at = { name, path: authorityPath(authority) + end, ourPath: ourAuthorityPath(authority) + end };
  const reading = useReading<Provider>(at.path);
  return (
    <Page
      title={`Key provider ${name}`}
      actions={
        reading.value && (
          <>
            <a class="button" href={linkTo("keys", { authority, provider: name })}>
              Show its keys
            </a>
            <Deletion
              what={`key provider ${name}`}
              path={at.path}
              needs={MANAGE}
              leadsTo="#/providers"
              typedName={name}
            />
          </>
        )
      }
    >
      <Shown of={reading}>
        {(provider) => (
          <div class="split">
            <div class="stack">
              {provider.custos.type === "kmip" && <Connection {...at} provider={provider} />}
              <WaitingKeys provider={provider} />
              {(provider.master_key_id || provider.custos.primary_keys) && (
                <Rotation {...at} provider={provider} />
              )}
            </div>
            <div class="stack">
              <Health provider={provider} />
              <Rules {...at} provider={provider} />
            </div>
          </div>
        )}
      </Shown>
    </Page>
  );
}

function Health({ provider: { status, key_server, custos } }: { provider: Provider }): VNode {
  // The nodes describe this state in the terms of KMIP.
  const waitsForBackup =
    custos.primary_keys?.some((key) => !key.backed_up) && status.health.toLowerCase() === "warning";
  const servers = key_server.kmip_server.servers.map((s) => ({
    ...s,
    ...status.servers.find((one) => one.name === s.name),
  }));
  return (
    <Card title="Health" actions={<State is={status.health} />}>
      <Table
        compact
        rows={servers}
        columns={{
          "Key server": (s) => addressText(s.address),
          Health: (s) => (
            <>
              <State is={s.health ?? "unknown"} /> <small>{textOf(s.details)}</small>
            </>
          ),
        }}
      />
      {custos.type === "native" && (
        <p>The site keeps the primary keys. {waitsForBackup && "One waits for a backup."}</p>
      )}
      {status.details.length > 0 && (
        <details open={!waitsForBackup}>
          <summary>What the servers report</summary>
          <p class="muted">{textOf(status.details)}</p>
        </details>
      )}
    </Card>
  );
}

function WaitingKeys({ provider }: { provider: Provider }): VNode | null {
  const { may } = useSite();
  if (!provider.custos.primary_keys?.some((key) => !key.backed_up)) return null;
  return (
    <Card title="Back up the new primary key">
      <p class="notice warning">
        The new primary key is not used until it is in a backup, because losing it would lose all that it
        protects.
      </p>
      {may("Custos.BackUp") && may("Custos.ManageUsers") && <BackupSteps />}
    </Card>
  );
}

function Rotation({ path, ourPath, provider }: ProviderAt): VNode {
  const { primary_keys = [], rotation, type } = provider.custos;
  const days = rotation?.interval_days ?? 0;
  return (
    <Card
      title="Primary key"
      actions={
        <>
          <Action
            label="Rotate"
            title="Rotate the primary key?"
            needs={MANAGE}
            run={() => call("POST", `${ourPath}/primary-key`, {})}
            done="Made a new primary key."
          >
            <p>
              A new primary key protects new keys{type === "native" && ", once it is in a backup"}. What the
              earlier ones protect still opens.
            </p>
          </Action>
          <Action
            label="Set schedule"
            needs={MANAGE}
            run={(form) =>
              call("PATCH", path, { custos: { rotation: { interval_days: Number(textIn(form, "days")) } } })
            }
            done="Saved the schedule."
          >
            <Field
              name="days"
              label="Days between rotations"
              type="number"
              initial={String(days)}
              hint="0 rotates only when you ask."
            />
          </Action>
        </>
      }
    >
      <Facts
        of={{
          Current: provider.master_key_id && <code>{provider.master_key_id}</code>,
          Rotation: days ? `every ${count(days, "day")}` : "when you ask",
        }}
      />
      <Table
        rows={primary_keys}
        columns={{
          Key: (key) => <code>{key.id}</code>,
          Made: (key) => <Time at={key.created} />,
          Backup: (key) => <State is={key.backed_up ? "done" : "to do"} />,
        }}
      />
    </Card>
  );
}
