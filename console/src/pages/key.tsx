import type { VNode } from "preact";
import { call, find } from "../api/client";
import { keysPath, step } from "../api/paths";
import type { KeyEntry, KeyPage } from "../api/types";
import { bytesOf } from "../logic/bytes";
import { opensText, ownerText, shortId } from "../logic/keys";
import { count } from "../logic/words";
import { useReading } from "../state/reading";
import { linkTo } from "../state/route";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Download } from "../ui/download";
import { Field, textIn } from "../ui/fields";
import { Card, Facts, Page, Shown, Warnings } from "../ui/layout";
import { Table } from "../ui/table";
import { HostLink, HostNames, State, Time } from "../ui/values";
import { RecentRecords } from "./audit";

const MANAGE = "TrustedAdmin.ManageKMSTrust";

type Key = Pick<KeyPage, "entries" | "total" | "warnings"> & { id: string };

export function KeyDetails({ name }: { name: string }): VNode {
  const { authority, may } = useSite();
  const found = useReading<Key | null>(`${keysPath(authority)}/${step(name)}`, { read: find });
  const key = found.value;
  const main = key?.entries.find((one) => one.host === one.made_by) ?? key?.entries[0];
  return (
    <Page
      title={`Key ${shortId(name)}`}
      lead={main && `${opensText(main)} of ${main.host}`}
      actions={key && main && <Revocation of={key} isRevoked={!!main.revoked} />}
    >
      <Shown of={found}>
        {() =>
          key && main ? (
            <>
              <Warnings of={key.warnings} />
              {main.revoked && (
                <p class="notice bad">
                  {main.revoked.by} revoked this key <Time at={main.revoked.at} />
                  {main.revoked.reason && `: ${main.revoked.reason}`}. No host can open it.
                </p>
              )}
              <div class="split">
                <div class="stack">
                  <Openers of={key} />
                  {may(MANAGE) && <Ciphertext of={key} />}
                  <RecentRecords about={{ search: key.id }} />
                </div>
                <Details of={main} />
              </div>
            </>
          ) : (
            <p class="empty">
              The register has no such key. <a href="#/keys">Show all keys</a>
            </p>
          )
        }
      </Shown>
    </Page>
  );
}

function Details({ of }: { of: KeyEntry }): VNode {
  const { authority } = useSite();
  return (
    <Card title="Details">
      <Facts
        of={{
          ID: <code>{of.id}</code>,
          Owner: ownerText(of.owner),
          Provider: <a href={linkTo("providers", { authority, name: of.provider })}>{of.provider}</a>,
          "Primary key": (
            <>
              <code>{of.primary_key}</code> {!of.current && <State is="not the current one" />}
            </>
          ),
          Made: (
            <>
              <Time at={of.made} otherwise="not recorded" /> {of.made_by && `by ${of.made_by}`}
            </>
          ),
        }}
      />
    </Card>
  );
}

function Openers({ of }: { of: Key }): VNode {
  return (
    <Card title="Who opened this key">
      <Table
        compact
        rows={of.entries}
        columns={{
          Host: (one) => <HostLink name={one.host} />,
          "Last opened": (one) => <Time at={one.opened_here} otherwise="never opened" />,
          Details: (one) => (
            <>
              {opensText(one)} <small>{one.name && one.file}</small>
            </>
          ),
        }}
      />
      {of.total > of.entries.length && (
        <small>{count(of.total - of.entries.length, "more host")} used it.</small>
      )}
    </Card>
  );
}

function Ciphertext({ of }: { of: Key }): VNode {
  const copies = of.entries
    .filter((one) => one.ciphertext)
    .sort((a, b) => Date.parse(b.last_seen) - Date.parse(a.last_seen));
  const copy = copies.find((one) => one.current) ?? copies[0];
  const { ciphertext, context } = copy ?? {};
  const file = `${shortId(of.id)}.ckek`;
  return (
    <Card title="Lost the ciphertext?">
      {ciphertext ? (
        <>
          <p>
            The register has a copy, which opens only for the key's owner.{" "}
            {copy?.file && (
              <>
                {copy.host} reported it as <code>{copy.file}</code>.{" "}
              </>
            )}
            {context && "Keep the context beside it, under the same name with .context at the end."}
          </p>
          {copy?.kind === "root" && (
            <p>
              On the host, put it back with <code>custos-host restore-root DEVICE --ciphertext {file}</code>.
            </p>
          )}
          {copy?.kind === "disk" && !copy.file && copy.name?.startsWith("UUID=") && (
            <p>
              On the host, run <code>custos-host restore-volume DEVICE --ciphertext {file}</code>.
            </p>
          )}
          <div class="row">
            <Download
              label="Download ciphertext"
              file={file}
              content={() => new Blob([bytesOf(ciphertext)])}
            />
            {context && (
              <Download
                label="Download context"
                file={`${file}.context`}
                content={() => new Blob([bytesOf(context)])}
              />
            )}
          </div>
        </>
      ) : (
        <p>The register has no copy of it.</p>
      )}
    </Card>
  );
}

function Revocation({ of, isRevoked }: { of: Key; isRevoked: boolean }): VNode {
  const path = `${keysPath(useSite().authority)}/${step(of.id)}`;
  return isRevoked ? (
    <Action
      label="End revocation"
      statesEffect
      needs={MANAGE}
      run={() => call("POST", `${path}/unrevoke`)}
      done="The key opens again."
    >
      <p>The key's owner can open it again.</p>
    </Action>
  ) : (
    <Action
      label="Revoke"
      statesEffect
      title={`Revoke key ${shortId(of.id)}?`}
      tone="danger"
      needs={MANAGE}
      run={(form) => call("POST", `${path}/revoke`, { reason: textIn(form, "reason") || undefined })}
      done="Revoked the key."
    >
      <p class="notice bad">
        {count(of.total, "host")} would lose it:{" "}
        <HostNames hosts={of.entries.map((one) => one.host)} count={of.total} />
      </p>
      <p>No server releases this key until you end the revocation. A volume that is open stays open.</p>
      <Field name="reason" label="Reason" optional />
    </Action>
  );
}
