// Ranges of keys as people write them: a key, or a prefix with a star.
import { inspect } from "../api.ts";
import { type Bytes, fromBase64, prefixEnd, range, show, toBase64, typed } from "../bytes.ts";
import { t } from "../texts/texts.ts";
import type { AccessAnswer, Interval } from "../types.ts";

/** rangeName shows a range as people write it. */
export function rangeName(i: Interval): string {
  const key = fromBase64(i.key);
  const end = fromBase64(i.range_end);
  if (!end) return show(key);
  if (end === "\0" && (key === "\0" || key === "")) return t.everything;
  if (end === "\0") return t.from(show(key));
  return end === prefixEnd(key) ? `${show(key)}*` : t.fromTo(show(key), show(end));
}

/** rangeOf reads what a person types: app/* stands for all keys below app/. */
export function rangeOf(text: string): { key: string; range_end?: string } {
  return text.endsWith("*") ? range(typed(text.slice(0, -1))) : { key: toBase64(typed(text)) };
}

/** readableParts returns the parts of a prefix that the user may read. Without any, it returns the prefix, for the error. */
export async function readableParts(prefix: Bytes, signal?: AbortSignal): Promise<Interval[]> {
  const { readable = [] } = await inspect<AccessAnswer>("access", {}, signal);
  const noEnd = "\u0100"; // above each byte
  const upper = (end: Bytes) => (end === "\0" ? noEnd : end);
  const parts = readable.flatMap((r) => {
    const key = fromBase64(r.key);
    const from = [key, prefix || "\0"].sort()[1];
    const to = [r.range_end ? upper(fromBase64(r.range_end)) : `${key}\0`, upper(prefixEnd(prefix))].sort()[0];
    return from < to ? { key: toBase64(from), range_end: toBase64(to === noEnd ? "\0" : to) } : [];
  });
  return parts.length > 0 ? parts : [range(prefix)];
}
