// The calls that give keys to a host's TPM.

import { addCaution } from "./change";
import { call } from "./client";

/** Posts a hand-over or a replacement of a TPM, and cautions if it may have left out keys. */
export async function handOver<Answer>(path: string, body?: object): Promise<Answer> {
  const answer = await call<Answer & { may_miss_keys?: boolean }>("POST", path, body);
  if (answer.may_miss_keys)
    addCaution(
      "Keys that were created after the backup of this restored site may be left out. Try each key; a refusal has the command that adds it.",
    );
  return answer;
}
