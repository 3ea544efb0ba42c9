// Text and files that leave the page.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { reasonOf } from "../api/client";
import { useSite } from "../state/site";
import { Icon } from "./icon";

interface Props {
  label: string;
  file: string;
  /** `progress` replaces the text of the button until the content is ready. */
  content(progress: (text: string) => void): Promise<Blob> | Blob;
}

/** This button saves a file that the page makes or fetches. */
export function Download({ label, file, content }: Props): VNode {
  const { tell } = useSite();
  const [busy, setBusy] = useState("");
  async function save(): Promise<void> {
    setBusy("Working…");
    try {
      const href = URL.createObjectURL(await content(setBusy));
      Object.assign(document.createElement("a"), { href, download: file }).click();
      URL.revokeObjectURL(href);
    } catch (error) {
      tell(`Nothing was saved. ${reasonOf(error)}`);
    }
    setBusy("");
  }
  return (
    <button type="button" disabled={!!busy} onClick={save}>
      <Icon name="download" /> {busy || label}
    </button>
  );
}

/** Shows a command with a button that copies it. Quote every value in it with shellWord(). */
export function Command({ text, what = "command" }: { text: string; what?: string }): VNode {
  const { tell } = useSite();
  const copy = (): Promise<void> =>
    navigator.clipboard.writeText(text).then(
      () => tell(`Copied the ${what}.`),
      (error) => tell(`Select the ${what} and copy it yourself. ${reasonOf(error)}`),
    );
  return (
    <div class="command">
      <code>{text}</code>
      <button type="button" onClick={copy}>
        Copy
      </button>
    </div>
  );
}
