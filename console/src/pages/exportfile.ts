// Reads a file of the export, or of `cairn dump`: one JSON object per line, with key and value in base64.
import { t } from "../texts/texts.ts";

export interface Pair {
  key: string;
  value: string;
}

/** readExport checks all lines. It accepts the file as editors and PowerShell save it. */
export function readExport(bytes: Uint8Array): Pair[] {
  const encoding = bytes[0] === 0xff ? "utf-16le" : bytes[0] === 0xfe ? "utf-16be" : "utf-8";
  const lines = new TextDecoder(encoding).decode(bytes).split(/\r\n|\r|\n/);
  const pairs = new Map<string, Pair>(); // a transaction must not write a key twice
  let unended = 0; // dumps without their last line: see docs/format/dump.md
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
    if (!pairs.has(key)) pairs.set(key, { key, value });
  }
  if (unended !== 0) throw new Error(t.cutDump);
  if (typedLine && !binary) throw new Error(t.plainExportLine(typedLine));
  if (pairs.size === 0) throw new Error(t.notAnExport);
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
