// Reads the fields of a protobuf message.
import type { Bytes } from "./bytes.ts";

interface Field {
  number: number;
  value: Bytes | number;
  varint?: Bytes; // the bytes of a number, which may be too large for the type number
}

/** fields reads the fields of a protobuf message, or returns undefined for other bytes. */
export function fields(message: Bytes): Field[] | undefined {
  let at = 0;
  const varint = (): number => {
    let n = 0;
    for (let factor = 1; ; factor *= 128) {
      const c = message.charCodeAt(at++); // NaN behind the end
      if (Number.isNaN(c) || factor > 2 ** 63) return Number.NaN;
      n += (c & 127) * factor;
      if (c < 128) return n;
    }
  };
  const out: Field[] = [];
  while (at < message.length) {
    const tag = varint();
    const number = Math.floor(tag / 8);
    const kind = tag % 8;
    if (Number.isNaN(tag) || number === 0) return undefined;
    if (kind === 0) {
      const start = at;
      out.push({ number, value: varint(), varint: message.slice(start, at) });
    } else {
      const length = kind === 2 ? varint() : kind === 1 ? 8 : kind === 5 ? 4 : Number.NaN;
      if (Number.isNaN(length) || at + length > message.length) return undefined;
      out.push({ number, value: message.slice(at, at + length) });
      at += length;
    }
  }
  return out;
}

export const bytesOf = (of: Field[] | undefined, number: number): Bytes =>
  String(of?.find((f) => f.number === number && typeof f.value === "string")?.value ?? "");
