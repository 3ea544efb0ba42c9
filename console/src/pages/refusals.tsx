import type { VNode } from "preact";
import { call, reasonOf } from "../api/client";
import { hostPath } from "../api/paths";
import type { Host } from "../api/types";
import { groupRefusals, type Refusal } from "../logic/refusals";
import { count, number } from "../logic/words";
import { useHosts } from "../state/hosts";
import { Action } from "../ui/action";
import { Change, Unusual } from "../ui/change";
import { Card, Shown } from "../ui/layout";
import { HostNames } from "../ui/values";
import { APPROVE } from "./host-actions";
import { TpmApproval } from "./tpm-approval";

const GROUPED_HOSTS_MAX = 1000;
const GROUPS_SHOWN = 20;
const APPROVALS_IN_FLIGHT = 4;
const FAILURES_NAMED = 3;

export function Refusals(): VNode {
  const refused = useHosts({ state: "refused", limit: GROUPED_HOSTS_MAX });
  return (
    <Card title="Why hosts are refused">
      <Shown of={refused}>
        {({ hosts, matching }) => {
          const groups = groupRefusals(hosts).slice(0, GROUPS_SHOWN);
          const others = groups.reduce((left, group) => left - group.hosts.length, matching);
          return (
            <>
              <ul class="lines">
                {groups.map((group) => (
                  <Group key={group.change ?? group.hosts[0]?.host} {...group} />
                ))}
              </ul>
              {others > 0 && <small>The list below has {count(others, "more refused host")}.</small>}
            </>
          );
        }}
      </Shown>
    </Card>
  );
}

export function NextBoots(): VNode | null {
  const listed = useHosts({ "next-boot": "waiting", limit: GROUPED_HOSTS_MAX });
  const groups = groupRefusals(listed.value?.hosts ?? []);
  if (groups.length === 0) return null;
  return (
    <Card title="Approve before the reboot">
      <ul class="lines">
        {groups.map((group) => (
          <Group key={group.change} {...group} />
        ))}
      </ul>
    </Card>
  );
}

function Group({ reason, change, hosts, unusual }: Refusal): VNode {
  const names = <HostNames hosts={hosts.map((one) => one.host)} count={hosts.length} />;
  const these = count(hosts.length, "host");
  return (
    <li class="heading">
      <div>
        <p>
          <b>{these}:</b> {!change && reason}
          <Unusual why={unusual} />
        </p>
        {change && <Change of={change} />}
        {names}
      </div>
      {!change && hosts.length === 1 && hosts[0] && <TpmApproval host={hosts[0]} />}
      {change && (
        <Action
          label={`Approve ${these}`}
          title={`Approve what ${these} ${hosts[0]?.next_boot ? "will boot" : "booted"}?`}
          tone={unusual ? "danger" : "primary"}
          needs={APPROVE}
          run={(_, progress) => approveAll(hosts, change, progress)}
          done={`Approved the boot of ${these}.`}
        >
          <Unusual why={unusual} />
          <Change of={change} />
          <p>{hosts.map((one) => one.host).join(", ")}</p>
          <p>
            Only these hosts get their keys with this boot. If you did not expect the change, treat them as
            compromised.
          </p>
        </Action>
      )}
    </li>
  );
}

/** The nodes approve a host only if it still has this change, compared with the same image as the first host. */
async function approveAll(hosts: Host[], change: string, progress: (text: string) => void): Promise<void> {
  const approve = (host: Host, image?: string) =>
    call<{ image: string }>("POST", `${hostPath(host)}/approve`, { change, image });
  const [first, ...waiting] = hosts;
  if (!first) return;
  const { image } = await approve(first);
  const failures: string[] = [];
  async function work(): Promise<void> {
    for (let host = waiting.shift(); host; host = waiting.shift()) {
      const { host: name } = host;
      progress(`${number(hosts.length - waiting.length)} of ${number(hosts.length)}…`);
      await approve(host, image).catch((error) => failures.push(`${name}: ${reasonOf(error)}`));
    }
  }
  await Promise.all(Array.from({ length: APPROVALS_IN_FLIGHT }, work));
  if (failures.length > 0)
    throw new Error(
      `Approved ${number(hosts.length - failures.length)} of ${count(hosts.length, "host")}. ` +
        failures.slice(0, FAILURES_NAMED).join("; "),
    );
}
