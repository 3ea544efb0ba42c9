// The report for auditors. The coordinator describes its tables, so that this page shows what the files have.

import type { VNode } from "preact";
import { OURS, query } from "../api/paths";
import { withShortIds } from "../logic/keys";
import { completeness } from "../logic/records";
import { withoutDigest } from "../logic/refusals";
import { count, DAY_S, sentence } from "../logic/words";
import { useReading } from "../state/reading";
import { filterBy } from "../state/route";
import { useSite } from "../state/site";
import { Select } from "../ui/fields";
import { Icon } from "../ui/icon";
import { Card, Page, Shown, Warnings } from "../ui/layout";
import { Table } from "../ui/table";
import { State, Time } from "../ui/values";

const FIRST_ROWS = 10;
const FORMATS = ["html", "csv", "json"];
const PERIODS = Object.entries({
  7: "Last 7 days",
  30: "Last 30 days",
  90: "Last 90 days",
  365: "Last year",
  all: "All records",
});
const STATE_COLUMNS = ["state", "result"];

type Row = Record<string, string | number>;

interface Summary {
  made: string;
  complete: boolean;
  logs_verified: boolean;
  notes: string[];
  limits: string[];
  tables: { name: string; title: string; columns: { name: string; title: string }[] }[];
}

export function Report(): VNode {
  const { days = "30" } = useSite().parameters;
  const since =
    Number(days) > 0 ? new Date(Date.now() - Number(days) * DAY_S * 1000).toJSON()?.slice(0, 10) : "";
  const report = useReading<Summary & Record<string, Row[]>>(`${OURS}/report${query({ since })}`, {
    live: false,
  });
  return (
    <Page
      title="Report for auditors"
      lead="Hosts and their boots, encrypted volumes, who opened which key, and all changes."
      actions={FORMATS.map((format) => (
        <a key={format} class="button" href={`/api${OURS}/report${query({ format, since })}`} download>
          <Icon name="download" /> {format.toUpperCase()}
        </a>
      ))}
    >
      <div class="row">
        <Select label="Period" value={days} options={PERIODS} choose={(one) => filterBy({ days: one })} />
      </div>
      <Shown of={report}>
        {(made) => (
          <>
            <Verdict {...made} />
            {made.tables.map(({ name, title, columns }) => (
              <Card key={name} title={title} actions={<small>{count(made[name]?.length ?? 0, "row")}</small>}>
                {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a keyboard must be able to scroll a wide table */}
                <div class="stack scrolling" tabIndex={0}>
                  <Table
                    rows={made[name] ?? []}
                    first={FIRST_ROWS}
                    empty="None."
                    columns={Object.fromEntries(
                      columns.map((column) => [column.title, (row: Row) => cell(row, column.name)]),
                    )}
                  />
                </div>
              </Card>
            ))}
            <Card title="What this report cannot show">
              {made.limits.map((text) => (
                <p key={text}>{sentence(text)}</p>
              ))}
            </Card>
          </>
        )}
      </Shown>
    </Page>
  );
}

function cell(row: Row, column: string): VNode | string {
  const text = withShortIds(withoutDigest(String(row[column] ?? "")));
  if (/^\d{4}-\d\d-\d\dT[\d:]+Z$/.test(text))
    return <time dateTime={text}>{text.slice(0, 16).replace("T", " ")}</time>;
  return text && STATE_COLUMNS.includes(column) ? <State is={text} /> : text;
}

function Verdict({ made, complete, logs_verified, notes }: Summary): VNode {
  const tone = logs_verified ? (complete ? "good" : "warning") : "bad";
  return (
    <>
      <p class={`notice ${tone}`}>
        <b>
          {logs_verified ? "All audit logs are verified." : "Not all audit logs could be verified."}{" "}
          {completeness(complete, notes)}
        </b>{" "}
        It was made <Time at={made} />, and its times are in UTC.
      </p>
      <Warnings of={notes} />
    </>
  );
}
