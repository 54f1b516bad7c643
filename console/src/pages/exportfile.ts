// The file of the export, and of `cairn dump`: see docs/format/dump.md. It is read by the rules of `cairn load`.
import { fromBase64, toText } from "../bytes.ts";
import { t } from "../texts/texts.ts";
import type { KeyValue } from "../types.ts";

const dumpFormat = 2;
const longestLine = 256 << 20; // characters

export interface Pair {
  key: string;
  value: string;
}

/** exportLines marks the encoding and the leases, so that `cairn load` knows both. */
export const exportLines = (kvs: KeyValue[]): string[] =>
  kvs.map(({ key, value = "", lease }, i) => {
    const marks = { dump_begin: i === 0 ? dumpFormat : undefined, dump_end: i === kvs.length - 1 || undefined };
    return `${JSON.stringify({ key, value, lease, base64: true, ...marks })}\n`;
  });

export interface Export {
  pairs: Pair[];
  /** So many keys had a lease. They are not in pairs: a copy would never expire. */
  leased: number;
  /** A pair of which the file does not tell the encoding. Plain text such as "true" is also valid base64. */
  untold?: Pair;
  /** A dump lacks its first or last line. It is cut short, or somebody has filtered it. */
  isPartial: boolean;
}

/** readExport checks all lines. */
export async function readExport(file: Blob): Promise<Export> {
  const pairs = new Map<string, Pair>(); // a transaction must not write a key twice
  let leased = 0;
  let unended = 0; // dumps that have begun, less those that have ended
  let hasMark = false;
  let atLast = false;
  let endsInLine = false;
  let outside: Pair | undefined; // a sorted dump has such lines, so a mark anywhere in the file counts for them
  let binaryOutside: Pair | undefined;
  let number = 0;
  for await (const line of linesOf(file)) {
    number++;
    endsInLine = line.trim() !== "";
    if (!endsInLine) continue;
    const record = recordOf(line.trim(), number);
    const pair = { key: record.key, value: record.value };
    atLast = !!record.dump_end;
    if (record.dump_begin) unended++;
    hasMark ||= !!record.dump_begin || atLast;
    if (!record.base64) {
      const inDump = unended !== 0 || atLast;
      const lacksMark = isBinary(pair.key) || isBinary(pair.value);
      if (inDump && lacksMark) throw new Error(t.plainExportLine(number));
      if (!inDump) outside ??= pair;
      if (lacksMark) binaryOutside ??= pair;
    }
    if (atLast) unended--;
    if (Number(record.lease ?? 0) !== 0) leased++;
    else if (!pairs.has(pair.key)) pairs.set(pair.key, pair);
  }
  const isPartial = unended > 0 || (unended < 0 && !atLast);
  if (isPartial && endsInLine) throw new Error(t.cutDump);
  return { pairs: [...pairs.values()], leased, untold: binaryOutside ?? (hasMark ? undefined : outside), isPartial };
}

/** linesOf accepts a file as editors and PowerShell save it. The whole of an export may not fit into one string. */
async function* linesOf(file: Blob): AsyncGenerator<string> {
  const [first] = new Uint8Array(await file.slice(0, 1).arrayBuffer());
  const encoding = first === 0xff ? "utf-16le" : first === 0xfe ? "utf-16be" : "utf-8";
  const reader = file.stream().pipeThrough(new TextDecoderStream(encoding)).getReader();
  let line = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const [rest, ...next] = part.value.split("\n");
    line += rest;
    if (line.length > longestLine) throw new Error(t.notAnExport);
    for (const begun of next) {
      yield line;
      line = begun;
    }
  }
  yield line;
}

function isBase64(text: unknown): text is string {
  try {
    return typeof text === "string" && btoa(atob(text)) === text;
  } catch {
    return false;
  }
}

/** isBinary reports whether a dump marks a record with these bytes. */
function isBinary(base64: string): boolean {
  const text = toText(fromBase64(base64));
  return text === undefined || /[^\P{Cc}\t-\r\x85]/u.test(text);
}

function fieldsOf(line: string): Record<string, unknown> {
  try {
    return JSON.parse(line) ?? {};
  } catch {
    return {};
  }
}

function recordOf(line: string, number: number) {
  const { key, value = "", lease, base64, dump_begin, dump_end, ...others } = fieldsOf(line);
  if (Number(dump_begin) > dumpFormat) throw new Error(t.newerDump);
  // Other fields belong to the files of other programs, which have other encodings and other marks of a lease.
  if (!key || !isBase64(key) || !isBase64(value) || Object.keys(others).length > 0) {
    throw new Error(t.badExportLine(number));
  }
  return { key, value, lease, base64, dump_begin, dump_end };
}
