import type { VNode } from "preact";
import { get } from "../api/client";
import { handOver } from "../api/hand-over";
import { hostPath, keysPath, query } from "../api/paths";
import type { Host, HostFacts, KeyEntry, KeyPage } from "../api/types";
import { sum } from "../logic/chart";
import { opensText, VOLUME_KINDS } from "../logic/keys";
import { count } from "../logic/words";
import { useReading } from "../state/reading";
import { linkTo } from "../state/route";
import { Action } from "../ui/action";
import { Choice, textIn } from "../ui/fields";
import { HostPicker } from "../ui/host-picker";
import { Card, Shown, Warnings } from "../ui/layout";
import { KeyTable } from "./keys";

const KEYS_SHOWN = 10;
const REST_MS = 5000;

const pathOfKeys = (authority: string, host: string): string =>
  keysPath(authority) + query({ host, limit: KEYS_SHOWN });

export function HostKeys({ host, volumes = [] }: { host: Host; volumes?: HostFacts["volumes"] }): VNode {
  const { authority } = host;
  // The register has only the UUID of a volume, and the host reports its name.
  const named = (key: KeyEntry): KeyEntry => ({
    ...key,
    name: volumes.find((one) => one.key === key.id)?.name ?? key.name,
  });
  const keys = useReading<KeyPage>(pathOfKeys(authority, host.host), { restMs: REST_MS });
  return (
    <Card title="Keys and volumes" actions={<TakeOver host={host} />}>
      <Shown of={keys}>
        {({ entries, total, kinds, warnings }) => (
          <>
            <Warnings of={warnings} />
            <KeyTable
              rows={entries.map(named)}
              authority={authority}
              empty="It has not made or opened a key."
            />
            {total > 0 && (
              <small>
                {count(total, "key")}, for{" "}
                {count(sum(VOLUME_KINDS.map((kind) => kinds[kind] ?? 0)), "encrypted volume")}.{" "}
                {total > entries.length && (
                  <a href={linkTo("keys", { authority, host: host.host })}>Show all</a>
                )}
              </small>
            )}
          </>
        )}
      </Shown>
    </Card>
  );
}

function TakeOver({ host }: { host: Host }): VNode {
  async function preview(form: FormData): Promise<VNode> {
    const from = textIn(form, "from");
    if (!from) return <p class="notice">Choose the host that the disk came from.</p>;
    const { entries, total } = await get<KeyPage>(pathOfKeys(host.authority, from));
    return (
      <p class="notice warning">
        {host.host} will be able to open all keys of {from}. The register has {count(total, "key")} of it
        {total > 0 ? `: ${entries.map(opensText).join(", ")}` : ""}
        {total > entries.length ? ", …" : "."}
      </p>
    );
  }
  return (
    <Action
      label="Take over keys"
      title={`Let ${host.host} open another host's keys`}
      needs="TrustedAdmin.ManageKMSTrust"
      preview={preview}
      run={(form) =>
        handOver(`${hostPath(host)}/keys`, {
          from: textIn(form, "from"),
          move: textIn(form, "move") === "true",
        })
      }
      done={`${host.host} can open the keys now, if the providers' rules admit it.`}
    >
      <p>Do this after you have moved a disk to {host.host}.</p>
      <HostPicker name="from" label="The disk came from" oneExcept={host.host} />
      <Choice
        name="move"
        label="That host"
        options={Object.entries({
          false: "keeps its access",
          true: "loses all these keys, including that of its root disk",
        })}
      />
    </Action>
  );
}
