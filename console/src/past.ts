// Reads the local history of the member, which has changes that a compaction has removed.
import { type CallError, type Int64, inspect, num } from "./api.ts";
import { type Bytes, fromBase64, toBase64 } from "./bytes.ts";
import { bytesOf, fields } from "./protobuf.ts";
import type { HistoryPage, Version } from "./types.ts";

export interface Change {
  revision: string;
  time?: Int64;
  deleted?: boolean;
  kv?: string; // see recordOf
}

interface ChangesPage {
  changes?: Change[];
  next?: Int64;
  next_sub?: Int64;
  oldest?: Int64;
}

interface Query {
  key?: string;
  range_end?: string;
  from?: number;
  to: number;
}

/** recordOf reads a KeyValue of etcd from its protobuf in base64. */
export function recordOf(encoded: string | undefined) {
  const all = fields(fromBase64(encoded));
  const int64 = (number: number): Int64 => {
    const bytes = all?.find((f) => f.number === number)?.varint;
    const n = [...(bytes ?? "")].reduceRight((sum, c) => (sum << 7n) | BigInt(c.charCodeAt(0) & 127), 0n);
    return bytes && String(BigInt.asIntN(64, n));
  };
  return { key: toBase64(bytesOf(all, 1)), version: int64(4), value: toBase64(bytesOf(all, 5)), lease: int64(6) };
}

/** eachChange gives the changes to take, the oldest first. It returns the last revision that is missing, or 0. */
export async function eachChange(query: Query, take: (c: Change) => void, signal?: AbortSignal): Promise<number> {
  let missing = 0;
  let from_sub: Int64;
  for (let from = query.from ?? 1; from > 0 && from <= query.to;) {
    const page = await inspect<ChangesPage>("changes", { ...query, from, from_sub }, signal).catch(
      (e: CallError): ChangesPage => {
        if (!e.unknown) throw e;
        return { oldest: String(query.to) };
      },
    );
    page.changes?.forEach(take);
    if (page.oldest) missing = num(page.oldest);
    [from, from_sub] = page.oldest ? [missing + 1, undefined] : [num(page.next), page.next_sub];
  }
  return missing;
}

const authorsAtOnce = 100; // the most that a member gives

/** withCompacted fills a page of the history of a key up with versions from the local history. */
export async function withCompacted(key: Bytes, page: HistoryPage, limit: number, signal: AbortSignal) {
  if (page.more || num(page.compacted) === 0) return page;
  const newer = page.versions ?? [];
  const to = Math.min(num(page.compacted), ...newer.map((v) => num(v.revision) - 1));
  let older: Version[] = []; // the newest first
  let more = false;
  const take = ({ revision, time, deleted, kv }: Change) => {
    const { value, lease, version } = recordOf(kv);
    older.unshift({ revision, time, deleted, value, lease, version, size: String(fromBase64(value).length) });
    if (older.length + newer.length <= limit) return;
    older.pop();
    more = true;
  };
  const missing = await eachChange({ key: toBase64(key), to }, take, signal);
  if (older.length > 0) {
    const authors: Version[] = [];
    for (let i = 0; i < older.length; i += authorsAtOnce) {
      const of = older.slice(i, i + authorsAtOnce).map(({ revision, deleted }) => ({ revision, deleted }));
      authors.push(...((await inspect<HistoryPage>("history", { key: toBase64(key), of }, signal)).versions ?? []));
    }
    older = older.map((v) => {
      const {
        time = v.time,
        user,
        address,
        reason,
        ending,
        other_user,
      } = authors.find((a) => a.revision === v.revision) ?? v;
      return { ...v, time, user, address, reason, ending, other_user };
    });
  }
  return { versions: [...newer, ...older], more, compacted: String(missing) };
}

/** inOrder keeps times from running backwards. Only those from an audit log are exact; the others may be late. */
export function inOrder(newestFirst: Version[]): Version[] {
  let next = Number.POSITIVE_INFINITY;
  return newestFirst.map((v) => {
    if (!v.time) return v;
    next = Math.min(next, num(v.time));
    return { ...v, time: String(next) };
  });
}
