// What a user may see and write, and whether a change of the user's roles has taken some of it away.
import { type Bytes, fromBase64 } from "./bytes.ts";
import type { Interval } from "./types.ts";

export interface Rights {
  root: boolean; // also while users are off
  readable: Interval[]; // merged, as the member reports them
  writable: Interval[];
}

const noEnd = "\u0100"; // above each byte

function bounds({ key, range_end }: Interval): { from: Bytes; to: string } {
  const from = fromBase64(key);
  const end = fromBase64(range_end);
  if (!end) return { from, to: `${from}\0` };
  return { from, to: end === "\0" ? noEnd : end };
}

/** covers reports whether one of the ranges has all keys of `wanted`. */
export function covers(ranges: Interval[], wanted: Interval): boolean {
  const { from, to } = bounds(wanted);
  return ranges.map(bounds).some((r) => r.from <= from && to <= r.to);
}

/** overlaps reports whether one of the ranges has a key of `wanted`. */
export function overlaps(ranges: Interval[], wanted: Interval): boolean {
  const { from, to } = bounds(wanted);
  return ranges.map(bounds).some((r) => r.from < to && from < r.to);
}

/** narrowed reports whether the user could see something before that the member refuses now. */
export function narrowed(before: Rights, now: Rights): boolean {
  if (now.root) return false;
  if (before.root) return true;
  return before.readable.some((old) => !covers(now.readable, old));
}
