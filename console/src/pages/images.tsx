import type { VNode } from "preact";
import { call, textOf } from "../api/client";
import { imagesPath, ourAuthorityPath, step } from "../api/paths";
import type { Message } from "../api/types";
import { count } from "../logic/words";
import { useHosts } from "../state/hosts";
import { useReading } from "../state/reading";
import { linkTo } from "../state/route";
import { useSite } from "../state/site";
import { Action, Deletion } from "../ui/action";
import { Field } from "../ui/fields";
import { Page, Shown } from "../ui/layout";
import { Table } from "../ui/table";
import { State, Time } from "../ui/values";
import { Acknowledgement } from "./boot-acknowledgement";
import { ImageUpdates } from "./image-updates";

const CONFIGURE = "TrustedAdmin.ConfigureHostMetadata";
const FILE_BYTES_MAX = 6 << 20;

interface Image {
  name: string;
  version: string;
  version_of?: string;
  audit_only: boolean;
  health: string;
  last_attested_time?: string;
}

interface Filed {
  object: string;
  name: string;
  version: string;
  outcome: "created" | "unchanged";
  document: unknown;
  /** What the image leaves out, such as "does not check the initrd". */
  unchecked?: string;
}

interface Simulation {
  hosts: { host: string; before: { accepted: boolean }; after: { accepted: boolean } }[];
  without_evidence: number;
  details: Message[];
}

const nameOf = (image: Image): string => image.version_of ?? image.name;

export function Images(): VNode {
  const { authority } = useSite();
  const path = imagesPath(authority);
  const images = useReading<Image[]>(path);
  const hosts = useHosts({ limit: 0 });
  const hostsOn = (image: string): VNode | undefined =>
    hosts.value && <a href={linkTo("hosts", { image })}>{count(hosts.value.images[image] ?? 0, "host")}</a>;
  const refused = hosts.value?.states.refused ?? 0;
  return (
    <Page
      title="Images"
      lead="A host gets keys only if it booted what one of these describes."
      actions={
        <Action
          label="Import"
          title="Import an image"
          tone="primary"
          needs={CONFIGURE}
          isPartialPreview
          preview={(form) => simulateImport(authority, form.get("file") as File)}
          run={(form) =>
            call(
              "POST",
              `${path}?action=import${form.has("unchecked-kernel") ? "&unchecked-kernel=true" : ""}`,
              form.get("file"),
            )
          }
          done="Imported the image."
        >
          <Field
            name="file"
            label="Image file"
            type="file"
            hint="From custos image export or custos image predict."
          />
        </Action>
      }
    >
      {refused > 0 && (
        <p class="notice warning">
          These numbers leave out{" "}
          <a href={linkTo("hosts", { state: "refused" })}>{count(refused, "refused host")}</a>. Keep an image
          until the hosts that wait for approval against it are approved.
        </p>
      )}
      <div class="card">
        <Shown of={{ ...images, error: images.error ?? hosts.error }}>
          {(rows) => (
            <Table
              rows={rows}
              id={(i) => i.name}
              empty={
                <>
                  There is none yet. Add a host, and run <code>custos host approve HOST</code> to make an
                  image of its boot.
                </>
              }
              columns={{
                Image: (i) => (
                  <>
                    {nameOf(i)} {i.audit_only && <State is="audit only" />}
                  </>
                ),
                Version: (i) => i.version,
                "Used by": (i) => hostsOn(`${i.name} ${i.version}`),
                "Last attested": (i) => <Time at={i.last_attested_time} otherwise="never" />,
                Updates: (i) => (
                  <ImageUpdates
                    name={nameOf(i)}
                    object={i.name}
                    versions={rows.filter((one) => nameOf(one) === nameOf(i)).map((one) => one.name)}
                  />
                ),
                Health: (i) => <State is={i.health} />,
                Actions: (i) => (
                  <Deletion
                    what={`${nameOf(i)} ${i.version}`}
                    path={`${path}/${step(i.name)}`}
                    needs={CONFIGURE}
                  />
                ),
              }}
            />
          )}
        </Shown>
      </div>
    </Page>
  );
}

async function simulateImport(authority: string, file: File): Promise<VNode> {
  if (file.size > FILE_BYTES_MAX)
    throw new Error(`${file.name} has more than 6 MiB. Choose a file that custos image export wrote.`);
  const filed = await call<Filed>("POST", `${imagesPath(authority)}?action=import&dry_run=true`, file);
  const title = `${filed.name} ${filed.version}`;
  if (filed.outcome === "unchanged") return <p class="notice">{title} is there already.</p>;
  const simulated = await call<Simulation>("POST", `${ourAuthorityPath(authority)}/attestation/simulate`, {
    put: [{ kind: "base-images", name: filed.object, object: filed.document }],
  });
  const changed = simulated.hosts.filter((h) => h.before.accepted !== h.after.accepted);
  return (
    <>
      <p class="notice">
        {title} would change the verdict on {changed.length} of {count(simulated.hosts.length, "host")}.
        {simulated.without_evidence > 0 &&
          ` The servers keep no evidence of ${count(simulated.without_evidence, "host")}.`}{" "}
        {textOf(simulated.details)}
      </p>
      {filed.unchecked && (
        <Acknowledgement name="unchecked-kernel">
          I accept that this image {filed.unchecked}, so that a host gets keys with any.
        </Acknowledgement>
      )}
      <Table
        rows={changed}
        columns={{
          Host: (h) => h.host,
          "Would be": (h) => <State is={h.after.accepted ? "attested" : "refused"} />,
        }}
      />
    </>
  );
}
