import type { VNode } from "preact";
import { call, get } from "../api/client";
import { handOver } from "../api/hand-over";
import { CONTRACT, hostPath, step } from "../api/paths";
import type { Host } from "../api/types";
import { bytesOf, sha256Hex } from "../logic/bytes";
import { fingerprint } from "../logic/facts";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Card, Facts } from "../ui/layout";

interface Tpm {
  manufacturer?: string;
  model?: string;
  firmware_version?: string;
}

interface Props {
  host: Host;
  /** This is the SHA-256 of the endorsement key that the nodes have bound the host to. */
  boundKey?: string;
}

const tpmPath = ({ host }: Host): string => `${CONTRACT}/hosts/${step(host)}/hardware/tpm/tpm0`;
const factsOf = (tpm: Tpm = {}) => ({
  Manufacturer: tpm.manufacturer,
  Model: tpm.model,
  Firmware: tpm.firmware_version,
});

export function HostTpm({ host, boundKey }: Props): VNode {
  const canAsk = useSite().may("Host.Tpm.Read") && !!host.cluster && host.state !== "away";
  const tpm = useReading<Tpm>(canAsk && tpmPath(host), { live: false });
  return (
    <Card title="TPM">
      <Facts
        of={{
          ...factsOf(tpm.value),
          Fingerprint: boundKey && <code>{fingerprint(boundKey)}</code>,
          "Bound to": boundKey ? <code>{boundKey}</code> : "no TPM yet",
        }}
      />
      {tpm.error && <small>The host did not describe its TPM: {tpm.error}</small>}
      <div class="row">
        {host.cluster && boundKey && <TpmReplacement host={host} boundKey={boundKey} />}
        {host.authority && <Forgetting host={host} />}
      </div>
    </Card>
  );
}

function Forgetting({ host }: Props): VNode {
  return (
    <Action
      label="Forget"
      statesEffect
      title={`Forget the TPM of ${host.host}?`}
      needs="TrustedAdmin.ManageTrustedHosts"
      run={() => call("DELETE", hostPath(host))}
      done={`Forgot the TPM of ${host.host}.`}
    >
      <p>
        This deletes the record of its TPM and its approved boots. The host is then refused until you approve
        it again, unless your site admits every host with a trusted TPM.
      </p>
      <p>
        To shut a host out, quarantine it. After a change of mainboard, approve the new TPM, which keeps the
        keys.
      </p>
    </Action>
  );
}

function TpmReplacement({ host, boundKey }: Props): VNode {
  async function compare(): Promise<VNode> {
    const keys = `${tpmPath(host)}/endorsement-keys`;
    const [tpm, listed] = await Promise.all([get<Tpm>(tpmPath(host)), get<{ key: string }[]>(keys)]);
    const digests = await Promise.all(
      listed.map(async ({ key }) =>
        sha256Hex(bytesOf((await get<{ public_key: string }>(`${keys}/${step(key)}`)).public_key)),
      ),
    );
    const current = digests.map((digest) => (
      <p key={digest}>
        <code>{digest}</code>
      </p>
    ));
    return (
      <>
        <Facts
          of={{
            "Bound to": boundKey && <code>{boundKey}</code>,
            "It now has": current,
            Fingerprints: digests.map(fingerprint).join(", "),
            ...factsOf(tpm),
          }}
        />
        {digests.includes(boundKey ?? "") && (
          <p class="notice">This is the same TPM. The binding changes only if the TPM was cleared.</p>
        )}
      </>
    );
  }
  async function replace(): Promise<void> {
    const result = await handOver<{ replaced: boolean; attested: boolean; details?: string }>(
      `${hostPath(host)}/replace-tpm`,
    );
    const outcome = result.replaced ? `${host.host} has its keys on the new TPM, but is` : `${host.host} is`;
    if (!result.attested) throw new Error(`${outcome} not attested: ${result.details}`);
  }
  return (
    <Action
      label="Replace TPM"
      title={`Bind ${host.host} to the TPM that it has now?`}
      needs="TrustedAdmin.ManageTrustedHosts"
      preview={compare}
      run={replace}
      done={`${host.host} is attested with the TPM that it has now.`}
    >
      <p>
        The host's keys move to this TPM. Continue only if you know that its mainboard was replaced or its TPM
        was cleared. Otherwise another machine may be using its name.
      </p>
    </Action>
  );
}
