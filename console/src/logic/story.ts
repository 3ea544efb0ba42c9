// A boot in the order in which it happened, not by PCR.

import type { BootEvent, ExplainedPcr } from "../api/types";

const SETTINGS = "Partitions and boot settings";
const MENU = "Boot menu";
const OTHERS = "Other measurements";
/** `pcrs` place what has no events, or events of no known part. */
const CHAPTERS = [
  {
    title: "Firmware",
    parts: ["firmware", "microcode", "option-roms", "firmware-settings"],
    pcrs: [0, 1, 2, 3],
  },
  { title: "Secure Boot", parts: ["secure-boot", "mok-list"], pcrs: [7, 14] },
  { title: "Boot loader", parts: ["boot-loader"], pcrs: [4] },
  { title: SETTINGS, parts: ["partition-table", "loader-settings", "loader-files"], pcrs: [5] },
  { title: MENU, parts: ["boot-menu"], pcrs: [] },
  { title: "Kernel", parts: ["kernel", "command-line"], pcrs: [] },
  { title: "Initrd", parts: ["initrd"], pcrs: [] },
  { title: OTHERS, parts: [], pcrs: [] },
] as { title: string; parts: string[]; pcrs: number[] }[];

/** Where the boot is as expected, both are the same event. */
export interface Measurement {
  pcr: number;
  expected?: BootEvent;
  found?: BootEvent;
}

export interface Chapter {
  title: string;
  /** A part without events may still be judged, by the value of a PCR. */
  state: "as expected" | "differs" | "no events";
  measurements: Measurement[];
  /** Of PCRs as wholes. */
  notes: string[];
}

export const differs = (m: Measurement): boolean => m.expected !== m.found;

export function story(pcrs: ExplainedPcr[]): Chapter[] {
  const judged = pcrs.filter((p) => p.verdict !== "ignored");
  const all = judged.flatMap(sideBySide);
  return CHAPTERS.map(({ title }): Chapter => {
    const measurements = all.filter((m) => titleOf(m.pcr, (m.found ?? m.expected)?.part) === title);
    const wholes = judged.filter((p) => (!p.events || p.events_left_out) && titleOf(p.pcr) === title);
    const isOther = measurements.some(differs) || wholes.some((p) => p.verdict !== "matches");
    const isJudged = measurements.length + wholes.length > 0;
    return {
      title,
      measurements,
      notes: wholes.map(noteOn),
      state: isOther ? "differs" : isJudged ? "as expected" : "no events",
    };
  }).filter((chapter) => ![SETTINGS, MENU, OTHERS].includes(chapter.title) || chapter.state !== "no events");
}

function titleOf(pcr: number, part = ""): string {
  const chapter = CHAPTERS.find((c) => c.parts.includes(part)) ?? CHAPTERS.find((c) => c.pcrs.includes(pcr));
  return chapter?.title ?? OTHERS;
}

function noteOn(p: ExplainedPcr): string {
  if (p.events_left_out) return `PCR ${p.pcr} has ${p.events_left_out} more events than are shown.`;
  return p.change ? `PCR ${p.pcr}: ${p.change}.` : `PCR ${p.pcr} has the expected value.`;
}

/** Between two events that match, a missing one stands beside the first unexpected one of its part. */
function sideBySide({ pcr, events = [] }: ExplainedPcr): Measurement[] {
  const out: Measurement[] = [];
  let afterMatch = 0;
  for (const event of events) {
    if (event.outcome === "matched") {
      afterMatch = out.push({ pcr, expected: event, found: event });
      continue;
    }
    const side = event.outcome === "missing" ? "expected" : "found";
    const partner = out
      .slice(afterMatch)
      .find((m) => !m[side] && (m.found ?? m.expected)?.part === event.part);
    if (partner) partner[side] = event;
    else out.push({ pcr, [side]: event });
  }
  return out;
}

/** Splits a text into words and spaces, and flags the words that `other` lacks. */
export function comparedWords(text: string, other: string): { word: string; isNew: boolean }[] {
  const known = new Set(other.split(/\s+/));
  return text.split(/(\s+)/).map((word) => ({ word, isNew: word.trim() !== "" && !known.has(word) }));
}
