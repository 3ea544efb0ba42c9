// A backup from the browser. The servers seal it for a key of which they get only the public half.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, get, reasonOf, send } from "../api/client";
import { OURS, ourAuthorityPath, step } from "../api/paths";
import type { Overview, StoredProvider } from "../api/types";
import { checkedDigest, newBackupKey, recipientOf } from "../logic/backup";
import { storedProvidersPath, useStoredProviders } from "../state/providers";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Download } from "../ui/download";
import { Field } from "../ui/fields";
import { Card, Facts, Page, Shown, Step } from "../ui/layout";
import { Time } from "../ui/values";
import { AutomaticBackups } from "./automatic-backups";

const KEY_FILE_BYTES_MAX = 16 << 10;

interface ClusterBackup {
  digest: string;
  /** These were read before the backup was made, so it contains all their keys. */
  providers: StoredProvider[];
}

const unconfirmedKeys = ({ object }: StoredProvider): string[] =>
  (object.primary_keys ?? []).filter((key) => !key.backed_up).map((key) => key.id);
const waitingIn = (providers: StoredProvider[]): StoredProvider[] =>
  providers.filter((one) => unconfirmedKeys(one).length > 0);
const namesOf = (providers: StoredProvider[]): string => providers.map((one) => one.name).join(", ");

export function Backup(): VNode {
  const { authority, may } = useSite();
  const overview = useReading<Overview>(`${OURS}/overview?hosts=false`);
  const providers = useStoredProviders();
  const cluster = overview.value?.trust_authority.find((one) => one.cluster === authority);
  const isKnown = cluster?.nodes.some((node) => node.answers);
  return (
    <Page
      title="Backup"
      lead={`A backup has the keys, the settings, the hosts and the people of ${authority}.`}
    >
      {overview.value?.daily_backups && <AutomaticBackups of={overview.value.daily_backups} />}
      <div class="split">
        <Card title="Make a backup">
          <BackupSteps />
        </Card>
        <Card title="State">
          <Shown of={{ ...overview, error: overview.error ?? providers.error }}>
            {() => (
              <Facts
                of={{
                  "Last backup": <Time at={cluster?.last_backup} otherwise={isKnown ? "never" : "unknown"} />,
                  "Keys waiting":
                    may("TrustedAdmin.ReadKMSTrust") &&
                    providers.value &&
                    (namesOf(waitingIn(providers.value)) || "none"),
                }}
              />
            )}
          </Shown>
          <small>
            To restore, put both files in a folder on a new server, and run <code>custos restore FOLDER</code>{" "}
            as root. Add <code>--recipient-key KEY</code> if you lack the recovery secret.
          </small>
        </Card>
      </div>
    </Page>
  );
}

export function BackupSteps(): VNode {
  const { authority, may } = useSite();
  const [recipient, setRecipient] = useState("");
  const [cluster, setCluster] = useState<ClusterBackup | undefined>();
  const [coordinatorDigest, setCoordinatorDigest] = useState("");
  const [isConfirmed, setConfirmed] = useState(false);
  const [stamp] = useState(() => new Date().toJSON().replace(/[-:]|\.\d+/g, ""));
  function choose(key: string): void {
    setRecipient(key);
    setCluster(undefined);
    setCoordinatorDigest("");
    setConfirmed(false);
  }
  async function fetched(path: string, ...parts: string[]): Promise<Blob> {
    const query = [...parts, "recovery"].map((part) => `with-${part}=1`).join("&");
    return (await send("POST", `${path}/backup?${query}&sends-receipt=1`, { recipient })).blob();
  }
  async function ofCluster(): Promise<Blob> {
    const providers = may("TrustedAdmin.ReadKMSTrust")
      ? await get<StoredProvider[]>(storedProvidersPath(authority))
      : [];
    const file = await fetched(ourAuthorityPath(authority), "register", "key-list");
    setCluster({ digest: await checkedDigest(file), providers });
    setConfirmed(false);
    return file;
  }
  async function ofCoordinator(): Promise<Blob> {
    const file = await fetched(OURS, "principal");
    setCoordinatorDigest(await checkedDigest(file));
    setConfirmed(false);
    return file;
  }
  return (
    <ol class="steps">
      <Step title="Choose your backup key" isDone={!!recipient}>
        <BackupKey choose={choose} />
      </Step>
      <Step title="Download both files" isDone={!!cluster && !!coordinatorDigest}>
        {recipient && (
          <>
            <div class="row">
              <Download
                label="Keys and settings"
                file={`${stamp}-cluster.custos-backup`}
                content={ofCluster}
              />
              <Download
                label="Hosts and people"
                file={`${stamp}-coordinator.custos-backup`}
                content={ofCoordinator}
              />
            </div>
            <small>Keep them on a machine other than the servers, and apart from the key.</small>
          </>
        )}
      </Step>
      <Step title="Confirm the saved backup" isDone={isConfirmed}>
        {cluster && coordinatorDigest && !isConfirmed && (
          <Confirmation
            of={cluster}
            coordinatorDigest={coordinatorDigest}
            confirmed={() => setConfirmed(true)}
          />
        )}
      </Step>
    </ol>
  );
}

/** A new key is not used directly. The user has to choose its file, which shows that it was saved. */
function BackupKey({ choose }: { choose(recipient: string): void }): VNode {
  const [error, setError] = useState("");
  async function read(event: Event): Promise<void> {
    const file = (event.target as HTMLInputElement).files?.[0];
    choose("");
    setError("");
    try {
      if (file) choose(await recipientOf(await file.slice(0, KEY_FILE_BYTES_MAX).text()));
    } catch (failure) {
      setError(reasonOf(failure));
    }
  }
  return (
    <>
      <p class="muted">
        This key opens the backup, and so does the site's recovery secret if it has one. The key never leaves
        your browser. If you have none, create one, and then choose the saved file.
      </p>
      <div class="filters" onInput={read}>
        <Field name="key" label="Key file" type="file" />
        <Download
          label="Create a key"
          file="custos-backup.key"
          content={async () => new Blob([await newBackupKey()])}
        />
      </div>
      {error && (
        <p class="notice bad" role="alert">
          {error}
        </p>
      )}
    </>
  );
}

/** A restore needs both files, so the backup counts only once both have been read back. */
function Confirmation({
  of,
  coordinatorDigest,
  confirmed,
}: {
  of: ClusterBackup;
  coordinatorDigest: string;
  confirmed(): void;
}): VNode {
  const { authority } = useSite();
  const waiting = waitingIn(of.providers);
  async function compare(form: FormData): Promise<VNode> {
    for (const [name, digest, content] of [
      ["cluster", of.digest, "keys and settings"],
      ["coordinator", coordinatorDigest, "hosts and people"],
    ] as const)
      if ((await checkedDigest(form.get(name) as File)) !== digest)
        throw new Error(
          `This is a different backup. Choose the file of ${content} that you downloaded last.`,
        );
    return (
      <p class="notice good">
        The saved backup is complete.{" "}
        {waiting.length > 0 ? `It has the new keys of ${namesOf(waiting)}.` : "No key was waiting for it."}
      </p>
    );
  }
  async function confirm(): Promise<void> {
    await call("POST", `${OURS}/backup/receipts?cluster=${step(authority)}`, {});
    for (const one of waiting)
      await call(
        "POST",
        `${ourAuthorityPath(authority)}/kms/providers/${step(one.name)}/primary-keys/confirm-backup`,
        {
          keys: unconfirmedKeys(one),
        },
      );
    confirmed();
  }
  return (
    <div class="row">
      <Action
        label="Confirm"
        title="Confirm the saved backup"
        tone="primary"
        needs="TrustedAdmin.ManageKMSTrust"
        preview={compare}
        run={confirm}
        done="Confirmed the backup."
      >
        <p>A new primary key takes effect once you have confirmed a backup of it.</p>
        <Field name="cluster" label="The file of keys and settings" type="file" />
        <Field name="coordinator" label="The file of hosts and people" type="file" />
      </Action>
    </div>
  );
}
