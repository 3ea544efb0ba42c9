// A host's last boot beside a base image.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { find } from "../api/client";
import type { BootEvent, ExplainedPcr } from "../api/types";
import { ownImage } from "../logic/facts";
import { type Chapter, comparedWords, differs, story } from "../logic/story";
import { count } from "../logic/words";
import { useReading } from "../state/reading";
import { Select } from "../ui/fields";
import { Card, Shown } from "../ui/layout";
import { Table } from "../ui/table";
import { State } from "../ui/values";

const DIGITS_SHOWN = 16;

interface Explanation {
  /** Those that match or are nearest. */
  images: { image: string; version: string; pcrs: ExplainedPcr[] }[];
}

/** `own` identifies the host's image. A host that never had one is compared with the first of the nearest. */
export function Boot({ path, own }: { path: string; own: { object?: string; name?: string } }): VNode {
  const explained = useReading<Explanation | null>(path, { read: find });
  const [chosen, choose] = useState("");
  const images = explained.value?.images ?? [];
  const ownName = own.name ?? own.object;
  const image = images.find((one) => one.image === chosen) ?? (ownName ? ownImage(images, own) : images[0]);
  return (
    <Card
      title="Its last boot"
      actions={
        images.length > (image ? 1 : 0) && (
          <Select
            label="Compare with"
            value={image?.image}
            options={images.map((one) => [one.image, one.image])}
            choose={choose}
          />
        )
      }
    >
      <Shown of={explained}>
        {(value) =>
          image ? (
            <>
              <p class="muted">
                Compared with image {image.image}, version {image.version}, so changes that you approved
                earlier show here too. The TPM vouches for the digests; the texts beside them come from the
                host.
              </p>
              <ol class="steps">
                {story(image.pcrs).map((chapter) => (
                  <Part key={chapter.title} {...chapter} />
                ))}
              </ol>
            </>
          ) : (
            <p class="empty">
              {!value
                ? "No server keeps what this host booted. Let it attest again."
                : images.length > 0
                  ? `Its image ${ownName} is not among the nearest ones. You can compare it with those.`
                  : "No image is near enough to compare it with. Import one for this kind of host."}
            </p>
          )
        }
      </Shown>
    </Card>
  );
}

function Part({ title, state, measurements, notes }: Chapter): VNode {
  const different = measurements.filter(differs);
  const same = measurements.filter((m) => !differs(m));
  return (
    <li>
      <h3>
        {title} <State is={state} />
      </h3>
      {notes.map((note) => (
        <p key={note}>{note}</p>
      ))}
      {different.length > 0 && (
        <details>
          <summary>{count(different.length, "difference")}</summary>
          <Table
            rows={different}
            columns={{
              PCR: (m) => String(m.pcr),
              Expected: (m) => <Measured event={m.expected} other={m.found} />,
              Found: (m) => <Measured event={m.found} other={m.expected} />,
            }}
          />
        </details>
      )}
      {same.length > 0 && (
        <details>
          <summary>{count(same.length, "event")} as expected</summary>
          <Table
            rows={same}
            columns={{ PCR: (m) => String(m.pcr), Event: (m) => <Measured event={m.found} /> }}
          />
        </details>
      )}
    </li>
  );
}

function Measured({ event, other = event }: { event?: BootEvent; other?: BootEvent }): VNode {
  if (!event) return <span class="muted">nothing</span>;
  const words = comparedWords(event.hint, other?.hint ?? "").map(({ word, isNew }, at) =>
    isNew ? <mark key={at}>{word}</mark> : word,
  );
  return (
    <>
      <p>{event.hint ? words : event.type}</p>
      <code title={`${event.type} ${event.digest}`}>{event.digest.slice(0, DIGITS_SHOWN)}…</code>
    </>
  );
}
