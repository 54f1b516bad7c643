// Says in a few words how two values differ.
import { type Bytes, reveal, toText } from "../bytes.ts";
import { t } from "../texts/texts.ts";
import { isJSON, tidy } from "./formats.ts";

const width = 32; // characters of one side
const context = 10; // characters before the first difference of long lines
const mostPairs = 3;
const largestTidied = 8192; // the indentation of deep JSON grows with the square of its size

export function difference(before: Bytes, after: Bytes): string {
  if (before === after) return t.sameValue;
  const [a, b] = [toText(before), toText(after)];
  if (a === undefined || b === undefined) return t.bytesChanged;
  const compact = [a, b].every((text) => text.length <= largestTidied && !text.trim().includes("\n") && isJSON(text));
  const byField = compact && tidy(a) !== tidy(b);
  const [old, fresh] = [a, b].map((text) => (byField ? tidy(text).split(/,?\n/) : text.split("\n")));
  if (old.length === fresh.length) {
    const changed = [...old.keys()].filter((i) => old[i] !== fresh[i]);
    if (changed.length <= mostPairs) return changed.map((i) => (byField ? field : line)(old[i], fresh[i])).join(", ");
  }
  const [removed, added] = [without(old, fresh), without(fresh, old)];
  if (removed.length + added.length === 1) {
    const only = (removed[0] ?? added[0]).trim();
    if (only) return `${added.length > 0 ? "+" : "−"} ${excerpt([...only], 0)}`;
  }
  return t.linesChanged(removed.length, added.length);
}

function without(lines: string[], others: string[]): string[] {
  const known = new Set(others);
  return lines.filter((l) => !known.has(l));
}

function field(a: string, b: string): string {
  const named = /^ *"([^"\\]{1,32})": /.exec(a);
  if (!named || !b.startsWith(named[0])) return line(a, b);
  return `${reveal(named[1])}: ${line(a.slice(named[0].length), b.slice(named[0].length))}`;
}

/** line shows the place where two lines begin to differ. */
function line(a: string, b: string): string {
  const onlySpaces = a.trim() === b.trim();
  const [x, y] = [a, b].map((text) => [...(onlySpaces ? `"${text}"` : text.trim() || '""')]);
  let same = 0;
  while (same < x.length && x[same] === y[same]) same++;
  const from = Math.max(x.length, y.length) > width && same > 2 * context ? same - context : 0;
  return `${excerpt(x, from)} → ${excerpt(y, from)}`;
}

function excerpt(characters: string[], from: number): string {
  const part = reveal(characters.slice(from, from + width).join(""));
  return `${from > 0 ? "…" : ""}${part}${from + width < characters.length ? "…" : ""}`;
}
