// Audit records as people read them.

import type { AuditRecord } from "../api/audit";

/** The coordinator and a node record one change within this time of each other. */
const SAME_CHANGE_MS = 5000;

/** Shows a change once although two logs have it, and counts other equal records that follow each other. */
export function withoutRepetitions(records: AuditRecord[]): (AuditRecord & { times: number })[] {
  const kept: (AuditRecord & { times: number; isPaired?: boolean })[] = [];
  for (const record of records) {
    const isEqual = (other: AuditRecord): boolean =>
      other.sentence === record.sentence && other.outcome === record.outcome;
    // Only the coordinator's record has a remark such as the reason of a quarantine.
    const adds = (long: AuditRecord, short: AuditRecord): boolean =>
      long.outcome === short.outcome && !!long.sentence?.startsWith(`${short.sentence}: `);
    const twin =
      record.change &&
      kept.find(
        (other) =>
          !other.isPaired &&
          other.log !== record.log &&
          (isEqual(other) || adds(other, record) || adds(record, other)) &&
          Date.parse(other.time) - Date.parse(record.time) <= SAME_CHANGE_MS,
      );
    const last = kept.at(-1);
    if (twin) Object.assign(twin, adds(record, twin) ? record : {}, { isPaired: true });
    else if (!record.change && last && isEqual(last)) last.times++;
    else kept.push({ ...record, times: 1 });
  }
  return kept;
}

/** Returns a report's verdict on itself. It never claims to be complete above a warning. */
export function completeness(isComplete: boolean, notes: string[]): string {
  if (!isComplete) return "The report is incomplete.";
  return notes.length > 0
    ? "Read the warnings below before you rely on the report."
    : "The report is complete.";
}
