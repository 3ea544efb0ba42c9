import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { number } from "../logic/words";

const ROWS_AT_ONCE = 100;

interface Props<T> {
  rows: T[];
  /** By title. The one called "Actions" shows none. */
  columns: Record<string, (row: T) => ComponentChildren>;
  /** Keeps a row's open dialog with that row when others come and go. */
  id?: (row: T) => string;
  empty?: ComponentChildren;
  /** On a narrow screen the values follow each other without titles. They must make sense that way. */
  compact?: boolean;
  /** This many rows are shown at first. */
  first?: number;
}

/** On a narrow screen each row is a block with the titles beside its values. */
export function Table<T>({
  rows,
  columns,
  id,
  empty,
  compact,
  first = ROWS_AT_ONCE,
}: Props<T>): VNode | null {
  const [shown, setShown] = useState(first);
  if (rows.length === 0) return empty ? <p class="empty">{empty}</p> : null;
  const all = Object.entries(columns);
  return (
    <>
      <table class={compact ? "compact" : undefined}>
        <thead>
          <tr>
            {all.map(([title]) => (
              <th key={title} scope="col">
                {title === "Actions" ? <span class="unseen">{title}</span> : title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, shown).map((row, index) => (
            <tr key={id?.(row) ?? index}>
              {all.map(([title, cell]) => (
                <td key={title} data-title={title}>
                  <div>{cell(row) || null}</div>
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > shown && (
        <p>
          <button type="button" onClick={() => setShown(Math.max(shown * 2, ROWS_AT_ONCE))}>
            Show more ({number(rows.length - shown)} left)
          </button>
        </p>
      )}
    </>
  );
}
