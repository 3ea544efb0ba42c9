// The calls that let a host in with the TPM that it has now.

import { bytesOf, sha256Hex } from "../logic/bytes";
import { tpmProblemOf } from "../logic/refusals";
import { call, get } from "./client";
import { handOver } from "./hand-over";
import { authorityPath, hostPath, memberPath, OURS, ourAuthorityPath, query, step } from "./paths";
import type { Host } from "./types";

/** `custos host approve` names a trusted key in the same way. */
const NAME_DIGITS = 8;
const PATIENCE_MS = 3000;

export async function endorsementKeyOf({ host }: Host): Promise<{ pem: string; digest: string }> {
  const { public_key } = await get<{ public_key: string }>(`${OURS}/hosts/${step(host)}/endorsement-key`);
  return { pem: public_key, digest: await sha256Hex(bytesOf(public_key)) };
}

interface Report {
  check?: string;
  error?: string;
}

/** Returns the host's own report, because the list of hosts may still show the previous attempt. */
async function attestAgain(host: Host): Promise<Report> {
  await call("POST", `${memberPath(host)}/attest`);
  const all = await get<Record<string, { status?: Report }>>(
    `${OURS}/clusters/${step(host.cluster)}/status${query({ "patience-ms": PATIENCE_MS })}`,
  );
  const report = all[host.host]?.status;
  if (!report) throw new Error(`${host.host} does not answer. Check that it is running.`);
  return report;
}

/** Trusts and binds the TPM with this digest. Throws if the host shows another one. It is safe to repeat. */
export async function approveTpm(host: Host, digest: string, isBound: boolean): Promise<void> {
  async function checkedKey(): Promise<string> {
    const key = await endorsementKeyOf(host);
    if (key.digest !== digest)
      throw new Error(`${host.host} now shows a different TPM. Cancel, and review it again.`);
    return key.pem;
  }
  let current = await attestAgain(host);
  // The user has agreed to trust the key only if the dialog said that it is unknown.
  if (current.check === "ek-not-trusted" && host.check === current.check) {
    await call("POST", `${authorityPath(host.authority)}/attestation/tpm2/endorsement-keys`, {
      name: `${host.host}-${digest.slice(0, NAME_DIGITS)}`,
      public_key: await checkedKey(),
    });
    await call("POST", `${ourAuthorityPath(host.authority)}/remediate`);
    current = await attestAgain(host);
  }
  let details: string | undefined;
  if (current.check === (isBound ? "host-binding" : "host-not-admitted")) {
    await checkedKey();
    ({ details } = await handOver<{ details?: string }>(
      `${hostPath(host)}/${isBound ? "replace-tpm" : "admit"}`,
    ));
    current = await attestAgain(host);
  }
  if (tpmProblemOf(current)) throw new Error(`${host.host} is still refused: ${details ?? current.error}`);
}
