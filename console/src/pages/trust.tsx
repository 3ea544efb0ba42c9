// Which TPMs are trusted, and which are not.

import type { VNode } from "preact";
import { call, find } from "../api/client";
import { authorityPath, ourAuthorityPath, step } from "../api/paths";
import { certificatesIn } from "../logic/words";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action, Deletion } from "../ui/action";
import { Field, textIn } from "../ui/fields";
import { previewImpact } from "../ui/impact";
import { Card, Page, Shown } from "../ui/layout";
import { Table } from "../ui/table";
import { State } from "../ui/values";

const CONFIGURE = "TrustedAdmin.ConfigureHostCertificates";
const CRITERIA = Object.entries({
  manufacturer: "Manufacturer",
  model: "Model",
  firmware: "Firmware",
  serial: "Serial number",
  ek_spki_sha256: "TPM (SHA-256 of its endorsement key)",
  ak_name: "Attestation key",
});

export function Trust(): VNode {
  const { authority } = useSite();
  const base = `${authorityPath(authority)}/attestation/tpm2`;
  return (
    <Page title="TPMs" lead="A host can attest only with a TPM that is trusted here, and not denied.">
      <Endorsements
        kind="TPM maker"
        path={`${base}/ca-certificates`}
        hint="The maker's root and intermediate certificates."
        empty="Add the CA of your TPMs' maker to trust all that it made."
        spec={(pem) => ({ cert_chain: { cert_chain: certificatesIn(pem) } })}
      />
      <Endorsements
        kind="Single TPM"
        path={`${base}/endorsement-keys`}
        hint="The TPM's public key, or its certificate."
        empty="None. They are for TPMs that you trust one by one."
        spec={(pem) =>
          pem.includes("PUBLIC KEY") ? { public_key: pem } : { certificate: certificatesIn(pem)[0] }
        }
      />
      <Denials path={`${ourAuthorityPath(authority)}/attestation/denials`} />
    </Page>
  );
}

interface EndorsementsProps {
  kind: string;
  path: string;
  hint: string;
  empty: string;
  spec(pem: string): object;
}

function Endorsements({ kind, path, hint, empty, spec }: EndorsementsProps): VNode {
  const all = useReading<{ name: string; health: string }[]>(path, { live: false }); // may be 262,144
  return (
    <Card
      title={`${kind}s`}
      actions={
        <Action
          label="Add"
          title={kind}
          needs={CONFIGURE}
          run={(form) => call("POST", path, { name: textIn(form, "name"), ...spec(textIn(form, "pem")) })}
          done={`${kind} added.`}
        >
          <Field name="name" label="Name" />
          <Field name="pem" label="PEM" type="lines" hint={hint} />
        </Action>
      }
    >
      <Shown of={all}>
        {(rows) => (
          <Table
            rows={rows}
            id={(one) => one.name}
            empty={empty}
            columns={{
              Name: (one) => one.name,
              Health: (one) => <State is={one.health} />,
              Actions: (one) => (
                <Deletion what={one.name} path={`${path}/${step(one.name)}`} needs={CONFIGURE} />
              ),
            }}
          />
        )}
      </Shown>
    </Card>
  );
}

function denialIn(form: FormData): object {
  const given = [...form.keys()].filter((member) => member !== "name" && textIn(form, member));
  return Object.fromEntries(given.map((member) => [member, textIn(form, member)]));
}

function Denials({ path }: { path: string }): VNode {
  const { authority, may } = useSite();
  const canPreview = may("TrustedAdmin.ReadKMSTrust") && may("TrustedAdmin.ReadTrustedHosts");
  async function preview(form: FormData): Promise<VNode> {
    if (!CRITERIA.some(([member]) => textIn(form, member)))
      return <p class="notice">Fill in what the TPMs have in common.</p>;
    await checkName(form);
    return previewImpact(authority, { kind: "denials", name: textIn(form, "name"), object: denialIn(form) });
  }
  const all = useReading<({ name: string } & Record<string, string>)[]>(path);
  /** Returns the path of the new denial, and throws if that is taken. */
  async function checkName(form: FormData): Promise<string> {
    const own = `${path}/${step(textIn(form, "name"))}`;
    if (await find(own)) throw new Error("There is a denial of that name. Choose another, or lift it first.");
    return own;
  }
  async function deny(form: FormData): Promise<void> {
    await call("PUT", await checkName(form), denialIn(form));
  }
  return (
    <Card
      title="Denials"
      actions={
        <Action
          label="Deny"
          title="Deny TPMs"
          tone="danger"
          needs={CONFIGURE}
          preview={canPreview ? preview : undefined}
          run={deny}
          done="The denial is in force."
        >
          <p>Hosts whose TPM matches all that you fill in get no keys, whoever vouches for it.</p>
          <Field name="name" label="Name" />
          <Field name="reason" label="Reason" optional />
          <div class="filters">
            {CRITERIA.map(([member, label]) => (
              <Field key={member} name={member} label={label} optional />
            ))}
          </div>
        </Action>
      }
    >
      <Shown of={all}>
        {(rows) => (
          <Table
            rows={rows}
            id={(d) => d.name}
            empty="None. Deny TPMs whose firmware has a known flaw, or that were stolen."
            columns={{
              Name: (d) => d.name,
              Denies: (d) =>
                CRITERIA.filter(([member]) => d[member])
                  .map(([member, label]) => `${label} ${d[member]}`)
                  .join(", "),
              Reason: (d) => d.reason,
              Actions: (d) => (
                <Action
                  label="Lift"
                  title={`Lift ${d.name}?`}
                  needs={CONFIGURE}
                  preview={
                    canPreview ? () => previewImpact(authority, { kind: "denials", name: d.name }) : undefined
                  }
                  run={() => call("DELETE", `${path}/${step(d.name)}`)}
                  done={`Lifted ${d.name}.`}
                >
                  <p>These TPMs may attest again.</p>
                </Action>
              ),
            }}
          />
        )}
      </Shown>
    </Card>
  );
}
