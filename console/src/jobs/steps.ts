// Divides a change of many keys into transactions that a member with the default limits accepts.
import { CallError, callWith, type Int64, num } from "../api.ts";
import type { RangeAnswer } from "../types.ts";
import { inPlainWords } from "../texts/refusals.ts";
import { markHeader } from "./mark.ts";
import type { Tally, Why } from "./tally.ts";

/** Write is the change of one key. It happens only if all its guards hold. */
export interface Write {
  guards: Guard[]; // one for each key that it writes
  operations: object[];
}

interface Guard {
  key: string; // base64
  revision: number; // of the last change of the key; 0 if it must not exist
  otherwise: Why;
}

const perStep = 60; // writes of a transaction: each one takes two operations of at most 128
const mostBytes = 500_000; // of a transaction with several writes
const ratePause = 200; // milliseconds

/** steps gives the writes in parts. A large one is alone in its part, and no part names a key twice. */
export function* steps(writes: Write[]): Generator<Write[]> {
  let part: Write[] = [];
  let bytes = 0;
  const keys = new Set<string>();
  for (const w of writes) {
    const size = JSON.stringify(w).length;
    const full = part.length === perStep || bytes + size > mostBytes;
    if (part.length > 0 && (full || w.guards.some((g) => keys.has(g.key)))) {
      yield part;
      part = [];
      bytes = 0;
      keys.clear();
    }
    part.push(w);
    bytes += size;
    for (const g of w.guards) keys.add(g.key);
  }
  if (part.length > 0) yield part;
}

interface TxnAnswer {
  header?: { revision: Int64 };
  succeeded?: boolean;
  responses?: { response_range?: RangeAnswer }[];
}

/** transaction does all writes. If a guard fails, it reads the revisions of all guards instead. */
function transaction(part: Write[]) {
  const guards = part.flatMap((w) => w.guards);
  return {
    compare: guards.map((g) => ({ key: g.key, target: "MOD", result: "EQUAL", mod_revision: String(g.revision) })),
    success: part.flatMap((w) => w.operations),
    failure: guards.map(({ key }) => ({ request_range: { key, keys_only: true } })),
  };
}

const [invalid, notFound, denied, exhausted] = [3, 5, 7, 8]; // codes of gRPC

const isRateLimit = (e: CallError) => e.code === exhausted && /cairn: rate of |too many requests/.test(e.message);
/** One key may be the cause: its size, its lease, or a permission. Then the others can go on. */
const mayBeOneKey = (e: CallError) => [invalid, notFound, denied].includes(e.code) && !e.signedOut;

/**
 * writeAll counts each write that it sends. It returns early after a Stop, and throws an error that ends the
 * operation. hold may take a write whose guard has failed, to send it again later: then the write is not counted.
 */
export async function writeAll(writes: Write[], tally: Tally, hold = (_: Write, _why: Why) => false): Promise<void> {
  const send = async (part: Write[]): Promise<void> => {
    if (part.length === 0 || tally.stopped) return;
    let answer: TxnAnswer;
    try {
      const sent = callWith<TxnAnswer>(markHeader, tally.mark, "v3/kv/txn", transaction(part));
      answer = await tally.during(part.length, sent);
    } catch (e) {
      return failed(part, e);
    }
    if (answer.succeeded) {
      tally.done += part.length;
      tally.revisions.push(String(num(answer.header?.revision)));
      return;
    }
    const revisions = (answer.responses ?? []).map((r) => num(r.response_range?.kvs?.[0]?.mod_revision));
    const rest: Write[] = [];
    for (const w of part) {
      const now = revisions.splice(0, w.guards.length);
      const broken = w.guards.find((g, i) => g.revision !== now[i]);
      if (!broken) rest.push(w);
      else if (!hold(w, broken.otherwise)) tally.leave(broken.otherwise);
    }
    return send(rest);
  };

  const failed = async (part: Write[], e: unknown): Promise<void> => {
    if (!(e instanceof CallError) || e.unanswered) {
      tally.unknown += part.length;
      throw e;
    }
    if (isRateLimit(e)) {
      await new Promise((go) => setTimeout(go, ratePause));
      return send(part);
    }
    if (!mayBeOneKey(e)) {
      tally.leave("refused", part.length);
      throw e;
    }
    if (part.length > 1) {
      await send(part.slice(0, part.length / 2));
      return send(part.slice(part.length / 2));
    }
    tally.leave(e.denied ? "denied" : "refused");
    if (!e.denied) tally.error ||= inPlainWords(e);
  };

  for (const part of steps(writes)) await send(part);
}
