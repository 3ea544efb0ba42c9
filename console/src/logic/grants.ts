// What an approval grants beyond the change of the boot.

import type { Question } from "../api/types";
import { withoutDigest } from "./refusals";
import { count } from "./words";

const NAMES_SHOWN = 8;

export interface Grant {
  tone: "bad" | "warning";
  text: string;
}

function grantsOfOne(q: Question, shown?: string): Grant[] {
  const { last_image: from, image_name: to, gains, unsure_nodes: unsure = [] } = q;
  const because = (reason?: string): string => (reason ? `: ${reason}` : "");
  const all: [Grant["tone"], string | false | undefined][] = [
    ["bad", q.problem && `This cannot be approved: ${q.problem}`],
    ["bad", q.needs_administrator && `Only an administrator can approve this: ${q.needs_administrator}`],
    ["bad", q.rejected && `${q.rejected.by} has rejected this boot${because(q.rejected.reason)}`],
    ["bad", !!from && !!to && from !== to && `This changes the image from ${from} to ${to}`],
    ["bad", !!gains?.length && `This grants the keys of ${gains.join(", ")}`],
    ["bad", !!q.change && q.change !== shown && `Since the last accepted boot: ${withoutDigest(q.change)}`],
    [
      "bad",
      q.later_image &&
        `This may move the host, because it has a later approval for the image ${q.later_image}`,
    ],
    ["warning", !gains && "It is not known whether this grants the keys of further providers"],
    [
      "warning",
      q.other_rejected &&
        `${q.other_rejected.by} has rejected another boot${because(q.other_rejected.reason)}`,
    ],
    [
      "warning",
      unsure.length > 0 && `More may have changed, because ${unsure.join(", ")} may know a later boot`,
    ],
  ];
  return all.flatMap(([tone, text]) => (text ? [{ tone, text }] : []));
}

/**
 * Returns each sentence once, the serious ones first. In a group, each names the hosts that it concerns. `shown`
 * is the change from the list, which may have been compared with an older boot.
 */
export function grantsOf(questions: Question[], shown?: string): Grant[] {
  const found = new Map<string, Grant & { hosts: string[] }>();
  for (const question of questions)
    for (const grant of grantsOfOne(question, shown)) {
      const known = found.get(grant.text) ?? { ...grant, hosts: [] };
      known.hosts.push(question.host);
      found.set(grant.text, known);
    }
  return [...found.values()]
    .sort((a, b) => a.tone.localeCompare(b.tone))
    .map(({ tone, text, hosts }) => {
      const more = hosts.length > NAMES_SHOWN ? ` and ${count(hosts.length - NAMES_SHOWN, "more host")}` : "";
      const who = questions.length > 1 ? ` (${hosts.slice(0, NAMES_SHOWN).join(", ")}${more})` : "";
      return { tone, text: `${text}${who}.` };
    });
}
