// Approves or rejects the waiting boot of one host, or of several with the same change.

import type { VNode } from "preact";
import { call, get, reasonOf } from "../api/client";
import { hostPath } from "../api/paths";
import type { Host, Question } from "../api/types";
import { grantsOf } from "../logic/grants";
import { digestOf } from "../logic/refusals";
import { count, number } from "../logic/words";
import { Action } from "../ui/action";
import { Change, Unusual } from "../ui/change";
import { Field, textIn } from "../ui/fields";
import { Acknowledgement } from "./boot-acknowledgement";
import { APPROVE } from "./host-actions";

const CALLS_IN_FLIGHT = 4;
const FAILURES_NAMED = 3;

/** The members of a question that an approval has to name. */
interface NamedQuestion extends Question {
  unusual?: string;
  covers?: Record<string, string>;
}

const leavesUnchecked = (question?: NamedQuestion): boolean =>
  Object.values(question?.covers ?? {}).includes("no");

interface Props {
  hosts: Host[];
  /** The nodes act only if the boot still differs in this way. It is missing if no image is near. */
  change?: string;
  unusual?: string;
  /** The buttons count the hosts. */
  isGroup?: boolean;
}

/** Runs `work` for each host, and throws afterwards if it failed for any. `verb` begins that message. */
async function forEachHost(
  hosts: Host[],
  verb: string,
  work: (host: Host) => Promise<unknown>,
  progress?: (text: string) => void,
): Promise<void> {
  const waiting = [...hosts];
  const failures: string[] = [];
  async function next(): Promise<void> {
    for (let host = waiting.shift(); host; host = waiting.shift()) {
      const { host: name } = host;
      progress?.(`${number(hosts.length - waiting.length)} of ${number(hosts.length)}…`);
      await work(host).catch((error) => failures.push(`${name}: ${reasonOf(error)}`));
    }
  }
  await Promise.all(Array.from({ length: CALLS_IN_FLIGHT }, next));
  if (failures.length > 0)
    throw new Error(
      `${verb} ${number(hosts.length - failures.length)} of ${count(hosts.length, "host")}. ` +
        failures.slice(0, FAILURES_NAMED).join("; "),
    );
}

/** Throws if the boot that waits now is not the one that the page shows. */
async function questionOf(host: Host, change = ""): Promise<Question> {
  const question = await get<Question>(`${hostPath(host)}/approval`);
  if (digestOf(question.change ?? "") !== digestOf(change))
    throw new Error(question.problem ?? "Its boot has changed meanwhile. Cancel, and review it again.");
  return question;
}

export function BootDecisions({ hosts, change, unusual, isGroup }: Props): VNode {
  const these = isGroup ? count(hosts.length, "host") : (hosts[0]?.host ?? "");
  const booted = hosts[0]?.next_boot ? "will boot" : "booted";
  const isRejected = hosts.some((one) => one.rejection);
  const names = isGroup && <p>{hosts.map((one) => one.host).join(", ")}</p>;
  // The dialog keeps the functions of one rendering, so these are the questions that it has shown.
  const shown = new Map<string, NamedQuestion>();

  async function preview(): Promise<VNode> {
    await forEachHost(hosts, "Checked", async (host) => shown.set(host.host, await questionOf(host, change)));
    const questions = [...shown.values()];
    const namesOf = (some: Question[]): string => some.map((one) => one.host).join(", ");
    const reasons = new Set(questions.flatMap((one) => one.unusual ?? []));
    const unchecked = questions.filter(leavesUnchecked);
    return (
      <>
        {grantsOf(questions, change).map(({ tone, text }) => (
          <p key={text} class={`notice ${tone}`}>
            {text}
          </p>
        ))}
        {[...reasons].map((why) => (
          <Acknowledgement key={why} name="unusual">
            I expected the unusual boot of {namesOf(questions.filter((one) => one.unusual === why))}: {why}.
          </Acknowledgement>
        ))}
        {unchecked.length > 0 && (
          <Acknowledgement name="unchecked-kernel">
            I accept that this approval does not check the kernel, arguments or initrd of {namesOf(unchecked)}
            .
          </Acknowledgement>
        )}
      </>
    );
  }
  function approveOne(host: Host, form: FormData): Promise<void> {
    const question = shown.get(host.host);
    const named = new URLSearchParams();
    if (question?.unusual && form.has("unusual")) named.set("unusual", "true");
    if (leavesUnchecked(question) && form.has("unchecked-kernel")) named.set("unchecked-kernel", "true");
    return call("POST", `${hostPath(host)}/approve${named.size > 0 ? `?${named}` : ""}`, {
      change,
      image: question?.image,
      boot: question?.boot,
      overrule: isRejected || undefined,
    });
  }
  async function approve(form: FormData, progress: (text: string) => void): Promise<void> {
    // The first call runs alone, so that the guard can number the change.
    const [first, ...others] = hosts;
    if (first) await approveOne(first, form);
    await forEachHost(others, `Approved ${first?.host}, and`, (host) => approveOne(host, form), progress);
  }
  function reject(form: FormData, progress: (text: string) => void): Promise<void> {
    const reason = textIn(form, "reason") || undefined;
    async function rejectOne(host: Host): Promise<void> {
      const { boot } = await questionOf(host, change);
      await call("POST", `${hostPath(host)}/reject`, { reason, boot });
    }
    return forEachHost(hosts, "Rejected", rejectOne, progress);
  }

  return (
    <div class="row">
      <Action
        label={isGroup ? `Approve ${these}` : isRejected ? "Approve anyway" : "Approve"}
        title={`Approve what ${these} ${booted}?`}
        tone={unusual || isRejected ? "danger" : "primary"}
        needs={APPROVE}
        preview={preview}
        run={approve}
        done={`Approved the boot of ${these}.`}
      >
        <Unusual why={unusual} />
        <Change of={change ?? hosts[0]?.why ?? ""} />
        {names}
        <p>
          {hosts.length > 1
            ? "Only these hosts get their keys with this boot. If you did not expect the change, treat them as compromised."
            : "This host alone gets its keys with this boot. If you did not expect the change, treat the host as compromised."}
        </p>
      </Action>
      {!isRejected && (
        <Action
          label={isGroup ? `Reject ${these}` : "Reject"}
          title={`Reject what ${these} ${booted}?`}
          needs={APPROVE}
          run={reject}
          done={`Rejected the boot of ${these}.`}
        >
          {change && <Change of={change} />}
          {names}
          <p>This boot gets no keys, and no longer waits for approval. Accepted boots still get theirs.</p>
          <Field name="reason" label="Reason" hint="Optional. It is shown with the host." optional />
        </Action>
      )}
    </div>
  );
}
