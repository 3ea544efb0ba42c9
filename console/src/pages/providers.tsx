import type { VNode } from "preact";
import { call } from "../api/client";
import { authorityPath } from "../api/paths";
import type { StoredProvider } from "../api/types";
import { ruleTexts } from "../logic/rules";
import { names, parseAddress } from "../logic/words";
import { useStoredProviders } from "../state/providers";
import { useReading } from "../state/reading";
import { linkTo } from "../state/route";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Choice, Field, textIn } from "../ui/fields";
import { Page, Shown } from "../ui/layout";
import { Table } from "../ui/table";
import { State } from "../ui/values";
import { HostGroups } from "./host-groups";

const MANAGE = "TrustedAdmin.ManageKMSTrust";

const Owner = (): VNode => (
  <Choice
    name="owner"
    label="A key opens for"
    options={Object.entries({ host: "the host that made it", shared: "every host that the provider admits" })}
  />
);

function onKeyServers(form: FormData): object {
  const servers = names(textIn(form, "servers")).map((text, i) => ({
    name: `server-${i + 1}`,
    address: parseAddress(text),
  }));
  return {
    master_key_id: "",
    key_server: { type: "KMIP", kmip_server: { servers, username: textIn(form, "username") || undefined } },
  };
}

export function Providers(): VNode {
  const { authority } = useSite();
  const path = `${authorityPath(authority)}/kms/providers`;
  const providers = useReading<{ provider: string; health: string }[]>(path);
  const stored = useStoredProviders();
  const objectOf = (name: string) => stored.value?.find((one) => one.name === name)?.object;
  async function create(form: FormData, spec: object, custos: object = {}): Promise<void> {
    const name = textIn(form, "name");
    const owners = { new_keys: textIn(form, "owner") };
    await call("POST", path, { provider: name, ...spec, custos: { ...custos, owners } });
    location.assign(linkTo("providers", { authority, name }));
  }
  return (
    <Page
      title="Key providers"
      lead="A provider is a name for a primary key, with rules for who may use it."
      actions={
        <>
          <Action
            label="Connect key servers"
            title="Create a provider on KMIP key servers"
            needs={MANAGE}
            run={(form) => create(form, onKeyServers(form))}
            done="Created the provider. Now connect it to its key servers."
          >
            <Field name="name" label="Name" hint="Hosts ask for keys by this name." />
            <Field
              name="servers"
              label="Key servers"
              hint="KMIP servers that replicate each other: kms1.example.org:5696, kms2.example.org"
            />
            <Field name="username" label="User" optional hint="Only if the key servers want one." />
            <Owner />
          </Action>
          <Action
            label="Create"
            title="Create a key provider"
            tone="primary"
            needs={MANAGE}
            run={(form) => create(form, {}, { type: "native" })}
            done="Created the provider. Now back up its key."
          >
            <p>The site keeps the primary key itself, and uses it once it is in a backup.</p>
            <Field name="name" label="Name" hint="Hosts ask for keys by this name." />
            <Owner />
          </Action>
        </>
      }
    >
      <div class="card">
        <Shown of={{ ...providers, error: providers.error ?? stored.error }}>
          {(rows) => (
            <Table
              rows={rows}
              empty="There is none yet, so no host can get a key."
              columns={{
                Provider: (p) => (
                  <a href={linkTo("providers", { authority, name: p.provider })}>{p.provider}</a>
                ),
                Health: (p) => <State is={p.health} />,
                "Primary key": (p) => primaryKeyText(objectOf(p.provider)),
                "Who may use it": (p) => accessText(objectOf(p.provider)),
                Actions: (p) => <a href={linkTo("keys", { authority, provider: p.provider })}>Its keys</a>,
              }}
            />
          )}
        </Shown>
      </div>
      <HostGroups />
    </Page>
  );
}

function primaryKeyText(provider?: StoredProvider["object"]): string | undefined {
  if (provider?.type !== "native") return provider && "on key servers";
  return provider.primary_keys?.some((key) => !key.backed_up) ? "native; waits for a backup" : "native";
}

function accessText(provider?: StoredProvider["object"]): string | undefined {
  const rules = Object.entries(ruleTexts(provider?.access)).map(([title, text]) => `${title}: ${text}`);
  return provider && (rules.join("; ") || "Every attested host");
}
