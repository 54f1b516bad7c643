// Reads the values below a prefix page by page. The size of a page follows the size of the values.
import { CallError, call, num } from "../api.ts";
import { type Bytes, fromBase64, toBase64 } from "../bytes.ts";
import type { KeyValue, RangeAnswer } from "../types.ts";
import { readableParts } from "./ranges.ts";

const firstPage = 16; // keys
const largestPage = 500;
const charsInPage = 4 << 20; // of base64

function nextPage(kvs: KeyValue[]): number {
  const chars = kvs.reduce((n, kv) => n + kv.key.length + (kv.value?.length ?? 0), 1);
  return Math.max(1, Math.min(largestPage, Math.floor((kvs.length * charsInPage) / chars)));
}

/** valuesOf gives the readable keys below a prefix with their values, at one revision. */
export async function* valuesOf(prefix: Bytes, revision = 0): AsyncGenerator<KeyValue[]> {
  let limit = firstPage;
  for (const { key, range_end } of await readableParts(prefix)) {
    for (let from = key; ;) {
      let page: RangeAnswer & { more?: boolean };
      try {
        page = await call("v3/kv/range", { key: from, range_end, limit: String(limit), revision: String(revision) });
      } catch (e) {
        if (!(e instanceof CallError && e.tooLarge) || limit === 1) throw e;
        limit = Math.ceil(limit / 8);
        continue;
      }
      revision ||= num(page.header.revision);
      const kvs = page.kvs ?? [];
      const last = kvs.at(-1);
      if (!last) break;
      yield kvs;
      limit = nextPage(kvs);
      if (!page.more) break;
      from = toBase64(`${fromBase64(last.key)}\0`);
    }
  }
}
