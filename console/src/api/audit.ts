// The audit log of the whole site (docs/authority/monitoring.md), newest first.

import { csvLine } from "../logic/csv";
import { number } from "../logic/words";
import { get } from "./client";
import { OURS, type Parameters, query } from "./paths";

export const SITE_LOG = `${OURS}/audit/site`;

const CALL_RECORDS_MAX = 500;
const EXPORTED_RECORDS_MAX = 200_000;
const MEMBERS = [
  "sequence",
  "time",
  "actor",
  "remote",
  "action",
  "object",
  "outcome",
  "detail",
  "log",
  "sentence",
] as const;

export interface AuditRecord extends Record<Exclude<(typeof MEMBERS)[number], "sequence">, string> {
  sequence: number;
  change: boolean;
  /** This command reverses the change. It is empty if there is none. */
  undo: string;
  task?: string;
}

export interface RecordPage {
  records: AuditRecord[];
  /** This is the cursor of the next older page, or empty. */
  next: string;
  gaps: { log: string; kind: string; message: string }[];
}

/** Returns a sentence for each log that has records missing, apart from those that were archived. */
export const gapTexts = ({ gaps }: RecordPage): string[] =>
  gaps
    .filter((gap) => gap.kind !== "beginning")
    .map((gap) => `Records of ${gap.log} may be missing: ${gap.message}`);

/** Returns all matching records as CSV, and reports how many were read. Throws past the limit. */
export async function exported(filter: Parameters, progress: (records: number) => void): Promise<Blob> {
  const lines: string[] = [];
  let cursor = "";
  do {
    const page = await get<RecordPage>(SITE_LOG + query({ ...filter, cursor, limit: CALL_RECORDS_MAX }));
    progress(lines.push(...page.records.map((record) => csvLine(MEMBERS.map((member) => record[member])))));
    if (lines.length > EXPORTED_RECORDS_MAX)
      throw new Error(`More than ${number(EXPORTED_RECORDS_MAX)} records match. Choose fewer days.`);
    cursor = page.next;
  } while (cursor);
  // Without the byte order mark, spreadsheets guess the encoding.
  return new Blob(["\uFEFF", csvLine([...MEMBERS]), lines.join("")], { type: "text/csv" });
}
