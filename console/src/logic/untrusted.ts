// Text that leaves the browser for a terminal, by the rules of adapters/text/printable.hpp and shell_word.hpp.

const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const SPECIAL_IN_SHELLS = /[^\w.@+=:,/-]/gu;

/** Returns the text as one line in which control characters are escaped. */
export function printable(text: string): string {
  return text.replace(CONTROLS, (control) => {
    const code = control.charCodeAt(0);
    return code < 0x80 ? `\\x${digits(code, 16, 2)}` : `\\u${digits(code, 16, 4)}`;
  });
}

/** Quotes the text so that a shell reads it as one word and expands nothing in it. */
export function shellWord(word: string): string {
  if (/^[^=]/.test(word) && word.search(SPECIAL_IN_SHELLS) < 0) return word;
  if (printable(word) !== word) return `$'${word.replace(SPECIAL_IN_SHELLS, inOctal)}'`;
  return `'${word.replace(/['\\]/g, "'\\$&'")}'`;
}

function inOctal(character: string): string {
  return Array.from(new TextEncoder().encode(character), (byte) => `\\${digits(byte, 8, 3)}`).join("");
}

function digits(value: number, base: number, width: number): string {
  return value.toString(base).padStart(width, "0");
}
