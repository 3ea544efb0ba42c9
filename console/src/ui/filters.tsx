import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { filterBy } from "../state/route";
import { useSite } from "../state/site";

/** Shows `first` and further filters. On a narrow screen those wait behind a button, so that the list comes first. */
export function Filters({ first, children }: { first: VNode; children: ComponentChildren }): VNode {
  const [isOpen, open] = useState(false);
  return (
    <div class={isOpen ? "filters folding open" : "filters folding"}>
      {first}
      <button type="button" class="only-narrow" aria-expanded={isOpen} onClick={() => open(!isOpen)}>
        Filters
      </button>
      {children}
    </div>
  );
}

/** Keeps the parameter `search` equal to what is typed. */
export function Search({ placeholder }: { placeholder: string }): VNode {
  const { search = "" } = useSite().parameters;
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    // The address lags behind whoever types.
    if (field.current && field.current !== document.activeElement) field.current.value = search;
  }, [search]);
  return (
    <label class="field search">
      <span>Search</span>
      <input
        ref={field}
        type="search"
        placeholder={placeholder}
        onInput={(event) => filterBy({ search: event.currentTarget.value })}
      />
    </label>
  );
}
