// A text in an editor. Its line ends stand beside it, so that the key Enter types the right ones.

export type Lines = { text: string; ends: "lf" | "crlf" };

/** joinLines returns the text as it is stored. */
export const joinLines = ({ text, ends }: Lines): string => (ends === "crlf" ? text.replace(/\r?\n/g, "\r\n") : text);

/** splitLines is the inverse of joinLines. If the line ends are mixed, each \r stays in the text. */
export function splitLines(stored: string): Lines {
  const windows: Lines = { text: stored.replaceAll("\r\n", "\n"), ends: "crlf" };
  return windows.text !== stored && joinLines(windows) === stored ? windows : { text: stored, ends: "lf" };
}

/**
 * pasteLines returns what a paste inserts, and the line ends afterwards. `around` is the text that stays.
 * The pasted lines bring their ends along, unless they come between lines that have others.
 */
export function pasteLines(pasted: string, around: Lines): Lines {
  if (!pasted.includes("\n") || around.text.includes("\r")) return { text: pasted, ends: around.ends };
  if (!around.text.includes("\n")) return splitLines(pasted);
  return { text: pasted.replaceAll("\r\n", "\n"), ends: around.ends };
}
