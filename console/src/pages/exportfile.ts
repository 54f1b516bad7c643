// The file of the export, and of `cairn dump`: see docs/format/dump.md.
import { t } from "../texts/texts.ts";
import type { KeyValue } from "../types.ts";

export interface Pair {
  key: string;
  value: string;
}

/** exportLines marks the encoding and the leases, so that `cairn load` knows both. */
export const exportLines = (kvs: KeyValue[]): string[] =>
  kvs.map(({ key, value = "", lease }, i) => {
    const marks = { dump_begin: i === 0 ? 2 : undefined, dump_end: i === kvs.length - 1 || undefined };
    return `${JSON.stringify({ key, value, lease, base64: true, ...marks })}\n`;
  });

/**
 * readExport checks all lines. It accepts the file as editors and PowerShell save it.
 * It leaves out the keys that had a lease: a copy would never expire.
 */
export function readExport(bytes: Uint8Array): Pair[] {
  const encoding = bytes[0] === 0xff ? "utf-16le" : bytes[0] === 0xfe ? "utf-16be" : "utf-8";
  const lines = new TextDecoder(encoding).decode(bytes).split(/\r\n|\r|\n/);
  const pairs = new Map<string, Pair>(); // a transaction must not write a key twice
  let unended = 0; // dumps without their last line: see docs/format/dump.md
  let leased = 0;
  let typedLine = 0;
  let binary = false; // then a text may look typed by chance
  for (const [i, line] of lines.entries()) {
    if (!line.trim()) continue;
    const record = recordOf(line.trim());
    if (!record) throw new Error(t.badExportLine(i + 1));
    const { key, value } = record;
    if (record.dump_begin) unended++;
    if (record.dump_end) unended--;
    for (const text of record.base64 ? [] : [key, value].filter(decodesToBinary)) {
      if (typedWords.test(text)) typedLine ||= i + 1;
      else binary = true;
    }
    if (record.lease) leased++;
    else if (!pairs.has(key)) pairs.set(key, { key, value });
  }
  if (unended !== 0) throw new Error(t.cutDump);
  if (typedLine && !binary) throw new Error(t.plainExportLine(typedLine));
  if (pairs.size + leased === 0) throw new Error(t.notAnExport);
  return [...pairs.values()];
}

const isBase64 = (s: unknown): s is string => typeof s === "string" && btoa(atob(s)) === s;

/** Plain text such as "/app/tls" or "true" is also valid base64, of bytes that nobody wants. */
const typedWords = /^\/?[A-Z]?[a-z0-9][a-z0-9/]*$/;

function decodesToBinary(base64: string): boolean {
  const bytes = Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
  return /\ufffd|[^\P{Cc}\s]/u.test(new TextDecoder().decode(bytes));
}

function recordOf(line: string): (Pair & Record<string, unknown>) | undefined {
  try {
    const { key, value = "", ...marks }: Record<string, unknown> = JSON.parse(line);
    return key && isBase64(key) && isBase64(value) ? { ...marks, key, value } : undefined;
  } catch {
    return undefined;
  }
}
