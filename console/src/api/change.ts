// The console's side of the coordinator's guard. Only one dialog makes a change at a time.

export interface NumberedChange {
  number: number;
  summary: string;
  description?: string;
  may_undo: boolean;
  tasks: string[];
}

interface Remarks {
  /** The guard's warnings, which a confirmation has already shown. */
  warnings: string[];
  /** What only the outcome has revealed. */
  cautions: string[];
}

let current: ({ headers: Record<string, string> } & Remarks) | undefined;

/** Returns the id by which the guard recognises a line of its question. */
async function idOf(line: string): Promise<string> {
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(line)));
  return Array.from(digest.slice(0, 8), (octet) => octet.toString(16).padStart(2, "0")).join("");
}

/**
 * Runs the calls of `work` as one change, and returns the remarks about it. If the person has answered a
 * `question` of the guard, the consent covers only that.
 */
export async function asChange(
  isConfirmed: boolean,
  work: () => Promise<unknown>,
  question = "",
): Promise<Remarks> {
  const remarks: Remarks = { warnings: [], cautions: [] };
  const headers: Record<string, string> = { "Custos-Confirm": isConfirmed ? "yes" : "ask" };
  if (question) headers["Custos-Shown"] = (await Promise.all(question.split("\n").map(idOf))).join();
  current = { headers, ...remarks };
  try {
    await work();
    return remarks;
  } finally {
    current = undefined;
  }
}

export const changeHeaders = (): Record<string, string> => current?.headers ?? {};

/** Adds a sentence to the message that reports the success of the current change. */
export function addCaution(sentence: string): void {
  current?.cautions.push(sentence);
}

/** Takes the change's number and warnings from an answer. */
export function noteChange({ headers }: Response): void {
  const number = headers.get("Custos-Change");
  const effect = headers.get("Custos-Effect");
  if (current && number) current.headers["Custos-Change"] = number;
  if (!current || !effect) return;
  const octets = Uint8Array.from(atob(effect.replaceAll("-", "+").replaceAll("_", "/")), (c) =>
    c.charCodeAt(0),
  );
  current.warnings.push(...(JSON.parse(new TextDecoder().decode(octets)) as { warnings: string[] }).warnings);
}
