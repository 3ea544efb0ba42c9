import { printable } from "./untrusted";

/** One line of RFC 4180. What a spreadsheet would take for a formula stays text. */
export function csvLine(cells: (string | number)[]): string {
  const quoted = cells.map((cell) => {
    const text = printable(String(cell)).replaceAll('"', '""');
    return /^\s*[=+\-@]/.test(text) ? `"'${text}"` : `"${text}"`;
  });
  return `${quoted.join(",")}\r\n`;
}
