// What a user may see, and whether a change of the user's roles has taken some of it away.
import { type Bytes, fromBase64 } from "./bytes.ts";
import type { Interval } from "./types.ts";

export interface Rights {
  root: boolean; // also while users are off
  readable: Interval[]; // merged, as the member reports them
}

const noEnd = "\u0100"; // above each byte

function bounds({ key, range_end }: Interval): { from: Bytes; to: string } {
  const from = fromBase64(key);
  const end = fromBase64(range_end);
  if (!end) return { from, to: `${from}\0` };
  return { from, to: end === "\0" ? noEnd : end };
}

/** narrowed reports whether the user could see something before that the member refuses now. */
export function narrowed(before: Rights, now: Rights): boolean {
  if (now.root) return false;
  if (before.root) return true;
  const left = now.readable.map(bounds);
  return before.readable.map(bounds).some((old) => !left.some((r) => r.from <= old.from && old.to <= r.to));
}
