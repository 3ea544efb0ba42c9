import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Icon } from "./icon";

/** Offers the actions of one row of a table. It stays open while one of their dialogs is. */
export function RowMenu({ label, children }: { label: string; children: ComponentChildren }): VNode {
  const [isOpen, open] = useState(false);
  const menu = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (!isOpen) return;
    const closed = new AbortController();
    const options = { signal: closed.signal, capture: true };
    function close(): void {
      menu.current?.querySelector("button")?.focus();
      open(false);
    }
    document.addEventListener(
      "click",
      ({ target }) => menu.current?.contains(target as Node) || open(false),
      options,
    );
    menu.current?.addEventListener("close", close, options);
    menu.current?.addEventListener(
      "keydown",
      ({ key }) => key === "Escape" && !menu.current?.querySelector("dialog") && close(),
      options,
    );
    return () => closed.abort();
  }, [isOpen]);
  return (
    <div class="row-menu" ref={menu}>
      <button type="button" aria-label={label} aria-expanded={isOpen} onClick={() => open(!isOpen)}>
        <Icon name="more" />
      </button>
      {isOpen && <div>{children}</div>}
    </div>
  );
}
