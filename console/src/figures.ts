// Numbers as people type them. A text that is not understood as a whole is refused, never cut.
import { t } from "./texts/texts.ts";

/** parseSize reads bytes by the rules of the commands: see internal/base/bytesize. */
export function parseSize(text: string): number | undefined {
  const [, digits, prefix = "", binary] = /^(\d+\.?\d*|\.\d+)\s*(?:([kmgtpe])(i)?)?b?$/i.exec(text.trim()) ?? [];
  if (!digits || /^0\d+$/.test(text.trim())) return undefined; // the commands read 010 as octal
  const power = prefix ? "kmgtpe".indexOf(prefix.toLowerCase()) + 1 : 0;
  const bytes = Math.trunc(Number(digits) * (binary ? 1024 : 1000) ** power);
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}

const units = ["TB", "TiB", "GB", "GiB", "MB", "MiB", "kB", "KiB"];

/** exactSize writes bytes so that parseSize reads the same number: 50MB, 2GiB, 1234. */
export function exactSize(bytes: number): string {
  const texts = units.map((unit) => `${Math.floor(bytes / (parseSize(`1${unit}`) ?? 1))}${unit}`);
  return texts.find((text) => parseSize(text) === bytes) ?? String(bytes);
}

const parseCount = (text: string) => (/^\d{1,15}$/.test(text.trim()) ? Number(text) : undefined);

/** A field of a figure is empty for "none". It refuses 0, which one user reads as "nothing" and the member as "no limit". */
function read(text: string, parse: (text: string) => number | undefined, expected: string): number | undefined {
  if (text.trim() === "") return undefined;
  const n = parse(text);
  if (n === undefined) throw new Error(t.badFigure(text.trim(), expected));
  if (n === 0) throw new Error(t.zeroFigure);
  return n;
}

export const typedCount = (text: string) => read(text, parseCount, t.typeCount);
export const typedSize = (text: string) => read(text, parseSize, t.typeSize);
