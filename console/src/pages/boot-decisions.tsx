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
import { APPROVE } from "./host-actions";

const CALLS_IN_FLIGHT = 4;
const FAILURES_NAMED = 3;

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
  const shown = new Map<string, Question>();

  async function preview(): Promise<VNode> {
    await forEachHost(hosts, "Checked", async (host) => shown.set(host.host, await questionOf(host, change)));
    return (
      <>
        {grantsOf([...shown.values()], change).map(({ tone, text }) => (
          <p key={text} class={`notice ${tone}`}>
            {text}
          </p>
        ))}
      </>
    );
  }
  function approveOne(host: Host): Promise<void> {
    const { image, boot } = shown.get(host.host) ?? {};
    return call("POST", `${hostPath(host)}/approve`, {
      change,
      image,
      boot,
      overrule: isRejected || undefined,
    });
  }
  async function approve(_: FormData, progress: (text: string) => void): Promise<void> {
    // The first call runs alone, so that the guard can ask its question and number the change.
    const [first, ...others] = hosts;
    if (first) await approveOne(first);
    await forEachHost(others, `Approved ${first?.host}, and`, approveOne, progress);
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
        isPartialPreview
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
