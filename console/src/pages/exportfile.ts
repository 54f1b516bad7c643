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
  for (const [i, line] of lines.entries()) {
    if (!line.trim()) continue;
    const pair = pairOf(line.trim());
    if (!pair) throw new Error(t.badExportLine(i + 1));
    if (!pairs.has(pair.key)) pairs.set(pair.key, pair);
  }
  if (pairs.size === 0) throw new Error(t.notAnExport);
  return [...pairs.values()];
}

const isBase64 = (s: unknown): s is string => typeof s === "string" && btoa(atob(s)) === s;

function pairOf(line: string): Pair | undefined {
  try {
    const { key, value = "" }: Record<string, unknown> = JSON.parse(line);
    return key && isBase64(key) && isBase64(value) ? { key, value } : undefined;
  } catch {
    return undefined;
  }
}
