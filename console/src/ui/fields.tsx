// Fields of forms. The browser keeps what is typed, so that no update of a page takes it away.

import type { VNode } from "preact";
import { useId, useState } from "preact/hooks";

export const textIn = (form: FormData, name: string): string => String(form.get(name) ?? "").trim();
export const textsIn = (form: FormData, name: string): string[] => form.getAll(name).map(String);

interface FieldProps {
  name: string;
  label: string;
  hint?: string;
  initial?: string;
  optional?: boolean;
  autocomplete?: string;
  type?: "text" | "lines" | "password" | "number" | "date" | "file";
}

export function Field({
  name,
  label,
  hint,
  initial,
  optional,
  type = "text",
  autocomplete = "off",
}: FieldProps): VNode {
  const id = useId();
  const common = {
    id,
    name,
    autocomplete,
    defaultValue: initial,
    required: !optional,
    spellcheck: false,
    "aria-describedby": hint && `${id}-hint`,
  };
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {type === "lines" ? (
        <textarea rows={7} {...common} />
      ) : (
        // Preact's types allow only one kind of input at a time, although these attributes fit all.
        <input type={type as "text"} autocapitalize="off" {...common} />
      )}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

export function Choices({
  name,
  label,
  all,
  chosen = [],
  empty,
  descriptions,
  wordOf = (one) => one,
}: {
  name: string;
  label: string;
  all: string[];
  chosen?: string[];
  empty?: string;
  descriptions?: Record<string, string>;
  wordOf?: (one: string) => string;
}): VNode {
  const missing = chosen.filter((one) => !all.includes(one));
  return (
    <fieldset class={descriptions ? "choices described" : "choices"}>
      <legend>{label}</legend>
      {[...all, ...missing].map((one) => (
        <label key={one}>
          <input type="checkbox" name={name} value={one} defaultChecked={chosen.includes(one)} />
          {descriptions?.[one] ? (
            <span>
              {descriptions[one]} <small>{one}</small>
            </span>
          ) : (
            wordOf(one)
          )}
          {missing.includes(one) && <span class="state bad">does not exist</span>}
        </label>
      ))}
      {all.length + missing.length === 0 && <small>{empty}</small>}
    </fieldset>
  );
}

interface SelectProps {
  label: string;
  value?: string;
  options: (readonly [value: string, text: string])[];
  choose(value: string): void;
}

/** This is a Select whose value is part of a form. */
export function Choice({ name, ...rest }: Omit<SelectProps, "choose"> & { name: string }): VNode {
  const [value, choose] = useState(rest.value ?? rest.options[0]?.[0]);
  return <Select {...rest} name={name} value={value} choose={choose} />;
}

/** Chooses a view at once. A value that no option has any more is still shown. */
export function Select({ label, name, value = "", options, choose }: SelectProps & { name?: string }): VNode {
  const id = useId();
  const all = options.some(([one]) => one === value) ? options : [...options, [value, value]];
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select id={id} name={name} value={value} onInput={(event) => choose(event.currentTarget.value)}>
        {all.map(([one, text]) => (
          <option key={one} value={one}>
            {text}
          </option>
        ))}
      </select>
    </div>
  );
}
