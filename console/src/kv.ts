// Reads and changes of single keys. Each change is a transaction: it happens only if the key is still at the
// revision that the user has seen.
import { type CallError, call, callWith, num } from "./api.ts";
import { type Bytes, fromBase64, toBase64 } from "./bytes.ts";
import { leaderless } from "./cluster.ts";
import { markHeader, newMark } from "./jobs/mark.ts";
import type { KeyValue, RangeAnswer } from "./types.ts";

export interface Key {
  key: Bytes;
  value: Bytes;
  created: number;
  modified: number; // revision; 0 if the key does not exist
  version: number;
  lease: string; // "0" without a lease
  unconfirmed?: boolean; // the member has read its own copy, so the key may have changed since
}

export const noKey = (key: Bytes): Key => ({ key, value: "", created: 0, modified: 0, version: 0, lease: "0" });

function read(kv: KeyValue): Key {
  return {
    key: fromBase64(kv.key),
    value: fromBase64(kv.value),
    created: num(kv.create_revision),
    modified: num(kv.mod_revision),
    version: num(kv.version),
    lease: kv.lease ?? "0",
  };
}

export async function getKey(key: Bytes, signal?: AbortSignal, serializable = false): Promise<Key> {
  const { kvs } = await call<RangeAnswer>("v3/kv/range", { key: toBase64(key), serializable }, signal);
  return { ...(kvs?.[0] ? read(kvs[0]) : noKey(key)), unconfirmed: serializable };
}

/** lookAt is getKey for showing a value. Without a quorum, it takes the member's own copy. */
export async function lookAt(key: Bytes, signal: AbortSignal): Promise<Key> {
  if (leaderless.value) return getKey(key, signal, true);
  return getKey(key, signal).catch((e: CallError) => {
    if (!e.unreachable && !e.timedOut) throw e;
    return getKey(key, signal, true);
  });
}

/** Outcome is the new revision, or the key as somebody else has left it. */
export type Outcome = { revision: number; now?: undefined } | { revision: 0; now: Key };

async function changeKey(seen: Key, operation: object, mark = ""): Promise<Outcome> {
  const key = toBase64(seen.key);
  const answer = await callWith<{
    header: { revision: string };
    succeeded?: boolean;
    responses?: { response_range?: RangeAnswer }[];
  }>(markHeader, mark, "v3/kv/txn", {
    compare: [{ key, target: "MOD", result: "EQUAL", mod_revision: String(seen.modified) }],
    success: [operation],
    failure: [{ request_range: { key } }],
  });
  if (answer.succeeded) return { revision: num(answer.header.revision) };
  const kv = answer.responses?.[0]?.response_range?.kvs?.[0];
  return { revision: 0, now: kv ? read(kv) : noKey(seen.key) };
}

/**
 * putKey writes a value. The key keeps its lease. `own` has the values of earlier attempts that got no answer:
 * such a value in the key is no change by somebody else.
 */
export async function putKey(seen: Key, value: Bytes, own: Bytes[] = []): Promise<Outcome> {
  const put = { key: toBase64(seen.key), value: toBase64(value), ignore_lease: seen.modified > 0 };
  const outcome = await changeKey(seen, { request_put: put });
  if (!outcome.now?.modified || !own.includes(outcome.now.value)) return outcome;
  return outcome.now.value === value ? { revision: outcome.now.modified } : putKey(outcome.now, value);
}

/** createKey writes a key that does not exist. With a TTL in seconds, the key gets a lease of its own. */
export async function createKey(key: Bytes, value: Bytes, ttl: string): Promise<Outcome> {
  if (!ttl) return putKey(noKey(key), value);
  const { ID } = await call<{ ID: string }>("v3/lease/grant", { TTL: ttl });
  const revoke = () => call("v3/lease/revoke", { ID }).catch(() => {}); // otherwise it expires
  try {
    const outcome = await changeKey(noKey(key), {
      request_put: { key: toBase64(key), value: toBase64(value), lease: ID },
    });
    if (outcome.now) await revoke();
    return outcome;
  } catch (e) {
    if (!(e as CallError).unanswered) await revoke();
    throw e;
  }
}

export const deleteKey = (seen: Key): Promise<Outcome> =>
  changeKey(seen, { request_delete_range: { key: toBase64(seen.key) } }, newMark("del"));
