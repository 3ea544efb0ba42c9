import type { VNode } from "preact";
import type { DailyBackups } from "../api/types";
import { count } from "../logic/words";
import { Card, Facts } from "../ui/layout";
import { Table } from "../ui/table";
import { State, Time } from "../ui/values";

/** Shows the backups that the servers make, their copies, and the last rehearsal. */
export function AutomaticBackups({ of }: { of: DailyBackups }): VNode {
  return (
    <Card title="Nightly backups">
      {of.are_on ? (
        <>
          <p class="muted">
            The servers make one every night and after each change. The recovery secret opens them. A server
            that has made none yet is not listed.
          </p>
          <Table
            rows={of.nights.filter((one) => !one.is_awaited)}
            empty="No server has reported one yet."
            columns={{
              Server: (one) => one.server,
              "Last run": (one) => <Time at={one.at} />,
              Outcome: (one) => (
                <>
                  <State is={!one.is_stored ? "failed" : one.problem ? "incomplete" : "done"} /> {one.problem}
                </>
              ),
            }}
          />
        </>
      ) : (
        <p class="notice warning">
          The servers make no backups. Run <code>custos backup enable</code>.
        </p>
      )}
      <Facts
        of={{
          "Copied to": of.destination ?? (
            <>
              no destination. Name one with <code>custos backup destination set</code>.
            </>
          ),
          "Last copy": <Time at={of.last_copy} otherwise="never" />,
          "Last rehearsal": <Rehearsal of={of.last_rehearsal} />,
        }}
      />
    </Card>
  );
}

function Rehearsal({ of }: { of: DailyBackups["last_rehearsal"] }): VNode {
  if (!of)
    return (
      <>
        none is recorded. Run <code>custos backup rehearse</code>.
      </>
    );
  if (of.problem)
    return (
      <>
        <State is="failed" /> <Time at={of.at} />, by {of.by}: {of.problem}
      </>
    );
  return (
    <>
      <State is={of.has_passed ? "succeeded" : "failed"} /> <Time at={of.at} />, by {of.by}. A{" "}
      {of.is_remote ? "remote copy" : "local file"}, made <Time at={of.backup_created} />, opened {of.opened}{" "}
      of {count(of.opened + of.failed + of.not_tried, "key")} in it.
      {of.not_tried > 0 && ` Not tried: ${of.not_tried}.`}
      {!of.has_passed && of.failed === 0 && " A restore might not take the newest backup."}
    </>
  );
}
