// Reads the versions of a key page by page, the newest first.
import { inspect, num } from "../api.ts";
import { type Bytes, toBase64 } from "../bytes.ts";
import type { HistoryPage, Version } from "../types.ts";

const firstPage = 20;
const laterPage = 100; // the most that a member gives

export const versionsIn = (pages: number) => firstPage + (pages - 1) * laterPage;

export async function versionsOf(key: Bytes, pages: number, signal: AbortSignal): Promise<HistoryPage> {
  const versions: Version[] = [];
  for (let n = 1; ; n++) {
    const limit = n === 1 ? firstPage : laterPage;
    const body = { key: toBase64(key), limit, values: true, before: versions.at(-1)?.revision };
    const page = await inspect<HistoryPage>("history", body, signal);
    const some = page.versions ?? [];
    // An answer has room for only so many values. A version without its value would look empty.
    const cut = some.findIndex((v, i) => i > 0 && num(v.size) > 0 && !v.value);
    versions.push(...(cut < 0 ? some : some.slice(0, cut)));
    const more = page.more || cut >= 0;
    if (!more || n === pages) return { ...page, versions, more };
  }
}

export async function newestRevision(key: Bytes): Promise<string | undefined> {
  const { versions } = await inspect<HistoryPage>("history", { key: toBase64(key), limit: 1 });
  return versions?.[0]?.revision;
}
