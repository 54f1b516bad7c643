// Finds the deleted keys of a prefix in the history and in the local history, and brings them back.
import { CallError, call, type Int64, num, socket } from "../api.ts";
import { type Bytes, fromBase64, toBase64 } from "../bytes.ts";
import { type Change, eachChange, recordOf } from "../past.ts";
import type { Interval, KeyValue, RangeAnswer } from "../types.ts";
import { isStored } from "../value/expand.ts";
import { readableParts } from "./ranges.ts";
import { inSteps, steps, unmade } from "./steps.ts";

export interface Deleted {
  key: string; // base64
  revision: number; // of its last deletion
  size: number; // of the value before that
  excerpt: Bytes;
  lease: Int64;
  expired?: boolean; // its lease has ended, so it stays deleted
  object: boolean; // of Kubernetes: only `cairn undo` checks that it does no harm
  local?: Interval; // set if only the local history has its value: the range that the user may read
}

export interface Deletions {
  keys: Deleted[]; // the newest deletion first
  compacted: number;
  omitted: number; // the newest revision whose deletions did not all fit, or 0
}

export const maxDeleted = 10_000;
const excerptChars = 80; // of base64
const askEvery = 100; // milliseconds

type Old = Pick<KeyValue, "key" | "value" | "lease">;

interface WatchAnswer {
  header: { revision: Int64 };
  created?: boolean;
  canceled?: boolean;
  cancel_reason?: string;
  compact_revision?: Int64;
  events?: { kv: KeyValue; prev_kv?: KeyValue }[];
}

function deletedOf(old: Old, revision: number): Deleted {
  const size = fromBase64(old.value).length;
  const excerpt = fromBase64(old.value?.slice(0, excerptChars));
  return { key: old.key, revision, size, excerpt, lease: old.lease, object: isStored(fromBase64(old.key), excerpt) };
}

/** addCompacted adds the deletions that only the local history has. */
async function addCompacted(part: Interval, newer: Deletions, signal: AbortSignal): Promise<Deletions> {
  if (newer.omitted > 0) return newer;
  const keys = new Map<string, Deleted>(); // the oldest first
  const oldest = keys.values();
  let omitted = 0;
  const add = (k: Deleted) => {
    keys.delete(k.key);
    keys.set(k.key, k);
    const drop = keys.size > maxDeleted && oldest.next().value;
    if (drop) {
      keys.delete(drop.key);
      omitted = drop.revision;
    }
  };
  const take = (c: Change) => c.previous && add({ ...deletedOf(recordOf(c.previous), num(c.revision)), local: part });
  const compacted = await eachChange({ ...part, to: newer.compacted, deletions: true, previous: true }, take, signal);
  newer.keys.forEach(add);
  return { keys: [...keys.values()], compacted, omitted };
}

/** replay watches the deletions after a revision, until the member says that it has sent all. */
async function replay(part: Interval, compacted: number, signal: AbortSignal): Promise<Deletions> {
  const now = await call<RangeAnswer>("v3/kv/range", { ...part, count_only: true }, signal);
  if (num(now.header.revision) <= compacted) return { keys: [], compacted, omitted: 0 };
  const keys = new Map<string, Deleted>(); // the oldest first
  const oldest = keys.values();
  const stop = new AbortController();
  let omitted = 0;
  let timer = 0;
  let last = undefined as WatchAnswer | undefined;
  const take = (a: WatchAnswer, send: (body: object) => void) => {
    if (a.canceled || !(a.created || a.events)) {
      last ??= a;
      stop.abort();
    } else if (a.created) {
      // A member ignores this question while the watch is behind.
      timer = window.setInterval(() => send({ progress_request: {} }), askEvery);
    }
    for (const { kv, prev_kv: old } of a.events ?? []) {
      keys.delete(kv.key);
      if (!old) continue; // a compaction has just removed it
      keys.set(kv.key, deletedOf(old, num(kv.mod_revision)));
      const drop = keys.size > maxDeleted && oldest.next().value;
      if (drop) {
        keys.delete(drop.key);
        omitted = drop.revision;
      }
    }
  };
  const options = { start_revision: String(compacted + 1), filters: ["NOPUT"], prev_kv: true, fragment: true };
  const request = { create_request: { ...part, ...options } };
  await socket("v3/watch", request, AbortSignal.any([signal, stop.signal]), take).finally(() => clearInterval(timer));
  if (!last) throw new CallError("the member does not answer", 14);
  if (num(last.compact_revision) > compacted) return replay(part, num(last.compact_revision), signal);
  if (last.canceled) throw new CallError(last.cancel_reason ?? "", 2);
  return { keys: [...keys.values()], compacted, omitted };
}

async function readAll(requests: object[], signal?: AbortSignal): Promise<(KeyValue | undefined)[]> {
  const success = requests.map((r) => ({ request_range: r }));
  const a = await call<{ responses: { response_range: RangeAnswer }[] }>("v3/kv/txn", { success }, signal);
  return a.responses.map((r) => r.response_range.kvs?.[0]);
}

async function markExpired(keys: Deleted[], signal?: AbortSignal): Promise<Deleted[]> {
  const ended = new Set<Int64>();
  const ask = async (ID: Int64) => {
    if (ID && num((await call<{ TTL: Int64 }>("v3/lease/timetolive", { ID }, signal)).TTL) < 0) ended.add(ID);
  };
  await Promise.all([...new Set(keys.map((k) => k.lease))].map(ask));
  return keys.map((k) => ({ ...k, expired: ended.has(k.lease) }));
}

/** findDeleted returns the keys that were deleted and do not exist now. */
export async function findDeleted(prefix: Bytes, signal: AbortSignal): Promise<Deletions> {
  const found: Deletions = { keys: [], compacted: 0, omitted: 0 };
  for (const part of await readableParts(prefix, signal)) {
    const next = await addCompacted(part, await replay(part, 0, signal), signal);
    const all = [...found.keys, ...next.keys].sort((a, b) => b.revision - a.revision);
    found.keys = all.slice(0, maxDeleted);
    found.compacted = next.compacted;
    found.omitted = Math.max(found.omitted, next.omitted, all[maxDeleted]?.revision ?? 0);
  }
  const keys: Deleted[] = [];
  for (const part of steps(found.keys, (k) => k.key.length)) {
    const requests = part.map(({ key }) => ({ key, keys_only: true }));
    const now = await readAll(requests, signal);
    const missing = part.filter((_, i) => !now[i]);
    keys.push(...(await markExpired(missing, signal)));
  }
  return { ...found, keys };
}

/** lastValues reads the values that some deletions have removed. */
async function lastValues(keys: Deleted[]): Promise<Old[]> {
  const stored = keys.filter((k) => !k.local).map(({ key, revision }) => ({ key, revision: String(revision - 1) }));
  const found: Old[] = [];
  if (stored.length > 0) found.push(...(await readAll(stored)).filter((kv) => kv !== undefined));
  for (let rest = keys.filter((k) => k.local); rest.length > 0; ) {
    const { revision, local } = rest[0];
    const together = rest.filter((k) => k.revision === revision && k.local === local);
    rest = rest.filter((k) => !together.includes(k));
    const names = together.map((k) => fromBase64(k.key)).sort();
    const range = { key: toBase64(names[0]), range_end: toBase64(`${names.at(-1)}\0`) };
    await eachChange({ ...range, from: revision, to: revision, deletions: true, previous: true }, (c) => {
      const old = recordOf(c.previous);
      if (together.some((k) => k.key === old.key)) found.push(old);
    });
  }
  return found;
}

/** bringBack writes the last value of each key, unless it exists again. It gives the count of each step. */
export async function* bringBack(keys: Deleted[]): AsyncGenerator<number> {
  for (const part of steps(keys, (k) => k.key.length + k.size)) {
    const alive = (await markExpired(part)).filter((k) => !k.expired);
    if (alive.length === 0) continue;
    const kvs = await lastValues(alive);
    const left = await inSteps(
      kvs,
      ({ key, value, lease }) => [{ request_put: { key, value, lease } }],
      ({ key }) => [unmade(key)],
    );
    yield kvs.length - left.length;
  }
}
