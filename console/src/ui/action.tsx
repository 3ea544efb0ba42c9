// Every change is a button that opens a dialog: what it will do, what it needs to know, and why it failed.

import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { asChange, changeHeaders } from "../api/change";
import { ApiError, call, reasonOf } from "../api/client";
import type { Privilege } from "../api/types";
import { updates } from "../state/live";
import { useSite } from "../state/site";
import { Field, textIn } from "./fields";

/** A preview waits for this long a pause in typing. */
const TYPING_MS = 250;

interface Props {
  /** Of the button, and of the one that confirms. */
  label: string;
  title?: string;
  /** The button is hidden unless the user has this privilege, or one of these. */
  needs?: Privilege | Privilege[];
  /** The dialog names what the guard would ask about, so its button is the one confirmation. */
  statesEffect?: boolean;
  /** The preview does not show all that the guard may ask about. */
  isPartialPreview?: boolean;
  tone?: "primary" | "danger";
  /** What the change would do. Nothing can be confirmed before it is shown. */
  preview?: (form: FormData) => Promise<VNode>;
  /** `progress` replaces the text of the button while the change runs. */
  run(form: FormData, progress: (text: string) => void): Promise<unknown>;
  /** Told when it succeeded. */
  done: string;
  children?: ComponentChildren;
}

export function Action(props: Props): VNode | null {
  const { may } = useSite();
  // As they were at the click: people confirm what they saw, whatever the page learns meanwhile.
  const [opened, open] = useState<Props | null>(null);
  if (props.needs && ![props.needs].flat().some(may)) return null;
  return (
    <>
      <button type="button" class={props.tone} onClick={() => open(props)}>
        {props.label}
      </button>
      {opened && <Dialog {...opened} closed={() => open(null)} />}
    </>
  );
}

function Dialog({
  label,
  title = label,
  tone = "primary",
  preview,
  isPartialPreview,
  statesEffect,
  run,
  done,
  children,
  closed,
}: Props & { closed(): void }): VNode {
  const { tell } = useSite();
  const dialog = useRef<HTMLDialogElement>(null);
  const form = useRef<HTMLFormElement>(null);
  const [outlook, setOutlook] = useState<VNode | null>(null);
  const [error, setError] = useState("");
  const [question, setQuestion] = useState("");
  const [isMadeInPart, setMadeInPart] = useState(false);
  const [busy, setBusy] = useState("");
  /** Every edit replaces this, so that the preview of an earlier state of the form is never shown. */
  const edit = useRef({ timer: 0 });

  function lookAhead(delayMs: number): void {
    setQuestion("");
    if (!preview) return;
    setOutlook(null);
    setError("");
    clearTimeout(edit.current.timer);
    const mine = { timer: window.setTimeout(show, delayMs) };
    edit.current = mine;
    async function show(): Promise<void> {
      if (!preview || !form.current?.checkValidity()) return;
      try {
        const shown = await preview(new FormData(form.current));
        if (edit.current === mine) setOutlook(shown);
      } catch (failure) {
        if (edit.current === mine) setError(reasonOf(failure));
      }
    }
  }
  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    const given = new FormData(event.target as HTMLFormElement);
    setBusy("Working…");
    setError("");
    async function work(): Promise<void> {
      try {
        await run(given, setBusy);
      } catch (failure) {
        // The guard may ask about a later call of the change, after an earlier one has got a number.
        if ("Custos-Change" in changeHeaders()) setMadeInPart(true);
        throw failure;
      }
    }
    try {
      const isConfirmed = !!question || (!!preview && !isPartialPreview);
      const { warnings, cautions } = await asChange(isConfirmed || !!statesEffect, work, question);
      dialog.current?.close();
      tell([done, ...(isConfirmed ? [] : warnings), ...cautions].join(" "));
    } catch (failure) {
      if (failure instanceof ApiError && failure.check === "unconfirmed")
        setQuestion([...new Set(`${question}\n${failure.message}`.trim().split("\n"))].join("\n"));
      else setError(reasonOf(failure));
    }
    setBusy("");
    updates.dispatchEvent(new Event("change")); // one that failed may have been made in part
  }
  useLayoutEffect(() => {
    dialog.current?.showModal();
    lookAhead(0);
  }, []);

  return (
    <dialog
      ref={dialog}
      aria-label={title}
      onClose={closed}
      onCancel={(event) => busy && event.preventDefault()}
    >
      <form ref={form} onSubmit={submit}>
        <h2>{title}</h2>
        {children && (
          <fieldset class="stack" disabled={!!busy} onInput={() => lookAhead(TYPING_MS)}>
            {children}
          </fieldset>
        )}
        <div class="stack" aria-live="polite">
          {outlook}
          {question !== "" && (
            <b>
              {isMadeInPart
                ? "The first steps are done. The next one needs your consent."
                : "Nothing has changed yet."}
            </b>
          )}
          {question !== "" &&
            question.split("\n").map((line) => (
              <p key={line} class="notice bad">
                {line}
              </p>
            ))}
        </div>
        {error && (
          <p class="notice bad" role="alert">
            {error}
          </p>
        )}
        <div class="row end">
          <button type="button" disabled={!!busy} onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button type="submit" class={tone} disabled={!!busy || (preview && !outlook)}>
            {busy || (question ? `Yes, ${label.replace(/^./, (first) => first.toLowerCase())}` : label)}
          </button>
        </div>
      </form>
    </dialog>
  );
}

/** Deletes what hosts may depend on, after a dry run has told whom that hits. */
export function Deletion({
  what,
  path,
  needs,
  leadsTo,
  typedName,
}: {
  what: string;
  path: string;
  needs: Privilege;
  leadsTo?: string;
  /** The user has to type this name, because the deletion can lose keys. */
  typedName?: string;
}): VNode {
  async function preview(): Promise<VNode> {
    const { why } = await call<{ why: string }>("DELETE", `${path}?dry_run=true`);
    return (
      <>
        <p class={why ? "notice bad" : "notice"}>{why || "No host depends on it."}</p>
        {typedName && <Field name="typed" label={`Type ${typedName} to confirm`} />}
      </>
    );
  }
  async function run(form: FormData): Promise<void> {
    if (typedName && textIn(form, "typed") !== typedName)
      throw new Error(`Nothing was deleted, because the name that you typed is not ${typedName}.`);
    await call("DELETE", path);
    if (leadsTo) location.assign(leadsTo);
  }
  return (
    <Action
      label="Delete"
      title={`Delete ${what}?`}
      tone="danger"
      needs={needs}
      preview={preview}
      run={run}
      done={`Deleted ${what}.`}
    />
  );
}
