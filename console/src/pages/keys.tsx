import type { VNode } from "preact";
import { keysPath, query } from "../api/paths";
import type { KeyEntry, KeyPage } from "../api/types";
import { KNOWN_KINDS, kindText, opensText, shortId, VOLUME_KINDS } from "../logic/keys";
import { count, number } from "../logic/words";
import { useStoredProviders } from "../state/providers";
import { useReading } from "../state/reading";
import { filterBy, linkTo, linkWith } from "../state/route";
import { useSite } from "../state/site";
import { Select } from "../ui/fields";
import { Filters, Search } from "../ui/filters";
import { Page, Shown, Warnings } from "../ui/layout";
import { Table } from "../ui/table";
import { HostLink, State, Time } from "../ui/values";

const PAGE_KEYS = 50;
const REST_MS = 5000;

export function Keys(): VNode {
  const { authority, parameters } = useSite();
  const { search = "", kind, provider, host, revoked, after } = parameters;
  const filter = { search: search.trim(), kind, provider, host, revoked };
  const keys = useReading<KeyPage>(keysPath(authority) + query({ ...filter, after, limit: PAGE_KEYS }), {
    restMs: REST_MS,
  });
  const providers = useStoredProviders().value ?? [];
  return (
    <Page title="Keys" lead="The register knows what each key opens and who has used it. It holds no key.">
      <Filters first={<Search placeholder="Host, volume, file or ID" />}>
        <Select
          label="Opens"
          value={kind}
          options={[
            ["", "Anything"],
            [VOLUME_KINDS.join(","), "Any encrypted volume"],
            ...KNOWN_KINDS.map((one) => [one, kindText(one)] as const),
          ]}
          choose={(one) => filterBy({ kind: one })}
        />
        <Select
          label="Provider"
          value={provider}
          options={[["", "All"], ...providers.map(({ name }) => [name, name] as const)]}
          choose={(one) => filterBy({ provider: one })}
        />
        <Select
          label="State"
          value={revoked}
          options={Object.entries({ "": "All", false: "In use", true: "Revoked" })}
          choose={(one) => filterBy({ revoked: one })}
        />
      </Filters>
      <Shown of={keys}>
        {(page) => (
          <div class="card">
            <Warnings of={page.warnings} />
            <div class="heading">
              <p class="muted" aria-live="polite">
                {count(page.total, "row")}, one for each key and host{host && ` (only ${host})`}
                {page.revoked > 0 && `, ${number(page.revoked)} revoked`}
              </p>
              <div class="row">
                {after && (
                  <a class="button" href={linkWith({ after: "" })}>
                    First
                  </a>
                )}
                {page.next && (
                  <a class="button" href={linkWith({ after: page.next })}>
                    Next
                  </a>
                )}
              </div>
            </div>
            <KeyTable
              rows={page.entries}
              authority={authority}
              withHost
              empty={query(filter) ? "No key matches." : "No host has made or opened a key yet."}
            />
          </div>
        )}
      </Shown>
    </Page>
  );
}

interface TableProps {
  rows: KeyEntry[];
  authority: string;
  withHost?: boolean;
  empty: string;
}

export function KeyTable({ rows, authority, withHost, empty }: TableProps): VNode {
  return (
    <Table
      compact
      rows={rows}
      id={(key) => `${key.host}/${key.id}`}
      empty={empty}
      columns={{
        ...(withHost && { Host: (key: KeyEntry) => <HostLink name={key.host} /> }),
        Opens: opensText,
        Key: (key) => (
          <>
            <a class="id" href={linkTo("keys", { authority, name: key.id })}>
              {shortId(key.id)}
            </a>{" "}
            {key.revoked && <State is="revoked" />}
          </>
        ),
        Provider: (key) => key.provider,
        "Last opened": (key) => (
          <>
            <Time at={key.last_opened} otherwise="never opened" />
            {key.last_opened_by && key.last_opened_by !== key.host && ` by ${key.last_opened_by}`}
          </>
        ),
      }}
    />
  );
}
