import type { VNode } from "preact";
import { type AuditRecord, exported, gapTexts, type RecordPage, SITE_LOG } from "../api/audit";
import type { NumberedChange } from "../api/change";
import { type Parameters, query } from "../api/paths";
import { withShortIds } from "../logic/keys";
import { withoutRepetitions } from "../logic/records";
import { withoutDigest } from "../logic/refusals";
import { count } from "../logic/words";
import { useReading } from "../state/reading";
import { linkTo, linkWith } from "../state/route";
import { useSite } from "../state/site";
import { Command, Download } from "../ui/download";
import { Field, Select, textIn } from "../ui/fields";
import { Filters } from "../ui/filters";
import { Card, Facts, Page, Shown, Warnings } from "../ui/layout";
import { Time } from "../ui/values";
import { CHANGES, Undo } from "./undo";

const PAGE_RECORDS = 30;
const RECENT_RECORDS = 8;
const REST_MS = 3000;
const FILTERS = [
  ["actor", "Who", "text"],
  ["host", "Host", "text"],
  ["search", "Text", "text"],
  ["since", "From", "date"],
  ["until", "Before", "date"],
] as const;
const VIEWS = Object.entries({ "": "Changes", keys: "Use of keys", all: "Everything" });

export function Audit(): VNode {
  const { parameters } = useSite();
  const { show = "", cursor } = parameters;
  const typed = Object.fromEntries(FILTERS.map(([name]) => [name, parameters[name]]));
  const filter = {
    ...typed,
    changes: show ? "" : "true",
    action: show === "keys" ? "key.*" : parameters.action,
  };
  const page = useReading<RecordPage>(SITE_LOG + query({ ...filter, cursor, limit: PAGE_RECORDS }), {
    live: !cursor,
    restMs: REST_MS,
  });
  function apply(event: SubmitEvent): void {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    location.assign(
      linkWith({ ...Object.fromEntries(FILTERS.map(([name]) => [name, textIn(form, name)])), cursor: "" }),
    );
  }
  return (
    <Page
      title="Audit log"
      lead="The records of all servers, newest first."
      actions={
        <Download
          label="Export as CSV"
          file="audit.csv"
          content={(progress) => exported(filter, (read) => progress(`Read ${count(read, "record")}…`))}
        />
      }
    >
      <form class="narrow" key={query(typed)} onSubmit={apply}>
        <Filters
          first={
            <Select
              label="Show"
              value={show}
              options={VIEWS}
              choose={(one) => location.assign(linkWith({ show: one, cursor: "" }))}
            />
          }
        >
          {FILTERS.map(([name, label, type]) => (
            <Field key={name} name={name} label={label} type={type} initial={typed[name]} optional />
          ))}
          <button type="submit">Filter</button>
        </Filters>
      </form>
      <Shown of={page}>
        {(read) => (
          <div class="card">
            <Records of={read} />
            {(cursor || read.next) && (
              <div class="row end">
                {cursor && (
                  <a class="button" href={linkWith({ cursor: "" })}>
                    Newest
                  </a>
                )}
                {read.next && (
                  <a class="button" href={linkWith({ cursor: read.next })} onClick={() => scrollTo(0, 0)}>
                    Older
                  </a>
                )}
              </div>
            )}
          </div>
        )}
      </Shown>
    </Page>
  );
}

/** Shows the latest records about one host or key. */
export function RecentRecords({ about }: { about: Parameters }): VNode | null {
  const mayRead = useSite().may("Custos.ReadAudit");
  const page = useReading<RecordPage>(mayRead && SITE_LOG + query({ ...about, limit: RECENT_RECORDS }), {
    restMs: REST_MS,
  });
  if (!mayRead) return null;
  return (
    <Card title="History" actions={<a href={linkTo("audit", { ...about, show: "all" })}>Show all</a>}>
      <Shown of={page}>{(read) => <Records of={read} />}</Shown>
    </Card>
  );
}

function Records({ of }: { of: RecordPage }): VNode {
  const changes = useReading<NumberedChange[]>(CHANGES, { restMs: REST_MS }).value;
  return (
    <>
      <Warnings of={gapTexts(of)} />
      {of.records.length === 0 ? (
        <p class="empty">
          {of.next ? "No recent record matches, but older ones may." : "No record matches."}
        </p>
      ) : (
        <ul class="lines records">
          {withoutRepetitions(of.records).map((record) => (
            <Line
              key={`${record.log}/${record.sequence}/${record.time}`}
              {...record}
              numbered={changes?.find((one) => one.tasks.includes(record.task ?? ""))}
            />
          ))}
        </ul>
      )}
    </>
  );
}

function Line({
  times,
  numbered,
  ...record
}: AuditRecord & { times: number; numbered?: NumberedChange }): VNode {
  const { time, sentence, outcome, undo } = record;
  return (
    <li>
      <Time at={time} />
      <details>
        <summary>
          {withShortIds(withoutDigest(sentence))} {times > 1 && <span class="state">{times} times</span>}{" "}
          {outcome !== "ok" && <span class="state bad">{outcome}</span>}
        </summary>
        <Facts
          of={{
            "Time (UTC)": time.replace("T", " ").replace("Z", ""),
            Record: `${record.sequence} of ${record.log}`,
            Action: record.action,
            Object: record.object,
            From: record.remote,
            Detail: record.detail,
            "To undo": undo && <Command text={undo} />,
          }}
        />
      </details>
      {numbered && <Undo {...numbered} />}
    </li>
  );
}
