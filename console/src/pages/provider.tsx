import type { VNode } from "preact";
import { call, textOf } from "../api/client";
import { authorityPath, ourAuthorityPath, step } from "../api/paths";
import type { Access, Provider } from "../api/types";
import { shellWord } from "../logic/untrusted";
import { addressText, count, names } from "../logic/words";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action, Deletion } from "../ui/action";
import { Field, textIn } from "../ui/fields";
import { Card, Facts, Page, Shown } from "../ui/layout";
import { Table } from "../ui/table";
import { State, Time } from "../ui/values";
import { Connection, MANAGE, type ProviderAt } from "./provider-connection";

const RULES = [
  ["images", "Base images"],
  ["hosts", "Hosts"],
  ["host_patterns", "Host patterns"],
  ["host_groups", "Host groups"],
  ["machines", "Virtual machines"],
] as const;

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
          <Deletion what={`key provider ${name}`} path={at.path} needs={MANAGE} leadsTo="#/providers" />
        )
      }
    >
      <Shown of={reading}>
        {(provider) => (
          <>
            {provider.custos.type === "kmip" && <Connection {...at} provider={provider} />}
            <Health provider={provider} />
            {(provider.master_key_id || provider.custos.primary_keys) && (
              <Rotation {...at} provider={provider} />
            )}
            <Rules path={at.path} access={provider.custos.access} />
          </>
        )}
      </Shown>
    </Page>
  );
}

function Health({ provider: { status, key_server } }: { provider: Provider }): VNode {
  const servers = key_server.kmip_server.servers.map((s) => ({
    ...s,
    ...status.servers.find((one) => one.name === s.name),
  }));
  return (
    <Card title="Health" actions={<State is={status.health} />}>
      <Table
        rows={servers}
        columns={{
          "Key server": (s) => addressText(s.address),
          Health: (s) => <State is={s.health ?? "unknown"} />,
          Why: (s) => textOf(s.details),
        }}
      />
      {status.details.length > 0 && <p class="muted">{textOf(status.details)}</p>}
    </Card>
  );
}

function Rotation({ name, path, ourPath, provider }: ProviderAt): VNode {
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
      {primary_keys.some((key) => !key.backed_up) && (
        <p class="notice warning">
          A key is used only once it is in a backup. Run <code>custos backup create</code>, then{" "}
          <code>custos provider confirm-backup {shellWord(name)} FILE</code>.
        </p>
      )}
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

function Rules({ path, access }: { path: string; access: Access }): VNode {
  const shown = Object.fromEntries(RULES.map(([rule, label]) => [label, access[rule]?.join(", ")]));
  shown.Claims = Object.entries(access.claims ?? {})
    .map(([claim, value]) => `${claim} = ${value}`)
    .join("; ");
  function save(form: FormData): Promise<void> {
    const given = Object.fromEntries(RULES.map(([rule]) => [rule, names(textIn(form, rule))]));
    return call("PATCH", path, { custos: { access: { ...access, ...given } } });
  }
  return (
    <Card
      title="Who may use it"
      actions={
        <Action label="Set rules" needs={MANAGE} run={save} done="Saved who may use the provider.">
          <p>
            A host needs one of the images, and a match in one of the three lists of hosts. With virtual
            machines, only their keys are given. What you leave empty restricts nothing. Other hosts lose
            their keys at once.
          </p>
          {RULES.map(([rule, label]) => (
            <Field key={rule} name={rule} label={label} initial={shown[label]} optional />
          ))}
        </Action>
      }
    >
      {Object.values(shown).some(Boolean) ? <Facts of={shown} /> : <p>Every attested host.</p>}
    </Card>
  );
}
