import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { sentence } from "../logic/words";
import { updates } from "../state/live";
import type { Reading } from "../state/reading";
import { State } from "./values";

interface Titled {
  title: string;
  actions?: ComponentChildren;
  children: ComponentChildren;
}

/** Its heading gets the focus, so that keyboards and screen readers go on from there. */
export function Page({ title, lead, actions, children }: Titled & { lead?: ComponentChildren }): VNode {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    document.title = `${title} · Custos`;
    if (!document.activeElement?.closest("main")) heading.current?.focus();
  }, [title]);
  return (
    <>
      <div class="heading">
        <div>
          <h1 ref={heading} tabIndex={-1}>
            {title}
          </h1>
          {lead && <p class="muted">{lead}</p>}
        </div>
        <div class="row">{actions}</div>
      </div>
      {children}
    </>
  );
}

export function Card({ title, actions, children }: Titled): VNode {
  return (
    <section class="card" aria-label={title}>
      <div class="heading">
        <h2>{title}</h2>
        <div class="row">{actions}</div>
      </div>
      {children}
    </section>
  );
}

/** A value when it is there; until then that it is coming, or why not. */
export function Shown<T>({
  of,
  children,
}: {
  of: Reading<T>;
  children: (value: T) => ComponentChildren;
}): VNode {
  return (
    <>
      {of.error && (
        <div class="notice bad heading" role="alert">
          <p>
            {of.error} {of.value !== undefined && "What follows may be out of date."}
          </p>
          <button type="button" onClick={() => updates.dispatchEvent(new Event("change"))}>
            Try again
          </button>
        </div>
      )}
      {of.value !== undefined ? children(of.value) : !of.error && <p class="muted loading">Loading…</p>}
    </>
  );
}

/** Terms with their values; those without one are left out. */
export function Facts({ of }: { of: Record<string, ComponentChildren> }): VNode {
  return (
    <dl>
      {Object.entries(of)
        .filter(([, value]) => value)
        .map(([term, value]) => (
          <div key={term}>
            <dt>{term}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

/** This is an item of an `<ol class="steps">`. */
export function Step({ title, isDone, children }: Titled & { isDone: boolean }): VNode {
  return (
    <li>
      <h3>
        {title} <State is={isDone ? "done" : "to do"} />
      </h3>
      {children}
    </li>
  );
}

/** Shows each sentence as a warning. */
export function Warnings({ of }: { of: string[] }): VNode {
  return (
    <>
      {of.map((text) => (
        <p key={text} class="notice warning">
          <b>Warning:</b> {sentence(text)}
        </p>
      ))}
    </>
  );
}
