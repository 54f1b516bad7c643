// Divides a change of many keys into transactions that a member with the default limits accepts.
import { call } from "../api.ts";

const perStep = 60; // keys of a transaction: each one takes two operations of at most 128
const mostBytes = 500_000; // of a transaction with several keys

/** steps gives the items in parts. A large item is alone in its part. */
export function* steps<T>(items: T[], sizeOf: (item: T) => number): Generator<T[]> {
  let part: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const size = sizeOf(item);
    if (part.length === perStep || (part.length > 0 && bytes + size > mostBytes)) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(item);
    bytes += size;
  }
  if (part.length > 0) yield part;
}

export const unmade = (key: string) => ({ key, target: "MOD", result: "EQUAL", mod_revision: "0" });

/** inSteps changes items in transactions, and returns those that others have changed meanwhile. */
export async function inSteps<T extends { key: string; value?: string }>(
  items: T[],
  success: (item: T) => object[],
  compare: (item: T) => object[],
  moved = (_: number) => true,
): Promise<T[]> {
  const left: T[] = [];
  const step = async (part: T[]): Promise<void> => {
    const a = await call<{ succeeded?: boolean }>("v3/kv/txn", {
      compare: part.flatMap(compare),
      success: part.flatMap(success),
    });
    if (a.succeeded) return;
    if (part.length === 1) left.push(part[0]);
    else {
      // One of them has changed. The halves find it.
      await step(part.slice(0, part.length / 2));
      await step(part.slice(part.length / 2));
    }
  };
  let done = 0;
  for (const part of steps(items, (item) => JSON.stringify([compare(item), success(item)]).length)) {
    await step(part);
    done += part.length;
    if (!moved(done)) return [...left, ...items.slice(done)];
  }
  return left;
}
