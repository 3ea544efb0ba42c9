import type { VNode } from "preact";
import { groupRefusals, type Refusal } from "../logic/refusals";
import { count } from "../logic/words";
import { useHosts } from "../state/hosts";
import { Change, Unusual } from "../ui/change";
import { Card, Shown } from "../ui/layout";
import { HostNames } from "../ui/values";
import { BootDecisions } from "./boot-decisions";
import { TpmApproval } from "./tpm-approval";

const GROUPED_HOSTS_MAX = 1000;
const GROUPS_SHOWN = 20;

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
      {change && <BootDecisions hosts={hosts} change={change} unusual={unusual} isGroup />}
    </li>
  );
}
