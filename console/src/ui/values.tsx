import type { VNode } from "preact";
import type { SomeHosts } from "../api/types";
import { number, relative } from "../logic/words";
import { linkTo } from "../state/route";

const HOST_NAMES_SHOWN = 8;
const TONES = {
  good: ["ok", "attested", "succeeded", "as expected", "done", "leads", "follows", "verified"],
  bad: ["error", "refused", "failed", "differs", "revoked"],
  warning: ["warning", "away", "quarantined", "unconfirmed", "blocked", "to do", "incomplete"],
};

/** A state by its word; the colour only repeats it. */
export function State({ is }: { is: string }): VNode {
  const word = is.toLowerCase();
  const [tone] = Object.entries(TONES).find(([, words]) => words.includes(word)) ?? [""];
  return <span class={`state ${tone}`}>{word}</span>;
}

/** `at`: unix seconds or RFC 3339. */
export function Time({ at, otherwise = "–" }: { at?: number | string; otherwise?: string }): VNode {
  if (!at) return <span class="muted">{otherwise}</span>;
  const date = new Date(typeof at === "number" ? at * 1000 : at);
  // Only when it is pointed at: the first date in the reader's format takes longer than a whole table.
  const explain = (time: HTMLElement): void => {
    time.title = date.toLocaleString();
  };
  return (
    <time dateTime={date.toJSON()} onPointerEnter={(event) => explain(event.currentTarget)}>
      {relative(date.getTime() / 1000, Date.now() / 1000)}
    </time>
  );
}

export const HostLink = ({ name }: { name: string }): VNode => <a href={linkTo("hosts", { name })}>{name}</a>;

/** Links the first few hosts, and counts the others. */
export function HostNames({ hosts, count }: SomeHosts): VNode {
  const shown = hosts.slice(0, HOST_NAMES_SHOWN);
  return (
    <span class="names">
      {shown.map((name) => (
        <HostLink key={name} name={name} />
      ))}
      {count > shown.length && <span>and {number(count - shown.length)} more</span>}
    </span>
  );
}
