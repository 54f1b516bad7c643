// The writes that import, copy, move or delete many keys.
import { num } from "../api.ts";
import { type Bytes, fromBase64, toBase64 } from "../bytes.ts";
import { mayWrite } from "../cluster.ts";
import { valuesOf } from "../pages/values.ts";
import type { KeyValue } from "../types.ts";
import { type Write, writeAll } from "./steps.ts";
import type { Tally, Why } from "./tally.ts";

const absent = (key: string) => ({ key, revision: 0, otherwise: "exists" as const });
const asSeen = (kv: KeyValue) => ({ key: kv.key, revision: num(kv.mod_revision), otherwise: "changed-later" as const });

/** permitted counts the keys that the member would refuse, which saves a request for each of them. */
function permitted(kvs: KeyValue[], tally: Tally, written: (kv: KeyValue) => string[]): KeyValue[] {
  const allowed = kvs.filter((kv) => written(kv).every((key) => mayWrite(fromBase64(key))));
  tally.leave("denied", kvs.length - allowed.length);
  return allowed;
}

export function importAll(kvs: KeyValue[], tally: Tally): Promise<void> {
  const write = ({ key, value }: KeyValue) => ({
    guards: [absent(key)],
    operations: [{ request_put: { key, value } }],
  });
  return writeAll(permitted(kvs, tally, (kv) => [kv.key]).map(write), tally);
}

export interface Change {
  kind: "copy" | "move" | "delete";
  prefix: Bytes;
  to: Bytes;
  revision: number; // at which the user has seen the keys: newer ones stay
}

export async function changeAll({ kind, prefix, to, revision }: Change, tally: Tally): Promise<void> {
  const renamed = (kv: KeyValue) => toBase64(to + fromBase64(kv.key).slice(prefix.length));
  const written = (kv: KeyValue) => ({ copy: [renamed(kv)], move: [renamed(kv), kv.key], delete: [kv.key] })[kind];
  const write = (kv: KeyValue): Write => {
    const remove = { request_delete_range: { key: kv.key } };
    if (kind === "delete") return { guards: [asSeen(kv)], operations: [remove] };
    const put = { request_put: { key: renamed(kv), value: kv.value, lease: kv.lease } };
    return { guards: [asSeen(kv), absent(renamed(kv))], operations: kind === "copy" ? [put] : [put, remove] };
  };

  // If one prefix lies in the other, a new name may belong to a key that has yet to move.
  const held: Write[] = [];
  const hold = (w: Write, why: Why) =>
    kind === "move" && why === "exists" && fromBase64(w.guards[1].key).startsWith(prefix) && held.push(w) > 0;
  for await (const kvs of valuesOf(prefix, revision)) {
    if (kind !== "delete" && kvs.some((kv) => fromBase64(renamed(kv)).startsWith(prefix))) tally.repeatable = false;
    await writeAll(permitted(kvs, tally, written).map(write), tally, hold);
    if (tally.stopped) return;
  }
  // The key that frees a name goes first: it is the longer one if names get longer.
  const length = (w: Write) => fromBase64(w.guards[0].key).length;
  held.sort((a, b) => (length(b) - length(a)) * (to.length - prefix.length));
  await writeAll(held, tally);
}
