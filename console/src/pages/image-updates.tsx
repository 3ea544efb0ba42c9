import type { VNode } from "preact";
import { call } from "../api/client";
import { imagesPath, step } from "../api/paths";
import { shellWord } from "../logic/untrusted";
import { certificatesIn } from "../logic/words";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Command } from "../ui/download";
import { Field, textIn } from "../ui/fields";
import { Shown } from "../ui/layout";

const CONFIGURE = "TrustedAdmin.ConfigureHostMetadata";

interface Props {
  name: string;
  /** The stored name of the version whose rule is shown. */
  object: string;
  /** The stored names of all versions. They change together, because hosts may run any of them. */
  versions: string[];
}

/** Shows and sets whether the hosts of an image take signed updates without an approval. */
export function ImageUpdates({ name, object, versions }: Props): VNode {
  const path = imagesPath(useSite().authority);
  const image = useReading<{ updates?: object }>(`${path}/${step(object)}`, { live: false });
  async function setRule(updates: { signers: string[] } | null): Promise<void> {
    await call("PATCH", `${path}/${step(object)}?with=${versions.map(step).join(",")}`, { updates });
  }
  return (
    <Shown of={image}>
      {({ updates }) => (
        <div class="row">
          {updates ? "accepted if signed" : "need approval"}
          {updates ? (
            <Action
              label="Require approval"
              title={`Require approval for updates of ${name}?`}
              needs={CONFIGURE}
              run={() => setRule(null)}
              done={`Updates of ${name} need approval.`}
            >
              <p>Every new boot waits for approval, including those that hosts have already announced.</p>
            </Action>
          ) : (
            <Action
              label="Accept signed"
              title={`Accept signed updates of ${name}?`}
              needs={CONFIGURE}
              statesEffect
              run={(form) => setRule({ signers: certificatesIn(textIn(form, "signers")) })}
              done={`Signed updates of ${name} need no approval.`}
            >
              <p class="notice warning">
                Its hosts may then boot every kernel and boot loader signed under these certificates, with any
                initrd.
              </p>
              <Field
                name="signers"
                label="Certificates"
                type="lines"
                hint="Your distribution's Secure Boot CA, in PEM."
              />
              <p>If you do not have them, this command takes them from a host's boot:</p>
              <Command text={`custos image updates ${shellWord(name)} on`} />
            </Action>
          )}
        </div>
      )}
    </Shown>
  );
}
